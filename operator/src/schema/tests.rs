mod registry;
mod world;

use std::time::Duration;

use serde_json::json;
use tokio::time::timeout;

use self::world::{SCHEMAS, World};
use super::FINALIZER;
use crate::cluster::fixtures::with_bucket;
use crate::fake::{FakeApi, Fault, Id};
use crate::k8s::availability::wait_for_crd;
use crate::worker::Reconciler;

const A: Id<'_> = ("kafka", "a");
const B: Id<'_> = ("kafka", "b");
const SHOP: Id<'_> = ("shop", "shop.a");
const DELETE: &str = "deletionPolicy: Delete";

fn reference(subject: &str) -> String {
    format!("references: [{{name: r, subject: {subject}}}]")
}

#[tokio::test(start_paused = true)]
async fn registers_nothing_ahead_of_restore() {
    let mut world = World::new().await;
    world.cluster.status.as_mut().unwrap().restore = Some(Default::default());
    world.apply(A, "");
    world.sync().await;
    assert_eq!(world.state(A), "Reconciling WaitingForCluster null");
    assert!(world.subjects().is_empty());
}

#[tokio::test(start_paused = true)]
async fn evolves_and_stalls_on_incompatible_change() {
    let mut world = World::new().await;
    for (edit, expected) in [
        ("", "Ready Registered 1"),
        ("schema: two", "Ready Registered 2"),
        ("schema: breaking", "Stalled IncompatibleSchema 2"),
        ("compatibility: NONE", "Ready Registered 3"),
        ("schema: one, compatibility: null", "Ready Superseded 1"),
    ] {
        world.apply(A, edit);
        world.sync().await;
        assert_eq!(world.state(A), expected, "{edit}");
        let stored = world.api.get(SCHEMAS, A).unwrap().to_string();
        assert_eq!(stored.contains("/fields/1"), expected.starts_with("Stalled"));
        assert!(!stored.contains(FINALIZER));
    }
    assert!(world.registry.state().levels["a"].is_null());
}

#[tokio::test(start_paused = true)]
async fn reverts_drift_only_in_managed_settings() {
    let mut world = World::new().await;
    world.apply(A, "compatibility: FULL");
    world.apply(B, "");
    world.sync().await;
    world.registry.state().subjects.remove("a");
    world.registry.state().levels.extend(["a", "b"].map(|it| (it.to_owned(), json!("NONE"))));
    world.sync().await;
    assert_eq!(world.subjects(), ["a", "b"]);
    assert_eq!(json!(world.registry.state().levels), json!({"a": "FULL", "b": "NONE"}));
    assert_eq!(world.worker.scope().1.metrics.drift_reverted.get(), 2);
}

#[tokio::test(start_paused = true)]
async fn follows_config_map_in_own_namespace() {
    let mut world = World::new().await;
    world.apply(SHOP, "schema: null, schemaFrom: {configMapKeyRef: {name: m, key: k}}");
    for (namespace, data, expected) in [
        ("kafka", json!({"k": "one"}), "Reconciling WaitingForConfigMap null"),
        ("shop", json!({"other": "one"}), "Stalled ConfigMapUnreadable null"),
        ("shop", json!({"k": "one"}), "Ready Registered 1"),
        ("shop", json!({"k": "two"}), "Ready Registered 2"),
    ] {
        world.api.put("configmaps", (namespace, "m"), json!({"data": data}));
        world.sync().await;
        assert_eq!(world.state(SHOP), expected);
    }
    world.api.set_fault(Fault::Kind("configmaps", 403));
    world.sync().await;
    assert_eq!(world.state(SHOP), "Stalled ConfigMapUnreadable 2");
}

#[tokio::test(start_paused = true)]
async fn follows_latest_reference_without_looping() {
    let mut world = World::new().await;
    for (id, edit, expected) in [
        (A, &*reference("b"), "Reconciling WaitingForReference null"),
        (B, "", "Ready Registered 1"),
        (B, "schema: two", "Ready Registered 2"),
        (B, &*reference("a"), "Ready Registered 2"),
    ] {
        world.apply(id, edit);
        world.sync().await;
        world.sync().await;
        assert_eq!(world.state(A), expected, "{edit}");
    }
    assert_eq!(world.state(B), "Stalled InvalidReference 2");
}

