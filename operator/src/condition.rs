//! Status conditions, following the kstatus conventions.

use std::time::Duration;

use barnabas_crds::condition::{READY, RECONCILING, STALLED};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

use crate::reason::Reason;

/// Maximum length of a condition message, in bytes. Quoted pod output is truncated.
const MESSAGE_MAX: usize = 1024;
/// How long `Ready` keeps its last value while the resource cannot be observed.
pub(crate) const UNOBSERVED_MAX: Duration = Duration::from_secs(60);

/// How long a missing reference is `Reconciling` before it is `Stalled`.
const REFERENCE_GRACE: SignedDuration = SignedDuration::from_mins(5);
/// Reasons for a reference to an object that may be applied later.
const MISSING_REFERENCE: [Reason; 6] = [
    Reason::CertificateUnusable,
    Reason::ClusterNotFound,
    Reason::ConnectNotFound,
    Reason::ConnectNotGranted,
    Reason::NotGranted,
    Reason::SecretNotFound,
];

/// The state of a resource, from which its conditions are derived.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Health {
    /// Status and reason of the `Ready` condition.
    pub ready: (bool, Reason),
    /// Human-readable description.
    pub message: String,
    /// Reason of the `Reconciling` condition, if set.
    pub reconciling: Option<Reason>,
    /// Reason of the `Stalled` condition, if set.
    pub stalled: Option<Reason>,
    /// How long readiness has been unobservable. `Ready` keeps its last value and becomes `Unknown`
    /// after [`UNOBSERVED_MAX`].
    pub unobserved: Option<Duration>,
}

impl Health {
    /// The resource matches its spec.
    pub(crate) fn ready(reason: Reason, message: impl Into<String>) -> Self {
        Self {
            ready: (true, reason),
            message: message.into(),
            reconciling: None,
            stalled: None,
            unobserved: None,
        }
    }

    /// The operator is making progress or waiting for a transient state to clear.
    pub(crate) fn reconciling(reason: Reason, message: impl Into<String>) -> Self {
        Self {
            ready: (false, reason),
            message: message.into(),
            reconciling: Some(reason),
            stalled: None,
            unobserved: None,
        }
    }

    /// User action is required.
    pub(crate) fn stalled(reason: Reason, message: impl Into<String>) -> Self {
        Self {
            ready: (false, Reason::Stalled),
            message: message.into(),
            reconciling: None,
            stalled: Some(reason),
            unobserved: None,
        }
    }

    /// Keeps the previous readiness, if any, of a resource that was not observed.
    #[must_use]
    pub(crate) fn last_known() -> Self {
        Self::reconciling(Reason::LastKnown, "").unobserved_for(Duration::ZERO)
    }

    /// Marks readiness as unobservable for the given duration.
    #[must_use]
    pub(crate) fn unobserved_for(self, duration: Duration) -> Self {
        Self { unobserved: Some(duration), ..self }
    }

    /// Reports `failure`. A ready resource stays ready, because clients are unaffected.
    #[must_use]
    pub(crate) fn with_failure(self, failure: Self) -> Self {
        let ready = if self.ready.0 { self.ready } else { (false, failure.ready.1) };
        Self { ready, unobserved: self.unobserved, ..failure }
    }

    /// Like [`Self::with_failure`], but only adds the message if the resource is already
    /// reconciling or stalled.
    #[must_use]
    pub(crate) fn or_failure(mut self, failure: Self) -> Self {
        if self.reconciling.is_none() && self.stalled.is_none() {
            return self.with_failure(failure);
        }
        self.message = format!("{}; {}", self.message, failure.message);
        self
    }

    /// Sets `Stalled`, unless the resource is already reconciling or stalled.
    #[must_use]
    pub(crate) fn or_stalled(mut self, reason: Reason, message: String) -> Self {
        if self.reconciling.is_none() && self.stalled.is_none() {
            self.stalled = Some(reason);
            self.message = message;
        }
        self
    }

