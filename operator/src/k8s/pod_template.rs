//! Merges the user's additions into a pod of the operator. No I/O.
//!
//! Added volumes and containers get a name prefix, so they can neither replace nor mount the
//! operator's. Values that the API server omits stay unset, or they would look like drift.

use std::path::Path;

use barnabas_crds::pod::{
    ContainerSecurity, ExtraVolume, Mount, PodExtensions, ProbeTiming, Sidecar, Variable,
    VariableSource,
};
use k8s_openapi::api::core::v1::{
    ConfigMapKeySelector, ConfigMapVolumeSource, Container, EmptyDirVolumeSource, EnvVar,
    EnvVarSource, ObjectFieldSelector, PodSpec, Probe, ResourceRequirements, SecretKeySelector,
    SecretVolumeSource, SecurityContext, Volume, VolumeMount,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

use super::security::container_context;

/// The start of the names of sidecar containers.
pub(crate) const SIDECAR_PREFIX: &str = "sidecar-";
const VOLUME_PREFIX: &str = "extra-";

/// Adds `extensions` to a pod and its first container. The operator's variables and mounts win.
pub(crate) fn extend(mut pod: PodSpec, extensions: &PodExtensions) -> PodSpec {
    let Some(main) = pod.containers.first_mut() else { return pod };
    let is_free = |new: &&Variable| main.env.iter().flatten().all(|own| own.name != new.name);
    let variables: Vec<_> = extensions.env.iter().filter(is_free).map(variable).collect();
    append(&mut main.env, variables);
    let is_free = |new: &&Mount| {
        let mut own = main.volume_mounts.iter().flatten().map(|it| Path::new(&it.mount_path));
        let new = Path::new(&new.mount_path);
        !own.any(|own| own.starts_with(new) || new.starts_with(own))
    };
    let mounts: Vec<_> = extensions.volume_mounts.iter().filter(is_free).map(mount).collect();
    append(&mut main.volume_mounts, mounts);
    if let Some(given) = &extensions.container_security_context {
        main.security_context = Some(security(given));
    }
    set_timing(main.startup_probe.as_mut(), extensions.startup_probe.as_ref());
    set_timing(main.liveness_probe.as_mut(), extensions.liveness_probe.as_ref());
    set_timing(main.readiness_probe.as_mut(), extensions.readiness_probe.as_ref());
    append(&mut pod.init_containers, extensions.sidecars.iter().map(|it| sidecar(it, main)));
    append(&mut pod.volumes, extensions.volumes.iter().map(volume));

    if let Some(group) = pod.security_context.as_mut().and_then(|it| it.fs_group.as_mut()) {
        // The kubelet makes the previous user's files writable only if the group changes.
        *group = main_user(extensions).unwrap_or(*group);
    }
    if let Some(given) = &extensions.security_context {
        let context = pod.security_context.get_or_insert_default();
        context.run_as_user = given.run_as_user.or(context.run_as_user);
        context.run_as_group = given.run_as_group.or(context.run_as_group);
        context.fs_group = given.fs_group.or(context.fs_group);
        append(&mut context.supplemental_groups, given.supplemental_groups.iter().copied());
    }
    pod
}

fn main_user(extensions: &PodExtensions) -> Option<i64> {
    let own = extensions.container_security_context.as_ref().and_then(|it| it.run_as_user);
    own.or_else(|| extensions.security_context.as_ref()?.run_as_user)
}

/// Leaves an absent list absent if there are no items.
fn append<T>(list: &mut Option<Vec<T>>, items: impl IntoIterator<Item = T>) {
    for item in items {
        list.get_or_insert_default().push(item);
    }
}

/// A native sidecar, which keeps running during the main container's controlled shutdown.
fn sidecar(given: &Sidecar, main: &Container) -> Container {
    Container {
        name: format!("{SIDECAR_PREFIX}{}", given.name),
        image: Some(given.image.clone()),
        image_pull_policy: main.image_pull_policy.clone(),
        restart_policy: Some("Always".to_owned()),
        command: Some(given.command.clone()),
        args: Some(given.args.clone()),
        env: Some(given.env.iter().map(variable).collect()),
        volume_mounts: Some(given.volume_mounts.iter().map(mount).collect()),
        resources: given.resources.clone().map(|it| ResourceRequirements {
            requests: Some(it.requests),
            limits: Some(it.limits),
            claims: None,
        }),
        security_context: Some(
            given.security_context.as_ref().map_or_else(container_context, security),
        ),
        ..Container::default()
    }
}

fn security(given: &ContainerSecurity) -> SecurityContext {
    SecurityContext {
        run_as_user: given.run_as_user,
        run_as_group: given.run_as_group,
        read_only_root_filesystem: given.read_only_root_filesystem.or(Some(true)),
        ..container_context()
    }
}

fn set_timing(probe: Option<&mut Probe>, given: Option<&ProbeTiming>) {
    let Some((probe, given)) = probe.zip(given) else { return };
    probe.initial_delay_seconds = given.initial_delay_seconds.filter(|seconds| *seconds > 0);
    probe.period_seconds = given.period_seconds.or(probe.period_seconds);
    probe.timeout_seconds = given.timeout_seconds.or(probe.timeout_seconds);
    probe.failure_threshold = given.failure_threshold.or(probe.failure_threshold);
}

fn variable(given: &Variable) -> EnvVar {
    let source = |from: VariableSource| EnvVarSource {
        secret_key_ref: from.secret_key_ref.map(|it| SecretKeySelector {
            name: it.name,
            key: it.key,
            optional: it.optional,
        }),
        config_map_key_ref: from.config_map_key_ref.map(|it| ConfigMapKeySelector {
            name: it.name,
            key: it.key,
            optional: it.optional,
        }),
        field_ref: from.field_ref.map(|it| ObjectFieldSelector {
            api_version: Some("v1".to_owned()),
            field_path: it.field_path,
        }),
        ..EnvVarSource::default()
    };
    let Variable { name, value, value_from } = given.clone();
    EnvVar { name, value, value_from: value_from.map(source) }
}

fn mount(given: &Mount) -> VolumeMount {
    VolumeMount {
        name: format!("{VOLUME_PREFIX}{}", given.name),
        mount_path: given.mount_path.clone(),
        read_only: given.read_only.filter(|is_set| *is_set),
        ..VolumeMount::default()
    }
}

fn volume(given: &ExtraVolume) -> Volume {
    let ExtraVolume { name, secret, config_map, empty_dir } = given.clone();
    Volume {
        name: format!("{VOLUME_PREFIX}{name}"),
        secret: secret.map(|it| SecretVolumeSource {
            secret_name: Some(it.secret_name),
            optional: it.optional,
            default_mode: Some(0o440),
            ..SecretVolumeSource::default()
        }),
        config_map: config_map.map(|it| ConfigMapVolumeSource {
            name: it.name,
            optional: it.optional,
            ..ConfigMapVolumeSource::default()
        }),
        empty_dir: empty_dir.map(|it| EmptyDirVolumeSource {
            medium: it.medium,
            size_limit: it.size_limit.map(Quantity),
        }),
        ..Volume::default()
    }
}

#[cfg(test)]
mod tests {
    use barnabas_crds::cluster::PodTemplate;
    use serde_json::{Value, from_value, json};

    use super::*;

    fn own() -> Value {
        json!({"containers": [{
            "name": "broker",
            "env": [{"name": "NODE_ID", "value": "1"}],
            "volumeMounts": [{"name": "data", "mountPath": "/var/data"}],
            "livenessProbe": {"periodSeconds": 10, "timeoutSeconds": 5},
        }], "securityContext": {"fsGroup": 1}})
    }

    fn extended(template: Value) -> Value {
        let template: PodTemplate = from_value(template).unwrap();
        json!(extend(from_value(own()).unwrap(), &template.extensions))
    }

    #[test]
    fn unset_fields_change_nothing() {
        assert_eq!(extended(json!({})), own());
        assert_eq!(json!(PodTemplate::default()), json!({}));
    }

    #[test]
    fn volume_group_follows_user() {
        for field in ["securityContext", "containerSecurityContext"] {
            assert_eq!(extended(json!({field: {"runAsUser": 7}}))["securityContext"]["fsGroup"], 7);
        }
    }

    #[test]
    fn keeps_own_variables_and_mounts() {
        let mounts = ["/var", "/var/data", "/var/data/a"]
            .map(|path| json!({"name": "a", "mountPath": path}));
        assert_eq!(extended(json!({"env": [{"name": "NODE_ID"}], "volumeMounts": mounts})), own());
    }

    #[test]
    fn merges_settings_and_confines_sidecars() {
        let pod = extended(json!({
            "env": [{"name": "A", "value": "b"}],
            "livenessProbe": {"periodSeconds": 30, "initialDelaySeconds": 0},
            "securityContext": {"fsGroup": 7},
            "sidecars": [{
                "name": "broker", "image": "a", "securityContext": {"privileged": true},
                "volumeMounts": [{"name": "data", "mountPath": "/data"}],
            }],
        }));
        let (main, sidecar) = (&pod["containers"][0], &pod["initContainers"][0]);
        assert_eq!(main["env"][1]["value"], "b");
        assert_eq!(main["livenessProbe"], json!({"periodSeconds": 30, "timeoutSeconds": 5}));
        assert_eq!(pod["securityContext"], json!({"fsGroup": 7}));
        assert_eq!(sidecar["name"], "sidecar-broker");
        assert_eq!(sidecar["volumeMounts"][0]["name"], "extra-data");
        assert_eq!(sidecar["securityContext"], json!(container_context()));
    }
}
