//! Plans the next step of each user. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::tenant::UserOwner;
use barnabas_security::sasl::ScramMechanism;
use barnabas_wire::ErrorCode;

use super::revocation::Revoked;
use super::step::{UserChange, UserStep, difference};
use super::validate::User;
use super::{groups, ranges};
use crate::kafka::{
    AclEntry, ApiError, ConfigChange, Configs, QuotaChange, Quotas, ResultsByName, UserAcls,
};
use crate::reason::Reason;

/// The state of users in Kafka.
#[derive(Clone, Debug, Default)]
pub(super) struct ObservedUsers {
    /// ACLs by user; `None` if the cluster has no authorizer.
    pub acls: Option<BTreeMap<String, BTreeSet<AclEntry>>>,
    /// The credentials of users, with their iterations.
    pub credentials: BTreeMap<String, BTreeMap<ScramMechanism, i32>>,
    /// Quotas by user.
    pub quotas: BTreeMap<String, Quotas>,
    /// The stored owners of tenants' users; `None` if the broker does not support them.
    pub owners: Option<BTreeMap<String, UserOwner>>,
    /// The configs that are set on their groups.
    pub groups: ResultsByName<Configs>,
    /// Whether ACLs can have CIDR ranges. Queried only if a user has one.
    pub supports_ranges: bool,
    /// What is revoked of each user, according to Kafka and the ledger.
    pub revoked: BTreeMap<String, Revoked>,
}

/// The non-secret properties of a user's desired password.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ExpectedPassword {
    /// The iteration count, which differs per password and so shows whether Kafka has this one.
    pub iterations: i32,
    /// Whether the password came from `passwordFrom`, and so may overwrite an existing user's.
    pub is_chosen: bool,
    /// Whether the password uses the other SCRAM mechanism instead of the spec's.
    pub is_swapped: bool,
    /// The previous password's iteration count, while it is valid.
    pub last: Option<i32>,
}

/// The SCRAM mechanism of the desired password.
#[must_use]
pub(super) fn mechanism(user: &User, password: Option<ExpectedPassword>) -> Option<ScramMechanism> {
    let is_swapped = password.is_some_and(|password| password.is_swapped);
    user.mechanism.map(|mechanism| if is_swapped { other(mechanism) } else { mechanism })
}

/// The other mechanism of SCRAM.
#[must_use]
pub(super) fn other(mechanism: ScramMechanism) -> ScramMechanism {
    match mechanism {
        ScramMechanism::Sha256 => ScramMechanism::Sha512,
        ScramMechanism::Sha512 => ScramMechanism::Sha256,
    }
}

/// The next step of a user. `password` is set for SCRAM users.
#[must_use]
pub(super) fn plan(
    user: &User,
    observed: &ObservedUsers,
    password: Option<ExpectedPassword>,
) -> UserStep {
    let mut change = change(user, observed, password);
    if user.is_leaving {
        // Nothing needs revoking if the user was never taken over.
        return if user.is_taken_over && change != UserChange::default() {
            UserStep::Change(change)
        } else {
            UserStep::Release
        };
    }
    if observed.acls.is_none() && !user.acls.is_empty() {
        // The cluster has an authenticated listener, so it will get an authorizer.
        let message = "waiting for the brokers to restart with authorization enabled".to_owned();
        return UserStep::Wait { reason: Reason::WaitingForCluster, message };
    }
    if !user.is_taken_over
        && let Some(step) = takeover_conflict(user, &change, observed, password)
    {
        return step;
    }
    ranges::withhold(&mut change, user, observed.supports_ranges);
    if change == UserChange::default() { UserStep::Nothing } else { UserStep::Change(change) }
}

/// A problem, such as a group config conflict, that is reported but does not block other changes.
#[must_use]
pub(super) fn obstacle(user: &User, observed: &ObservedUsers) -> Option<UserStep> {
    let rejection = |id: &String| observed.groups.get(id)?.as_ref().err().map(rejected);
    let rejection = || user.groups.keys().find_map(rejection);
    let obstacle = ranges::obstacle(user, observed.supports_ranges);
    let obstacle = obstacle.or_else(|| user.obstacle.clone()).or_else(rejection);
    let obstacle = obstacle.or_else(|| groups::takeover_conflict(&user.groups, &observed.groups));
    obstacle.or_else(|| observed.revoked.get(&user.name)?.obstacle(user))
}

