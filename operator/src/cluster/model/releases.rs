//! The operator takes over what earlier releases left.

use std::process::Command;

use barnabas_crds::cluster::AnonymousAccess;
use k8s_openapi::api::core::v1::PodSpec;
use serde::Deserialize;
use serde_json::{Value, json};

use super::api::{CLAIMS, CLUSTERS, SETS, annotation, uid};
use super::operator::Model;
use super::world::World;
use crate::cluster::fixtures::{ID, resource};
use crate::cluster::resources::ADMITTED;
use crate::cluster::resources::pod::{CONFIG, anonymous_access};

/// The objects of a cluster without TLS, as each release rendered them.
const SNAPSHOTS: [&str; 5] = [
    "c054489:operator/src/cluster/build/snapshot.yaml",
    "52bb32e:operator/src/cluster/build/snapshot.yaml",
    "3374f4dd:operator/src/cluster/resources/snapshot.yaml",
    "c445cfe6:operator/src/cluster/resources/snapshot.yaml",
    "1e801af5:operator/src/cluster/resources/snapshot.yaml",
];

fn uids(model: &Model, kind: &str) -> Vec<String> {
    model.world().api.list(kind).map(|it| uid(it).to_owned()).collect()
}

fn all_pods(model: &Model, check: impl Fn(&Value) -> bool) -> bool {
    model.world().api.list("pods").all(check)
}

fn mounts_links(pod: &Value) -> bool {
    pod["spec"]["volumes"].as_array().unwrap().iter().any(|it| it["name"] == "links")
}

#[test]
#[ignore = "needs git and the history of the repository"]
fn plaintext_nodes_stay_until_all_have_stopped() {
    for snapshot in SNAPSHOTS {
        println!("{snapshot}");
        let output = Command::new("git").args(["show", snapshot]).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let (mut world, mut cluster) = (World::new(0), json!(resource()));
        cluster["status"] = json!({"clusterId": ID, "quorumFormed": true});
        world.api.put(CLUSTERS, cluster);
        let owner = world.api.get(CLUSTERS, "events").unwrap()["metadata"]["uid"].clone();
        for document in serde_yaml::Deserializer::from_slice(&output.stdout) {
            let mut object = Value::deserialize(document).unwrap();
            object["metadata"]["ownerReferences"][0]["uid"] = owner.clone();
            let kind = object["kind"].as_str().unwrap().to_lowercase() + "s";
            world.api.put(&kind.replace("cys", "cies"), object);
        }
        (0..4).for_each(|_| world.tick());
        let mut model = Model::of(world);
        let (pods, claims) = (uids(&model, "pods"), uids(&model, CLAIMS));
        model.until_reason("Stalled", "PlaintextNodes");
        (0..8).for_each(|_| model.step(None));
        assert_eq!((uids(&model, "pods"), uids(&model, "secrets").len()), (pods, 0));

        model.edit("hibernate: true");
        model.until_reason("Ready", "Hibernated");
        model.edit("hibernate: false");
        model.settle();
        assert!(all_pods(&model, |it| annotation(it, CONFIG).contains("CONTROLLER:SSL")));
        assert_eq!(uids(&model, CLAIMS), claims);
    }
}

/// Three nodes without the volume for links, as release 0.5.0 ran them by default.
fn without_links() -> Model {
    let mut model = Model::start(World::new(0), "nodePools: [{name: a, replicas: 3}]");
    for kind in [SETS, "configmaps"] {
        let mut world = model.world();
        let admitted = annotation(world.api.get(kind, "events-a").unwrap(), ADMITTED);
        let admitted = admitted.replace(r#""runs_links":true,"#, "");
        world.api.patch(
            kind,
            "events-a",
            &json!({"metadata": {"annotations": {ADMITTED: admitted}}}),
        );
    }
    model.settle();
    assert!(all_pods(&model, |it| !mounts_links(it)));
    model.world().restarted.clear();
    model
}

#[test]
fn brokers_mount_credentials_with_first_link_or_next_image() {
    let start = without_links();
    let mut model = start.fork();
    for edit in ["extensions: Enabled", "extensions: Disabled", "extensions: null"] {
        model.edit(edit);
        model.settle();
        assert!(model.world().restarted.is_empty(), "{edit}");
    }
    let link = json!({
        "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaClusterLink",
        "metadata": {"name": "old"},
        "spec": {
            "clusterRef": {"name": "events"}, "topics": ["*"],
            "source": {"bootstrapServers": "old.invalid:9092"},
        },
    });
    model.world().api.put("kafkaclusterlinks", link);
    let mut upgraded = start.fork();
    upgraded.edit("image: 'broker:1.0.1'");
    for mut model in [model, upgraded] {
        model.settle();
        model.world().api.delete("kafkaclusterlinks", "old");
        model.settle();
        assert!(all_pods(&model, mounts_links));
        assert_eq!(model.world().restarted.len(), 3);
    }
}

#[test]
fn failed_image_restarts_only_its_canary() {
    fails_and_restarts_only_canary(without_links());
}

fn fails_and_restarts_only_canary(mut model: Model) {
    model.edit("image: 'broker:typo'");
    model.until("the rollback", |it| it.resource()["status"]["rollout"]["phase"] == "RolledBack");
    model.edit("image: 'broker:1.0.0'");
    model.settle();
    let restarted = model.world().restarted.clone();
    assert!(restarted.iter().all(|id| *id == restarted[0]), "{restarted:?}");
}

const MIXED: &str = "listeners: [{name: clients, port: 9092}, \
    {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}]";

fn has_access(model: &Model, expected: Option<AnonymousAccess>) -> bool {
    all_pods(model, |it| anonymous_access(&PodSpec::deserialize(&it["spec"]).unwrap()) == expected)
}

#[test]
fn open_listener_is_limited_with_next_image_or_on_request() {
    let mut start = Model::start(World::new(0), "nodePools: [{name: a, replicas: 3}]");
    start.edit(MIXED);
    start.settle();
    assert!(has_access(&start, Some(AnonymousAccess::Limited)));
    // As release 0.5.0 recorded the settings.
    for kind in [SETS, "configmaps"] {
        let mut world = start.world();
        let admitted = annotation(world.api.get(kind, "events-a").unwrap(), ADMITTED);
        let admitted = admitted.replace(r#""anonymous_access":"Limited","#, "");
        let patch = json!({"metadata": {"annotations": {ADMITTED: admitted}}});
        world.api.patch(kind, "events-a", &patch);
    }
    start.settle();
    start.world().restarted.clear();
    for (edit, expected, restarts) in [
        ("anonymousAccess: Full", None, 0),
        ("anonymousAccess: Limited", Some(AnonymousAccess::Limited), 3),
        ("image: 'broker:1.0.1'", Some(AnonymousAccess::Limited), 3),
        ("image: 'broker:1.0.1', anonymousAccess: Full", Some(AnonymousAccess::Full), 3),
    ] {
        let mut model = start.fork();
        model.edit(edit);
        model.settle();
        assert!(has_access(&model, expected), "{edit}");
        assert_eq!(model.world().restarted.len(), restarts, "{edit}");
    }
    fails_and_restarts_only_canary(start);
}
