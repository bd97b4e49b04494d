//! Fixed observations: valid and invalid ones for each checker.

mod recovery;

use barnabas_metadata::image::{Delta, PartitionImage, Provenance};
use barnabas_metadata::record::{
    AccessControlEntryRecord, MetadataRecord, PartitionRecord, RegisterBrokerRecord, TopicRecord,
};
use barnabas_storage::EpochEntry;
use barnabas_wire::Uuid;
use barnabas_wire::api::alter_partition::{
    BrokerState, RequestPartitionData, ResponsePartitionData,
};

use super::*;

const TOPIC: Uuid = Uuid([7; 16]);
const PARTITION: PartitionKey = PartitionKey { topic: TOPIC, partition: 0 };

/// Builds the image at `offset` from `records`.
fn image_of(records: &[MetadataRecord], offset: i64) -> Image {
    let mut delta = Delta::new(&Image::default());
    for record in records {
        delta.replay(record).unwrap();
    }
    delta.finish(Provenance { offset, ..Provenance::default() }).0
}

fn kind(finding: Option<Finding>) -> Option<ViolationKind> {
    finding.map(|(kind, _)| kind)
}

mod election_checks {
    use super::*;
    use crate::network::VoterKey;

    const A: VoterKey = (1, Uuid([1; 16]));
    const B: VoterKey = (2, Uuid([2; 16]));
    const C: VoterKey = (3, Uuid([3; 16]));

    #[test]
    fn detects_double_vote() {
        let mut elections = ElectionChecker::default();
        assert_eq!(elections.voted(C, 1, A), None);
        assert_eq!(elections.voted(C, 1, A), None);
        assert_eq!(elections.voted(B, 1, B), None);
        assert_eq!(elections.voted(C, 2, B), None);
        assert_eq!(kind(elections.voted(C, 1, B)), Some(ViolationKind::VotedTwice));
    }

    #[test]
    fn new_directory_id_is_a_different_voter() {
        let mut elections = ElectionChecker::default();
        assert_eq!(elections.voted(C, 1, A), None);
        assert_eq!(elections.voted((C.0, Uuid([4; 16])), 1, B), None);
    }

    #[test]
    fn detects_two_controllers_in_one_epoch() {
        let mut elections = ElectionChecker::default();
        assert_eq!(elections.leads(1, 1), None);
        assert_eq!(elections.leads(1, 1), None);
        assert_eq!(elections.leads(2, 2), None);
        assert_eq!(kind(elections.leads(1, 2)), Some(ViolationKind::TwoControllers));
    }
}

mod leader_checks {
    use super::*;

    fn at(high_watermark: i64, log_start: i64) -> LeaderOffsets {
        LeaderOffsets { high_watermark, log_start }
    }

    #[test]
    fn detects_two_leaders_in_one_epoch() {
        let mut leaders = LeaderChecker::default();
        assert_eq!(leaders.leads(PARTITION, 1, 1, at(0, 0)), None);
        assert_eq!(leaders.leads(PARTITION, 2, 2, at(0, 0)), None);
        let other = PartitionKey { partition: 1, ..PARTITION };
        assert_eq!(leaders.leads(other, 1, 2, at(0, 0)), None);
        let second = leaders.leads(PARTITION, 1, 2, at(0, 0));
        assert_eq!(kind(second), Some(ViolationKind::TwoLeaders));
    }

    #[test]
    fn detects_offset_regression_within_epoch() {
        for back in [at(9, 5), at(10, 4)] {
            let mut leaders = LeaderChecker::default();
            assert_eq!(leaders.leads(PARTITION, 1, 1, at(10, 5)), None);
            assert_eq!(leaders.leads(PARTITION, 1, 1, at(10, 5)), None);
            assert_eq!(leaders.leads(PARTITION, 2, 1, back), None);
            assert_eq!(kind(leaders.leads(PARTITION, 1, 1, back)), Some(ViolationKind::WentBack));
        }
    }
}

mod commit_checks {
    use super::*;

    const ONE: [EpochEntry; 1] = [EpochEntry { epoch: 1, start_offset: 0 }];

