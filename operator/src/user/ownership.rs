//! Decides which KafkaUser owns each Kafka user and each group's configs. No I/O.
//!
//! The entities in a spec can change, so the status lists each one from before it is granted
//! anything until it is fully revoked.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::user::AuthenticationType;
use barnabas_crds::{KafkaUser, KafkaUserStatus};
use kube::ResourceExt;

use crate::managed::ManagedResource;

/// A Kafka entity that is owned by at most one KafkaUser.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Entity {
    /// A user, by its name in Kafka.
    User(String),
    /// The configs of a group, by its id.
    Group(String),
}

/// A resource's claim on an entity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct OwnershipClaim {
    pub entity: Entity,
    /// Whether the resource should own the entity. If not, it releases the entity.
    pub is_wanted: bool,
    /// Whether the resource already manages the entity.
    pub is_held: bool,
}

/// A resource with its claims.
#[derive(Clone, Debug)]
pub(super) struct Claimant {
    pub resource: Arc<KafkaUser>,
    pub claims: Vec<OwnershipClaim>,
    /// Whether the operator has a record of granting the resource access. A finalizer is no proof.
    pub had_access: bool,
}

/// The resource that won a contested claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Owner {
    pub name: String,
    /// Whether the owner is releasing the entity.
    pub is_releasing: bool,
}

/// The owners of contested entities, by the losing resource's UID and the entity.
pub(super) type LostClaims = BTreeMap<(String, Entity), Owner>;

/// A resource's claims: the entities in its spec and those still held from earlier specs.
#[must_use]
pub(super) fn claims(
    resource: &KafkaUser,
    last_status: Option<&KafkaUserStatus>,
    is_taken_over: bool,
) -> Vec<OwnershipClaim> {
    let last_status = last_status.filter(|_| is_taken_over);
    let users = if is_taken_over { held_users(resource, last_status) } else { BTreeSet::new() };
    let groups = last_status
        .into_iter()
        .flat_map(|last_status| last_status.groups.iter().cloned())
        .collect();
    let in_spec = resource.spec.group_configs.keys().cloned().collect::<Vec<_>>();
    let is_retained = resource.metadata.deletion_timestamp.is_none();
    let mut claims = of_kind(&resource.user_names(), &users, is_retained, Entity::User);
    claims.extend(of_kind(&in_spec, &groups, is_retained, Entity::Group));
    claims
}

/// A cheap filter before [`claims`]: `false` only if the resource claims nothing but one user, and
/// that user is not among `names`.
#[must_use]
pub(super) fn may_claim(
    resource: &KafkaUser,
    last_status: Option<&KafkaUserStatus>,
    names: &BTreeSet<&str>,
) -> bool {
    let user_name = resource.user_name();
    let name: &str = &user_name;
    let holds_more = |status: &KafkaUserStatus| {
        !status.service_accounts.is_empty()
            || !status.groups.is_empty()
            || status.user_name.as_deref().is_some_and(|held| held != name)
    };
    names.contains(name)
        || !resource.spec.authentication.service_accounts.is_empty()
        || !resource.spec.group_configs.is_empty()
        || last_status.is_some_and(holds_more)
}

fn of_kind(
    in_spec: &[String],
    held: &BTreeSet<String>,
    is_retained: bool,
    entity: fn(String) -> Entity,
) -> Vec<OwnershipClaim> {
    let current = in_spec.iter().map(|name| OwnershipClaim {
        entity: entity(name.clone()),
        is_wanted: is_retained,
        is_held: held.contains(name),
    });
    let former = held.iter().filter(|name| !in_spec.contains(name));
    let former = former.map(|name| OwnershipClaim {
        entity: entity(name.clone()),
        is_wanted: false,
        is_held: true,
    });
    current.chain(former).collect()
}

/// The Kafka names of the users that a resource manages after its takeover.
fn held_users(resource: &KafkaUser, last_status: Option<&KafkaUserStatus>) -> BTreeSet<String> {
    let recorded = last_status.into_iter().flat_map(|last_status| &last_status.service_accounts);
    let recorded: BTreeSet<String> = recorded.map(|name| resource.service_account(name)).collect();
    if !recorded.is_empty() {
        return recorded;
    }
    let is_single = resource.spec.authentication.service_accounts.is_empty();
    let current = is_single.then(|| resource.user_name().into_owned());
    last_account(resource, last_status).or(current).into_iter().collect()
}

/// The ServiceAccount in `status.userName`. The spec may have moved on to a list, and from there to
/// another single ServiceAccount.
fn last_account(resource: &KafkaUser, last_status: Option<&KafkaUserStatus>) -> Option<String> {
    last_status?.user_name.clone().filter(|name| name.starts_with(&resource.service_account("")))
}

