use serde_json::{Value, json};

use crate::input::documents;
use crate::strimzi::convert;
use crate::strimzi::tests::{accepted, imported};

const CLUSTER: &str = include_str!("../tests/cluster.yaml");
const CONNECT: &str = include_str!("../tests/connect.yaml");
const MIRROR: &str = include_str!("../tests/mirror.yaml");

/// Converts a changed fixture. Returns the resources and the notes.
fn changed(text: &str, change: impl FnOnce(&mut Vec<Value>)) -> (Vec<Value>, String) {
    let mut all = documents::read(text).unwrap();
    change(&mut all);
    let conversion = convert(all).unwrap();
    assert!(conversion.failures.is_empty());
    (conversion.resources, conversion.notes.lines().join("\n"))
}

fn assert_has(notes: &str, parts: &[&str]) {
    for part in parts {
        assert!(notes.contains(part), "{part} in {notes}");
    }
    assert!(!notes.contains("hunter2"), "{notes}");
}

#[test]
fn converts_workers_and_connectors() {
    let (resources, notes) = changed(CONNECT, |_| {});
    assert_eq!(resources, accepted("connect"));
    assert!(!notes.contains("no such field") && !notes.contains("no JVM"), "{notes}");
    let expected = [
        "cdc: spec.replicas: becomes 0",
        "then set 2",
        "copy the topic cdc-offsets and the groups",
        "cannot express the deny ACLs",
        "spec.config.value.converter.basic.auth.user.info: left out",
        "spec.config.producer.ssl.protocol: left out",
        "spec.build: Barnabas builds no images",
        "spec.plugins[0].artifacts[0].pullPolicy: left out",
        "spec.externalConfiguration.env: left out",
        "spec.template.pod.affinity.podAntiAffinity: left out",
        "shop: spec.autoRestart.maxRestarts: left out",
        "reports: spec.config.connection.password: may contain a credential",
        "in the key connection.url.2 of a new Secret reports-imported",
    ];
    assert_has(&notes, &expected);
}

#[test]
fn converts_mirrors_of_both_versions() {
    let (resources, notes) = changed(MIRROR, |_| {});
    assert_eq!(resources, accepted("mirror"));
    assert!(!notes.contains("no such field"), "{notes}");
    let expected = [
        "copies all records again",
        "may use every topic and group",
        "spec.mirrors[0].heartbeatConnector: left out",
        "spec.mirrors[0].sourceConnector: ACLs are no longer copied",
        "config.offset-syncs.topic.location: left out",
        "spec.clusters[0].config.ssl.truststore.password: left out",
        "partner: spec.mirrors[0].checkpointConnector: left out",
        "partner: `clusterRef.namespace` is central",
    ];
    assert_has(&notes, &expected);
}

#[test]
fn notes_sinks_and_plugins_for_kafka_3() {
    for (version, is_old) in [(json!("3.9.0"), true), (Value::Null, true), (json!("4.0.0"), false)]
    {
        let (_, notes) = changed(CONNECT, |all| all[1]["spec"]["version"] = version);
        assert_eq!(notes.contains("may be built for Kafka 3"), is_old, "{notes}");
        assert_has(&notes, &["a mirror gives records new offsets"]);
    }
}

#[test]
fn prefers_storage_fields_to_configs() {
    let (resources, _) = changed(CONNECT, |all| all[1]["spec"]["groupId"] = json!("newer"));
    assert_eq!(resources[0]["spec"]["storage"]["groupId"], "newer");
    assert_eq!(resources[0]["spec"]["config"].get("group.id"), None);
}

#[test]
fn skips_mirrors_that_would_behave_differently() {
    let policy = "/sourceConnector/config/replication.policy.class";
    for (path, value, reason) in [
        (policy, Value::Null, "its replication policy renames topics"),
        (policy, json!("com.example.Policy"), "its replication policy renames topics"),
        ("/topicsPattern", json!("shop.orders"), "its topic expressions have no exact"),
        ("/topicsBlacklistPattern", json!("a[0-9]"), "its topic expressions have no exact"),
        ("/targetCluster", json!("EU_West"), "its target is not"),
        ("/sourceCluster", json!("other"), "add its source cluster"),
        ("/sourceConnector", Value::Null, "a KafkaMirror always copies records"),
    ] {
        let (resources, notes) = changed(MIRROR, |all| {
            *all[0]["spec"]["mirrors"][0].pointer_mut(path).unwrap() = value;
        });
        assert_eq!(resources.len(), 4, "{path}");
        assert_eq!(resources[1]["spec"]["topics"], json!(["logs"]));
        assert_has(&notes, &[&format!("inbound: spec.mirrors[0]: left out: {reason}")]);
    }
}

#[test]
fn does_not_drop_source_authentication() {
    let (resources, notes) = changed(MIRROR, |all| {
        let custom = json!({"type": "custom", "config": {"sasl.jaas.config": "hunter2"}});
        all[0]["spec"]["clusters"][0]["authentication"] = custom;
    });
    assert!(resources.iter().all(|it| it["spec"]["connectRef"]["name"] != "inbound"));
    assert_has(&notes, &["a KafkaMirror authenticates with", "spec.clusters[0]: left out"]);
}

