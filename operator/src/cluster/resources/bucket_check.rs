//! The pod that checks new bucket settings with the brokers' image, identity and scheduling.
//!
//! The pod lacks the cluster label, which would add it to the Services and the
//! PodDisruptionBudget. It therefore needs its own NetworkPolicy.

use std::collections::BTreeMap;

use barnabas_crds::cluster::PodMetadata;
use k8s_openapi::api::core::v1::{Affinity, Container, Pod, PodSpec, ResourceRequirements};
use k8s_openapi::api::networking::v1::{NetworkPolicy, NetworkPolicySpec};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta};
use kube::core::{ApiResource, SelectorExt};
use serde_json::json;

use super::bucket::{self, MountedSecret};
use super::egress::{self, EgressInputs};
use super::{labels, pod, service_account};
use crate::cluster::spec::bucket::BucketSettings;
use crate::cluster::spec::{Pool, Spec};
use crate::cluster::target::Target;
use crate::fingerprint;
use crate::k8s::pod_template;
use crate::k8s::rendered::{Rendered, api, rendered};

/// Label of the pod, with the name of the KafkaCluster.
const LABEL: &str = "kafka.barnabas.dev/bucket-check";
/// Annotation with a fingerprint of the inputs outside the pod, whose change repeats the check.
const INPUTS: &str = "kafka.barnabas.dev/inputs";

/// Name prefixes of the entries of `spec.config` that affect the check.
const CHECKED: [&str; 2] = ["barnabas.bucket.", "barnabas.restore."];

/// The name of the pod. The names of nodes end in a number.
pub(crate) fn pod_name(spec: &Spec) -> String {
    format!("{}-bucket-check", spec.name)
}

/// API and name of the objects that exist only during a check.
pub(crate) fn names(spec: &Spec) -> [(ApiResource, String); 2] {
    [(api::<Pod>(), pod_name(spec)), (api::<NetworkPolicy>(), policy_name(spec))]
}

/// Builds the objects for checking `target.bucket`, in apply order. `versions` identifies the
/// content of the Secrets.
pub(crate) fn build(target: &Target, inputs: &EgressInputs, versions: &str) -> Vec<Rendered> {
    let pool = target.pools.iter().find(|pool| pool.broker && pool.replicas > 0);
    let Some((pool, settings)) = pool.zip(target.bucket.as_deref()) else { return Vec::new() };
    let mut template = pod_metadata(target, pool);
    template.labels.extend(selected(target));
    let identity = json!([versions, target.account_annotations]).to_string();
    template.annotations.insert(INPUTS.to_owned(), fingerprint::compute(&identity));

    let mut objects = vec![rendered(service_account::build(target))];
    if inputs.isolating.iter().any(|selector| selector.matches(&template.labels)) {
        objects.push(rendered(policy(target, inputs)));
    }
    let metadata = ObjectMeta {
        labels: Some(template.labels),
        annotations: Some(template.annotations),
        ..super::metadata(target, &pod_name(target), None)
    };
    // The bucket may be reachable only with the user's variables or sidecars.
    let spec =
        Some(pod_template::extend(pod_spec(target, pool, settings), &pool.template.extensions));
    objects.push(rendered(Pod { metadata, spec, status: None }));
    objects
}

/// The labels and annotations of a pool's pods, without the cluster label.
fn pod_metadata(target: &Target, pool: &Pool) -> PodMetadata {
    let mut template = pool.template.metadata.clone().unwrap_or_default();
    template.labels.extend(labels::all(target, None));
    template.labels.remove(labels::CLUSTER);
    template
}

fn pod_spec(target: &Target, pool: &Pool, settings: &BucketSettings) -> PodSpec {
    let secrets = bucket::user_secrets(settings);
    let configs = bucket::configs(settings, &secrets).into_iter();
    let mut arguments = vec!["check-bucket".to_owned(), format!("--cluster-id={}", target.id)];
    arguments.extend(configs.map(|(name, value)| format!("--override={name}={value}")));
    let own =
        target.config.iter().filter(|(name, _)| CHECKED.iter().any(|it| name.starts_with(it)));
    // Kubernetes expands `$(NAME)` in arguments.
    arguments
        .extend(own.map(|(name, value)| format!("--override={name}={}", value.replace('$', "$$"))));
    command_pod(target, pool, &arguments, &secrets)
}

/// A pod that runs one command of the broker's image until it succeeds.
fn command_pod(
    target: &Target,
    pool: &Pool,
    arguments: &[String],
    secrets: &[MountedSecret],
) -> PodSpec {
    let node = pod::spec(target, pool);
    let container = |broker: &Container| Container {
        name: broker.name.clone(),
        image: broker.image.clone(),
        image_pull_policy: broker.image_pull_policy.clone(),
        args: Some(arguments.to_vec()),
        resources: Some(resources()),
        security_context: broker.security_context.clone(),
        termination_message_policy: broker.termination_message_policy.clone(),
        volume_mounts: Some(secrets.iter().map(MountedSecret::mount).collect()),
        ..Container::default()
    };
    let node_affinity = pool.template.affinity.clone().and_then(|it| it.node_affinity);
    PodSpec {
        containers: node.containers.iter().map(container).collect(),
        volumes: Some(secrets.iter().map(MountedSecret::volume).collect()),
        // The kubelet repeats a failed check with backoff.
        restart_policy: Some("OnFailure".to_owned()),
        termination_grace_period_seconds: Some(1),
        affinity: Some(Affinity { node_affinity, ..Affinity::default() }),
        topology_spread_constraints: None,
        ..node
    }
}

/// Small enough to fit next to the brokers. A ResourceQuota may require the limits.
fn resources() -> ResourceRequirements {
    let amounts = [("cpu", "250m"), ("memory", "128Mi")];
    let amounts = BTreeMap::from(amounts.map(|(of, it)| (of.to_owned(), Quantity(it.to_owned()))));
    ResourceRequirements { requests: Some(amounts.clone()), limits: Some(amounts), claims: None }
}

fn policy(target: &Target, inputs: &EgressInputs) -> NetworkPolicy {
    let selector = LabelSelector { match_labels: Some(selected(target)), match_expressions: None };
    NetworkPolicy {
        metadata: super::metadata(target, &policy_name(target), None),
        spec: Some(NetworkPolicySpec {
            pod_selector: Some(selector),
            policy_types: Some(vec!["Egress".to_owned()]),
            egress: Some(egress::external_rules(target, inputs)),
            ingress: None,
        }),
    }
}

/// No cluster's name has a dot.
fn policy_name(spec: &Spec) -> String {
    format!("{}.bucket-check", spec.name)
}

fn selected(target: &Target) -> BTreeMap<String, String> {
    BTreeMap::from([(LABEL.to_owned(), target.name.clone())])
}
