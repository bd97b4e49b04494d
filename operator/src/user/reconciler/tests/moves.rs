//! A KafkaUser changes its `clusterRef`. The world's cluster is the old one or the new one.

use serde_json::{Value, json};

use super::revocation::{HOME, TENANT, reads, reason, stalled, topics};
use super::world::{Id, USERS, World};
use crate::fake::Account;
use crate::fake::context::cluster_key;
use crate::worker::Reconciler;

const BOTH: [(Id, &str); 2] = [(HOME, "app"), (TENANT, "shop.app")];

fn spec() -> Value {
    reads(&["shop.a", "shop.b"])
}

/// `spec` for the cluster `dr/restored`, which has no worker.
fn away(mut spec: Value) -> Value {
    spec["clusterRef"] = json!({"name": "restored", "namespace": "dr"});
    spec
}

fn revoked(mut spec: Value) -> Value {
    spec["authentication"] = json!({"revoke": 1});
    spec
}

async fn granted(id: Id, spec: &Value) -> World {
    let mut world = World::new().await;
    world.apply(id, spec);
    world.settle().await;
    assert_eq!(reason(&world, id, "Ready").as_deref(), Some("InSync"));
    world
}

/// Makes the status one that `dr/restored` wrote for the current generation.
fn report_from_away(world: &World, id: Id) {
    let mut user = world.api.get(USERS, id).unwrap();
    user["status"]["clusterRef"] = json!({"name": "restored", "namespace": "dr"});
    user["status"]["observedGeneration"] = user["metadata"]["generation"].clone();
    world.api.put(USERS, id, user);
}

/// Marks the Secret as issued after the revocation, as `dr/restored` would.
fn reissue(world: &World, id: Id) {
    let mut secret = world.api.get("secrets", id).unwrap();
    secret["metadata"]["annotations"]["kafka.barnabas.dev/revoke"] = json!("1");
    world.api.put("secrets", id, secret);
}

/// A world whose cluster has never seen a resource that was ready in another one.
async fn arriving(id: Id) -> World {
    let old = granted(id, &spec()).await;
    report_from_away(&old, id);
    let mut world = World::new().await;
    world.api.put(USERS, id, old.api.get(USERS, id).unwrap());
    let mut secret = old.api.get("secrets", id).unwrap();
    secret["data"]["bootstrap.servers"] = json!("b2xk");
    world.api.put("secrets", id, secret);
    world.apply(id, &spec());
    world
}

fn moved_users(world: &World) -> usize {
    world.worker.context.connections.moved_users(&cluster_key()).len()
}

#[tokio::test]
async fn old_cluster_keeps_access_until_move_is_reverted() {
    for (id, user) in BOTH {
        let mut world = granted(id, &spec()).await;
        let (account, secret) = (world.kafka.account(user), world.api.get("secrets", id).unwrap());
        world.apply(id, &away(spec()));
        report_from_away(&world, id);
        let resource = world.api.get(USERS, id);
        world.restart();
        world.settle().await;
        assert_eq!((world.kafka.account(user), moved_users(&world)), (account.clone(), 1));
        assert_eq!(world.api.get(USERS, id), resource, "the status is the new cluster's");
        assert!(!world.worker.is_resync_urgent());
        world.apply(id, &spec());
        world.settle().await;
        assert_eq!((world.kafka.account(user), moved_users(&world)), (account, 0));
        assert_eq!(reason(&world, id, "Ready").as_deref(), Some("InSync"));
        assert_eq!(world.api.get("secrets", id).unwrap()["data"], secret["data"]);
        assert!(world.kafka.state().revocations.is_empty());
    }
}

#[tokio::test]
async fn old_cluster_only_narrows_access_and_still_enforces_grant() {
    let mut world = granted(TENANT, &spec()).await;
    world.apply(TENANT, &away(reads(&["shop.b", "shop.c"])));
    world.settle().await;
    assert_eq!(topics(&world, "shop.app"), ["shop.b"]);
    world.tenants.remove("shop");
    world.settle().await;
    assert!(topics(&world, "shop.app").is_empty());
}

#[tokio::test]
async fn old_cluster_releases_removed_service_account() {
    let accounts = |names: &[&str]| {
        let mut spec = spec();
        spec["authentication"] = json!({"type": "service-account", "serviceAccounts": names});
        spec
    };
    let mut world = granted(TENANT, &accounts(&["a", "b"])).await;
    world.apply(TENANT, &away(accounts(&["b", "c"])));
    world.settle().await;
    let count = |name: &str| topics(&world, &format!("system:serviceaccount:shop:{name}")).len();
    assert_eq!(["a", "b", "c"].map(count), [0, 2, 0]);
}

