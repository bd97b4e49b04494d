//! Decides whether controllers add themselves to the quorum. No I/O.
//!
//! `controller.quorum.auto.join.enable` makes every controller a voter, so it is turned off for
//! good when the controllers are first scaled. Running pods keep it, which is harmless while they
//! vote, so the change restarts none of them.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Container, Pod, PodSpec};
use kube::ResourceExt;

use super::objects::{current_revision, runs_revision};
use crate::cluster::resources::pod::NO_AUTO_JOIN;
use crate::cluster::spec::{Pool, image};
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;

/// Whether the pod template keeps auto-join. `target` must not include surplus nodes yet.
#[must_use]
pub(crate) fn is_enabled(target: &Target, observed: &Observed) -> bool {
    let sets = &observed.stateful_sets;
    let templates = sets.values().filter_map(|set| set.spec.as_ref()?.template.spec.as_ref());
    let pods = observed.pods.values().filter_map(|pod| pod.spec.as_ref());
    // Once a StatefulSet and its pods are deleted, only the voters show an earlier scale-up.
    let is_observer = |id| !target.known_voters.is_empty() && !target.known_voters.contains(&id);
    let is_scaled = |pool: &Pool| match observed.replicas(pool) {
        Some(replicas) => {
            replicas != pool.replicas
                || !sets.contains_key(&pool.full_name) && pool.node_ids().any(is_observer)
        }
        None => !sets.is_empty() && pool.replicas > 0,
    };
    target.scaling.auto_join
        && !target.layout.may_have_static_quorum()
        && !templates.chain(pods).any(is_disabled)
        && !target.pools.iter().any(|pool| pool.controller && is_scaled(pool))
}

/// Whether a controller's pod adds itself to the quorum.
#[must_use]
pub(crate) fn joins(pod: &Pod) -> bool {
    !pod.spec.as_ref().is_some_and(is_disabled)
}

/// Whether a pod is at `revision` of its StatefulSet, or differs only in having auto-join.
#[must_use]
pub(crate) fn is_up_to_date(pod: &Pod, set: &StatefulSet, revision: &str) -> bool {
    let is_equivalent = || {
        let template = &set.spec.as_ref()?.template;
        let desired = container(template.spec.as_ref().filter(|spec| is_disabled(spec))?)?;
        let running = container(pod.spec.as_ref()?)?;
        let arguments = desired.args.iter().flatten().filter(|it| *it != NO_AUTO_JOIN);
        // The annotations hold the configs and the fingerprint of all other settings.
        let mut annotations = template.metadata.as_ref()?.annotations.iter().flatten();
        Some(
            desired.image == running.image
                && arguments.eq(running.args.iter().flatten())
                && annotations.all(|(name, value)| pod.annotations().get(name) == Some(value)),
        )
    };
    runs_revision(pod, revision) || is_equivalent().unwrap_or(false)
}

/// Whether a pod [`is_up_to_date`] with the current revision of its StatefulSet.
#[must_use]
pub(crate) fn runs_current_template(pod: &Pod, observed: &Observed) -> bool {
    let name = pod.name_any();
    let set = name.rsplit_once('-').and_then(|(set, _)| observed.stateful_sets.get(set));
    set.is_some_and(|set| current_revision(set).is_some_and(|it| is_up_to_date(pod, set, it)))
}

/// Returns a restart reason for a controller that stays without a vote but would rejoin.
#[must_use]
pub(crate) fn restart_reason(target: &Target, id: i32, pod: &Pod) -> Option<&'static str> {
    let is_standby =
        !target.votes(id) && !target.voters.contains(&id) && !target.scaling.surplus.contains(&id);
    (is_standby && joins(pod)).then_some("it no longer votes and would rejoin the quorum")
}

fn is_disabled(pod: &PodSpec) -> bool {
    container(pod).is_some_and(|it| it.args.iter().flatten().any(|it| it == NO_AUTO_JOIN))
}

fn container(pod: &PodSpec) -> Option<&Container> {
    pod.containers.iter().find(|container| container.name == image::CONTAINER)
}
