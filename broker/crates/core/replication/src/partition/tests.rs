use std::collections::BTreeMap;

use super::*;

const LAG: i64 = 30_000;
const SILENCE: i64 = 1_200;

struct Cluster(BTreeMap<NodeId, BrokerEpoch>);

impl Brokers for Cluster {
    fn active_epoch(&self, node: NodeId) -> Option<BrokerEpoch> {
        self.0.get(&node).copied()
    }
}

fn brokers(nodes: &[i32]) -> Cluster {
    Cluster(nodes.iter().map(|node| (NodeId(*node), BrokerEpoch(100))).collect())
}

fn metadata(isr: &[i32], partition_epoch: i32) -> Metadata {
    Metadata {
        leader: Some(NodeId(1)),
        leader_epoch: LeaderEpoch(5),
        partition_epoch: PartitionEpoch(partition_epoch),
        replicas: vec![NodeId(1), NodeId(2), NodeId(3)],
        adding: Vec::new(),
        isr: isr.iter().map(|node| NodeId(*node)).collect(),
        recovery_state: RecoveryState::Recovered,
    }
}

fn partition(min_isr: usize, end_offset: i64) -> Partition {
    let config =
        Config { node: NodeId(1), replica_lag_time_max_ms: LAG, replica_silence_max_ms: SILENCE };
    let log = LogBounds { start_offset: 0, end_offset, high_watermark: 0 };
    Partition::new(config, log, min_isr)
}

/// The leader, node 1 of three, with the given ISR.
fn leader(isr: &[i32], min_isr: usize) -> Partition {
    let mut partition = partition(min_isr, 0);
    assert_eq!(partition.apply_metadata(&metadata(isr, 1), 0), RoleChange::Leader);
    partition
}

fn fetch(replica: i32, fetch_offset: i64, leader_end_offset: i64) -> FollowerFetch {
    FollowerFetch {
        replica: NodeId(replica),
        broker_epoch: BrokerEpoch(100),
        has_leader_epoch: true,
        leader_epoch: LeaderEpoch(5),
        fetch_offset,
        log_start_offset: 0,
        cleaned_offset: UNKNOWN_OFFSET,
        leader_end_offset,
    }
}

fn isr_of(alter: &AlterPartition) -> Vec<i32> {
    alter.new_isr.iter().map(|(node, _)| node.0).collect()
}

/// The request that the leader could have sent now.
fn sent(leader: &Partition) -> AlterPartition {
    AlterPartition {
        leader_epoch: leader.leader_epoch(),
        partition_epoch: leader.partition_epoch(),
        new_isr: Vec::new(),
        recovery_state: RecoveryState::Recovered,
    }
}

fn respond(
    leader: &mut Partition,
    response: AlterPartitionOutcome,
    now_ms: i64,
) -> PartitionEffects {
    let sent = sent(leader);
    leader.on_alter_response(&sent, response, &brokers(&[1, 2, 3]), now_ms)
}

fn committed(isr: &[i32], partition_epoch: i32) -> AlterPartitionOutcome {
    AlterPartitionOutcome::Committed(AlteredPartition {
        leader_epoch: LeaderEpoch(5),
        partition_epoch: PartitionEpoch(partition_epoch),
        isr: isr.iter().map(|node| NodeId(*node)).collect(),
        recovery_state: RecoveryState::Recovered,
    })
}

#[test]
fn high_watermark_waits_for_sync_when_required() {
    let mut alone = leader(&[1], 1);
    assert!(!alone.set_require_flush(true, 0));
    assert!(!alone.appended(10, 100, 0));
    assert_eq!((alone.end_offset(), alone.high_watermark()), (10, 0));
    assert!(alone.synced(7, 0));
    assert_eq!((alone.high_watermark(), alone.ack(alone.leader_epoch(), 10)), (7, Ack::Pending));
    assert!(!alone.synced(5, 0), "an older sync is ignored");
    assert!(alone.synced(99, 0), "no sync reaches beyond the log");
    assert_eq!((alone.high_watermark(), alone.ack(alone.leader_epoch(), 10)), (10, Ack::Done));

    assert!(!alone.appended(20, 100, 0));
    assert!(alone.set_require_flush(false, 0), "the config was reverted");
    assert_eq!(alone.high_watermark(), 20);
}

