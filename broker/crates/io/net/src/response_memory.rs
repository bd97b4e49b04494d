//! Memory of the responses that clients are slow to read.
//!
//! A response cannot wait for memory, since it exists already. Fetches get smaller instead.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The part of the memory limit from which fetches get smaller.
const MEMORY_DIVISOR: usize = 4;
/// A response of this size fits into the socket buffer.
const SMALL_FETCH_BYTES: usize = 128 << 10;
/// The ciphertext that a blocked TLS connection holds, roughly.
const TLS_BYTES: usize = 256 << 10;

/// What all blocked connections of a node hold.
#[derive(Debug)]
pub struct ResponseMemory {
    held: AtomicUsize,
    limit: usize,
}

impl ResponseMemory {
    pub(super) fn new(memory_limit: Option<usize>) -> Arc<Self> {
        let limit = memory_limit.map_or(usize::MAX, |bytes| bytes / MEMORY_DIVISOR);
        Arc::new(Self { held: AtomicUsize::new(0), limit })
    }

    /// The record bytes that a response to a consumer may have now.
    #[must_use]
    pub fn fetch_bytes_max(&self) -> usize {
        if self.held.load(Ordering::Relaxed) > self.limit { SMALL_FETCH_BYTES } else { usize::MAX }
    }
}

/// One connection's part of the [`ResponseMemory`], released on drop.
pub(super) struct ResponseCharge {
    memory: Arc<ResponseMemory>,
    is_encrypted: bool,
    bytes: usize,
}

impl ResponseCharge {
    pub(super) fn new(memory: &Arc<ResponseMemory>, is_encrypted: bool) -> Self {
        Self { memory: Arc::clone(memory), is_encrypted, bytes: 0 }
    }

    /// Records the `unsent` bytes of a write that has blocked, or `None` if it has completed.
    pub(super) fn set(&mut self, unsent: Option<usize>) {
        let bytes = unsent.map_or(0, |it| it + if self.is_encrypted { TLS_BYTES } else { 0 });
        let before = std::mem::replace(&mut self.bytes, bytes);
        if bytes != before {
            // The addition wraps, too.
            self.memory.held.fetch_add(bytes.wrapping_sub(before), Ordering::Relaxed);
        }
    }
}

impl Drop for ResponseCharge {
    fn drop(&mut self) {
        self.set(None);
    }
}
