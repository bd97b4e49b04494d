use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition::{
    AlterPartitionRequest, BrokerState, RequestPartitionData, RequestTopicData,
};

use crate::tests::{Cluster, heartbeat};
use crate::{Request, Response};

fn set(cluster: &mut Cluster, topic: &str, name: &str, value: &str) {
    cluster.configure(2, topic, name, Some(value));
}

#[test]
fn replicas_leaving_isr_below_minimum_join_elr() {
    let mut cluster = Cluster::new(3);
    cluster.create_on("t", &[0, 1, 2]);
    set(&mut cluster, "t", "min.insync.replicas", "2");
    cluster.expire_session(0);
    let partition = cluster.partition("t");
    assert_eq!(
        (partition.leader, &partition.isr[..], &partition.elr[..]),
        (1, &[1, 2][..], &[][..])
    );
    cluster.expire_session(1);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.isr[..], &partition.elr[..]), (2, &[2][..], &[1][..]));
    cluster.expire_session(2);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.isr[..]), (-1, &[][..]));
    assert_eq!((&partition.elr[..], &partition.last_known_elr[..]), (&[1, 2][..], &[2][..]));
    assert_eq!(cluster.controller.take_eligible_elections(), 0, "all leaders were in sync");
    cluster.restart(1, true);
    assert_eq!(cluster.controller.take_eligible_elections(), 1);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.isr[..], &partition.elr[..]), (1, &[1][..], &[2][..]));
    assert_eq!(partition.leader_recovery_state.value(), 0, "election from the ELR should be clean");
    assert!(partition.last_known_elr.is_empty());
}

#[test]
fn changing_min_isr_keeps_elr_of_leaderless_partitions() {
    let mut cluster = Cluster::new(2);
    cluster.create_on("t", &[0]);
    cluster.create_on("u", &[0, 1]);
    set(&mut cluster, "u", "min.insync.replicas", "2");
    cluster.expire_session(1);
    cluster.expire_session(0);
    for topic in ["t", "u"] {
        set(&mut cluster, topic, "min.insync.replicas", "1");
        assert_eq!(cluster.partition(topic).leader, -1);
    }
    cluster.restart(0, true);
    assert_eq!((cluster.partition("t").leader, cluster.partition("u").leader), (0, 0));
    assert!(cluster.partition("u").elr.is_empty(), "broker 1 falls behind from now on");
}

#[test]
fn unclean_shutdown_removes_replica_from_elr() {
    let mut cluster = Cluster::new(2);
    cluster.create_on("t", &[0, 1]);
    set(&mut cluster, "t", "min.insync.replicas", "2");
    cluster.expire_session(0);
    cluster.expire_session(1);
    assert_eq!(cluster.partition("t").elr, [0, 1]);
    cluster.restart(0, false);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.elr[..]), (-1, &[1][..]));
    cluster.restart(1, true);
    assert_eq!(cluster.partition("t").leader, 1);
}

#[test]
fn elects_last_known_leader_as_recovering() {
    let mut cluster = Cluster::new(1);
    cluster.create_on("t", &[0]);
    cluster.expire_session(0);
    cluster.restart(0, false);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.isr[..]), (0, &[0][..]));
    assert_eq!(partition.leader_recovery_state.value(), 1);
}

#[test]
fn unclean_election_requires_config() {
    let mut cluster = Cluster::new(2);
    cluster.create_on("t", &[0, 1]);
    cluster.expire_session(1);
    cluster.expire_session(0);
    cluster.restart(1, true);
    assert_eq!(cluster.partition("t").leader, -1, "1 lacks committed records");
    set(&mut cluster, "t", "unclean.leader.election.enable", "true");
    cluster.controller.tick(cluster.now).unwrap();
    let partition = cluster.partition("t");
    assert_eq!(
        (partition.leader, &partition.isr[..]),
        (1, &[1][..]),
        "the next tick should elect broker 1"
    );
    assert_eq!(partition.leader_recovery_state.value(), 1);
}

#[test]
fn periodically_elects_preferred_leaders_unless_just_started() {
    let mut cluster = Cluster::new(2);
    cluster.create_on("t", &[0, 1]);
    cluster.expire_session(0);
    cluster.now += 280_000;
    cluster.restart(0, true);
    assert_eq!(cluster.partition("t").leader, 1);
    assert_eq!(cluster.alter_isr("t", &[0, 1]), ErrorCode::NONE);
    for (wait_ms, leader) in [(20_000, 1), (300_000, 0)] {
        cluster.now += wait_ms;
        for broker in [0, 1] {
            cluster.heartbeat(heartbeat(broker, cluster.broker(broker).epoch));
        }
        cluster.controller.tick(cluster.now).unwrap();
        assert_eq!(cluster.partition("t").leader, leader);
    }
}