#[tokio::test(start_paused = true)]
async fn confines_tenants_to_own_subjects() {
    let mut world = World::new().await;
    world.grant("shop-");
    // `shop-value` belongs to the topic `shop`.
    for subject in ["a", "shop-value", "public.a", "_schemas", ":.c:shop-a"] {
        world.apply(SHOP, &format!("subject: '{subject}', compatibility: NONE"));
        world.sync().await;
        assert_eq!(world.state(SHOP), "Stalled SubjectPrefix null", "{subject}");
    }
    world.apply(("web", "a"), DELETE);
    world.sync().await;
    assert_eq!(world.state(("web", "a")), "Reconciling NotGranted null");
    assert_eq!(world.registry.state().requests, 0);
    // The older resource neither blocks the subject nor deletes it.
    world.apply(A, "");
    world.sync().await;
    world.delete(A);
    world.delete(("web", "a"));
    world.sync().await;
    assert_eq!(world.subjects(), ["a"]);
    assert_eq!(world.state(("web", "a")), "gone");
}

#[tokio::test(start_paused = true)]
async fn checks_direct_and_indirect_references_of_tenants() {
    let mut world = World::new().await;
    world.apply(A, "");
    world.apply(("kafka", "public.plain"), "");
    world.apply(("kafka", "public.nested"), &reference("a"));
    world.sync().await;
    for subject in ["a", "missing", "public.nested", "public.nested, version: 1"] {
        world.apply(SHOP, &reference(subject));
        world.sync().await;
        assert_eq!(world.state(SHOP), "Stalled ReferencePrefix null", "{subject}");
    }
    world.apply(SHOP, &format!("{}, {DELETE}", reference("public.plain")));
    world.sync().await;
    assert_eq!(world.state(SHOP), "Ready Registered 1");
    world.grant("other.");
    world.delete(SHOP);
    world.sync().await;
    assert_eq!((&*world.state(SHOP), world.subjects().len()), ("gone", 4));
}

#[tokio::test(start_paused = true)]
async fn hands_subject_to_next_resource() {
    let mut world = World::new().await;
    world.apply(B, DELETE);
    world.apply(A, "subject: b, schema: two");
    world.sync().await;
    assert_eq!(world.state(A), "Stalled SubjectTaken null");
    world.delete(B);
    world.sync().await;
    assert_eq!([world.state(A), world.state(B)], ["Ready Registered 2", "gone"]);
}

#[tokio::test(start_paused = true)]
async fn deletes_subject_once_unreferenced() {
    let mut world = World::new().await;
    world.apply(A, DELETE);
    world.apply(B, &format!("{}, {DELETE}, compatibility: NONE", reference("a")));
    world.sync().await;
    assert_eq!(world.api.get(SCHEMAS, A).unwrap()["metadata"]["finalizers"], json!([FINALIZER]));
    world.delete(A);
    world.sync().await;
    assert_eq!(world.state(A), "Stalled SubjectReferenced 1");
    world.delete(B);
    world.sync().await;
    world.sync().await;
    assert_eq!((world.api.list(SCHEMAS).len(), world.subjects().len()), (0, 0));
    assert!(world.registry.state().levels["b"].is_null());
}

#[tokio::test(start_paused = true)]
async fn keeps_subject_for_last_backup_of_terminating_namespace() {
    let mut world = World::new().await;
    with_bucket(&mut world.cluster);
    world.apply(A, DELETE);
    world.apply(B, DELETE);
    world.sync().await;
    world.delete(A);
    world.sync().await;
    world.api.terminate_namespace("kafka");
    world.delete(B);
    world.sync().await;
    assert_eq!(world.subjects(), ["b"]);
    assert!(world.api.list(SCHEMAS).is_empty());
}