    /// Sets `Reconciling`, unless the resource is already reconciling or stalled.
    #[must_use]
    pub(crate) fn or_reconciling(mut self, reason: Reason, message: String) -> Self {
        if self.reconciling.is_none() && self.stalled.is_none() {
            self.reconciling = Some(reason);
            self.message = message;
        }
        self
    }

    /// Reports a stall for a [`MISSING_REFERENCE`] as `Reconciling` during [`REFERENCE_GRACE`], so
    /// that resources can be applied in any order. A revoked grant stalls at once.
    #[must_use]
    pub(crate) fn with_grace(&self, before: &[Condition], now: Timestamp) -> Self {
        let is_over = |reason: Reason| {
            before.iter().any(|old| match old.type_.as_str() {
                READY => {
                    old.status == "True"
                        && matches!(reason, Reason::NotGranted | Reason::ConnectNotGranted)
                }
                RECONCILING => {
                    old.reason == reason
                        && now.duration_since(old.last_transition_time.0) >= REFERENCE_GRACE
                }
                STALLED => old.reason == reason,
                _ => false,
            })
        };
        let missing = self.stalled.filter(|reason| MISSING_REFERENCE.contains(reason));
        let Some(reason) = missing.filter(|reason| !is_over(*reason)) else { return self.clone() };
        let ready = if self.ready.1 == Reason::Stalled { (false, reason) } else { self.ready };
        Self { ready, reconciling: Some(reason), stalled: None, ..self.clone() }
    }

    /// Builds the conditions. `lastTransitionTime` is preserved while a condition's status is
    /// unchanged. The start of a grace period also counts as a transition.
    #[must_use]
    pub(crate) fn conditions(
        &self,
        before: &[Condition],
        generation: Option<i64>,
        now: Timestamp,
    ) -> Vec<Condition> {
        let condition = |type_: &str, status: &str, reason: Reason| {
            let is_grace = type_ == RECONCILING && MISSING_REFERENCE.contains(&reason);
            let since = before
                .iter()
                .find(|old| old.type_ == type_ && old.status == status)
                .filter(|old| !is_grace || old.reason == reason)
                .map_or(Time(now), |old| old.last_transition_time.clone());
            Condition {
                type_: type_.to_owned(),
                status: status.to_owned(),
                reason: reason.to_string(),
                message: truncate(&self.message),
                observed_generation: generation,
                last_transition_time: since,
            }
        };
        let (ready, reason) = self.readiness(before);
        let mut conditions = vec![condition(READY, ready, reason)];
        conditions.extend(self.reconciling.map(|reason| condition(RECONCILING, "True", reason)));
        conditions.extend(self.stalled.map(|reason| condition(STALLED, "True", reason)));
        conditions
    }

    /// Status and reason of `Ready`.
    fn readiness<'a>(&self, before: &'a [Condition]) -> (&'a str, Reason) {
        let is_reported =
            |old: &&Condition| old.type_ == READY && old.reason != Reason::NotReconciled;
        match (self.unobserved, before.iter().find(is_reported)) {
            (Some(duration), _) if duration >= UNOBSERVED_MAX => ("Unknown", Reason::Unreachable),
            (Some(_), Some(last)) => (&last.status, Reason::LastKnown),
            _ => (if self.ready.0 { "True" } else { "False" }, self.ready.1),
        }
    }
}

/// Clears the transition times so that conditions can be compared.
#[must_use]
pub(crate) fn without_transition_times(conditions: &[Condition]) -> Vec<Condition> {
    let timeless = |condition: &Condition| Condition {
        last_transition_time: Time(Timestamp::UNIX_EPOCH),
        ..condition.clone()
    };
    conditions.iter().map(timeless).collect()
}

