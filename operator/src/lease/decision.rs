//! Who may hold a lease: pure.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta};
use tokio::time::Instant;

/// What to do about a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Somebody else holds it.
    Wait,
    /// There is none.
    Create,
    /// It is this process's, was given up, or has run out.
    Replace,
}

/// A lease as this process saw it last. The time that is written in it is that of another clock,
/// which may be wrong: what counts is for how long nobody has renewed it by this one.
#[derive(Debug, Default)]
pub(super) struct Sight {
    last: Option<(Option<LeaseSpec>, Instant)>,
}

impl Sight {
    /// How long the lease has been as it was found at `now`.
    pub(super) fn unchanged(&mut self, found: Option<&Lease>, now: Instant) -> Duration {
        let spec = found.and_then(|lease| lease.spec.clone());
        match &self.last {
            Some((last, since)) if *last == spec => now.duration_since(*since),
            _ => {
                self.last = Some((spec, now));
                Duration::ZERO
            }
        }
    }
}

/// What `identity` may do with a lease that has been as it was found for so long.
pub(super) fn decide(found: Option<&Lease>, identity: &str, unchanged: Duration) -> Step {
    let Some(spec) = found.map(|lease| lease.spec.clone().unwrap_or_default()) else {
        return Step::Create;
    };
    let holder = spec.holder_identity.unwrap_or_default();
    let seconds = u64::try_from(spec.lease_duration_seconds.unwrap_or_default());
    let holds = Duration::from_secs(seconds.unwrap_or_default());
    if holder.is_empty() || holder == identity || unchanged >= holds {
        Step::Replace
    } else {
        Step::Wait
    }
}

/// The lease held by `identity` from now on. It keeps the version that was read, so that of two
/// processes that take it at once, one is refused.
pub(super) fn renewed(
    found: Option<Lease>,
    name: &str,
    identity: &str,
    seconds: i32,
    now: Timestamp,
) -> Lease {
    let mut lease = found.unwrap_or_else(|| Lease {
        metadata: ObjectMeta { name: Some(name.to_owned()), ..ObjectMeta::default() },
        spec: None,
    });
    let before = lease.spec.take().unwrap_or_default();
    let kept = before.holder_identity.as_deref() == Some(identity);
    let changes = before.lease_transitions.unwrap_or_default();
    lease.spec = Some(LeaseSpec {
        holder_identity: Some(identity.to_owned()),
        lease_duration_seconds: Some(seconds),
        acquire_time: if kept { before.acquire_time } else { Some(MicroTime(now)) },
        renew_time: Some(MicroTime(now)),
        lease_transitions: Some(if kept { changes } else { changes.saturating_add(1) }),
        ..LeaseSpec::default()
    });
    lease
}

/// The lease without a holder, if `identity` holds it.
pub(super) fn released(mut lease: Lease, identity: &str) -> Option<Lease> {
    let spec = lease.spec.as_mut()?;
    if spec.holder_identity.as_deref() != Some(identity) {
        return None;
    }
    spec.holder_identity = None;
    Some(lease)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn a_lease_is_taken_when_nobody_holds_it() {
        assert_eq!(decide(None, "a", Duration::ZERO), Step::Create);
        let held = renewed(None, "lease", "a", 15, at(0));
        assert_eq!(decide(Some(&held), "a", Duration::ZERO), Step::Replace);
        assert_eq!(decide(Some(&held), "b", Duration::ZERO), Step::Wait);
        let free = released(held, "a").unwrap();
        assert_eq!(decide(Some(&free), "b", Duration::ZERO), Step::Replace);
    }

    #[test]
    fn a_lease_runs_out_when_this_process_has_seen_no_renewal() {
        let begun = Instant::now();
        let mut sight = Sight::default();
        let mut step = |held: &Lease, second: u64| {
            let unchanged = sight.unchanged(Some(held), begun + Duration::from_secs(second));
            decide(Some(held), "b", unchanged)
        };
        // The holder's clock is an hour behind, or ahead.
        for (renewal, seen) in [(-3_600, 0), (3_600, 100)] {
            let held = renewed(None, "lease", "a", 15, at(renewal));
            assert_eq!(step(&held, seen), Step::Wait);
            assert_eq!(step(&held, seen + 14), Step::Wait);
            let again = renewed(Some(held), "lease", "a", 15, at(renewal + 14));
            assert_eq!(step(&again, seen + 15), Step::Wait);
            assert_eq!(step(&again, seen + 29), Step::Wait);
            assert_eq!(step(&again, seen + 30), Step::Replace);
        }
    }

    #[test]
    fn changes_of_the_holder_are_counted() {
        let mut first = renewed(None, "lease", "a", 15, at(0));
        first.metadata.resource_version = Some("7".to_owned());
        let kept = renewed(Some(first.clone()), "lease", "a", 15, at(5)).spec.unwrap();
        assert_eq!((kept.lease_transitions, kept.acquire_time), (Some(1), Some(MicroTime(at(0)))));
        let taken = renewed(Some(first), "lease", "b", 15, at(20));
        assert_eq!(taken.metadata.resource_version.as_deref(), Some("7"));
        assert_eq!(taken.spec.unwrap().lease_transitions, Some(2));
    }

    #[test]
    fn only_the_holder_releases() {
        assert_eq!(released(renewed(None, "lease", "a", 15, at(0)), "b"), None);
    }
}
