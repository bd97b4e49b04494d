//! Reports the KafkaUsers that have moved to another cluster and keep their access. No I/O.

use barnabas_crds::condition::WARNING;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use crate::connections::MovedUsers;
use crate::reason::Reason;
use crate::tenant::{Warning, warn};

/// Maximum number of resources named in the message.
const LISTED_MAX: usize = 5;

/// Adds the last cause to the `Warning` condition, replacing one that was carried over.
pub(super) fn report(
    conditions: &mut Vec<Condition>,
    users: &MovedUsers,
    before: &[Condition],
    now: Timestamp,
) {
    let mut warnings = Warning::all_in(conditions);
    let count = warnings.len();
    warnings.retain(|it| it.reason != Reason::MovedUsers);
    if users.is_empty() && warnings.len() == count {
        return;
    }
    warnings.extend(warning(users));
    conditions.retain(|it| it.type_ != WARNING);
    warn(conditions, &warnings, before, now);
}

fn warning(users: &MovedUsers) -> Option<Warning> {
    let mut names: Vec<&str> = users.values().map(String::as_str).collect();
    names.sort_unstable();
    names.truncate(LISTED_MAX);
    let message = format!(
        "KafkaUsers have moved to another cluster and keep their access to this one ({} in all): \
         {}. The Warning condition of each says how to end it",
        users.len(),
        names.join(", ")
    );
    (!users.is_empty()).then_some(Warning { reason: Reason::MovedUsers, message })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_users_once_and_only_while_they_have_access() {
        let users = MovedUsers::from([("1".to_owned(), "shop/app".to_owned())]);
        let now = Timestamp::UNIX_EPOCH;
        let other = Warning { reason: Reason::NearLimit, message: "a".to_owned() };
        for others in [Vec::new(), vec![other]] {
            let mut before = Vec::new();
            warn(&mut before, &others, &[], now);
            let mut conditions = before.clone();
            report(&mut conditions, &users, &before, now);
            report(&mut conditions, &users, &before, now);
            assert_eq!(conditions[0].message.matches("shop/app").count(), 1);
            report(&mut conditions, &MovedUsers::new(), &before, now);
            assert_eq!(conditions, before);
        }
    }
}