/// Limits a message to the length of a condition.
pub(crate) fn truncate(message: &str) -> String {
    let mut end = message.len().min(MESSAGE_MAX);
    while !message.is_char_boundary(end) {
        end -= 1;
    }
    message[..end].to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn keeps_transition_time_while_status_is_unchanged() {
        let first = Health::reconciling(Reason::Starting, "one").conditions(&[], Some(1), at(10));
        let second =
            Health::reconciling(Reason::Starting, "two").conditions(&first, Some(2), at(20));
        assert_eq!(second[0].last_transition_time, Time(at(10)));
        assert_eq!((second[0].message.as_str(), second[0].observed_generation), ("two", Some(2)));
        let third = Health::ready(Reason::InSync, "").conditions(&second, Some(2), at(30));
        assert_eq!(third[0].last_transition_time, Time(at(30)));
    }

    #[test]
    fn unobservable_readiness_is_kept_then_becomes_unknown() {
        let unreachable = |second: u64| {
            Health::reconciling(Reason::Unreachable, "no response")
                .unobserved_for(Duration::from_secs(second))
        };
        let ready = |health: &Health, before: &[Condition]| {
            let conditions = health.conditions(before, Some(1), at(0));
            (conditions[0].status.clone(), conditions)
        };
        for (before, last) in [
            (Health::ready(Reason::BrokersReady, ""), "True"),
            (Health::reconciling(Reason::PartitionsOffline, ""), "False"),
        ] {
            let (_, before) = ready(&before, &[]);
            let (status, now) = ready(&unreachable(0), &before);
            assert_eq!(status, last);
            assert_eq!(now[1].reason, "Unreachable");
            assert_eq!(ready(&unreachable(59), &now).0, last);
            let (status, later) = ready(&unreachable(60), &now);
            assert_eq!(status, "Unknown");
            // A new operator process restarts the timer.
            assert_eq!(ready(&unreachable(0), &later).0, "Unknown");
            assert_eq!(
                ready(&unreachable(0).with_failure(Health::stalled(Reason::Refused, "")), &before)
                    .0,
                last
            );
        }
        // The resource has never been observed.
        assert_eq!(ready(&unreachable(0), &[]).0, "False");
    }

    #[test]
    fn abnormal_conditions_are_present_only_while_true() {
        let types = |health: Health| -> Vec<String> {
            health.conditions(&[], None, at(0)).into_iter().map(|c| c.type_).collect()
        };
        assert_eq!(types(Health::ready(Reason::InSync, "")), ["Ready"]);
        assert_eq!(types(Health::reconciling(Reason::Starting, "")), ["Ready", "Reconciling"]);
        assert_eq!(types(Health::stalled(Reason::Refused, "")), ["Ready", "Stalled"]);
    }

    #[test]
    fn failed_step_keeps_resource_ready() {
        let rejected = || Health::stalled(Reason::Refused, "no");
        let available =
            Health::ready(Reason::BrokersReady, "all brokers serve").with_failure(rejected());
        assert_eq!(available, Health { ready: (true, Reason::BrokersReady), ..rejected() });
        let offline = || Health::reconciling(Reason::PartitionsOffline, "no leader");
        assert_eq!(offline().with_failure(rejected()), rejected());
        let retrying = || Health::reconciling(Reason::TryingAgain, "no; retrying");
        assert_eq!(offline().with_failure(retrying()), retrying());
    }

    #[test]
    fn truncates_long_message_at_char_boundary() {
        let conditions =
            Health::ready(Reason::InSync, "ä".repeat(2000)).conditions(&[], None, at(0));
        assert_eq!(conditions[0].message.len(), MESSAGE_MAX);
    }

    #[test]
    fn missing_reference_stalls_after_grace_period() {
        let missing = Health::stalled(Reason::SecretNotFound, "");
        let mut last = Health::reconciling(Reason::Starting, "").conditions(&[], None, at(0));
        for (second, type_) in
            [(900, RECONCILING), (1199, RECONCILING), (1200, STALLED), (1201, STALLED)]
        {
            last = missing.with_grace(&last, at(second)).conditions(&last, None, at(second));
            assert_eq!((&*last[1].type_, &*last[1].reason), (type_, "SecretNotFound"));
        }
    }

    #[test]
    fn revoked_grant_and_other_reasons_stall_at_once() {
        let ready = Health::ready(Reason::InSync, "").conditions(&[], None, at(0));
        for health in
            [Reason::NotGranted, Reason::Refused].map(|reason| Health::stalled(reason, ""))
        {
            assert_eq!(health.with_grace(&ready, at(1)), health);
        }
    }
}