#[tokio::test]
async fn moving_away_frees_no_quota() {
    let mut world = World::new().await;
    world.tenants.insert("shop", json!({"limits": {"producerByteRate": 10}}));
    let spec = json!({"quotas": {"producerByteRate": 10}});
    world.apply(TENANT, &spec);
    world.settle().await;
    world.apply(TENANT, &away(spec.clone()));
    world.apply(("shop", "second"), &spec);
    world.settle().await;
    assert_eq!(stalled(&world, ("shop", "second")).as_deref(), Some("ProducerLimit"));
}

#[tokio::test]
async fn deletion_and_revocation_reach_old_cluster_after_outage() {
    for ((id, user), deletes) in BOTH.into_iter().flat_map(|it| [(it, true), (it, false)]) {
        let mut world = granted(id, &spec()).await;
        world.apply(id, &away(spec()));
        world.settle().await;
        if deletes {
            world.api.remove(USERS, id);
        } else {
            world.apply(id, &away(revoked(spec())));
            reissue(&world, id);
        }
        world.kafka.state().fails_after = Some(0);
        assert!(world.reconcile(None).await.is_err());
        world.kafka.state().fails_after = None;
        world.restart();
        world.settle().await;
        assert_eq!((world.kafka.account(user), moved_users(&world)), (Account::default(), 0));
        assert!(world.kafka.state().revocations.contains_key(user));
        assert!(world.ledger("users").is_empty());
    }
}

#[tokio::test]
async fn carries_out_missed_revocation_on_return() {
    for has_foreign_status in [true, false] {
        let mut world = granted(TENANT, &spec()).await;
        world.apply(TENANT, &away(revoked(spec())));
        if has_foreign_status {
            report_from_away(&world, TENANT);
        } else {
            world.kafka.state().fails_after = Some(0);
            assert!(world.reconcile(None).await.is_err());
            world.kafka.state().fails_after = None;
        }
        reissue(&world, TENANT);
        world.apply(TENANT, &revoked(spec()));
        world.settle().await;
        assert!(world.kafka.state().revocations.contains_key("shop.app"));
        assert_eq!(world.kafka.account("shop.app").passwords.len(), 1);
    }
}

#[tokio::test]
async fn secret_keeps_password_and_changes_after_new_cluster_has_user() {
    for (id, user) in BOTH {
        let mut world = arriving(id).await;
        let before = world.api.get("secrets", id).unwrap()["data"].take();
        let kafka = world.kafka.clone();
        world.api.set_hook(move |request| {
            if request.kind == "secrets" && !request.is_read() {
                let account = kafka.account(user);
                assert_eq!((account.passwords.len(), account.acls.len()), (1, 2));
            }
            None
        });
        world.settle().await;
        let after = world.api.get("secrets", id).unwrap()["data"].take();
        assert_eq!(after["password"], before["password"]);
        assert_ne!(after["bootstrap.servers"], before["bootstrap.servers"]);
        assert_eq!(reason(&world, id, "Ready").as_deref(), Some("InSync"));
        assert!(world.api.get(USERS, id).unwrap()["status"]["movedFrom"].is_null());
    }
}

#[tokio::test]
async fn move_neither_takes_over_nor_deletes_existing_user() {
    for (id, user) in BOTH {
        let mut world = arriving(id).await;
        let existing = Account { passwords: [(2, 4096)].into(), ..Account::default() };
        world.kafka.state().users.insert(user.to_owned(), existing.clone());
        let secret = world.api.get("secrets", id);
        world.settle().await;
        world.restart();
        world.settle().await;
        assert_eq!(stalled(&world, id).as_deref(), Some("UserExists"));
        assert_eq!(world.api.get("secrets", id), secret);
        world.delete(id);
        world.settle().await;
        assert_eq!((world.api.get(USERS, id), world.kafka.account(user)), (None, existing));
    }
}

#[tokio::test]
async fn reports_missing_cluster_before_missing_grant() {
    let mut world = granted(TENANT, &spec()).await;
    world.cluster = None;
    world.tenants.clear();
    world.settle().await;
    assert_eq!(reason(&world, TENANT, "Ready").as_deref(), Some("ClusterNotFound"));
}
