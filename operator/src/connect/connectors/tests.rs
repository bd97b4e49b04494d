mod mirror;
mod model;
mod worker;
mod world;

use barnabas_crds::connector::ADOPT;
use serde_json::{Value, json};

use self::worker::{Fault, Stored};
use self::world::{KIND, World};

fn with_password(secret: &str) -> Value {
    json!({"config": {"password": format!("${{secret:{secret}:password}}")}})
}

/// A world with the connectors `a` and `b`, which use the Secrets `db-a` and `db-b`.
async fn running() -> World {
    let mut world = World::new();
    for name in ["a", "b"] {
        world.set_password(&format!("db-{name}"), &format!("first-{name}\r\n"));
        world.apply(name, &with_password(&format!("db-{name}")));
    }
    world.run(30).await;
    assert_eq!([world.reason("a"), world.reason("b")], ["Running"; 2]);
    world
}

fn starts(world: &World) -> Vec<u32> {
    world.worker.state().connectors.values().map(|stored| stored.starts).collect()
}

#[tokio::test(start_paused = true)]
async fn changed_secret_restarts_only_its_connector_once_workers_see_it() {
    let mut world = running().await;
    assert_eq!(world.resolved("a", "password"), "first-a");
    world.restart_operator();
    world.has_kubelet = false;
    world.set_password("db-a", "second-a");
    world.run(60).await;
    assert_eq!((world.reason("a").as_str(), starts(&world)), ("WaitingForSecrets", vec![1, 1]));
    world.has_kubelet = true;
    world.run(400).await;
    assert_eq!(
        (world.resolved("a", "password").as_str(), starts(&world)),
        ("second-a", vec![2, 1])
    );
    assert!(!world.worker.state().files.values().any(|content| content == b"first-a"));
}

#[tokio::test(start_paused = true)]
async fn invalid_secret_keeps_old_value_and_is_redacted() {
    let mut world = running().await;
    world.worker.state().wrong_password = Some("second-a".to_owned());
    world.set_password("db-a", "second-a");
    world.run(600).await;
    let error = json!([{"field": "password", "message": "login with [redacted] failed"}]);
    assert_eq!(world.status("a")["configErrors"], error);
    assert_eq!((world.resolved("a", "password").as_str(), starts(&world)), ("first-a", vec![1, 1]));
    world.worker.state().wrong_password = None;
    world.run(45).await;
    assert_eq!(
        (world.reason("a"), world.resolved("a", "password")),
        ("Running".into(), "second-a".into())
    );
}

#[tokio::test(start_paused = true)]
async fn revoked_secret_stops_connector_but_missing_secret_does_not() {
    let mut world = running().await;
    world.secrets = json!(["db-b"]);
    world.api.remove("secrets", ("shop", "db-b"));
    world.run(400).await;
    assert_eq!([world.reason("a"), world.reason("b")], ["SecretNotAllowed", "SecretNotFound"]);
    assert_eq!([&world.status("a")["state"], &world.status("b")["state"]], ["STOPPED", "RUNNING"]);
    assert!(!world.worker.state().files.values().any(|content| content == b"first-a"));
    assert_eq!(world.resolved("b", "password"), "first-b");
    world.secrets = json!(["db*"]);
    world.run(30).await;
    assert_eq!(
        (world.reason("a"), world.resolved("a", "password")),
        ("Running".into(), "first-a".into())
    );
}

