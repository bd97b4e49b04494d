//! What to ask of Kafka for each user: pure.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_security::sasl::ScramMechanism;
use barnabas_wire::ErrorCode;

use super::groups;
use super::step::{Change, Step, TRYING_AGAIN, difference};
use super::validate::User;
use crate::kafka::{
    AclEntry, Answers, ConfigChange, Configs, QuotaChange, Quotas, Refusal, UserAcls,
};

/// Users as Kafka has them.
#[derive(Clone, Debug, Default)]
pub(super) struct Observed {
    /// What users may do; `None` if the cluster has no access control.
    pub acls: Option<BTreeMap<String, BTreeSet<AclEntry>>>,
    /// The credentials of users, with their iterations.
    pub credentials: BTreeMap<String, BTreeMap<ScramMechanism, i32>>,
    /// What users may use.
    pub quotas: BTreeMap<String, Quotas>,
    /// The configs that are set on their groups.
    pub groups: Answers<Configs>,
}

/// What the operator knows of the password that a user is to have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Expected {
    /// Its iterations. They are drawn anew with each password, and Kafka returns them: so they show
    /// whether Kafka has this password.
    pub iterations: i32,
    /// Whether the resource's owner chose the password. Then a user that exists already loses
    /// nothing when it is set.
    pub is_chosen: bool,
    /// Whether it is for the other mechanism than the spec names.
    pub is_swapped: bool,
    /// The iterations of the password before it, while that stays valid.
    pub last: Option<i32>,
}

/// The mechanism of the password that a user is to have.
#[must_use]
pub(super) fn mechanism(user: &User, password: Option<Expected>) -> Option<ScramMechanism> {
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

/// The next step of a user. `password` is known of users that have one.
#[must_use]
pub(super) fn plan(user: &User, observed: &Observed, password: Option<Expected>) -> Step {
    let change = change(user, observed, password);
    if user.is_leaving {
        // A resource that has not adopted the user gave it nothing.
        return if user.is_adopted && change != Change::default() {
            Step::Change(change)
        } else {
            Step::Release
        };
    }
    if observed.acls.is_none() && !user.acls.is_empty() {
        // The cluster has a listener for users, so it will have access control.
        let message = "the brokers are restarted to control access".to_owned();
        return Step::Wait { reason: "WaitingForCluster", message };
    }
    if !user.is_adopted
        && let Some(step) = exists(user, &change, observed, password)
    {
        return step;
    }
    if change == Change::default() { Step::Nothing } else { Step::Change(change) }
}

/// What is in the way of some configs of a user's groups. Everything else is done all the same.
#[must_use]
pub(super) fn obstacle(user: &User, observed: &Observed) -> Option<Step> {
    let refusal = |id: &String| observed.groups.get(id)?.as_ref().err().map(refused);
    let refusal = || user.groups.keys().find_map(refusal);
    let obstacle = user.obstacle.clone().or_else(refusal);
    obstacle.or_else(|| groups::in_the_way(&user.groups, &observed.groups))
}

/// What is in the way of a user that Kafka has already: to take over what others gave it could lock
/// out its clients.
fn exists(
    user: &User,
    change: &Change,
    observed: &Observed,
    password: Option<Expected>,
) -> Option<Step> {
    let mut lost = Vec::new();
    if !change.taken.is_empty() {
        lost.push(format!("{} ACLs that spec.acls does not have", change.taken.len()));
    }
    let limits: Vec<&str> = change
        .quotas
        .keys()
        .filter(|name| observed.quotas.get(&user.name).is_some_and(|it| it.contains_key(*name)))
        .map(String::as_str)
        .collect();
    if !limits.is_empty() {
        lost.push(format!("other quotas than spec.quotas ({})", limits.join(", ")));
    }
    let known = observed.credentials.get(&user.name);
    let replaced = password.is_none_or(|password| !password.is_chosen)
        && known.zip(change.password).is_some_and(|(known, own)| known.contains_key(&own));
    if replaced || !change.dropped.is_empty() {
        lost.push("a password".to_owned());
    }
    if lost.is_empty() {
        return None;
    }
    let message = format!(
        "user {} exists in Kafka and has {}: bring the spec in line (a password belongs into a \
         Secret that authentication.passwordFrom names), or delete that in Kafka, or choose \
         another userName",
        user.name,
        lost.join(", ")
    );
    Some(Step::stall("UserExists", message))
}

fn change(user: &User, observed: &Observed, password: Option<Expected>) -> Change {
    let none = BTreeSet::new();
    let acls = observed.acls.as_ref().and_then(|acls| acls.get(&user.name)).unwrap_or(&none);
    let credentials = observed.credentials.get(&user.name);
    let iterations =
        |mechanism: ScramMechanism| credentials.and_then(|known| known.get(&mechanism)).copied();
    let own = mechanism(user, password);
    let last = password.and_then(|password| password.last);
    let is_last = |iterations: i32| last == Some(iterations);
    let others = credentials.into_iter().flatten();
    let others = others.filter(|(mechanism, iterations)| {
        Some(**mechanism) != own && !(own.is_some() && is_last(**iterations))
    });
    let quotas = observed.quotas.get(&user.name);
    Change {
        given: user.acls.difference(acls).cloned().collect(),
        taken: acls.difference(&user.acls).cloned().collect(),
        password: own.filter(|mechanism| {
            password.is_some_and(|password| iterations(*mechanism) != Some(password.iterations))
        }),
        dropped: others.map(|(mechanism, _)| *mechanism).collect(),
        quotas: difference(&user.quotas, quotas.unwrap_or(&Quotas::new())),
        groups: groups::changes(&user.groups, &observed.groups),
    }
}

/// What to report of a step that Kafka refused. A refusal that may be temporary is waited out.
#[must_use]
pub(super) fn refused(refusal: &Refusal) -> Step {
    let passes = match refusal.code {
        // Somebody else removed the credential first, or a controller is still to be restarted to
        // control access: the next pass plans again.
        ErrorCode::RESOURCE_NOT_FOUND | ErrorCode::SECURITY_DISABLED => true,
        code => code.is_retriable(),
    };
    if passes {
        return Step::Wait { reason: TRYING_AGAIN, message: refusal.to_string() };
    }
    Step::stall("Refused", refusal.to_string())
}

/// The changes of many users, gathered into one request of each kind.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Requests {
    /// ACLs to create.
    pub given: UserAcls,
    /// ACLs to delete.
    pub taken: UserAcls,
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
pub(super) fn gather(steps: &BTreeMap<String, Step>) -> Requests {
    let mut requests = Requests::default();
    for (name, step) in steps {
        let Step::Change(change) = step else { continue };
        let of_user = |acl: &AclEntry| (name.clone(), acl.clone());
        requests.given.extend(change.given.iter().map(of_user));
        requests.taken.extend(change.taken.iter().map(of_user));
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
