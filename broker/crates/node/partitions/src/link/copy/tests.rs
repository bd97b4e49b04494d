use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::link::{LinkedTopic, SealForm};
use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_replication::{
    BrokerEpoch, FetchPartition, FollowerFetch, LeaderEpoch, Metadata, NodeId, PartitionEpoch,
    RecoveryState,
};
use barnabas_storage::disk::CrashKind;
use barnabas_storage::{EpochEnd, Origin, SimDisk, SliceIndex};
use barnabas_wire::ErrorCode;

use super::*;
use crate::fixture::{self, DIR_ID, KEY};
use crate::{AppendSource, ImageBrokers, Partitions, ReadKind, Replicated, Settings};

const FLOOR: i32 = 100;

/// The leader of a claimed topic, which it led before in epoch 0.
struct Target {
    partitions: Arc<Partitions>,
    replica: Arc<Replica>,
    form: SealForm,
    disk: SimDisk,
}

impl Target {
    async fn new(isr: &[i32]) -> Self {
        Self::with_form(isr, SealForm::Record).await
    }

    async fn with_form(isr: &[i32], form: SealForm) -> Self {
        let disk = SimDisk::new(1);
        let partitions = fixture::start(&disk, Vec::new());
        partitions.set_started();
        partitions.remove_strays().await;
        fixture::apply(&partitions, DIR_ID, isr).await;
        let target = Self { replica: partitions.get(&KEY).unwrap(), partitions, form, disk };
        target.set_access(TopicAccess::Mirroring, None);
        target.elect(FLOOR, isr);
        target
    }

    fn elect(&self, epoch: i32, isr: &[i32]) {
        let metadata = Metadata {
            leader: Some(NodeId(isr[0])),
            leader_epoch: LeaderEpoch(epoch),
            partition_epoch: PartitionEpoch(epoch),
            replicas: vec![NodeId(1), NodeId(2)],
            adding: Vec::new(),
            isr: isr.iter().copied().map(NodeId).collect(),
            recovery_state: RecoveryState::Recovered,
        };
        self.replica.apply_metadata(&metadata, 0);
    }

    fn clock(&self) -> &dyn Clock {
        self.partitions.clock().as_ref()
    }

    fn set_access(&self, access: TopicAccess, cutover_offset: Option<i64>) {
        let link = LinkSettings { access, epoch_floor: FLOOR, cutover_offset, seal: self.form };
        let settings = Settings::clone(&self.replica.settings()).with_link(link);
        self.replica.apply_settings(Arc::new(settings), 0);
    }

    fn state(&self) -> CopyState {
        self.replica.copy_state().unwrap()
    }

    fn copy(&self, batches: &[Bytes]) -> Result<(), CopyError> {
        let (records, end) = (Bytes::from(batches.concat()), self.state().log_end);
        let waiters = &self.partitions.waiters;
        let copied = self.replica.append_copied(&records, end, FLOOR, self.clock(), waiters);
        self.replica.sync(self.clock()).unwrap();
        copied
    }

    fn skip_to(&self, offset: i64) {
        let waiters = &self.partitions.waiters;
        self.replica.advance_copy_start(offset, FLOOR, self.clock(), waiters).unwrap();
    }

    fn seal(&self) -> Option<(i64, u32)> {
        self.set_access(TopicAccess::Sealing, None);
        let sealed = self.replica.seal_copy(FLOOR, self.clock(), &self.partitions.waiters);
        sealed.unwrap().map(|it| (it.offset, it.aborted_transactions))
    }

    async fn start_after_crash(&self) -> i64 {
        let partitions = fixture::start(&self.disk.restart(CrashKind::Kill, 0), Vec::new());
        fixture::apply(&partitions, DIR_ID, &[1]).await;
        partitions.get(&KEY).unwrap().log.start_offset()
    }

    fn produce(&self) -> Result<i64, ErrorCode> {
        let produced = self.replica.produce(&batch(0, -1, false), false, true, self.clock());
        self.replica.sync(self.clock()).unwrap();
        produced.map(|it| it.info.first_offset).map_err(|error| error.code())
    }
}

/// The first two records of producer 0.
fn batch(base_offset: i64, partition_leader_epoch: i32, transactional: bool) -> Bytes {
    let mut builder = BatchBuilder::new(BatchOptions {
        base_offset,
        partition_leader_epoch,
        transactional,
        producer: ProducerFields { id: 0, epoch: 0, base_sequence: 0 },
        ..BatchOptions::default()
    });
    builder.append(1, None, Some(b"a"));
    builder.append(1, None, Some(b"b"));
    builder.build().to_bytes()
}

