//! The `Warning` condition, for resources that work but may grant unintended access. No I/O.

use barnabas_crds::condition::WARNING;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

use crate::reason::Reason;

/// One cause of the `Warning` condition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Warning {
    /// The reason of the condition.
    pub reason: Reason,
    /// The cause and the next step.
    pub message: String,
}

impl Warning {
    /// Returns the causes that [`warn`] has merged into these conditions.
    pub(crate) fn all_in(conditions: &[Condition]) -> Vec<Self> {
        let Some(merged) = conditions.iter().find(|it| it.type_ == WARNING) else {
            return Vec::new();
        };
        let mut all: Vec<Self> = Vec::new();
        for part in format!("{}: {}", merged.reason, merged.message).split(". ") {
            let start = part.split_once(": ").and_then(|(name, message)| {
                Some(Self { reason: Reason::named(name)?, message: message.to_owned() })
            });
            if let Some(start) = start {
                all.push(start);
            } else if let Some(last) = all.last_mut() {
                last.message = format!("{}. {part}", last.message);
            }
        }
        all
    }
}

/// Adds warnings to the conditions of a new status. A status has one condition of each type, so the
/// first warning gives the reason and the others are appended to its message.
pub(crate) fn warn(
    conditions: &mut Vec<Condition>,
    warnings: &[Warning],
    before: &[Condition],
    now: Timestamp,
) {
    let since = before.iter().find(|old| old.type_ == WARNING);
    let since = since.map_or(Time(now), |old| old.last_transition_time.clone());
    let observed_generation = conditions.first().and_then(|ready| ready.observed_generation);
    for Warning { reason, message } in warnings {
        if let Some(first) = conditions.iter_mut().find(|it| it.type_ == WARNING) {
            first.message = format!("{}. {reason}: {message}", first.message);
        } else {
            conditions.push(Condition {
                type_: WARNING.to_owned(),
                status: "True".to_owned(),
                reason: reason.to_string(),
                message: message.clone(),
                observed_generation,
                last_transition_time: since.clone(),
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_merged_warnings() {
        let warnings = [(Reason::NearLimit, "a: b. Other: c."), (Reason::AclsRemain, "d. e")]
            .map(|(reason, message)| Warning { reason, message: message.to_owned() });
        let mut conditions = Vec::new();
        assert!(Warning::all_in(&conditions).is_empty());
        warn(&mut conditions, &warnings, &[], Timestamp::UNIX_EPOCH);
        assert_eq!(Warning::all_in(&conditions), warnings);
    }

    #[test]
    fn merges_warnings_and_keeps_transition_time() {
        let warnings = [(Reason::NearLimit, "a"), (Reason::AclsRemain, "b")]
            .map(|(reason, message)| Warning { reason, message: message.to_owned() });
        let (mut first, mut second) = (Vec::new(), Vec::new());
        warn(&mut first, &warnings, &[], Timestamp::UNIX_EPOCH);
        warn(&mut second, &warnings, &first, Timestamp::from_second(60).unwrap());
        assert_eq!(first, second);
        assert_eq!(first.len(), 1);
        assert_eq!(
            (first[0].reason.as_str(), first[0].message.as_str()),
            ("NearLimit", "a. AclsRemain: b")
        );
    }
}
