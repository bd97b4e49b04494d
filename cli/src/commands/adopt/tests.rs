use barnabas_crds::condition::NODE_MAY_STOP;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::convert::{Converted, convert, convert_members};
use super::found::{Found, Members, Objects};
use super::objects::{CONFIRMED, Manifest, PAUSE, Resource, name_of, parse};
use super::wait::{Poll, progress};
use super::{checks, owners, preflight};
use crate::input::documents;

const RESOURCES: &str = include_str!("tests/cluster.yaml");

/// The objects as the API server has them.
struct Stored {
    kafka: Value,
    cluster: Value,
    pools: Vec<Value>,
    pod_sets: Vec<Value>,
    topics: Vec<Value>,
    users: Vec<Value>,
    claims: Vec<Value>,
    secrets: Vec<Value>,
    config_maps: Vec<Value>,
}

impl Stored {
    fn found(&self) -> Found {
        let objects = Objects {
            name: "shop".to_owned(),
            kafka: self.kafka.clone(),
            cluster: self.cluster.clone(),
            pools: self.pools.clone(),
            pod_sets: typed(&self.pod_sets),
            claims: typed(&self.claims),
            ..Objects::default()
        };
        Found::new(objects).unwrap()
    }

    fn members(&self) -> Members {
        let secrets = self.secrets.iter().map(|it| (name_of(it).to_owned(), parse(it).unwrap()));
        Members {
            topics: self.topics.clone(),
            users: self.users.clone(),
            secrets: secrets.collect(),
        }
    }

    fn convert(&self) -> Converted {
        convert(&self.found(), &self.members())
    }
}

fn typed<T: DeserializeOwned>(objects: &[Value]) -> Vec<T> {
    objects.iter().map(|it| parse(it).unwrap()).collect()
}

/// A paused cluster with the controller 0 and the brokers 1 and 2, without its CAs.
fn stored() -> Stored {
    let all = documents::read(RESOURCES).unwrap();
    let of = |kind: &str| Vec::from_iter(all.iter().filter(|it| it["kind"] == kind).cloned());
    Stored {
        kafka: of("Kafka").remove(0),
        cluster: Value::Null,
        pools: of("KafkaNodePool"),
        pod_sets: of("StrimziPodSet"),
        topics: of("KafkaTopic"),
        users: of("KafkaUser"),
        claims: of("PersistentVolumeClaim"),
        secrets: Vec::new(),
        config_maps: of("ConfigMap"),
    }
}

/// The blockers of `--confirm` after an `edit`, except for the missing CAs.
fn blockers(edit: impl FnOnce(&mut Stored)) -> String {
    let mut stored = stored();
    edit(&mut stored);
    let (found, members, converted) = (stored.found(), stored.members(), stored.convert());
    let (maps, now) = (typed(&stored.config_maps), jiff::Timestamp::UNIX_EPOCH);
    let mut all = checks::blockers(&found, &members, &maps, &converted.cluster, now);
    let count = all.len();
    all.retain(|it| !it.contains("needs the CA with its key"));
    assert_eq!(count - all.len(), 2);
    [converted.blockers, converted.unready, all].concat().join("\n")
}

#[test]
fn conversion_keeps_nodes_and_access() {
    assert_eq!(blockers(|_| {}), "");
    let converted = stored().convert();
    let spec = &converted.cluster["spec"];
    assert_eq!(spec["authorization"], json!({"type": "simple", "superUsers": ["CN=admin"]}));
    let scram = json!({"type": "scram-sha-512"});
    let listeners = json!([
        {"name": "plain", "port": 9092},
        {"name": "tls", "port": 9093, "tls": true, "authentication": {"type": "tls"}},
        {"name": "scram", "port": 9094, "allowPlaintext": true, "authentication": scram},
    ]);
    assert_eq!(spec["listeners"], listeners);
    let pool = spec["nodePools"].as_array().unwrap().iter().find(|it| it["name"] == "brokers");
    assert_eq!(pool.map(|it| [&it["firstNodeId"], &it["storage"]["volumeId"]]).unwrap(), [1, 3]);
    assert_eq!(spec["adoption"]["foreignNodes"], json!([0, 1, 2]));
    // A super user needs no ACLs, and must not keep any when it stops being one.
    let user = &converted.users[0]["spec"];
    assert_eq!((&user["userName"], &user["acls"]), (&json!("CN=admin"), &Value::Null));
}

