//! A revoked credential stops working, and nothing else revokes one.

use std::sync::Arc;

use barnabas_crds::KafkaUser;
use barnabas_crds::cluster::RestorePhase;
use barnabas_metadata::revocation::Revocation;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Secret;
use serde_json::{Value, json};

use super::restore::{is_open, set_phase};
use super::revocation::{HOME, TENANT, reads, reason, stalled, with_password_from};
use super::world::{Id, USERS, World};
use crate::cluster::fixtures::with_bucket;
use crate::connections::ClusterTrust;
use crate::fake::context::cluster_key;
use crate::fake::{FakeKafka, Fault};
use crate::pki::{CaSet, DAY, Identity};
use crate::user::password::Password;
use crate::user::revocation::{Record, TENANT_RECORDS_MAX};
use crate::user::secret::{stored_certificate, stored_password};

type Step = fn(&World);

const TYPES: [&str; 2] = ["scram-sha-512", "tls"];
const USER: &str = "shop.app";
const RENAMED: Id = ("shop", "renamed");

/// Three brokers with listeners for passwords, certificates and ServiceAccounts.
async fn cluster() -> World {
    let mut world = World::new().await;
    let mut clients = CaSet::default();
    clients.add("clients", Timestamp::now().as_second() - 300 * DAY).unwrap();
    let trust = ClusterTrust { nodes: clients.clone(), clients, ..ClusterTrust::default() };
    world.worker.context.connections.set_trust(&cluster_key(), Some(Arc::new(trust)));
    start(&mut world, "first");
    world
}

fn start(world: &mut World, cluster_id: &str) {
    world.start_cluster(cluster_id, &["scram-sha-512", "tls", "service-account"]);
    let status = world.cluster.as_mut().unwrap().status.as_mut().unwrap();
    for id in 1..=3 {
        let name = format!("events-{id}");
        let pod = json!({"metadata": {"name": name}, "status": {"podIP": format!("192.0.2.{id}")}});
        world.api.put("pods", ("kafka", &name), pod);
        let node = json!({"id": id, "pod": name, "state": "Running"});
        status.nodes.push(serde_json::from_value(node).unwrap());
        world.kafka.state().brokers.insert(id);
    }
}

fn spec(type_: &str, revoke: Option<i64>) -> Value {
    let mut spec = reads(&["shop.a"]);
    spec["authentication"] = json!({"type": type_, "revoke": revoke});
    spec["secretTemplate"] = json!({"pkcs12": false});
    spec
}

async fn apply(world: &mut World, type_: &str, revoke: Option<i64>) {
    world.apply(TENANT, &spec(type_, revoke));
    world.settle().await;
}

/// A world with the user `shop.app`, and a copy of its Secret.
async fn leaked(type_: &str) -> (World, Secret) {
    let mut world = cluster().await;
    world.apply(TENANT, &spec(type_, None));
    world.reconcile(None).await.unwrap();
    let secret = secret(&world, TENANT);
    assert!(works(&world, &secret));
    (world, secret)
}

fn secret(world: &World, id: Id) -> Secret {
    serde_json::from_value(world.api.get("secrets", id).unwrap()).unwrap()
}

fn stored(world: &World) -> Revocation {
    world.kafka.state().revocations.get(USER).copied().unwrap_or_default()
}

/// Whether the brokers would accept the Secret's credential for `shop.app`.
fn works(world: &World, secret: &Secret) -> bool {
    if let Some(certificate) = stored_certificate(secret) {
        return certificate.revocation_number() >= stored(world).certificates;
    }
    let (text, nonce) = stored_password(secret).unwrap();
    let iterations = Password { text, nonce, is_chosen: false }.expected().iterations;
    world.kafka.account(USER).passwords.values().any(|it| *it == iterations)
}

