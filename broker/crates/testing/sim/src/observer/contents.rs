//! Compares the batches of replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_partitions::{PartitionKey, Replica};
use barnabas_records::{Batches, RecordBatch};
use barnabas_storage::{Disk, ReadRequest};

use super::Finding;
use super::compacted::{differing, newest};
use super::tiers::replicas;
use crate::cluster::Cluster;
use crate::history::{FlippedBatch, Partition, Value, ViolationKind};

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

/// A batch, and whether its checksum is right.
type Checked = (Batch, bool);

/// For each batch, the brokers that have it and whether their copy is intact.
pub(super) type Holders = BTreeMap<(Partition, Batch), BTreeMap<i32, bool>>;

/// Checks that each corrupt batch had a bit flip injected on that broker and has an intact copy.
pub(super) fn find_corruption(cluster: &Cluster, image: &Image) -> Vec<Finding> {
    let mut holders = Holders::new();
    let mut committed = BTreeSet::new();
    let mut starts: BTreeMap<Partition, i64> = BTreeMap::new();
    for host in &cluster.hosts {
        for replica in host.node().map_or_default(|node| node.replicas.partitions.all()) {
            let Some(topic) = image.topics.by_id(replica.key.topic) else { continue };
            let partition = Partition::new(&topic.name, replica.key.partition);
            let high_watermark = replica.high_watermark();
            let start = starts.entry(partition.clone()).or_default();
            *start = replica.log.start_offset().max(*start);
            for (batch, intact) in batches(&replica, replica.log.end_offset()) {
                let location = (partition.clone(), batch);
                // A follower's high watermark may lag, so any replica's suffices.
                if batch.0 < high_watermark {
                    committed.insert(location.clone());
                }
                holders.entry(location).or_default().insert(host.id, intact);
            }
        }
    }
    // Skip batches that some replica has deleted.
    holders
        .retain(|location, _| committed.contains(location) && location.1.0 >= starts[&location.0]);
    let flipped = cluster.hosts.iter().map(|host| (host.id, host.flipped.clone())).collect();
    check_corruption(holders, &flipped)
}

/// Reports unexplained or unrecoverable corruption. `flipped` lists bit flips by broker.
pub(super) fn check_corruption(
    holders: Holders,
    flipped: &BTreeMap<i32, BTreeSet<FlippedBatch>>,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    for ((partition, batch), holders) in holders {
        let location: FlippedBatch = (partition, batch.0);
        for (id, _) in holders.iter().filter(|(_, intact)| !**intact) {
            if !flipped.get(id).is_some_and(|flipped| flipped.contains(&location)) {
                let text = format!(
                    "{} at {} of {id} is corrupt without a bit flip",
                    location.0, location.1
                );
                findings.push((ViolationKind::Damaged, text));
            }
        }
        if !holders.values().any(|intact| *intact) {
            let text = format!("no intact copy of {} at {}: {holders:?}", location.0, location.1);
            findings.push((ViolationKind::Damaged, text));
        }
    }
    findings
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
    let all = batches(replica, range.end).into_iter().map(|(batch, _)| batch);
    all.filter(|batch| range.contains(&batch.0)).collect()
}

fn batches(replica: &Replica, upper: i64) -> Vec<Checked> {
    let check = |batch: RecordBatch| {
        let header = batch.header;
        let content = (header.base_offset, header.partition_leader_epoch, header.crc);
        (content, batch.verify().is_ok())
    };
    read(replica, upper).into_iter().map(check).collect()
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
