//! Infers the group placement scheme from the local `__consumer_offsets` logs.

use std::ops::Range;
use std::sync::Arc;

use barnabas_groups::{Placement, PlacementEvidence};
use barnabas_metadata::Image;
use barnabas_metadata::group_hashing::{ABSOLUTE, MASKED};
use barnabas_metadata::restore::has_legacy_placement;
use barnabas_partitions::Replica;

use super::{GroupCoordinator, OFFSETS_TOPIC};
use crate::load::{BATCH_MAX_BYTES, LoadError, for_each_batch};

/// The number of offsets scanned first, from the end of a log. This usually suffices, because only
/// the newest group with a negative hash is needed.
const INITIAL_SCAN: i64 = 1_000;

impl GroupCoordinator {
    /// The hashing to register, or 0. Scans the local logs only while no decision is stored.
    /// Without evidence, follows the cluster, since other brokers may hold affected groups.
    pub async fn placement_level(&self, image: &Image) -> i16 {
        if let Some(decided) = image.decided_hashing() {
            return if decided == MASKED { MASKED } else { 0 };
        }
        let Some(topic) = image.topics.by_name(OFFSETS_TOPIC) else { return 0 };
        let partitions = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
        let (mut evidence, mut is_complete) = (PlacementEvidence::default(), true);
        for (number, partition) in &topic.partitions {
            let Some(replica) = self.partitions.by_name(image, OFFSETS_TOPIC, *number) else {
                is_complete &= !partition.replicas.contains(&self.partitions.node_id());
                continue;
            };
            let (dir, buffer_bytes) = (replica.dir(), self.settings.log.load_buffer_bytes);
            let scanned = dir.threads.run(move || scan(&replica, partitions, buffer_bytes)).await;
            is_complete &= matches!(scanned, Ok(Ok(_)));
            match scanned {
                Ok(Ok(log_evidence)) => evidence.merge(log_evidence),
                Ok(Err(error)) => {
                    tracing::warn!(partition = number, %error, "failed to detect group placement");
                }
                Err(error) => {
                    tracing::warn!(partition = number, %error, "failed to detect group placement");
                }
            }
        }
        match evidence.placement() {
            Some(Placement::Masked) => MASKED,
            Some(Placement::Absolute) => ABSOLUTE,
            None if has_legacy_placement(image) => 0,
            None if is_complete || image.group_hashing() == MASKED => image.group_hashing(),
            None => 0,
        }
    }
}

/// Scans backwards from the end of a log, in growing ranges, until it finds evidence.
fn scan(
    replica: &Arc<Replica>,
    partitions: i32,
    buffer_bytes: usize,
) -> Result<PlacementEvidence, LoadError> {
    let mut evidence = PlacementEvidence::default();
    let (start, mut end) = (replica.log.start_offset(), replica.log.end_offset());
    let mut width = INITIAL_SCAN;
    while evidence.placement().is_none() && end > start {
        let from = end.saturating_sub(width).max(start);
        scan_range(replica, from..end, partitions, buffer_bytes, &mut evidence)?;
        (end, width) = (from, width.saturating_mul(4));
    }
    Ok(evidence)
}

fn scan_range(
    replica: &Replica,
    offsets: Range<i64>,
    partitions: i32,
    buffer_bytes: usize,
    evidence: &mut PlacementEvidence,
) -> Result<(), LoadError> {
    for_each_batch(&replica.log, offsets, buffer_bytes, |batch| {
        if batch.header.is_control() {
            return Ok(());
        }
        let payload = batch.decompress(BATCH_MAX_BYTES)?;
        for record in batch.records(&payload) {
            let record = record?;
            // Skip tombstones: a coordinator writes them wherever it finds a group, regardless of
            // its own scheme.
            if let (Some(key), Some(_)) = (record.key, record.value) {
                evidence.observe(key, record.timestamp, replica.key.partition, partitions);
            }
        }
        Ok(())
    })
}
