//! What a tenant's grant must allow for a worker's pod to start and to keep running. No I/O.

use std::path::Path;

use barnabas_crds::KafkaConnectSpec;
use barnabas_crds::pod::PodExtensions;
use barnabas_crds::tenant::{PodSetting, TenantConnect};
use serde::{Deserialize, Serialize};

use super::properties::PLUGINS_MOUNT;
use crate::connect::patterns::matches_any;

/// Stored in a pod annotation, so new fields must be omitted when empty.
#[derive(Serialize, Deserialize)]
pub(super) struct Needs {
    /// All images but the operator's default.
    pub images: Vec<String>,
    /// The Secrets that the pod's spec names.
    #[serde(rename = "pullSecrets")]
    pub secrets: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<PodSetting>,
}

impl Needs {
    pub(super) fn new(spec: &KafkaConnectSpec, default_image: &str) -> Self {
        let added = spec.template.as_ref().map_or_default(|it| it.extensions.clone());
        let defaults = [default_image, default_image.trim_start_matches("docker.io/")];
        let images = spec.image.iter().chain(spec.plugins.iter().map(|it| &it.image));
        let images = images.chain(added.sidecars.iter().map(|it| &it.image));
        let secrets = spec.image_pull_secrets.iter().map(|it| &it.name).chain(added.secrets());
        Self {
            images: images.filter(|it| !defaults.contains(&it.as_str())).cloned().collect(),
            secrets: secrets.cloned().collect(),
            settings: settings(spec, &added),
        }
    }

    pub(super) fn is_within(&self, rules: &TenantConnect) -> bool {
        self.images.iter().all(|image| matches_any(&rules.images, image))
            && self.secrets.iter().all(|name| matches_any(&rules.secrets, name))
            && self.settings.iter().all(|setting| rules.pod_settings.contains(setting))
    }
}

fn settings(spec: &KafkaConnectSpec, added: &PodExtensions) -> Vec<PodSetting> {
    // Exhaustive, so that a new field cannot escape the grant.
    let PodExtensions {
        env,
        volumes,
        volume_mounts,
        sidecars,
        security_context,
        container_security_context,
        startup_probe,
        liveness_probe,
        readiness_probe,
    } = added;
    let has_security = security_context.is_some()
        || container_security_context.is_some()
        || sidecars.iter().any(|it| it.security_context.is_some());
    let probes = [startup_probe, liveness_probe, readiness_probe];
    let all = [
        (PodSetting::Env, !env.is_empty()),
        (PodSetting::Volumes, !volumes.is_empty() || !volume_mounts.is_empty()),
        (PodSetting::Sidecars, !sidecars.is_empty()),
        (PodSetting::SecurityContext, has_security),
        (PodSetting::Probes, probes.into_iter().any(Option::is_some)),
        (PodSetting::JvmOptions, !spec.jvm_options.is_empty() || has_custom_agent(spec, added)),
        (PodSetting::ServiceAccountAnnotations, !spec.service_account_annotations.is_empty()),
    ];
    all.into_iter().filter_map(|(setting, is_used)| is_used.then_some(setting)).collect()
}

/// Whether the metrics agent or its configuration may come from outside the granted images.
fn has_custom_agent(spec: &KafkaConnectSpec, added: &PodExtensions) -> bool {
    spec.metrics.as_ref().is_some_and(|metrics| {
        let jar = Path::new(&metrics.agent_jar);
        let is_in_image = (jar.starts_with(PLUGINS_MOUNT) || jar.starts_with("/opt"))
            && !metrics.agent_jar.contains("..")
            && !added.volume_mounts.iter().any(|it| jar.starts_with(&it.mount_path));
        !is_in_image || metrics.config_file.is_some()
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::connect::testing::connect;

    #[test]
    fn requires_grant_for_agent_outside_images() {
        for (jar, config, expected) in [
            ("/mnt/plugins/jmx/a.jar", None, false),
            ("/opt/a.jar", None, false),
            ("/opt/a.jar", Some("/a.yaml"), true),
            ("/opt/../a.jar", None, true),
            ("/mnt/values/a.jar", None, true),
        ] {
            let spec = connect(&json!({"metrics": {"agentJar": jar, "configFile": config}})).spec;
            assert_eq!(Needs::new(&spec, "").settings.contains(&PodSetting::JvmOptions), expected);
        }
    }
}