fn alteration(cluster: &Cluster, isr: &[i32]) -> RequestPartitionData {
    let partition = cluster.partition("t");
    RequestPartitionData {
        partition_index: 0,
        leader_epoch: partition.leader_epoch,
        new_isr_with_epochs: isr
            .iter()
            .map(|id| BrokerState { broker_id: *id, broker_epoch: -1 })
            .collect(),
        partition_epoch: partition.partition_epoch,
        ..RequestPartitionData::default()
    }
}

fn alter(
    cluster: &mut Cluster,
    broker_id: i32,
    topic_id: barnabas_wire::Uuid,
    data: RequestPartitionData,
) -> ErrorCode {
    let broker_epoch = cluster.broker(broker_id).epoch;
    let topics = vec![RequestTopicData { topic_id, partitions: vec![data] }];
    let request = AlterPartitionRequest { broker_id, broker_epoch, topics };
    match cluster.send(&Request::AlterPartition(request)) {
        Response::AlterPartition(response) => response.topics[0].partitions[0].error_code,
        other => panic!("{other:?}"),
    }
}

#[test]
fn validates_isr_changes() {
    let mut cluster = Cluster::new(3);
    let id = cluster.create_on("t", &[0, 1]);
    let good = alteration(&cluster, &[0]);
    let with = |change: fn(&mut RequestPartitionData)| {
        let mut data = good.clone();
        change(&mut data);
        data
    };
    let other = barnabas_wire::Uuid([1; 16]);
    assert_eq!(alter(&mut cluster, 0, other, good.clone()), ErrorCode::UNKNOWN_TOPIC_ID);
    let cases = [
        (with(|d| d.partition_index = 1), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
        (with(|d| d.leader_epoch += 1), ErrorCode::NOT_CONTROLLER),
        (with(|d| d.partition_epoch += 1), ErrorCode::NOT_CONTROLLER),
        (with(|d| d.leader_epoch -= 1), ErrorCode::FENCED_LEADER_EPOCH),
        (with(|d| d.partition_epoch -= 1), ErrorCode::INVALID_UPDATE_VERSION),
        (with(|d| d.new_isr_with_epochs[0].broker_id = 1), ErrorCode::INVALID_REQUEST),
        (with(|d| d.leader_recovery_state = 1), ErrorCode::INVALID_REQUEST),
        (with(|d| d.new_isr_with_epochs[0].broker_epoch = 1), ErrorCode::INELIGIBLE_REPLICA),
    ];
    for (data, error) in cases {
        assert_eq!(alter(&mut cluster, 0, id, data), error);
    }
    assert_eq!(alter(&mut cluster, 1, id, good.clone()), ErrorCode::INVALID_REQUEST);
    let epoch = cluster.partition("t").leader_epoch;
    assert_eq!(alter(&mut cluster, 0, id, good), ErrorCode::NONE);
    assert_eq!(cluster.partition("t").isr, [0]);
    assert_eq!(cluster.partition("t").leader_epoch, epoch, "shrinking bumps no leader epoch");
    cluster.expire_session(1);
    let grow = alteration(&cluster, &[0, 1]);
    assert_eq!(alter(&mut cluster, 0, id, grow), ErrorCode::INELIGIBLE_REPLICA);
}

#[test]
fn rejects_delayed_retry_of_rejected_isr_expansion() {
    let mut cluster = Cluster::new(2);
    let id = cluster.create_on("t", &[0, 1]);
    cluster.expire_session(1);
    let grow = alteration(&cluster, &[0, 1]);
    assert_eq!(alter(&mut cluster, 0, id, grow.clone()), ErrorCode::INELIGIBLE_REPLICA);
    cluster.heartbeat(crate::tests::heartbeat(1, cluster.broker(1).epoch));
    assert_eq!(alter(&mut cluster, 0, id, grow), ErrorCode::INVALID_UPDATE_VERSION);
    assert_eq!(cluster.alter_isr("t", &[0, 1]), ErrorCode::NONE);
}
