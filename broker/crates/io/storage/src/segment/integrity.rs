//! What this process knows about a segment's bytes: which are verified, and which are damaged.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock};

use barnabas_bugs::Unpoisoned;
use barnabas_records::BatchError;

use crate::disk::PAGE;

/// Beyond this many verified ranges, the shortest is forgotten.
const VERIFIED_MAX: usize = 16;
/// Beyond this many damaged ranges, the last two become one.
const DAMAGE_MAX: usize = 1_024;

/// A place between two batches of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Boundary {
    pub(crate) position: u64,
    /// Earlier batches end at or below this offset, and later ones start at or above it.
    pub(crate) offset: i64,
}

/// Consecutive batches that cannot be trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Damage {
    pub(crate) start: Boundary,
    pub(crate) end: Boundary,
    pub(crate) reason: BatchError,
}

/// No method waits for the disk.
#[derive(Debug)]
pub(crate) struct Integrity {
    /// This process has written the bytes from here on, and has not seen them leave the page cache.
    written_from: AtomicU64,
    /// Most segments have none.
    findings: OnceLock<Box<Mutex<Findings>>>,
}

#[derive(Debug, Default)]
struct Findings {
    /// Positions that were verified since they entered the page cache. No two ranges touch.
    verified: Vec<Range<u64>>,
    /// Ascending and disjoint.
    damage: Vec<Damage>,
}

impl Integrity {
    /// The state of a segment that had `size` bytes when it was opened.
    pub(super) fn new(size: u64) -> Self {
        Self { written_from: AtomicU64::new(size), findings: OnceLock::new() }
    }

    /// Whether the bytes may be sent unchecked, provided that they are still cached.
    pub(crate) fn is_verified(&self, Range { start, end }: Range<u64>) -> bool {
        let end = end.min(self.written_from.load(Ordering::Acquire));
        let covers = |it: &Range<u64>| it.start <= start && end <= it.end;
        start >= end || self.found().is_some_and(|found| found.verified.iter().any(covers))
    }

    pub(crate) fn set_verified(&self, positions: Range<u64>) {
        self.findings().add_verified(positions);
    }

    /// Call when pages of a segment of `size` bytes may have been read from the disk.
    pub(crate) fn forget(&self, Range { start, end }: Range<u64>, size: u64) {
        let (start, end) =
            (start - start % PAGE as u64, end.next_multiple_of(PAGE as u64).min(size));
        if end <= self.written_from.load(Ordering::Acquire) && self.findings.get().is_none() {
            return;
        }
        let mut found = self.findings();
        let written = self.written_from.fetch_max(end, Ordering::AcqRel)..end;
        for known in std::mem::take(&mut found.verified).into_iter().chain([written]) {
            found.add_verified(known.start..known.end.min(start));
            found.add_verified(known.start.max(end)..known.end);
        }
    }

    /// The first damage that satisfies `fits`.
    pub(crate) fn first_damage(&self, fits: impl Fn(&Damage) -> bool) -> Option<Damage> {
        self.found()?.damage.iter().copied().find(fits)
    }

    /// The end of the last damage whose end satisfies `fits`.
    pub(crate) fn last_damage_end(&self, fits: impl Fn(&Boundary) -> bool) -> Option<Boundary> {
        self.found()?.damage.iter().map(|it| it.end).rfind(fits)
    }

    pub(crate) fn damage(&self) -> Vec<Damage> {
        self.found().map_or_default(|found| found.damage.clone())
    }

    /// Returns `false` if another reader has found it first.
    pub(crate) fn add_damage(&self, mut new: Damage) -> bool {
        let damage = &mut self.findings().damage;
        let from = damage.partition_point(|it| it.end.position <= new.start.position);
        let until = damage.partition_point(|it| it.start.position < new.end.position);
        for known in &damage[from..until] {
            new.start = std::cmp::min_by_key(known.start, new.start, |it| it.position);
            new.end = std::cmp::max_by_key(new.end, known.end, |it| it.position);
            if (new.start, new.end) == (known.start, known.end) {
                return false;
            }
        }
        damage.splice(from..until, [new]);
        if let Some([kept, last]) = damage.get_mut(DAMAGE_MAX - 1..) {
            kept.end = last.end;
            damage.pop();
        }
        true
    }

    pub(crate) fn remove_damage(&self, gone: &Damage) {
        self.findings().damage.retain(|it| it != gone);
    }

    /// Call after the segment was truncated to `size`, which is not inside damage.
    pub(super) fn truncate(&self, size: u64) {
        let found = self.found();
        self.written_from.fetch_min(size, Ordering::AcqRel);
        if let Some(mut found) = found {
            found.damage.retain(|it| it.start.position < size);
        }
    }

    fn found(&self) -> Option<MutexGuard<'_, Findings>> {
        self.findings.get().map(|findings| findings.lock().unpoisoned())
    }

    fn findings(&self) -> MutexGuard<'_, Findings> {
        self.findings.get_or_init(Box::default).lock().unpoisoned()
    }
}

impl Findings {
    fn add_verified(&mut self, new: Range<u64>) {
        if new.is_empty() {
            return;
        }
        let verified = &mut self.verified;
        let touching = verified.extract_if(.., |it| it.start <= new.end && new.start <= it.end);
        let merged = touching.fold(new.clone(), |a, b| a.start.min(b.start)..a.end.max(b.end));
        verified.push(merged);
        if verified.len() > VERIFIED_MAX {
            verified.sort_unstable_by_key(|it| std::cmp::Reverse(it.end - it.start));
            verified.pop();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_are_verified_from_their_write_or_check_until_a_miss() {
        let pages = |Range { start, end }: Range<u64>| start * PAGE as u64..end * PAGE as u64;
        let integrity = Integrity::new(pages(0..10).end);
        let is_verified = |range| integrity.is_verified(pages(range));
        assert!(is_verified(10..50) && !is_verified(9..50));
        integrity.set_verified(pages(1..5));
        integrity.set_verified(pages(5..10));
        assert!(is_verified(1..50) && !is_verified(0..2));
        integrity.forget(pages(20..30), u64::MAX);
        integrity.forget(9_000..9_001, u64::MAX);
        assert_eq!([1..2, 3..20, 30..90].map(is_verified), [true; 3]);
        assert_eq!([2..3, 19..21, 29..31].map(is_verified), [false; 3]);
    }

    #[test]
    fn too_many_ranges_never_make_damage_look_intact() {
        let integrity = Integrity::new(0);
        let at = |position: u64| Boundary { position, offset: position.cast_signed() };
        let reason = BatchError::Truncated;
        for n in 0..2_000 {
            assert!(integrity.add_damage(Damage { start: at(2 * n), end: at(2 * n + 1), reason }));
        }
        assert!(!integrity.add_damage(Damage { start: at(3_000), end: at(3_001), reason }));
        let damage = integrity.damage();
        assert_eq!((damage.len(), damage[DAMAGE_MAX - 1].end), (DAMAGE_MAX, at(3_999)));
    }
}
