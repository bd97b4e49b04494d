use barnabas_crds::mirror::{ACCEPT, ACCEPT_GAPS};
use barnabas_crds::{KafkaMirror, KafkaMirrorStatus};
use serde_json::{Value, json};

use super::worker::Fault;
use super::world::World;
use crate::connect::connectors::gate;
use crate::connect::connectors::lag::Found;
use crate::connect::connectors::mirror::{PATTERNS, target};
use crate::connect::runtime::AccessScope;
use crate::connect::testing::{connect, grant, resource};
use crate::kafka::{Admin, Copies, Differences, SourceLag, Transport};

/// Creates the KafkaMirror `old`, or replaces its spec. The operator does not dial its source.
fn apply(world: &World, changes: &Value) {
    let login = json!({"type": "plain", "secretName": "db-source", "username": "u"});
    let source = json!({"bootstrapServers": "127.0.0.1:9091", "authentication": login, "tls": {}});
    let spec = json!({"connectRef": {"name": "cdc"}, "source": source, "topics": ["shop.*"]});
    let mut new = json!(resource::<KafkaMirror>("KafkaMirror", "old", spec, changes));
    if let Some(mut old) = world.api.get("kafkamirrors", ("shop", "old")) {
        new["metadata"]["generation"] = json!(old["metadata"]["generation"].as_i64().unwrap() + 1);
        new["status"] = old["status"].take();
    }
    world.api.put("kafkamirrors", ("shop", "old"), new);
}

/// A world whose mirror has connectors, which it must not have before its topics exist.
async fn started() -> World {
    started_in(World::new()).await
}

async fn started_in(mut world: World) -> World {
    world.set_password("db-source", "a\"b\\");
    apply(&world, &json!({}));
    world.run(20).await;
    assert!(world.worker.state().connectors.is_empty());
    for mut topic in world.api.list("kafkatopics") {
        topic["status"] = json!({"topicId": "1"});
        let name = topic["metadata"]["name"].as_str().unwrap().to_owned();
        world.api.put("kafkatopics", ("shop", &name), topic);
    }
    world.run(40).await;
    world
}

/// Measures a source with this cluster ID, and returns [`outcome`].
async fn measure(world: &mut World, id: &str) -> Value {
    report(world, sample(id)).await
}

fn sample(id: &str) -> SourceLag {
    let copies = Some(Copies::default());
    SourceLag { cluster_id: Some(id.to_owned()), copies, ..SourceLag::default() }
}

fn prepared(topics: &str) -> Copies {
    Copies { prepared: topics.split(' ').map(str::to_owned).collect(), ..Copies::default() }
}

async fn prepare(world: &mut World, copies: Copies) -> Value {
    report(world, SourceLag { copies: Some(copies), ..sample("a") }).await
}

fn has_discovery(world: &World) -> bool {
    world.worker.state().connectors.contains_key("old_discovery")
}

fn stored(world: &World) -> Value {
    world.api.get("kafkamirrors", ("shop", "old")).unwrap()
}

async fn annotate(world: &mut World, name: &str, value: &str) {
    let mut mirror = stored(world);
    mirror["metadata"]["annotations"] = json!({name: value});
    world.api.put("kafkamirrors", ("shop", "old"), mirror);
    world.run(20).await;
}

async fn stop_and_resume(world: &mut World) {
    for state in ["stopped", "running"] {
        apply(world, &json!({"state": state}));
        world.run(20).await;
    }
}

