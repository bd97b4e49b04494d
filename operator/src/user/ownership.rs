//! What in Kafka belongs to which KafkaUser: users, and the configs of groups. Pure.
//!
//! A spec may name several of them, and other ones later. So the status has those that were given,
//! from before anything is given until all of it is taken back.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::{KafkaUser, KafkaUserStatus};
use kube::ResourceExt;

use crate::managed::Member;

/// Something that belongs to one KafkaUser at a time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Thing {
    /// A user, by its name in Kafka.
    User(String),
    /// The configs of a group, by its id.
    Group(String),
}

/// What a resource has to do with a thing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Claim {
    pub thing: Thing,
    /// Whether the resource is to have it. Otherwise it gives back what it has of it.
    pub is_wanted: bool,
    /// Whether it looks after the thing already.
    pub is_held: bool,
}

/// A resource with all that it claims.
#[derive(Clone, Debug)]
pub(super) struct Rival {
    pub resource: Arc<KafkaUser>,
    /// What it claims.
    pub claims: Vec<Claim>,
    /// Whether the operator knows that it gave the resource access. A finalizer does not prove it.
    pub had_access: bool,
}

/// The resource that has what another one claims, too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Owner {
    pub name: String,
    /// Whether it is about to give it back.
    pub gives_back: bool,
}

/// What belongs to others, by the uid of the resource that claims it.
pub(super) type Lost = BTreeMap<(String, Thing), Owner>;

/// What a resource claims: all that its spec names, and what it has from earlier specs. `said` is
/// its last status.
#[must_use]
pub(super) fn claims(
    resource: &KafkaUser,
    said: Option<&KafkaUserStatus>,
    is_adopted: bool,
) -> Vec<Claim> {
    let said = said.filter(|_| is_adopted);
    let users = if is_adopted { held_users(resource, said) } else { BTreeSet::new() };
    let groups = said.into_iter().flat_map(|said| said.groups.iter().cloned()).collect();
    let named = resource.spec.group_configs.keys().cloned().collect::<Vec<_>>();
    let stays = resource.metadata.deletion_timestamp.is_none();
    let mut claims = of_kind(&resource.user_names(), &users, stays, Thing::User);
    claims.extend(of_kind(&named, &groups, stays, Thing::Group));
    claims
}

fn of_kind(
    named: &[String],
    held: &BTreeSet<String>,
    stays: bool,
    thing: fn(String) -> Thing,
) -> Vec<Claim> {
    let current = named.iter().map(|name| Claim {
        thing: thing(name.clone()),
        is_wanted: stays,
        is_held: held.contains(name),
    });
    let former = held.iter().filter(|name| !named.contains(name));
    let former =
        former.map(|name| Claim { thing: thing(name.clone()), is_wanted: false, is_held: true });
    current.chain(former).collect()
}

/// The users that a resource with a finalizer looks after, by their names in Kafka.
fn held_users(resource: &KafkaUser, said: Option<&KafkaUserStatus>) -> BTreeSet<String> {
    let noted = said.into_iter().flat_map(|said| &said.service_accounts);
    let noted: BTreeSet<String> = noted.map(|name| resource.service_account(name)).collect();
    if !noted.is_empty() {
        return noted;
    }
    if resource.spec.authentication.service_accounts.is_empty() {
        return BTreeSet::from([resource.user_name().into_owned()]);
    }
    // The resource was for one ServiceAccount before it had a list.
    let own = resource.service_account("");
    let before = said.and_then(|said| said.user_name.clone());
    before.into_iter().filter(|name| name.starts_with(&own)).collect()
}

/// Who has what several resources claim. One that is giving it back comes first, so that no claim
/// can prevent a revocation, unless another resource has taken over. Then come those beside the
/// KafkaCluster, then those that have it already, then the oldest.
#[must_use]
pub(super) fn lost<'a>(rivals: impl Iterator<Item = &'a Rival>) -> Lost {
    let claims = rivals.flat_map(|rival| rival.claims.iter().map(move |claim| (rival, claim)));
    let mut claims: Vec<(&Rival, &Claim)> = claims.collect();
    let kept = kept(claims.iter().copied());
    claims.sort_by_cached_key(|(rival, claim)| {
        let resource = &rival.resource;
        let is_tenant = resource.is_elsewhere();
        let is_taken_over = kept.contains(&(&claim.thing, false))
            || (is_tenant && kept.contains(&(&claim.thing, true)));
        let revokes = !claim.is_wanted && claim.is_held && (rival.had_access || !is_tenant);
        let turn = (!revokes || is_taken_over, !claim.is_wanted);
        let rank = (turn, is_tenant, !(claim.is_held && rival.had_access), !claim.is_held);
        (rank, resource.creation_timestamp(), resource.name_any(), resource.namespace())
    });
    let mut owners: BTreeMap<&Thing, (&Rival, &Claim)> = BTreeMap::new();
    let mut lost = Lost::new();
    for (rival, claim) in claims {
        match owners.entry(&claim.thing) {
            Entry::Vacant(free) => {
                free.insert((rival, claim));
            }
            Entry::Occupied(taken) => {
                let (owner, owned) = *taken.get();
                let uid = rival.resource.uid().unwrap_or_default();
                let owner = Owner { name: owner.resource.name_any(), gives_back: !owned.is_wanted };
                lost.insert((uid, claim.thing.clone()), owner);
            }
        }
    }
    lost
}

