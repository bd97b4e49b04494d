//! Converts Strimzi's resources for an adoption. No I/O.
//!
//! Whatever the importer would drop or change is a blocker, unless it is known to be harmless.

use barnabas_crds::user::check_password;
use serde_json::{Value, json};

use super::found::{Found, Members, Objects, secret_value};
use super::objects::{PAUSE, name_of};
use super::unsupported;
use crate::kubernetes::{ApiKind, KAFKA_TOPIC, KAFKA_USER, condition, items};
use crate::strimzi::object::{Mode, Notes, Object, dotted_path, put, resource};
use crate::strimzi::{cluster, topic, user};

/// Settings of the nodes that no client depends on, below `spec.kafka` and a pool's `spec`.
const OF_NODES: [&str; 19] = [
    "brokerRackInitImage",
    "image",
    "jmxOptions",
    "jvmOptions",
    "livenessProbe",
    "logging",
    "metadataVersion",
    "metricsConfig",
    "readinessProbe",
    "template/clusterRoleBinding",
    "template/initContainer",
    "template/jmxSecret",
    "template/pod/enableServiceLinks",
    "template/pod/imagePullSecrets",
    // `checks` compares the user and group.
    "template/pod/securityContext",
    "template/pod/tmpDirSizeLimit",
    "template/podDisruptionBudget",
    "template/podSet",
    "version",
];
/// Such settings below the Kafka's `spec`.
const OF_CLUSTER: [&str; 11] = [
    "clientsCa/certificateExpirationPolicy",
    "clientsCa/generateSecretOwnerReference",
    "clientsCa/renewalDays",
    "clientsCa/validityDays",
    "clusterCa/certificateExpirationPolicy",
    "clusterCa/generateSecretOwnerReference",
    "clusterCa/renewalDays",
    "clusterCa/validityDays",
    "entityOperator",
    "kafkaExporter",
    "maintenanceTimeWindows",
];
/// Settings of a listener, its bootstrap address and its brokers, which stay in their Services.
const OF_SERVICES: [&str; 3] = ["externalTrafficPolicy", "loadBalancerIP", "nodePort"];

/// Barnabas's resources for a Strimzi cluster.
#[derive(Default)]
pub(super) struct Converted {
    /// Null if the cluster cannot be converted.
    pub cluster: Value,
    pub topics: Vec<Value>,
    pub users: Vec<Value>,
    pub notes: Vec<String>,
    pub blockers: Vec<String>,
    /// The topics and users whose spec Strimzi has not applied. These block only `--confirm`.
    pub unready: Vec<String>,
}

impl Converted {
    /// The topics and users.
    pub(super) fn members(&self) -> impl Iterator<Item = (ApiKind, &Value)> {
        let topics = self.topics.iter().map(|it| (KAFKA_TOPIC, it));
        topics.chain(self.users.iter().map(|it| (KAFKA_USER, it)))
    }
}

#[derive(Default)]
struct Findings {
    notes: Notes,
    blockers: Notes,
    unready: Notes,
}

pub(super) fn convert(found: &Found, members: &Members) -> Converted {
    let (objects, mut findings) = (&found.objects, Findings::default());
    // Strimzi is paused or gone by then, so that its resources say nothing about the nodes.
    let is_new = found.cluster.is_none();
    let cluster = if is_new { convert_cluster(found, members, &mut findings) } else { Value::Null };
    if !is_new
        && found.has_kafka()
        && authorization(&mut read(&objects.kafka)) != objects.cluster["spec"]["authorization"]
    {
        let text = "its authorization has changed, which has no effect: revert the edit, and make \
                    it in the KafkaCluster after --confirm";
        findings.blockers.add("Kafka", &objects.name, text);
    }
    if found.nodes.iter().filter(|it| it.is_controller()).count() < 3 {
        let text = "is unavailable while a controller is replaced, because it has fewer than three";
        findings.notes.add("Kafka", &objects.name, text);
    }
    let mut converted = Converted { cluster, ..topics_and_users(found, members, findings) };
    converted.notes.extend([
        "Barnabas's pods keep the labels strimzi.io/cluster, kind and name, but not Strimzi's \
         others or those of its resources: check your NetworkPolicies, Services and PodMonitors"
            .to_owned(),
        "until --confirm, Strimzi manages topics and users: deleting its KafkaTopic or KafkaUser \
         deletes the topic or user"
            .to_owned(),
    ]);
    converted
}

