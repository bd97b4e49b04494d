use barnabas_metadata::config::{DURABLE_ACKS, LOG_DURABLE_ACKS};
use barnabas_metadata::image::{LeaderRecoveryState, NO_LEADER, toggle_unavailable};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, RequestDirectoryData, RequestPartitionData, RequestTopicData,
};
use barnabas_wire::api::broker_heartbeat::BrokerHeartbeatRequest;
use barnabas_wire::api::broker_registration::BrokerRegistrationRequest;

use super::*;
use crate::Request;
use crate::tests::{Cluster, heartbeat, registration};

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const ORDERS: [[i32; 3]; 6] = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];

/// Three brokers with the topic `t` and `min.insync.replicas=2`.
fn cluster() -> Cluster {
    let mut cluster = Cluster::new(3);
    cluster.configure(BROKER, "", "min.insync.replicas", Some("2"));
    cluster.create_on("t", &[0, 1, 2]);
    cluster
}

/// Leaves brokers 1 and 2 in the ELR, with 2 as the last known leader.
fn lose_power(mut cluster: Cluster) -> Cluster {
    for id in 0..3 {
        cluster.expire_session(id);
    }
    let partition = cluster.partition("t");
    assert_eq!((&partition.elr[..], &partition.last_known_elr[..]), (&[1, 2][..], &[2][..]));
    cluster
}

fn recovered(cluster: &Cluster, id: i32) -> BrokerRegistrationRequest {
    let incarnation = cluster.broker(id).incarnation_id.0[0] + 1;
    BrokerRegistrationRequest { has_durable_logs: true, ..registration(id, incarnation) }
}

fn register(cluster: &mut Cluster, id: i32) {
    assert_eq!(cluster.register_with(recovered(cluster, id)).error_code, ErrorCode::NONE);
}

fn unfence(cluster: &mut Cluster, id: i32) {
    assert!(!cluster.heartbeat(heartbeat(id, cluster.broker(id).epoch)).is_fenced);
}

fn recover(cluster: &mut Cluster, id: i32) {
    register(cluster, id);
    unfence(cluster, id);
}

/// Whether broker 1 stays in the ELR of `t` when it recovers from a power loss.
fn stays_eligible(cluster: Cluster) -> bool {
    let mut cluster = lose_power(cluster);
    register(&mut cluster, 1);
    cluster.partition("t").elr.contains(&1)
}

/// Amends a broker's registration to lack the features that start with `prefix`.
fn without_features(cluster: &mut Cluster, id: i32, prefix: &str) {
    let mut request = registration(id, 1);
    request.features.retain(|it| !it.name.starts_with(prefix));
    assert_eq!(cluster.register_with(request).error_code, ErrorCode::NONE);
}

fn report(cluster: &mut Cluster, broker_id: i32, id: Uuid) {
    let topic_id = cluster.controller.state().topics.by_name("t").unwrap().id;
    let partitions = vec![RequestPartitionData { partition_index: 0 }];
    let topics = vec![RequestTopicData { topic_id, partitions }];
    cluster.send(&Request::AssignReplicasToDirs(AssignReplicasToDirsRequest {
        broker_id,
        broker_epoch: cluster.broker(broker_id).epoch,
        directories: vec![RequestDirectoryData { id, topics }],
    }));
}

/// Lets time pass while the unfenced brokers send heartbeats.
fn wait_minutes(cluster: &mut Cluster, minutes: u64) {
    for _ in 0..minutes {
        cluster.now += 60_000;
        for id in 0..3 {
            if !cluster.broker(id).fenced {
                unfence(cluster, id);
            }
        }
        cluster.controller.tick(cluster.now).unwrap();
    }
}

#[test]
fn elects_complete_replica_whichever_broker_never_returns() {
    for (fenced, [first, second, _]) in ORDERS.iter().flat_map(|a| ORDERS.map(|b| (a, b))) {
        for registers_both_first in [false, true] {
            let mut cluster = cluster();
            for id in fenced {
                cluster.expire_session(*id);
            }
            register(&mut cluster, first);
            if !registers_both_first {
                unfence(&mut cluster, first);
            }
            register(&mut cluster, second);
            unfence(&mut cluster, first);
            unfence(&mut cluster, second);
            // The others may have committed records after the first broker was fenced.
            let expected = if first == fenced[0] { second } else { first };
            let partition = cluster.partition("t");
            assert_eq!(partition.leader, expected, "{fenced:?}, then {first} and {second}");
            assert_eq!(partition.leader_recovery_state, LeaderRecoveryState::Recovered);
        }
    }
}

