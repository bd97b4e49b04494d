//! What the image of the brokers means for their pods: pure.
//!
//! Images are for one kind of processor, and the scheduler does not look at that. The operator's
//! image is built together with that of the brokers, so brokers run where the operator could. An
//! image that the spec names may be for other processors. Pods get this requirement with a new
//! image, never by itself: that would restart brokers for nothing.

use std::collections::BTreeMap;

use barnabas_crds::cluster::PodTemplate;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Container, PodSpec};
use kube::ResourceExt;

/// Name of the container that the operator makes; admission may add others, also before it.
pub(crate) const CONTAINER: &str = "broker";
/// Annotation of StatefulSets with the images that brokers had because the spec named none, the
/// newest first.
pub(crate) const DEFAULTS: &str = "kafka.barnabas.dev/default-images";
/// Label of Kubernetes nodes with their kind of processor.
pub(crate) const ARCHITECTURE: &str = "kubernetes.io/arch";

/// The first release whose nodes know TLS.
const FIRST_WITH_TLS: [u32; 3] = [0, 2, 0];

/// The kind of processor that the operator runs on, as Kubernetes calls it.
#[must_use]
pub(crate) fn own_architecture() -> &'static str {
    match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

/// The image of the broker's container.
#[must_use]
pub(crate) fn of(pod: &PodSpec) -> Option<&String> {
    let is_broker = |container: &&Container| container.name == CONTAINER;
    pod.containers.iter().find(is_broker)?.image.as_ref()
}

/// Whether an image is named as one of a release whose nodes know TLS: the tag begins with the
/// version.
#[must_use]
pub(crate) fn is_named_with_tls(image: &str) -> bool {
    let (name, _) = image.split_once('@').unwrap_or((image, ""));
    let tag = name.rsplit_once(':').map_or("", |(_, tag)| tag);
    let version = tag.split(['-', '+']).next().unwrap_or_default().split('.');
    let version: Option<Vec<u32>> = version.map(|number| number.parse().ok()).collect();
    version.is_some_and(|version| version.len() == 3 && version >= FIRST_WITH_TLS.to_vec())
}

/// The images that the brokers of a StatefulSet had because the spec named none.
#[must_use]
pub(crate) fn defaults(set: &StatefulSet) -> Vec<String> {
    let images = set.annotations().get(DEFAULTS).map(String::as_str).unwrap_or_default();
    images.split_whitespace().map(str::to_owned).collect()
}

/// The labels that the Kubernetes nodes of a pool must have. What the user says about processors
/// counts.
#[must_use]
pub(crate) fn node_selector(template: &PodTemplate, own: bool) -> BTreeMap<String, String> {
    let mut labels = template.node_selector.clone();
    let affinity = serde_json::to_string(&template.affinity).unwrap_or_default();
    if own && !affinity.contains(ARCHITECTURE) {
        let place = || own_architecture().to_owned();
        labels.entry(ARCHITECTURE.to_owned()).or_insert_with(place);
    }
    labels
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tag_shows_whether_nodes_know_tls() {
        let of_now = concat!("registry.example.com:5000/broker:", env!("CARGO_PKG_VERSION"));
        for known in [of_now, "broker:0.2.0-rc.1", "broker:1.0.0@sha256:ab"] {
            assert!(is_named_with_tls(known), "{known}");
        }
        for unknown in ["broker:0.1.0", "broker:latest", "broker", "registry:5000/broker", "b:2"] {
            assert!(!is_named_with_tls(unknown), "{unknown}");
        }
    }
}
