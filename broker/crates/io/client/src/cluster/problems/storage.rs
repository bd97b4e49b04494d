//! The problems of volumes and their capacity. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::tenant::Limit;
use barnabas_metadata::usage::{TenantUsage, volume_hysteresis, volume_reserve};

use super::facts::{Facts, PartitionFacts, Volume};
use super::problem::{Kind, Problem, broker_names};

/// The replication factor that is assumed while there are no topics.
const USUAL_REPLICAS: usize = 3;
/// A topic that is this many times smaller than the largest is not worth naming.
const NEGLIGIBLE_RATIO: u64 = 10;

/// Where the replicas are.
#[derive(Default)]
pub(super) struct Placement {
    brokers: BTreeSet<i32>,
    /// The number of partitions by replication factor, without internal topics.
    factors: BTreeMap<usize, usize>,
}

impl Placement {
    pub(super) fn add(&mut self, partition: PartitionFacts<'_>) {
        self.brokers.extend(partition.replicas);
        if !partition.topic.starts_with('_') {
            *self.factors.entry(partition.replication_factor).or_default() += 1;
        }
    }
}

pub(super) fn volumes(facts: &Facts) -> Vec<Problem> {
    let (full, others): (Vec<&Volume>, Vec<&Volume>) =
        facts.volumes.iter().partition(|it| !facts.lacks_reserve && is_full(it));
    let low: Vec<&Volume> =
        others.into_iter().filter(|it| is_nearly_full(it, facts.was_nearly_full)).collect();
    let full = describe(Kind::VolumeFull, &full, "full volumes reject writes");
    let low = describe(Kind::VolumeNearlyFull, &low, "volumes are nearly full");
    full.into_iter().chain(low).collect()
}

/// The room for produced records.
fn free_bytes(volume: &Volume) -> u64 {
    volume.usable.saturating_sub(volume_reserve(volume.total))
}

/// A broker that has run out of space rejects records up to this point. One that is still filling
/// accepts them for a few more megabytes.
fn is_full(volume: &Volume) -> bool {
    free_bytes(volume) <= volume_hysteresis(volume.total)
}

/// Whether the logs take 80% of the room that they can have, or 3% of the file system is left.
/// The used share would mislead where the volume is a directory of the host. The alert
/// `KafkaDiskNearlyFull` has the same rule.
fn is_nearly_full(volume: &Volume, was_nearly_full: bool) -> bool {
    let (of_logs, of_total) = if was_nearly_full { (3, 25) } else { (4, 33) };
    free_bytes(volume) < (volume.log_bytes / of_logs).max(volume.total / of_total)
}

fn describe(kind: Kind, volumes: &[&Volume], effect: &str) -> Option<Problem> {
    if volumes.is_empty() {
        return None;
    }
    let brokers: BTreeSet<i32> = volumes.iter().map(|it| it.broker).collect();
    let topics = largest_topics(volumes);
    let mut summary = format!("{effect} on {}", broker_names(&brokers));
    if !topics.is_empty() {
        summary = format!("{summary} (largest topics: {})", topics.join(", "));
    }
    let next_step = "shorten the retention of large topics, expand the volumes, or add a broker";
    Some(Problem { topics, ..Problem::new(kind, &brokers, summary, next_step) })
}

/// Sorted by name, because topics of similar size keep overtaking each other.
fn largest_topics(volumes: &[&Volume]) -> Vec<String> {
    let mut sizes: BTreeMap<&str, u64> = BTreeMap::new();
    for (name, bytes) in volumes.iter().flat_map(|it| &it.largest) {
        let size = sizes.entry(name.as_str()).or_default();
        *size = size.saturating_add(*bytes);
    }
    let mut largest = Volume::largest(sizes);
    let least = largest.first().map_or(0, |(_, bytes)| bytes / NEGLIGIBLE_RATIO);
    largest.retain(|(_, bytes)| *bytes >= least);
    largest.sort_unstable();
    largest.into_iter().map(|(name, _)| name).collect()
}

/// Compares the tenants' limits, at the most common replication factor, with all volumes.
pub(super) fn overcommitment(facts: &Facts, placement: &Placement) -> Option<Problem> {
    let measured: BTreeSet<i32> = facts.volumes.iter().map(|it| it.broker).collect();
    let is_complete = facts.brokers.is_subset(&measured) && placement.brokers.is_subset(&measured);
    if !facts.lacks_bucket || !is_complete || measured.is_empty() {
        return None;
    }
    let common = placement.factors.iter().max_by_key(|(_, count)| **count);
    let replicas = common.map_or(USUAL_REPLICAS.min(measured.len()), |(factor, _)| *factor);
    let limits = facts.tenants.iter().filter_map(storage_limit).fold(0, u64::saturating_add);
    let promised = limits.saturating_mul(replicas as u64);
    let sizes = facts.volumes.iter().map(|it| it.total - volume_reserve(it.total));
    let capacity = sizes.fold(0, u64::saturating_add);
    (promised > capacity).then(|| {
        let summary = format!(
            "the tenants' limits allow {} at replication factor {replicas}, but the volumes \
             hold {}",
            rounded(promised),
            rounded(capacity)
        );
        let next_step = "lower the limits, expand the volumes, add brokers, or use tiered storage";
        Problem::new(Kind::StorageOvercommitted, &BTreeSet::new(), summary, next_step)
    })
}

/// The bytes that a tenant may store before replication.
fn storage_limit(tenant: &TenantUsage) -> Option<u64> {
    let limits = [Limit::StoredBytes, Limit::StorageBytes];
    limits.iter().filter_map(|limit| tenant.limits.get(limit).copied()).min()
}

fn rounded(bytes: u64) -> String {
    match bytes >> 30 {
        gib @ 10.. => format!("{gib} GiB"),
        _ => format!("{} MiB", bytes >> 20),
    }
}
