//! Keeps the cluster-wide `min.insync.replicas` in sync with the spec. No I/O.

use barnabas_crds::cluster::ActionType;

use super::schedule::{Operation, Proposal, action};
use super::step::{AdminRequest, PlanStep};
use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::state::live::KafkaState;
use crate::cluster::target::Target;
use crate::cluster::target::defaults::{MIN_ISR, with_overrides};
use crate::kafka::ConfigChange;

/// Proposes the change. Only an increase by the user is held or waits for the canary: a decrease
/// cannot fail a write, and may be what makes partitions writable again.
#[must_use]
pub(crate) fn propose(target: &Target, live: Option<&KafkaState>) -> Proposal {
    let change = change(target, live);
    let number = |text: Option<&String>| text?.parse::<usize>().ok();
    let current = number(live.and_then(|live| live.defaults.get(MIN_ISR)));
    let is_raised = change.contains_key(MIN_ISR)
        && current.is_some()
        && number(target.config.get(MIN_ISR)) > current;
    let step = (!change.is_empty()).then_some(PlanStep::Kafka(AdminRequest::SetDefaults(change)));
    if !is_raised || target.gate == RolloutGate::Rollback {
        return Proposal::housekeeping(step);
    }
    let mut proposal = Proposal::idle(Operation::Reconfigure);
    let nodes = target.nodes().map(|(id, _)| id);
    proposal.actions.push(action(ActionType::Reconfigure, format!("{MIN_ISR} changed"), nodes));
    proposal.steps.extend(step.filter(|_| target.gate.admits_all()));
    proposal
}

/// Whether the value differs from the spec and can be changed safely.
#[must_use]
pub(super) fn is_due(target: &Target, live: Option<&KafkaState>) -> bool {
    change(target, live).contains_key(MIN_ISR)
}

/// Returns the required changes to the cluster-wide broker configs.
fn change(target: &Target, live: Option<&KafkaState>) -> ConfigChange {
    let mut change = ConfigChange::new();
    let Some(live) = live.filter(|live| live.quorum.leader.is_some()) else { return change };
    // Brokers do not start with a non-numeric value.
    let Ok(desired) = min_isr(target).parse::<usize>() else { return change };
    let current = live.defaults.get(MIN_ISR).and_then(|value| value.parse::<usize>().ok());
    let raised = current.is_none_or(|current| desired > current);
    if current != Some(desired) && (!raised || stays_writable(desired, live)) {
        change.insert(MIN_ISR.to_owned(), Some(desired.to_string()));
    }
    change
}

/// Returns the configured `min.insync.replicas`, or the default for the broker count.
fn min_isr(target: &Target) -> String {
    with_overrides(target).remove(MIN_ISR).unwrap_or_else(|| "1".to_owned())
}

/// Whether every partition stays writable with this minimum, which is capped at its replication
/// factor.
fn stays_writable(min: usize, live: &KafkaState) -> bool {
    let unfenced = live.brokers.values().filter(|broker| !broker.fenced).count();
    unfenced >= min && live.partitions.iter().all(|p| p.isr.len() >= p.min_isr(min))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::cluster::fixtures::{cluster, three_node_cluster};
    use crate::cluster::plan::roll::tests::healthy;

    fn with(min_isr: &str) -> KafkaState {
        let defaults = BTreeMap::from([(MIN_ISR.to_owned(), min_isr.to_owned())]);
        KafkaState { defaults, ..healthy() }
    }

    fn set(min_isr: &str) -> ConfigChange {
        ConfigChange::from([(MIN_ISR.to_owned(), Some(min_isr.to_owned()))])
    }

    fn with_user_min_isr(min_isr: i64, brokers: i32) -> Target {
        cluster(|raw| {
            raw.spec.node_pools[0].replicas = brokers;
            let value = serde_json::from_str(&min_isr.to_string()).unwrap();
            raw.spec.config.insert(MIN_ISR.to_owned(), value);
        })
    }

    #[test]
    fn min_isr_follows_broker_count() {
        assert_eq!(change(&three_node_cluster(), Some(&with("1"))), set("2"));
        assert_eq!(change(&three_node_cluster(), Some(&with("2"))), ConfigChange::new());
        assert_eq!(change(&cluster(|_| {}), Some(&with("2"))), set("1"));
        // The config has never been set.
        assert_eq!(change(&three_node_cluster(), Some(&healthy())), set("2"));
    }

    #[test]
    fn user_min_isr_overrides_default() {
        assert_eq!(change(&with_user_min_isr(3, 3), Some(&with("2"))), set("3"));
        assert_eq!(change(&with_user_min_isr(1, 3), Some(&with("2"))), set("1"));
        assert_eq!(change(&with_user_min_isr(2, 1), Some(&with("2"))), ConfigChange::new());
    }

    #[test]
    fn only_increase_waits_for_canary() {
        let proposed = |min_isr: i64, gate: RolloutGate| {
            let target = Target { gate, ..with_user_min_isr(min_isr, 3) };
            let proposal = propose(&target, Some(&with("2")));
            (proposal.operation, proposal.steps.len())
        };
        assert_eq!(proposed(3, RolloutGate::Canary(0)), (Operation::Reconfigure, 0));
        assert_eq!(proposed(3, RolloutGate::Open), (Operation::Reconfigure, 1));
        assert_eq!(proposed(3, RolloutGate::Rollback), (Operation::Housekeeping, 1));
        assert_eq!(proposed(1, RolloutGate::Canary(0)), (Operation::Housekeeping, 1));
    }

    #[test]
    fn raises_min_isr_once_all_isrs_are_large_enough() {
        let mut live = with("1");
        live.partitions[1].isr = vec![1];
        assert_eq!(change(&three_node_cluster(), Some(&live)), ConfigChange::new());
        live.partitions[1].isr = vec![1, 0];
        assert_eq!(change(&three_node_cluster(), Some(&live)), set("2"));
        // A partition with a single replica does not block the change.
        live.partitions[1].replicas = vec![1];
        live.partitions[1].isr = vec![1];
        assert_eq!(change(&three_node_cluster(), Some(&live)), set("2"));
        for id in [0, 1] {
            live.brokers.get_mut(&id).unwrap().fenced = true;
        }
        assert_eq!(change(&three_node_cluster(), Some(&live)), ConfigChange::new());
    }

    #[test]
    fn sets_nothing_without_active_controller() {
        let mut live = with("1");
        live.quorum.leader = None;
        assert_eq!(change(&three_node_cluster(), Some(&live)), ConfigChange::new());
        assert_eq!(change(&three_node_cluster(), None), ConfigChange::new());
    }
}