/// Resolves contested claims. A resource that is releasing an entity wins, so that no claim can
/// block a revocation, unless another resource has taken over. Next are resources in the cluster's
/// namespace, then current holders, then the oldest.
#[must_use]
pub(super) fn lost_claims<'a>(claimants: impl Iterator<Item = &'a Claimant>) -> LostClaims {
    let claims =
        claimants.flat_map(|claimant| claimant.claims.iter().map(move |claim| (claimant, claim)));
    let mut claims: Vec<(&Claimant, &OwnershipClaim)> = claims.collect();
    let kept = retained_entities(claims.iter().copied());
    claims.sort_by_cached_key(|(claimant, claim)| {
        let resource = &claimant.resource;
        let is_tenant = resource.is_cross_namespace();
        let has_successor = kept.contains(&(&claim.entity, false))
            || (is_tenant && kept.contains(&(&claim.entity, true)));
        let revokes = !claim.is_wanted && claim.is_held && (claimant.had_access || !is_tenant);
        let priority = (!revokes || has_successor, !claim.is_wanted);
        let rank = (priority, is_tenant, !(claim.is_held && claimant.had_access), !claim.is_held);
        (rank, resource.creation_timestamp(), resource.name_any(), resource.namespace())
    });
    let mut owners: BTreeMap<&Entity, (&Claimant, &OwnershipClaim)> = BTreeMap::new();
    let mut lost = LostClaims::new();
    for (claimant, claim) in claims {
        match owners.entry(&claim.entity) {
            Entry::Vacant(free) => {
                free.insert((claimant, claim));
            }
            Entry::Occupied(taken) => {
                let (owner, owned) = *taken.get();
                let uid = claimant.resource.uid().unwrap_or_default();
                let owner =
                    Owner { name: owner.resource.name_any(), is_releasing: !owned.is_wanted };
                lost.insert((uid, claim.entity.clone()), owner);
            }
        }
    }
    lost
}

/// The entities that are granted and still wanted, each with whether its holder is a tenant.
fn retained_entities<'a>(
    claims: impl Iterator<Item = (&'a Claimant, &'a OwnershipClaim)>,
) -> BTreeSet<(&'a Entity, bool)> {
    let kept =
        claims.filter(|(claimant, claim)| claimant.had_access && claim.is_held && claim.is_wanted);
    kept.map(|(claimant, claim)| (&claim.entity, claimant.resource.is_cross_namespace())).collect()
}

/// Returns the UIDs of resources in the cluster's namespace that take over a tenant's user. They
/// take it over immediately, or the tenant would keep its access indefinitely.
#[must_use]
pub(super) fn successors<'a>(
    claimants: impl Iterator<Item = &'a Claimant>,
    lost: &LostClaims,
) -> BTreeSet<String> {
    let mut all = Vec::new();
    for claimant in claimants {
        let users = claimant.claims.iter().filter(|claim| matches!(claim.entity, Entity::User(_)));
        all.extend(users.map(|claim| (claimant, claim)));
    }
    let kept = retained_entities(all.iter().copied());
    let mut successors = BTreeSet::new();
    for (claimant, claim) in all {
        if claim.is_wanted
            && !claimant.resource.is_cross_namespace()
            && kept.contains(&(&claim.entity, true))
        {
            let uid = claimant.resource.uid().unwrap_or_default();
            if !lost.contains_key(&(uid.clone(), claim.entity.clone())) {
                successors.insert(uid);
            }
        }
    }
    successors
}

/// Whether `new` replaces the deleted `old` under another name. The user is then handed over
/// instead of revoked, since `new` would restore the same credentials.
#[must_use]
pub(super) fn is_renamed(old: &Claimant, new: &Claimant) -> bool {
    let (from, to) = (&old.resource, &new.resource);
    let authentication = &to.spec.authentication;
    let has_password = matches!(
        authentication.type_,
        AuthenticationType::ScramSha256 | AuthenticationType::ScramSha512
    );
    let is_passed_on = |held: &OwnershipClaim| {
        held.is_held && new.claims.iter().any(|it| it.is_wanted && it.entity == held.entity)
    };
    from.metadata.deletion_timestamp.is_some()
        && old.had_access
        && !new.had_access
        && from.metadata.namespace == to.metadata.namespace
        && from.spec.authentication == *authentication
        && from.spec.group_configs == to.spec.group_configs
        && authentication.service_accounts.is_empty()
        && (!has_password || authentication.password_from.is_some())
        && old.claims.iter().all(is_passed_on)
}