/// Asserts that only the current Secret works. Two passwords can have the same iterations.
fn assert_replaced(world: &World, old: &Secret) {
    let new = secret(world, TENANT);
    assert!(is_ready(world) && works(world, &new) && stored(world).number > 0);
    for key in ["password", "user.key"] {
        let value = |it: &Secret| it.data.as_ref().unwrap().get(key).cloned();
        assert!(value(old).is_none() || value(old) != value(&new));
    }
    assert!(world.kafka.account(USER).passwords.len() <= 1);
    assert!(stored_certificate(old).is_none() || !works(world, old));
}

fn is_ready(world: &World) -> bool {
    let user: KafkaUser = serde_json::from_value(world.api.get(USERS, TENANT).unwrap()).unwrap();
    user.status.is_some_and(|it| it.observed_generation == user.metadata.generation)
        && reason(world, TENANT, "Ready").as_deref() == Some("InSync")
}

fn progress(world: &World) -> Value {
    world.api.get(USERS, TENANT).unwrap()["status"]["revocation"].clone()
}

fn put_certificate(world: &World, Identity { certificate, key }: &Identity) -> Secret {
    let mut secret = secret(world, TENANT);
    let entries = [("user.crt", certificate.as_str()), ("user.key", key.reveal())];
    let entries = entries.map(|(key, it)| (key.to_owned(), k8s_openapi::ByteString(it.into())));
    secret.data.as_mut().unwrap().extend(entries);
    world.api.put("secrets", TENANT, json!(secret));
    secret
}

fn lose_ledgers(world: &mut World) {
    for name in [world.ledger("users"), world.ledger("revocations")].concat() {
        world.api.remove("configmaps", ("kafka", &name));
    }
    world.restart();
}

/// Replaces the KafkaUser as a Kubernetes backup does, with this Secret.
fn restore_resource(world: &mut World, spec: &Value, mut secret: Secret) {
    world.api.remove(USERS, TENANT);
    world.apply(TENANT, spec);
    world.set_finalizer(TENANT, true);
    secret.metadata.owner_references = None;
    world.api.put("secrets", TENANT, json!(secret));
}

async fn delete_during_hibernation(world: &mut World) {
    let awake = world.cluster.clone();
    let cluster = world.cluster.as_mut().unwrap();
    cluster.spec.hibernate = true;
    cluster.status.as_mut().unwrap().brokers = Some("0/1".to_owned());
    world.delete(TENANT);
    world.settle().await;
    world.cluster = awake;
    world.restart();
}

/// Writes the Secret that `passwordFrom` names.
fn put_source(world: &World, version: &str, password: &str) {
    let metadata = json!({"name": "chosen", "uid": "source", "resourceVersion": version});
    let data = json!({"password": k8s_openapi::ByteString(password.into())});
    world.api.put("secrets", ("shop", "chosen"), json!({"metadata": metadata, "data": data}));
}

#[tokio::test]
async fn raised_number_revokes_in_one_reconciliation_and_only_once() {
    for type_ in TYPES {
        let (mut world, old) = leaked(type_).await;
        world.apply(HOME, &spec(type_, None));
        world.apply(TENANT, &spec(type_, Some(2)));
        world.reconcile(Some(TENANT)).await.unwrap();
        assert_replaced(&world, &old);
        let (revoked, new, status) = (stored(&world), secret(&world, TENANT), progress(&world));
        assert_eq!(revoked.certificates > 0, type_ == "tls");
        assert!(status["time"].is_string() && status["unconfirmedBrokers"].is_null(), "{status}");
        for revoke in [Some(2), Some(1), None, Some(2)] {
            world.restart();
            apply(&mut world, type_, revoke).await;
            assert_eq!((stored(&world), progress(&world)), (revoked, status.clone()));
            assert_eq!(secret(&world, TENANT), new);
        }
        apply(&mut world, type_, Some(3)).await;
        assert_replaced(&world, &new);
        assert!(stored(&world).number > revoked.number);
        assert_eq!(world.kafka.state().revocations.len(), 1);
    }
}