    fn replica(
        broker: i32,
        end: i64,
        high_watermark: i64,
        epochs: &[EpochEntry],
    ) -> ReplicaView<'_> {
        ReplicaView { broker, start: 0, end, high_watermark, epochs }
    }

    #[test]
    fn in_sync_replica_has_committed_records() {
        let mut committed = CommitChecker::default();
        assert_eq!(committed.observe(PARTITION, replica(1, 12, 10, &ONE)), None);
        assert_eq!(committed.in_sync(PARTITION, replica(2, 10, 8, &ONE)), None);
        let behind = committed.in_sync(PARTITION, replica(3, 9, 8, &ONE));
        assert_eq!(kind(behind), Some(ViolationKind::InSyncBehind));
        // Reported only once.
        assert_eq!(committed.in_sync(PARTITION, replica(3, 9, 8, &ONE)), None);
    }

    #[test]
    fn committed_prefix_survives_leader_change() {
        let mut committed = CommitChecker::default();
        assert_eq!(committed.observe(PARTITION, replica(1, 12, 10, &ONE)), None);
        assert_eq!(committed.observe(PARTITION, replica(2, 9, 9, &ONE)), None);
        let behind = committed.in_sync(PARTITION, replica(2, 9, 9, &ONE));
        assert_eq!(kind(behind), Some(ViolationKind::InSyncBehind));
    }

    #[test]
    fn committed_records_have_one_leader_epoch() {
        let changed = [ONE[0], EpochEntry { epoch: 3, start_offset: 5 }];
        let mut committed = CommitChecker::default();
        assert_eq!(committed.observe(PARTITION, replica(1, 12, 10, &changed)), None);
        assert_eq!(committed.observe(PARTITION, replica(2, 12, 5, &ONE)), None);
        let other = committed.observe(PARTITION, replica(2, 12, 6, &ONE));
        assert_eq!(kind(other), Some(ViolationKind::ReplicasDiffer));
    }

    #[test]
    fn records_above_high_watermark_may_differ() {
        let epochs = [ONE[0], EpochEntry { epoch: 2, start_offset: 6 }];
        let other = [ONE[0], EpochEntry { epoch: 3, start_offset: 5 }];
        let mut committed = CommitChecker::default();
        assert_eq!(committed.observe(PARTITION, replica(1, 12, 5, &epochs)), None);
        assert_eq!(committed.observe(PARTITION, replica(2, 12, 9, &other)), None);
    }

    #[test]
    fn compares_only_above_log_start_offset() {
        let [first, second, other] = [(1, 0), (2, 5), (3, 5)]
            .map(|(epoch, start_offset)| EpochEntry { epoch, start_offset });
        let truncated = [second, other].map(|entry| [EpochEntry { start_offset: 7, ..entry }]);
        let shortened =
            |number: usize| ReplicaView { start: 7, ..replica(2, 12, 10, &truncated[number]) };
        let mut committed = CommitChecker::default();
        assert_eq!(committed.observe(PARTITION, replica(1, 12, 10, &[first, second])), None);
        assert_eq!(committed.observe(PARTITION, shortened(0)), None);
        let differs = committed.observe(PARTITION, shortened(1));
        assert_eq!(kind(differs), Some(ViolationKind::ReplicasDiffer));
    }

    #[test]
    fn ignores_empty_leader_epoch() {
        let [second, third] = [2, 3].map(|epoch| EpochEntry { epoch, start_offset: 5 });
        let (leader, follower) = ([ONE[0], second, third], [ONE[0], third]);
        let mut committed = CommitChecker::default();
        assert_eq!(committed.observe(PARTITION, replica(1, 12, 10, &leader)), None);
        assert_eq!(committed.observe(PARTITION, replica(2, 12, 10, &follower)), None);
    }
}

mod isr_checks {
    use super::*;

    /// Brokers 1 to 3, registered in epochs 11 to 13; some are fenced.
    fn cluster(fenced: &[i32]) -> Image {
        let register = |id: i32| {
            MetadataRecord::RegisterBroker(RegisterBrokerRecord {
                broker_id: id,
                broker_epoch: 10 + i64::from(id),
                fenced: fenced.contains(&id),
                ..RegisterBrokerRecord::default()
            })
        };
        let records: Vec<MetadataRecord> = (1..=3).map(register).collect();
        image_of(&records, 2)
    }

