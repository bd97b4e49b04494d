//! Space on the volume of a log directory. A reserve is left to metadata, checkpoints, committed
//! offsets and transaction markers, so that a full volume rejects produced records only.

use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::usage::{volume_hysteresis, volume_reserve};
use barnabas_records::BatchHeader;
use barnabas_storage::disk::Capacity;

/// A volume with less than this share free is nearly full.
const LOW_SHARE: u64 = 5;
/// Maximum bytes appended between free space checks.
const ALLOWANCE_MAX: u64 = 64 << 20;
/// Each check grants only this fraction of the free space, because the volume may be shared.
const ALLOWANCE_SHARE: u64 = 4;

/// The purpose of a write. Each variant may use more of the reserve than the previous.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WritePurpose {
    /// Produced or replicated records.
    Records,
    /// Replicated records while a transaction is open. The leader appends the marker only while
    /// `min.insync.replicas` replicas keep up.
    OpenTransaction,
    /// Replicated records that were fetched together with a marker.
    WithMarker,
    /// Internal writes, such as committed offsets.
    Internal,
    /// Transaction markers. The rest of the reserve covers the segment roll, producer snapshot and
    /// transaction index entry that a marker may cause.
    Marker,
}

impl WritePurpose {
    /// Sixteenths of the reserve that must stay free.
    fn sixteenths_left(self) -> u64 {
        match self {
            Self::Records => 16,
            Self::OpenTransaction => 13,
            Self::WithMarker => 9,
            Self::Internal => 8,
            Self::Marker => 4,
        }
    }

    /// The purpose of an append of these batches by a leader.
    pub(super) fn of_appended(mut batches: impl Iterator<Item = BatchHeader>) -> Self {
        let are_markers = batches.all(|batch| batch.is_control());
        if are_markers && !is_seeded(Bug::RejectMarkersWhenFull) {
            Self::Marker
        } else {
            Self::Records
        }
    }

    /// The purpose of fetched records, whose last batch may be partial.
    pub(super) fn of_replicated(mut records: &[u8], has_open_transaction: bool) -> Self {
        if is_seeded(Bug::RejectMarkersWhenFull) {
            return Self::Records;
        }
        let (mut has_marker, mut has_data, mut is_open) = (false, false, has_open_transaction);
        while let Ok(batch) = BatchHeader::parse(records)
            && let Some(rest) = records.get(batch.size()..)
        {
            has_marker |= batch.is_control();
            has_data |= !batch.is_control();
            is_open |= batch.is_transactional();
            records = rest;
        }
        match (has_marker, has_data) {
            (true, false) => Self::Marker,
            (true, true) => Self::WithMarker,
            (false, _) if is_open => Self::OpenTransaction,
            (false, _) => Self::Records,
        }
    }
}

/// The room that a volume has for produced records.
#[derive(Clone, Copy, Debug)]
pub(super) struct FreeSpace {
    pub(super) bytes: u64,
    /// Whether the volume is nearly full.
    pub(super) is_low: bool,
}

impl FreeSpace {
    pub(super) fn of(volume: Capacity) -> Self {
        let bytes = volume.usable.saturating_sub(volume_reserve(volume.total));
        Self { bytes, is_low: bytes < volume.total / LOW_SHARE }
    }
}

/// Free space accounting for one volume.
#[derive(Debug, Default)]
pub(super) struct Space {
    /// Bytes that may be appended before the next check.
    allowed: AtomicI64,
    full: AtomicBool,
    /// The room for records and the size of the volume at the last check, in bytes.
    free: AtomicU64,
    total: AtomicU64,
}

/// The state transition found by a free space check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SpaceChange {
    None,
    /// The volume became full.
    Filled,
    /// There is space again.
    Freed,
}

impl Space {
    /// Deducts `bytes` from the allowance. Returns `false` if it is too small.
    pub(super) fn take(&self, bytes: u64) -> bool {
        let bytes = i64::try_from(bytes).unwrap_or(i64::MAX);
        let allowed = self.allowed.load(Ordering::Relaxed);
        if allowed < bytes {
            return false;
        }
        self.allowed.fetch_sub(bytes, Ordering::Relaxed);
        true
    }

