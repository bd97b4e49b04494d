//! Revocation waits for no Secret, listener, finalizer or cluster.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::world::{Id, LISTENERS, USERS, World};
use crate::fake::{Account, Fault};

pub(super) const HOME: Id = ("kafka", "app");
pub(super) const TENANT: Id = ("shop", "app");

pub(super) fn reads(topics: &[&str]) -> Value {
    json!({"acls": [{"topics": topics, "operations": ["Read"]}]})
}

pub(super) fn topics(world: &World, user: &str) -> Vec<String> {
    world.kafka.account(user).acls.into_iter().map(|acl| acl.resource_name).collect()
}

pub(super) fn stalled(world: &World, id: Id) -> Option<String> {
    reason(world, id, "Stalled")
}

pub(super) fn reason(world: &World, id: Id, type_: &str) -> Option<String> {
    let user = world.api.get(USERS, id)?;
    let mut conditions = user["status"]["conditions"].as_array()?.iter();
    Some(conditions.find(|it| it["type"] == type_)?["reason"].as_str()?.to_owned())
}

/// The users `app` and `shop.app`, which may read `shop.a` and `shop.b`.
async fn granted() -> World {
    let mut world = World::new().await;
    for id in [HOME, TENANT] {
        world.apply(id, &reads(&["shop.a", "shop.b"]));
    }
    world.settle().await;
    for user in ["app", "shop.app"] {
        assert_eq!(topics(&world, user), ["shop.a", "shop.b"]);
        assert_eq!(world.kafka.account(user).passwords.len(), 1);
    }
    world
}

#[tokio::test]
async fn enforces_grant_and_limits_after_finalizer_removal() {
    let mut world = granted().await;
    world.tenants.insert("shop", json!({"limits": {"producerByteRate": 10}}));
    let mut spec = reads(&["shop.a"]);
    spec["quotas"] = json!({"producerByteRate": 10});
    world.apply(TENANT, &spec);
    world.settle().await;
    world.set_finalizer(TENANT, false);
    world.apply(("shop", "second"), &spec);
    spec["acls"] = reads(&["shop.a", "salaries"])["acls"].clone();
    world.apply(TENANT, &spec);
    world.restart();
    world.settle().await;
    assert_eq!(stalled(&world, ("shop", "second")).as_deref(), Some("ProducerLimit"));
    world.tenants.remove("shop");
    world.settle().await;
    assert!(topics(&world, "shop.app").is_empty());
}

#[tokio::test]
async fn rejected_change_frees_no_quota() {
    let mut world = World::new().await;
    world.tenants.insert("shop", json!({"limits": {"producerByteRate": 100}}));
    let younger = ("shop", "younger");
    for (id, rate) in [(TENANT, 1), (younger, 99), (younger, 1000), (TENANT, 100)] {
        world.apply(id, &json!({"quotas": {"producerByteRate": rate}}));
        world.settle().await;
    }
    assert_eq!(stalled(&world, TENANT).as_deref(), Some("ProducerLimit"));
    assert!(world.kafka.account("shop.app").quotas["producer_byte_rate"] < 2.0);
}

#[tokio::test]
async fn revokes_user_deleted_during_operator_downtime() {
    let mut world = granted().await;
    for id in [HOME, TENANT] {
        world.set_finalizer(id, false);
        world.delete(id);
    }
    // A successor that is not permitted does not shield the user.
    world.apply(TENANT, &reads(&["salaries"]));
    world.restart();
    world.settle().await;
    assert_eq!(world.kafka.account("app"), Account::default());
    assert_eq!(world.kafka.account("shop.app"), Account::default());
    assert!(world.ledger("users").is_empty());
}

#[tokio::test]
async fn keeps_user_restored_with_new_uid() {
    for (id, user) in [(HOME, "app"), (TENANT, "shop.app")] {
        let mut world = granted().await;
        let passwords = world.kafka.account(user).passwords;
        // The Secret still names the old uid as its owner, so the restored resource has to wait.
        world.api.remove(USERS, id);
        world.apply(id, &reads(&["shop.a"]));
        world.set_finalizer(id, true);
        world.restart();
        world.settle().await;
        assert_eq!(topics(&world, user), ["shop.a"]);
        assert_eq!(world.kafka.account(user).passwords, passwords);
        world.set_finalizer(id, false);
        world.delete(id);
        world.settle().await;
        assert_eq!(world.kafka.account(user), Account::default());
    }
}

