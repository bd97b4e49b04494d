//! How groups are spread over `__consumer_offsets`, and what the logs here show of it.

use std::ops::Range;
use std::sync::Arc;

use barnabas_groups::{Evidence, Placement};
use barnabas_metadata::Image;
use barnabas_partitions::Replica;

use super::topic::agreed;
use super::{GroupCoordinator, OFFSETS_TOPIC};
use crate::load::{BATCH_MAX_BYTES, LoadError, for_each_batch};

/// Offsets that are looked at first, from the end of a log. The newest group with a negative hash
/// decides, so it rarely takes more.
const FIRST_LOOK: i64 = 1_000;

impl GroupCoordinator {
    /// The level of [`Placement::FEATURE`] that the logs of this broker show. If they show nothing,
    /// the broker stays with what the first releases began: other logs may have such groups.
    pub async fn placement_level(&self, image: &Image) -> i16 {
        let Some(topic) = image.topics.by_name(OFFSETS_TOPIC) else { return 0 };
        let partitions = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
        let mut evidence = Evidence::default();
        for number in topic.partitions.keys() {
            let Some(replica) = self.partitions.named(image, OFFSETS_TOPIC, *number) else {
                continue;
            };
            let (dir, buffer_bytes) = (replica.dir(), self.settings.log.load_buffer_bytes);
            let looked = dir.threads.run(move || look(&replica, partitions, buffer_bytes)).await;
            match looked {
                Ok(Ok(found)) => evidence.merge(found),
                Ok(Err(error)) => {
                    tracing::warn!(partition = number, %error, "cannot see which groups are here");
                }
                Err(error) => {
                    tracing::warn!(partition = number, %error, "cannot see which groups are here");
                }
            }
        }
        let agreed = agreed(image);
        if evidence.is_empty() && agreed == Placement::Masked {
            return agreed.level();
        }
        evidence.level()
    }
}

/// Looks at the end of a log, and ever further back until it finds evidence.
fn look(
    replica: &Arc<Replica>,
    partitions: i32,
    buffer_bytes: usize,
) -> Result<Evidence, LoadError> {
    let mut evidence = Evidence::default();
    let (start, mut end) = (replica.log.start_offset(), replica.log.end_offset());
    let mut width = FIRST_LOOK;
    while evidence.is_empty() && end > start {
        let from = end.saturating_sub(width).max(start);
        look_at(replica, from..end, partitions, buffer_bytes, &mut evidence)?;
        (end, width) = (from, width.saturating_mul(4));
    }
    Ok(evidence)
}

fn look_at(
    replica: &Replica,
    offsets: Range<i64>,
    partitions: i32,
    buffer_bytes: usize,
    evidence: &mut Evidence,
) -> Result<(), LoadError> {
    for_each_batch(&replica.log, offsets, buffer_bytes, |batch| {
        if batch.header.is_control() || batch.verify().is_err() {
            return Ok(());
        }
        let payload = batch.decompress(BATCH_MAX_BYTES)?;
        for record in batch.records(&payload) {
            let record = record?;
            // Whoever takes over a cluster later removes groups from where they are, too.
            if let (Some(key), Some(_)) = (record.key, record.value) {
                evidence.note(key, record.timestamp, replica.key.partition, partitions);
            }
        }
        Ok(())
    })
}