    /// Updates the allowance from `volume`. Returns whether `bytes` may be written for `purpose`.
    pub(super) fn refresh(
        &self,
        volume: Capacity,
        bytes: u64,
        purpose: WritePurpose,
    ) -> (bool, SpaceChange) {
        let free = FreeSpace::of(volume).bytes;
        self.free.store(free, Ordering::Relaxed);
        self.total.store(volume.total, Ordering::Release);
        let was_full = self.full.load(Ordering::Relaxed);
        let margin = if was_full { volume_hysteresis(volume.total) } else { 0 };
        let needed = bytes.saturating_add(margin);
        let fits = free >= needed;
        let allowed = if fits { (free / ALLOWANCE_SHARE).min(ALLOWANCE_MAX) } else { 0 };
        let allowed = i64::try_from(allowed.saturating_sub(bytes)).unwrap_or(0);
        self.allowed.store(allowed, Ordering::Relaxed);
        let change = match (self.full.swap(!fits, Ordering::Relaxed), fits) {
            (false, false) => SpaceChange::Filled,
            (true, true) => SpaceChange::Freed,
            _ => SpaceChange::None,
        };
        (
            fits || purpose != WritePurpose::Records && fits_in_reserve(volume, bytes, purpose),
            change,
        )
    }

    /// The room for records and the size of the volume, once they have been checked.
    pub(super) fn measured(&self) -> Option<(u64, u64)> {
        let total = self.total.load(Ordering::Acquire);
        (total > 0).then(|| (self.free.load(Ordering::Relaxed), total))
    }

    /// Forces a free space check on the next append.
    pub(super) fn reset_allowance(&self) {
        self.allowed.store(0, Ordering::Relaxed);
    }

    /// Marks the volume full after a failed write. Returns whether the state changed.
    pub(super) fn exhausted(&self) -> bool {
        self.reset_allowance();
        !self.full.swap(true, Ordering::Relaxed)
    }

    /// Whether records are rejected for lack of space.
    pub(super) fn is_full(&self) -> bool {
        self.full.load(Ordering::Relaxed)
    }
}

/// Whether a write leaves the part of the reserve that its purpose must not use.
pub(super) fn fits_in_reserve(volume: Capacity, bytes: u64, purpose: WritePurpose) -> bool {
    volume.usable.saturating_sub(volume_reserve(volume.total) * purpose.sixteenths_left() / 16)
        >= bytes
}

/// Whether a volume has twice its reserve free and can take over from a full one. The margin
/// prevents leadership flapping.
pub(super) fn has_headroom(volume: Capacity) -> bool {
    volume.usable / 2 >= volume_reserve(volume.total)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOTAL: u64 = 800 << 20;
    const RESERVE: u64 = 16 << 20;

    fn volume(usable: u64) -> Capacity {
        Capacity { total: TOTAL, usable }
    }

    #[test]
    fn reports_last_measurement() {
        let space = Space::default();
        assert_eq!(space.measured(), None);
        space.refresh(volume(RESERVE + 7), 1, WritePurpose::Records);
        assert_eq!(space.measured(), Some((7, TOTAL)));
    }

    #[test]
    fn records_cannot_use_reserve() {
        let space = Space::default();
        let refresh = |usable, purpose| space.refresh(volume(usable), 1000, purpose);
        assert_eq!(refresh(RESERVE + 1000, WritePurpose::Records), (true, SpaceChange::None));
        assert_eq!(refresh(RESERVE + 999, WritePurpose::Records), (false, SpaceChange::Filled));
        assert_eq!(refresh(RESERVE, WritePurpose::Internal), (true, SpaceChange::None));
        assert_eq!(refresh(RESERVE / 2 + 999, WritePurpose::Internal), (false, SpaceChange::None));
        assert!(space.is_full() && !space.take(1));
        assert_eq!(refresh(RESERVE + 1000, WritePurpose::Records), (false, SpaceChange::None));
        assert_eq!(refresh(RESERVE * 2, WritePurpose::Records), (true, SpaceChange::Freed));
    }

    #[test]
    fn reserves_space_for_higher_priority_writes() {
        use WritePurpose::{Internal, Marker, OpenTransaction, Records, WithMarker};
        for pair in [Records, OpenTransaction, WithMarker, Internal, Marker].windows(2) {
            let left = volume(RESERVE * pair[0].sixteenths_left() / 16);
            let fits = |purpose| Space::default().refresh(left, 1000, purpose).0;
            assert!(!fits(pair[0]) && fits(pair[1]), "{pair:?}");
        }
    }

    #[test]
    fn allowance_is_fraction_of_free_space() {
        let space = Space::default();
        assert!(!space.take(1), "no allowance before the first check");
        let free = 40 << 20;
        assert!(space.refresh(volume(RESERVE + free), 0, WritePurpose::Records).0);
        assert!(space.take(free / ALLOWANCE_SHARE) && !space.take(1));
        assert!(space.refresh(volume(u64::MAX), 0, WritePurpose::Records).0);
        assert!(space.take(ALLOWANCE_MAX) && !space.take(1));
        assert!(space.exhausted() && !space.exhausted());
    }
}