/// The status to write before granting: the last status plus the entities in `has`. `None` if
/// nothing is new or the only name is immutable in the spec.
#[must_use]
pub(super) fn write_ahead_status(
    resource: &KafkaUser,
    last_status: Option<&KafkaUserStatus>,
    has: &BTreeSet<Entity>,
) -> Option<KafkaUserStatus> {
    let is_listed = !resource.spec.authentication.service_accounts.is_empty()
        || last_account(resource, last_status).is_some_and(|name| name != resource.user_name())
        || last_status.is_some_and(|last_status| !last_status.service_accounts.is_empty());
    if !is_listed && !has.iter().any(|entity| matches!(entity, Entity::Group(_))) {
        return None;
    }
    let mut status = last_status.cloned().unwrap_or_default();
    let account_prefix = resource.service_account("");
    let mut is_new = false;
    for entity in has {
        let (recorded, name) = match entity {
            Entity::User(name) => match name.strip_prefix(&account_prefix).filter(|_| is_listed) {
                Some(name) => (&mut status.service_accounts, name),
                None => continue,
            },
            Entity::Group(id) => (&mut status.groups, id.as_str()),
        };
        if !recorded.iter().any(|recorded| recorded == name) {
            recorded.push(name.to_owned());
            is_new = true;
        }
    }
    is_new.then_some(status)
}