/// The things that resources have access through and still want, each with whether the resource is
/// a tenant's.
fn kept<'a>(claims: impl Iterator<Item = (&'a Rival, &'a Claim)>) -> BTreeSet<(&'a Thing, bool)> {
    let kept = claims.filter(|(rival, claim)| rival.had_access && claim.is_held && claim.is_wanted);
    kept.map(|(rival, claim)| (&claim.thing, rival.resource.is_elsewhere())).collect()
}

/// The uids of resources in the cluster's namespace that take over a tenant's user. They manage it
/// at once: otherwise no resource would, and the tenant would keep its access for good.
#[must_use]
pub(super) fn heirs<'a>(rivals: impl Iterator<Item = &'a Rival>, lost: &Lost) -> BTreeSet<String> {
    let mut all = Vec::new();
    for rival in rivals {
        let users = rival.claims.iter().filter(|claim| matches!(claim.thing, Thing::User(_)));
        all.extend(users.map(|claim| (rival, claim)));
    }
    let kept = kept(all.iter().copied());
    let mut heirs = BTreeSet::new();
    for (rival, claim) in all {
        if claim.is_wanted && !rival.resource.is_elsewhere() && kept.contains(&(&claim.thing, true))
        {
            let uid = rival.resource.uid().unwrap_or_default();
            if !lost.contains_key(&(uid.clone(), claim.thing.clone())) {
                heirs.insert(uid);
            }
        }
    }
    heirs
}

/// The last status of a resource with all that it `has` or is about to get. None if that says
/// nothing new, or follows from the spec, where a name cannot change.
#[must_use]
pub(super) fn ahead(
    resource: &KafkaUser,
    said: Option<&KafkaUserStatus>,
    has: &BTreeSet<Thing>,
) -> Option<KafkaUserStatus> {
    let is_listed = !resource.spec.authentication.service_accounts.is_empty()
        || said.is_some_and(|said| !said.service_accounts.is_empty());
    if !is_listed && !has.iter().any(|thing| matches!(thing, Thing::Group(_))) {
        return None;
    }
    let mut status = said.cloned().unwrap_or_default();
    let own = resource.service_account("");
    let mut is_new = false;
    for thing in has {
        let (noted, name) = match thing {
            Thing::User(name) => match name.strip_prefix(&own).filter(|_| is_listed) {
                Some(name) => (&mut status.service_accounts, name),
                None => continue,
            },
            Thing::Group(id) => (&mut status.groups, id.as_str()),
        };
        if !noted.iter().any(|noted| noted == name) {
            noted.push(name.to_owned());
            is_new = true;
        }
    }
    is_new.then_some(status)
}