#[test]
fn elects_brokers_that_return_before_they_are_fenced() {
    for [first, second, lost] in ORDERS {
        let mut cluster = cluster();
        cluster.now += 10_000;
        recover(&mut cluster, first);
        recover(&mut cluster, second);
        cluster.expire_session(lost);
        assert_eq!(cluster.partition("t").leader, second);
    }
}

#[test]
fn elects_leader_in_any_order_whichever_logs_are_incomplete() {
    for (order, incomplete) in ORDERS.iter().flat_map(|it| (0..8).map(move |bits| (it, bits))) {
        let mut cluster = lose_power(cluster());
        let is_complete = |id: i32| incomplete & (1 << id) == 0;
        for id in *order {
            let has_durable_logs = is_complete(id);
            let request = BrokerRegistrationRequest { has_durable_logs, ..recovered(&cluster, id) };
            cluster.register_with(request);
            unfence(&mut cluster, id);
        }
        let expected = order.iter().copied().find(|id| *id != 0 && is_complete(*id));
        assert_eq!(cluster.partition("t").leader, expected.unwrap_or(2), "{order:?} {incomplete}");
    }
}

#[test]
fn crash_disqualifies_replicas_that_opted_out() {
    let opted_out = |configs: &[(i8, &str, &str, &str)]| {
        let mut cluster = cluster();
        for (resource_type, resource, name, value) in configs {
            cluster.configure(*resource_type, resource, name, Some(value));
        }
        wait_minutes(&mut cluster, 11);
        !stays_eligible(cluster)
    };
    let (topic, all) =
        ((TOPIC, "t", DURABLE_ACKS, "false"), (BROKER, "", LOG_DURABLE_ACKS, "false"));
    assert!(!opted_out(&[]));
    assert!(opted_out(&[topic]) && opted_out(&[all]));
    assert!(opted_out(&[(BROKER, "1", LOG_DURABLE_ACKS, "false")]));
    assert!(!opted_out(&[(BROKER, "2", LOG_DURABLE_ACKS, "false")]));
    assert!(!opted_out(&[topic, (TOPIC, "t", "flush.messages", "1")]));
    assert!(!opted_out(&[all, (TOPIC, "t", DURABLE_ACKS, "true")]));
}

#[test]
fn crash_disqualifies_replicas_beside_earlier_release() {
    for id in 0..3 {
        let mut cluster = cluster();
        without_features(&mut cluster, id, "barnabas.release");
        assert!(!stays_eligible(cluster), "{id}");
    }
}

#[test]
fn crash_disqualifies_broker_that_ran_with_static_opt_out() {
    let mut cluster = cluster();
    without_features(&mut cluster, 1, DURABLE_DEFAULT_FEATURE);
    assert!(!stays_eligible(cluster));
}

#[test]
fn crash_disqualifies_broker_with_replaced_directory() {
    let mut cluster = lose_power(cluster());
    let log_dirs = vec![Uuid([50; 16])];
    cluster.register_with(BrokerRegistrationRequest { log_dirs, ..recovered(&cluster, 1) });
    assert_eq!(cluster.partition("t").elr, [2]);
}

#[test]
fn opting_in_after_crash_does_not_restore_eligibility() {
    for (resource_type, resource, name) in
        [(TOPIC, "t", DURABLE_ACKS), (BROKER, "", LOG_DURABLE_ACKS)]
    {
        let mut cluster = cluster();
        cluster.create_on("other", &[0, 1, 2]);
        cluster.configure(resource_type, resource, name, Some("false"));
        wait_minutes(&mut cluster, 11);
        // Heartbeats of the test cluster claim offsets in the future.
        let mut cluster = lose_power(cluster);
        cluster.controller.set_next_offset(2_000_000);
        cluster.configure(resource_type, resource, name, None);
        wait_minutes(&mut cluster, 20);
        register(&mut cluster, 1);
        assert_eq!(cluster.partition("t").elr, [2]);
        assert_eq!(cluster.partition("other").elr.contains(&1), resource_type == TOPIC);
    }
}