#[test]
fn allows_plaintext_only_for_plain_without_tls() {
    for (kind, tls, expected) in [
        ("plain", Value::Null, json!(true)),
        ("plain", json!({}), Value::Null),
        ("scram-sha-512", Value::Null, Value::Null),
    ] {
        let (resources, notes) = changed(MIRROR, |all| {
            let source = &mut all[0]["spec"]["clusters"][0];
            source["authentication"]["type"] = json!(kind);
            source["tls"] = tls;
        });
        assert_eq!(resources[1]["spec"]["source"]["allowPlaintext"], expected);
        assert_eq!(notes.contains("sends the password unencrypted"), !expected.is_null());
    }
}

#[test]
fn notes_config_sync_unless_it_is_explicit() {
    let (name, note) = ("sync.topic.configs.enabled", "copied only when a topic is created");
    let converted = |value: Option<bool>| {
        changed(MIRROR, |all| {
            all.remove(0);
            if let Some(value) = value {
                all[0]["spec"]["mirrors"][0]["sourceConnector"]["config"][name] = json!(value);
            }
        })
    };
    assert_has(&converted(None).1, &[note]);
    let (resources, notes) = converted(Some(true));
    assert_eq!(resources[1]["spec"]["mirrorMaker"]["sourceConfig"][name], true);
    assert!(!notes.contains(note), "{notes}");
}

#[test]
fn drops_mirror_configs_that_the_operator_rejects() {
    for name in [
        "producer.override.bootstrap.servers",
        "source.consumer.security.protocol",
        "target.admin.sasl.mechanism",
        "ssl.protocol",
        "topic.filter.option",
        "group.filter.option",
    ] {
        let (resources, notes) = changed(MIRROR, |all| {
            for connector in ["sourceConnector", "checkpointConnector"] {
                all[0]["spec"]["mirrors"][0][connector]["config"][name] = json!("hunter2");
            }
        });
        assert_eq!(resources, accepted("mirror"), "{name}");
        assert_has(&notes, &[&format!("config.{name}: left out")]);
    }
}

#[test]
fn skips_connectors_without_usable_workers() {
    let (resources, notes) =
        changed(CONNECT, |all| all[1]["spec"]["bootstrapServers"] = json!("cloud.example:9092"));
    assert!(resources.is_empty());
    assert_has(&notes, &["names no Strimzi Service", "shop, reports: left out with its"]);
    let (resources, notes) = changed(CONNECT, |all| all[1]["metadata"]["annotations"] = json!({}));
    assert_eq!((resources.len(), resources[0]["spec"].get("secrets")), (1, None));
    assert_has(&notes, &["shop, reports: left out: Strimzi ignores it", "through the REST API"]);
}

#[test]
fn uses_only_pullable_images_with_plugins() {
    let plugins = |field: &str, value: Value| {
        let (resources, _) = changed(CONNECT, |all| {
            all[1]["spec"]["build"].take();
            all[1]["spec"]["plugins"].take();
            all[1]["spec"][field] = value;
        });
        resources[0]["spec"]["plugins"].clone()
    };
    let custom = json!([{"name": "plugins", "image": "own:1", "path": "/opt/kafka/plugins"}]);
    assert_eq!(plugins("image", json!("own:1")), custom);
    assert_eq!(plugins("image", json!("quay.io/strimzi/kafka:1")), Value::Null);
    let output = json!({"type": "imagestream", "image": "own:1"});
    assert_eq!(
        plugins("build", json!({"output": output, "plugins": [{"name": "a"}]})),
        Value::Null
    );
}

#[test]
fn keeps_connection_overrides_and_escapes_jaas_values() {
    let (resources, notes) = changed(CONNECT, |all| {
        let jaas = "M required password=\"${k8s:other/history:password}\";";
        all[2]["spec"]["config"] =
            json!({"producer.override.bootstrap.servers": "b:1", "history.sasl.jaas.config": jaas});
    });
    let expected = json!({
        "producer.override.bootstrap.servers": "b:1",
        "history.sasl.jaas.config": "M required password=\"${secretJaas:history:password}\";",
    });
    assert_eq!(resources[1]["spec"]["config"], expected);
    assert_has(&notes, &["the workers reject it", "Secret history from the namespace other"]);
}

#[test]
fn reports_unknown_fields_without_values() {
    let paths = [
        (CONNECT, 1, "/spec"),
        (CONNECT, 2, "/spec"),
        (MIRROR, 0, "/spec/clusters/0"),
        (MIRROR, 0, "/spec/clusters/1"),
        (MIRROR, 0, "/spec/mirrors/0/sourceConnector"),
        (MIRROR, 1, "/spec/target"),
        (MIRROR, 1, "/spec/mirrors/0/source/authentication"),
    ];
    for (text, index, path) in paths {
        let (_, notes) =
            changed(text, |all| all[index].pointer_mut(path).unwrap()["later"] = json!("hunter2"));
        assert_has(&notes, &[".later: left out"]);
    }
}

#[test]
fn handles_name_collisions() {
    let other = CONNECT.replace("cdc", "inbound").replace("pipes", "inbound-connect");
    let conversion = imported(&[&other, MIRROR]);
    assert!(conversion.find("KafkaConnect", "inbound-mm2").is_some());
    assert_has(&conversion.notes.lines().join("\n"), &["inbound: will not become ready"]);
}

#[test]
fn imports_cluster_despite_workers_in_other_namespace() {
    let conversion = imported(&[CLUSTER, &MIRROR.replace("messaging", "other")]);
    assert_eq!(conversion.resources, accepted("cluster"));
    assert_has(&conversion.notes.lines().join("\n"), &["import the namespace other separately"]);
}
