//! Applies the dynamic configs of the spec without a restart. No I/O.
//!
//! The canary gets new values as per-broker overrides. When the rollout admits all nodes, they are
//! set cluster-wide and the overrides are deleted.

mod diff;

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::cluster::ActionType;
use barnabas_crds::config::dynamic::{is_cluster_only, startup_error};
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt;

use self::diff::ConfigDiff;
use super::config_update::ConfigUpdate;
use super::schedule::{Operation, Proposal, action};
use super::step::{AdminRequest, PlanStep};
use super::{min_isr, revocation};
use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::state::ClusterState;
use crate::cluster::state::config_ledger::{ConfigLedger, ConfigTarget, LEDGER, LedgerEntry};
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::fingerprint;
use crate::kafka::{ConfigChange, Configs};

/// The number of PVCs that store the ledger in each controller pool. Any pool may be removed.
const LEDGER_COPIES: usize = 3;

/// Proposes the next config changes. `is_settled` is whether the StatefulSets have the desired pod
/// templates. Until then, it is unknown which values a restart will deliver.
#[must_use]
pub(crate) fn propose(target: &Target, state: &ClusterState, is_settled: bool) -> Proposal {
    let mut ledger = ConfigLedger::read(&state.observed);
    let mut diff = ConfigDiff::new(target, state, &ledger);
    if rejection_of(target, &ledger, &diff).is_some() {
        diff = ConfigDiff::default();
    } else {
        ledger.rejected = None;
    }
    // A revocation is never held, and cannot pass a canary that lacks its configs.
    let is_urgent = || is_settled && revocation::is_due(target, &state.observed);
    if diff.values.is_empty() || target.gate == RolloutGate::Rollback || is_urgent() {
        return Proposal::housekeeping(step(target, state, ledger, &diff));
    }
    let mut proposal = Proposal::idle(Operation::Reconfigure);
    if is_settled {
        let names: Vec<&str> = diff.values.keys().map(String::as_str).collect();
        let reason = format!("{} changed", names.join(", "));
        let nodes = target.nodes().map(|(id, _)| id);
        proposal.actions.push(action(ActionType::Reconfigure, reason, nodes));
        proposal.steps.extend(step(target, state, ledger, &diff));
    }
    proposal
}

/// Whether a node lacks a config change that the rollout gate lets it receive.
#[must_use]
pub(crate) fn is_pending(target: &Target, state: &ClusterState, node: i32) -> bool {
    let mut ledger = ConfigLedger::read(&state.observed);
    let diff = ConfigDiff::new(target, state, &ledger);
    let is_cluster_pending = || {
        !diff.values.is_empty()
            || min_isr::is_due(target, state.live.as_ref())
                && !revocation::is_due(target, &state.observed)
    };
    target.gate.admits_all() && is_cluster_pending()
        || changes(target, state, &mut ledger, &diff).contains_key(&Some(node))
}

/// Explains why the dynamic configs of the spec cannot be applied.
#[must_use]
pub(crate) fn rejection(target: &Target, state: &ClusterState) -> Option<String> {
    let ledger = ConfigLedger::read(&state.observed);
    rejection_of(target, &ledger, &ConfigDiff::new(target, state, &ledger))
}

fn rejection_of(target: &Target, ledger: &ConfigLedger, diff: &ConfigDiff) -> Option<String> {
    if diff.values.is_empty() {
        return None;
    }
    let rejected = ledger.rejected.as_ref().filter(|it| it.settings == settings(target));
    let cause = rejected.map(|it| it.message.clone()).or_else(|| startup_error(&target.config))?;
    Some(format!("a value in spec.config was rejected and must be corrected: {cause}"))
}

fn settings(target: &Target) -> String {
    fingerprint::compute(&serde_json::json!([target.config, target.image]).to_string())
}

