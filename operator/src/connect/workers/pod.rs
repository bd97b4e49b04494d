//! The workers' pod template. No I/O.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{ImagePullPolicy, Resources, ZONE};
use barnabas_crds::connect::{ConnectNames, LABEL, Plugin, REST_PORT};
use barnabas_crds::{KafkaConnect, KafkaConnectSpec};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    Container, ContainerPort, DownwardAPIVolumeFile, DownwardAPIVolumeSource, EmptyDirVolumeSource,
    EnvVar, ImageVolumeSource, LocalObjectReference, ObjectFieldSelector, Pod, PodSpec,
    PodTemplateSpec, Probe, ResourceRequirements, SecretVolumeSource, TCPSocketAction,
    TopologySpreadConstraint, Volume, VolumeMount,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::ResourceExt;

use super::files::{LOGGING_FILE, WORKER_FILE};
use super::properties::{CONFIG_MOUNT, PLUGINS_MOUNT, POD_MOUNT};
use super::revocation::{NEEDS, needs_of};
use crate::condition::Health;
use crate::connect::context::Defaults;
use crate::connect::owned::Parent;
use crate::connect::runtime::VALUES_MOUNT;
use crate::fingerprint;
use crate::k8s::pods::MainContainer;
use crate::k8s::security::{container_context, pod_context};
use crate::k8s::{pod_template, quantity};
use crate::reason::Reason;

/// Pod annotation with the fingerprint of the template and the configuration files.
pub(super) const TEMPLATE: &str = "kafka.barnabas.dev/template";
/// Annotation of a StatefulSet whose image volumes the spec requested.
pub(super) const IMAGE_VOLUMES: &str = "kafka.barnabas.dev/image-volumes";
pub(super) const WORKER_CONTAINER: MainContainer =
    MainContainer { name: "connect", failure_reason: Reason::WorkerFailed };
/// The start of the names of plugin containers and volumes.
pub(super) const PLUGIN_PREFIX: &str = "plugin-";
/// The port of the JMX exporter, as in Strimzi.
pub(super) const METRICS_PORT: i32 = 9404;
/// Pod annotation with the JMX exporter's default configuration, mounted as [`METRICS_FILE`].
const METRICS: &str = "kafka.barnabas.dev/jmx-exporter";
const METRICS_FILE: &str = "jmx-exporter.yaml";
/// The agent adds the JVM's metrics by itself.
const METRICS_CONFIG: &str =
    "{lowercaseOutputName: true, includeObjectNames: ['kafka.connect*:*']}";
/// `appuser` of Apache's image.
const USER: i64 = 1000;
const GRACE_SECONDS: i64 = 120;
const HEAP_PERCENT: u64 = 70;
const DEFAULT_MEMORY_MIB: u64 = 1024;

/// The inputs of the pod template.
#[derive(Clone, Copy)]
pub(super) struct Pods<'a> {
    pub connect: &'a KafkaConnect,
    pub names: &'a ConnectNames,
    pub defaults: &'a Defaults,
    pub has_image_volumes: bool,
}

/// Selects the workers' pods.
pub(super) fn selector(names: &ConnectNames) -> LabelSelector {
    let match_labels = Some([(LABEL.to_owned(), names.name.clone())].into());
    LabelSelector { match_labels, match_expressions: None }
}

/// Whether `pluginMount: Auto` cannot use init containers, which work with every container runtime.
pub(super) fn needs_image_volumes(spec: &KafkaConnectSpec, found: Option<&StatefulSet>) -> bool {
    spec.plugins.iter().any(|it| it.directory().is_empty()) || found.is_some_and(inherits_images)
}

/// Whether the container runtime found no `cp` in the image of a plugin.
pub(super) fn lacks_cp(pod: &Pod) -> bool {
    let all = pod.status.iter().flat_map(|it| it.init_container_statuses.iter().flatten());
    let copiers = all.filter(|it| it.name.starts_with(PLUGIN_PREFIX));
    let states = copiers.flat_map(|it| it.state.iter().chain(&it.last_state));
    let messages = states.flat_map(|it| {
        [it.waiting.as_ref().map(|it| &it.message), it.terminated.as_ref().map(|it| &it.message)]
    });
    messages.flatten().flatten().any(|it| it.contains("not found in $PATH"))
}