#[test]
fn only_marked_append_waits_for_sync_unless_all_must() {
    let mut alone = leader(&[1], 1);
    assert!(alone.appended(10, 100, 0));
    alone.require_sync_below(20);
    assert!(!alone.appended(20, 100, 0) && !alone.appended(30, 100, 0));
    assert!(!alone.synced(10, 0));
    assert!(alone.synced(20, 0));
    assert_eq!(alone.high_watermark(), 30);
    alone.set_require_flush(true, 0);
    assert_eq!(alone.acknowledgeable_end(), 20, "earlier records are not assumed to be synced");
}

#[test]
fn truncation_lowers_synced_offset() {
    let mut replica = partition(1, 10);
    replica.set_require_flush(true, 0);
    replica.truncated(4);
    replica.appended(9, 100, 0);
    replica.apply_metadata(&metadata(&[1], 1), 0);
    assert_eq!(replica.high_watermark(), 4);
}

#[test]
fn single_replica_commits_immediately() {
    let mut alone = partition(1, 7);
    let mut metadata = metadata(&[1], 1);
    metadata.replicas = vec![NodeId(1)];
    assert_eq!(alone.high_watermark(), 0);
    alone.apply_metadata(&metadata, 0);
    assert_eq!(alone.high_watermark(), 7);
    assert!(alone.appended(10, 300, 1));
    assert_eq!(alone.high_watermark(), 10);
    assert_eq!(alone.ack(alone.leader_epoch(), 10), Ack::Done);
    let all = ReadableBytes { log_end_bytes: 300, high_watermark_bytes: 300 };
    assert_eq!(alone.ends().bytes, all);
}

#[test]
fn caps_min_isr_at_replica_count() {
    let mut alone = partition(2, 0);
    let mut metadata = metadata(&[1], 1);
    metadata.replicas = vec![NodeId(1)];
    alone.apply_metadata(&metadata, 0);
    assert!(alone.check_min_isr().is_ok());
    assert!(alone.appended(1, 10, 0));
}

#[test]
fn adding_replicas_count_towards_min_isr_once_added() {
    let mut leader = partition(2, 0);
    let reassigning =
        |isr, epoch| Metadata { adding: vec![NodeId(2), NodeId(3)], ..metadata(isr, epoch) };
    leader.apply_metadata(&reassigning(&[1], 1), 0);
    assert!(leader.check_min_isr().is_ok());
    assert!(leader.appended(10, 500, 1));
    respond(&mut leader, committed(&[1, 2], 2), 2);
    assert!(leader.check_min_isr().is_ok());
    respond(&mut leader, committed(&[1, 2, 3], 3), 3);
    respond(&mut leader, committed(&[1], 4), 4);
    assert!(leader.check_min_isr().is_err(), "even before metadata confirms the reassignment");
    leader.apply_metadata(&reassigning(&[1], 2), 5);
    assert!(leader.check_min_isr().is_err(), "stale metadata");
}

#[test]
fn high_watermark_waits_for_whole_isr() {
    let mut leader = leader(&[1, 2, 3], 1);
    let brokers = brokers(&[1, 2, 3]);
    assert!(!leader.appended(10, 500, 1));
    assert_eq!(leader.ack(leader.leader_epoch(), 10), Ack::Pending);
    leader.follower_fetched(&fetch(2, 10, 10), &brokers, 2).unwrap();
    assert_eq!(leader.high_watermark(), 0);
    let effects = leader.follower_fetched(&fetch(3, 6, 10), &brokers, 3).unwrap();
    assert!(effects.high_watermark_advanced);
    assert_eq!(leader.high_watermark(), 6);
    assert_eq!(leader.ends().bytes.high_watermark_bytes, 0);
    leader.follower_fetched(&fetch(3, 10, 10), &brokers, 4).unwrap();
    assert_eq!(leader.ack(leader.leader_epoch(), 10), Ack::Done);
    assert_eq!(leader.ends().bytes.high_watermark_bytes, 500);
}

#[test]
fn high_watermark_stalls_below_min_isr() {
    let mut leader = leader(&[1], 2);
    assert_eq!(leader.check_min_isr(), Err(NotEnoughReplicas { in_sync: 1, min: 2 }));
    assert!(!leader.appended(10, 500, 1));
    assert_eq!(leader.high_watermark(), 0);
    assert!(leader.min_insync_replicas_changed(1, 2));
    assert_eq!(leader.high_watermark(), 10);
}