#[tokio::test(start_paused = true)]
async fn keeps_subject_if_never_registered_or_registry_is_disabled() {
    let mut world = World::new().await;
    world.registry.state().subjects.insert("a".to_owned(), vec![json!({"schema": "old"})]);
    world.apply(A, &format!("schema: breaking, {DELETE}"));
    world.apply(B, DELETE);
    world.sync().await;
    world.delete(A);
    world.sync().await;
    world.cluster.spec.schema_registry = None;
    world.sync().await;
    assert_eq!(world.state(B), "Stalled RegistryDisabled 1");
    world.delete(B);
    world.sync().await;
    assert_eq!((world.api.list(SCHEMAS).len(), world.subjects().len()), (0, 2));
}

#[tokio::test(start_paused = true)]
async fn tolerates_short_outages_and_single_timeouts() {
    let mut world = World::new().await;
    world.apply(A, "");
    world.sync().await;
    world.registry.state().failing = Some("/");
    world.apply(B, "");
    world.sync().await;
    assert_eq!(world.state(A), "Ready Registered 1");
    assert_eq!(world.state(B), "Reconciling WaitingForRegistry null");
    for _ in 0..4 {
        world.sync().await;
    }
    assert_eq!(world.state(A), "Reconciling WaitingForRegistry 1");
    world.registry.state().failing = Some("/a");
    world.sync().await;
    world.sync().await;
    assert_eq!(world.state(B), "Ready Registered 1");
}

#[tokio::test(start_paused = true)]
async fn spreads_checks_and_writes_nothing_when_settled() {
    let mut world = World::new().await;
    (0..60).for_each(|it| world.apply(("kafka", &format!("s{it}")), ""));
    world.sync().await;
    assert_eq!(world.subjects().len(), 60);
    world.api.set_fault(Fault::After(0));
    world.registry.state().requests = 0;
    world.sync().await;
    for checked in [50, 60, 60] {
        assert_eq!(world.registry.state().requests, 2 * checked);
        world.resync().await;
    }
}

#[tokio::test(start_paused = true)]
async fn starts_once_crd_and_rbac_exist() {
    let api = FakeApi::default();
    let (client, scopes) = (api.client(), [Some("kafka".to_owned())]);
    let mut started = Box::pin(wait_for_crd::<barnabas_crds::KafkaSchema>(&client, &scopes));
    for fault in [Fault::Kind(SCHEMAS, 404), Fault::Kind(SCHEMAS, 403), Fault::None] {
        api.set_fault(fault);
        let result = timeout(Duration::from_secs(100), &mut started).await;
        assert_eq!(result.is_ok(), matches!(fault, Fault::None));
    }
}

/// Gives a resource the status that it had in another cluster.
fn move_in(world: &World, id: Id<'_>) {
    let mut schema = world.api.get(SCHEMAS, id).unwrap();
    let cluster = json!({"name": "lost", "namespace": "kafka"});
    schema["status"] = json!({"clusterRef": cluster, "id": 7, "version": 7});
    world.api.put(SCHEMAS, id, schema);
}

#[tokio::test(start_paused = true)]
async fn moved_schema_takes_no_subject_from_its_holder() {
    let mut world = World::new().await;
    world.apply(A, "subject: b, clusterRef: {name: lost}");
    world.apply(B, "");
    world.sync().await;
    move_in(&world, A);
    world.apply(A, "clusterRef: {name: events}");
    world.sync().await;
    let states = [world.state(A), world.state(B)];
    assert_eq!(states, ["Stalled SubjectTaken null", "Ready Registered 1"]);
}

#[tokio::test(start_paused = true)]
async fn moved_schema_deletes_no_subject_before_adopting_it() {
    let mut world = World::new().await;
    world.apply(A, "");
    world.sync().await;
    world.api.remove(SCHEMAS, A);
    world.apply(A, DELETE);
    move_in(&world, A);
    world.delete(A);
    world.sync().await;
    assert_eq!((&*world.state(A), world.subjects().len()), ("gone", 1));
}
