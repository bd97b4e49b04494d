use barnabas_metadata::config::{Scope, definition};
use serde_json::json;

use super::*;
use crate::input::documents;
use crate::yaml;

const CLUSTER: &str = include_str!("tests/cluster.yaml");
const EXTERNAL: &str = include_str!("tests/external.yaml");
const OLDER: &str = include_str!("tests/older.yaml");
const TOPICS: &str = include_str!("tests/topics.yaml");
const USERS: &str = include_str!("tests/users.yaml");

pub(super) fn imported(texts: &[&str]) -> Conversion {
    let all = texts.iter().flat_map(|text| documents::read(text).unwrap());
    convert(all.collect()).unwrap()
}

/// Reads manifests that the CRD tests and an API server scenario verify as valid.
pub(super) fn accepted(name: &str) -> Vec<Value> {
    let package = std::env::var("CARGO_MANIFEST_DIR").unwrap();
    let dir = std::path::Path::new(&package).join("../crds/tests/good");
    let file = dir.join(format!("{name}-from-strimzi.yaml"));
    documents::read(&std::fs::read_to_string(file).unwrap()).unwrap()
}

fn failures(outcome: &Conversion) -> String {
    outcome.failures.iter().map(|error| error.to_string() + "\n").collect()
}

#[test]
fn converts_cluster_topics_and_users_to_valid_resources() {
    let converted = imported(&[CLUSTER, TOPICS, USERS]);
    assert_eq!(converted.resources, ["cluster", "topics", "users"].map(accepted).concat());
    assert_eq!(failures(&converted), "");
    let printed: Vec<String> = converted.resources.iter().map(yaml::text).collect();
    assert_eq!(documents::read(&printed.join("---\n")).unwrap(), converted.resources);
}

#[test]
fn only_super_users_get_full_access() {
    let resource = |kind: &str, name: &str, spec: Value| {
        let metadata = json!({"name": name, "labels": {"strimzi.io/cluster": "k"}});
        let version = "kafka.strimzi.io/v1";
        json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec})
    };
    let super_users = ["CN=a", "CN=b", "CN=c", "d", "e", "User:f"];
    let authorization = json!({"type": "simple", "superUsers": super_users});
    let mut all = vec![resource("Kafka", "k", json!({"kafka": {"authorization": authorization}}))];
    let (password, certificate) = ("scram-sha-512", "tls");
    let users = [
        ("a", certificate),
        ("b", "tls-external"),
        ("c", password),
        ("d", password),
        ("e", certificate),
        ("f", password),
    ];
    all.extend(users.map(|(name, kind)| {
        resource("KafkaUser", name, json!({"authentication": {"type": kind}}))
    }));
    let converted = convert(all).unwrap().resources;
    assert_eq!(converted.len(), users.len());
    let privileged = converted.iter().filter(|user| user["spec"]["acls"].is_array());
    let names: Vec<&Value> = privileged.map(|user| &user["metadata"]["name"]).collect();
    assert_eq!(names, ["a", "b", "d"]);
}