#[tokio::test]
async fn does_not_revoke_user_missing_from_watch_cache() {
    for fault in [Fault::None, Fault::Kind(USERS, 403), Fault::Kind(USERS, 500)] {
        let mut world = granted().await;
        let before = world.kafka.state().users.clone();
        world.unwatched = Some("shop");
        world.api.set_fault(fault);
        world.restart();
        world.settle().await;
        assert_eq!(world.kafka.state().users, before, "{fault:?}");
    }
}

/// Creates a user as Kafka's tools do.
fn create_by_hand(world: &World, user: &str) -> Account {
    let manual = Account { passwords: [(2, 4096)].into(), ..Account::default() };
    world.kafka.state().users.insert(user.to_owned(), manual.clone());
    manual
}

/// Creates a Secret with a password, and returns a spec that names it in `passwordFrom`.
pub(super) fn with_password_from(world: &World, namespace: &'static str) -> Value {
    let secret = json!({"metadata": {"name": "chosen"}, "data": {"password": "bWluZQ=="}});
    world.api.put("secrets", (namespace, "chosen"), secret);
    let mut spec = reads(&["shop.a"]);
    spec["authentication"] = json!({"passwordFrom": {"name": "chosen"}});
    spec
}

#[tokio::test]
async fn tenant_cannot_take_over_or_delete_unmanaged_user() {
    for (has_finalizer, is_chosen) in [(true, false), (false, true), (true, true)] {
        let mut world = World::new().await;
        let manual = create_by_hand(&world, "shop.app");
        let spec = if is_chosen { with_password_from(&world, "shop") } else { reads(&["shop.a"]) };
        world.apply(TENANT, &spec);
        world.set_finalizer(TENANT, has_finalizer);
        world.settle().await;
        assert_eq!(stalled(&world, TENANT).as_deref(), Some("UserExists"));
        world.delete(TENANT);
        world.settle().await;
        assert!(world.users().is_empty());
        assert_eq!(world.kafka.account("shop.app"), manual);
    }
}

#[tokio::test]
async fn restored_tenant_takes_over_user_without_ledger() {
    let (mut users, mut owners) = (BTreeMap::new(), BTreeMap::new());
    // The second API server has nothing but the manifests.
    for _ in 0..2 {
        let mut world = World::new().await;
        world.kafka.state().users = users;
        world.kafka.state().owners = owners;
        let spec = with_password_from(&world, "shop");
        world.apply(TENANT, &spec);
        world.settle().await;
        assert_eq!(reason(&world, TENANT, "Ready").as_deref(), Some("InSync"));
        assert_eq!(world.kafka.account("shop.app").passwords.len(), 1);
        users = world.kafka.state().users.clone();
        owners = world.kafka.state().owners.clone();
    }
}

#[tokio::test]
async fn deletes_unmanaged_user_only_after_takeover() {
    let mut world = World::new().await;
    let manual = create_by_hand(&world, "app");
    world.apply(HOME, &json!({"authentication": {"passwordFrom": {"name": "missing"}}}));
    world.set_finalizer(HOME, true);
    world.settle().await;
    world.delete(HOME);
    world.settle().await;
    assert!(world.users().is_empty());
    assert_eq!(world.kafka.account("app"), manual);

    let spec = with_password_from(&world, "kafka");
    world.apply(HOME, &spec);
    world.settle().await;
    assert_eq!(topics(&world, "app"), ["shop.a"]);
    world.delete(HOME);
    world.settle().await;
    assert_eq!(world.kafka.account("app"), Account::default());
}