    fn partition(leader: i32, isr: &[i32], partition_epoch: i32) -> PartitionImage {
        let record = PartitionRecord {
            topic_id: TOPIC,
            replicas: vec![1, 2, 3],
            isr: isr.to_vec(),
            leader,
            leader_epoch: 4,
            partition_epoch,
            ..PartitionRecord::default()
        };
        PartitionImage::from_record(&record).unwrap()
    }

    fn observe(
        changes: &mut IsrChecker,
        now: &PartitionImage,
        fenced: &[i32],
    ) -> Option<ViolationKind> {
        kind(changes.observe(PARTITION, now, &cluster(fenced).cluster))
    }

    /// A change that adds broker 3 of this epoch.
    fn request(partition_epoch: i32, broker_epoch: i64) -> RequestPartitionData {
        let member = |(broker_id, broker_epoch)| BrokerState { broker_id, broker_epoch };
        let members = [(1, 11), (3, broker_epoch)].into_iter().map(member).collect();
        RequestPartitionData {
            partition_epoch,
            new_isr_with_epochs: members,
            ..RequestPartitionData::default()
        }
    }

    fn response(partition_epoch: i32) -> ResponsePartitionData {
        ResponsePartitionData { partition_epoch, ..ResponsePartitionData::default() }
    }

    #[test]
    fn change_bumps_partition_epoch_by_at_most_one() {
        for (epoch, expected) in [(5, None), (6, None), (7, Some(ViolationKind::StaleChange))] {
            let mut changes = IsrChecker::default();
            let found = changes.altered(PARTITION, request(5, 13), &response(epoch));
            assert_eq!(kind(found), expected);
        }
    }

    #[test]
    fn isr_member_has_current_broker_epoch() {
        for (epoch, expected) in [(13, None), (-1, None), (9, Some(ViolationKind::Ineligible))] {
            let mut changes = IsrChecker::default();
            assert_eq!(changes.altered(PARTITION, request(5, epoch), &response(6)), None);
            assert_eq!(observe(&mut changes, &partition(1, &[1], 5), &[]), None);
            assert_eq!(observe(&mut changes, &partition(1, &[1, 3], 6), &[]), expected);
        }
    }

    #[test]
    fn ignores_broker_epoch_of_removed_replica() {
        let mut changes = IsrChecker::default();
        assert_eq!(changes.altered(PARTITION, request(5, 9), &response(6)), None);
        assert_eq!(observe(&mut changes, &partition(1, &[1], 6), &[]), None);
    }

    #[test]
    fn replica_leaves_isr_before_the_change_is_published() {
        let mut changes = IsrChecker::default();
        let shrunk = ResponsePartitionData { isr: vec![1, 3], ..response(6) };
        assert_eq!(changes.altered(PARTITION, request(5, 13), &shrunk), None);
        // A former leader's state.
        changes.committed(PARTITION, 4, vec![2]);
        let published = |epoch| partition(1, &[1, 2, 3], epoch);
        assert!(changes.has_left(PARTITION, &published(5), 2));
        assert!(!changes.has_left(PARTITION, &published(5), 3));
        assert!(!changes.has_left(PARTITION, &published(6), 2));
    }

    #[test]
    fn ignores_superseded_change() {
        let mut changes = IsrChecker::default();
        assert_eq!(changes.altered(PARTITION, request(5, 9), &response(6)), None);
        assert_eq!(observe(&mut changes, &partition(1, &[1], 7), &[]), None);
    }

    #[test]
    fn fenced_isr_member_is_allowed_only_without_leader() {
        let mut changes = IsrChecker::default();
        assert_eq!(observe(&mut changes, &partition(1, &[1, 2], 5), &[3]), None);
        assert_eq!(observe(&mut changes, &partition(-1, &[2], 6), &[2]), None);
        let fenced = observe(&mut changes, &partition(1, &[1, 2], 7), &[2]);
        assert_eq!(fenced, Some(ViolationKind::Ineligible));
    }

    #[test]
    fn detects_leader_outside_isr() {
        let mut changes = IsrChecker::default();
        assert_eq!(observe(&mut changes, &partition(2, &[1, 2], 5), &[]), None);
        assert_eq!(
            observe(&mut changes, &partition(3, &[1, 2], 6), &[]),
            Some(ViolationKind::Ineligible)
        );
    }