/// Whether the operator chose the image volumes, because the images may lack `cp`.
pub(super) fn inherits_images(stateful_set: &StatefulSet) -> bool {
    mounts_images(stateful_set) && !stateful_set.annotations().contains_key(IMAGE_VOLUMES)
}

/// The [`TEMPLATE`] fingerprint of a StatefulSet's pods.
pub(super) fn template_fingerprint(stateful_set: &StatefulSet) -> Option<&String> {
    stateful_set.spec.as_ref()?.template.metadata.as_ref()?.annotations.as_ref()?.get(TEMPLATE)
}

fn mounts_images(stateful_set: &StatefulSet) -> bool {
    let pod = stateful_set.spec.as_ref().and_then(|it| it.template.spec.as_ref());
    pod.iter().flat_map(|it| it.volumes.iter().flatten()).any(|it| it.image.is_some())
}

impl Pods<'_> {
    /// Rejects a plugin that an init container cannot copy.
    pub(super) fn check(&self) -> Result<(), Health> {
        let mut plugins = self.connect.spec.plugins.iter();
        match plugins.find(|plugin| !self.has_image_volumes && plugin.directory().is_empty()) {
            None => Ok(()),
            Some(plugin) => Err(Health::stalled(
                Reason::InvalidPlugin,
                format!(
                    "plugin {} has the path /, which requires image volumes: put its files in a \
                     directory of an image with cp, or set pluginMount: ImageVolume",
                    plugin.name
                ),
            )),
        }
    }

    /// Fails if the API server dropped the image volumes, as it does without their feature gate.
    pub(super) fn check_applied(&self, applied: &StatefulSet) -> Result<(), Health> {
        if !self.has_image_volumes || self.connect.spec.plugins.is_empty() || mounts_images(applied)
        {
            return Ok(());
        }
        let message = "Kubernetes has image volumes disabled: set pluginMount: InitContainer";
        Err(Health::stalled(Reason::InvalidPlugin, message))
    }

    /// The template. `revision` is that of the configuration files.
    pub(super) fn template(&self, revision: &str) -> PodTemplateSpec {
        let template = self.connect.spec.template.as_ref();
        let mut metadata = template.and_then(|it| it.metadata.clone()).unwrap_or_default();
        metadata.labels.extend(Parent::from(self.connect).labels());
        metadata.annotations.insert(NEEDS.to_owned(), needs_of(self.connect, &self.defaults.image));
        if self.connect.spec.metrics.is_some() {
            metadata.annotations.insert(METRICS.to_owned(), METRICS_CONFIG.to_owned());
        }
        let spec = self.spec();
        let mut identity = serde_json::json!([metadata, spec, revision]).to_string();
        // Webhooks inject a cloud identity only when a pod is created.
        let account = self.connect.spec.service_account_annotations.iter();
        identity.extend(account.map(|entry| serde_json::json!(entry).to_string()));
        metadata.annotations.insert(TEMPLATE.to_owned(), fingerprint::compute(&identity));
        PodTemplateSpec {
            metadata: Some(ObjectMeta {
                labels: Some(metadata.labels),
                annotations: Some(metadata.annotations),
                ..ObjectMeta::default()
            }),
            spec: Some(spec),
        }
    }

    fn spec(&self) -> PodSpec {
        let spec = &self.connect.spec;
        let template = spec.template.clone().unwrap_or_default();
        let mut spread = template.topology_spread_constraints;
        if spread.is_empty() {
            spread.extend([ZONE, "kubernetes.io/hostname"].map(|key| TopologySpreadConstraint {
                max_skew: 1,
                topology_key: key.to_owned(),
                when_unsatisfiable: "ScheduleAnyway".to_owned(),
                label_selector: Some(selector(self.names)),
                ..TopologySpreadConstraint::default()
            }));
        }
        let user = (!self.defaults.assigned_users).then_some(USER);
        let pull_secrets = spec.image_pull_secrets.iter();
        let pull_secrets = pull_secrets.map(|it| LocalObjectReference { name: it.name.clone() });
        let copied = spec.plugins.iter().filter(|_| !self.has_image_volumes);
        let grace = template.termination_grace_period_seconds.unwrap_or(GRACE_SECONDS);
        let pod = PodSpec {
            service_account_name: Some(self.names.workers()),
            automount_service_account_token: Some(false),
            enable_service_links: Some(false),
            termination_grace_period_seconds: Some(grace),
            security_context: Some(pod_context(user)),
            image_pull_secrets: Some(pull_secrets.collect()),
            node_selector: Some(template.node_selector),
            tolerations: Some(template.tolerations),
            affinity: template.affinity,
            topology_spread_constraints: Some(spread),
            priority_class_name: template.priority_class_name,
            init_containers: Some(copied.map(|plugin| self.copier(plugin)).collect()),
            containers: vec![self.worker()],
            volumes: Some(self.volumes()),
            ..PodSpec::default()
        };
        pod_template::extend(pod, &template.extensions)
    }

    fn worker(&self) -> Container {
        let spec = &self.connect.spec;
        let mut mounts = vec![
            mount("config", CONFIG_MOUNT),
            mount("values", VALUES_MOUNT),
            mount("pod", POD_MOUNT),
            // Writable, because the plugins' mount points are created in it.
            VolumeMount { read_only: None, ..mount("plugins", PLUGINS_MOUNT) },
            VolumeMount { read_only: None, ..mount("tmp", "/tmp") },
        ];
        mounts.extend(spec.plugins.iter().map(|plugin| {
            let directory = Some(plugin.directory()).filter(|it| !it.is_empty());
            let sub_path = directory.filter(|_| self.has_image_volumes).map(str::to_owned);
            VolumeMount { sub_path, ..plugin_mount(plugin) }
        }));
        let mut environment = vec![
            ("KAFKA_HEAP_OPTS", format!("-Xmx{}m -XX:+ExitOnOutOfMemoryError", heap_mib(spec))),
            (
                "KAFKA_LOG4J_OPTS",
                format!("-Dlog4j2.configurationFile={CONFIG_MOUNT}/{LOGGING_FILE}"),
            ),
            ("LOG_DIR", "/tmp".to_owned()),
        ];
        environment.extend(jvm_options(spec).map(|options| ("KAFKA_OPTS", options)));
        let mut ports = vec![port("rest", REST_PORT.into())];
        ports.extend(spec.metrics.as_ref().map(|_| port("metrics", METRICS_PORT)));
        let variable = |(name, value): (&str, String)| EnvVar {
            name: name.to_owned(),
            value: Some(value),
            value_from: None,
        };
        let script = "/opt/kafka/bin/connect-distributed.sh".to_owned();
        let image = spec.image.as_ref().unwrap_or(&self.defaults.image);
        Container {
            command: Some(vec![script, format!("{CONFIG_MOUNT}/{WORKER_FILE}")]),
            env: Some(environment.into_iter().map(variable).collect()),
            ports: Some(ports),
            startup_probe: Some(probe(1, 600)),
            liveness_probe: Some(probe(10, 6)),
            readiness_probe: Some(probe(5, 2)),
            volume_mounts: Some(mounts),
            ..self.container(WORKER_CONTAINER.name.to_owned(), image)
        }
    }

    /// An init container that copies a plugin. It sees no Secret and no other plugin.
    fn copier(&self, plugin: &Plugin) -> Container {
        let target = VolumeMount { read_only: None, ..plugin_mount(plugin) };
        let source = format!("/{}/.", plugin.directory());
        Container {
            command: Some(vec!["cp".into(), "-RL".into(), source, target.mount_path.clone()]),
            volume_mounts: Some(vec![target]),
            ..self.container(format!("{PLUGIN_PREFIX}{}", plugin.name), &plugin.image)
        }
    }

    fn container(&self, name: String, image: &str) -> Container {
        let Resources { requests, limits } = resources(&self.connect.spec);
        Container {
            name,
            image: Some(image.to_owned()),
            image_pull_policy: Some(self.pull_policy()),
            resources: Some(ResourceRequirements {
                requests: Some(requests),
                limits: Some(limits),
                claims: None,
            }),
            security_context: Some(container_context()),
            termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
            ..Container::default()
        }
    }

    fn volumes(&self) -> Vec<Volume> {
        let named = |name: &str| Volume { name: name.to_owned(), ..Volume::default() };
        let empty =
            |name: &str| Volume { empty_dir: Some(EmptyDirVolumeSource::default()), ..named(name) };
        let secret = |name: &str, secret: String| {
            let (secret_name, default_mode) = (Some(secret), Some(0o440));
            let source = SecretVolumeSource { secret_name, default_mode, ..Default::default() };
            Volume { secret: Some(source), ..named(name) }
        };
        let file = |path: &str, field_path: String| DownwardAPIVolumeFile {
            path: path.to_owned(),
            field_ref: Some(ObjectFieldSelector { api_version: Some("v1".to_owned()), field_path }),
            ..DownwardAPIVolumeFile::default()
        };
        let mut files = vec![file("name", "metadata.name".to_owned())];
        if self.connect.spec.metrics.is_some() {
            files.push(file(METRICS_FILE, format!("metadata.annotations['{METRICS}']")));
        }
        let pod = DownwardAPIVolumeSource { items: Some(files), default_mode: None };
        let mut volumes = vec![
            secret("config", self.names.config_secret()),
            secret("values", self.names.values_secret()),
            Volume { downward_api: Some(pod), ..named("pod") },
            empty("plugins"),
            empty("tmp"),
        ];
        volumes.extend(self.connect.spec.plugins.iter().map(|plugin| {
            let name = plugin_mount(plugin).name;
            if !self.has_image_volumes {
                return empty(&name);
            }
            let (reference, pull_policy) = (Some(plugin.image.clone()), Some(self.pull_policy()));
            Volume { image: Some(ImageVolumeSource { reference, pull_policy }), ..named(&name) }
        }));
        volumes
    }

    fn pull_policy(&self) -> String {
        let policy = match self.connect.spec.image_pull_policy {
            Some(ImagePullPolicy::Always) => "Always",
            Some(ImagePullPolicy::Never) => "Never",
            Some(ImagePullPolicy::IfNotPresent) | None => "IfNotPresent",
        };
        policy.to_owned()
    }
}