#[test]
fn expands_isr_once_for_caught_up_follower() {
    let mut leader = leader(&[1, 2], 1);
    let brokers = brokers(&[1, 2, 3]);
    let effects = leader.follower_fetched(&fetch(3, 0, 0), &brokers, 1).unwrap();
    let alter = effects.alter_partition.unwrap();
    assert_eq!(isr_of(&alter), [1, 2, 3]);
    assert_eq!(alter.new_isr[2].1, BrokerEpoch(100));
    let second_attempt = leader.follower_fetched(&fetch(3, 0, 0), &brokers, 2).unwrap();
    assert_eq!(second_attempt.alter_partition, None);
    assert_eq!(leader.isr().len(), 2, "not committed yet");
    respond(&mut leader, committed(&[1, 2, 3], 2), 3);
    assert_eq!(leader.isr().len(), 3);
    assert_eq!(leader.partition_epoch(), PartitionEpoch(2));
}

#[test]
fn pending_isr_expansion_limits_high_watermark() {
    let mut leader = leader(&[1], 1);
    let brokers = brokers(&[1, 2, 3]);
    let effects = leader.follower_fetched(&fetch(2, 0, 0), &brokers, 1).unwrap();
    assert!(effects.alter_partition.is_some());
    assert!(!leader.appended(10, 100, 2));
    respond(&mut leader, AlterPartitionOutcome::AwaitMetadata, 3);
    assert_eq!(leader.high_watermark(), 0);
    let effects = respond(&mut leader, AlterPartitionOutcome::Rejected, 4);
    assert!(!effects.high_watermark_advanced, "the follower is caught up and may still join");
    assert!(leader.brokers_changed(&Cluster(BTreeMap::new()), 5), "fenced");
    assert_eq!(leader.high_watermark(), 10);
}

#[test]
fn ineligible_followers_do_not_join_isr() {
    let mut leader = leader(&[1], 1);
    leader.appended(10, 100, 1);
    let behind = leader.follower_fetched(&fetch(2, 9, 10), &brokers(&[1, 2]), 1).unwrap();
    assert_eq!(behind.alter_partition, None, "below the high watermark");
    let fenced = leader.follower_fetched(&fetch(2, 10, 10), &brokers(&[1]), 2).unwrap();
    assert_eq!(fenced.alter_partition, None, "fenced or shutting down");
    let other = FollowerFetch { broker_epoch: BrokerEpoch(99), ..fetch(3, 10, 10) };
    let other = leader.follower_fetched(&other, &brokers(&[1, 3]), 3).unwrap();
    assert_eq!(other.alter_partition, None, "another registration");
    let unknown = FollowerFetch { broker_epoch: BrokerEpoch(-1), ..fetch(3, 10, 10) };
    let unknown = leader.follower_fetched(&unknown, &brokers(&[1, 3]), 4).unwrap();
    assert!(unknown.alter_partition.is_some(), "broker epoch -1 skips the check");
}

#[test]
fn follower_below_epoch_start_cannot_join_isr() {
    let mut leader = partition(2, 20);
    leader.apply_metadata(&metadata(&[1], 1), 0);
    assert_eq!(leader.high_watermark(), 0, "the ISR is below the minimum");
    assert!(!leader.is_caught_up_with_epoch());
    let early = leader.follower_fetched(&fetch(2, 19, 20), &brokers(&[1, 2]), 1).unwrap();
    assert_eq!(early.alter_partition, None);
    let late = leader.follower_fetched(&fetch(2, 20, 20), &brokers(&[1, 2]), 2).unwrap();
    assert!(late.alter_partition.is_some());
}

#[test]
fn rejects_unknown_replica_and_stale_broker_epoch() {
    let mut leader = leader(&[1, 2], 1);
    let brokers = brokers(&[1, 2]);
    leader.follower_fetched(&fetch(2, 0, 0), &brokers, 1).unwrap();
    let old = FollowerFetch { broker_epoch: BrokerEpoch(99), ..fetch(2, 0, 0) };
    let stale = leader.follower_fetched(&old, &brokers, 2);
    assert_eq!(stale, Err(FollowerFetchError::StaleBrokerEpoch));
    let unknown = leader.follower_fetched(&fetch(9, 0, 0), &brokers, 2);
    assert_eq!(unknown, Err(FollowerFetchError::UnknownReplicaWithEpoch));
    let bare = FollowerFetch { has_leader_epoch: false, ..fetch(9, 0, 0) };
    assert_eq!(
        leader.follower_fetched(&bare, &brokers, 2),
        Err(FollowerFetchError::UnknownReplica)
    );
}

