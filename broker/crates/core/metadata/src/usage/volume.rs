//! When a volume rejects produced records. Brokers enforce these rules, and clients report them.

/// Share of the volume that is kept free of produced records.
const RESERVE_SHARE: u64 = 100;
/// Bounds of the reserve, bytes.
const RESERVE_BYTES: std::ops::RangeInclusive<u64> = (16 << 20)..=(256 << 20);
/// No more than this share of a small volume is kept free.
const SMALL_SHARE: u64 = 8;

/// The bytes that produced records leave free on a volume of `total` bytes.
#[must_use]
pub fn volume_reserve(total: u64) -> u64 {
    let share = (total / RESERVE_SHARE).clamp(*RESERVE_BYTES.start(), *RESERVE_BYTES.end());
    share.min(total / SMALL_SHARE)
}

/// The bytes beyond the reserve that a full volume needs to accept records again, so that small
/// deletions do not toggle its state.
#[must_use]
pub fn volume_hysteresis(total: u64) -> u64 {
    volume_reserve(total) / 4
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reserve_scales_with_volume() {
        assert_eq!(volume_reserve(80), 10);
        assert_eq!(volume_reserve(800 << 20), 16 << 20);
        assert_eq!(volume_reserve(10 << 30), (10 << 30) / 100);
        assert_eq!(volume_reserve(u64::MAX), 256 << 20);
    }
}
