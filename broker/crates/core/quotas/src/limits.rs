//! Resolves the quota that applies to a client.

use std::collections::HashMap;

/// Names the meter that all clients of a capped user share. Usage from before the cap is in another
/// meter, or it could mute the user for hours.
const CAPPED_CLIENT_ID: &str = "(throttled)";

/// The identity of a client. A missing name is empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Client<'a> {
    /// The principal name.
    pub user: &'a str,
    /// The `client.id`.
    pub client_id: &'a str,
}

/// One component of an [`Entity`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Name<'a> {
    /// The default, which applies to all names without an override.
    Default,
    /// A specific name.
    Exact(&'a str),
}

/// A quota entity: a user, a client id, or both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entity<'a> {
    /// The user that the limit is for; `None` if the limit is for a client id alone.
    pub user: Option<Name<'a>>,
    /// The client id.
    pub client_id: Option<Name<'a>>,
}

/// The limits of one quota (`ClientQuotaManager.DefaultQuotaCallback`).
#[derive(Clone, Debug, Default)]
pub struct Limits {
    users: HashMap<Box<str>, UserLimits>,
    default_user: UserLimits,
    client_ids: ClientIdLimits,
    caps: HashMap<Box<str>, f64>,
}

#[derive(Clone, Debug, Default)]
struct UserLimits {
    client_ids: ClientIdLimits,
    /// The user-level limit, shared by all client ids without a more specific limit.
    user_limit: Option<f64>,
}

#[derive(Clone, Debug, Default)]
struct ClientIdLimits {
    by_id: HashMap<Box<str>, f64>,
    default: Option<f64>,
}

impl Limits {
    /// Sets a limit in units per second.
    pub fn set(&mut self, entity: Entity<'_>, limit: f64) {
        let user = match entity.user {
            None => None,
            Some(Name::Default) => Some(&mut self.default_user),
            Some(Name::Exact(user)) => Some(self.users.entry(user.into()).or_default()),
        };
        match (user, entity.client_id) {
            (Some(user), None) => user.user_limit = Some(limit),
            (Some(user), Some(client_id)) => user.client_ids.set(client_id, limit),
            (None, Some(client_id)) => self.client_ids.set(client_id, limit),
            (None, None) => {}
        }
    }

    /// Removes a limit, if it is set.
    pub fn remove(&mut self, entity: Entity<'_>) {
        match (entity.user, entity.client_id) {
            (Some(Name::Exact(user)), client_id) => {
                let Some(limits) = self.users.get_mut(user) else { return };
                limits.remove(client_id);
                if limits.is_empty() {
                    self.users.remove(user);
                }
            }
            (Some(Name::Default), client_id) => self.default_user.remove(client_id),
            (None, Some(client_id)) => self.client_ids.remove(client_id),
            (None, None) => {}
        }
    }

    /// Sets an upper bound for all clients of a user together, or with `None` removes it.
    pub fn set_cap(&mut self, user: &str, cap: Option<f64>) {
        match cap {
            Some(cap) => self.caps.insert(user.into(), cap),
            None => self.caps.remove(user),
        };
    }

    /// Whether no limits are set.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.users.is_empty()
            && self.default_user.is_empty()
            && self.client_ids.is_empty()
            && self.caps.is_empty()
    }

    /// Returns the client's most specific limit and the entity that shares it. A component that is
    /// not part of the entity is empty. A user's cap applies unless that limit is lower.
    #[must_use]
    pub fn find<'a>(&self, client: Client<'a>) -> Option<(Client<'a>, f64)> {
        let found = self.most_specific(client);
        let Some(cap) = self.caps.get(client.user) else { return found };
        let limit = found.map_or(*cap, |(_, limit)| limit.min(*cap));
        Some((Client { client_id: CAPPED_CLIENT_ID, ..client }, limit))
    }

    fn most_specific<'a>(&self, client: Client<'a>) -> Option<(Client<'a>, f64)> {
        let Client { user, client_id } = client;
        let find_in = |limits: &UserLimits| {
            let both = limits.client_ids.get(client_id).map(|limit| (client, limit));
            both.or_else(|| limits.user_limit.map(|limit| (Client { user, client_id: "" }, limit)))
        };
        let exact = self.users.get(user).and_then(find_in);
        exact.or_else(|| find_in(&self.default_user)).or_else(|| {
            self.client_ids.get(client_id).map(|limit| (Client { user: "", client_id }, limit))
        })
    }
}

impl UserLimits {
    fn remove(&mut self, client_id: Option<Name<'_>>) {
        match client_id {
            Some(client_id) => self.client_ids.remove(client_id),
            None => self.user_limit = None,
        }
    }

