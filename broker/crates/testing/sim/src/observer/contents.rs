//! Compares the batches of replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use barnabas_partitions::{PartitionKey, Replica};
use barnabas_records::{Batches, RecordBatch};
use barnabas_storage::{Disk, ReadRequest};

use super::Finding;
use super::compacted::{differing, newest};
use super::tiers::replicas;
use crate::cluster::Cluster;
use crate::history::{Value, ViolationKind};

/// Base offset, leader epoch and checksum of a batch.
pub(super) type Batch = (i64, i32, u32);

/// Compares all replicas of each partition below their lowest high watermark.
pub(super) fn compare(cluster: &Cluster) -> Vec<Finding> {
    let mut replicas: BTreeMap<PartitionKey, Vec<(i32, Arc<Replica>)>> = BTreeMap::new();
    for host in &cluster.hosts {
        for replica in host.node().map_or_default(|node| node.replicas.partitions.all()) {
            replicas.entry(replica.key).or_default().push((host.id, replica));
        }
    }
    let differences = replicas.iter().filter_map(|(partition, copies)| {
        let start = copies.iter().map(|(_, replica)| replica.log.local_start_offset()).max()?;
        let upper = copies.iter().map(|(_, replica)| replica.high_watermark()).min()?;
        if copies.iter().any(|(_, replica)| replica.settings().log.compact) {
            let newest = |replica: &Replica| newest(&read(replica, replica.log.end_offset()));
            let copies: Vec<_> = copies.iter().map(|(id, copy)| (*id, newest(copy))).collect();
            let (id, key) = differing(&copies, upper)?;
            let text = format!("{partition} of {id} below {upper} has another record of {key:?}");
            return Some((ViolationKind::ReplicasDiffer, text));
        }
        let contents = copies.iter().map(|(id, replica)| (*id, content(replica, start..upper)));
        let (first, other) = different(contents)?;
        let text = format!("{partition} in {start}..{upper}: {first} and {other}");
        Some((ViolationKind::ReplicasDiffer, text))
    });
    differences.collect()
}

/// Finds a segment of a compacted log that has no file of its own. Its records stay readable
/// through an open file, so clients would notice only after a restart.
pub(crate) fn find_segment_without_file(cluster: &Cluster) -> Option<Finding> {
    let mut compacted =
        replicas(cluster).filter(|it| it.2.settings().log.compact && !it.2.log.is_deleted());
    compacted.find_map(|(id, partition, replica)| {
        let disk = &cluster.hosts.iter().find(|host| host.id == id)?.disk;
        let mut seen = BTreeSet::new();
        let mut bases = replica.log.segments().into_iter().map(|segment| segment.base_offset);
        let base = bases.find(|base| {
            let file = replica.log.dir().join(format!("{base:020}.log"));
            !seen.insert(*base) || matches!(disk.metadata(&file), Ok(None))
        })?;
        let text = format!("{partition} of {id}: the segment at {base} has no file of its own");
        Some((ViolationKind::Vanished, text))
    })
}

/// The last committed value of each key in a replica of a compacted topic.
pub(crate) fn view(replica: &Replica) -> BTreeMap<String, Value> {
    view_of_batches(&read(replica, replica.log.end_offset()))
}

/// The last committed value of each key in the batches of a compacted topic.
pub(crate) fn view_of_batches(batches: &[RecordBatch]) -> BTreeMap<String, Value> {
    let keys = newest(batches).into_iter();
    let live = keys.filter_map(|(key, last)| {
        Some((String::from_utf8_lossy(&key).into_owned(), Value::parse(&last.value?)?))
    });
    live.collect()
}

/// Finds a batch with an invalid checksum.
pub(super) fn find_corrupt_batch(cluster: &Cluster) -> Option<Finding> {
    replicas(cluster).find_map(|(id, partition, replica)| {
        let batches = read(&replica, replica.log.end_offset());
        let offset = batches.iter().find(|batch| batch.verify().is_err())?.header.base_offset;
        let is_deleted = offset < replica.log.start_offset();
        let text = format!("{partition} of {id} has a corrupt batch at {offset}");
        (!is_deleted).then_some((ViolationKind::Damaged, text))
    })
}

/// Finds two brokers with different contents.
pub(super) fn different(
    contents: impl IntoIterator<Item = (i32, Vec<Batch>)>,
) -> Option<(i32, i32)> {
    let mut contents = contents.into_iter();
    let (first, expected) = contents.next()?;
    let other = contents.find(|(_, found)| *found != expected)?;
    Some((first, other.0))
}

/// The batches that begin in a range of offsets.
fn content(replica: &Replica, range: Range<i64>) -> Vec<Batch> {
    let headers = read(replica, range.end).into_iter().map(|batch| batch.header);
    let inside = headers.filter(|header| range.contains(&header.base_offset));
    inside.map(|it| (it.base_offset, it.partition_leader_epoch, it.crc)).collect()
}

/// Reads the local batches below `upper`, stopping at the first read failure.
fn read(replica: &Replica, upper: i64) -> Vec<RecordBatch> {
    let mut found = Vec::new();
    let mut offset = replica.log.local_start_offset();
    while offset < upper {
        let request =
            ReadRequest { offset, max_bytes: 1 << 20, upper, min_one: true, aborted: false };
        let range = replica.log.read(&request).ok().and_then(|read| read.range);
        let Some(bytes) = range.and_then(|range| range.read().ok()) else { break };
        let before = offset;
        for batch in Batches::new(bytes).map_while(Result::ok) {
            offset = batch.header.next_offset();
            found.push(batch);
        }
        if offset == before {
            break;
        }
    }
    found
}