#[test]
fn replaces_brokers_first() {
    assert_eq!(Vec::from_iter(stored().found().nodes.iter().map(|it| it.id)), [2, 1, 0]);
}

#[test]
fn unsupported_settings_are_blockers() {
    let selector = json!({"matchLabels": {"strimzi.io/pool-name": "brokers"}});
    let spread = json!({"whenUnsatisfiable": "DoNotSchedule", "labelSelector": selector});
    for (field, value, expected) in [
        ("authorization", json!({"type": "custom", "authorizerClass": "Opa"}), "authorization"),
        ("quotas", json!({"type": "strimzi"}), "quotas"),
        ("tieredStorage", json!({"type": "custom"}), "remote storage"),
        ("config", json!({"allow.everyone.if.no.acl.found": true}), "allow.everyone"),
        ("listeners", json!([{"name": "a", "port": 9092, "type": "route"}]), "is not of type"),
        ("listeners", json!([{"name": "a", "port": 9092, "type": "nodeport"}]), "listeners[0]"),
        ("listeners", json!([{"type": "nodeport", "networkPolicyPeers": [{}]}]), "Local"),
        ("template", json!({"pod": {"topologySpreadConstraints": [spread]}}), "one kind of pod"),
    ] {
        let found = blockers(|it| it.kafka["spec"]["kafka"][field] = value);
        assert!(found.contains(expected), "{field}: {found}");
    }
}

#[test]
fn unsafe_states_are_blockers() {
    type Edit = fn(&mut Stored);
    let cases: [(Edit, &str); 11] = [
        (|it| it.kafka["spec"]["entityOperator"] = Value::Null, "a standalone one"),
        (|it| it.kafka["metadata"]["annotations"][PAUSE] = json!("false"), "is not paused"),
        (|it| it.kafka["status"]["clusterSecurity"] = Value::Null, "upgrade it to 1.2"),
        (|it| it.pod_sets[0]["metadata"]["annotations"] = Value::Null, "upgrade it to 4.3"),
        (|it| it.pod_sets[0]["status"]["currentPods"] = json!(0), "is restarting"),
        (|it| it.pools[1]["status"]["nodeIds"] = json!([1, 3]), "not consecutive"),
        (|it| it.claims.push(json!({"metadata": {"name": "data-4-shop-brokers-1"}})), "one PVC"),
        (|it| it.topics[0]["metadata"]["generation"] = json!(2), "is not Ready"),
        (
            |it| {
                it.pod_sets[0]["spec"]["pods"][0]["spec"] =
                    json!({"securityContext": {"fsGroup": 9}});
            },
            "does not run as user 1001",
        ),
        // Edits that the paused operator has not applied.
        (|it| it.kafka["spec"]["kafka"]["authorization"] = Value::Null, "another authorization"),
        (
            |it| it.kafka["spec"]["kafka"]["listeners"][1]["authentication"] = Value::Null,
            "another listener",
        ),
    ];
    for (edit, expected) in cases {
        let found = blockers(edit);
        assert!(found.contains(expected), "{expected}: {found}");
    }
}

#[test]
fn what_the_confirmation_would_change_is_a_blocker() {
    let found = blockers(|it| {
        let ignored = json!({"type": "Warning", "status": "True", "message": "retention.ms"});
        it.topics[0]["status"]["conditions"].as_array_mut().unwrap().push(ignored);
        // "a" and a line break.
        it.secrets.push(json!({"metadata": {"name": "admin"}, "data": {"password": "YQo="}}));
        it.pools[0]["spec"]["roles"] = json!(["controller", "broker"]);
        let listener = &mut it.kafka["spec"]["kafka"]["listeners"][0];
        listener["configuration"] = json!({"advertisedHostTemplate": "{nodePodName}"});
        let env = json!([{"name": "STRIMZI_IGNORED_USERS_PATTERN"}]);
        it.kafka["spec"]["entityOperator"]["template"]["userOperatorContainer"]["env"] = env;
    });
    for expected in ["Strimzi ignores", "line break", "several pools", "STRIMZI_IGNORED"] {
        assert!(found.contains(expected), "{expected}: {found}");
    }
}