/// Converts only the topics and users.
pub(super) fn convert_members(found: &Found, members: &Members) -> Converted {
    topics_and_users(found, members, Findings::default())
}

fn topics_and_users(found: &Found, members: &Members, mut findings: Findings) -> Converted {
    let mut convert = |raw: &Value, spec: &dyn Fn(&mut Object) -> Result<Value, Skip>| {
        let mut object = read(raw);
        let (kind, name) = (object.kind.clone(), object.name.clone());
        match spec(&mut object).and_then(|spec| check_state(found, raw).map(|()| spec)) {
            Ok(spec) => {
                object.finish(&mut findings.blockers);
                return Some(resource(&kind, &name, &spec));
            }
            Err(Skip::Unmanaged(why)) => findings.notes.add(&kind, &name, why),
            Err(Skip::Blocker(why)) => findings.blockers.add(&kind, &name, &why),
            Err(Skip::Unready(why)) => findings.unready.add(&kind, &name, &why),
        }
        None
    };
    let topic = |it: &mut Object| topic::spec(it).map_err(Skip::Unmanaged);
    let topics = members.topics.iter().filter_map(|it| convert(it, &topic)).collect();
    let user = |it: &mut Object| user_spec(&found.objects, members, it);
    let users = members.users.iter().filter_map(|it| convert(it, &user)).collect();
    let [notes, blockers, unready] =
        [findings.notes, findings.blockers, findings.unready].map(Notes::lines);
    Converted { cluster: Value::Null, topics, users, notes, blockers, unready }
}

