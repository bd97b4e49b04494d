mod broker_tenants;
mod leak;
mod moves;
mod pacing;
mod property;
mod restore;
mod revocation;
mod takeover;
mod world;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

use self::revocation::{HOME, reads};
use self::world::{USERS, World};
use crate::failure::ReconcileError;
use crate::fake::http::failure;
use crate::k8s::requests::CONCURRENCY;

/// Patches in Kubernetes, with their bodies, and requests to Kafka, in order.
type Log = Arc<Mutex<Vec<(String, Value)>>>;

/// A world that logs its requests, and rejects the status of the KafkaUser `rejected`.
async fn logged_world() -> (World, Log) {
    let (world, log) = (World::new().await, Log::default());
    let (api_log, kafka_log) = (Arc::clone(&log), Arc::clone(&log));
    world.api.set_hook(move |request| {
        let name = request.path.rsplit("/namespaces/kafka/").next().unwrap();
        if request.method == "PATCH" {
            let suffix = if request.is_dry_run() { " (dry run)" } else { "" };
            api_log.lock().unwrap().push((format!("{name}{suffix}"), request.body.clone()));
        }
        (name == "kafkausers/rejected/status").then(|| Err(failure(403, "forbidden")))
    });
    world.kafka.state().on_request = Some(Box::new(move |key| {
        kafka_log.lock().unwrap().push((format!("{key:?}"), Value::Null));
    }));
    (world, log)
}

fn with_service_accounts(names: &[&str]) -> Value {
    let mut spec = reads(&["orders"]);
    spec["authentication"] = json!({"type": "service-account", "serviceAccounts": names});
    spec
}

#[tokio::test]
async fn user_is_ready_after_secret_and_acls_exist() {
    let (mut world, log) = logged_world().await;
    world.apply(HOME, &reads(&["orders-*"]));
    world.reconcile(None).await.unwrap();
    let log = log.lock().unwrap();
    let at = |name: &str| log.iter().position(|(call, _)| call == name).expect(name);
    // This order ensures that a crash leaves no orphaned access and no unpublished password.
    assert!(at("kafkausers/app") < at("secrets/app"));
    assert!(at("secrets/app") < at("AlterUserScramCredentials"));
    assert!(at("CreateAcls") < at("kafkausers/app/status"));
    let (_, secret) = &log[at("secrets/app")];
    let password = secret["data"]["password"].as_str().unwrap();
    let (_, status) = &log[at("kafkausers/app/status")];
    assert_eq!(status[1]["value"]["conditions"][0]["status"], "True", "{status}");
    assert_eq!(status[1]["value"]["secretName"], "app");
    assert!(!status.to_string().contains(password));
}

#[tokio::test]
async fn sets_rotated_password_in_kafka_before_secret() {
    let requested = json!({"rotation": {"request": 1}});
    let chosen = json!({"passwordFrom": {"name": "mine"}, "rotation": {"overlapHours": 2}});
    for authentication in [requested, chosen] {
        let (mut world, log) = logged_world().await;
        world.apply(HOME, &reads(&["orders-*"]));
        world.reconcile(None).await.unwrap();
        let mine = json!({"metadata": {"name": "mine"}, "data": {"password": "bWluZQ=="}});
        world.api.put("secrets", ("kafka", "mine"), mine);
        let start = log.lock().unwrap().len();
        world.apply(HOME, &json!({"authentication": authentication}));
        world.reconcile(None).await.unwrap();
        let log = log.lock().unwrap();
        let is_password =
            |call: &str| call.starts_with("secrets/") || call == "AlterUserScramCredentials";
        let call = log[start..].iter().map(|(call, _)| call.as_str());
        let call: Vec<&str> = call.filter(|call| is_password(call)).collect();
        // The dry run keeps Kafka unchanged if the Secret would be rejected.
        assert_eq!(call, ["secrets/app (dry run)", "AlterUserScramCredentials", "secrets/app"]);
        let secrets = log.iter().filter(|(call, _)| call == "secrets/app");
        let passwords: BTreeSet<&str> =
            secrets.map(|(_, secret)| secret["data"]["password"].as_str().unwrap()).collect();
        assert_eq!(passwords.len(), 2);
    }
}

#[tokio::test]
async fn records_service_accounts_before_creating_acls() {
    let (mut world, log) = logged_world().await;
    world.apply(HOME, &with_service_accounts(&["web", "worker"]));
    world.reconcile(None).await.unwrap();
    let log = log.lock().unwrap();
    let at = |name: &str| log.iter().position(|(call, _)| call == name).expect(name);
    assert!(at("kafkausers/app") < at("kafkausers/app/status"));
    assert!(at("kafkausers/app/status") < at("CreateAcls"));
    let names = json!(["web", "worker"]);
    assert_eq!(log[at("kafkausers/app/status")].1[1]["value"]["serviceAccounts"], names);
    assert_eq!(log.iter().filter(|(call, _)| call == "secrets/app").count(), 1);
    let (last, status) = log.last().unwrap();
    assert_eq!(last, "kafkausers/app/status");
    assert_eq!(status[1]["value"]["conditions"][0]["status"], "True", "{status}");
    assert_eq!(status[1]["value"]["serviceAccounts"], names);
}

#[tokio::test]
async fn one_resync_writes_more_secrets_than_it_queues() {
    let mut world = World::new().await;
    let names: Vec<&'static str> =
        (0..=CONCURRENCY).map(|it| &*format!("app{it}").leak()).collect();
    for &name in &names {
        world.apply(("kafka", name), &with_service_accounts(&[name]));
    }
    world.reconcile(None).await.unwrap();
    for name in names {
        assert!(world.api.get("secrets", ("kafka", name)).is_some(), "{name}");
    }
}

#[tokio::test]
async fn rejected_status_blocks_no_other_user() {
    let (mut world, log) = logged_world().await;
    world.apply(("kafka", "rejected"), &with_service_accounts(&["web"]));
    world.apply(HOME, &json!({}));
    assert!(world.reconcile(None).await.is_err(), "must be retried");
    let log = log.lock().unwrap();
    let was_called = |name: &str| log.iter().any(|(call, _)| call == name);
    assert!(was_called("AlterUserScramCredentials"));
    assert!(!was_called("CreateAcls"), "the ACLs would have no recorded owner");
}

#[tokio::test]
async fn users_stay_ready_during_unreachable_grace_period() {
    let (mut world, log) = logged_world().await;
    world.kafka.state().fails_after = Some(0);
    world.apply(("kafka", "new"), &json!({}));
    world.apply(HOME, &json!({}));
    let mut in_sync = world.api.get(USERS, HOME).unwrap();
    in_sync["status"] = json!({"observedGeneration": 1, "conditions": [{
        "type": "Ready", "status": "True", "reason": "InSync", "message": "",
        "lastTransitionTime": "2026-11-21T12:00:00Z", "observedGeneration": 1,
    }]});
    world.api.put(USERS, HOME, in_sync);
    assert!(matches!(world.reconcile(None).await, Err(ReconcileError::Kafka(_))));
    let log = log.lock().unwrap();
    let paths: Vec<&str> = log.iter().map(|(written, _)| written.as_str()).collect();
    assert_eq!(paths, ["kafkausers/new/status"]);
}
