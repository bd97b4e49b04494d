//! The state of producers, from the batches that a segment holds.

use barnabas_records::HEADER_LEN;

use super::producers::{ProducerUpdates, apply};
use crate::disk::{DiskError, DiskFile, read_full};
use crate::index::AbortedTxn;
use crate::producer::{Origin, Producers};
use crate::segment::{Placed, Segment, Walk, WalkError};

/// A control batch with an end-of-transaction marker is smaller; larger ones are not read.
const MARKER_BYTES_MAX: usize = 4096;

/// Accounts for the batches that `producers` do not know yet, and passes each transaction that is
/// aborted in them to `on_abort`.
pub(super) fn replay(
    producers: &mut Producers,
    segment: &Segment,
    mut on_abort: impl FnMut(AbortedTxn) -> Result<(), DiskError>,
) -> Result<(), WalkError> {
    let file = segment.file()?;
    let mut walk = Walk::new(file.as_ref(), segment.scan_from(producers.end()), segment.size());
    while let Some(placed) = walk.next()? {
        // The log may start inside a batch.
        if placed.header.last_offset() >= producers.end() {
            replay_batch(producers, file.as_ref(), &placed)?
                .into_iter()
                .try_for_each(&mut on_abort)?;
            producers.set_end(placed.header.next_offset());
        }
    }
    Ok(())
}

/// Accounts for a batch that is in the log; returns the aborted transactions that end in it.
fn replay_batch(
    producers: &mut Producers,
    file: &dyn DiskFile,
    placed: &Placed,
) -> Result<Vec<AbortedTxn>, DiskError> {
    let header = &placed.header;
    if !header.has_producer() {
        return Ok(Vec::new());
    }
    let mut payload = Vec::new();
    if header.is_control() {
        payload.resize((header.size() - HEADER_LEN).min(MARKER_BYTES_MAX), 0);
        let read = read_full(file, &mut payload, placed.position + HEADER_LEN as u64)?;
        payload.truncate(read);
    }
    let mut updates = ProducerUpdates::default();
    // Whatever is in the log was accepted once.
    let added = updates.add(producers, header, &payload, Origin::Replication);
    if let Err(error) = added {
        tracing::warn!(%error, "a stored batch breaks its producer's order");
    }
    Ok(apply(producers, updates))
}