#[tokio::test]
async fn rejects_local_writes_until_released() {
    let target = Target::new(&[1]).await;
    target.copy(&[batch(0, 3, true)]).unwrap();
    assert_eq!(target.produce(), Err(ErrorCode::POLICY_VIOLATION));
    let Target { replica, partitions, .. } = &target;
    let marker = replica.log.open_transactions()[0].abort_marker(1);
    let source = AppendSource { origin: Origin::Coordinator, acks_all: false, leader_epoch: None };
    let appended = replica.append(&[marker], source, target.clock(), &partitions.waiters);
    assert!(matches!(appended, Err(PartitionError::ReadOnly)));
    assert!(matches!(replica.delete_records(1), Err(PartitionError::ReadOnly)));
    assert_eq!([target.seal(), target.seal()], [Some((2, 1)); 2]);
    assert!(target.copy(&[batch(4, 3, false)]).is_err());
    assert_eq!(target.produce(), Err(ErrorCode::NOT_ENOUGH_REPLICAS));
    target.set_access(TopicAccess::Released, Some(2));
    assert_eq!([target.produce(), target.produce()], [Ok(4); 2], "only the retry is a duplicate");
}

#[tokio::test]
async fn early_retention_trims_copy_up_to_open_transaction() {
    let target = Target::new(&[1]).await;
    target.copy(&[batch(0, 3, false), batch(2, 3, true)]).unwrap();
    let Target { replica, partitions, .. } = &target;
    let mut settings = Settings::clone(&replica.settings());
    Arc::make_mut(&mut settings.log).retention_bytes = 0;
    replica.apply_settings(Arc::new(settings), 0);
    crate::reclaim::trim(replica, partitions.clock().wall_ms()).unwrap();
    assert_eq!((replica.high_watermark(), replica.log.start_offset()), (4, 2));
}

#[tokio::test]
async fn seal_by_epoch_adds_only_abort_markers() {
    for aborted in [0, 1] {
        let target = Target::with_form(&[1], SealForm::Epoch).await;
        target.copy(&[batch(0, 3, aborted == 1)]).unwrap();
        assert_eq!([target.seal(), target.seal()], [Some((2, aborted)); 2]);
        let end = 2 + i64::from(aborted);
        assert_eq!(target.replica.last_stable_offset(), end);
        target.set_access(TopicAccess::Released, Some(2));
        target.elect(FLOOR + 1, &[1]);
        assert_eq!([target.produce(), target.produce()], [Ok(end); 2]);
        assert_eq!(target.state().log_end, end + 2, "only the retry is a duplicate");
    }
}

#[tokio::test]
async fn seal_by_epoch_is_repaired_before_first_write() {
    let target = Target::with_form(&[1], SealForm::Epoch).await;
    target.copy(&[batch(0, 3, true)]).unwrap();
    target.set_access(TopicAccess::Released, Some(2));
    assert_eq!([target.produce(), target.produce()], [Ok(3); 2]);
    assert_eq!(target.replica.last_stable_offset(), 5);
}

#[tokio::test]
async fn seal_by_epoch_waits_for_followers_that_may_have_copied_further() {
    let target = Target::with_form(&[1], SealForm::Epoch).await;
    target.copy(&[batch(0, 3, false)]).unwrap();
    target.elect(FLOOR + 1, &[1, 2]);
    target.set_access(TopicAccess::Sealing, None);
    let sealed = target.replica.seal_copy(FLOOR + 1, target.clock(), &target.partitions.waiters);
    assert_eq!((target.replica.high_watermark(), sealed.unwrap()), (2, None));
}

#[tokio::test]
async fn repairs_lost_or_partial_seal_before_first_write() {
    for end in [2, 3] {
        let target = Target::new(&[1]).await;
        target.copy(&[batch(0, 3, true)]).unwrap();
        target.seal().unwrap();
        target.replica.truncate(end, target.clock()).unwrap();
        target.replica.core_mut().truncated(end);
        target.set_access(TopicAccess::Released, Some(2));
        assert_eq!(target.produce(), Ok(4));
        assert_eq!(target.replica.last_stable_offset(), 6);
    }
}

#[tokio::test]
async fn caches_seal_until_truncation_or_election() {
    let target = Target::new(&[1]).await;
    let is_cached = || target.replica.has_seal();
    target.copy(&[batch(0, 3, false)]).unwrap();
    target.seal().unwrap();
    target.set_access(TopicAccess::Released, Some(2));
    assert_eq!(target.produce(), Ok(3));
    assert!(is_cached());
    target.replica.truncate(2, target.clock()).unwrap();
    target.replica.core_mut().truncated(2);
    assert_eq!([target.produce(), target.produce()], [Ok(3); 2]);
    assert!(is_cached());
    target.elect(FLOOR + 1, &[2]);
    assert!(!is_cached());
}