#[test]
fn high_watermark_advances_after_silent_follower_leaves() {
    let mut leader = leader(&[1, 2, 3], 1);
    let brokers = brokers(&[1, 2, 3]);
    leader.appended(10, 100, 1);
    leader.follower_fetched(&fetch(2, 10, 10), &brokers, LAG).unwrap();
    assert_eq!(leader.tick(&brokers, LAG, LAG).alter_partition, None);
    let effects = leader.tick(&brokers, LAG + 1, LAG);
    assert_eq!(isr_of(&effects.alter_partition.unwrap()), [1, 2]);
    assert_eq!(leader.high_watermark(), 0, "a pending shrink has no effect");
    let effects = respond(&mut leader, committed(&[1, 2], 2), LAG + 2);
    assert_eq!(effects.isr_change, Some(IsrChange::Shrunk));
    assert!(effects.high_watermark_advanced);
    assert_eq!(leader.high_watermark(), 10);
}

#[test]
fn idle_follower_at_log_end_stays_in_sync() {
    let mut leader = leader(&[1, 2], 1);
    let brokers = brokers(&[1, 2]);
    leader.follower_fetched(&fetch(2, 0, 0), &brokers, 1).unwrap();
    assert_eq!(leader.tick(&brokers, 10 * LAG, 0).alter_partition, None);
}

#[test]
fn follower_one_fetch_behind_stays_in_sync() {
    let mut leader = leader(&[1, 2], 1);
    let brokers = brokers(&[1, 2]);
    for round in 1..10 {
        let now = round * (LAG / 2);
        leader.appended(round * 10, 100, now);
        let fetch = fetch(2, (round - 1) * 10, round * 10);
        leader.follower_fetched(&fetch, &brokers, now).unwrap();
        assert_eq!(leader.tick(&brokers, now, now).alter_partition, None, "round {round}");
    }
}

#[test]
fn losing_leadership_fails_pending_appends() {
    let mut former = leader(&[1, 2], 1);
    let brokers = brokers(&[1, 2, 3]);
    let epoch = former.leader_epoch();
    former.appended(10, 100, 1);
    assert_eq!(former.ack(epoch, 10), Ack::Pending);
    let mut moved = metadata(&[1, 2], 2);
    moved.leader = Some(NodeId(2));
    moved.leader_epoch = LeaderEpoch(epoch.0 + 1);
    former.apply_metadata(&moved, 2);
    assert_eq!(former.ack(epoch, 10), Ack::NotLeader);
    let mut second_attempt = metadata(&[1, 2], 3);
    second_attempt.leader_epoch = LeaderEpoch(epoch.0 + 2);
    former.apply_metadata(&second_attempt, 3);
    former.follower_fetched(&fetch(2, 10, 10), &brokers, 4).ok();
    assert_eq!(former.ack(epoch, 10), Ack::NotLeader, "the append may have been truncated");
}

#[test]
fn fails_append_after_isr_shrinks_below_min() {
    let mut leader = leader(&[1, 2], 2);
    let brokers = brokers(&[1, 2, 3]);
    leader.appended(10, 100, 1);
    leader.follower_fetched(&fetch(2, 10, 10), &brokers, 2).unwrap();
    assert_eq!(leader.ack(leader.leader_epoch(), 10), Ack::Done);
    leader.apply_metadata(&metadata(&[1], 2), 3);
    assert_eq!(leader.ack(leader.leader_epoch(), 10), Ack::NotEnoughReplicas);
    assert!(leader.check_min_isr().is_err());
}

#[test]
fn ignores_stale_alter_responses_and_retries_errors() {
    let mut leader = leader(&[1, 2], 1);
    let brokers = brokers(&[1, 2, 3]);
    let first = leader.follower_fetched(&fetch(3, 0, 0), &brokers, 1).unwrap().alter_partition;
    let second_attempt = respond(&mut leader, AlterPartitionOutcome::Retry, 2);
    assert_eq!(second_attempt.alter_partition, first);
    respond(&mut leader, committed(&[1], 0), 3);
    assert_eq!(leader.isr().len(), 2, "an older partition epoch");
    let superseded = sent(&leader);
    leader.apply_metadata(&metadata(&[1, 2, 3], 4), 4);
    leader.on_alter_response(&superseded, committed(&[1, 2], 5), &brokers, 5);
    assert_eq!(leader.isr().len(), 3);
}

#[test]
fn validates_client_leader_epoch() {
    let leader = leader(&[1], 1);
    assert_eq!(leader.check_epoch(LeaderEpoch(-1)), Ok(()));
    assert_eq!(leader.check_epoch(LeaderEpoch(5)), Ok(()));
    assert_eq!(leader.check_epoch(LeaderEpoch(4)), Err(EpochError::Fenced));
    assert_eq!(leader.check_epoch(LeaderEpoch(6)), Err(EpochError::Unknown));
}

