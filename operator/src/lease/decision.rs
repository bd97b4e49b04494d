//! Lease acquisition rules. No I/O.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta};
use tokio::time::Instant;

/// The action to take on a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LeaseAction {
    /// Another process holds the lease.
    Wait,
    /// The lease does not exist.
    Create,
    /// The lease is held by this process, released or expired.
    Replace,
}

/// The last observed lease. Expiry is measured on the local clock, because the holder's clock may
/// be skewed.
#[derive(Debug, Default)]
pub(super) struct ObservedLease {
    last: Option<(Option<LeaseSpec>, Instant)>,
}

impl ObservedLease {
    /// How long the lease has been unchanged at `now`.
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

/// Chooses the action of `identity` on a lease that has not changed for `unchanged`.
pub(super) fn decide(found: Option<&Lease>, identity: &str, unchanged: Duration) -> LeaseAction {
    let Some(spec) = found.map(|lease| lease.spec.clone().unwrap_or_default()) else {
        return LeaseAction::Create;
    };
    let holder = spec.holder_identity.unwrap_or_default();
    let seconds = u64::try_from(spec.lease_duration_seconds.unwrap_or_default());
    let lease_duration = Duration::from_secs(seconds.unwrap_or_default());
    if holder.is_empty() || holder == identity || unchanged >= lease_duration {
        LeaseAction::Replace
    } else {
        LeaseAction::Wait
    }
}

/// The lease with `identity` as its holder. Keeps the resource version, so that only one of two
/// concurrent updates succeeds.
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
    let same_holder = before.holder_identity.as_deref() == Some(identity);
    let changes = before.lease_transitions.unwrap_or_default();
    lease.spec = Some(LeaseSpec {
        holder_identity: Some(identity.to_owned()),
        lease_duration_seconds: Some(seconds),
        acquire_time: if same_holder { before.acquire_time } else { Some(MicroTime(now)) },
        renew_time: Some(MicroTime(now)),
        lease_transitions: Some(if same_holder { changes } else { changes.saturating_add(1) }),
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
    fn acquires_free_lease() {
        assert_eq!(decide(None, "a", Duration::ZERO), LeaseAction::Create);
        let held = renewed(None, "lease", "a", 15, at(0));
        assert_eq!(decide(Some(&held), "a", Duration::ZERO), LeaseAction::Replace);
        assert_eq!(decide(Some(&held), "b", Duration::ZERO), LeaseAction::Wait);
        let free = released(held, "a").unwrap();
        assert_eq!(decide(Some(&free), "b", Duration::ZERO), LeaseAction::Replace);
    }

    #[test]
    fn lease_expires_by_local_clock() {
        let start = Instant::now();
        let mut observed = ObservedLease::default();
        let mut step = |held: &Lease, second: u64| {
            let unchanged = observed.unchanged(Some(held), start + Duration::from_secs(second));
            decide(Some(held), "b", unchanged)
        };
        // The holder's clock is an hour behind, or ahead.
        for (renewal, seen) in [(-3_600, 0), (3_600, 100)] {
            let held = renewed(None, "lease", "a", 15, at(renewal));
            assert_eq!(step(&held, seen), LeaseAction::Wait);
            assert_eq!(step(&held, seen + 14), LeaseAction::Wait);
            let extended = renewed(Some(held), "lease", "a", 15, at(renewal + 14));
            assert_eq!(step(&extended, seen + 15), LeaseAction::Wait);
            assert_eq!(step(&extended, seen + 29), LeaseAction::Wait);
            assert_eq!(step(&extended, seen + 30), LeaseAction::Replace);
        }
    }

    #[test]
    fn counts_lease_transitions() {
        let mut first = renewed(None, "lease", "a", 15, at(0));
        first.metadata.resource_version = Some("7".to_owned());
        let same_holder = renewed(Some(first.clone()), "lease", "a", 15, at(5)).spec.unwrap();
        assert_eq!(
            (same_holder.lease_transitions, same_holder.acquire_time),
            (Some(1), Some(MicroTime(at(0))))
        );
        let taken = renewed(Some(first), "lease", "b", 15, at(20));
        assert_eq!(taken.metadata.resource_version.as_deref(), Some("7"));
        assert_eq!(taken.spec.unwrap().lease_transitions, Some(2));
    }

    #[test]
    fn only_the_holder_releases() {
        assert_eq!(released(renewed(None, "lease", "a", 15, at(0)), "b"), None);
    }
}
