//! The timings of leader election.

use std::time::Duration;

use clap::{Args, value_parser};

const SECONDS: std::ops::RangeInclusive<i64> = 1..=3600;

/// How long a lease lasts, and how its holder renews it.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct LeaseTimings {
    /// Seconds after its last renewal until another operator may take the lease.
    #[arg(long = "lease-duration-seconds", env = "BARNABAS_LEASE_DURATION_SECONDS")]
    #[arg(default_value_t = Self::DEFAULT.duration)]
    #[arg(value_parser = value_parser!(u16).range(SECONDS))]
    duration: u16,
    /// Seconds after its last renewal until the leader steps down.
    #[arg(long = "lease-renew-deadline-seconds", env = "BARNABAS_LEASE_RENEW_DEADLINE_SECONDS")]
    #[arg(default_value_t = Self::DEFAULT.deadline)]
    #[arg(value_parser = value_parser!(u16).range(SECONDS))]
    deadline: u16,
    /// Seconds between renewals of the lease.
    #[arg(long = "lease-renew-interval-seconds", env = "BARNABAS_LEASE_RENEW_INTERVAL_SECONDS")]
    #[arg(default_value_t = Self::DEFAULT.interval)]
    #[arg(value_parser = value_parser!(u16).range(SECONDS))]
    interval: u16,
}

/// Timings that contradict each other.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TimingsError {
    /// The leader would still act after the lease has expired.
    #[error(
        "the lease's renew deadline ({deadline} s) must be less than its duration ({duration} s), \
         or two operators could act at once: raise lease.durationSeconds \
         (BARNABAS_LEASE_DURATION_SECONDS)"
    )]
    LateDeadline { deadline: u16, duration: u16 },
    /// A renewal would have too little time.
    #[error(
        "the lease's renew interval ({interval} s) must be at most half of its renew deadline \
         ({deadline} s): lower lease.renewIntervalSeconds (BARNABAS_LEASE_RENEW_INTERVAL_SECONDS)"
    )]
    LongInterval { interval: u16, deadline: u16 },
}

impl LeaseTimings {
    pub(crate) const DEFAULT: Self = Self { duration: 15, deadline: 12, interval: 2 };

    /// Returns the timings if they are consistent.
    ///
    /// # Errors
    ///
    /// See [`TimingsError`].
    pub(crate) fn validated(self) -> Result<Self, TimingsError> {
        let Self { duration, deadline, interval } = self;
        if deadline >= duration {
            Err(TimingsError::LateDeadline { deadline, duration })
        } else if interval > deadline / 2 {
            Err(TimingsError::LongInterval { interval, deadline })
        } else {
            Ok(self)
        }
    }

    pub(super) fn duration_seconds(self) -> i32 {
        self.duration.into()
    }

    pub(super) fn renew_deadline(self) -> Duration {
        Duration::from_secs(self.deadline.into())
    }

    pub(super) fn renew_interval(self) -> Duration {
        Duration::from_secs(self.interval.into())
    }

    /// Timeout of a single attempt. On a throttled CPU, its requests queue behind the controllers'
    /// work. A second attempt still fits before the deadline, in case the connection is dead.
    pub(super) fn attempt_timeout(self) -> Duration {
        self.renew_deadline().saturating_sub(self.renew_interval()) * 7 / 10
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_contradictory_timings() {
        let error = |duration, deadline, interval| {
            LeaseTimings { duration, deadline, interval }.validated().err()
        };
        assert_eq!(LeaseTimings::DEFAULT.validated().err(), None);
        assert_eq!(error(3, 2, 1), None);
        assert_eq!(
            error(12, 12, 2),
            Some(TimingsError::LateDeadline { deadline: 12, duration: 12 })
        );
        assert_eq!(
            error(15, 13, 7),
            Some(TimingsError::LongInterval { interval: 7, deadline: 13 })
        );
    }
}