#[test]
fn deleted_resources_do_not_block_the_way_forward() {
    let found = blockers(|it| {
        it.cluster = it.convert().cluster;
        (it.kafka, it.pools) = (Value::Null, Vec::new());
    });
    assert_eq!(found, "");
}

#[test]
fn authorization_edits_after_the_start_are_a_blocker() {
    let found = blockers(|it| {
        it.cluster = it.convert().cluster;
        it.kafka["spec"]["kafka"]["authorization"]["superUsers"] = Value::Null;
    });
    assert!(found.contains("its authorization has changed"), "{found}");
}

#[test]
fn confirmation_takes_users_that_the_stopping_operator_failed() {
    let mut stored = stored();
    stored.cluster = stored.convert().cluster;
    stored.cluster["metadata"]["annotations"] = json!({CONFIRMED: "true"});
    stored.users[0]["status"]["conditions"] = json!([{"type": "NotReady", "status": "True"}]);
    let converted = convert_members(&stored.found(), &stored.members());
    assert_eq!(converted.users.len(), 1);
    assert!(converted.blockers.is_empty() && converted.unready.is_empty());
}

#[test]
fn state_of_topics_and_users_blocks_only_confirmation() {
    let mut stored = stored();
    stored.topics[0]["status"]["conditions"][0]["status"] = json!("False");
    stored.users[0]["metadata"]["generation"] = json!(2);
    let converted = stored.convert();
    assert_eq!((converted.blockers.len(), converted.unready.len()), (0, 2));
}

#[test]
fn tolerates_fields_and_values_of_newer_operator() {
    let found = blockers(|it| {
        it.cluster = it.convert().cluster;
        it.cluster["spec"]["adoption"]["unknown"] = json!(true);
        it.cluster["spec"]["networkPolicy"] = json!("Unknown");
        it.cluster["spec"]["nodePools"][0]["roles"] = json!(["controller", "unknown"]);
        it.cluster["status"] = json!({"nodes": [{"id": 0, "pod": "a", "state": "Unknown"}]});
    });
    assert_eq!(found, "");
}

#[test]
fn repeats_the_preflight_only_for_the_clusters_health() {
    let health = "blocker [cluster] min.insync.replicas\n  wait\nwarning [config] a\n";
    assert!(preflight::may_pass_later(health));
    assert!(!preflight::may_pass_later(&format!("{health}blocker [config] b\n")));
    assert!(!preflight::may_pass_later("error: permission denied"));
}

#[test]
fn restores_only_owners_that_exist() {
    let mut stored = stored();
    let owners = json!([
        {"apiVersion": "kafka.strimzi.io/v1", "kind": "Kafka", "name": "shop", "uid": "1"},
    ]);
    let owned: Resource = parse(&json!({"metadata": {"ownerReferences": owners}})).unwrap();
    let annotations = owners::release(&owned)["metadata"]["annotations"].take();
    let released: Resource = parse(&json!({"metadata": {"annotations": annotations}})).unwrap();
    assert!(owners::release(&released).is_null());
    assert_eq!(owners::restore(&stored.found(), &released)["metadata"]["ownerReferences"], owners);
    stored.kafka["metadata"]["uid"] = json!("2");
    let patch = owners::restore(&stored.found(), &released);
    assert!(patch["metadata"].get("ownerReferences").is_none());
}

#[test]
fn outdated_status_permits_no_stop() {
    let condition = json!({"type": "Reconciling", "status": "True", "reason": NODE_MAY_STOP});
    for (generation, may_stop) in [(1, true), (2, false)] {
        let status = json!({"observedGeneration": 1, "conditions": [condition]});
        let cluster = json!({"metadata": {"generation": generation}, "status": status});
        let cluster: Manifest = parse(&cluster).unwrap();
        assert_eq!(matches!(progress(&cluster, Some(NODE_MAY_STOP)), Poll::Done(())), may_stop);
    }
}