#[test]
fn forgets_change_of_durability_once_brokers_have_applied_it() {
    let mut cluster = cluster();
    cluster.configure(TOPIC, "t", "retention.ms", Some("1"));
    assert_eq!(durability::changes(cluster.controller.state()).count(), 0);
    cluster.configure(TOPIC, "t", DURABLE_ACKS, Some("true"));
    wait_minutes(&mut cluster, 1);
    assert_eq!(durability::changes(cluster.controller.state()).count(), 1);
    wait_minutes(&mut cluster, 10);
    assert_eq!(durability::changes(cluster.controller.state()).count(), 0);
}

#[test]
fn notes_change_for_topic_that_is_named_like_stored_entry() {
    let (mut cluster, topic) = (cluster(), "barnabas.tenant.x");
    cluster.create_on(topic, &[0, 1, 2]);
    cluster.configure(TOPIC, topic, DURABLE_ACKS, Some("false"));
    assert!(durability::changes(cluster.controller.state()).map(|it| it.0).eq([topic]));
}

#[test]
fn offline_replica_does_not_block_last_known_leader() {
    for directory in [toggle_unavailable(Uuid([101; 16])), Uuid::LOST_DIR] {
        let mut cluster = lose_power(cluster());
        cluster.restart(2, false);
        register(&mut cluster, 1);
        assert_eq!(cluster.partition("t").leader, NO_LEADER);
        report(&mut cluster, 1, directory);
        unfence(&mut cluster, 1);
        assert_eq!(cluster.partition("t").leader, 2);
    }
}

#[test]
fn broker_that_stays_fenced_blocks_last_known_leader_for_minutes() {
    let mut cluster = lose_power(cluster());
    cluster.restart(2, false);
    // Neither further crashes nor a clean restart extend the wait.
    for _ in 0..4 {
        register(&mut cluster, 1);
        wait_minutes(&mut cluster, 1);
    }
    let previous_broker_epoch = cluster.broker(1).epoch;
    let request = BrokerRegistrationRequest { previous_broker_epoch, ..recovered(&cluster, 1) };
    cluster.register_with(request);
    assert_eq!(cluster.partition("t").leader, NO_LEADER);
    wait_minutes(&mut cluster, 6);
    assert_eq!(cluster.partition("t").leader, 2);
}

#[test]
fn slow_recovery_stays_eligible_while_its_broker_sends_heartbeats() {
    let mut cluster = lose_power(cluster());
    cluster.restart(2, false);
    register(&mut cluster, 1);
    for _ in 0..20 {
        cluster.now += 60_000;
        let starting = heartbeat(1, cluster.broker(1).epoch);
        cluster.heartbeat(BrokerHeartbeatRequest { want_fence: true, ..starting });
        unfence(&mut cluster, 2);
        cluster.controller.tick(cluster.now).unwrap();
    }
    unfence(&mut cluster, 1);
    assert_eq!(cluster.partition("t").leader, 1);
}

#[test]
fn slow_recovery_stays_eligible_while_last_known_leader_is_down() {
    let mut cluster = lose_power(cluster());
    register(&mut cluster, 2);
    register(&mut cluster, 1);
    wait_minutes(&mut cluster, 20);
    unfence(&mut cluster, 1);
    assert_eq!(cluster.partition("t").leader, 1);
}

#[test]
fn slow_recovery_stays_eligible_while_last_known_leader_has_no_log() {
    let mut cluster = lose_power(cluster());
    register(&mut cluster, 2);
    report(&mut cluster, 2, toggle_unavailable(Uuid([102; 16])));
    unfence(&mut cluster, 2);
    register(&mut cluster, 1);
    wait_minutes(&mut cluster, 20);
    unfence(&mut cluster, 1);
    assert_eq!(cluster.partition("t").leader, 1);
}

#[test]
fn earlier_crash_does_not_weaken_later_eligibility() {
    let mut cluster = cluster();
    cluster.expire_session(1);
    recover(&mut cluster, 1);
    assert!(!is_recovering(cluster.broker(1)));
    assert_eq!(cluster.alter_isr("t", &[0, 1, 2]), ErrorCode::NONE);
    let mut cluster = lose_power(cluster);
    cluster.restart(2, false);
    wait_minutes(&mut cluster, 20);
    assert_eq!(cluster.partition("t").leader, NO_LEADER);
}