/// Copies the held entities from the last status to the next, except the released ones.
pub(super) fn carry_over(
    status: &mut KafkaUserStatus,
    resource: &KafkaUser,
    last_status: Option<&KafkaUserStatus>,
    released: &BTreeSet<Entity>,
) {
    let accounts = last_status.into_iter().flat_map(|last_status| &last_status.service_accounts);
    let is_retained =
        |name: &&String| !released.contains(&Entity::User(resource.service_account(name)));
    status.service_accounts = accounts.filter(is_retained).cloned().collect();
    let groups = last_status.into_iter().flat_map(|last_status| &last_status.groups);
    let is_retained = |id: &&String| !released.contains(&Entity::Group((*id).clone()));
    status.groups = groups.filter(is_retained).cloned().collect();
    // Until ServiceAccounts are recorded, `userName` identifies the previous one.
    if status.service_accounts.is_empty()
        && let Some(before) = last_account(resource, last_status)
        && (!resource.spec.authentication.service_accounts.is_empty()
            || !released.contains(&Entity::User(before.clone())))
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

    /// A KafkaUser that has taken over these ServiceAccounts.
    fn user(name: &str, second: u32, accounts: &[&str], status: &Value) -> Claimant {
        let metadata = json!({
            "name": name, "uid": name, "finalizers": [FINALIZER],
            "creationTimestamp": format!("2026-11-21T12:00:{second:02}Z"),
        });
        let authentication = json!({"type": "service-account", "serviceAccounts": accounts});
        let mut resource =
            (*resource(&metadata, &json!({"authentication": authentication}))).clone();
        resource.status = serde_json::from_value(status.clone()).unwrap();
        let claims = claims(&resource, resource.status.as_ref(), true);
        Claimant { resource: Arc::new(resource), claims, had_access: true }
    }

    fn account(name: &str) -> Entity {
        Entity::User(format!("system:serviceaccount:kafka:{name}"))
    }

    #[test]
    fn releases_entities_removed_from_spec() {
        let is_claimed = |claimant: &Claimant, name: &str| {
            let claim = claimant.claims.iter().find(|claim| claim.entity == account(name));
            claim.map(|claim| (claim.is_wanted, claim.is_held))
        };
        let status = json!({"serviceAccounts": ["web", "old"], "groups": ["g"]});
        let changed = user("a", 1, &["web", "new"], &status);
        assert_eq!(is_claimed(&changed, "web"), Some((true, true)));
        assert_eq!(is_claimed(&changed, "new"), Some((true, false)));
        assert_eq!(is_claimed(&changed, "old"), Some((false, true)));
        let group = changed.claims.iter().find(|it| it.entity == Entity::Group("g".to_owned()));
        assert!(group.is_some_and(|group| group.is_held && !group.is_wanted));
        // The status predates the list of ServiceAccounts.
        let status = json!({"userName": "system:serviceaccount:kafka:orders"});
        let listed = user("a", 1, &["web"], &status);
        assert_eq!(is_claimed(&listed, "orders"), Some((false, true)));
    }

    #[test]
    fn keeps_previous_service_account_until_list_is_recorded() {
        let name = "system:serviceaccount:kafka:orders";
        let listed = user("a", 1, &["web", "orders"], &json!({"userName": name}));
        let last_status = listed.resource.status.as_ref();
        // The brokers are down, so nothing is recorded yet.
        let mut next = KafkaUserStatus {
            user_name: Some(listed.resource.user_name().into_owned()),
            ..KafkaUserStatus::default()
        };
        carry_over(&mut next, &listed.resource, last_status, &BTreeSet::new());
        let claims = claims(&listed.resource, Some(&next), true);
        let held = claims.iter().filter(|claim| claim.is_held).map(|claim| &claim.entity);
        assert_eq!(held.collect::<Vec<_>>(), [&account("orders")]);
    }

    #[test]
    fn first_claimant_keeps_service_account() {
        let has = |accounts: &[&str]| json!({"serviceAccounts": accounts});
        let old = user("old", 1, &["web", "worker"], &has(&["web"]));
        let young = user("young", 2, &["worker"], &has(&["worker"]));
        let owner = |name: &str, is_releasing| Owner { name: name.to_owned(), is_releasing };
        let lost_to = |claimants: [&Claimant; 2]| lost_claims(claimants.into_iter());
        let taken =
            LostClaims::from([(("old".to_owned(), account("worker")), owner("young", false))]);
        assert_eq!(lost_to([&old, &young]), taken);
        let leaving = user("young", 2, &["other"], &has(&["worker"]));
        let taken =
            LostClaims::from([(("old".to_owned(), account("worker")), owner("young", true))]);
        assert_eq!(lost_to([&leaving, &old]), taken);
    }

    #[test]
    fn cluster_namespace_outranks_tenants() {
        let claimant = |namespace: &str, name: &str, second: u32| {
            let metadata = json!({
                "name": name, "namespace": namespace, "uid": namespace, "finalizers": [FINALIZER],
                "creationTimestamp": format!("2026-11-21T12:00:{second:02}Z"),
            });
            let cluster = json!({"clusterRef": {"name": "events", "namespace": "kafka"}});
            let resource = resource(&metadata, &cluster);
            let claims = claims(&resource, None, namespace == "shop");
            Claimant { resource, claims, had_access: namespace == "shop" }
        };
        // The tenant's resource is older and already holds the user.
        let claimants = [claimant("shop", "app", 1), claimant("kafka", "shop.app", 2)];
        let lost = lost_claims(claimants.iter());
        assert_eq!(successors(claimants.iter(), &lost), BTreeSet::from(["kafka".to_owned()]));
        let losers: Vec<&str> = lost.keys().map(|(uid, _)| uid.as_str()).collect();
        assert_eq!(losers, ["shop"]);
    }

    #[test]
    fn status_lists_entities_until_released() {
        let new = user("a", 1, &["web", "worker"], &json!({}));
        let has =
            BTreeSet::from([account("web"), account("worker"), Entity::Group("g".to_owned())]);
        let status = write_ahead_status(&new.resource, None, &has).unwrap();
        assert_eq!(status.service_accounts, ["web", "worker"]);
        assert_eq!(status.groups, ["g"]);
        assert_eq!(
            write_ahead_status(&new.resource, Some(&status), &has),
            None,
            "already recorded"
        );
        let mut next = KafkaUserStatus::default();
        carry_over(&mut next, &new.resource, Some(&status), &BTreeSet::from([account("web")]));
        assert_eq!(
            (next.service_accounts, next.groups),
            (vec!["worker".to_owned()], status.groups)
        );
        let single = resource(&json!({}), &json!({"authentication": {"type": "service-account"}}));
        let has = BTreeSet::from([account("app")]);
        assert_eq!(write_ahead_status(&single, None, &has), None, "this name never changes");
    }

    #[test]
    fn filter_drops_only_resources_whose_single_user_is_another() {
        let plain: KafkaUser = serde_json::from_value(json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1",
            "kind": "KafkaUser",
            "metadata": {"namespace": "kafka", "name": "app"},
            "spec": {"clusterRef": {"name": "events"}, "authentication": {"type": "tls"}},
        }))
        .unwrap();
        let others = BTreeSet::from(["other"]);
        assert!(may_claim(&plain, None, &BTreeSet::from(["app"])));
        assert!(!may_claim(&plain, None, &others));
        for (held, expected) in [
            (json!({"userName": "app"}), false),
            (json!({"userName": "former"}), true),
            (json!({"serviceAccounts": ["web"]}), true),
            (json!({"groups": ["billing"]}), true),
        ] {
            let held: KafkaUserStatus = serde_json::from_value(held).unwrap();
            assert_eq!(may_claim(&plain, Some(&held), &others), expected, "{held:?}");
        }
    }
}
