//! Rebuilds producer state from a segment's batches.

use barnabas_records::{BatchHeader, HEADER_LEN, RecordBatch};

use super::producers::{ProducerUpdates, affects_producers, apply, reset_if_idle};
use crate::disk::{DiskError, DiskFile, read_full};
use crate::index::AbortedTxn;
use crate::producer::{Origin, Producers};
use crate::segment::{PositionedBatch, Segment, WalkError};

/// Maximum bytes read from a control batch; enough for a transaction marker.
const MARKER_BYTES_MAX: usize = 4096;

/// Applies the batches past the end of `producers`, passing each aborted transaction to `on_abort`.
/// `local_from` is the offset of the log's [`crossing`](super::crossing).
pub(super) fn replay(
    producers: &mut Producers,
    segment: &Segment,
    local_from: i64,
    on_abort: impl FnMut(AbortedTxn) -> Result<(), DiskError>,
) -> Result<(), WalkError> {
    replay_below(producers, segment, i64::MAX, local_from, on_abort)
}

/// Like [`replay`], but stops before the batch that contains `until`.
pub(super) fn replay_below(
    producers: &mut Producers,
    segment: &Segment,
    until: i64,
    local_from: i64,
    mut on_abort: impl FnMut(AbortedTxn) -> Result<(), DiskError>,
) -> Result<(), WalkError> {
    let file = segment.file()?;
    let mut walk = segment.walk_from(file.as_ref(), producers.end());
    while let Some(placed) = walk.next()? {
        if placed.header.next_offset() > until {
            break;
        }
        // The log may start inside a batch.
        if placed.header.last_offset() >= producers.end() {
            cross(producers, &placed.header, local_from);
            replay_batch(producers, file.as_ref(), &placed)?
                .into_iter()
                .try_for_each(&mut on_abort)?;
            producers.set_end(placed.header.next_offset());
        }
    }
    Ok(())
}

/// Applies a committed batch that is in memory.
pub(super) fn replay_parsed(producers: &mut Producers, batch: &RecordBatch, local_from: i64) {
    cross(producers, &batch.header, local_from);
    apply_batch(producers, &batch.header, &batch.bytes()[HEADER_LEN..]);
    producers.set_end(batch.header.next_offset());
    producers.on_high_watermark(batch.header.next_offset());
}

fn cross(producers: &mut Producers, next: &BatchHeader, local_from: i64) {
    if (producers.end()..next.next_offset()).contains(&local_from) {
        reset_if_idle(producers);
    }
}

/// Applies a stored batch and returns the transactions that it aborts.
fn replay_batch(
    producers: &mut Producers,
    file: &dyn DiskFile,
    placed: &PositionedBatch,
) -> Result<Vec<AbortedTxn>, DiskError> {
    let header = &placed.header;
    if !affects_producers(header) {
        return Ok(Vec::new());
    }
    let mut payload = Vec::new();
    if header.is_control() {
        payload.resize((header.size() - HEADER_LEN).min(MARKER_BYTES_MAX), 0);
        let read = read_full(file, &mut payload, placed.position + HEADER_LEN as u64)?;
        payload.truncate(read);
    }
    Ok(apply_batch(producers, header, &payload))
}

fn apply_batch(producers: &mut Producers, header: &BatchHeader, payload: &[u8]) -> Vec<AbortedTxn> {
    let mut updates = ProducerUpdates::default();
    // Stored batches were validated when they were appended.
    let added = updates.add(producers, header, payload, Origin::Replication);
    if let Err(error) = added {
        tracing::warn!(%error, "a stored batch conflicts with its producer's state");
    }
    apply(producers, updates).aborted
}