#[tokio::test]
async fn survives_kill_after_each_request() {
    for (type_, is_deleted) in TYPES.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        for fails_kafka in [false, true] {
            for requests in 0.. {
                let (mut world, old) = leaked(type_).await;
                if is_deleted {
                    world.delete(TENANT);
                } else {
                    world.apply(TENANT, &spec(type_, Some(1)));
                }
                if fails_kafka {
                    world.kafka.state().fails_after = Some(requests);
                } else {
                    world.api.set_fault(Fault::After(requests));
                }
                let is_complete = world.reconcile(Some(TENANT)).await.is_ok();
                let is_unchanged = world.api.get("secrets", TENANT) == Some(json!(old));
                assert!(stored(&world).number == 0 || !is_unchanged || !works(&world, &old));
                assert!(is_deleted || is_complete || !is_ready(&world));
                world.api.set_fault(Fault::None);
                world.kafka.state().fails_after = None;
                world.restart();
                world.settle().await;
                if is_deleted {
                    assert!(stored(&world).number > 0 && !works(&world, &old));
                    assert!(world.users().is_empty() && world.ledger("users").is_empty());
                } else {
                    assert_replaced(&world, &old);
                }
                if is_complete {
                    assert!(requests > 2, "the fault had no effect");
                    break;
                }
            }
        }
    }
}

#[tokio::test]
async fn is_not_ready_until_each_broker_confirms_or_loses_its_pod() {
    let (mut world, old) = leaked("tls").await;
    let (stale, down) = (FakeKafka::default(), FakeKafka::default());
    down.state().fails_after = Some(0);
    let hosts = [("192.0.2.1".to_owned(), stale), ("192.0.2.2".to_owned(), down)];
    world.kafka.state().cut_off.extend(hosts);
    // This one has joined from outside the KafkaCluster.
    world.kafka.state().brokers.insert(7);
    world.apply(TENANT, &spec("tls", Some(1)));
    let steps: [(Step, Value); 4] = [
        (|_| {}, json!([1, 2, 7])),
        (|world| world.api.remove("pods", ("kafka", "events-2")), json!([1, 7])),
        (|world| assert!(world.kafka.state().brokers.remove(&7)), json!([1])),
        (|world| world.kafka.state().cut_off.clear(), Value::Null),
    ];
    for (step, unconfirmed) in steps {
        step(&world);
        world.restart();
        world.reconcile(Some(TENANT)).await.unwrap();
        assert_eq!(progress(&world)["unconfirmedBrokers"], unconfirmed);
        assert_eq!(is_ready(&world), unconfirmed.is_null());
        assert!(works(&world, &secret(&world, TENANT)), "the team need not wait");
    }
    assert_replaced(&world, &old);
}

#[tokio::test]
async fn keeps_revocations_until_brokers_can_apply_them() {
    let (mut world, old) = leaked("tls").await;
    world.kafka.state().lacks_revocations = true;
    apply(&mut world, "tls", Some(1)).await;
    assert_eq!(progress(&world)["unconfirmedBrokers"], json!([1, 2, 3]));
    assert_eq!(reason(&world, TENANT, "Ready").as_deref(), Some("Revoking"));
    let second = secret(&world, TENANT);
    world.delete(TENANT);
    world.reconcile(Some(TENANT)).await.unwrap();
    assert!(world.users().is_empty(), "a deletion waits for no broker");
    world.restart();
    world.kafka.state().lacks_revocations = false;
    world.settle().await;
    assert!(!works(&world, &old) && !works(&world, &second));
}

#[tokio::test]
async fn rejected_revocation_blocks_no_other() {
    let (mut world, old) = leaked("tls").await;
    world.apply(HOME, &json!({}));
    world.settle().await;
    world.kafka.state().irrevocable = Some("app".to_owned());
    world.delete(HOME);
    world.delete(TENANT);
    world.settle().await;
    assert!(world.users().is_empty() && !works(&world, &old));
}

#[tokio::test]
async fn ends_overlap_of_running_rotation() {
    let (mut world, first) = leaked("scram-sha-512").await;
    let mut spec = spec("scram-sha-512", None);
    spec["authentication"]["rotation"] = json!({"request": 1});
    world.apply(TENANT, &spec);
    world.settle().await;
    let second = secret(&world, TENANT);
    assert!(works(&world, &first) && stored(&world).number == 0);
    spec["authentication"]["revoke"] = json!(1);
    world.apply(TENANT, &spec);
    world.settle().await;
    assert_replaced(&world, &first);
    assert_replaced(&world, &second);
}