#[test]
fn applies_role_changes_and_ignores_stale_metadata() {
    let mut replica = leader(&[1, 2], 1);
    let mut moved = metadata(&[1, 2], 2);
    moved.leader = Some(NodeId(2));
    moved.leader_epoch = LeaderEpoch(6);
    assert_eq!(replica.apply_metadata(&moved, 1), RoleChange::Follower);
    assert!(!replica.is_leader());
    assert_eq!(replica.apply_metadata(&metadata(&[1, 2], 1), 2), RoleChange::Stale);
    assert!(!replica.is_leader());
    assert_eq!(replica.apply_metadata(&moved, 3), RoleChange::Unchanged);
    assert!(!replica.appended(5, 10, 4), "only the leader moves the high watermark");
    assert!(replica.update_high_watermark_from_leader(3));
    assert_eq!(replica.high_watermark(), 3);
    assert!(replica.update_high_watermark_from_leader(100));
    assert_eq!(replica.high_watermark(), 5, "capped at the local log end offset");
}

#[test]
fn truncation_lowers_high_watermark() {
    let mut replica = partition(1, 10);
    let mut moved = metadata(&[1, 2], 2);
    moved.leader = Some(NodeId(2));
    replica.apply_metadata(&moved, 1);
    replica.update_high_watermark_from_leader(9);
    replica.truncated(4);
    assert_eq!((replica.high_watermark(), replica.end_offset()), (4, 4));
}

#[test]
fn reelected_leader_starts_new_epoch() {
    let mut leader = leader(&[1, 2], 1);
    leader.appended(10, 100, 1);
    let mut second_attempt = metadata(&[1, 2], 2);
    second_attempt.leader_epoch = LeaderEpoch(6);
    assert_eq!(leader.apply_metadata(&second_attempt, 2), RoleChange::StillLeader);
    assert!(!leader.is_caught_up_with_epoch());
    let brokers = brokers(&[1, 2]);
    let read_before = leader.follower_fetched(&fetch(2, 10, 10), &brokers, 3);
    assert_eq!(read_before, Err(FollowerFetchError::NotLeader));
    let read_now = FollowerFetch { leader_epoch: LeaderEpoch(6), ..fetch(2, 10, 10) };
    leader.follower_fetched(&read_now, &brokers, 3).unwrap();
    assert!(leader.is_caught_up_with_epoch());
}

#[test]
fn acks_across_epochs_only_with_continuous_leadership() {
    for (epoch, change, ack) in
        [(6, RoleChange::StillLeader, Ack::Done), (7, RoleChange::Leader, Ack::NotLeader)]
    {
        let mut leader = leader(&[1, 2], 2);
        leader.appended(1, 100, 1);
        assert_eq!(leader.ack(LeaderEpoch(5), 1), Ack::Pending);
        let mut second_attempt = metadata(&[1, 2], 2);
        second_attempt.leader_epoch = LeaderEpoch(epoch);
        assert_eq!(leader.apply_metadata(&second_attempt, 2), change);
        let read = FollowerFetch { leader_epoch: LeaderEpoch(epoch), ..fetch(2, 1, 1) };
        leader.follower_fetched(&read, &brokers(&[1, 2]), 3).unwrap();
        assert_eq!(leader.ack(LeaderEpoch(5), 1), ack);
        assert_eq!(leader.ack(LeaderEpoch(epoch), 1), Ack::Done);
        assert_eq!(leader.ack(LeaderEpoch(epoch + 1), 1), Ack::NotLeader);
    }
}

#[test]
fn follower_joins_isr_under_load() {
    let mut leader = leader(&[1], 1);
    let brokers = brokers(&[1, 2]);
    let now = 2 * LAG;
    leader.appended(10, 100, now);
    leader.follower_fetched(&fetch(2, 0, 10), &brokers, now).unwrap();
    assert!(leader.appended(20, 100, now + 1), "a lagging follower should not block");
    // From here on, every fetch finds that the log has grown since the one before.
    leader.follower_fetched(&fetch(2, 10, 20), &brokers, now + 2).unwrap();
    assert!(!leader.appended(30, 100, now + 3), "a joining follower should block");
    let effects = leader.follower_fetched(&fetch(2, 20, 30), &brokers, now + 4).unwrap();
    assert!(effects.alter_partition.is_some());
}