/// Has the next status of a resource say what it has: all that the last one said, without what was
/// given back.
pub(super) fn carry(
    status: &mut KafkaUserStatus,
    resource: &KafkaUser,
    said: Option<&KafkaUserStatus>,
    given_back: &BTreeSet<Thing>,
) {
    let accounts = said.into_iter().flat_map(|said| &said.service_accounts);
    let stays = |name: &&String| !given_back.contains(&Thing::User(resource.service_account(name)));
    status.service_accounts = accounts.filter(stays).cloned().collect();
    let groups = said.into_iter().flat_map(|said| &said.groups);
    let stays = |id: &&String| !given_back.contains(&Thing::Group((*id).clone()));
    status.groups = groups.filter(stays).cloned().collect();
    // Until ServiceAccounts are noted, the name says which one the resource was for before.
    if status.service_accounts.is_empty()
        && !resource.spec.authentication.service_accounts.is_empty()
        && let Some(before) = said.and_then(|said| said.user_name.clone())
    {
        status.user_name = Some(before);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::FINALIZER;
    use super::super::plan::tests::resource;
    use super::*;

    /// A KafkaUser that the operator looks after, for these ServiceAccounts.
    fn user(name: &str, second: u32, accounts: &[&str], status: &Value) -> Rival {
        let metadata = json!({
            "name": name, "uid": name, "finalizers": [FINALIZER],
            "creationTimestamp": format!("2026-11-21T12:00:{second:02}Z"),
        });
        let authentication = json!({"type": "service-account", "serviceAccounts": accounts});
        let mut resource =
            (*resource(&metadata, &json!({"authentication": authentication}))).clone();
        resource.status = serde_json::from_value(status.clone()).unwrap();
        let claims = claims(&resource, resource.status.as_ref(), true);
        Rival { resource: Arc::new(resource), claims, had_access: true }
    }

    fn account(name: &str) -> Thing {
        Thing::User(format!("system:serviceaccount:kafka:{name}"))
    }

    #[test]
    fn what_a_spec_no_longer_names_is_given_back() {
        let is_claimed = |rival: &Rival, name: &str| {
            let claim = rival.claims.iter().find(|claim| claim.thing == account(name));
            claim.map(|claim| (claim.is_wanted, claim.is_held))
        };
        let status = json!({"serviceAccounts": ["web", "old"], "groups": ["g"]});
        let changed = user("a", 1, &["web", "new"], &status);
        assert_eq!(is_claimed(&changed, "web"), Some((true, true)));
        assert_eq!(is_claimed(&changed, "new"), Some((true, false)));
        assert_eq!(is_claimed(&changed, "old"), Some((false, true)));
        let group = changed.claims.iter().find(|it| it.thing == Thing::Group("g".to_owned()));
        assert!(group.is_some_and(|group| group.is_held && !group.is_wanted));
        // It was for one ServiceAccount, and the operator has not seen it since.
        let status = json!({"userName": "system:serviceaccount:kafka:orders"});
        let listed = user("a", 1, &["web"], &status);
        assert_eq!(is_claimed(&listed, "orders"), Some((false, true)));
    }

    #[test]
    fn the_service_account_of_before_is_known_until_others_are_noted() {
        let name = "system:serviceaccount:kafka:orders";
        let listed = user("a", 1, &["web", "orders"], &json!({"userName": name}));
        let said = listed.resource.status.as_ref();
        // The brokers do not serve, so nothing can be noted yet.
        let mut next = KafkaUserStatus {
            user_name: Some(listed.resource.user_name().into_owned()),
            ..KafkaUserStatus::default()
        };
        carry(&mut next, &listed.resource, said, &BTreeSet::new());
        let claims = claims(&listed.resource, Some(&next), true);
        let held = claims.iter().filter(|claim| claim.is_held).map(|claim| &claim.thing);
        assert_eq!(held.collect::<Vec<_>>(), [&account("orders")]);
    }

    #[test]
    fn a_service_account_stays_with_the_resource_that_had_it_first() {
        let has = |accounts: &[&str]| json!({"serviceAccounts": accounts});
        let old = user("old", 1, &["web", "worker"], &has(&["web"]));
        let young = user("young", 2, &["worker"], &has(&["worker"]));
        let owner = |name: &str, gives_back| Owner { name: name.to_owned(), gives_back };
        let lost_to = |rivals: [&Rival; 2]| lost(rivals.into_iter());
        let taken = Lost::from([(("old".to_owned(), account("worker")), owner("young", false))]);
        assert_eq!(lost_to([&old, &young]), taken);
        let leaving = user("young", 2, &["other"], &has(&["worker"]));
        let taken = Lost::from([(("old".to_owned(), account("worker")), owner("young", true))]);
        assert_eq!(lost_to([&leaving, &old]), taken);
    }

    #[test]
    fn no_namespace_takes_a_user_of_the_clusters_own() {
        let rival = |namespace: &str, name: &str, second: u32| {
            let metadata = json!({
                "name": name, "namespace": namespace, "uid": namespace, "finalizers": [FINALIZER],
                "creationTimestamp": format!("2026-11-21T12:00:{second:02}Z"),
            });
            let cluster = json!({"clusterRef": {"name": "events", "namespace": "kafka"}});
            let resource = resource(&metadata, &cluster);
            let claims = claims(&resource, None, namespace == "shop");
            Rival { resource, claims, had_access: namespace == "shop" }
        };
        // It is older, and has the user already.
        let rivals = [rival("shop", "app", 1), rival("kafka", "shop.app", 2)];
        let lost = lost(rivals.iter());
        assert_eq!(heirs(rivals.iter(), &lost), BTreeSet::from(["kafka".to_owned()]));
        let losers: Vec<&str> = lost.keys().map(|(uid, _)| uid.as_str()).collect();
        assert_eq!(losers, ["shop"]);
    }

    #[test]
    fn a_status_names_what_a_resource_has_until_it_is_given_back() {
        let new = user("a", 1, &["web", "worker"], &json!({}));
        let has = BTreeSet::from([account("web"), account("worker"), Thing::Group("g".to_owned())]);
        let status = ahead(&new.resource, None, &has).unwrap();
        assert_eq!(status.service_accounts, ["web", "worker"]);
        assert_eq!(status.groups, ["g"]);
        assert_eq!(ahead(&new.resource, Some(&status), &has), None, "it says so already");
        let mut next = KafkaUserStatus::default();
        carry(&mut next, &new.resource, Some(&status), &BTreeSet::from([account("web")]));
        assert_eq!(
            (next.service_accounts, next.groups),
            (vec!["worker".to_owned()], status.groups)
        );
        let single = resource(&json!({}), &json!({"authentication": {"type": "service-account"}}));
        let has = BTreeSet::from([account("app")]);
        assert_eq!(ahead(&single, None, &has), None, "this name never changes");
    }
}