async fn report(world: &mut World, sample: SourceLag) -> Value {
    world.operator.set_sample(
        "old_source",
        Found { lag: Some(sample), unmeasured: None },
        world.now,
    );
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
    }
    assert_eq!(world.resolved("old_checkpoint", "topics"), r"shop\..*");
    measure(&mut world, "a").await;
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
async fn starts_without_measurement_only_if_accepted_and_with_prepared_topics() {
    for (scope, is_tenant) in [(World::new().scope, true), (AccessScope::Owner, false)] {
        let mut world = World::new();
        world.scope = scope;
        world = started_in(world).await;
        assert_eq!(outcome(&world), json!(["CheckingSource", "STOPPED", null]));
        world.run(180).await;
        assert_eq!(outcome(&world), json!(["SourceUnreachable", "STOPPED", null]));
        assert_eq!(has_discovery(&world), is_tenant);

        annotate(&mut world, ACCEPT, "SourceUnreachable").await;
        assert_eq!(outcome(&world), json!(["CheckingSource", "STOPPED", null]));
        assert_eq!(world.resolved("old_discovery", "topics"), r"shop\..*");
        assert!(world.worker.state().connectors["old_discovery"].config.contains_key(gate::KEY));
        for (topics, expected) in [("shop.a", r"shop\.a"), ("shop.a shop.b", r"shop\.a,shop\.b")] {
            let found = Found { lag: None, unmeasured: Some(prepared(topics)) };
            world.operator.set_sample("old_source", found, world.now);
            world.run(40).await;
            assert_eq!(outcome(&world), json!(["Running", "RUNNING", null]));
            assert_eq!(world.resolved("old_source", "topics"), expected);
        }
        assert_eq!(world.worker.state().connectors["old_discovery"].starts, 1);

        let copies = Copies { ids: [("shop.a".into(), "1".into())].into(), ..prepared("shop.a") };
        let found = Found { lag: None, unmeasured: Some(copies) };
        world.operator.set_sample("old_source", found, world.now);
        world.run(40).await;
        assert_eq!(stored(&world)["status"]["targetTopicIds"]["shop.a"], "1");
    }
}

#[tokio::test(start_paused = true)]
async fn copies_only_prepared_topics_and_keeps_them_without_measurement() {
    let mut world = started().await;
    assert_eq!(world.resolved("old_source", "topics"), "(?!)");
    let withheld = Differences { count: 1, first: Some("shop.b".to_owned()) };
    let found = prepare(&mut world, Copies { withheld, ..prepared("shop.a") }).await;
    assert_eq!(found, json!(["ConfigsNotCopied", "RUNNING", "a"]));
    assert_eq!(world.resolved("old_source", "topics"), r"shop\.a");
    assert!(!has_discovery(&world));
    assert_eq!(prepare(&mut world, prepared("shop.a shop.b")).await[0], "Running");
    assert_eq!(world.resolved("old_source", "topics"), r"shop\.a,shop\.b");

    let before = world.worker.state().connectors.clone();
    world.restart_operator();
    world.run(40).await;
    let prepared = (0..3000).map(|it| format!("shop.{it:0>200}")).collect();
    let lag = SourceLag { copies: Some(Copies { prepared, ..Copies::default() }), ..sample("a") };
    world.operator.set_sample("old_source", Found { lag: Some(lag), unmeasured: None }, world.now);
    world.run(10).await;
    assert_eq!(outcome(&world)[0], "TooManyTopics");
    assert_eq!(world.worker.state().connectors, before);
}

#[tokio::test(start_paused = true)]
async fn keeps_connector_with_patterns_running_until_it_is_measured() {
    let mut world = started().await;
    measure(&mut world, "a").await;
    world.restart_operator();
    let before = {
        let mut state = world.worker.state();
        let source = state.connectors.get_mut("old_source").unwrap();
        let patterns = source.config.remove(PATTERNS).unwrap();
        source.config.insert("topics".to_owned(), patterns);
        state.connectors.clone()
    };
    world.run(60).await;
    assert_eq!(world.worker.state().connectors, before);
    assert_eq!(prepare(&mut world, prepared("shop.a")).await, json!(["Running", "RUNNING", "a"]));
    assert_eq!(world.resolved("old_source", "topics"), r"shop\.a");
}

