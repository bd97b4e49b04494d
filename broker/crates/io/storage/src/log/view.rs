//! A cheap snapshot of a log for readers.

use std::sync::Arc;

use barnabas_bugs::Unpoisoned;

use super::{Log, ReadError};
use crate::segment::Segment;

/// Segments in order, never empty, and the bounds of what may be read.
#[derive(Clone, Debug)]
pub(super) struct View {
    pub(super) segments: Arc<Vec<Arc<Segment>>>,
    /// Below the first segment if older records are in the bucket.
    pub(super) start: i64,
    pub(super) end: i64,
}

impl View {
    /// The segment that takes appends.
    #[expect(clippy::expect_used, reason = "a log always has a segment")]
    pub(super) fn active(&self) -> &Arc<Segment> {
        self.segments.last().expect("a log has a segment")
    }

    pub(super) fn local_start(&self) -> i64 {
        self.start.max(self.segments[0].base())
    }

    pub(super) fn has_remote(&self) -> bool {
        self.start < self.segments[0].base()
    }

    /// Checks that a read of the segments can start at `offset`.
    pub(super) fn check_local(&self, offset: i64) -> Result<(), ReadError> {
        if offset < self.start || offset > self.end {
            return Err(ReadError::OutOfRange { offset, start: self.start, end: self.end });
        }
        let local_start = self.local_start();
        if offset < local_start { Err(ReadError::Remote { offset, local_start }) } else { Ok(()) }
    }

    /// Index of the segment that holds the offset: the last one that starts at or below it.
    pub(super) fn floor(&self, offset: i64) -> usize {
        self.segments.partition_point(|segment| segment.base() <= offset).saturating_sub(1)
    }

    /// The exclusive end offset of the segment at `index`.
    pub(super) fn end_of(&self, index: usize) -> i64 {
        self.segments.get(index + 1).map_or(self.end, |next| next.base())
    }

    /// Adds an active segment. The log ends at its base, which may follow a gap.
    pub(super) fn push(&mut self, segment: Arc<Segment>) {
        self.end = segment.base();
        Arc::make_mut(&mut self.segments).push(segment);
    }
}

impl Log {
    /// Runs `read` on a snapshot without locking. Retries if a segment was concurrently replaced,
    /// deleted or truncated.
    pub(super) fn with_view<T>(
        &self,
        read: impl Fn(&View) -> Result<T, ReadError>,
    ) -> Result<T, ReadError> {
        let mut view = self.view.lock().unpoisoned().clone();
        loop {
            let result = read(&view);
            let may_be_gone = match &result {
                Err(ReadError::Disk(error)) => error.is_not_found(),
                Err(ReadError::Corrupt { .. }) => true,
                _ => false,
            };
            if !may_be_gone || self.is_deleted() {
                return result;
            }
            // Wait for a concurrent mutation to finish.
            drop(self.writer.lock().unpoisoned());
            let now = self.view.lock().unpoisoned().clone();
            if Arc::ptr_eq(&now.segments, &view.segments) {
                return result;
            }
            view = now;
        }
    }
}