#[tokio::test(start_paused = true)]
async fn explains_mistakes_before_anything_changes() {
    let mut world = World::new();
    world.secrets = json!(["*"]);
    world.set_password("payroll", "hunter2");
    world.set_password("db-large", &"x".repeat(1 << 20));
    let config = |config: Value| json!({"config": config});
    let cases = [
        (json!({"class": "Missing"}), "UnknownClass"),
        (config(json!({"tasks.max": 2})), "InvalidConfig"),
        (config(json!({"topics": ["a"]})), "InvalidConfig"),
        (config(json!({"db.password": "hunter2"})), "InvalidConfig"),
        (config(json!({"a.sasl.jaas.config": "M password=\"hunter2\";"})), "InvalidConfig"),
        (config(json!({"token": "hunter2"})), "InvalidConfig"),
        (config(json!({"a": "${cluster:unknown}"})), "InvalidConfig"),
        (config(json!({"host": "black-hole"})), "ValidationTimeout"),
        (with_password("payroll"), "SecretNotAllowed"),
        (with_password("db-large"), "SecretsTooLarge"),
    ];
    for (index, (spec, _)) in cases.iter().enumerate() {
        world.apply(&format!("c{index}"), spec);
    }
    world.run(28).await;
    assert!(world.worker.state().connectors.is_empty());
    assert!(world.worker.state().files.keys().all(|name| name == "revision"));
    for (index, (spec, reason)) in cases.iter().enumerate() {
        let name = format!("c{index}");
        assert_eq!(world.reason(&name), *reason, "{spec}");
        assert!(!world.status(&name).to_string().contains("hunter2"), "{spec}");
        world.apply(&name, &json!({"class": "FileSource"}));
    }
    world.run(15).await;
    assert!((0..cases.len()).all(|index| world.reason(&format!("c{index}")) == "Running"));
}

#[tokio::test(start_paused = true)]
async fn restarts_failed_task_with_backoff_across_operator_restarts() {
    let mut world = running().await;
    let mut times = Vec::new();
    while times.len() < 4 {
        let failure = Some("a.Denied: first-a\n\tat a.b\nCaused by: c.Root".to_owned());
        world.worker.state().connectors.get_mut("a").unwrap().failure = failure;
        world.run(1).await;
        if world.status("a")["restarts"]["count"] == times.len() + 1 {
            times.push(world.now.as_second());
            world.restart_operator();
        }
    }
    for (pair, delay) in times.windows(2).zip([20, 40, 80]) {
        assert!((delay..delay + 15).contains(&(pair[1] - pair[0])), "{times:?}");
    }
    assert_eq!(world.status("a")["tasks"][0]["error"], "a.Denied: [redacted]; caused by c.Root");
    world.run(300).await;
    assert_eq!(world.status("a")["conditions"][0]["status"], "True");
    assert_eq!(world.reason("a"), "RecentFailures");
    world.run(500).await;
    assert_eq!(
        (world.reason("a").as_str(), &world.status("a")["restarts"]),
        ("Running", &Value::Null)
    );
}

#[tokio::test(start_paused = true)]
async fn leaves_foreign_connectors_alone_until_taken_over() {
    let mut world = World::new();
    let config = [("barnabas.owner".to_owned(), "shop/other/KafkaConnector/z".to_owned())].into();
    let foreign = Stored { config, state: "PAUSED".into(), failure: None, starts: 1 };
    for name in ["a", "z"] {
        world.worker.state().connectors.insert(name.to_owned(), foreign.clone());
    }
    world.apply("a", &json!({}));
    world.run(60).await;
    assert_eq!(world.reason("a"), "ConnectorExists");
    assert!(world.worker.state().connectors.values().eq([&foreign; 2]));
    let mut resource = world.api.get(KIND, ("shop", "a")).unwrap();
    resource["metadata"]["annotations"] = json!({ADOPT: "true"});
    world.api.put(KIND, ("shop", "a"), resource);
    world.run(30).await;
    assert_eq!(world.reason("a"), "Running");
    world.api.remove(KIND, ("shop", "a"));
    world.run(10).await;
    assert!(world.worker.state().connectors.keys().eq(["z"]));
}