#[tokio::test(start_paused = true)]
async fn stops_for_recreated_copy_until_it_is_accepted() {
    let with_id = |id: &str| {
        let copies = Copies { ids: [("shop.t".into(), id.into())].into(), ..prepared("shop.t") };
        let topic_ids = [("shop.t".to_owned(), None)].into();
        SourceLag { topic_ids, copies: Some(copies), ..sample("a") }
    };
    let recorded = |world: &World| stored(world)["status"]["targetTopicIds"]["shop.t"].take();
    let mut world = started().await;
    report(&mut world, with_id("1")).await;
    let recreated = Copies { recreated: Some("shop.t".to_owned()), ..Copies::default() };
    let stopped = json!(["TargetRecreated", "STOPPED", "a"]);
    assert_eq!(prepare(&mut world, recreated).await, stopped);
    world.restart_operator();
    world.run(60).await;
    assert_eq!((outcome(&world), recorded(&world)), (stopped, json!("1")));
    annotate(&mut world, ACCEPT, "TargetRecreated").await;
    assert_eq!(report(&mut world, with_id("2")).await, json!(["Running", "RUNNING", "a"]));
    assert_eq!(recorded(&world), "2");
}

#[tokio::test(start_paused = true)]
async fn stalls_without_stopping_when_source_is_lost() {
    let mut world = started().await;
    measure(&mut world, "a").await;
    world.run(150).await;
    world.restart_operator();
    world.run(20).await;
    assert_eq!(outcome(&world), json!(["SourceUnreachable", "RUNNING", "a"]));
    assert_eq!(stored(&world)["status"]["conditions"][0]["status"], "False");
    assert_eq!(measure(&mut world, "a").await[0], "Running");

    stop_and_resume(&mut world).await;
    world.run(150).await;
    assert_eq!(outcome(&world), json!(["SourceUnreachable", "STOPPED", "a"]));
    assert_eq!(measure(&mut world, "a").await, json!(["Running", "RUNNING", "a"]));
}

#[tokio::test(start_paused = true)]
async fn resumes_recreated_topic_only_without_its_offsets() {
    let with_id = |id: Option<&str>| {
        let topic_ids = [("shop.t".to_owned(), id.map(str::to_owned))].into();
        SourceLag { topic_ids, ..sample("a") }
    };
    let mut world = started().await;
    report(&mut world, with_id(Some("1"))).await;
    report(&mut world, with_id(None)).await;
    stop_and_resume(&mut world).await;
    assert_eq!(outcome(&world), json!(["CheckingSource", "STOPPED", "a"]));
    let found = report(&mut world, with_id(Some("2"))).await;
    assert_eq!(found, json!(["TopicRecreated", "STOPPED", "a"]));
    stop_and_resume(&mut world).await;
    measure(&mut world, "a").await;
    assert_eq!(report(&mut world, with_id(Some("2"))).await, json!(["Running", "RUNNING", "a"]));
}

#[tokio::test(start_paused = true)]
async fn warns_of_gap_until_it_is_accepted() {
    let gap =
        |end: i64| SourceLag { gaps: [(("shop.t".to_owned(), 0), 10..end)].into(), ..sample("a") };
    let mut world = started().await;
    report(&mut world, gap(50)).await;
    world.restart_operator();
    assert_eq!(measure(&mut world, "a").await, json!(["RecordsLost", "RUNNING", "a"]));
    let message = stored(&world)["status"]["conditions"][1]["message"].take();
    let (_, time) = message.as_str().unwrap().rsplit_once('=').unwrap();
    annotate(&mut world, ACCEPT_GAPS, time).await;
    assert_eq!(report(&mut world, gap(50)).await[0], "Running");
    assert_eq!(report(&mut world, gap(60)).await[0], "RecordsLost");
}

#[tokio::test(start_paused = true)]
async fn warns_of_differing_topics_and_keeps_running() {
    let one = || Differences { count: 1, first: Some("shop.t".to_owned()) };
    let copies = Copies { shorter_retention: one(), more_partitions: one(), ..Copies::default() };
    let mut world = started().await;
    let found = report(&mut world, SourceLag { copies: Some(copies), ..sample("a") }).await;
    assert_eq!(found, json!(["ShorterRetention", "RUNNING", "a"]));
    annotate(&mut world, ACCEPT, "ShorterRetention").await;
    assert_eq!(outcome(&world)[0], "MorePartitions");
    assert_eq!(measure(&mut world, "a").await[0], "Running");
}

