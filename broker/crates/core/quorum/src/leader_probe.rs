//! Probes that let a voter detect a stalled leader before the fetch timeout.

use std::time::Duration;

use crate::Timeouts;

/// Interval between probes of a responsive leader.
const INTERVAL: Duration = Duration::from_millis(300);
/// How long a process may take to respond, in percent of the fetch timeout. A process that waits
/// for its disk still responds.
const TIMEOUT_PERCENT: u32 = 45;
/// The shorter limit that applies after a probe has timed out.
const RETRY_TIMEOUT_PERCENT: u32 = 15;
/// Backoff after an inconclusive probe.
const BACKOFF: Duration = Duration::from_secs(1);

/// Timing of one probe connection to the leader. Probes repeat until one times out, which is
/// reported as [`Event::Unresponsive`](crate::Event::Unresponsive).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderProbe {
    /// Delay before connecting.
    pub after: Duration,
    /// Timeout for connecting and for the first response.
    pub first_limit: Duration,
    /// Interval between probes.
    pub interval: Duration,
    /// Timeout for each later response.
    pub limit: Duration,
}

impl LeaderProbe {
    /// The first probe of a new leader.
    #[must_use]
    pub fn first(timeouts: &Timeouts) -> Self {
        let limit = percent_of_fetch_timeout(timeouts, TIMEOUT_PERCENT);
        Self { after: Duration::ZERO, first_limit: limit, interval: INTERVAL, limit }
    }

    /// The probe after a timeout or a broken connection. A leader that has exited is detected by
    /// Fetch instead, whose connection is refused.
    #[must_use]
    pub fn retry(timeouts: &Timeouts, timed_out: bool) -> Self {
        if timed_out {
            Self {
                first_limit: percent_of_fetch_timeout(timeouts, RETRY_TIMEOUT_PERCENT),
                ..Self::first(timeouts)
            }
        } else {
            Self { after: BACKOFF, ..Self::first(timeouts) }
        }
    }
}

/// A share of the fetch timeout. A timeout below the default does not make probes stricter.
fn percent_of_fetch_timeout(timeouts: &Timeouts, percent: u32) -> Duration {
    Duration::from_millis(timeouts.fetch_ms.max(Timeouts::default().fetch_ms)) * percent / 100
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retries_immediately_with_shorter_timeout() {
        let timeouts = Timeouts::default();
        let (first, retry) = (LeaderProbe::first(&timeouts), LeaderProbe::retry(&timeouts, true));
        assert!(retry.after.is_zero() && retry.first_limit < first.first_limit);
        assert_eq!(retry.limit, first.limit, "later probes should use the normal timeout");
    }

    #[test]
    fn backs_off_after_a_broken_connection() {
        let timeouts = Timeouts::default();
        let retry = LeaderProbe::retry(&timeouts, false);
        assert!(!retry.after.is_zero());
        assert_eq!(LeaderProbe { after: Duration::ZERO, ..retry }, LeaderProbe::first(&timeouts));
    }

    #[test]
    fn scales_limits_with_fetch_timeout() {
        let limits_ms = |fetch_ms| {
            let probe = LeaderProbe::retry(&Timeouts { fetch_ms, ..Timeouts::default() }, true);
            (probe.first_limit.as_millis(), probe.limit.as_millis())
        };
        assert_eq!(limits_ms(2_000), (300, 900));
        assert_eq!(limits_ms(20_000), (3_000, 9_000));
    }
}
