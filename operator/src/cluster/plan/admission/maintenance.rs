//! Keeps an edit out of pod templates and Services while `spec.maintenance` holds it.
//!
//! The later stages see the last admitted settings instead, so a recreated pod starts with those.

use std::collections::BTreeMap;

use barnabas_crds::cluster::ActionType;
use barnabas_crds::config::dynamic::{NAMES, effective_value};
use k8s_openapi::api::core::v1::{Pod, PodTemplateSpec};
use kube::ResourceExt;

use super::previous::with_current_access;
use crate::cluster::history::History;
use crate::cluster::plan::config_files::is_same_image;
use crate::cluster::plan::desired::desired_state;
use crate::cluster::plan::pod_change::properties;
use crate::cluster::plan::schedule::action;
use crate::cluster::plan::{maintenance, revocation};
use crate::cluster::resources::pod::{CONFIG, SETTINGS_FINGERPRINT, template};
use crate::cluster::spec::{Spec, image};
use crate::cluster::state::ClusterState;
use crate::cluster::state::holds::{Held, Hold};
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::cluster::target::defaults::MIN_ISR;

/// Returns the spec to apply instead of `spec`, and the hold. `None` admits it.
pub(super) fn withhold(
    spec: &Spec,
    history: &History,
    state: &ClusterState,
) -> Option<(Spec, Hold)> {
    if maintenance::allows(spec, state, ActionType::Restart) {
        return None;
    }
    let admitted = history.admitted(spec).filter(|it| it != spec)?;
    let old = desired_state(&admitted, state).ok()?.target;
    let new = desired_state(spec, state).ok()?.target;
    // Until the quorum has formed, there are no clients.
    let restarts = restarts(&old, &new, &state.observed).filter(|_| old.quorum_formed)?;
    let restarts_all = restarts.values().flatten().count() == new.nodes().count();
    let changed = NAMES.iter().copied().filter(|name| {
        (!restarts_all || *name == MIN_ISR)
            && effective_value(name, &old.config) != effective_value(name, &new.config)
    });
    let changed: Vec<&str> = changed.collect();
    let reconfigure = (!changed.is_empty()).then(|| {
        action(
            ActionType::Reconfigure,
            format!("{} changed", changed.join(", ")),
            new.nodes().map(|(id, _)| id),
        )
    });
    let restarts = restarts.into_iter().map(|(why, ids)| action(ActionType::Restart, why, ids));
    let hold = Hold::waiting(Held::Restarts, reconfigure.into_iter().chain(restarts).collect());
    Some((with_current_access(admitted, spec), hold))
}

/// Returns the nodes that `new` restarts, by reason. `None` if there are none, if the restarts
/// revoke access, or if `new` reverts an unfinished update, which must reach no further pods.
fn restarts(
    old: &Target,
    new: &Target,
    observed: &Observed,
) -> Option<BTreeMap<&'static str, Vec<i32>>> {
    let mut all: BTreeMap<_, Vec<i32>> = BTreeMap::new();
    let mut is_revert = true;
    for (old_pool, pool) in old.pools.iter().zip(&new.pools) {
        let (before, after) = (template(old, old_pool), template(new, pool));
        let configs =
            (properties(before.metadata.as_ref()?)?, properties(after.metadata.as_ref()?)?);
        if revocation::revokes(&configs.0, &configs.1)
            || revocation::ends_full_access(before.spec.as_ref(), after.spec.as_ref())
        {
            return None;
        }
        let why = match (before == after, old.image == new.image, configs.0 == configs.1) {
            (true, ..) => continue,
            (_, false, _) => "its image changed",
            (.., false) => "its configuration changed",
            _ => "its pod template changed",
        };
        let is_current =
            |id: &i32| observed.pods.get(&pool.pod(*id)).is_some_and(|pod| runs(pod, &after));
        for id in pool.node_ids().filter(|id| !is_current(id)) {
            all.entry(why).or_default().push(id);
        }
        is_revert &= pool.replicas == 0 || pool.node_ids().any(|id| is_current(&id));
    }
    (!is_revert).then_some(all)
}

fn runs(pod: &Pod, template: &PodTemplateSpec) -> bool {
    let desired = |name: &str| template.metadata.as_ref()?.annotations.as_ref()?.get(name);
    let [running, requested] =
        [&pod.spec, &template.spec].map(|it| image::from_pod_spec(it.as_ref()?));
    running.zip(requested).is_some_and(|(a, b)| is_same_image(a, b))
        && [CONFIG, SETTINGS_FINGERPRINT].iter().all(|it| pod.annotations().get(*it) == desired(it))
}