/// A cluster and a topic as rendered by `helm template`.
const RENDERED: &str = "\
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: events}
spec:
  kafka:
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    config: {message.max.bytes: 1.048576e+07, auto.create.topics.enable: 'False '}
    replicas: 3
    storage: {type: ephemeral}
    template:
      pod:
        affinity:
          podAntiAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector: {matchLabels: {app.kubernetes.io/name: kafka}}
              topologyKey: kubernetes.io/hostname
  zookeeper: {replicas: 3, storage: {type: ephemeral}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {name: orders, labels: {strimzi.io/cluster: events}}
spec:
  config:
    max.compaction.lag.ms: 9.223372036854776e+18
    retention.ms: 6.048e+08
    segment.bytes: '1.073741824e+09'
";

#[test]
fn converts_helm_floats_to_integers() {
    let converted = imported(&[RENDERED]).resources;
    let broker = &converted[0]["spec"]["config"];
    assert_eq!(broker["auto.create.topics.enable"], "false");
    assert_eq!(broker["message.max.bytes"], 10_485_760);
    let topic = json!({
        "max.compaction.lag.ms": i64::MAX,
        "retention.ms": 604_800_000,
        "segment.bytes": 1_073_741_824,
    });
    assert_eq!(converted[1]["spec"]["config"], topic);
}

#[test]
fn operator_defaults_change_nothing() {
    let converted = imported(&[RENDERED]);
    let config = &converted.resources[0]["spec"]["config"];
    let notes = converted.notes.lines().join("\n");
    for (name, value) in barnabas_crds::config::defaults::with_defaults(&[].into(), 3) {
        let kafka = definition(Scope::Broker, &name).unwrap().default.unwrap();
        let is_kept = config[&name].as_i64() == kafka.parse().ok();
        let is_noted = notes.contains(&format!("{name}: stays {kafka}"));
        assert!(value == kafka || is_kept && is_noted, "{name}: {notes}");
    }
}

#[test]
fn keeps_the_bootstrap_load_balancer() {
    let external = "type: loadbalancer, tls: true, authentication: {type: tls}";
    let without = ", configuration: {createBootstrapService: false}";
    for (extra, expected) in [("", json!({})), (without, Value::Null)] {
        let text = RENDERED.replace("type: internal, tls: false", &format!("{external}{extra}"));
        assert_eq!(imported(&[&text]).resources[0]["spec"]["listeners"][0]["bootstrap"], expected);
    }
}

#[test]
fn converts_the_users_of_a_watched_namespace() {
    let kafka = CLUSTER.replace("userOperator: {}", "userOperator: {watchedNamespace: apps}");
    let user = |name: &str, namespace: &str| {
        format!(
            "apiVersion: kafka.strimzi.io/v1\nkind: KafkaUser\n\
             metadata: {{name: {name}, namespace: {namespace}, \
             labels: {{strimzi.io/cluster: events}}}}\nspec: {{authentication: {{type: tls}}}}"
        )
    };
    let converted = imported(&[&kafka, &user("watched", "apps"), &user("ignored", "messaging")]);
    let names: Vec<_> = converted.resources.iter().map(|it| &it["metadata"]["name"]).collect();
    assert_eq!(names, ["events", "watched"]);
    let notes = converted.notes.lines().join("\n");
    assert!(notes.contains("KafkaUser ignored: left out: its Kafka watches only"), "{notes}");
    let notes = imported(&[&kafka]).notes.lines().join("\n");
    assert!(notes.contains("its KafkaUsers in the namespace apps are missing"), "{notes}");

    let twin = user("a", "messaging").replace("events", "other");
    let all = [kafka, user("a", "apps"), twin].map(|it| documents::read(&it).unwrap());
    assert!(convert(all.concat()).is_err_and(|it| it.to_string().ends_with("KafkaUser named a")));
}

#[test]
fn translates_anti_affinity_labels() {
    let converted = imported(&[RENDERED]);
    let affinity =
        converted.resources[0]["spec"]["nodePools"][0]["template"]["affinity"].to_string();
    assert!(affinity.contains(r#"{"app.kubernetes.io/name":"barnabas"}"#), "{affinity}");
    let notes = converted.notes.lines().join("\n");
    assert!(notes.contains("pod.affinity: app.kubernetes.io/name=kafka becomes"), "{notes}");
    assert!(!notes.contains("Kafka events, events"), "{notes}");
}

#[test]
fn notes_name_the_balancing_and_maintenance_fields() {
    let fields = "  cruiseControl: {autoRebalance: [{mode: add-brokers}]}\n  \
                  maintenanceTimeWindows: ['* * 1 * * ?']\n  zookeeper:";
    let rebalance = "apiVersion: kafka.strimzi.io/v1\nkind: KafkaRebalance\nmetadata: {name: a}\n";
    let notes = imported(&[&RENDERED.replace("  zookeeper:", fields), rebalance]).notes.lines();
    for (old, new) in [
        ("spec.cruiseControl", "`balancing.mode: Auto`"),
        ("KafkaRebalance a", "`balancing.mode: Auto`"),
        ("spec.maintenanceTimeWindows", "`maintenance.windows`"),
    ] {
        assert!(notes.iter().any(|it| it.contains(old) && it.contains(new)), "{old}: {notes:?}");
    }
}

#[test]
fn replaces_zookeeper_with_controllers() {
    let converted = imported(&[OLDER]);
    assert_eq!(converted.resources, accepted("older-cluster"));
    let notes = converted.notes.lines().join("\n");
    let expected = [
        "Kafka legacy: spec.kafka.listeners[2].configuration.brokers: left out",
        "KafkaUser partner: has full access, as in Strimzi",
        "KafkaUser partner: spec.authorization: left out",
        "KafkaUser partner: cannot authenticate and will not become ready (`NoListener`)",
    ];
    for start in expected {
        assert!(notes.lines().any(|note| note.starts_with(start)), "{start} in {notes}");
    }
}

#[test]
fn reports_omitted_and_changed_fields() {
    let notes = imported(&[CLUSTER, TOPICS, USERS]).notes.lines();
    let expected = [
        "Kafka events: spec.kafka.version=\"4.1.0\": left out",
        "Kafka events: spec.kafka.listeners[0].tls=false: becomes true",
        "Kafka events: spec.kafka.listeners[0].authentication.type: becomes scram-sha-512",
        "Kafka events: spec.kafka.listeners[1].networkPolicyPeers: partly left out",
        "Kafka events: spec.kafka.listeners[2].configuration: host names and annotations are kept",
        "Kafka events: spec.kafka.listeners[2].configuration.loadBalancerSourceRanges: becomes",
        "Kafka events: spec.kafka.authorization.superUsers=\"CN=orders-app\": left out",
        "Kafka events: spec.kafka.config.log.message.format.version: left out",
        "Kafka events: spec.kafka.metricsConfig: left out",
        "Kafka events: spec.entityOperator: left out",
        "Kafka events: spec.kafkaExporter: left out",
        "KafkaNodePool brokers: the volumes of each node are merged into one of 200Gi",
        "KafkaNodePool brokers: spec.jvmOptions: left out",
        "KafkaNodePool brokers: spec.template.pod.affinity: left out",
        "KafkaNodePool brokers: spec.template.pod.securityContext: left out",
        "KafkaNodePool brokers: spec.template.pod.metadata.labels.app.kubernetes.io/part-of=",
        "KafkaTopic by-hand: left out",
        "KafkaTopic consumer-offsets---84e7a678d08f4bd226872e5cdd4eb527fadc1c6a: left out",
        "KafkaTopic payments-eu: metadata.labels: left out",
        "KafkaTopic payments-eu: spec.config.min.insync.replicas=2: left out",
        "KafkaUser orders-app: copy its password",
        "KafkaUser orders-app: spec.authorization.acls[2].operations=\"Write\": left out",
        "KafkaUser orders-app: spec.authorization.acls[4].operations=\"ClusterAction\": left out",
        "KafkaUser orders-app: spec.quotas.controllerMutationRate=0.5: becomes 1",
        "KafkaUser billing: gets a new certificate",
        "KafkaUser billing: spec.authentication.validityDays=90: left out",
        "KafkaUser admin: copy the Secret with its password",
    ];
    for start in expected {
        let count = notes.iter().filter(|note| note.starts_with(start)).count();
        assert_eq!(count, 1, "{start} in {notes:#?}");
    }
    let unknown: Vec<&String> =
        notes.iter().filter(|note| note.contains("no such field")).collect();
    assert_eq!(unknown.len(), 1, "expected exactly one unknown field: {unknown:#?}");
}

#[test]
fn reports_unknown_fields() {
    let mut all: Vec<Value> =
        [CLUSTER, TOPICS, USERS].iter().flat_map(|text| documents::read(text).unwrap()).collect();
    let pointers = ["/spec", "/spec/kafka", "/spec/kafka/listeners/0", "/spec/authentication"];
    let mut added = 0;
    for document in &mut all {
        for pointer in pointers {
            if let Some(Value::Object(fields)) = document.pointer_mut(pointer) {
                fields.insert(format!("later{added}"), json!(true));
                added += 1;
            }
        }
    }
    let notes = convert(all).unwrap().notes.lines().join("\n");
    // Two KafkaTopics are left out as a whole.
    let missing = (0..added).filter(|number| !notes.contains(&format!(".later{number}=true")));
    assert_eq!((added > 10, missing.count()), (true, 2), "{notes}");
}

#[test]
fn rejects_cluster_without_valid_pools() {
    let mut kafka: Vec<Value> = documents::read(CLUSTER).unwrap().split_off(2);
    // These fields are ignored once node pools are enabled.
    kafka[0]["spec"]["kafka"]["replicas"] = json!(3);
    kafka[0]["spec"]["zookeeper"] = json!({"replicas": 3});
    let converted = convert(kafka).unwrap();
    assert!(converted.resources.is_empty());
    assert!(failures(&converted).contains("its KafkaNodePools have to be in the input"));
    let two = CLUSTER.replacen("replicas: 3", "replicas: 2", 1);
    let notes = imported(&[two.as_str()]).notes.lines().join("\n");
    assert!(notes.contains("not all of its 2 controllers will vote"), "{notes}");
    let quoted = CLUSTER.replacen("replicas: 3", "replicas: '3'", 1);
    assert!(failures(&imported(&[quoted.as_str()])).contains("spec.replicas of KafkaNodePool"));
    let none = CLUSTER.replacen("replicas: 3", "replicas: 0", 1);
    let converted = imported(&[none.as_str()]);
    assert!(converted.resources.is_empty());
    assert!(failures(&converted).starts_with("Kafka events: has no controllers"));
}

#[test]
fn skips_pools_and_users_without_their_kafka() {
    let without = CLUSTER.replace("kind: Kafka\n", "kind: KafkaBridge\n");
    let converted = imported(&[without.as_str(), USERS]);
    assert!(converted.resources.is_empty());
    let notes = converted.notes.lines().join("\n");
    for all in ["KafkaNodePool controllers, brokers", "KafkaUser orders-app, billing, admin"] {
        let note = format!("{all}: left out: its Kafka is not in the input");
        assert!(notes.contains(&note), "{notes}");
    }
}

#[test]
fn skips_and_reports_unsupported_kinds() {
    let text = "apiVersion: kafka.strimzi.io/v1\nkind: KafkaBridge\nmetadata: {name: a}\n---\n\
                apiVersion: v1\nkind: ConfigMap\nmetadata: {name: b}\n---\n\
                apiVersion: core.strimzi.io/v1\nkind: StrimziPodSet\nmetadata: {name: d}\n---\n\
                apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata: {name: c}\n";
    let converted = imported(&[text]);
    assert!(converted.resources.is_empty());
    let notes = converted.notes.lines();
    let starts = ["ConfigMap b: left out", "KafkaBridge a: left out", "KafkaTopic c: left out"];
    assert_eq!(notes.len(), starts.len());
    assert!(notes.iter().zip(starts).all(|(note, start)| note.starts_with(start)), "{notes:?}");
}

#[test]
fn rejects_resource_without_name() {
    let mut all = documents::read(EXTERNAL).unwrap();
    all[0]["metadata"]["name"].take();
    let message = convert(all).err().unwrap().to_string();
    assert!(message.contains("a Kafka has no name"), "{message}");
}

#[test]
fn rejects_multiple_namespaces() {
    let other = CLUSTER.replace("namespace: messaging", "namespace: other");
    let all = [CLUSTER, &other].into_iter().flat_map(|text| documents::read(text).unwrap());
    let message = convert(all.collect()).err().map(|error| error.to_string());
    assert!(message.is_some_and(|text| text.ends_with("messaging, other")));
}

#[test]
fn converts_external_listeners_oauth_and_secret_templates() {
    let converted = imported(&[EXTERNAL]);
    assert_eq!(converted.resources, accepted("external"));
    let notes = converted.notes.lines().join("\n");
    assert!(!notes.contains(": left out"), "{notes}");
}

#[test]
fn closes_listener_whose_annotations_differ_between_brokers() {
    let public = json!({"annotations": {"example.com/scheme": "public"}});
    let original = documents::read(EXTERNAL).unwrap();
    let (mut by_broker, mut by_pool) = (original.clone(), original);
    let brokers = &mut by_broker[0]["spec"]["kafka"]["listeners"][0]["configuration"]["brokers"];
    brokers[0]["annotations"]["example.com/scheme"] = json!("public");
    by_pool[1]["spec"]["template"] = json!({"perPodService": {"metadata": public}});
    for documents in [by_broker, by_pool] {
        let converted = convert(documents).unwrap();
        let listener = &converted.resources[0]["spec"]["listeners"][0];
        assert_eq!(listener["networkPolicy"], json!(["127.0.0.1/32"]));
        assert_eq!(listener["annotations"]["example.com/scheme"], Value::Null);
        let notes = converted.notes.lines().join("\n");
        assert!(notes.contains("example.com/scheme: left out"), "{notes}");
        assert!(notes.contains("listeners[0]: admits no client"), "{notes}");
    }
}

#[test]
fn names_dropped_listener_fields_without_their_values() {
    let mut all = documents::read(EXTERNAL).unwrap();
    let listeners = &mut all[0]["spec"]["kafka"]["listeners"];
    let config = json!({"oauthbearer.sasl.jaas.config": "hunter2"});
    listeners[0]["authentication"] = json!({"type": "custom", "listenerConfig": config});
    listeners[1]["authentication"]["enablePlain"] = json!(true);
    let notes = convert(all).unwrap().notes.lines().join("\n");
    assert!(notes.contains("OAuth in `listenerConfig` is not converted"), "{notes}");
    assert!(notes.contains("(fields: enablePlain)"), "{notes}");
    assert!(!notes.contains("hunter2"), "{notes}");
}

#[test]
fn converts_groups_claim_and_token_type_check() {
    for (field, given, expected) in [
        ("groupsClaim", json!("$.groups"), json!("groups")),
        ("groupsClaim", json!("$.realm_access.roles"), json!("/realm_access/roles")),
        ("groupsClaim", json!("$..roles"), Value::Null),
        ("checkAccessTokenType", json!(false), Value::Null),
    ] {
        let mut all = documents::read(EXTERNAL).unwrap();
        all[0]["spec"]["kafka"]["listeners"][1]["authentication"][field] = given;
        let converted = convert(all).unwrap();
        let listener = &converted.resources[0]["spec"]["listeners"][1];
        assert_eq!(listener["authentication"]["oauth"][field], expected);
    }
}

#[test]
fn does_not_weaken_oauth_checks() {
    for (field, value) in [
        ("customClaimCheck", "@.team == 'data'"),
        ("jwksEndpointUri", "http://sso.example.com/keys"),
        ("userNamePrefix", "sso-"),
        ("userNameClaim", "[user].[name]"),
    ] {
        let mut all = documents::read(EXTERNAL).unwrap();
        all[0]["spec"]["kafka"]["listeners"][1]["authentication"][field] = json!(value);
        let converted = convert(all).unwrap();
        let listener = &converted.resources[0]["spec"]["listeners"][1];
        assert_eq!(listener["authentication"], json!({"type": "scram-sha-512"}));
        let notes = converted.notes.lines();
        assert!(notes.iter().any(|it| it.contains("cannot become oauth") && it.contains(field)));
    }
}

/// Converts a cluster with this plugin config, and a tiered topic. Returns the cluster's
/// `tieredStorage`, whether the topic stays tiered, and the notes.
fn imported_with_plugin(config: &Value) -> (Value, bool, String) {
    let mut all = documents::read(RENDERED).unwrap();
    all[0]["spec"]["kafka"]["tieredStorage"] =
        json!({"type": "custom", "remoteStorageManager": {"config": config}});
    all[1]["spec"]["config"]["remote.storage.enable"] = json!(true);
    let Conversion { resources, notes, .. } = convert(all).unwrap();
    let is_tiered = resources[1]["spec"]["config"]["remote.storage.enable"] == "true";
    (resources[0]["spec"]["tieredStorage"].clone(), is_tiered, notes.lines().join("\n"))
}

#[test]
fn converts_bucket_without_its_credentials() {
    let (spec, is_tiered, notes) = imported_with_plugin(&json!({
        "storage.s3.bucket.name": "logs",
        "storage.s3.endpoint.url": "http://store:9000",
        "storage.s3.region": "eu-west-1",
        "storage.aws.secret.access.key": "hidden",
        "encryption.enabled": "true",
    }));
    let expected = json!({
        "url": "s3://logs/barnabas/events",
        "endpoint": "http://store:9000",
        "region": "eu-west-1",
        "credentialsSecretName": "events-bucket",
    });
    assert_eq!((spec, is_tiered), (expected, true));
    for part in ["Secret events-bucket", "storage.aws.secret.access.key", "do not encrypt"] {
        assert!(notes.contains(part) && !notes.contains("hidden"), "{part}: {notes}");
    }
    let gcs = imported_with_plugin(&json!({"storage.gcs.bucket.name": "logs"})).0;
    assert_eq!(gcs["url"], "gs://logs/barnabas/events");
    let azure =
        json!({"storage.azure.container.name": "logs", "storage.azure.account.name": "shop"});
    assert_eq!(imported_with_plugin(&azure).0["account"], "shop");
}

#[test]
fn disables_tiering_if_bucket_is_unknown() {
    for config in [
        json!({"storage.root": "/mnt/hidden"}),
        json!({"storage.s3.bucket.name": "${env:BUCKET}"}),
        json!({"storage.s3.bucket.name": "logs", "storage.s3.endpoint.url": "http://a:hidden@b"}),
        json!({"storage.azure.container.name": "logs"}),
    ] {
        let (spec, is_tiered, notes) = imported_with_plugin(&config);
        assert_eq!((spec, is_tiered), (Value::Null, false), "{config}");
        for part in ["spec.kafka.tieredStorage: left out", "remote.storage.enable: left out"] {
            assert!(notes.contains(part) && !notes.contains("hidden"), "{part}: {notes}");
        }
    }
}
