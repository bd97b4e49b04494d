//! Space on the volume of a log directory. A reserve is left to metadata, checkpoints, committed
//! offsets and transaction markers, so that a full volume rejects produced records only.

use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use barnabas_bugs::{Bug, is_seeded};
use barnabas_records::BatchHeader;
use barnabas_storage::disk::Capacity;

/// Share of the volume that is kept free of produced records.
const RESERVE_SHARE: u64 = 100;
/// Bounds of what is kept free, bytes.
const RESERVE_BYTES: std::ops::RangeInclusive<u64> = (16 << 20)..=(256 << 20);
/// No more than this share of a small volume is kept free.
const SMALL_SHARE: u64 = 8;
/// Bytes that are appended at most between two looks at the volume.
const LOOK_BYTES: u64 = 64 << 20;
/// A look allows this share of what is free: others may write to the same volume.
const LOOK_SHARE: u64 = 4;

/// What space is needed for. Each purpose may use more of the reserve than the one before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    /// Produced or replicated records.
    Records,
    /// Replicated records while a transaction is open. The leader appends the marker only while
    /// `min.insync.replicas` replicas keep up.
    OpenTransaction,
    /// Replicated records that were fetched together with a marker.
    WithMarker,
    /// What the broker itself writes, such as committed offsets.
    Own,
    /// Transaction markers. The rest of the reserve covers the segment roll, producer snapshot and
    /// transaction index entry that a marker may cause.
    Marker,
}

impl Purpose {
    /// Sixteenths of the reserve that must stay free.
    fn sixteenths_left(self) -> u64 {
        match self {
            Self::Records => 16,
            Self::OpenTransaction => 13,
            Self::WithMarker => 9,
            Self::Own => 8,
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

    /// The purpose of fetched records, of which the last batch may be cut off.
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

/// Keeps account of the space of one volume.
#[derive(Debug, Default)]
pub(super) struct Space {
    /// Bytes that may be appended before the volume is looked at again.
    allowed: AtomicI64,
    full: AtomicBool,
}

/// What a look at the volume found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    /// As before.
    None,
    /// There was space, and now there is none.
    Filled,
    /// There is space again.
    Freed,
}

impl Space {
    /// Takes bytes off what the last look allowed; whether they were covered.
    pub(super) fn take(&self, bytes: u64) -> bool {
        let bytes = i64::try_from(bytes).unwrap_or(i64::MAX);
        let allowed = self.allowed.load(Ordering::Relaxed);
        if allowed < bytes {
            return false;
        }
        self.allowed.fetch_sub(bytes, Ordering::Relaxed);
        true
    }

    /// A look at the volume: whether bytes may be written for this purpose.
    pub(super) fn look(&self, volume: Capacity, bytes: u64, purpose: Purpose) -> (bool, Change) {
        let reserve = reserve(volume.total);
        let free = volume.usable.saturating_sub(reserve);
        let was_full = self.full.load(Ordering::Relaxed);
        // Once full, a little more has to be free again, or every deletion would be a change.
        let needed = if was_full { bytes.saturating_add(reserve / 4) } else { bytes };
        let fits = free >= needed;
        let allowed = if fits { (free / LOOK_SHARE).min(LOOK_BYTES) } else { 0 };
        let allowed = i64::try_from(allowed.saturating_sub(bytes)).unwrap_or(0);
        self.allowed.store(allowed, Ordering::Relaxed);
        let change = match (self.full.swap(!fits, Ordering::Relaxed), fits) {
            (false, false) => Change::Filled,
            (true, true) => Change::Freed,
            _ => Change::None,
        };
        (fits || purpose != Purpose::Records && fits_in_reserve(volume, bytes, purpose), change)
    }

    /// Makes the next append look at the volume.
    pub(super) fn forget_allowance(&self) {
        self.allowed.store(0, Ordering::Relaxed);
    }

    /// A write found no space. Returns whether there was space before.
    pub(super) fn exhausted(&self) -> bool {
        self.forget_allowance();
        !self.full.swap(true, Ordering::Relaxed)
    }

    /// Whether records are refused for want of space.
    pub(super) fn is_full(&self) -> bool {
        self.full.load(Ordering::Relaxed)
    }
}

/// Whether a write leaves as much of the reserve as its purpose has to.
pub(super) fn fits_in_reserve(volume: Capacity, bytes: u64, purpose: Purpose) -> bool {
    volume.usable.saturating_sub(reserve(volume.total) * purpose.sixteenths_left() / 16) >= bytes
}

/// Whether a volume can take over from a full one: it has the reserve free twice. The gap to the
/// point at which it counts as full keeps leadership from moving back and forth.
pub(super) fn is_spacious(volume: Capacity) -> bool {
    volume.usable / 2 >= reserve(volume.total)
}

/// Bytes that produced records leave free.
fn reserve(total: u64) -> u64 {
    let share = (total / RESERVE_SHARE).clamp(*RESERVE_BYTES.start(), *RESERVE_BYTES.end());
    share.min(total / SMALL_SHARE)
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
    fn the_reserve_follows_the_volume() {
        assert_eq!(reserve(80), 10);
        assert_eq!(reserve(TOTAL), RESERVE);
        assert_eq!(reserve(10 << 30), (10 << 30) / 100);
        assert_eq!(reserve(u64::MAX), 256 << 20);
    }

    #[test]
    fn records_leave_the_reserve_alone() {
        let space = Space::default();
        let look = |usable, purpose| space.look(volume(usable), 1000, purpose);
        assert_eq!(look(RESERVE + 1000, Purpose::Records), (true, Change::None));
        assert_eq!(look(RESERVE + 999, Purpose::Records), (false, Change::Filled));
        assert_eq!(look(RESERVE, Purpose::Own), (true, Change::None));
        assert_eq!(look(RESERVE / 2 + 999, Purpose::Own), (false, Change::None));
        assert!(space.is_full() && !space.take(1));
        assert_eq!(look(RESERVE + 1000, Purpose::Records), (false, Change::None));
        assert_eq!(look(RESERVE * 2, Purpose::Records), (true, Change::Freed));
    }

    #[test]
    fn no_purpose_can_use_up_the_space_of_a_more_urgent_one() {
        use Purpose::{Marker, OpenTransaction, Own, Records, WithMarker};
        for pair in [Records, OpenTransaction, WithMarker, Own, Marker].windows(2) {
            let left = volume(RESERVE * pair[0].sixteenths_left() / 16);
            let fits = |purpose| Space::default().look(left, 1000, purpose).0;
            assert!(!fits(pair[0]) && fits(pair[1]), "{pair:?}");
        }
    }

    #[test]
    fn between_looks_only_a_part_of_what_is_free_is_given_out() {
        let space = Space::default();
        assert!(!space.take(1), "nothing is known of the volume yet");
        let free = 40 << 20;
        assert!(space.look(volume(RESERVE + free), 0, Purpose::Records).0);
        assert!(space.take(free / LOOK_SHARE) && !space.take(1));
        assert!(space.look(volume(u64::MAX), 0, Purpose::Records).0);
        assert!(space.take(LOOK_BYTES) && !space.take(1));
        assert!(space.exhausted() && !space.exhausted());
    }
}