#[tokio::test(start_paused = true)]
async fn keeps_group_of_sink_after_takeover() {
    let mut world = World::new();
    let config = [("connector.class".to_owned(), "FileSink".to_owned())].into();
    let foreign = Stored { config, state: "RUNNING".into(), failure: None, starts: 1 };
    world.worker.state().connectors.insert("a".to_owned(), foreign);
    world.apply("a", &json!({"class": "FileSink"}));
    let mut resource = world.api.get(KIND, ("shop", "a")).unwrap();
    resource["metadata"]["annotations"] = json!({ADOPT: "true"});
    world.api.put(KIND, ("shop", "a"), resource);
    world.run(30).await;
    assert_eq!(world.status("a")["configErrors"][0]["field"], "consumer.override.group.id");
    assert_eq!(starts(&world), [1]);
    world.apply(
        "a",
        &json!({"class": "FileSink", "config": {"consumer.override.group.id": "connect-a"}}),
    );
    world.run(30).await;
    assert_eq!(world.reason("a"), "Running");
}

#[tokio::test(start_paused = true)]
async fn removes_revoked_values_while_workers_are_down() {
    let mut world = running().await;
    (world.secrets, world.has_workers) = (json!(["db-b"]), false);
    world.restart_operator();
    world.run(10).await;
    let files = world.worker.state().files.clone();
    assert!(
        !files.values().any(|it| it == b"first-a") && files.values().any(|it| it == b"first-b")
    );
}

#[tokio::test(start_paused = true)]
async fn reports_only_lasting_outages() {
    let mut world = running().await;
    let writes = world.api.writes();
    world.worker.state().fault = Fault::Down;
    world.run(15).await;
    assert_eq!(world.api.writes(), writes);
    world.run(15).await;
    assert_eq!(
        (world.reason("a").as_str(), &world.status("a")["state"]),
        ("WaitingForConnect", &Value::Null)
    );
}

#[tokio::test(start_paused = true)]
async fn sends_one_request_per_round_and_no_writes_at_rest() {
    let mut world = running().await;
    for index in 0..200 {
        world.apply(&format!("c{index}"), &with_password("db-a"));
    }
    world.run(60).await;
    assert_eq!(world.reason("c199"), "Running");
    let (writes, requests) = (world.api.writes(), world.worker.state().requests);
    world.restart_operator();
    world.run(60).await;
    assert_eq!((world.api.writes(), world.worker.state().requests), (writes, requests + 12));
}

#[tokio::test(start_paused = true)]
async fn derives_group_and_registry_settings() {
    let mut world = World::new();
    let config = json!({"value.converter": "io.confluent.connect.avro.AvroConverter"});
    world.apply("out", &json!({"class": "FileSink", "config": config}));
    world.run(20).await;
    let config = world.worker.state().connectors["out"].config.clone();
    assert_eq!(config["consumer.override.group.id"], "shop.cdc-connect-out");
    assert_eq!(config["value.converter.schema.registry.url"], "https://registry");
    assert_eq!(world.resolved("out", "value.converter.basic.auth.user.info"), "user:worker-secret");
    assert!(!format!("{config:?}").contains("worker-secret"));
}

#[tokio::test(start_paused = true)]
async fn names_groups_and_transactions_of_iceberg_sink() {
    let mut world = World::new();
    let own = json!({
        "consumer.override.group.id": "shop.old", "iceberg.control.group-id-prefix": "shop.c-",
    });
    world.apply("new", &json!({"class": "IcebergSink"}));
    world.apply("old", &json!({"class": "IcebergSink", "config": own}));
    world.run(20).await;
    let names = |connector: &str| {
        let config = world.worker.state().connectors[connector].config.clone();
        ["connect.group-id", "control.group-id-prefix", "coordinator.transactional.prefix"]
            .map(|name| config[&format!("iceberg.{name}")].replace("shop.cdc-connect", "*"))
    };
    assert_eq!(names("new"), ["*-new", "*-new-control-", "*-new-"]);
    assert_eq!(names("old"), ["shop.old", "shop.c-", "*-old-"]);
}