#[tokio::test]
async fn chosen_password_is_locked_out_until_it_differs() {
    let mut world = cluster().await;
    let mut spec = with_password_from(&world, "shop");
    world.apply(TENANT, &spec);
    world.settle().await;
    let old = secret(&world, TENANT);
    for revoke in [json!(1), Value::Null] {
        spec["authentication"]["revoke"] = revoke;
        world.apply(TENANT, &spec);
        world.restart();
        world.settle().await;
        assert_eq!(stalled(&world, TENANT).as_deref(), Some("PasswordRevoked"));
        assert!(!works(&world, &old));
    }
    let changed = json!({"metadata": {"name": "chosen"}, "data": {"password": "bmV3"}});
    world.api.put("secrets", ("shop", "chosen"), changed);
    world.settle().await;
    assert_replaced(&world, &old);
}

#[tokio::test]
async fn chosen_password_stays_locked_out_without_own_secret() {
    for is_lost_first in [false, true] {
        let mut world = cluster().await;
        let mut spec = with_password_from(&world, "shop");
        put_source(&world, "1", "leaked");
        world.apply(TENANT, &spec);
        world.settle().await;
        let old = secret(&world, TENANT);
        spec["authentication"]["revoke"] = json!(1);
        world.apply(TENANT, &spec);
        if !is_lost_first {
            world.settle().await;
            // A new label also changes the version.
            put_source(&world, "2", "leaked");
            world.settle().await;
        }
        world.api.remove("secrets", TENANT);
        for _ in 0..2 {
            world.restart();
            world.settle().await;
            assert_eq!(stalled(&world, TENANT).as_deref(), Some("PasswordRevoked"));
            assert!(world.kafka.account(USER).passwords.is_empty());
        }
        put_source(&world, "3", "new");
        world.settle().await;
        assert_replaced(&world, &old);
    }
}

#[tokio::test]
async fn password_changed_with_revoke_works_unless_it_was_already_issued() {
    for is_issued in [false, true] {
        let mut world = cluster().await;
        let mut spec = with_password_from(&world, "shop");
        world.apply(TENANT, &spec);
        world.settle().await;
        put_source(&world, "2", "new");
        if is_issued {
            world.reconcile(Some(TENANT)).await.unwrap();
        }
        spec["authentication"]["revoke"] = json!(1);
        world.apply(TENANT, &spec);
        world.reconcile(Some(TENANT)).await.unwrap();
        assert_eq!(is_ready(&world), !is_issued);
        world.api.remove("secrets", TENANT);
        world.settle().await;
        assert_eq!(is_ready(&world), !is_issued);
    }
}

#[tokio::test]
async fn missing_grant_revokes_only_on_request() {
    for type_ in TYPES {
        let (mut world, old) = leaked(type_).await;
        for revoke in [None, Some(1)] {
            world.tenants.remove("shop");
            apply(&mut world, type_, revoke).await;
            assert!(world.kafka.account(USER).acls.is_empty());
            assert_eq!(stored(&world).number > 0, revoke.is_some());
            assert_eq!(works(&world, &old), revoke.is_none());
            world.tenants.insert("shop", json!({}));
            world.settle().await;
            assert!(is_ready(&world));
        }
        assert_replaced(&world, &old);
    }
}

#[tokio::test]
async fn rejects_certificate_from_before_renewal_only_once_revoked() {
    let (mut world, _) = leaked("tls").await;
    let trust = world.worker.context.trust(&cluster_key()).unwrap();
    // Like the certificates of earlier releases, this one has no number.
    let aging = trust.clients.issue(USER, &[], Timestamp::now().as_second() - 280 * DAY).unwrap();
    let before = put_certificate(&world, &aging);
    world.restart();
    world.settle().await;
    let renewed = secret(&world, TENANT);
    assert!(renewed.data != before.data && works(&world, &before));
    apply(&mut world, "tls", Some(1)).await;
    assert_replaced(&world, &before);
    assert_replaced(&world, &renewed);
    let expires = stored_certificate(&renewed).unwrap().expires().unwrap();
    assert!(stored(&world).expires_ms > expires.as_millisecond());
}