    fn is_empty(&self) -> bool {
        self.user_limit.is_none() && self.client_ids.is_empty()
    }
}

impl ClientIdLimits {
    fn set(&mut self, client_id: Name<'_>, limit: f64) {
        match client_id {
            Name::Default => self.default = Some(limit),
            Name::Exact(client_id) => {
                self.by_id.insert(client_id.into(), limit);
            }
        }
    }

    fn remove(&mut self, client_id: Name<'_>) {
        match client_id {
            Name::Default => self.default = None,
            Name::Exact(client_id) => {
                self.by_id.remove(client_id);
            }
        }
    }

    /// An empty client id matches no entry, not even the default.
    fn get(&self, client_id: &str) -> Option<f64> {
        let exact = self.by_id.get(client_id).copied();
        exact.or(self.default).filter(|_| !client_id.is_empty())
    }

    fn is_empty(&self) -> bool {
        self.by_id.is_empty() && self.default.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANN: Client<'_> = Client { user: "ann", client_id: "app" };

    /// Kafka's precedence, lowest first, with the user and client id that share each limit.
    const ORDER: [(Option<Name<'_>>, Option<Name<'_>>, &str, &str); 8] = [
        (None, Some(Name::Default), "", "app"),
        (None, Some(Name::Exact("app")), "", "app"),
        (Some(Name::Default), None, "ann", ""),
        (Some(Name::Default), Some(Name::Default), "ann", "app"),
        (Some(Name::Default), Some(Name::Exact("app")), "ann", "app"),
        (Some(Name::Exact("ann")), None, "ann", ""),
        (Some(Name::Exact("ann")), Some(Name::Default), "ann", "app"),
        (Some(Name::Exact("ann")), Some(Name::Exact("app")), "ann", "app"),
    ];

    #[test]
    fn most_specific_limit_wins() {
        let mut limits = Limits::default();
        assert!(limits.is_empty());
        assert_eq!(limits.find(ANN), None);
        for (number, (user, client_id, quota_user, quota_client_id)) in (1_u8..).zip(ORDER) {
            limits.set(Entity { user, client_id }, number.into());
            let expected = Client { user: quota_user, client_id: quota_client_id };
            assert_eq!(limits.find(ANN), Some((expected, number.into())));
            assert!(!limits.is_empty());
        }
        for (number, (user, client_id, ..)) in (1..=8_u8).zip(ORDER).rev() {
            assert_eq!(limits.find(ANN).map(|(_, limit)| limit), Some(number.into()));
            limits.remove(Entity { user, client_id });
        }
        assert!(limits.is_empty());
    }

    #[test]
    fn ignores_limits_of_other_entities() {
        let mut limits = Limits::default();
        let (bob, job) = (Some(Name::Exact("bob")), Some(Name::Exact("job")));
        for (user, client_id) in [(bob, None), (bob, job), (None, job), (Some(Name::Default), job)]
        {
            limits.set(Entity { user, client_id }, 1.0);
        }
        assert_eq!(limits.find(ANN), None);
    }

    #[test]
    fn empty_client_id_uses_user_limit() {
        let mut limits = Limits::default();
        let nameless = Client { user: "ann", client_id: "" };
        limits.set(Entity { user: None, client_id: Some(Name::Default) }, 1.0);
        limits.set(Entity { user: Some(Name::Default), client_id: Some(Name::Default) }, 2.0);
        assert_eq!(limits.find(nameless), None);
        limits.set(Entity { user: Some(Name::Default), client_id: None }, 3.0);
        assert_eq!(limits.find(nameless), Some((nameless, 3.0)));
    }

    #[test]
    fn cap_lowers_every_limit_of_its_user_and_raises_none() {
        let mut limits = Limits::default();
        let capped = Client { client_id: CAPPED_CLIENT_ID, ..ANN };
        limits.set_cap("ann", Some(5.0));
        assert!(!limits.is_empty());
        assert_eq!(limits.find(Client { client_id: "other", ..ANN }), Some((capped, 5.0)));
        assert_eq!(limits.find(Client { user: "bob", ..ANN }), None);
        let own = Entity { user: Some(Name::Exact("ann")), client_id: Some(Name::Exact("app")) };
        for (limit, expected) in [(2.0, 2.0), (9.0, 5.0)] {
            limits.set(own, limit);
            assert_eq!(limits.find(ANN), Some((capped, expected)));
        }
        limits.set_cap("ann", None);
        assert_eq!(limits.find(ANN), Some((ANN, 9.0)));
    }
}