/// Why a topic or user gets no resource.
enum Skip {
    /// It stays in Kafka as it is.
    Unmanaged(&'static str),
    Blocker(String),
    Unready(String),
}

/// Drops the metadata, which belongs to the user's tools and to Strimzi.
fn read(raw: &Value) -> Object {
    let mut object = Object::read_as(raw.clone(), Mode::InPlace);
    if !object.field_equals("/metadata/annotations/strimzi.io~1managed", "false") {
        object.take("/metadata");
    }
    object
}

/// Barnabas would apply a spec that Strimzi has not applied.
fn check_state(found: &Found, raw: &Value) -> Result<(), Skip> {
    let metadata = &raw["metadata"];
    if !metadata["deletionTimestamp"].is_null() || metadata["annotations"][PAUSE] == "true" {
        return Err(Skip::Unmanaged("left out: it is paused or being deleted"));
    }
    // The confirmation checks this first. Stopping the Entity Operator can then fail a resource.
    let was_ready =
        found.is_confirmed() || condition(raw, "Ready").is_some_and(|it| it["status"] == "True");
    let is_ready = was_ready && raw["status"]["observedGeneration"] == metadata["generation"];
    match condition(raw, "Warning") {
        _ if !is_ready => Err(Skip::Unready("is not Ready in Strimzi: correct it".into())),
        Some(it) if raw["kind"] == "KafkaTopic" => {
            Err(Skip::Unready(format!("has settings that Strimzi ignores: {}", it["message"])))
        }
        _ => Ok(()),
    }
}

fn user_spec(objects: &Objects, members: &Members, user: &mut Object) -> Result<Value, Skip> {
    let kind = user.peek("/spec/authentication/type").as_str().unwrap_or("none");
    let kind = kind.trim_end_matches("-external");
    let adopted = objects.cluster.pointer("/spec/listeners");
    let mut listeners = items(adopted.unwrap_or(&objects.kafka["spec"]["kafka"]["listeners"]));
    if !listeners.any(|it| it["authentication"]["type"] == kind) {
        return Err(Skip::Unmanaged(
            "left out: no listener accepts its credentials. Its ACLs and quotas stay in Kafka",
        ));
    }
    // Strimzi copies a provided password to the user's Secret.
    let secret = members.secrets.get(&user.name);
    if let Some(password) = secret.and_then(|it| secret_value(it, "password")) {
        check_password(password).map_err(|why| Skip::Blocker(format!("its password {why}")))?;
    }
    user::spec(user, false, None).map_err(Skip::Blocker)
}

fn convert_cluster(found: &Found, members: &Members, findings: &mut Findings) -> Value {
    let objects = &found.objects;
    let mut kafka = read(&objects.kafka);
    let mut pools: Vec<Object> = objects.pools.iter().map(read).collect();
    let mut block = |why: &str| findings.blockers.add("Kafka", &objects.name, why);
    unsupported::settings(objects, members).iter().for_each(|why| block(why));
    let authorization = authorization(&mut kafka);
    drop_harmless(&mut kafka, &mut pools, &mut findings.notes);
    let mut spec = match cluster::spec(&mut kafka, &mut pools, false) {
        Ok(spec) => spec,
        Err(why) => {
            block(&why);
            return Value::Null;
        }
    };
    for pool in spec["nodePools"].as_array_mut().into_iter().flatten() {
        let name = pool["name"].as_str().unwrap_or_default().to_owned();
        let Some(raw) = objects.pools.iter().find(|it| name_of(it) == name) else { continue };
        if let Err(why) = keep_nodes(raw, pool) {
            findings.blockers.add("KafkaNodePool", name_of(raw), why);
        }
    }
    if objects.policies.is_empty() {
        spec["networkPolicy"] = json!("Unmanaged");
    }
    let foreign: Vec<i32> = found.nodes.iter().rev().map(|node| node.id).collect();
    spec["layout"] = json!("Strimzi");
    spec["authorization"] = authorization;
    spec["adoption"] = json!({"foreignNodes": foreign});
    put(&mut spec, "clusterId", objects.kafka["status"]["clusterId"].clone());
    for object in pools.into_iter().chain([kafka]) {
        object.finish(&mut findings.blockers);
    }
    resource("KafkaCluster", &objects.name, &spec)
}

/// Another type than `simple` stays in the resource, and is reported.
fn authorization(kafka: &mut Object) -> Value {
    if !kafka.has("/spec/kafka/authorization") {
        return json!({"type": "none"});
    }
    kafka.take_if("/spec/kafka/authorization/type", "simple");
    let mut authorization = json!({"type": "simple"});
    put(&mut authorization, "superUsers", kafka.take("/spec/kafka/authorization/superUsers"));
    authorization
}

fn drop_harmless(kafka: &mut Object, pools: &mut [Object], notes: &mut Notes) {
    let mut dropped = |object: &mut Object, paths: Vec<String>| {
        let taken = paths.iter().filter(|path| !object.take(path).is_null());
        let names: Vec<String> = taken.map(|path| dotted_path(path)).collect();
        if !names.is_empty() {
            notes.add(
                &object.kind,
                &object.name,
                &format!("not carried over: {}", names.join(", ")),
            );
        }
    };
    let below =
        |at: &str, paths: &[&str]| Vec::from_iter(paths.iter().map(|it| format!("{at}/{it}")));
    dropped(kafka, [below("/spec/kafka", &OF_NODES), below("/spec", &OF_CLUSTER)].concat());
    for pool in pools {
        dropped(pool, below("/spec", &OF_NODES));
    }
    for ca in ["clusterCa", "clientsCa"] {
        let path = format!("/spec/{ca}/generateCertificateAuthority");
        if *kafka.peek(&path) == true {
            kafka.take(&path);
        }
    }
    for index in 0..kafka.count("/spec/kafka/listeners") {
        let at = format!("/spec/kafka/listeners/{index}/configuration");
        let brokers =
            (0..kafka.count(&format!("{at}/brokers"))).map(|it| format!("{at}/brokers/{it}"));
        for at in brokers.chain([format!("{at}/bootstrap"), at.clone()]) {
            for path in below(&at, &OF_SERVICES) {
                kafka.take(&path);
            }
        }
    }
}

/// Gives a converted pool the node IDs and the volume of the `raw` one.
fn keep_nodes(raw: &Value, pool: &mut Value) -> Result<(), &'static str> {
    let mut ids: Vec<i64> = items(&raw["status"]["nodeIds"]).filter_map(Value::as_i64).collect();
    ids.sort_unstable();
    if raw["spec"]["replicas"] != ids.len() {
        return Err("has not been scaled to its replicas: let Strimzi finish");
    }
    if ids.windows(2).any(|pair| pair[0] + 1 != pair[1]) {
        return Err("has node IDs that are not consecutive, which a StatefulSet cannot run");
    }
    pool["firstNodeId"] = json!(ids.first());
    put(&mut pool["storage"], "volumeId", raw["spec"]["storage"]["volumes"][0]["id"].clone());
    Ok(())
}
