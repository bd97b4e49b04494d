//! The parts of a spec that reach a node through a restart, and that a hold can keep from it.
//!
//! They are persisted as JSON on each pool's objects: the serialized names must not change, and new
//! fields need a default.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{
    AnonymousAccess, Authorization, HttpApi, Listener, PodTemplate, Resources,
};
use barnabas_crds::config::Configs;
use k8s_openapi::api::core::v1::LocalObjectReference;
use serde::{Deserialize, Serialize};

use super::bucket::BucketSettings;

/// The settings of all nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct SharedSettings {
    pub image: String,
    /// Whether the spec sets the image.
    pub image_given: bool,
    #[serde(rename = "pull_policy")]
    pub image_pull_policy: String,
    #[serde(rename = "pull_secrets")]
    pub image_pull_secrets: Vec<LocalObjectReference>,
    /// Broker configs that the user set.
    pub config: BTreeMap<String, String>,
    /// Client listeners.
    pub listeners: Vec<Listener>,
    /// The enabled HTTP APIs.
    #[serde(flatten, with = "stored_apis")]
    pub http_apis: Vec<HttpApi>,
    /// The bucket for tiered storage and backups, and the source of a restore.
    pub bucket: Option<Box<BucketSettings>>,
    /// Label of Kubernetes nodes that names the rack of brokers on them.
    pub topology_key: String,
    /// Has no effect. Release 0.5.0 cannot parse the record without it.
    pub plaintext_nodes: bool,
    /// Whether brokers mount the credentials of cluster links.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub runs_links: bool,
    /// `None` if it has no effect, or if the nodes have yet to be told. They then give full access.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub anonymous_access: Option<AnonymousAccess>,
    /// Set exactly in Strimzi's layout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authorization: Option<Authorization>,
}

/// The settings of one pool's nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct PoolSettings {
    /// Resources of each container.
    pub resources: Resources,
    /// The user's pod customizations.
    pub template: PodTemplate,
    pub rack: Option<String>,
    /// Configs that override those of the cluster.
    pub config: Configs,
    /// Whether pods are restricted to the operator's CPU architecture.
    pub own_architecture: bool,
}

mod stored_apis {
    use barnabas_crds::cluster::{Console, HttpApi, HttpApiKind};
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    struct Stored {
        /// The port, listener and `takeover` of each, except for the console.
        http_apis: Vec<(i32, String, bool)>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        console: Option<Console>,
    }

    pub(super) fn serialize<S: Serializer>(apis: &[HttpApi], to: S) -> Result<S::Ok, S::Error> {
        let others = apis.iter().filter(|it| it.console.is_none());
        let http_apis = others.map(|it| (it.kind.port, it.listener.clone(), it.takeover)).collect();
        Stored { http_apis, console: apis.iter().find_map(|it| it.console.clone()) }.serialize(to)
    }

    pub(super) fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<Vec<HttpApi>, D::Error> {
        let Stored { http_apis, console } = Stored::deserialize(from)?;
        let api = |(port, listener, takeover)| {
            let kind = HttpApiKind::FOR_CLIENTS.into_iter().find(|it| it.port == port)?;
            Some(HttpApi { kind, listener, takeover, console: None })
        };
        let console = console.as_ref().map(HttpApi::for_console);
        Ok(http_apis.into_iter().filter_map(api).chain(console).collect())
    }
}
