//! Compares a running pod with the pod that would replace it. No I/O.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Pod, PodTemplateSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use crate::cluster::resources::pod::CONFIG;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;

/// The entries of a `server.properties` file, with values still escaped.
pub(super) type Properties<'a> = BTreeMap<&'a str, &'a str>;

/// A pod and the template of its StatefulSet.
pub(super) struct PodChange<'a> {
    pub pod: &'a Pod,
    pub template: &'a PodTemplateSpec,
    /// The pod's configs.
    pub old: Properties<'a>,
    /// The template's configs.
    pub new: Properties<'a>,
}

impl<'a> PodChange<'a> {
    /// Returns `None` if the node has no pod or StatefulSet.
    pub(super) fn of(target: &Target, observed: &'a Observed, id: i32) -> Option<Self> {
        let (_, pool) = target.nodes().find(|(node, _)| *node == id)?;
        let pod = observed.pods.get(&pool.pod(id))?;
        let template = &observed.stateful_sets.get(&pool.full_name)?.spec.as_ref()?.template;
        let (old, new) = (properties(&pod.metadata)?, properties(template.metadata.as_ref()?)?);
        Some(Self { pod, template, old, new })
    }
}

pub(super) fn properties(metadata: &ObjectMeta) -> Option<Properties<'_>> {
    let text = metadata.annotations.as_ref()?.get(CONFIG)?;
    Some(text.lines().filter_map(|line| line.split_once('=')).collect())
}

/// The configs of all pods and pod templates.
pub(super) fn deployed_configs(observed: &Observed) -> impl Iterator<Item = (&str, &str)> {
    let sets = observed.stateful_sets.values();
    let templates = sets.filter_map(|set| set.spec.as_ref()?.template.metadata.as_ref());
    let all = observed.pods.values().map(|pod| &pod.metadata).chain(templates);
    all.filter_map(properties).flatten()
}

/// The state after the StatefulSets changed from `old` to `new` and before any restart.
#[cfg(test)]
pub(crate) fn before_roll(old: &Target, new: &Target) -> Observed {
    let mut observed = crate::cluster::fixtures::running(new);
    for (id, pool) in old.nodes() {
        let template = crate::cluster::resources::pod::template(old, pool);
        let mut pod = crate::cluster::fixtures::pod(&pool.pod(id), "old");
        pod.metadata.annotations = template.metadata.unwrap().annotations;
        pod.spec = template.spec;
        observed.pods.insert(pool.pod(id), pod);
    }
    observed
}
