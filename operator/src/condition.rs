//! The conditions of a resource: how it stands, as kstatus reads it.

use std::time::Duration;

use barnabas_crds::condition::{NOT_RECONCILED, READY, RECONCILING, STALLED};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

/// Longest message of a condition, in bytes: quotes from pods are cut.
const MESSAGE_MAX: usize = 1024;
/// How long `Ready` keeps its last value while nobody can see how the resource is.
pub(crate) const UNSEEN_MAX: Duration = Duration::from_secs(60);

/// The reason of `Ready` while it keeps its last value.
const LAST_KNOWN: &str = "LastKnown";

/// How a resource stands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Health {
    /// Whether it does what its spec says, with the reason for programs.
    pub ready: (bool, &'static str),
    /// How it stands, in words.
    pub message: String,
    /// What the operator is working on, if anything.
    pub reconciling: Option<&'static str>,
    /// Why the operator cannot go on, if it cannot.
    pub stalled: Option<String>,
    /// For how long nobody has answered what `ready` is about, if so. What cannot be seen is not
    /// broken: the condition stays as it was, and becomes `Unknown` after [`UNSEEN_MAX`].
    pub unseen: Option<Duration>,
}

impl Health {
    /// Everything is as the spec says.
    pub(crate) fn ready(reason: &'static str, message: impl Into<String>) -> Self {
        Self {
            ready: (true, reason),
            message: message.into(),
            reconciling: None,
            stalled: None,
            unseen: None,
        }
    }

    /// The operator works towards the spec, or waits for something that will come.
    pub(crate) fn reconciling(reason: &'static str, message: impl Into<String>) -> Self {
        Self {
            ready: (false, reason),
            message: message.into(),
            reconciling: Some(reason),
            stalled: None,
            unseen: None,
        }
    }

    /// Somebody has to change something.
    pub(crate) fn stalled(reason: impl Into<String>, message: impl Into<String>) -> Self {
        Self {
            ready: (false, "Stalled"),
            message: message.into(),
            reconciling: None,
            stalled: Some(reason.into()),
            unseen: None,
        }
    }

    /// How a resource stands that was not looked at: as it was, if it ever was.
    #[must_use]
    pub(crate) fn last_known() -> Self {
        Self::reconciling(LAST_KNOWN, "").unseen_for(Duration::ZERO)
    }

    /// The same, but nobody has answered for so long whether it is ready.
    #[must_use]
    pub(crate) fn unseen_for(self, lasting: Duration) -> Self {
        Self { unseen: Some(lasting), ..self }
    }

    /// The same, but the operator cannot do what it would, as `halted` says. That alone changes
    /// nothing for clients.
    #[must_use]
    pub(crate) fn but_halted(self, halted: Self) -> Self {
        let ready = if self.ready.0 { self.ready } else { (false, halted.ready.1) };
        Self { ready, unseen: self.unseen, ..halted }
    }

    /// The same, with one thing that somebody has to change before it can be done. What is being
    /// worked on meanwhile goes first.
    #[must_use]
    pub(crate) fn but_stalled(mut self, reason: &str, message: String) -> Self {
        if self.reconciling.is_none() && self.stalled.is_none() {
            self.stalled = Some(reason.to_owned());
            self.message = message;
        }
        self
    }

    /// The same, with something that will come by itself, unless it is reconciling or stalled.
    #[must_use]
    pub(crate) fn but_reconciling(mut self, reason: &'static str, message: String) -> Self {
        if self.reconciling.is_none() && self.stalled.is_none() {
            self.reconciling = Some(reason);
            self.message = message;
        }
        self
    }

    /// The conditions that say so. A condition keeps the time of its last transition as long as
    /// its status stays.
    #[must_use]
    pub(crate) fn conditions(
        &self,
        before: &[Condition],
        generation: Option<i64>,
        now: Timestamp,
    ) -> Vec<Condition> {
        let condition = |type_: &str, status: &str, reason: &str| {
            let since = before
                .iter()
                .find(|old| old.type_ == type_ && old.status == status)
                .map_or(Time(now), |old| old.last_transition_time.clone());
            Condition {
                type_: type_.to_owned(),
                status: status.to_owned(),
                reason: reason.to_owned(),
                message: cut(&self.message),
                observed_generation: generation,
                last_transition_time: since,
            }
        };
        let (ready, reason) = self.readiness(before);
        let mut conditions = vec![condition(READY, ready, reason)];
        conditions.extend(self.reconciling.map(|reason| condition(RECONCILING, "True", reason)));
        conditions.extend(self.stalled.as_ref().map(|reason| condition(STALLED, "True", reason)));
        conditions
    }

