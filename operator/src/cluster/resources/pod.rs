//! The pods of a node pool.

use std::collections::BTreeMap;
use std::iter;

use barnabas_crds::cluster::AnonymousAccess;
use k8s_openapi::api::core::v1::{
    Affinity, ConfigMapKeySelector, Container, ContainerPort, DownwardAPIVolumeFile,
    DownwardAPIVolumeSource, EnvVar, EnvVarSource, HTTPGetAction, ObjectFieldSelector, Pod,
    PodAffinityTerm, PodAntiAffinity, PodSecurityContext, PodSpec, PodTemplateSpec, Probe,
    ResourceRequirements, SecretVolumeSource, TopologySpreadConstraint, Volume, VolumeMount,
    WeightedPodAffinityTerm,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::ResourceExt;

use super::bucket::{self, MountedSecret};
use super::{
    ADVERTISED, DATA_MOUNT, HTTP_PORT, RACK, config_map, labels, listeners, pod_fingerprint,
    properties, security, service_account,
};
use crate::cluster::spec::{Pool, image};
use crate::cluster::target::Target;
use crate::k8s::pod_template;
use crate::k8s::pods::MainContainer;
use crate::k8s::security::{container_context, pod_context};
use crate::reason::Reason;

/// Annotation with the configuration file of a pod.
pub(crate) const CONFIG: &str = "kafka.barnabas.dev/server.properties";
/// Annotation with the fingerprint of the user's settings. Any other difference between pods comes
/// from the operator version.
pub(crate) const SETTINGS_FINGERPRINT: &str = "kafka.barnabas.dev/asked";
/// The container that runs the Kafka node.
pub(crate) const BROKER_CONTAINER: MainContainer =
    MainContainer { name: image::CONTAINER, failure_reason: Reason::BrokerFailed };
/// Argument of controllers that wait for the operator to make them voters.
pub(crate) const NO_AUTO_JOIN: &str = "--override=controller.quorum.auto.join.enable=false";
const RACK_VOLUME: &str = "place";
const RACK_MOUNT: &str = "/etc/barnabas-place";
/// Rack files: from the operator's annotation, and from the label that Kubernetes may have copied.
const RACK_FILES: [&str; 2] = ["rack", "label"];
const ADDRESSES_VOLUME: &str = "addresses";
const ADDRESSES_MOUNT: &str = "/etc/barnabas-addresses";
const ADDRESSES_FILE: &str = "advertised.listeners";
/// Environment variable with the addresses of the controllers.
const CONTROLLERS: &str = "CONTROLLERS";
/// Environment variable with the voters of a static quorum.
const STATIC_VOTERS: &str = "STATIC_VOTERS";
/// Environment variable with the first voters.
const VOTERS: &str = "INITIAL_CONTROLLERS";
/// Environment variable with the token of the client hold.
pub(crate) const HOLD_VARIABLE: &str = "BARNABAS_HOLD_TOKEN";
/// Not a config, with which release 0.5.0 would fail to start.
const ANONYMOUS_VARIABLE: &str = "BARNABAS_ANONYMOUS_ACCESS";
const CONFIG_VOLUME: &str = "config";
const CONFIG_MOUNT: &str = "/etc/barnabas";
const CONFIG_FILE: &str = "server.properties";
const TLS_VOLUME: &str = "tls";
const LINKS_VOLUME: &str = "links";
const LINKS_MOUNT: &str = "/etc/barnabas-links";
/// Sets the configs of cluster links.
const LINKS_VARIABLE: &str = "BARNABAS_RESTRICTED_LINKS_DIR";
/// Only the group of the broker may read keys.
const TLS_MODE: i32 = 0o440;
/// Label with the name of a Kubernetes node.
const HOST: &str = "kubernetes.io/hostname";
/// Seconds for a clean shutdown when the spec has none.
const GRACE_SECONDS: i64 = 120;

/// The template of a pool's pods.
pub(crate) fn template(target: &Target, pool: &Pool) -> PodTemplateSpec {
    let mut annotations = pool.template.metadata.clone().unwrap_or_default().annotations;
    annotations.insert(CONFIG.to_owned(), properties::text(target, pool));
    annotations.insert(SETTINGS_FINGERPRINT.to_owned(), settings_fingerprint(target, pool));
    PodTemplateSpec {
        metadata: Some(ObjectMeta {
            labels: Some(labels(target, pool)),
            annotations: Some(annotations),
            ..ObjectMeta::default()
        }),
        spec: Some(pod_template::extend(spec(target, pool), &pool.template.extensions)),
    }
}

/// The labels of a pool's pods. The operator's take precedence over the user's.
pub(super) fn labels(target: &Target, pool: &Pool) -> BTreeMap<String, String> {
    let mut all = pool.template.metadata.clone().unwrap_or_default().labels;
    all.extend(labels::without_instance(target, pool));
    all.extend(labels::roles(pool));
    all.extend(target.layout.node_labels(&target.name));
    all.extend(target.layout.broker_label().map(|it| (it.to_owned(), pool.broker.to_string())));
    all
}

/// Returns the fingerprint of the user's pod settings, excluding the image. It changes only when
/// the pod template does.
pub(crate) fn settings_fingerprint(target: &Target, pool: &Pool) -> String {
    let template = &pool.template;
    let has_anti_affinity = |affinity: &Affinity| affinity.pod_anti_affinity.is_some();
    let spreads = template.topology_spread_constraints.is_empty()
        || !template.affinity.as_ref().is_some_and(has_anti_affinity);
    let topology_key = (has_dynamic_rack(pool) || spreads).then_some(target.topology_key.as_str());
    pod_fingerprint::compute(target, pool, topology_key)
}

/// The pod without the user's additions.
pub(super) fn spec(target: &Target, pool: &Pool) -> PodSpec {
    let template = &pool.template;
    let non_empty = |list: &[_]| (!list.is_empty()).then(|| list.to_vec());
    let spread = if template.topology_spread_constraints.is_empty() {
        default_spread(target, pool)
    } else {
        template.topology_spread_constraints.clone()
    };
    let node_selector_labels = image::node_selector(template, target.pinned_architecture(pool));
    PodSpec {
        service_account_name: Some(service_account::name(target)),
        automount_service_account_token: Some(false),
        enable_service_links: Some(false),
        termination_grace_period_seconds: Some(
            template.termination_grace_period_seconds.unwrap_or(GRACE_SECONDS),
        ),
        security_context: Some(pod_security(target)),
        image_pull_secrets: non_empty(&target.image_pull_secrets),
        node_selector: (!node_selector_labels.is_empty()).then_some(node_selector_labels),
        tolerations: (!template.tolerations.is_empty()).then(|| template.tolerations.clone()),
        affinity: Some(affinity(target, pool)),
        topology_spread_constraints: Some(spread),
        priority_class_name: template.priority_class_name.clone(),
        containers: vec![container(target, pool)],
        volumes: Some(volumes(target, pool)),
        ..PodSpec::default()
    }
}

fn volumes(target: &Target, pool: &Pool) -> Vec<Volume> {
    let file = |path: &str, field: String| DownwardAPIVolumeFile {
        path: path.to_owned(),
        field_ref: Some(ObjectFieldSelector {
            api_version: Some("v1".to_owned()),
            field_path: field,
        }),
        ..DownwardAPIVolumeFile::default()
    };
    let volume = |name: &str, files: Vec<DownwardAPIVolumeFile>| Volume {
        name: name.to_owned(),
        downward_api: Some(DownwardAPIVolumeSource { items: Some(files), default_mode: None }),
        ..Volume::default()
    };
    let properties = file(CONFIG_FILE, format!("metadata.annotations['{CONFIG}']"));
    let mut volumes = vec![volume(CONFIG_VOLUME, vec![properties])];
    if has_dynamic_rack(pool) {
        let written = file(RACK_FILES[0], format!("metadata.annotations['{RACK}']"));
        let copied = file(RACK_FILES[1], format!("metadata.labels['{}']", target.topology_key));
        volumes.push(volume(RACK_VOLUME, vec![written, copied]));
    }
    if listeners::has_dynamic_addresses(target, pool) {
        let written = file(ADDRESSES_FILE, format!("metadata.annotations['{ADVERTISED}']"));
        volumes.push(volume(ADDRESSES_VOLUME, vec![written]));
    }
    let secret = |name: &str, secret_name: String, optional: Option<bool>| Volume {
        name: name.to_owned(),
        secret: Some(SecretVolumeSource {
            secret_name: Some(secret_name),
            default_mode: Some(TLS_MODE),
            optional,
            items: None,
        }),
        ..Volume::default()
    };
    volumes.push(secret(TLS_VOLUME, target.tls_secret(), None));
    if target.runs_links && pool.broker {
        volumes.push(secret(LINKS_VOLUME, links_secret(&target.name), Some(true)));
    }
    volumes.extend(service_account::is_mounted(target, pool).then(service_account::volume));
    volumes.extend(bucket::secrets(target, pool).iter().map(MountedSecret::volume));
    volumes
}

/// The Secret with the credentials of a cluster's links, which the link worker creates on demand.
pub(crate) fn links_secret(cluster_name: &str) -> String {
    format!("{cluster_name}-links")
}

/// Whether a pod mounts the credentials of cluster links.
pub(crate) fn runs_links(pod: &Pod) -> bool {
    let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
    containers.flat_map(|it| it.env.iter().flatten()).any(|it| it.name == LINKS_VARIABLE)
}

/// The `anonymousAccess` with which a pod's node starts.
pub(crate) fn anonymous_access(pod: &PodSpec) -> Option<AnonymousAccess> {
    let node = pod.containers.iter().find(|it| it.name == image::CONTAINER)?;
    let variable = node.env.iter().flatten().find(|it| it.name == ANONYMOUS_VARIABLE)?;
    let all = [AnonymousAccess::Limited, AnonymousAccess::Full];
    all.into_iter().find(|it| variable.value.as_deref() == Some(it.name()))
}

/// Whether a pod's broker waits for the annotation with its rack.
pub(crate) fn waits_for_rack(pod: &Pod) -> bool {
    let volumes = pod.spec.as_ref().and_then(|spec| spec.volumes.as_ref());
    let has_volume = volumes.is_some_and(|volumes| volumes.iter().any(|v| v.name == RACK_VOLUME));
    has_volume && !pod.annotations().contains_key(RACK)
}

/// Whether a broker's rack is taken from its Kubernetes node.
fn has_dynamic_rack(pool: &Pool) -> bool {
    pool.broker && pool.rack.is_none()
}

fn container(target: &Target, pool: &Pool) -> Container {
    let quantities = |map: &BTreeMap<String, Quantity>| (!map.is_empty()).then(|| map.clone());
    let mount = |name: &str, path: &str, read_only: bool| VolumeMount {
        name: name.to_owned(),
        mount_path: path.to_owned(),
        read_only: read_only.then_some(true),
        ..VolumeMount::default()
    };
    let mut mounts =
        vec![mount(&pool.volume(), DATA_MOUNT, false), mount(CONFIG_VOLUME, CONFIG_MOUNT, true)];
    mounts.extend(has_dynamic_rack(pool).then(|| mount(RACK_VOLUME, RACK_MOUNT, true)));
    let is_dynamic = listeners::has_dynamic_addresses(target, pool);
    mounts.extend(is_dynamic.then(|| mount(ADDRESSES_VOLUME, ADDRESSES_MOUNT, true)));
    mounts.push(mount(TLS_VOLUME, security::MOUNT, true));
    let has_links = target.runs_links && pool.broker;
    mounts.extend(has_links.then(|| mount(LINKS_VOLUME, LINKS_MOUNT, true)));
    let has_token = service_account::is_mounted(target, pool);
    mounts.extend(has_token.then(|| mount(service_account::VOLUME, service_account::MOUNT, true)));
    mounts.extend(bucket::secrets(target, pool).iter().map(MountedSecret::mount));
    Container {
        name: image::CONTAINER.to_owned(),
        image: Some(target.image.clone()),
        image_pull_policy: Some(target.image_pull_policy.clone()),
        args: Some(arguments(target, pool)),
        env: Some(environment(target, pool)),
        ports: Some(ports(target, pool)),
        resources: Some(ResourceRequirements {
            requests: quantities(&pool.resources.requests),
            limits: quantities(&pool.resources.limits),
            claims: None,
        }),
        security_context: Some(container_context()),
        // The broker's final log output appears in the cluster status.
        termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
        startup_probe: Some(probe("/livez", 1, 600)),
        liveness_probe: Some(probe("/livez", 10, 6)),
        readiness_probe: Some(probe("/readyz", 2, 2)),
        volume_mounts: Some(mounts),
        ..Container::default()
    }
}

/// The kubelet fills in `$(…)`.
fn arguments(target: &Target, pool: &Pool) -> Vec<String> {
    let mut arguments = vec![
        "run".to_owned(),
        format!("--config={CONFIG_MOUNT}/{CONFIG_FILE}"),
        format!("--cluster-id={}", target.id),
        format!("--http=[::]:{HTTP_PORT}"),
        "--override=node.id=$(NODE_ID)".to_owned(),
        format!("--override=controller.quorum.bootstrap.servers=$({CONTROLLERS})"),
    ];
    let advertised = listeners::of_pool(target, pool).into_iter().map(|(name, port)| {
        let (host, port) = listeners::address(target, &name, port, "$(NODE_ID)", "$(POD_NAME)");
        format!("{name}://{host}:{port}")
    });
    let advertised: Vec<String> = advertised.collect();
    arguments.push(format!("--override=advertised.listeners={}", advertised.join(",")));
    if let Some(dir) = target.layout.log_dir("$(NODE_ID)") {
        arguments.push(format!("--override=log.dirs={DATA_MOUNT}/{dir}"));
        arguments.push("--exclusive-volume".to_owned());
    }
    if target.layout.may_have_static_quorum() {
        arguments.push(format!("--override=controller.quorum.voters=$({STATIC_VOTERS})"));
    }
    for (name, value) in &pool.config {
        arguments.push(format!("--override={name}={value}").replace('$', "$$"));
    }
    if pool.controller {
        arguments.push(format!("--initial-controllers=$({VOTERS})"));
        arguments.extend((!target.scaling.auto_join).then(|| NO_AUTO_JOIN.to_owned()));
    }
    if has_dynamic_rack(pool) {
        arguments.extend(RACK_FILES.map(|file| format!("--rack-file={RACK_MOUNT}/{file}")));
    }
    if listeners::has_dynamic_addresses(target, pool) {
        arguments.push(format!("--advertised-file={ADDRESSES_MOUNT}/{ADDRESSES_FILE}"));
    }
    arguments
}

/// Builds the environment, which is resolved at each container start.
fn environment(target: &Target, pool: &Pool) -> Vec<EnvVar> {
    let from_map = |name: &str, key: &str, optional: Option<bool>| EnvVar {
        name: name.to_owned(),
        value_from: Some(EnvVarSource {
            config_map_key_ref: Some(ConfigMapKeySelector {
                name: pool.full_name.clone(),
                key: key.to_owned(),
                optional,
            }),
            ..EnvVarSource::default()
        }),
        ..EnvVar::default()
    };
    let mut variables = vec![
        from_field("POD_NAME", "metadata.name"),
        from_field("NODE_ID", "metadata.labels['apps.kubernetes.io/pod-index']"),
        from_map(CONTROLLERS, config_map::CONTROLLERS, None),
    ];
    variables
        .extend(pool.controller.then(|| from_map(VOTERS, config_map::INITIAL_CONTROLLERS, None)));
    let static_voters = || from_map(STATIC_VOTERS, config_map::STATIC_VOTERS, None);
    variables.extend(target.layout.may_have_static_quorum().then(static_voters));
    variables.extend(target.initial_metadata_version.clone().map(|version| EnvVar {
        name: "BARNABAS_RELEASE_VERSION".to_owned(),
        value: Some(version),
        ..EnvVar::default()
    }));
    if target.runs_links && pool.broker {
        let (name, value) = (LINKS_VARIABLE.to_owned(), Some(LINKS_MOUNT.to_owned()));
        variables.push(EnvVar { name, value, value_from: None });
    }
    // Controllers authorize forwarded requests.
    if let Some(access) = target.pods_anonymous_access() {
        let (name, value) = (ANONYMOUS_VARIABLE.to_owned(), Some(access.name().to_owned()));
        variables.push(EnvVar { name, value, value_from: None });
    }
    if let Some(hold) = target.client_hold.as_ref().filter(|_| pool.broker && pool.replicas > 0) {
        let (name, value) = (HOLD_VARIABLE.to_owned(), Some(hold.token.clone()));
        variables.push(EnvVar { name, value, value_from: None });
        variables.push(from_map("BARNABAS_RELEASED_TOKEN", config_map::RELEASED_TOKEN, Some(true)));
    }
    variables
}

fn ports(target: &Target, pool: &Pool) -> Vec<ContainerPort> {
    let port = |name: &str, port: i32| ContainerPort {
        name: Some(name.to_owned()),
        container_port: port,
        protocol: Some("TCP".to_owned()),
        ..ContainerPort::default()
    };
    let [controller, replication] = target.layout.internal_ports();
    let mut ports = vec![port("http", HTTP_PORT)];
    if pool.controller {
        ports.push(port(controller, super::CONTROLLER_PORT));
    }
    if pool.broker {
        ports.push(port(replication, super::REPLICATION_PORT));
        ports.extend(
            target
                .listeners
                .iter()
                .map(|listener| port(&target.layout.port_name(listener), listener.port)),
        );
        ports.extend(target.served_apis().map(|(api, _)| port(api.kind.port_name, api.kind.port)));
    }
    ports
}

fn from_field(name: &str, path: &str) -> EnvVar {
    EnvVar {
        name: name.to_owned(),
        value_from: Some(EnvVarSource {
            field_ref: Some(ObjectFieldSelector {
                api_version: Some("v1".to_owned()),
                field_path: path.to_owned(),
            }),
            ..EnvVarSource::default()
        }),
        ..EnvVar::default()
    }
}

fn probe(path: &str, period_seconds: i32, failures: i32) -> Probe {
    Probe {
        http_get: Some(HTTPGetAction {
            path: Some(path.to_owned()),
            port: IntOrString::String("http".to_owned()),
            ..HTTPGetAction::default()
        }),
        period_seconds: Some(period_seconds),
        failure_threshold: Some(failures),
        timeout_seconds: Some(5),
        ..Probe::default()
    }
}

fn pod_security(target: &Target) -> PodSecurityContext {
    let (user, group) = (!target.assigned_users).then_some(target.layout.file_owner()).unzip();
    PodSecurityContext {
        fs_group_change_policy: Some("OnRootMismatch".to_owned()),
        run_as_group: group,
        fs_group: group,
        ..pod_context(user)
    }
}

/// Spreads pods over racks, then hosts, on a best-effort basis so that single-zone clusters run.
/// Rack spreading spans all pools. Controllers are spread separately, since no zone may hold a
/// majority.
fn default_spread(target: &Target, pool: &Pool) -> Vec<TopologySpreadConstraint> {
    let role = if pool.controller { labels::CONTROLLER } else { labels::BROKER };
    let constraint = |key: &str, selector: LabelSelector| TopologySpreadConstraint {
        max_skew: 1,
        topology_key: key.to_owned(),
        when_unsatisfiable: "ScheduleAnyway".to_owned(),
        label_selector: Some(selector),
        ..TopologySpreadConstraint::default()
    };
    let racks = constraint(&target.topology_key, labels::selector_of_role(target, role));
    // Kubernetes rejects two constraints with the same topology key.
    let hosts = (target.topology_key != HOST)
        .then(|| constraint(HOST, labels::selector(target, Some(pool))));
    iter::once(racks).chain(hosts).collect()
}

/// Returns the user's affinity, with a default anti-affinity if it has none. The default prefers
/// one node per host across the cluster, and one per rack within the pool, since a topic may be
/// restricted to the pool.
fn affinity(target: &Target, pool: &Pool) -> Affinity {
    let anti_affinity_term =
        |weight: i32, key: &str, selector: LabelSelector| WeightedPodAffinityTerm {
            weight,
            pod_affinity_term: PodAffinityTerm {
                label_selector: Some(selector),
                topology_key: key.to_owned(),
                ..PodAffinityTerm::default()
            },
        };
    let terms = vec![
        anti_affinity_term(100, HOST, labels::selector(target, None)),
        anti_affinity_term(50, &target.topology_key, labels::selector(target, Some(pool))),
    ];
    let mut affinity = pool.template.affinity.clone().unwrap_or_default();
    affinity.pod_anti_affinity.get_or_insert_with(|| PodAntiAffinity {
        preferred_during_scheduling_ignored_during_execution: Some(terms),
        ..PodAntiAffinity::default()
    });
    affinity
}