#[tokio::test]
async fn revokes_access_despite_missing_secret_or_listener() {
    let missing = json!({"type": "scram-sha-512", "passwordFrom": {"name": "missing"}});
    for (authentication, passwords) in [(missing, 1), (json!({"type": "tls"}), 0)] {
        let mut world = granted().await;
        let mut spec = reads(&["shop.a", "shop.c"]);
        spec["authentication"] = authentication;
        spec["quotas"] = json!({"producerByteRate": 1});
        world.apply(TENANT, &spec);
        world.settle().await;
        assert_eq!(topics(&world, "shop.app"), ["shop.a"]);
        let account = world.kafka.account("shop.app");
        assert_eq!((account.quotas.len(), account.passwords.len()), (1, passwords));
        world.api.remove("secrets", TENANT);
        world.settle().await;
        assert!(world.kafka.account("shop.app").passwords.is_empty());
    }
}

#[tokio::test]
async fn failing_requests_for_secrets_delay_no_revocation() {
    let mut world = granted().await;
    world.api.set_fault(Fault::Kind("secrets", 500));
    world.apply(HOME, &reads(&["shop.a"]));
    world.delete(TENANT);
    assert!(world.reconcile(None).await.is_err());
    assert_eq!(topics(&world, "app"), ["shop.a"]);
    assert_eq!(world.kafka.account("shop.app"), Account::default());
}

#[tokio::test]
async fn deleted_secret_gets_new_password() {
    let mut world = granted().await;
    let before = world.kafka.account("app").passwords;
    world.api.remove("secrets", HOME);
    world.reconcile(None).await.unwrap();
    let after = world.kafka.account("app").passwords;
    assert!(after.len() == 1 && after != before);
}

#[tokio::test]
async fn revokes_deleted_users_when_cluster_returns() {
    for (id, is_revoked) in [("first", true), ("on-new-volumes", false)] {
        let mut world = granted().await;
        world.cluster = None;
        world.delete(HOME);
        world.delete(TENANT);
        world.reconcile(None).await.unwrap();
        assert!(world.users().is_empty(), "a deletion does not wait for the cluster");
        let events = world.api.list("events");
        assert_eq!(events.iter().filter(|it| it["reason"] == "RevocationDeferred").count(), 2);
        // The operator's Role was deleted with the tenant's namespace.
        world.api.set_fault(Fault::Kind(USERS, 403));
        world.restart();
        world.start_cluster(id, &LISTENERS);
        world.settle().await;
        for user in ["app", "shop.app"] {
            assert_eq!(world.kafka.account(user) == Account::default(), is_revoked, "{id} {user}");
        }
        assert!(world.ledger("users").is_empty());
    }
}

#[tokio::test]
async fn defers_deletion_until_revocation_is_recorded() {
    let mut world = World::new().await;
    world.api.set_fault(Fault::Writes("configmaps", 403));
    world.apply(HOME, &reads(&["orders"]));
    world.settle().await;
    assert_eq!(topics(&world, "app"), ["orders"], "a quota of ConfigMaps blocks no user");
    assert_eq!(reason(&world, HOME, "Warning").as_deref(), Some("RevocationNotRecorded"));
    world.cluster = None;
    world.delete(HOME);
    world.settle().await;
    assert_eq!(stalled(&world, HOME).as_deref(), Some("RevocationNotRecorded"));
    world.api.set_fault(Fault::None);
    world.restart();
    world.settle().await;
    assert!(world.users().is_empty());
    assert_eq!(world.api.list("configmaps").len(), 1);
}

#[tokio::test]
async fn revokes_hidden_acls_once_authorizer_is_enabled() {
    let mut world = granted().await;
    world.start_cluster("first", &[]);
    world.delete(HOME);
    world.settle().await;
    assert!(world.api.get(USERS, HOME).is_none());
    world.start_cluster("first", &LISTENERS);
    world.settle().await;
    assert_eq!(world.kafka.account("app"), Account::default());
}

