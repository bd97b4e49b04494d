//! Distinguishes the cordons that users set from the operator's.
//!
//! Cordons are read from usage samples, which can be a minute old. A cordon that the operator has
//! since lifted must not divert or block moves.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;

use super::view::MoveView;
use crate::cluster::resources::LEAVING;
use crate::cluster::state::ClusterState;
use crate::cluster::target::Target;

/// How long after an uncordon a new sample may still show the cordon.
const PROPAGATION: SignedDuration = SignedDuration::from_secs(30);

/// Returns the brokers that a user cordoned with `cordoned.log.dirs`.
pub(super) fn manual(view: &MoveView<'_>) -> BTreeSet<i32> {
    let is_reported = |id: &i32| view.usage.brokers.get(id).is_some_and(|it| it.is_cordoned);
    let reported = view.destinations().filter(is_reported);
    reported.filter(|id| !view.moves.own_cordons.contains_key(id)).collect()
}

/// Returns the next value of `MoveState::own_cordons`.
pub(super) fn own(target: &Target, state: &ClusterState) -> BTreeMap<i32, Option<Timestamp>> {
    let mut all = state.moves.own_cordons.clone();
    all.retain(|_, lifted_at| {
        let lifted_at = *lifted_at.get_or_insert(state.observed.at);
        state.usage.at.is_none_or(|at| at.duration_since(lifted_at) < PROPAGATION)
    });
    for (id, pool) in target.nodes() {
        let claim = state.observed.claims.get(&pool.claim(id));
        let is_marked = claim.is_some_and(|it| it.annotations().contains_key(LEAVING));
        if is_marked || target.is_cordoned(id) {
            all.insert(id, None);
        }
    }
    all
}