/// Blocks the takeover of an existing user if that would remove or replace anything, which could
/// lock out its clients.
fn takeover_conflict(
    user: &User,
    change: &UserChange,
    observed: &ObservedUsers,
    password: Option<ExpectedPassword>,
) -> Option<UserStep> {
    let mut conflicts = Vec::new();
    if !change.delete_acls.is_empty() {
        conflicts.push(format!("{} ACLs that are not in spec.acls", change.delete_acls.len()));
    }
    let limits: Vec<&str> = change
        .quotas
        .keys()
        .filter(|name| observed.quotas.get(&user.name).is_some_and(|it| it.contains_key(*name)))
        .map(String::as_str)
        .collect();
    if !limits.is_empty() {
        conflicts.push(format!("quotas that differ from spec.quotas ({})", limits.join(", ")));
    }
    let existing = observed.credentials.get(&user.name);
    let replaced = password.is_none_or(|password| !password.is_chosen)
        && existing
            .zip(change.password)
            .is_some_and(|(existing, desired_mechanism)| existing.contains_key(&desired_mechanism));
    if replaced || !change.dropped.is_empty() {
        conflicts.push("a password".to_owned());
    }
    if conflicts.is_empty() {
        return None;
    }
    let message = format!(
        "user {} exists in Kafka and has {}: update the spec to match (provide a password \
         through authentication.passwordFrom), delete the conflicting settings in Kafka, or \
         choose another userName",
        user.name,
        conflicts.join(", ")
    );
    Some(UserStep::stall(Reason::UserExists, message))
}

fn change(user: &User, observed: &ObservedUsers, password: Option<ExpectedPassword>) -> UserChange {
    let none = BTreeSet::new();
    let acls = observed.acls.as_ref().and_then(|acls| acls.get(&user.name)).unwrap_or(&none);
    let credentials = observed.credentials.get(&user.name);
    let iterations = |mechanism: ScramMechanism| {
        credentials.and_then(|existing| existing.get(&mechanism)).copied()
    };
    let desired_mechanism = mechanism(user, password);
    let last = password.and_then(|password| password.last);
    let is_last = |iterations: i32| last == Some(iterations);
    let others = credentials.into_iter().flatten();
    let others = others.filter(|(mechanism, iterations)| {
        Some(**mechanism) != desired_mechanism
            && !(desired_mechanism.is_some() && is_last(**iterations))
    });
    let quotas = observed.quotas.get(&user.name);
    UserChange {
        create_acls: user.acls.difference(acls).cloned().collect(),
        delete_acls: acls.difference(&user.acls).filter(|it| !user.keeps(it)).cloned().collect(),
        password: desired_mechanism.filter(|mechanism| {
            password.is_some_and(|password| iterations(*mechanism) != Some(password.iterations))
        }),
        dropped: others.map(|(mechanism, _)| *mechanism).collect(),
        quotas: difference(&user.quotas, quotas.unwrap_or(&Quotas::new())),
        groups: groups::changes(&user.groups, &observed.groups),
    }
}

/// Maps a Kafka rejection to `Wait` if it may be transient, and otherwise to `Stall`.
#[must_use]
pub(super) fn rejected(rejection: &ApiError) -> UserStep {
    let is_transient = match rejection.code {
        // The credential was already removed, or a controller has not restarted with an authorizer
        // yet. The next reconciliation plans again.
        ErrorCode::RESOURCE_NOT_FOUND | ErrorCode::SECURITY_DISABLED => true,
        code => code.is_retriable(),
    };
    if is_transient {
        return UserStep::Wait { reason: Reason::TryingAgain, message: rejection.to_string() };
    }
    UserStep::stall(Reason::Refused, rejection.to_string())
}

/// The changes of many users, gathered into one request of each kind.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Requests {
    /// ACLs to create.
    pub create_acls: UserAcls,
    /// ACLs to delete.
    pub delete_acls: UserAcls,
    /// Users whose password has to be set in Kafka, and for which mechanism.
    pub passwords: Vec<(String, ScramMechanism)>,
    /// Credentials to remove, by mechanism.
    pub dropped: BTreeMap<ScramMechanism, Vec<String>>,
    /// Changes of quotas.
    pub quotas: BTreeMap<String, QuotaChange>,
    /// Changes of the configs of groups, by their ids, each with the name of its user.
    pub groups: BTreeMap<String, (String, ConfigChange)>,
}

/// Gathers steps into requests.
#[must_use]
pub(super) fn gather(steps: &BTreeMap<String, UserStep>) -> Requests {
    let mut requests = Requests::default();
    for (name, step) in steps {
        let UserStep::Change(change) = step else { continue };
        let of_user = |acl: &AclEntry| (name.clone(), acl.clone());
        requests.create_acls.extend(change.create_acls.iter().map(of_user));
        requests.delete_acls.extend(change.delete_acls.iter().map(of_user));
        requests.passwords.extend(change.password.map(|mechanism| (name.clone(), mechanism)));
        for mechanism in &change.dropped {
            requests.dropped.entry(*mechanism).or_default().push(name.clone());
        }
        if !change.quotas.is_empty() {
            requests.quotas.insert(name.clone(), change.quotas.clone());
        }
        let groups = change.groups.iter();
        requests.groups.extend(groups.map(|(id, it)| (id.clone(), (name.clone(), it.clone()))));
    }
    requests
}

#[cfg(test)]
pub(super) mod tests;
