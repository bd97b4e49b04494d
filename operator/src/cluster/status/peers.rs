//! Reports nodes that cannot resolve or reach each other. No I/O.

use crate::cluster::resources::HTTP_PORT;
use crate::cluster::state::ClusterState;
use crate::cluster::state::peers::{OutageCause, PeerOutage, has_settled};
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::reason::Reason;

/// Shorter outages are not reported.
const OUTAGE_SECS_MIN: u64 = 10;

/// Adds the first lasting outage between two running nodes to `health`. Readiness is unchanged.
pub(super) fn explain(mut health: Health, target: &Target, state: &ClusterState) -> Health {
    if health.stalled.is_some() {
        return health;
    }
    if let Some((pod, outage)) = first_outage(state) {
        health.message = format!("{}; {}", health.message, describe(target, pod, outage));
        // The next reconciliation recognizes a rolling update by its reason.
        if !matches!(health.reconciling, Some(Reason::RollingUpdate | Reason::RollPaused)) {
            (health.reconciling, health.stalled) = (None, Some(Reason::PeerUnreachable));
        }
    } else if !state.observed.is_queryable()
        && !state.peers.is_empty()
        && state.peers.values().all(Option::is_none)
    {
        health.message = format!(
            "{}; no node responds to the operator on port {HTTP_PORT}: check the NetworkPolicies, \
             and the pod logs for \"failed to connect to peer\"",
            health.message
        );
    }
    health
}

fn first_outage(state: &ClusterState) -> Option<(&String, &PeerOutage)> {
    let is_unexpected = |outage: &PeerOutage| {
        // A peer that is new, stopping or down has no report, and its own state is the cause.
        let is_up = matches!(state.peers.get(&outage.pod), Some(Some(_)));
        // A node refuses connections while it starts.
        let peer = state.observed.pods.get(&outage.pod);
        let listens = peer.is_some_and(|pod| has_settled(pod, "Ready", state.observed.at));
        is_up && (listens || outage.cause != OutageCause::Refused)
    };
    let reports = state.peers.iter();
    reports
        .flat_map(|(pod, outages)| outages.iter().flatten().map(move |outage| (pod, outage)))
        .filter(|(_, outage)| outage.duration_secs >= OUTAGE_SECS_MIN && is_unexpected(outage))
        .min_by_key(|(pod, outage)| **pod == outage.pod)
}

fn describe(target: &Target, pod: &str, outage: &PeerOutage) -> String {
    let PeerOutage { pod: peer, port, cause, .. } = outage;
    let dns = |result: &str| {
        format!(
            "{pod} cannot resolve {peer} (DNS lookup {result}): check that cluster DNS is running \
             and that network policies allow egress to it"
        )
    };
    let tcp = |result: &str| {
        format!(
            "{pod} cannot reach {peer} on port {port} (connection {result}): check that network \
             policies and firewalls allow this port between the cluster's pods"
        )
    };
    let mut message = match cause {
        OutageCause::DnsTimeout => dns("timed out"),
        OutageCause::DnsError => dns("failed"),
        OutageCause::Refused => tcp("refused"),
        OutageCause::ConnectTimeout => tcp("timed out"),
        OutageCause::ConnectError => tcp("failed"),
    };
    if !target.network_policy {
        message.push_str(", or remove spec.networkPolicy so that the operator allows it");
    }
    message
}

#[cfg(test)]
mod tests {
    use jiff::SignedDuration;
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

    use super::*;
    use crate::cluster::fixtures::{running, three_node_cluster};

    const PEER: &str = "events-brokers-1";

    /// Node 0 reports an outage of node 1, which has been ready for `ready_secs`.
    fn state(outage: &str, ready_secs: i64) -> ClusterState {
        let mut observed = running(&three_node_cluster());
        let status = observed.pods.get_mut(PEER).unwrap().status.as_mut().unwrap();
        status.conditions.as_mut().unwrap()[0].last_transition_time = Some(Time(observed.at));
        observed.at += SignedDuration::from_secs(ready_secs);
        let outage = PeerOutage::parse(&format!("{PEER}.events-brokers.kafka.svc:9090 {outage}"));
        let peers = [("events-brokers-0", vec![outage.unwrap()]), (PEER, Vec::new())];
        let peers = peers.map(|(pod, outages)| (pod.to_owned(), Some(outages))).into();
        ClusterState { observed, peers, ..ClusterState::default() }
    }

    fn health(reason: Reason, state: &ClusterState) -> Health {
        explain(Health::reconciling(reason, "waiting"), &three_node_cluster(), state)
    }

    #[test]
    fn names_peer_cause_and_next_step() {
        for (outage, expected) in [
            ("dns-timeout 20", "resolve events-brokers-1 (DNS lookup timed out): check"),
            ("refused 20", "reach events-brokers-1 on port 9090 (connection refused): check"),
        ] {
            let stalled = health(Reason::Starting, &state(outage, 60));
            assert_eq!(stalled.stalled, Some(Reason::PeerUnreachable));
            assert!(stalled.message.contains(expected), "{stalled:?}");
            let rolling = health(Reason::RollingUpdate, &state(outage, 60));
            assert_eq!(rolling, Health::reconciling(Reason::RollingUpdate, stalled.message));
        }
    }

    #[test]
    fn ignores_brief_outages_and_peers_that_are_starting_or_down() {
        let (mut new, mut down) = (state("dns-error 99", 60), state("connect-timeout 99", 60));
        new.peers.remove(PEER);
        down.peers.insert(PEER.to_owned(), None);
        for state in [state("dns-error 3", 60), state("refused 99", 5), new, down] {
            assert_eq!(
                health(Reason::Starting, &state),
                Health::reconciling(Reason::Starting, "waiting")
            );
        }
    }

    #[test]
    fn mentions_nodes_that_operator_cannot_query() {
        let state = ClusterState { peers: [(PEER.to_owned(), None)].into(), ..Default::default() };
        assert!(
            health(Reason::Starting, &state).message.contains("no node responds to the operator")
        );
    }
}