#[tokio::test(start_paused = true)]
async fn stalls_without_stopping_while_target_lacks_configs() {
    let configs_not_copied = Differences { count: 1, first: Some("shop.t".to_owned()) };
    let copies = Some(Copies { configs_not_copied, ..Copies::default() });
    let mut world = started().await;
    let found = report(&mut world, SourceLag { copies, ..sample("a") }).await;
    assert_eq!(found, json!(["ConfigsNotCopied", "RUNNING", "a"]));
    assert_eq!(stored(&world)["status"]["conditions"][0]["status"], "False");
    annotate(&mut world, ACCEPT, "ConfigsNotCopied").await;
    assert_eq!(outcome(&world)[0], "Running");
}

#[tokio::test(start_paused = true)]
async fn delays_new_topic_selection_and_address_until_measured() {
    for (edit, name, value) in [
        (json!({"topics": ["*"]}), PATTERNS, ".*"),
        (
            json!({"source": {"bootstrapServers": "127.0.0.2:9091"}}),
            "source.cluster.bootstrap.servers",
            "127.0.0.2:9091",
        ),
    ] {
        let mut world = started().await;
        measure(&mut world, "a").await;
        apply(&world, &edit);
        world.run(20).await;
        assert_eq!(outcome(&world), json!(["CheckingSource", "RUNNING", "a"]));
        world.run(150).await;
        assert_eq!(outcome(&world), json!(["SourceUnreachable", "RUNNING", "a"]));
        assert_ne!(world.resolved("old_source", name), value);
        assert_eq!(measure(&mut world, "a").await[0], "Running");
        assert_eq!(world.resolved("old_source", name), value);
    }
}

#[tokio::test(start_paused = true)]
async fn creates_only_topics_that_workers_could_create() {
    let world = World::new();
    apply(&world, &json!({"topics": ["*"]}));
    let mirror: KafkaMirror = serde_json::from_value(stored(&world)).unwrap();
    let access = json!({"access": {"topics": ["shop.a"], "groups": []}});
    for (tenant, spec, name, expected) in [
        (json!({}), json!({}), "shop.t", (true, true)),
        (json!({}), json!({}), "bank.t", (false, false)),
        (json!({"limits": {"topics": 9}}), json!({}), "shop.t", (true, false)),
        (json!({"connect": null}), json!({}), "shop.t", (true, false)),
        (json!({}), access, "shop.t", (true, false)),
    ] {
        let mut runtime = world.runtime();
        runtime.scope = AccessScope::Tenant(grant(&tenant));
        runtime.connect = connect(&spec).into();
        let (status, admin) = (KafkaMirrorStatus::default(), Admin::new("", Transport::default()));
        let target = target(&mirror, &status, &runtime, admin, None);
        let compares = (target.may_compare)(name);
        assert_eq!((compares, compares && (target.may_create)(name)), expected, "{tenant} {spec}");
    }
}

#[tokio::test(start_paused = true)]
async fn never_starts_with_address_of_target() {
    let mut world = started().await;
    for (servers, reason) in [
        ("events:9093", "SourceIsTarget"),
        ("127.0.0.1:9091, events-bootstrap.kafka.svc.cluster.local:9091", "SourceIsTarget"),
        ("events-a-0.events-brokers.kafka:9091", "SourceIsTarget"),
        ("127.0.0.2:9091", "CheckingSource"),
    ] {
        apply(&world, &json!({"source": {"bootstrapServers": servers}}));
        world.run(40).await;
        let live = world.resolved("old_source", "source.cluster.bootstrap.servers");
        assert_eq!(
            (&outcome(&world)[0], live == servers),
            (&json!(reason), reason != "SourceIsTarget")
        );
    }
}
