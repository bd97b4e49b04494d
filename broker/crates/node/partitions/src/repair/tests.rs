use std::path::Path;

use barnabas_storage::{Log, SimDisk};
use bytes::Bytes;

use super::*;
use crate::fixture::{DIR, DIR_ID, KEY, apply, record, start};

/// Sources that have the first `intact` batches, or do not respond.
struct Sources {
    batches: Vec<Bytes>,
    intact: Option<usize>,
}

impl RepairSources for Sources {
    fn fetch<'a>(&'a self, _: &'a Replica, request: CopyRequest) -> BoxFuture<'a, FetchedCopy> {
        let fetched = self.intact.map_or(FetchedCopy::Unavailable, |intact| {
            let batch = self.batches[..intact].get(usize::try_from(request.offset).unwrap());
            let copy = batch.map(|it| IntactCopy { records: it.clone(), aborted: Vec::new() });
            copy.map_or(FetchedCopy::Lost(i64::MAX), |copy| FetchedCopy::Found(copy, 4))
        });
        Box::pin(async { fetched })
    }
}

fn read(log: &Log, offset: i64) -> Bytes {
    let request = ReadRequest { offset, max_bytes: 1, upper: 4, min_one: true, aborted: false };
    log.load(&log.read(&request).unwrap().range.unwrap()).unwrap()
}

/// A leader with four batches, of which the second and third are damaged.
async fn damaged() -> (Arc<Partitions>, Arc<Replica>, Vec<Bytes>) {
    let disk = SimDisk::new(0);
    let partitions = start(&disk, Vec::new());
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
    let (partitions, replica, batches) = damaged().await;
    let repair = async |intact| {
        partitions.repair(&replica, &Sources { batches: batches.clone(), intact }, true).await;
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
    let (partitions, replica, batches) = damaged().await;
    let (checkpoints, partition) = (&replica.dir().checkpoints, replica.log.partition());
    checkpoints.set_cleaner_offset(partition, 4, || false).unwrap();
    partitions.repair(&replica, &Sources { batches, intact: Some(4) }, true).await;
    assert_eq!((checkpoints.offsets_for(partition).cleaned, partitions.damaged().len()), (1, 0));
}
