//! Plugins of a `KafkaConnect`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A container image with the JAR files of one plugin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Plugin {
    /// Name of the plugin, unique in this resource.
    #[schemars(length(min = 1, max = 50), regex(pattern = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub name: String,

    /// The image. For an init container, it must have a `cp` command.
    #[schemars(length(min = 1, max = 512), regex(pattern = r"^[^\s]+$"))]
    pub image: String,

    /// The directory in the image that has the JAR files. Defaults to `/plugin`. `/` requires image
    /// volumes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 255),
        regex(pattern = r"^(/|(/[-_a-zA-Z0-9][-_.a-zA-Z0-9]*)+/?)$")
    )]
    pub path: Option<String>,
}

impl Plugin {
    /// `path` or its default, relative to the image's root. Empty for the root.
    #[must_use]
    pub fn directory(&self) -> &str {
        self.path.as_deref().unwrap_or("/plugin").trim_matches('/')
    }
}

/// How plugins are mounted. `ImageVolume` mounts their images, which the container runtime must
/// support. `InitContainer` copies their files. `Auto` (default) uses init containers, unless a
/// plugin has the path `/` or no `cp`, or the workers have image volumes from an earlier release.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum PluginMount {
    /// Init containers where possible.
    #[default]
    Auto,
    /// One image volume per plugin.
    ImageVolume,
    /// One init container per plugin.
    InitContainer,
}
