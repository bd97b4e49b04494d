use std::path::Path;

use barnabas_metadata::record::PartitionChangeRecord;
use barnabas_storage::disk::CrashKind;
use barnabas_storage::{Disk, Log, SimDisk};
use bytes::Bytes;

use super::*;
use crate::fixture::{DIR, DIR_ID, KEY, apply, apply_records, record, start};

/// Sources that have the first `intact` batches, or do not respond.
struct Sources {
    batches: Vec<Bytes>,
    intact: Option<usize>,
    /// The one that may be asked for its whole log.
    whole: Option<i32>,
    committed: i64,
}

impl RepairSources for Sources {
    fn brokers(&self, _: &Replica) -> Vec<i32> {
        self.whole.into_iter().collect()
    }

    fn fetch<'a>(&'a self, _: &'a Replica, request: CopyRequest) -> BoxFuture<'a, FetchedCopy> {
        let fetched = self.intact.map_or(FetchedCopy::Unavailable, |intact| {
            let batch = self.batches[..intact].get(usize::try_from(request.offset).unwrap());
            let copy = batch.map(|it| IntactCopy { records: it.clone(), aborted: Vec::new() });
            copy.map_or(FetchedCopy::Lost(i64::MAX), |copy| {
                FetchedCopy::Found(copy, self.committed)
            })
        });
        Box::pin(async { fetched })
    }
}

fn read(log: &Log, offset: i64) -> Bytes {
    let request = ReadRequest { offset, max_bytes: 1, upper: 4, min_one: true, aborted: false };
    log.load(&log.read(&request).unwrap().range.unwrap()).unwrap()
}

/// A leader with four batches, of which the second and third are damaged.
async fn damaged(disk: &SimDisk) -> (Arc<Partitions>, Arc<Replica>, Vec<Bytes>) {
    let partitions = start(disk, Vec::new());
    partitions.set_started();
    apply(&partitions, DIR_ID, &[1]).await;
    let replica = partitions.get(&KEY).unwrap();
    for _ in 0..4 {
        replica.produce(&record(), true, true, partitions.clock().as_ref()).unwrap();
    }
    while replica.high_watermark() < 4 {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    let batches: Vec<_> = (0..4).map(|offset| read(&replica.log, offset)).collect();
    let path = Path::new(DIR).join(format!("t-0/{:020}.log", 0));
    for number in [2, 3] {
        disk.flip_bit(&path, number * batches[0].len() as u64 - 2, 0);
    }
    replica.log.scrub(0..4, 1 << 10).unwrap();
    assert_eq!(partitions.damaged().len(), 1);
    (partitions, replica, batches)
}

#[tokio::test]
async fn skips_only_what_is_lost_and_only_on_request() {
    let (partitions, replica, batches) = damaged(&SimDisk::new(0)).await;
    let repair = async |intact| {
        partitions
            .repair(
                &replica,
                &Sources { batches: batches.clone(), intact, whole: None, committed: 4 },
                true,
            )
            .await;
        partitions.damage.report(&replica).offsets
    };
    assert_eq!(repair(None).await, [(1..3, false)]);
    assert!(!partitions.damage.skip(&replica, 1..3));
    for _ in 0..2 {
        assert_eq!(repair(Some(2)).await, [(1..2, false), (2..3, true)]);
    }
    assert!(!partitions.damage.skip(&replica, 1..3) && partitions.damage.skip(&replica, 2..3));
    assert_eq!(repair(None).await, [(1..3, false)], "a source may have them after all");
    assert_eq!(repair(Some(2)).await, []);
    assert_eq!(
        [1, 3].map(|offset| read(&replica.log, offset)),
        [1, 3].map(|it| batches[it].clone())
    );
    assert!(read(&replica.log, 2).len() < batches[2].len());
    assert_eq!((partitions.damage.report(&replica).repairs, partitions.damaged().len()), (1, 0));
}

#[tokio::test]
async fn compacts_restored_records_again() {
    let (partitions, replica, batches) = damaged(&SimDisk::new(0)).await;
    let (checkpoints, partition) = (&replica.dir().checkpoints, replica.log.partition());
    checkpoints.set_cleaner_offset(partition, 4, || false).unwrap();
    partitions
        .repair(&replica, &Sources { batches, intact: Some(4), whole: None, committed: 4 }, true)
        .await;
    assert_eq!((checkpoints.offsets_for(partition).cleaned, partitions.damaged().len()), (1, 0));
}

#[tokio::test]
async fn replica_outside_the_isr_is_repaired_before_it_has_caught_up() {
    let (partitions, replica, batches) = damaged(&SimDisk::new(0)).await;
    replica.dir().checkpoints.set_cleaner_offset(replica.log.partition(), 4, || false).unwrap();
    let change = PartitionChangeRecord {
        topic_id: KEY.topic,
        partition_id: KEY.partition,
        leader: 2,
        ..PartitionChangeRecord::default()
    };
    apply_records(&partitions, DIR_ID, &[2], &[change.into()]).await;
    let sources = Sources { batches, intact: Some(4), whole: Some(2), committed: 9 };
    partitions.repair(&replica, &sources, true).await;
    assert!(partitions.damaged().is_empty());
}

/// Repairs a compacted log from a source that has removed the first batch. Returns the batches.
async fn repair_compacted(disk: &SimDisk, intact: usize) -> (Arc<Partitions>, Vec<Bytes>) {
    let (partitions, replica, batches) = damaged(disk).await;
    replica.dir().checkpoints.set_cleaner_offset(replica.log.partition(), 1, || false).unwrap();
    let mut sent = batches.clone();
    sent[0] = if intact > 3 { batches[1].clone() } else { Bytes::new() };
    let sources = Sources { batches: sent, intact: Some(intact), whole: Some(2), committed: 4 };
    partitions.repair(&replica, &sources, true).await;
    assert!(partitions.damaged().is_empty() && partitions.moves.active().is_empty());
    let is_partition = |name: &String| name.starts_with("t-0");
    let names = disk.list(Path::new(DIR)).unwrap().into_iter().map(|it| it.name);
    assert_eq!(names.filter(is_partition).collect::<Vec<_>>(), ["t-0"]);
    (partitions, batches)
}

#[tokio::test]
async fn copies_a_compacted_log_whole() {
    let disk = SimDisk::new(0);
    let (before, batches) = repair_compacted(&disk, 4).await;
    let after = start(&disk.restart(CrashKind::Power, 0), Vec::new());
    after.set_started();
    apply(&after, DIR_ID, &[1]).await;
    let replica = after.get(&KEY).unwrap();
    assert_eq!(replica.dir().checkpoints.offsets_for(replica.log.partition()).cleaned, 0);
    assert_eq!([0, 2, 3].map(|it| read(&replica.log, it)), [1, 2, 3].map(|it| batches[it].clone()));
    assert_eq!(before.damage.report(&before.get(&KEY).unwrap()).repairs, 1);
}

#[tokio::test]
async fn splices_a_compacted_log_if_no_source_is_intact() {
    let (partitions, batches) = repair_compacted(&SimDisk::new(0), 3).await;
    let replica = partitions.get(&KEY).unwrap();
    assert_eq!((0..4).map(|offset| read(&replica.log, offset)).collect::<Vec<_>>(), batches);
}