    /// Status and reason of `Ready`.
    fn readiness<'a>(&'a self, before: &'a [Condition]) -> (&'a str, &'a str) {
        let seen = |old: &&Condition| old.type_ == READY && old.reason != NOT_RECONCILED;
        match (self.unseen, before.iter().find(seen)) {
            (Some(lasting), _) if lasting >= UNSEEN_MAX => ("Unknown", "Unreachable"),
            (Some(_), Some(last)) => (&last.status, LAST_KNOWN),
            _ => (if self.ready.0 { "True" } else { "False" }, self.ready.1),
        }
    }
}

/// The same conditions without the times at which they began: two resources stand alike if these
/// are equal.
#[must_use]
pub(crate) fn timeless(conditions: &[Condition]) -> Vec<Condition> {
    let timeless = |condition: &Condition| Condition {
        last_transition_time: Time(Timestamp::UNIX_EPOCH),
        ..condition.clone()
    };
    conditions.iter().map(timeless).collect()
}

fn cut(message: &str) -> String {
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
    fn a_condition_keeps_its_time_while_its_status_stays() {
        let first = Health::reconciling("Starting", "one").conditions(&[], Some(1), at(10));
        let second = Health::reconciling("Starting", "two").conditions(&first, Some(2), at(20));
        assert_eq!(second[0].last_transition_time, Time(at(10)));
        assert_eq!((second[0].message.as_str(), second[0].observed_generation), ("two", Some(2)));
        let third = Health::ready("Ready", "").conditions(&second, Some(2), at(30));
        assert_eq!(third[0].last_transition_time, Time(at(30)));
    }

    #[test]
    fn what_cannot_be_seen_stays_as_it_was_for_a_while_and_is_unknown_then() {
        let unseen = |second: u64| {
            Health::reconciling("Unreachable", "no answer").unseen_for(Duration::from_secs(second))
        };
        let ready = |health: &Health, before: &[Condition]| {
            let conditions = health.conditions(before, Some(1), at(0));
            (conditions[0].status.clone(), conditions)
        };
        for (before, last) in [
            (Health::ready("BrokersReady", ""), "True"),
            (Health::reconciling("PartitionsOffline", ""), "False"),
        ] {
            let (_, before) = ready(&before, &[]);
            let (status, now) = ready(&unseen(0), &before);
            assert_eq!(status, last);
            assert_eq!(now[1].reason, "Unreachable");
            assert_eq!(ready(&unseen(59), &now).0, last);
            let (status, later) = ready(&unseen(60), &now);
            assert_eq!(status, "Unknown");
            // Another operator begins to count.
            assert_eq!(ready(&unseen(0), &later).0, "Unknown");
            assert_eq!(ready(&unseen(0).but_halted(Health::stalled("No", "")), &before).0, last);
        }
        // Nobody has ever seen it.
        assert_eq!(ready(&unseen(0), &[]).0, "False");
    }

    #[test]
    fn abnormal_conditions_are_present_only_while_true() {
        let types = |health: Health| -> Vec<String> {
            health.conditions(&[], None, at(0)).into_iter().map(|c| c.type_).collect()
        };
        assert_eq!(types(Health::ready("Ready", "")), ["Ready"]);
        assert_eq!(types(Health::reconciling("Starting", "")), ["Ready", "Reconciling"]);
        assert_eq!(types(Health::stalled("Refused", "")), ["Ready", "Stalled"]);
    }

    #[test]
    fn a_step_that_fails_changes_nothing_for_clients() {
        let refused = || Health::stalled("Refused", "no");
        let serves = Health::ready("BrokersReady", "all brokers serve").but_halted(refused());
        assert_eq!(serves, Health { ready: (true, "BrokersReady"), ..refused() });
        let offline = || Health::reconciling("PartitionsOffline", "no leader");
        assert_eq!(offline().but_halted(refused()), refused());
        let again = || Health::reconciling("TryingAgain", "no; trying again");
        assert_eq!(offline().but_halted(again()), again());
    }

    #[test]
    fn a_long_message_is_cut_between_characters() {
        let conditions = Health::ready("Ready", "ä".repeat(2000)).conditions(&[], None, at(0));
        assert_eq!(conditions[0].message.len(), MESSAGE_MAX);
    }
}