#[test]
fn appends_wait_for_restarted_follower_only_when_nearly_caught_up() {
    let mut leader = leader(&[1, 2], 1);
    let brokers = brokers(&[1, 2]);
    leader.follower_fetched(&fetch(2, 0, 0), &brokers, 1).unwrap();
    // The follower restarts well within `replica.lag.time.max.ms`.
    leader.apply_metadata(&metadata(&[1], 2), 2);
    leader.brokers_changed(&self::brokers(&[1]), 2);
    assert!(leader.appended(1_000, 100_000, 3));
    leader.follower_fetched(&fetch(2, 0, 1_000), &brokers, 4).unwrap();
    assert!(!leader.appended(1_001, 100, 5), "the follower was caught up at its previous fetch");
    leader.follower_fetched(&fetch(2, 500, 1_001), &brokers, 6).unwrap();
    assert!(leader.appended(1_002, 100, 7), "a lagging follower should not block");
    leader.follower_fetched(&fetch(2, 1_001, 1_002), &brokers, 8).unwrap();
    assert!(!leader.appended(1_003, 100, 9), "a nearly caught-up follower should block");
}

#[test]
fn exempts_in_sync_and_joining_followers_from_throttle() {
    let mut leader = leader(&[1, 3], 1);
    let brokers = brokers(&[1, 2, 3]);
    leader.appended(10, 100, 1);
    assert!(leader.is_in_sync_or_joining(NodeId(3), 0), "in sync");
    assert!(!leader.is_in_sync_or_joining(NodeId(2), 0), "never seen");
    leader.follower_fetched(&fetch(2, 0, 10), &brokers, 2).unwrap();
    leader.appended(20, 100, 3);
    assert!(
        !leader.is_in_sync_or_joining(NodeId(2), 9),
        "behind where the log ended at its last fetch"
    );
    assert!(leader.is_in_sync_or_joining(NodeId(2), 10), "keeps up");
    leader.apply_metadata(&Metadata { leader: Some(NodeId(3)), ..metadata(&[1, 3], 2) }, 4);
    assert!(!leader.is_in_sync_or_joining(NodeId(3), 20), "this is not the leader any more");
}

#[test]
fn removes_stopped_follower_from_isr_early() {
    let mut leader = leader(&[1, 2, 3], 2);
    let brokers = brokers(&[1, 2, 3]);
    leader.follower_fetched(&fetch(2, 0, 0), &brokers, 0).unwrap();
    leader.follower_fetched(&fetch(3, 0, 0), &brokers, 0).unwrap();
    assert_eq!(
        leader.tick(&brokers, 10 * SILENCE, 0).alter_partition,
        None,
        "no append is blocked"
    );
    leader.appended(10, 100, 10 * SILENCE);
    leader.follower_fetched(&fetch(2, 10, 10), &brokers, 10 * SILENCE).unwrap();
    let now = 10 * SILENCE + 1;
    assert_eq!(leader.tick(&brokers, now, now - 1).alter_partition, None, "the leader was paused");
    let alter = leader.tick(&brokers, now, 0).alter_partition.unwrap();
    assert_eq!(isr_of(&alter), [1, 2]);
    let effects = leader.on_alter_response(&alter, committed(&[1, 2], 2), &brokers, now);
    assert!(effects.high_watermark_advanced, "appends do not wait for the removed follower");
}

#[test]
fn early_removal_keeps_min_isr_and_half_of_replicas() {
    let mut below_min = leader(&[1, 2, 3], 3);
    below_min.appended(10, 100, 1);
    let brokers = brokers(&[1, 2, 3]);
    below_min.follower_fetched(&fetch(2, 10, 10), &brokers, 2 * SILENCE).unwrap();
    assert_eq!(below_min.tick(&brokers, 2 * SILENCE, 0).alter_partition, None);
    let mut alone = leader(&[1, 2, 3], 1);
    alone.appended(10, 100, 1);
    assert_eq!(
        alone.tick(&brokers, 2 * SILENCE, 0).alter_partition,
        None,
        "half of the replicas must remain"
    );
    assert!(
        alone.tick(&brokers, LAG + 2, 0).alter_partition.is_some(),
        "the lag timeout still applies"
    );
}

#[test]
fn prefers_most_caught_up_replica_in_client_rack() {
    let mut leader = leader(&[1, 2, 3], 1);
    let brokers = brokers(&[1, 2, 3]);
    leader.appended(10, 100, 1);
    leader.follower_fetched(&fetch(2, 10, 10), &brokers, 2).unwrap();
    let third = FollowerFetch { log_start_offset: 4, ..fetch(3, 8, 10) };
    leader.follower_fetched(&third, &brokers, 3).unwrap();
    let rack_of = |node: NodeId| Some(if node.0 == 1 { "a" } else { "b" });
    assert_eq!(leader.preferred_read_replica(5, "b", rack_of), Some(NodeId(2)));
    assert_eq!(leader.preferred_read_replica(5, "a", rack_of), None, "the leader is in the rack");
    assert_eq!(leader.preferred_read_replica(5, "c", rack_of), None);
    let third_only = |node: NodeId| (node.0 == 3).then_some("b");
    assert_eq!(leader.preferred_read_replica(5, "b", third_only), Some(NodeId(3)));
    assert_eq!(
        leader.preferred_read_replica(3, "b", third_only),
        None,
        "below the follower's log start"
    );
    assert_eq!(
        leader.preferred_read_replica(9, "b", third_only),
        None,
        "beyond the follower's log end"
    );
}