fn resources(spec: &KafkaConnectSpec) -> Resources {
    spec.resources.clone().unwrap_or_else(|| {
        let memory = ("memory".to_owned(), Quantity(format!("{DEFAULT_MEMORY_MIB}Mi")));
        let cpu = ("cpu".to_owned(), Quantity("250m".to_owned()));
        Resources { requests: [cpu, memory.clone()].into(), limits: BTreeMap::from([memory]) }
    })
}

fn heap_mib(spec: &KafkaConnectSpec) -> u64 {
    let Resources { requests, limits } = resources(spec);
    let memory = limits.get("memory").or(requests.get("memory")).and_then(quantity::bytes);
    memory.map_or(DEFAULT_MEMORY_MIB, |bytes| bytes >> 20) * HEAP_PERCENT / 100
}

fn jvm_options(spec: &KafkaConnectSpec) -> Option<String> {
    let mut options = spec.jvm_options.clone();
    options.extend(spec.metrics.as_ref().map(|metrics| {
        let default = format!("{POD_MOUNT}/{METRICS_FILE}");
        let config = metrics.config_file.as_ref().unwrap_or(&default);
        format!("-javaagent:{}={METRICS_PORT}:{config}", metrics.agent_jar)
    }));
    (!options.is_empty()).then(|| options.join(" "))
}

fn port(name: &str, container_port: i32) -> ContainerPort {
    ContainerPort {
        name: Some(name.to_owned()),
        container_port,
        protocol: Some("TCP".to_owned()),
        ..ContainerPort::default()
    }
}

fn mount(name: &str, path: &str) -> VolumeMount {
    VolumeMount {
        name: name.to_owned(),
        mount_path: path.to_owned(),
        read_only: Some(true),
        ..VolumeMount::default()
    }
}

fn plugin_mount(plugin: &Plugin) -> VolumeMount {
    let name = &plugin.name;
    mount(&format!("{PLUGIN_PREFIX}{name}"), &format!("{PLUGINS_MOUNT}/{name}"))
}

/// The kubelet has no client certificate, so it can only probe the port. The operator checks
/// `/health` before it counts a worker as ready.
fn probe(period_seconds: i32, failures: i32) -> Probe {
    Probe {
        tcp_socket: Some(TCPSocketAction { host: None, port: IntOrString::Int(REST_PORT.into()) }),
        period_seconds: Some(period_seconds),
        failure_threshold: Some(failures),
        timeout_seconds: Some(5),
        ..Probe::default()
    }
}

#[cfg(test)]
mod tests;