#[tokio::test]
async fn reissues_certificate_below_stored_number() {
    let (mut world, old) = leaked("tls").await;
    let number = Timestamp::now().as_millisecond() + 60_000;
    let by_hand = Revocation { number, certificates: number, expires_ms: number };
    world.kafka.state().revocations.insert(USER.to_owned(), by_hand);
    world.reconcile(None).await.unwrap();
    assert_replaced(&world, &old);
    let second = secret(&world, TENANT);
    apply(&mut world, "tls", Some(1)).await;
    assert_replaced(&world, &second);
}

#[tokio::test]
async fn revokes_although_spec_is_rejected_or_secret_is_lost() {
    for (type_, is_rejected) in TYPES.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        let (mut world, old) = leaked(type_).await;
        let mut raised = spec(type_, Some(1));
        if is_rejected {
            raised["acls"] = reads(&["salaries"])["acls"].take();
            world.apply(TENANT, &raised);
            world.settle().await;
            assert!(!works(&world, &old));
        } else {
            world.api.remove("secrets", TENANT);
        }
        apply(&mut world, type_, Some(1)).await;
        assert_replaced(&world, &old);
    }
}

#[tokio::test]
async fn taking_certificate_away_revokes_it() {
    let edits: [fn(&mut World); 4] = [
        |world| world.delete(TENANT),
        |world| world.api.remove(USERS, TENANT),
        |world| {
            world.tenants.remove("shop");
            world.delete(TENANT);
        },
        |world| world.apply(TENANT, &spec("scram-sha-512", None)),
    ];
    for edit in edits {
        let (mut world, old) = leaked("tls").await;
        edit(&mut world);
        world.restart();
        world.reconcile(None).await.unwrap();
        let revoked = stored(&world);
        assert!(!works(&world, &old));
        world.settle().await;
        world.tenants.insert("shop", json!({}));
        if world.users().is_empty() {
            world.api.remove("secrets", TENANT);
        }
        apply(&mut world, "tls", None).await;
        assert_replaced(&world, &old);
        assert_eq!(stored(&world), revoked);
        let second = secret(&world, TENANT);
        world.delete(TENANT);
        world.settle().await;
        assert!(!works(&world, &second));
    }
}

#[tokio::test]
async fn deleting_other_types_only_closes_connections() {
    let mut world = cluster().await;
    let types = [("a", "scram-sha-512"), ("b", "tls-external"), ("c", "service-account")];
    for (name, type_) in types {
        world.apply(("kafka", name), &spec(type_, None));
    }
    let node = ("kafka", "node");
    let mut spec = spec("tls-external", None);
    spec["userName"] = json!("CN=events-kafka,O=io.strimzi");
    world.cluster.as_mut().unwrap().spec.layout = serde_json::from_value(json!("Strimzi")).unwrap();
    world.apply(node, &spec);
    world.settle().await;
    assert!(!world.kafka.account("CN=events-kafka,O=io.strimzi").acls.is_empty());
    for name in ["a", "b", "c", "node"] {
        world.api.remove(USERS, ("kafka", name));
    }
    world.settle().await;
    let all = world.kafka.state().revocations.clone();
    assert_eq!(Vec::from_iter(all.keys()), ["a", "b", "system:serviceaccount:kafka:c"]);
    assert!(all.values().all(|it| it.number > 0 && it.certificates == 0));
}

#[tokio::test]
async fn tells_external_user_that_its_name_is_revoked() {
    let mut world = cluster().await;
    for type_ in ["tls", "tls-external"] {
        world.delete(HOME);
        world.settle().await;
        world.apply(HOME, &spec(type_, None));
        world.settle().await;
    }
    assert_eq!(stalled(&world, HOME).as_deref(), Some("CertificatesRevoked"));
}

