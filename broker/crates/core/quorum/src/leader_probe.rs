//! How a voter finds out that the process of the leader stands still, before its Fetches time out.

use std::time::Duration;

use crate::Timeouts;

/// Pause between questions to a leader that answers.
const INTERVAL: Duration = Duration::from_millis(300);
/// How long a process may take to respond, in percent of the fetch timeout. A process that waits
/// for its disk still responds.
const SILENCE_PERCENT: u32 = 45;
/// The same for a process that did not respond to the previous probe.
const SILENT_AGAIN_PERCENT: u32 = 15;
/// Pause after what says nothing about the process.
const PAUSE: Duration = Duration::from_secs(1);

/// A new connection to the leader, over which it is asked until it does not answer in time. That is
/// reported as [`Event::Silent`](crate::Event::Silent).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderProbe {
    /// Pause before the connection.
    pub after: Duration,
    /// How long connection and first answer may take.
    pub first_limit: Duration,
    /// Pause between two questions.
    pub interval: Duration,
    /// How long each further answer may take.
    pub limit: Duration,
}

impl LeaderProbe {
    /// The first one to a leader.
    #[must_use]
    pub fn first(timeouts: &Timeouts) -> Self {
        let limit = share(timeouts, SILENCE_PERCENT);
        Self { after: Duration::ZERO, first_limit: limit, interval: INTERVAL, limit }
    }

    /// The next one, after the leader was silent or the connection broke. A process that ended is
    /// noticed by the Fetch that it refuses.
    #[must_use]
    pub fn again(timeouts: &Timeouts, was_silent: bool) -> Self {
        if was_silent {
            Self { first_limit: share(timeouts, SILENT_AGAIN_PERCENT), ..Self::first(timeouts) }
        } else {
            Self { after: PAUSE, ..Self::first(timeouts) }
        }
    }
}

/// A share of the fetch timeout. A timeout below the default does not make probes stricter.
fn share(timeouts: &Timeouts, percent: u32) -> Duration {
    Duration::from_millis(timeouts.fetch_ms.max(Timeouts::default().fetch_ms)) * percent / 100
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_that_was_silent_is_asked_again_at_once_and_has_less_time() {
        let timeouts = Timeouts::default();
        let (first, again) = (LeaderProbe::first(&timeouts), LeaderProbe::again(&timeouts, true));
        assert!(again.after.is_zero() && again.first_limit < first.first_limit);
        assert_eq!(again.limit, first.limit, "it answers again");
    }

    #[test]
    fn a_broken_connection_is_no_reason_to_hurry() {
        let timeouts = Timeouts::default();
        let again = LeaderProbe::again(&timeouts, false);
        assert!(!again.after.is_zero());
        assert_eq!(LeaderProbe { after: Duration::ZERO, ..again }, LeaderProbe::first(&timeouts));
    }

    #[test]
    fn the_limits_grow_with_the_fetch_timeout() {
        let limits_ms = |fetch_ms| {
            let probe = LeaderProbe::again(&Timeouts { fetch_ms, ..Timeouts::default() }, true);
            (probe.first_limit.as_millis(), probe.limit.as_millis())
        };
        assert_eq!(limits_ms(2_000), (300, 900));
        assert_eq!(limits_ms(20_000), (3_000, 9_000));
    }
}