    #[test]
    fn detects_premature_reassignment_completion() {
        let moving = PartitionImage {
            replicas: vec![1, 2, 3],
            adding_replicas: vec![3],
            removing_replicas: vec![2],
            ..partition(1, &[1, 2], 5)
        };
        let moved = |isr: &[i32], epoch: i32| PartitionImage {
            replicas: vec![1, 3],
            ..partition(1, isr, epoch)
        };
        let cancelled = PartitionImage { replicas: vec![1, 2], ..partition(1, &[1], 6) };
        for (now, expected) in [
            (moved(&[1, 3], 6), None),
            (cancelled, None),
            (moved(&[1], 6), Some(ViolationKind::MovedEarly)),
            // The replica may have been in sync in between.
            (moved(&[1], 7), None),
        ] {
            let mut changes = IsrChecker::default();
            assert_eq!(observe(&mut changes, &moving, &[]), None);
            assert_eq!(observe(&mut changes, &now, &[]), expected);
        }
    }

    #[test]
    fn detects_partition_epoch_regression() {
        let mut changes = IsrChecker::default();
        assert_eq!(observe(&mut changes, &partition(1, &[1, 2], 5), &[]), None);
        assert_eq!(observe(&mut changes, &partition(1, &[1, 2], 5), &[]), None);
        assert_eq!(
            observe(&mut changes, &partition(1, &[1, 2], 4), &[]),
            Some(ViolationKind::WentBack)
        );
    }
}

mod image_checks {
    use super::*;

    fn image(name: &str, offset: i64) -> Image {
        let topic = TopicRecord { name: name.to_owned(), topic_id: TOPIC };
        image_of(&[MetadataRecord::Topic(topic)], offset)
    }

    #[test]
    fn detects_diverged_metadata() {
        let mut images = ImageChecker::default();
        assert_eq!(images.observe(1, &image("a", 5)), None);
        assert_eq!(images.observe(2, &image("a", 5)), None);
        assert_eq!(images.observe(2, &image("b", 6)), None);
        assert_eq!(kind(images.observe(3, &image("b", 5))), Some(ViolationKind::MetadataDiverged));
    }
}

mod content_checks {
    use super::contents::different;

    #[test]
    fn detects_diverged_batches() {
        let batches = vec![(0, 1, 77), (3, 2, 78)];
        let same = [(1, batches.clone()), (2, batches.clone()), (3, batches.clone())];
        assert_eq!(different(same), None);
        for other in [(3, 2, 79), (3, 1, 78), (4, 2, 78)] {
            let third = vec![batches[0], other];
            let one_differs = [(1, batches.clone()), (2, batches.clone()), (3, third)];
            assert_eq!(different(one_differs), Some((1, 3)));
        }
    }
}

mod compaction_checks {
    use barnabas_records::{BatchBuilder, BatchOptions, ControlType, ProducerFields, RecordBatch};
    use bytes::Bytes;

    use super::compacted::{LatestByKey, LatestRecord, differing, newest};

    fn replica(records: &[(&'static str, i64, Option<&'static str>)]) -> LatestByKey {
        let entry = |(key, offset, value): &(&'static str, i64, Option<&'static str>)| {
            let value = value.map(|value| Bytes::from_static(value.as_bytes()));
            let last = LatestRecord { offset: *offset, effective_offset: *offset, value };
            (Bytes::from_static(key.as_bytes()), last)
        };
        records.iter().map(entry).collect()
    }

    #[test]
    fn detects_diverged_latest_record() {
        let whole = replica(&[("a", 3, Some("x")), ("b", 5, None), ("c", 90, Some("y"))]);
        let found = |other: &[(&'static str, i64, Option<&'static str>)]| {
            differing(&[(1, whole.clone()), (2, replica(other))], 80).map(|(id, _)| id)
        };
        assert_eq!(
            found(&[("a", 3, Some("x")), ("b", 5, None)]),
            None,
            "the rest is not committed"
        );
        assert_eq!(found(&[("a", 3, Some("x"))]), None, "a tombstone may be gone");
        assert_eq!(found(&[("b", 5, None)]), Some(2), "a missing value should be reported");
        assert!(found(&[("a", 3, Some("z")), ("b", 5, None)]).is_some(), "values differ");
        assert_eq!(found(&[("a", 3, Some("x")), ("b", 4, Some("old"))]), Some(2), "reappeared");
        assert_eq!(found(&[("a", 7, Some("x"))]), Some(1), "missing on replica 1");
    }