#[test]
fn low_watermark_is_min_log_start_of_live_replicas() {
    let mut leader = leader(&[1, 2, 3], 1);
    let brokers = brokers(&[1, 2, 3]);
    leader.appended(10, 100, 1);
    let second = FollowerFetch { log_start_offset: 4, ..fetch(2, 8, 10) };
    leader.follower_fetched(&second, &brokers, 3).unwrap();
    assert_eq!(leader.low_watermark(5, |_| true), None, "replica 3 has not reported");
    assert_eq!(leader.low_watermark(5, |node| node.0 == 2), Some(4));
    assert_eq!(leader.low_watermark(3, |node| node.0 == 2), Some(3));
}

mod properties {
    use proptest::prelude::*;

    use super::*;

    #[derive(Clone, Debug)]
    enum Event {
        Append(i64),
        Fetch { replica: i32, behind: i64 },
        Tick,
        Response(bool),
        Later(i64),
    }

    fn event() -> impl Strategy<Value = Event> {
        prop_oneof![
            (1..5_i64).prop_map(Event::Append),
            (2..4_i32, 0..4_i64).prop_map(|(replica, behind)| Event::Fetch { replica, behind }),
            Just(Event::Tick),
            any::<bool>().prop_map(Event::Response),
            (1..LAG).prop_map(Event::Later),
        ]
    }

    proptest! {
        /// Whatever happens under one leader: the high watermark never goes back, never passes the
        /// log end of a committed member, and no two AlterPartition requests are in flight.
        #[test]
        fn high_watermark_invariants_hold(events in prop::collection::vec(event(), 1..200)) {
            let mut leader = leader(&[1, 2, 3], 2);
            let brokers = brokers(&[1, 2, 3]);
            let mut ends = BTreeMap::from([(2, 0_i64), (3, 0)]);
            let (mut now, mut epoch, mut in_flight) = (0_i64, 1, None);
            for event in events {
                let before = leader.high_watermark();
                let end = leader.end_offset();
                let mut sent = None;
                match event {
                    Event::Append(count) => {
                        leader.appended(end + count, 10, now);
                    }
                    Event::Fetch { replica, behind } => {
                        let at = ends[&replica].max(end - behind);
                        ends.insert(replica, at);
                        sent = leader
                            .follower_fetched(&fetch(replica, at, end), &brokers, now)
                            .unwrap()
                            .alter_partition;
                    }
                    Event::Tick => sent = leader.tick(&brokers, now, now).alter_partition,
                    Event::Response(accepted) => {
                        if let Some(alter) = in_flight.take() {
                            let response = if accepted {
                                epoch += 1;
                                committed(&isr_of(&alter), epoch)
                            } else {
                                AlterPartitionOutcome::Rejected
                            };
                            sent = leader
                                .on_alter_response(&alter, response, &brokers, now)
                                .alter_partition;
                        }
                    }
                    Event::Later(by) => now += by,
                }
                if let Some(alter) = sent {
                    prop_assert!(in_flight.is_none(), "two requests in flight");
                    in_flight = Some(alter);
                }
                let high_watermark = leader.high_watermark();
                prop_assert!(high_watermark >= before);
                prop_assert!(high_watermark <= leader.end_offset());
                if high_watermark > before {
                    prop_assert!(leader.isr().len() >= 2);
                    for member in leader.isr().iter().filter(|node| node.0 != 1) {
                        prop_assert!(high_watermark <= ends[&member.0]);
                    }
                }
            }
        }
    }
}

