//! Pod settings derived from the broker image. No I/O.
//!
//! Images are single-architecture, which the scheduler ignores. The default image is built with the
//! operator's, so its pods select the architecture of the operator's node. A custom image may
//! target another. The selector is only added together with an image change, to avoid a restart.

use std::collections::BTreeMap;

use barnabas_crds::cluster::PodTemplate;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Container, PodSpec};
use kube::ResourceExt;

/// Name of the broker container. Admission may inject other containers before it.
pub(crate) const CONTAINER: &str = "broker";
/// StatefulSet annotation with the default images used so far, newest first.
pub(crate) const DEFAULTS: &str = "kafka.barnabas.dev/default-images";
/// Node label with the CPU architecture.
pub(crate) const ARCHITECTURE: &str = "kubernetes.io/arch";

/// The image of the broker's container.
#[must_use]
pub(crate) fn from_pod_spec(pod: &PodSpec) -> Option<&String> {
    let is_broker = |container: &&Container| container.name == CONTAINER;
    pod.containers.iter().find(is_broker)?.image.as_ref()
}

/// Returns the default images recorded on a StatefulSet.
#[must_use]
pub(crate) fn defaults(set: &StatefulSet) -> Vec<String> {
    let images = set.annotations().get(DEFAULTS).map_or_default(String::as_str);
    images.split_whitespace().map(str::to_owned).collect()
}

/// Builds a pool's node selector. The user's architecture constraints take precedence.
#[must_use]
pub(crate) fn node_selector(
    template: &PodTemplate,
    architecture: Option<&str>,
) -> BTreeMap<String, String> {
    let mut labels = template.node_selector.clone();
    let affinity = serde_json::to_string(&template.affinity).unwrap_or_default();
    if let Some(architecture) = architecture
        && !affinity.contains(ARCHITECTURE)
    {
        labels.entry(ARCHITECTURE.to_owned()).or_insert_with(|| architecture.to_owned());
    }
    labels
}
