//! A restored cluster opens its listeners only with the access of the current KafkaUsers.

use std::collections::BTreeSet;

use barnabas_crds::cluster::{RestoreFrom, RestorePhase, RestoreStatus};
use serde_json::{Value, json};

use super::world::World;
use crate::fake::{Account, CLUSTER_WIDE};
use crate::kafka::{AclEntry, HOLD_LISTENERS};
use crate::user::plan::ObservedUsers;
use crate::user::restored::revocations;
use crate::user::validate::DENY;

fn reads(topics: &[&str]) -> Value {
    json!({"acls": [{"topics": topics, "operations": ["Read"]}]})
}

pub(super) fn set_phase(world: &mut World, phase: RestorePhase) {
    let status = world.cluster.as_mut().unwrap().status.as_mut().unwrap();
    status.restore = Some(RestoreStatus { phase, ..RestoreStatus::default() });
}

pub(super) fn is_open(world: &World) -> bool {
    world.kafka.state().groups.get(CLUSTER_WIDE).is_some_and(|it| it.contains_key(HOLD_LISTENERS))
}

/// A new Kubernetes cluster whose Kafka has the users `app`, `gone` and `shop.app`. Only `app`
/// still has a KafkaUser, which lost a topic after the backup.
async fn restored() -> World {
    let mut source = World::new().await;
    for id in [("kafka", "app"), ("kafka", "gone"), ("shop", "app")] {
        source.apply(id, &reads(&["shop.a", "shop.b"]));
    }
    source.reconcile(None).await.unwrap();
    let mut world = World::new().await;
    world.kafka.state().users.clone_from(&source.kafka.state().users);
    world.apply(("kafka", "app"), &reads(&["shop.a"]));
    set_phase(&mut world, RestorePhase::ReconcilingUsers);
    world
}

fn assert_only_current_access(world: &World) {
    let app = world.kafka.account("app");
    assert_eq!((app.acls.len(), app.passwords.len()), (1, 1), "{app:?}");
    assert_eq!(world.kafka.account("gone"), Account::default());
    assert_eq!(world.kafka.account("shop.app"), Account::default());
    assert!(world.kafka.state().revocations.is_empty());
}

#[tokio::test]
async fn changes_nothing_until_metadata_is_restored() {
    let mut world = restored().await;
    set_phase(&mut world, RestorePhase::Restoring);
    let before = world.kafka.state().users.clone();
    world.settle().await;
    assert_eq!(world.kafka.state().users, before);
    assert!(!is_open(&world));
}

#[tokio::test]
async fn opens_listeners_last_despite_crashes() {
    let mut world = restored().await;
    for requests in 0..40 {
        world.restart();
        world.kafka.state().fails_after = Some(requests);
        let _interrupted = world.reconcile(None).await;
        if is_open(&world) {
            return assert_only_current_access(&world);
        }
    }
    panic!("the listeners stayed closed");
}

#[tokio::test]
async fn keeps_listeners_closed_while_acls_are_hidden() {
    let mut world = restored().await;
    world.kafka.state().is_open = true;
    for _ in 0..3 {
        assert!(world.reconcile(None).await.is_err());
    }
    assert!(!is_open(&world));
    world.kafka.state().is_open = false;
    world.settle().await;
    assert!(is_open(&world));
    assert_only_current_access(&world);
}

#[tokio::test]
async fn rejected_resource_regains_no_access() {
    let mut world = restored().await;
    world.apply(("shop", "app"), &reads(&["salaries"]));
    world.settle().await;
    assert!(is_open(&world));
    assert_only_current_access(&world);
}

#[tokio::test]
async fn tenant_regains_users_from_backup_without_owners() {
    let mut world = restored().await;
    let quotas = [("producer_byte_rate".to_owned(), 5.0)].into();
    let limited = Account { quotas, ..Account::default() };
    world.kafka.state().users.insert("shop.limited".to_owned(), limited);
    world.settle().await;
    for name in ["app", "limited"] {
        world.apply(("shop", name), &json!({"quotas": {"producerByteRate": 5}}));
        world.settle().await;
        assert_eq!(world.kafka.account(&format!("shop.{name}")).passwords.len(), 1, "{name}");
    }
}

#[tokio::test]
async fn keeps_denials_beside_kept_group_without_groups_claim() {
    let allow = restored().await.kafka.account("app").acls.pop_first().unwrap();
    let deny = AclEntry { permission_type: DENY, ..allow.clone() };
    let acls = [("Group:oauth:p:a", allow), ("oauth:p:ann", deny)];
    let acls = acls.map(|(name, acl)| (name.to_owned(), BTreeSet::from([acl])));
    let all = ObservedUsers { acls: Some(acls.into()), ..ObservedUsers::default() };
    assert!(revocations(&all, &["Group:*".to_owned()], &BTreeSet::new(), false).is_empty());
}

#[tokio::test]
async fn revokes_nothing_after_release() {
    let mut world = restored().await;
    world.settle().await;
    world.restart();
    world.reconcile(None).await.unwrap();
    assert_only_current_access(&world);
}

#[tokio::test]
async fn keeps_unmanaged_and_listed_users_and_effective_denials() {
    let mut world = restored().await;
    let allowed = Account { acls: world.kafka.account("gone").acls, ..Account::default() };
    let denials = allowed.acls.iter().map(|acl| AclEntry { permission_type: DENY, ..acl.clone() });
    let kept = [
        ("manual", Account { passwords: [(1, 8192)].into(), ..allowed.clone() }),
        ("CN=partner-1", allowed.clone()),
        ("*", allowed.clone()),
        ("banned", Account { acls: denials.collect(), ..Account::default() }),
    ];
    for (name, account) in kept.iter().cloned().chain([("CN=other", allowed)]) {
        world.kafka.state().users.insert(name.to_owned(), account);
    }
    let keep_users = vec!["CN=partner-*".to_owned(), "CN=oth".to_owned()];
    world.cluster.as_mut().unwrap().spec.restore_from =
        Some(RestoreFrom { keep_users, ..RestoreFrom::default() });
    world.settle().await;
    assert!(is_open(&world));
    for (name, account) in kept {
        assert_eq!(world.kafka.account(name), account, "{name}");
    }
    assert_eq!(world.kafka.account("CN=other"), Account::default());
}

#[tokio::test]
async fn restricted_resource_wins_over_keep_users() {
    let mut world = restored().await;
    world.cluster.as_mut().unwrap().spec.restore_from =
        Some(RestoreFrom { keep_users: vec!["a*".to_owned()], ..RestoreFrom::default() });
    world.settle().await;
    assert!(is_open(&world));
    assert_only_current_access(&world);
}

#[tokio::test]
async fn spec_wins_over_restored_dynamic_configs() {
    let mut world = restored().await;
    let configs = ["log.retention.ms", "max.connections"].map(|it| (it.to_owned(), "9".to_owned()));
    world.kafka.state().groups.insert(CLUSTER_WIDE.to_owned(), configs.into());
    world.cluster.as_mut().unwrap().spec.config =
        serde_json::from_value(json!({"log.retention.ms": -1})).unwrap();
    world.settle().await;
    let names: Vec<String> = world.kafka.state().groups[CLUSTER_WIDE].keys().cloned().collect();
    assert_eq!(names, [HOLD_LISTENERS, "max.connections"]);
}