#[test]
fn partition_is_idle_only_for_caught_up_isr_members() {
    let (mut leader, all) = (leader(&[1, 2], 1), brokers(&[1, 2]));
    let [two, three] = [2, 3].map(|node| Some((NodeId(node), BrokerEpoch(100))));
    assert!(leader.is_idle_for(None, 0));
    assert!(!leader.is_idle_for(two, 0), "replica 2 has not fetched yet");
    leader.follower_fetched(&fetch(2, 0, 0), &all, 0).unwrap();
    leader.follower_fetched(&fetch(3, 0, 0), &all, 0).unwrap();
    assert!(leader.is_idle_for(two, 0));
    assert!(!leader.is_idle_for(three, 0), "replica 3 must keep fetching to join the ISR");
    leader.appended(1, 100, 0);
    assert!(!leader.is_idle_for(two, 0));
    assert!(leader.is_idle_for(None, 0), "consumers do not see the append yet");
    leader.follower_fetched(&fetch(2, 1, 1), &brokers(&[1, 2]), 0).unwrap();
    assert!(leader.is_idle_for(two, 1) && !leader.is_idle_for(None, 0));
}

#[test]
fn idle_partition_uses_last_fetch_time_of_session() {
    let (mut leader, all) = (leader(&[1, 2, 3], 1), brokers(&[1, 2, 3]));
    let now_ms = 2 * LAG;
    for (node, at_ms) in [(2, now_ms - SILENCE / 2), (3, now_ms - 2 * SILENCE)] {
        leader.follower_fetched(&fetch(node, 0, 0), &all, 0).unwrap();
        leader.follower_fetched_idle((NodeId(node), BrokerEpoch(100)), 0, at_ms);
    }
    // A fetch with a stale broker epoch is ignored.
    leader.follower_fetched_idle((NodeId(3), BrokerEpoch(99)), 0, now_ms);
    leader.appended(1, 100, now_ms);
    assert_eq!(isr_of(&leader.tick(&all, now_ms, 0).alter_partition.unwrap()), [1, 2]);
}

fn report_cleaned(leader: &mut Partition, replica: i32, cleaned_offset: i64) {
    let leader_epoch = leader.leader_epoch();
    let fetch = FollowerFetch { leader_epoch, cleaned_offset, ..fetch(replica, 100, 100) };
    leader.follower_fetched(&fetch, &brokers(&[1, 2, 3, 4]), 0).unwrap();
}

#[test]
fn removal_bound_waits_for_all_replicas() {
    let mut leader = leader(&[1, 2], 1);
    leader.appended(100, 1_000, 0);
    leader.set_cleaned_offset(80);
    report_cleaned(&mut leader, 2, 90);
    assert_eq!(leader.removal_bound(), UNKNOWN_OFFSET, "3 is out of sync and has not fetched");
    report_cleaned(&mut leader, 3, UNKNOWN_OFFSET);
    assert_eq!(leader.removal_bound(), UNKNOWN_OFFSET, "3 runs an older release");
    report_cleaned(&mut leader, 3, 40);
    assert_eq!(leader.removal_bound(), 40);
    assert_eq!(leader.followers_not_cleaned_past(40), [NodeId(3)]);
    report_cleaned(&mut leader, 3, 0);
    assert_eq!(leader.removal_bound(), 0, "3 lost its volume");

    let assigned = |replicas: &[i32], partition_epoch| Metadata {
        replicas: replicas.iter().copied().map(NodeId).collect(),
        ..metadata(&[1], partition_epoch)
    };
    leader.apply_metadata(&assigned(&[1, 2], 2), 0);
    assert_eq!(leader.removal_bound(), 80);
    leader.apply_metadata(&assigned(&[1, 2, 4], 3), 0);
    assert_eq!(leader.removal_bound(), UNKNOWN_OFFSET, "4 was added");
    leader.apply_metadata(&Metadata { leader_epoch: LeaderEpoch(6), ..assigned(&[1, 2], 4) }, 0);
    assert_eq!(leader.removal_bound(), UNKNOWN_OFFSET, "reports of an earlier epoch");
    leader.apply_metadata(&Metadata { leader_epoch: LeaderEpoch(7), ..assigned(&[1], 5) }, 0);
    assert_eq!(leader.removal_bound(), 80, "a single replica");
}

#[test]
fn follower_resets_removal_bound_on_new_epoch() {
    let mut follower = partition(1, 100);
    let led = Metadata { leader: Some(NodeId(2)), ..metadata(&[1, 2, 3], 1) };
    follower.apply_metadata(&led, 0);
    follower.set_cleaned_offset(80);
    assert_eq!(follower.removal_bound(), UNKNOWN_OFFSET);
    follower.set_leader_removal_bound(60);
    assert_eq!(follower.removal_bound(), 60);
    follower.truncated(50);
    assert_eq!((follower.cleaned_offset(), follower.removal_bound()), (50, 50));
    follower.apply_metadata(&Metadata { leader_epoch: LeaderEpoch(6), ..led }, 0);
    assert_eq!(follower.removal_bound(), UNKNOWN_OFFSET);
}
