//! Allocation limits for the code under test.

use std::alloc::System;

use barnabas_wire::Decoder;
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, StatsAlloc};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

/// Bytes that decoding a message may allocate for each byte of its frame.
const MEMORY_PER_BYTE: usize = 4;
/// Constant allowance for decoding a message, in bytes.
const MEMORY_SLACK: usize = 64 * 1024 + UNCHARGED;
/// Allocations that a decoder does not charge to its budget, in bytes.
const UNCHARGED: usize = 512;

/// Runs `decode` on a message of `length` bytes.
///
/// # Panics
///
/// Panics if it allocates out of proportion to `length`. Allocations are counted process-wide, so
/// nothing else may run concurrently.
pub fn proportional<T>(length: usize, decode: impl FnOnce() -> T) -> T {
    bounded(length.saturating_mul(MEMORY_PER_BYTE).saturating_add(MEMORY_SLACK), decode)
}

/// Like [`proportional`], for a Kafka message with lists, which gets the budget of its [`Decoder`].
///
/// # Panics
///
/// Panics if it exceeds that budget.
pub fn within_budget<T>(length: usize, decode: impl FnOnce() -> T) -> T {
    bounded(Decoder::default_budget(length).saturating_add(UNCHARGED), decode)
}

/// Runs `work`.
///
/// # Panics
///
/// Panics if it allocates more than `limit` bytes, including freed memory. Allocations are counted
/// process-wide, so nothing else may run concurrently.
pub fn bounded<T>(limit: usize, work: impl FnOnce() -> T) -> T {
    let region = Region::new(ALLOCATOR);
    let result = work();
    let change = region.change();
    let allocated = change.bytes_allocated.saturating_add_signed(change.bytes_reallocated);
    assert!(allocated <= limit, "allocated {allocated} bytes, {limit} are allowed");
    result
}