    /// Builds a single-record batch, which is transactional if `producer` is set.
    fn batch(base_offset: i64, producer: Option<i64>, key: &[u8], value: &[u8]) -> RecordBatch {
        let mut builder = BatchBuilder::new(BatchOptions {
            base_offset,
            producer: producer.map_or(ProducerFields::NONE, |id| ProducerFields {
                id,
                epoch: 0,
                base_sequence: 0,
            }),
            transactional: producer.is_some(),
            control: value.is_empty(),
            ..BatchOptions::default()
        });
        builder.append(0, Some(key), Some(value));
        RecordBatch::parse(&builder.build().to_bytes()).unwrap()
    }

    #[test]
    fn only_ended_transactions_replace_older_records() {
        let end = |offset, id, kind: ControlType| batch(offset, Some(id), &kind.key(), b"");
        let mut batches = vec![
            batch(0, None, b"a", b"old"),
            batch(1, Some(7), b"a", b"of a transaction"),
            batch(2, Some(8), b"a", b"of another"),
        ];
        let a = |batches: &[RecordBatch]| {
            let found = newest(batches)[&b"a"[..]].clone();
            (found.offset, found.effective_offset)
        };
        assert_eq!(a(&batches), (0, 0), "open transactions should be ignored");
        batches.push(end(3, 8, ControlType::Abort));
        assert_eq!(a(&batches), (0, 0), "aborted");
        batches.push(end(4, 7, ControlType::Commit));
        assert_eq!(a(&batches), (1, 4), "committed");
    }
}

mod acl_checks {
    use barnabas_security::acl::{AccessRules, SuperUsers};
    use barnabas_server::access::{Authorizer, StandardAuthorizer};

    use super::*;

    const DENY: i8 = 2;
    const ALLOW: i8 = 3;

    fn image(permissions: &[i8], offset: i64) -> Image {
        let acl = |(id, permission_type): (u8, &i8)| {
            MetadataRecord::from(AccessControlEntryRecord {
                id: Uuid([id; 16]),
                resource_type: 2,
                resource_name: "topic".to_owned(),
                pattern_type: 3,
                principal: "User:ann".to_owned(),
                host: "*".to_owned(),
                operation: 8,
                permission_type: *permission_type,
            })
        };
        image_of(&(1..).zip(permissions).map(acl).collect::<Vec<_>>(), offset)
    }

    #[test]
    fn authorizer_matches_newest_acls() {
        let cases: [(&[i8], &[i8], Option<ViolationKind>); 4] = [
            (&[ALLOW], &[ALLOW], None),
            (&[ALLOW, DENY], &[ALLOW, DENY], None),
            (&[ALLOW], &[ALLOW, DENY], Some(ViolationKind::AccessKept)),
            (&[], &[ALLOW], Some(ViolationKind::AccessLost)),
        ];
        for (applied, published, expected) in cases {
            let rules = AccessRules::new(SuperUsers::default(), false);
            let authorizer = StandardAuthorizer::new(rules);
            authorizer.apply(&image(applied, 1).acls);
            let mut decisions = AclChecker::default();
            let found =
                (1..=3).find_map(|end| decisions.observe(1, &image(published, end), &authorizer));
            assert_eq!(kind(found), expected, "{applied:?}, {published:?}");
        }
    }

    #[test]
    fn authorizer_may_be_ahead_of_published_image() {
        let authorizer = StandardAuthorizer::new(AccessRules::new(SuperUsers::default(), false));
        let (published, next) = (image(&[ALLOW], 1), image(&[ALLOW, DENY], 2));
        authorizer.apply(&next.acls);
        let mut decisions = AclChecker::default();
        for image in [&published, &published, &published, &next] {
            assert_eq!(kind(decisions.observe(1, image, &authorizer)), None);
        }
    }
}

#[test]
fn adopts_last_image_of_stopped_node() {
    let (mut observer, mut findings) = (Observer::default(), Vec::new());
    let published = Arc::new(ArcSwap::from_pointee(image_of(&[], 1)));
    observer.track_published(vec![Arc::clone(&published)], &mut findings);
    published.store(Arc::new(image_of(&[], 2)));
    observer.track_published(Vec::new(), &mut findings);
    assert_eq!(observer.newest().provenance.offset, 2);
    assert_eq!(findings, []);
}