#[tokio::test]
async fn new_resource_lost_secret_and_handover_revoke_nothing() {
    for type_ in TYPES {
        let mut world = cluster().await;
        let mut spec = spec(type_, Some(4));
        if type_ != "tls" {
            json_patch::merge(&mut spec, &with_password_from(&world, "shop"));
        }
        spec["userName"] = json!("app");
        world.apply(TENANT, &spec);
        world.settle().await;
        world.api.remove("secrets", TENANT);
        world.restart();
        world.settle().await;
        assert!(is_ready(&world));
        world.apply(RENAMED, &spec);
        world.settle().await;
        world.delete(TENANT);
        world.settle().await;
        assert!(works(&world, &secret(&world, RENAMED)));
        assert!(world.kafka.state().revocations.is_empty());
    }
}

#[tokio::test]
async fn any_handover_leaves_revocation_to_successor() {
    for (type_, is_stopped) in TYPES.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        for is_blocked in [false, true] {
            let mut world = cluster().await;
            apply(&mut world, type_, Some(4)).await;
            let (old, mut spec) = (secret(&world, TENANT), spec(type_, None));
            spec["userName"] = json!("app");
            world.apply(RENAMED, &spec);
            if is_blocked {
                world.api.put("secrets", RENAMED, json!({"metadata": {"name": "renamed"}}));
            }
            world.settle().await;
            if is_stopped {
                delete_during_hibernation(&mut world).await;
            }
            world.delete(TENANT);
            world.settle().await;
            assert_eq!((world.users().len(), stored(&world).number), (1, 0));
            if is_blocked {
                world.delete(RENAMED);
            } else {
                assert!(works(&world, &secret(&world, RENAMED)));
                spec["authentication"]["revoke"] = json!(1);
                world.apply(RENAMED, &spec);
            }
            world.restart();
            world.settle().await;
            assert!(stored(&world).number > 0 && (type_ != "tls" || !works(&world, &old)));
        }
    }
}

#[tokio::test]
async fn successor_cannot_keep_certificate_that_an_edit_would_revoke() {
    let mut rejected = spec("tls", None);
    rejected["acls"] = reads(&["salaries"])["acls"].take();
    for (id, mut spec) in [
        (RENAMED, spec("tls", Some(1))),
        (RENAMED, spec("scram-sha-512", None)),
        (RENAMED, rejected),
        (TENANT, spec("tls", None)),
    ] {
        let (mut world, old) = leaked("tls").await;
        world.api.remove(USERS, TENANT);
        spec["userName"] = json!("app");
        world.apply(id, &spec);
        world.reconcile(None).await.unwrap();
        assert!(!works(&world, &old), "{spec}");
    }
}

#[tokio::test]
async fn restore_revokes_only_users_whose_deletion_was_seen() {
    for (is_deleted, is_late) in [(false, false), (false, true), (true, false), (true, true)] {
        let (mut world, old) = leaked("tls").await;
        if is_deleted {
            delete_during_hibernation(&mut world).await;
        }
        world.api.remove(USERS, TENANT);
        world.api.remove("secrets", TENANT);
        start(&mut world, "restored");
        set_phase(&mut world, RestorePhase::ReconcilingUsers);
        world.restart();
        if is_late {
            world.settle().await;
        }
        apply(&mut world, "tls", None).await;
        assert!(is_open(&world) && is_ready(&world));
        assert_eq!(works(&world, &old), !is_deleted);
    }
}

#[tokio::test]
async fn entry_without_type_does_not_lock_out_external_user() {
    for (cluster_id, is_deleted) in [("first", false), ("restored", false), ("restored", true)] {
        let mut world = cluster().await;
        let entry = json!({
            "namespace": "kafka", "name": "app", "clusterId": "first", "users": ["app"],
            "isDeleted": is_deleted,
        });
        world.worker.ledger.put("old", serde_json::from_value(entry).unwrap());
        start(&mut world, cluster_id);
        world.apply(HOME, &spec("tls-external", None));
        world.settle().await;
        assert_eq!(reason(&world, HOME, "Ready").as_deref(), Some("InSync"));
    }
}