fn step(
    target: &Target,
    state: &ClusterState,
    mut ledger: ConfigLedger,
    diff: &ConfigDiff,
) -> Option<PlanStep> {
    let live = state.live.as_ref().filter(|live| live.quorum.leader.is_some())?;
    let mut changes = changes(target, state, &mut ledger, diff);
    let mut canary = None;
    if let RolloutGate::Canary(id) = target.gate
        && changes.get(&Some(id)).is_some_and(|change| change.values().any(Option::is_some))
    {
        let is_active = live.brokers.get(&id).is_some_and(|broker| !broker.fenced);
        canary = state.observed.broker_addresses(target).remove_entry(&id).filter(|_| is_active);
        if canary.is_none() {
            changes.remove(&Some(id));
        }
    }
    let claims = ledger_claims(target, &state.observed);
    let text = ledger.annotation();
    let is_stored = claims.iter().all(|claim| claim.annotations().get(LEDGER) == text.as_ref());
    if claims.is_empty() || changes.is_empty() && is_stored {
        return None;
    }
    let claims = claims.iter().map(|claim| (claim.name_any(), claim.uid())).collect();
    let update = ConfigUpdate { changes, ledger, claims, canary, settings: settings(target) };
    Some(PlanStep::Kafka(AdminRequest::Configure(Box::new(update))))
}

/// Returns the changes that the gate admits, and drops ledger entries that need no request.
fn changes(
    target: &Target,
    state: &ClusterState,
    ledger: &mut ConfigLedger,
    diff: &ConfigDiff,
) -> BTreeMap<ConfigTarget, ConfigChange> {
    let mut changes = BTreeMap::new();
    // Kafka cannot delete the overrides of an unregistered broker. They stay in the ledger until
    // its ID is reused.
    let is_registered = |id: &i32| state.live.as_ref().is_none_or(|it| it.brokers.contains_key(id));
    let former_canaries = ledger.brokers.keys().copied().filter(is_registered);
    let mut overrides: BTreeMap<_, _> = former_canaries.map(|id| (id, Configs::new())).collect();
    match target.gate {
        RolloutGate::Closed => return changes,
        RolloutGate::Canary(canary) => {
            if target.nodes().any(|(id, pool)| id == canary && pool.broker) {
                let mut values = diff.values.clone();
                values.retain(|name, _| !is_cluster_only(name));
                overrides.insert(canary, values);
            }
        }
        RolloutGate::Open | RolloutGate::Rollback => {
            changes.insert(None, diff.change.clone());
            for name in &diff.released {
                ledger.put(None, name, None);
            }
        }
    }
    for (id, desired) in overrides {
        changes.insert(Some(id), broker_change(id, &desired, ledger));
    }
    changes.retain(|_, change| !change.is_empty());
    changes
}

fn broker_change(id: i32, desired: &Configs, ledger: &mut ConfigLedger) -> ConfigChange {
    let entries = ledger.brokers.get(&id).cloned().unwrap_or_default();
    let mut change = ConfigChange::new();
    for name in entries.keys().chain(desired.keys()) {
        match (entries.get(name), desired.get(name)) {
            (Some(LedgerEntry::Manual), None) => ledger.put(Some(id), name, None),
            (Some(LedgerEntry::Manual), Some(_)) => {}
            (Some(LedgerEntry::Set(current)), Some(value)) if current == value => {}
            (_, value) => {
                change.insert(name.clone(), value.cloned());
            }
        }
    }
    change
}

/// The PVCs of the first controllers, and all others that have a copy of the ledger.
fn ledger_claims<'a>(target: &Target, observed: &'a Observed) -> Vec<&'a PersistentVolumeClaim> {
    let pools = target.pools.iter().filter(|pool| pool.controller);
    let first: BTreeSet<String> = pools
        .flat_map(|pool| pool.node_ids().take(LEDGER_COPIES).map(|id| pool.claim(id)))
        .collect();
    let claims = observed.claims.values();
    claims
        .filter(|it| first.contains(&it.name_any()) || it.annotations().contains_key(LEDGER))
        .collect()
}

#[cfg(test)]
mod tests;
