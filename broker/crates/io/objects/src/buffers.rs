//! Reuses memory during a transfer. A new buffer of a part's size costs a page fault for each page.

use bytes::Bytes;

/// An upload has at most two parts in flight.
const PARTS_MAX: usize = 2;

/// The latest parts of one transfer.
#[derive(Debug, Default)]
pub struct PartBuffers(Vec<Bytes>);

impl PartBuffers {
    /// Returns the memory of a part that is no longer in use, with its old content, or else an
    /// empty buffer.
    pub fn take(&mut self) -> Vec<u8> {
        let unused = self.0.iter().position(Bytes::is_unique);
        unused.map_or_default(|at| self.0.remove(at).into())
    }

    /// Makes the memory of `part` available once all its other clones are dropped.
    pub fn track(&mut self, part: &Bytes) {
        if self.0.len() == PARTS_MAX {
            self.0.remove(0);
        }
        self.0.push(part.clone());
    }
}