#[tokio::test]
async fn isolates_group_configs_between_namespaces() {
    let spec = json!({
        "acls": [{"groups": ["shop.app"], "operations": ["Read"]}],
        "groupConfigs": {"shop.app": {"share.isolation.level": "read_committed"}},
    });
    let mut world = World::new().await;
    world.tenants.insert("web", json!({"groupPrefixes": ["shop.app"]}));
    world.tenants.remove("shop");
    for id in [("ungranted", "app"), ("web", "app"), TENANT] {
        world.apply(id, &spec);
    }
    world.settle().await;
    assert_eq!(stalled(&world, ("web", "app")), None);
    // The group passes from one tenant to the other.
    world.tenants.extend([("web", json!({})), ("shop", json!({}))]);
    world.settle().await;
    assert_eq!(stalled(&world, TENANT), None);
    assert_eq!(world.api.get(USERS, TENANT).unwrap()["status"]["groups"], json!(["shop.app"]));
    assert_eq!(world.kafka.state().groups["shop.app"].len(), 1);
}

#[tokio::test]
async fn hands_renamed_user_only_to_permitted_successor() {
    for (old, user, topic, is_kept) in [
        (HOME, "app", "shop.b", true),
        (TENANT, "shop.app", "shop.b", true),
        (TENANT, "shop.app", "salaries", false),
    ] {
        let mut world = World::new().await;
        let mut spec = with_password_from(&world, old.0);
        world.apply(old, &spec);
        world.settle().await;
        spec["userName"] = json!("app");
        spec["acls"] = reads(&[topic])["acls"].take();
        world.apply((old.0, "renamed"), &spec);
        world.settle().await;
        world.delete(old);
        world.reconcile(Some(old)).await.unwrap();
        assert!(world.api.get(USERS, old).is_none());
        assert_eq!(world.kafka.account(user).passwords.len(), usize::from(is_kept));
        assert_eq!(topics(&world, user), Vec::from_iter(is_kept.then_some(topic)));
        world.delete((old.0, "renamed"));
        world.settle().await;
        assert_eq!(world.kafka.account(user), Account::default());
    }
}

#[tokio::test]
async fn revokes_renamed_user_if_successor_is_blocked() {
    for is_name_taken in [false, true] {
        let (mut world, new) = (World::new().await, (HOME.0, "renamed"));
        let mut spec = with_password_from(&world, HOME.0);
        world.apply(HOME, &spec);
        world.settle().await;
        spec["userName"] = json!("app");
        world.apply(new, &spec);
        world.settle().await;
        if is_name_taken {
            world.api.put("secrets", new, json!({"metadata": {"name": "renamed"}}));
        } else {
            world.api.remove("secrets", (HOME.0, "chosen"));
        }
        world.delete(HOME);
        world.restart();
        world.settle().await;
        assert_eq!(world.kafka.account("app"), Account::default());
    }
}

#[tokio::test]
async fn follows_hibernation_of_cluster() {
    let mut world = World::new().await;
    world.apply(HOME, &json!({}));
    for (hibernate, reason) in [(true, "Hibernated"), (false, "WaitingForCluster")] {
        let cluster = world.cluster.as_mut().unwrap();
        cluster.spec.hibernate = hibernate;
        cluster.status.as_mut().unwrap().brokers = Some("0/1".to_owned());
        world.settle().await;
        assert_eq!(
            world.api.get(USERS, HOME).unwrap()["status"]["conditions"][1]["reason"],
            reason
        );
    }
}

#[tokio::test]
async fn user_deleted_during_hibernation_is_revoked_on_waking() {
    let mut world = World::new().await;
    world.apply(HOME, &json!({}));
    world.settle().await;
    let awake = world.cluster.clone();
    let cluster = world.cluster.as_mut().unwrap();
    cluster.spec.hibernate = true;
    cluster.status.as_mut().unwrap().brokers = Some("0/1".to_owned());
    world.delete(HOME);
    world.settle().await;
    assert!(world.api.get(USERS, HOME).is_none());
    assert_ne!(world.kafka.account("app"), Account::default());
    world.cluster = awake;
    world.restart();
    world.settle().await;
    assert_eq!(world.kafka.account("app"), Account::default());
}

