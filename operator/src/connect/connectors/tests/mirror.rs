use barnabas_crds::KafkaMirror;
use serde_json::{Value, json};

use super::worker::Fault;
use super::world::World;
use crate::connect::testing::resource;
use crate::kafka::SourceLag;

/// Creates the KafkaMirror `old`, or replaces its spec. The operator does not dial its source.
fn apply(world: &World, changes: &Value) {
    let login = json!({"type": "plain", "secretName": "db-source", "username": "u"});
    let source = json!({"bootstrapServers": "127.0.0.1:9091", "authentication": login, "tls": {}});
    let spec = json!({"connectRef": {"name": "cdc"}, "source": source, "topics": ["shop.*"]});
    let mut new = json!(resource::<KafkaMirror>(("KafkaMirror", "old"), spec, changes));
    if let Some(mut old) = world.api.get("kafkamirrors", ("shop", "old")) {
        new["metadata"]["generation"] = json!(old["metadata"]["generation"].as_i64().unwrap() + 1);
        new["status"] = old["status"].take();
    }
    world.api.put("kafkamirrors", ("shop", "old"), new);
}

/// A world whose mirror has started, which it must not do before its topics exist.
async fn started() -> World {
    let mut world = World::new();
    world.set_password("db-source", "a\"b\\");
    apply(&world, &json!({}));
    world.run(20).await;
    assert!(world.worker.state().connectors.is_empty());
    for mut topic in world.api.list("kafkatopics") {
        topic["status"] = json!({"topicId": "1"});
        let name = topic["metadata"]["name"].as_str().unwrap().to_owned();
        world.api.put("kafkatopics", ("shop", &name), topic);
    }
    world.run(20).await;
    world
}

/// Measures a source with this cluster ID, and returns [`outcome`].
async fn measure(world: &mut World, id: &str) -> Value {
    let sample = SourceLag { cluster_id: Some(id.to_owned()), ..SourceLag::default() };
    world.operator.set_sample("old_source", sample);
    world.run(30).await;
    outcome(world)
}

/// The last condition's reason, the source connector's state, and the recorded cluster ID.
fn outcome(world: &World) -> Value {
    let status = world.api.get("kafkamirrors", ("shop", "old")).unwrap()["status"].take();
    let reason = &status["conditions"].as_array().unwrap().last().unwrap()["reason"];
    json!([reason, world.worker.state().connectors["old_source"].state, status["sourceClusterId"]])
}

#[tokio::test(start_paused = true)]
async fn configures_both_connectors() {
    let mut world = started().await;
    for name in ["old_source", "old_checkpoint"] {
        let jaas = world.resolved(name, "source.cluster.sasl.jaas.config");
        assert!(jaas.ends_with(r#"Module required username="u" password="a\"b\\";"#), "{jaas}");
        assert_eq!(world.resolved(name, "target.cluster.sasl.jaas.config"), "worker-secret");
        assert_eq!(world.resolved(name, "source.cluster.alias"), "shop.cdc-connect-Mirror-old");
        assert_eq!(world.resolved(name, "topics"), r"shop\..*");
    }
    apply(&world, &json!({"groups": []}));
    world.run(20).await;
    assert!(world.worker.state().connectors.keys().eq(["old_source"]));
    apply(
        &world,
        &json!({"mirrorMaker": {"sourceConfig": {"source.admin.bootstrap.servers": "a"}}}),
    );
    world.run(20).await;
    assert_eq!(outcome(&world)[0], "InvalidConfig");
}

#[tokio::test(start_paused = true)]
async fn stops_for_wrong_source_and_remembers_only_first_accepted_one() {
    let mut world = started().await;
    assert_eq!(measure(&mut world, "target").await, json!(["SourceIsTarget", "STOPPED", null]));
    let edit = async |world: &mut World| {
        apply(world, &json!({}));
        world.run(20).await;
    };
    edit(&mut world).await;
    assert_eq!(measure(&mut world, "first").await, json!(["Running", "RUNNING", "first"]));
    let stopped = json!(["SourceChanged", "STOPPED", "first"]);
    assert_eq!(measure(&mut world, "second").await, stopped);

    world.restart_operator();
    for fault in [Fault::Down, Fault::None] {
        world.worker.state().fault = fault;
        world.run(60).await;
        assert_eq!(outcome(&world), stopped);
    }
    edit(&mut world).await;
    assert_eq!(measure(&mut world, "second").await, stopped);
    edit(&mut world).await;
    assert_eq!(measure(&mut world, "first").await, json!(["Running", "RUNNING", "first"]));
}

#[tokio::test(start_paused = true)]
async fn never_starts_with_address_of_target() {
    let mut world = started().await;
    for (servers, reason) in [
        ("events:9093", "SourceIsTarget"),
        ("127.0.0.1:9091, events-bootstrap.kafka.svc.cluster.local:9091", "SourceIsTarget"),
        ("events-a-0.events-brokers.kafka:9091", "SourceIsTarget"),
        ("127.0.0.2:9091", "Running"),
    ] {
        apply(&world, &json!({"source": {"bootstrapServers": servers}}));
        world.run(20).await;
        let live = world.resolved("old_source", "source.cluster.bootstrap.servers");
        assert_eq!((&outcome(&world)[0], live == servers), (&json!(reason), reason == "Running"));
    }
}
