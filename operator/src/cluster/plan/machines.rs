//! Tells the controllers which brokers share a Kubernetes node. No I/O.
//!
//! The config is dynamic and only lists shared nodes, so it restarts nothing, and most clusters
//! never have it.

use barnabas_metadata::machines::COLOCATED_BROKERS;

use super::step::{AdminRequest, PlanStep};
use crate::cluster::spec::Spec;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::kafka::ConfigChange;

/// Returns the change that makes the cluster-wide config match the pods.
pub(crate) fn change(spec: &Spec, observed: &Observed, live: &KafkaState) -> ConfigChange {
    let stored = live.stored_machines();
    let machines = observed.machines(spec, &stored);
    let value = (!machines.is_empty()).then(|| machines.to_string());
    (machines != stored).then(|| (COLOCATED_BROKERS.to_owned(), value)).into_iter().collect()
}

pub(super) fn step(
    spec: &Spec,
    observed: &Observed,
    live: Option<&KafkaState>,
) -> Option<PlanStep> {
    let live = live.filter(|it| it.quorum.leader.is_some())?;
    let change = change(spec, observed, live);
    let is_possible = change.get(COLOCATED_BROKERS)?.is_none() || live.accepts_machines;
    is_possible.then_some(PlanStep::Kafka(AdminRequest::SetDefaults(change)))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::cluster::fixtures::{running, three_node_cluster};
    use crate::cluster::plan::roll::tests::healthy;
    use crate::cluster::target::Target;

    /// Schedules each pod on the Kubernetes node that a letter names, or for `-` on none.
    pub(crate) fn scheduled(target: &Target, hosts: &str) -> Observed {
        let mut observed = running(target);
        for (pod, host) in observed.pods.values_mut().zip(hosts.chars()) {
            pod.spec.get_or_insert_default().node_name = (host != '-').then(|| host.into());
        }
        observed
    }

    #[test]
    fn config_follows_pods() {
        let target = three_node_cluster();
        let planned = |hosts, stored: Option<&str>, accepts_machines| {
            let stored = stored.map(|it| (COLOCATED_BROKERS.to_owned(), it.to_owned()));
            let defaults = stored.into_iter().collect();
            let live = KafkaState { defaults, accepts_machines, ..healthy() };
            step(&target, &scheduled(&target, hosts), Some(&live))
        };
        let set = |value: Option<&str>| {
            let change = [(COLOCATED_BROKERS.to_owned(), value.map(str::to_owned))].into();
            Some(PlanStep::Kafka(AdminRequest::SetDefaults(change)))
        };
        assert_eq!(planned("abc", None, true), None);
        assert_eq!(planned("aba", None, true), set(Some("0+2")));
        assert_eq!(planned("aba", None, false), None, "the brokers are not upgraded yet");
        assert_eq!(planned("ab-", Some("0+2"), true), None, "a restart changes nothing");
        assert_eq!(planned("abb", Some("0+2"), true), set(Some("1+2")));
        assert_eq!(planned("abc", Some("0+2"), false), set(None));
    }
}