#[tokio::test]
async fn restored_manifest_does_not_revoke_again() {
    for (type_, has_ledger) in TYPES.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        let (mut world, _) = leaked(type_).await;
        apply(&mut world, type_, Some(1)).await;
        let (revoked, current) = (stored(&world), secret(&world, TENANT));
        restore_resource(&mut world, &spec(type_, Some(1)), current.clone());
        if !has_ledger {
            lose_ledgers(&mut world);
        }
        world.settle().await;
        assert!(is_ready(&world) && works(&world, &current));
        assert_eq!((stored(&world), secret(&world, TENANT).data), (revoked, current.data));
    }
}

#[tokio::test]
async fn restored_cluster_opens_only_with_its_revocations() {
    for type_ in TYPES {
        for (has_ledger, has_new_secret) in
            [(true, true), (true, false), (false, true), (false, false)]
        {
            let (mut world, old) = leaked(type_).await;
            let backup = world.kafka.state().users.clone();
            apply(&mut world, type_, Some(1)).await;
            let restored = if has_new_secret { secret(&world, TENANT) } else { old.clone() };
            restore_resource(&mut world, &spec(type_, Some(1)), restored);
            if !has_ledger {
                lose_ledgers(&mut world);
            }
            world.kafka.state().users = backup;
            world.kafka.state().revocations.clear();
            start(&mut world, "restored");
            set_phase(&mut world, RestorePhase::ReconcilingUsers);
            for _ in 0..5 {
                if !is_open(&world) {
                    world.reconcile(None).await.unwrap();
                }
            }
            let new = secret(&world, TENANT);
            assert!(is_open(&world) && works(&world, &new) && new.data != old.data);
            assert!(type_ != "tls" || !works(&world, &old));
        }
    }
}

#[tokio::test]
async fn restored_cluster_gets_revocations_of_deleted_users() {
    let (mut world, old) = leaked("tls").await;
    world.delete(TENANT);
    world.settle().await;
    world.kafka.state().revocations.clear();
    start(&mut world, "restored");
    set_phase(&mut world, RestorePhase::ReconcilingUsers);
    world.restart();
    world.reconcile(None).await.unwrap();
    assert!(is_open(&world) && !works(&world, &old));
}

#[tokio::test]
async fn last_backup_of_terminating_namespace_keeps_certificates() {
    let (mut world, old) = leaked("tls").await;
    with_bucket(world.cluster.as_mut().unwrap());
    world.api.terminate_namespace("kafka");
    world.tenants.remove("shop");
    world.settle().await;
    world.delete(TENANT);
    world.settle().await;
    assert!(world.users().is_empty() && works(&world, &old));
}

#[tokio::test]
async fn full_namespace_gets_no_new_user_but_can_revoke() {
    let (mut world, old) = leaked("tls").await;
    let fill = |world: &mut World, expires_ms: i64| {
        let record = json!({"namespace": "shop", "expiresMs": expires_ms, "isStored": true});
        let record: Record = serde_json::from_value(record).unwrap();
        for number in 0..TENANT_RECORDS_MAX {
            world.worker.revocations.put(&format!("shop.{number}"), record.clone());
        }
    };
    fill(&mut world, i64::MAX);
    let (new, reused, other) = (("shop", "new"), ("shop", "7"), ("web", "new"));
    for id in [new, reused, other] {
        world.apply(id, &json!({}));
    }
    apply(&mut world, "tls", Some(1)).await;
    assert_replaced(&world, &old);
    assert_eq!(stalled(&world, new).as_deref(), Some("TooManyRevocations"));
    assert_eq!([stalled(&world, reused), stalled(&world, other)], [None, None]);
    fill(&mut world, 0);
    world.settle().await;
    assert_eq!(stalled(&world, new), None);
    assert_eq!(world.worker.revocations.entries().count(), 1);
}
