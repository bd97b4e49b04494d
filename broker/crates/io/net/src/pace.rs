//! Minimum transfer rate for requests, which protects against clients that trickle bytes.

use std::time::Duration;

use tokio::time::Instant;

/// Minimum rate in bytes per second, enforced after `max_stall`. A slower request has long since
/// timed out on the client.
const MIN_RATE: u64 = 16 << 10;
/// Maximum projected transfer time of a request whose memory is contended. Kafka clients time out
/// by then (`request.timeout.ms`).
const CONTENDED_TRANSFER_MAX: Duration = Duration::from_secs(30);
/// Divisor of `max_stall` for requests whose memory may be contended.
const CONTENDED_DIVISOR: u32 = 6;

/// State of a partial request when the connection started waiting for the peer.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReadProgress {
    pub(super) since: Instant,
    /// Bytes received at `since`.
    pub(super) before: usize,
}

impl ReadProgress {
    /// Whether a request with `arrived` bytes received is too slow. `contended_size` is its size
    /// if other connections are waiting for its memory.
    pub(super) fn is_too_slow(
        self,
        now: Instant,
        arrived: usize,
        contended_size: Option<usize>,
        max_stall: Duration,
    ) -> bool {
        let (grace, min_rate) = match contended_size {
            Some(size) => {
                (contended_timeout(max_stall), size as u64 / CONTENDED_TRANSFER_MAX.as_secs())
            }
            None => (max_stall, MIN_RATE),
        };
        let took = now.duration_since(self.since);
        let bytes = arrived.saturating_sub(self.before) as u128;
        took >= grace && bytes * 1000 < took.as_millis() * u128::from(min_rate)
    }
}

/// Delay before checking a request whose memory may be contended.
pub(super) fn contended_timeout(max_stall: Duration) -> Duration {
    max_stall / CONTENDED_DIVISOR
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn enforces_minimum_transfer_rate() {
        let since = Instant::now();
        let progress = ReadProgress { since, before: 1000 };
        let too_slow = |seconds, arrived: usize, contended_size: Option<usize>| {
            let now = since + Duration::from_secs(seconds);
            progress.is_too_slow(now, 1000 + arrived, contended_size, Duration::from_secs(60))
        };
        assert!(!too_slow(59, 60, None), "within the grace period");
        assert!(too_slow(61, 60, None), "a byte per second");
        assert!(!too_slow(600, 12 << 20, None), "20 KiB per second");
        assert!(too_slow(11, 60, Some(1 << 20)), "memory is contended");
        assert!(!too_slow(11, 640 << 10, Some(1 << 20)), "completes after 18 s");
    }
}