#[tokio::test]
async fn keeps_finalizer_during_hibernation_if_ledger_is_unreadable() {
    let mut world = granted().await;
    let cluster = world.cluster.as_mut().unwrap();
    cluster.spec.hibernate = true;
    cluster.status.as_mut().unwrap().brokers = Some("0/1".to_owned());
    world.api.set_fault(Fault::Kind("configmaps", 403));
    world.restart();
    world.delete(HOME);
    world.settle().await;
    assert_eq!(stalled(&world, HOME).as_deref(), Some("RevocationNotRecorded"));
    world.cluster = None;
    world.settle().await;
    assert!(world.api.get(USERS, HOME).is_none());
}

/// A cluster with a client hold. Before it, `app` was deleted and `shop.app` lost a topic.
async fn returned() -> World {
    let mut world = granted().await;
    world.set_finalizer(HOME, false);
    world.delete(HOME);
    world.apply(TENANT, &reads(&["shop.a"]));
    world.restart();
    assert!(!world.accepts_clients());
    world
}

fn assert_revoked(world: &World) {
    assert_eq!(world.kafka.account("app"), Account::default());
    assert_eq!(topics(world, "shop.app"), ["shop.a"]);
}

#[tokio::test]
async fn accepts_clients_only_after_revocations() {
    let mut world = returned().await;
    for requests in 0..40 {
        world.restart();
        world.kafka.state().fails_after = Some(requests);
        let _interrupted = world.reconcile(None).await;
        if world.accepts_clients() {
            return assert_revoked(&world);
        }
    }
    panic!("the hold did not end");
}

#[tokio::test]
async fn holds_clients_while_deletions_are_unknown() {
    for fault in
        [Fault::Kind("configmaps", 403), Fault::Kind("configmaps", 500), Fault::Kind(USERS, 500)]
    {
        let mut world = returned().await;
        world.api.set_fault(fault);
        let _failed = world.reconcile(None).await;
        assert!(!world.accepts_clients(), "{fault:?}");
    }
}

#[tokio::test]
async fn accepts_clients_despite_unrelated_failures() {
    for fault in [
        Fault::Kind("secrets", 403),
        Fault::Kind("secrets", 500),
        Fault::Writes(USERS, 500),
        Fault::Writes("configmaps", 500),
    ] {
        let mut world = returned().await;
        world.api.set_fault(fault);
        let _failed = world.reconcile(None).await;
        assert!(world.accepts_clients(), "{fault:?}");
        assert_revoked(&world);
    }
}

#[tokio::test]
async fn accepts_clients_after_resync_without_users() {
    let mut world = World::new().await;
    assert!(!world.accepts_clients());
    world.reconcile(Some(HOME)).await.unwrap();
    assert!(!world.accepts_clients());
    world.reconcile(None).await.unwrap();
    assert!(world.accepts_clients());
}

#[tokio::test]
async fn template_exports_only_passwords_whose_secret_allows_it() {
    for (template, is_labeled, expected) in [
        (json!({"annotations": {"copy-to": "web"}}), false, Some("PasswordSourceUnlabeled")),
        (json!({"labels": {"copy-to": "web"}}), false, Some("PasswordSourceUnlabeled")),
        (json!({"annotations": {"copy-to": "web"}}), true, None),
        (json!({"pkcs12": false}), false, None),
    ] {
        let mut world = World::new().await;
        let mut spec = with_password_from(&world, "shop");
        // An existing reference is no exception.
        world.apply(TENANT, &spec);
        world.settle().await;
        let mut source = world.api.get("secrets", ("shop", "chosen")).unwrap();
        source["metadata"]["labels"] =
            json!({"kafka.barnabas.dev/password-source": is_labeled.to_string()});
        world.api.put("secrets", ("shop", "chosen"), source);
        spec["secretTemplate"] = template;
        world.apply(TENANT, &spec);
        world.settle().await;
        assert_eq!(stalled(&world, TENANT).as_deref(), expected);
        let secret = world.api.get("secrets", TENANT).unwrap().to_string();
        assert_eq!(secret.contains("copy-to"), is_labeled);
        assert_eq!(world.kafka.account("shop.app").passwords.len(), 1);
    }
}
