//! Reports the partitions that have several replicas on one Kubernetes node. No I/O.

use std::collections::BTreeSet;

use crate::cluster::spec::rollout::PROBE_TOPIC;
use crate::cluster::state::ClusterState;
use crate::cluster::target::Target;
use crate::kafka::Partition;
use crate::reason::Reason;
use crate::tenant::Warning;

pub(super) fn warning(target: &Target, state: &ClusterState) -> Option<Warning> {
    let live = state.live.as_ref()?;
    let machines = state.observed.machines(target, &live.stored_machines());
    // A moving partition lists both its old and its new replicas.
    let is_shared = |it: &&Partition| {
        it.adding.is_empty()
            && &*it.topic != PROBE_TOPIC
            && it.replicas.iter().any(|id| machines.count(*id, &it.replicas) > 1)
    };
    let shared: Vec<&Partition> = live.partitions.iter().filter(is_shared).collect();
    let widest = shared.iter().max_by_key(|it| it.replicas.len())?;
    let available = live.brokers.keys().map(|id| machines.of(*id)).collect::<BTreeSet<_>>().len();
    let remedy = match widest.replicas.len() {
        needed if needed > available => format!("run the brokers on {needed} Kubernetes nodes"),
        _ => "run `barnabas rebalance`, or change spec.balancing.mode to Auto".to_owned(),
    };
    let message = format!(
        "{} partitions, such as {}-{}, have several replicas on one Kubernetes node: {remedy}. \
         Brokers that share a node: {machines}",
        shared.len(),
        widest.topic,
        widest.index
    );
    Some(Warning { reason: Reason::ReplicasShareNode, message })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::three_node_cluster;
    use crate::cluster::plan::machines::tests::scheduled;
    use crate::cluster::plan::roll::tests::healthy;

    #[test]
    fn names_partitions_and_remedy() {
        let target = three_node_cluster();
        let warned = |hosts, replicas: [&[i32]; 3]| {
            let mut live = healthy();
            for (partition, replicas) in live.partitions.iter_mut().zip(replicas) {
                partition.replicas = replicas.to_vec();
            }
            let observed = scheduled(&target, hosts);
            let state = ClusterState { observed, live: Some(live), ..ClusterState::default() };
            warning(&target, &state).map(|it| it.message)
        };
        assert_eq!(warned("abc", [&[0, 1, 2]; 3]), None);
        assert_eq!(warned("aba", [&[0, 1], &[1, 2], &[2]]), None);
        let message = warned("aba", [&[0, 1], &[2, 0], &[2]]).unwrap();
        assert!(message.starts_with("1 partitions, such as t-1, have"), "{message}");
        assert!(message.contains("`barnabas rebalance`") && message.ends_with("0+2"), "{message}");
        let message = warned("aba", [&[0, 1, 2]; 3]).unwrap();
        assert!(message.contains("run the brokers on 3 Kubernetes nodes"), "{message}");
    }
}