#[tokio::test]
async fn copies_across_gaps_up_to_rejected_batch() {
    let target = Target::new(&[1]).await;
    let copied = target.copy(&[batch(0, -1, false), batch(7, 3, false), batch(9, FLOOR, false)]);
    assert!(matches!(copied, Err(CopyError::EpochTooHigh(FLOOR))));
    target.copy(&[batch(9, 3, false).slice(..65)]).unwrap();
    let mut message = batch(9, 3, false)[..30].to_vec();
    message[16] = 1;
    assert!(matches!(target.copy(&[message.into()]), Err(CopyError::Unsupported(_))));
    assert_eq!((target.state().committed, target.state().last_epoch), (9, Some(3)));
    assert_eq!(target.replica.log.epochs().len(), 1, "local epochs stay out of the cache");
}

#[tokio::test]
async fn later_epochs_end_with_copy() {
    let target = Target::new(&[1]).await;
    target.copy(&[batch(0, 3, false)]).unwrap();
    let end_of = |epoch| target.replica.epoch_end(FLOOR, epoch).unwrap();
    let copied = EpochEnd { epoch: 3, end_offset: 2 };
    assert_eq!([3, 4, FLOOR].map(end_of), [copied; 3]);
    assert_eq!(end_of(FLOOR + 1), EpochEnd::UNDEFINED);
    target.seal().unwrap();
    assert_eq!([3, 4].map(end_of), [copied; 2]);
    let diverging =
        |offset| target.replica.divergence_without_epoch(offset).map(|it| it.end_offset);
    assert_eq!([2, 3].map(diverging), [None, Some(2)]);
}

#[tokio::test]
async fn starts_inside_first_batch() {
    let target = Target::new(&[1]).await;
    target.skip_to(11);
    assert_eq!((target.state().committed, target.state().is_blank), (11, true));
    target.copy(&[batch(10, 3, false)]).unwrap();
    assert_eq!((target.state().log_start, target.state().committed), (11, 12));
    target.skip_to(12);
    assert!(!target.state().is_blank);
}

#[tokio::test]
async fn start_inside_first_batch_survives_crash() {
    let leader = Target::new(&[1]).await;
    leader.skip_to(11);
    leader.copy(&[batch(10, 3, false)]).unwrap();
    assert_eq!(leader.start_after_crash().await, 11);

    let follower = Target::new(&[2, 1]).await;
    follower.replica.truncate_fully(11, follower.clock()).unwrap();
    follower.replica.core_mut().log_start_moved(11);
    let sent = Replicated {
        leader_epoch: LeaderEpoch(FLOOR),
        offset: 11,
        records: batch(10, 3, false),
        high_watermark: 11,
        log_start_offset: 11,
        removal_bound: -1,
    };
    follower.replica.append_replicated(&sent, follower.clock()).unwrap();
    assert_eq!(follower.start_after_crash().await, 11);
}

#[tokio::test]
async fn reports_nothing_that_followers_have_not_confirmed() {
    let target = Target::new(&[1, 2]).await;
    target.set_access(TopicAccess::Claiming, None);
    assert!(!target.state().is_unused);
    target.set_access(TopicAccess::Mirroring, None);
    target.skip_to(11);
    assert_eq!((target.state().log_end, target.state().committed), (11, 0));
    assert_eq!(target.seal(), None);
}

#[tokio::test]
async fn latest_offset_has_source_epoch_until_sealed() {
    let target = Target::new(&[1]).await;
    let epoch = || target.replica.listed_latest(ReadKind::Uncommitted).unwrap().leader_epoch;
    assert_eq!(epoch(), -1);
    target.copy(&[batch(0, 3, false)]).unwrap();
    assert_eq!(epoch(), 3);
    target.seal().unwrap();
    assert_eq!(epoch(), FLOOR);
}

#[tokio::test]
async fn seals_longer_copy_that_starts_after_cutover() {
    let target = Target::new(&[1]).await;
    target.copy(&[batch(0, 3, false), batch(2, 3, false)]).unwrap();
    target.skip_to(3);
    target.set_access(TopicAccess::Released, Some(2));
    assert_eq!([target.produce(), target.produce()], [Ok(5); 2]);
}

