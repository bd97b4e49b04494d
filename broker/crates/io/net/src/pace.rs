//! How fast a request has to arrive: who sends a byte now and then is not waited for.

use std::time::Duration;

use tokio::time::Instant;

/// Slowest pace, bytes per second. A request that is not there after the longest stall and comes
/// more slowly was given up by its client long ago.
const SLOWEST: u64 = 16 << 10;
/// Longest time for a whole request, at the pace at which it comes, while others wait for the
/// memory that it holds: Kafka's clients give it up then (`request.timeout.ms`).
const LONGEST_IF_WANTED: Duration = Duration::from_secs(30);
/// How much sooner than the longest stall a request is looked at that others may wait for.
const SOONER: u32 = 6;

/// A request of which a part has arrived, from when on the peer delays the rest.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pace {
    pub(super) since: Instant,
    /// Bytes that had arrived then.
    pub(super) before: usize,
}

impl Pace {
    /// Whether a request of which `arrived` bytes are there is too slow. `wanted` is its size if
    /// others wait for its memory.
    pub(super) fn is_too_slow(
        self,
        now: Instant,
        arrived: usize,
        wanted: Option<usize>,
        max_stall: Duration,
    ) -> bool {
        let (patience, slowest) = match wanted {
            Some(size) => {
                (patience_if_wanted(max_stall), size as u64 / LONGEST_IF_WANTED.as_secs())
            }
            None => (max_stall, SLOWEST),
        };
        let took = now.duration_since(self.since);
        let bytes = arrived.saturating_sub(self.before) as u128;
        took >= patience && bytes * 1000 < took.as_millis() * u128::from(slowest)
    }
}

/// When a request is looked at that others may wait for.
pub(super) fn patience_if_wanted(max_stall: Duration) -> Duration {
    max_stall / SOONER
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trickle_is_too_slow_and_a_slow_link_is_not() {
        let since = Instant::now();
        let pace = Pace { since, before: 1000 };
        let too_slow = |seconds, arrived: usize, wanted: Option<usize>| {
            let now = since + Duration::from_secs(seconds);
            pace.is_too_slow(now, 1000 + arrived, wanted, Duration::from_secs(60))
        };
        assert!(!too_slow(59, 60, None), "it may yet come");
        assert!(too_slow(61, 60, None), "a byte per second");
        assert!(!too_slow(600, 12 << 20, None), "20 KiB per second");
        assert!(too_slow(11, 60, Some(1 << 20)), "others wait");
        assert!(!too_slow(11, 640 << 10, Some(1 << 20)), "there after 18 s");
    }
}
