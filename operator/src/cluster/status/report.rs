//! How a cluster stands after a pass: pure.

use std::slice;

use barnabas_crds::KafkaClusterStatus;

use super::Seen;
use crate::cluster::plan::Plan;
use crate::cluster::plan::desired::Target;
use crate::cluster::plan::{addresses, drain, quorum, racks, resize, tls_migration, voters};
use crate::cluster::state::Facts;
use crate::condition::Health;

/// The status of a cluster after a pass, of which a step was `halted`, and the health that its
/// conditions follow from.
#[must_use]
pub(crate) fn report(
    target: &Target,
    facts: &Facts,
    plan: &Plan,
    halted: Option<&Health>,
) -> (KafkaClusterStatus, Health) {
    let cluster = &target.cluster;
    let seen = Seen { observed: &facts.observed, nodes: &plan.nodes, live: facts.live.as_ref() };
    let health = match &plan.conflict {
        Some(conflict) => Health::stalled(conflict.reason(), conflict.to_string()),
        None => super::health(cluster, &seen, &plan.steps, &plan.next),
    };
    let health = match halted {
        Some(halted) => health.but_halted(halted.clone()),
        None => health,
    };
    let mut health = but_held_up(explain(health, target, &seen), target, facts);
    if let Some(more) = tls_migration::status_note(cluster, facts) {
        health.message = format!("{}; {more}", health.message);
    }
    (super::status(cluster, &seen), health)
}

/// Adds to a health what only somebody who knows all of the cluster can say.
fn explain(health: Health, target: &Target, seen: &Seen<'_>) -> Health {
    let cluster = &target.cluster;
    let mut health = voters::explain(health, cluster, seen.live);
    if let Some(why) = quorum::lost(cluster, seen.observed, seen.nodes, seen.live) {
        return Health::stalled("MetadataLost", why);
    }
    let absent = [racks::absent(cluster, seen.observed), addresses::absent(cluster, seen.observed)];
    for more in absent.into_iter().flatten().chain(drain::status_note(cluster)) {
        health.message = format!("{}; {more}", health.message);
    }
    health
}

/// Adds to a health what cannot be done yet: brokers that hold replicas, nodes that wait for
/// others, pools that are left out, and disks.
fn but_held_up(mut health: Health, target: &Target, facts: &Facts) -> Health {
    if let Some((reason, why)) = &target.held {
        let waits = [slice::from_ref(why), target.waits.as_slice()].concat();
        health = health.but_stalled(reason, waits.join("; "));
    } else if !target.waits.is_empty() {
        health = health.but_reconciling("ChangingBrokers", target.waits.join("; "));
    }
    if let Some(conflict) = &target.left_out {
        return health.but_stalled(conflict.reason(), conflict.to_string());
    }
    match resize::trouble(&target.cluster, &facts.observed) {
        Some((reason, why)) => health.but_stalled(reason, why),
        None => health,
    }
}

#[cfg(test)]
mod tests {
    use barnabas_crds::KafkaCluster;
    use barnabas_crds::cluster::{DRAIN, PLAINTEXT_NODES};

    use super::*;
    use crate::cluster::fixtures::{running, spec, three};
    use crate::cluster::plan::desired::target;
    use crate::cluster::plan::plan;
    use crate::cluster::plan::roll::tests::well;
    use crate::cluster::plan::tls_migration::tests::rolled;
    use crate::cluster::state::live::Live;

    /// Why three brokers with replicas of all partitions are stalled after a change of their spec.
    fn stalled(edit: impl FnOnce(&mut KafkaCluster)) -> Option<String> {
        let facts = Facts { observed: running(&three()), live: Some(well()), ..Facts::default() };
        let target = target(&spec(edit), &facts).unwrap();
        but_held_up(Health::ready("BrokersReady", ""), &target, &facts).stalled
    }

    #[test]
    fn an_impossible_drain_has_a_reason_of_its_own() {
        let drained = |raw: &mut KafkaCluster| {
            raw.spec.node_pools[0].replicas = 3;
            raw.metadata.annotations = Some([(format!("{DRAIN}1"), "true".to_owned())].into());
        };
        // `barnabas drain --wait` ends by it.
        assert_eq!(stalled(drained).as_deref(), Some("DrainImpossible"));
        let fewer = |raw: &mut KafkaCluster| raw.spec.node_pools[0].replicas = 1;
        assert_eq!(stalled(fewer).as_deref(), Some("BrokersHoldReplicas"));
    }

    #[test]
    fn a_cluster_whose_nodes_talk_plaintext_says_so_and_how_that_ends() {
        let message_of = |annotation: Option<&str>, live: Option<Live>| {
            let spec = spec(|raw| {
                raw.spec.node_pools[0].replicas = 3;
                let annotation = annotation.map(|name| (name.to_owned(), "true".to_owned()));
                raw.metadata.annotations = Some(annotation.into_iter().collect());
            });
            let facts = Facts { observed: rolled(&three()), live, ..Facts::default() };
            let target = target(&spec, &facts).unwrap();
            report(&target, &facts, &plan(&target, &facts), None).1.message
        };
        let old = Live { lacks_tls: true, ..well() };
        for (annotation, live, end) in [
            (Some(PLAINTEXT_NODES), Some(well()), "somebody removes the annotation kafka."),
            (None, Some(old), "they have a newer image"),
            (None, None, "the operator has asked them"),
        ] {
            let message = message_of(annotation, live);
            let expected = format!("; the nodes talk plaintext among themselves until {end}");
            assert!(message.contains(&expected), "{message}");
        }
        let message = message_of(None, Some(well()));
        assert!(!message.contains("plaintext"), "they are about to get TLS: {message}");
    }
}