#[tokio::test]
async fn copied_epochs_end_at_cutover_after_seal_is_deleted() {
    let target = Target::new(&[1]).await;
    target.copy(&[batch(0, 3, false)]).unwrap();
    target.seal().unwrap();
    target.set_access(TopicAccess::Released, Some(2));
    assert_eq!(target.produce(), Ok(3));
    target.replica.delete_records(4).unwrap();
    let end_of = |epoch| target.replica.epoch_end(FLOOR, epoch).unwrap().end_offset;
    assert_eq!([3, FLOOR].map(end_of), [2, 5]);
    assert_eq!(target.produce(), Ok(3), "local producers should not be reset");
}

#[tokio::test]
async fn retention_keeps_seal_while_sealing() {
    let disk = SimDisk::new(1);
    let partitions = fixture::start(&disk, Vec::new());
    partitions.set_started();
    partitions.remove_strays().await;
    let (access, epoch_floor) = (TopicAccess::Sealing, FLOOR);
    let topic = LinkedTopic { topic_id: KEY.topic, access, epoch_floor, ..LinkedTopic::default() };
    fixture::apply_records(&partitions, DIR_ID, &[1], &[topic.record()]).await;
    let replica = partitions.get(&KEY).unwrap();
    let target = Target { replica, partitions, form: topic.seal, disk };
    target.elect(FLOOR, &[1]);
    let (replica, waiters) = (&target.replica, &target.partitions.waiters);
    let seal = || replica.seal_copy(FLOOR, target.clock(), waiters).unwrap().map(|it| it.offset);
    assert_eq!(seal(), Some(0));
    replica.apply_retention(i64::MAX).unwrap();
    assert_eq!(seal(), Some(0));
}

#[tokio::test]
async fn followers_drop_other_leaders_tail_before_first_fetch() {
    let target = Target::new(&[1]).await;
    target.copy(&[batch(0, 3, false), batch(2, 3, false)]).unwrap();
    target.elect(FLOOR + 1, &[1, 2]);
    let kept = |high_watermark, is_electable: bool| {
        let fetch = FetchPartition {
            fetch_offset: 6,
            log_start_offset: 0,
            max_bytes: 1,
            current_leader_epoch: FLOOR + 1,
            last_fetched_epoch: 3,
            high_watermark,
            cleaned_offset: -1,
        };
        target.replica.unverified_tail(NodeId(2), &fetch, || is_electable).map(|it| it.end_offset)
    };
    assert_eq!([kept(i64::MAX, false), kept(2, true)], [Some(4); 2]);
    assert_eq!([kept(2, false), kept(6, false)], [Some(2), None]);
    assert!(!target.state().has_room);
    let fetch = FollowerFetch {
        replica: NodeId(2),
        broker_epoch: BrokerEpoch(1),
        has_leader_epoch: true,
        leader_epoch: LeaderEpoch(FLOOR + 1),
        fetch_offset: 4,
        log_start_offset: 0,
        cleaned_offset: -1,
        leader_end_offset: 4,
    };
    target
        .replica
        .core_mut()
        .follower_fetched(&fetch, &ImageBrokers(&Image::default()), 0)
        .unwrap();
    assert!(target.state().has_room);
    assert_eq!(kept(2, false), None);
    target.elect(FLOOR + 2, &[2]);
    assert_eq!(target.replica.following().unwrap().1.high_watermark, 4);
}

#[tokio::test]
async fn seals_emptied_copy_that_ends_after_cutover() {
    let target = Target::new(&[1]).await;
    target.copy(&[batch(2, 3, false)]).unwrap();
    target.skip_to(4);
    target.elect(FLOOR + 1, &[1]);
    target.set_access(TopicAccess::Released, Some(2));
    assert_eq!([target.produce(), target.produce()], [Ok(5); 2]);
}

#[tokio::test]
async fn keeps_local_producers_of_shorter_copy_that_starts_at_cutover() {
    let target = Target::new(&[1]).await;
    target.set_access(TopicAccess::Released, Some(2));
    assert_eq!(target.produce(), Ok(1));
    target.replica.delete_records(2).unwrap();
    assert_eq!(target.produce(), Ok(1));
}

#[tokio::test]
async fn restored_and_new_replicas_of_expired_copy_are_not_blank() {
    let target = Target::new(&[2]).await;
    target.replica.install(5, &SliceIndex::empty_at(5), target.clock()).unwrap();
    assert!(!target.replica.log.is_blank());
    target.replica.truncate_fully(9, target.clock()).unwrap();
    assert!(!target.replica.log.is_blank());
}
