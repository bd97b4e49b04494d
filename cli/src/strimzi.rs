//! Converts Strimzi resources to Barnabas resources.
//!
//! Each converted field is removed from its [`object::Object`]. The remaining fields are reported
//! with hints from `advice`, so that no field is dropped silently, including fields of future
//! Strimzi versions.
//!
//! The output must pass admission and must not widen access: if the cluster used authorization,
//! unauthenticated listeners get authentication.

mod advice;
pub(crate) mod cluster;
pub(crate) mod configs;
mod connect;
mod external;
pub(crate) mod link;
mod listeners;
pub(crate) mod live;
mod metadata;
pub(crate) mod names;
mod numbers;
mod oauth;
pub(crate) mod object;
mod per_broker;
mod pools;
mod selectors;
mod tiered_storage;
pub(crate) mod topic;
pub(crate) mod user;
pub(crate) mod watched;

use std::collections::BTreeSet;

use serde_json::Value;

use self::connect::{Surroundings, UserAccess};
use self::names::cluster_name;
use self::object::{Mode, Notes, Object};
use crate::error::{Error, Result};

const GROUP: &str = "kafka.strimzi.io/";
/// API group of Strimzi's internal resources, such as StrimziPodSets, which `kubectl get strimzi`
/// also lists.
const INTERNAL: &str = "core.strimzi.io/";
/// Pools and users cannot be converted without their Kafka, which holds the node defaults and the
/// super users.
const WITHOUT_KAFKA: &str = "left out: its Kafka is not in the input";

/// The converted resources, with notes and errors for the user.
#[derive(Default)]
pub(crate) struct Conversion {
    pub resources: Vec<Value>,
    pub notes: Notes,
    pub failures: Vec<Error>,
}

/// The Kafka resources among `documents` that can be converted.
pub(crate) fn convertible_kafkas(documents: &[Value]) -> Vec<Object> {
    let kafkas = documents.iter().filter(|it| it["kind"] == "Kafka").cloned().map(Object::read);
    kafkas.filter(is_convertible).collect()
}

#[cfg(test)]
fn convert(documents: Vec<Value>) -> Result<Conversion> {
    convert_as(documents, Mode::Copy)
}

pub(crate) fn convert_as(documents: Vec<Value>, mode: Mode) -> Result<Conversion> {
    let watches: Vec<_> = documents.iter().flat_map(watched::watches).collect();
    let all = documents.into_iter().map(|it| Object::read_as(it, mode));
    let all = all.filter(|object| !object.version.starts_with(INTERNAL));
    let (mut all, others): (Vec<Object>, Vec<Object>) = all.partition(is_convertible);
    if let Some(Object { kind, .. }) = all.iter().find(|object| object.name.is_empty()) {
        return Err(Error::Usage(format!("a {kind} has no name: set `metadata.name` to a string")));
    }
    let mut conversion = Conversion::default();
    watched::gather(&watches, &mut all, &mut conversion.notes)?;
    let namespace = namespace(&all)?;
    for object in all.extract_if(.., |it| !it.namespace.is_empty() && it.namespace != namespace) {
        let text = format!("left out: import the namespace {} separately", object.namespace);
        conversion.notes.add(&object.kind, &object.name, &text);
    }
    for object in &others {
        conversion.notes.add(&object.kind, &object.name, skip_reason(object));
    }
    let mut take_kind =
        |kind: &str| -> Vec<Object> { all.extract_if(.., |object| object.kind == kind).collect() };
    let (clusters, mut pools) = (take_kind("Kafka"), take_kind("KafkaNodePool"));
    let (topics, users) = (take_kind("KafkaTopic"), take_kind("KafkaUser"));
    let names = clusters.iter().map(|kafka| kafka.name.clone()).collect();
    let mut surroundings = Surroundings { namespace, clusters: names, users: Vec::new() };
    // The super users of each cluster. Without authorization, all users have full access.
    let mut administrators = Vec::new();
    for mut kafka in clusters {
        let cluster_pools = pools.extract_if(.., |pool| pool.cluster == kafka.name).collect();
        let super_users = cluster::super_users(&mut kafka, &users);
        administrators.push((kafka.name.clone(), super_users.clone()));
        conversion.add_cluster(kafka, cluster_pools, super_users.is_some());
    }
    for pool in &pools {
        conversion.notes.add(&pool.kind, &pool.name, WITHOUT_KAFKA);
    }
    for topic in topics {
        conversion.add_topic(topic);
    }
    for user in users {
        let entry = administrators.iter().find(|(cluster, _)| *cluster == user.cluster);
        let Some((_, names)) = entry else {
            let has_full_access = !user.has("/spec/authorization");
            surroundings.users.push(UserAccess::read(&user, has_full_access));
            conversion.notes.add(&user.kind, &user.name, WITHOUT_KAFKA);
            continue;
        };
        let principal = user::principal(&user);
        let has_full_access = names.as_ref().is_none_or(|names| names.contains(&principal));
        surroundings.users.push(UserAccess::read(&user, has_full_access));
        conversion.add_user(user, has_full_access);
    }
    conversion.add_connect_kinds(all, &surroundings);
    if !conversion.resources.is_empty() {
        let text = "apply the output in a different namespace from the Strimzi cluster, whose \
                    Secrets have the same names. `metadata.namespace`, `status` and \
                    server-generated fields are left out";
        conversion.notes.add("", "", text);
    }
    Ok(conversion)
}

/// Returns the namespace to import, or an empty string if no resource names one. Connect often runs
/// in other namespaces than its cluster, so it decides only if the input has nothing else.
fn namespace(all: &[Object]) -> Result<String> {
    let of_kinds = |is_connect: bool| -> BTreeSet<&str> {
        let objects = all.iter().filter(|object| object.is_connect() == is_connect);
        objects.map(|object| object.namespace.as_str()).filter(|name| !name.is_empty()).collect()
    };
    let has_only_connect = all.iter().all(Object::is_connect);
    let mut namespaces = Vec::from_iter(of_kinds(has_only_connect));
    if namespaces.is_empty() && of_kinds(true).len() == 1 {
        namespaces.extend(of_kinds(true));
    }
    if namespaces.len() > 1 {
        let text = "import one namespace at a time: the input has resources from";
        return Err(Error::Usage(format!("{text} {}", namespaces.join(", "))));
    }
    Ok(namespaces.concat())
}

impl Conversion {
    fn add(&mut self, kind: &str, name: &str, spec: &Value) {
        self.resources.push(object::resource(kind, name, spec));
    }

    fn add_cluster(&mut self, mut kafka: Object, mut pools: Vec<Object>, is_authorized: bool) {
        match cluster::spec(&mut kafka, &mut pools, is_authorized) {
            Ok(spec) => {
                self.add("KafkaCluster", &cluster_name(&kafka.name), &spec);
                for object in pools.into_iter().chain([kafka]) {
                    object.finish(&mut self.notes);
                }
            }
            Err(reason) => {
                self.failures.push(Error::Failed(format!("Kafka {}: {reason}", kafka.name)));
            }
        }
    }

    fn add_topic(&mut self, mut topic: Object) {
        let cluster = self.find("KafkaCluster", &cluster_name(&topic.cluster));
        if cluster.is_some_and(|cluster| cluster["spec"]["tieredStorage"].is_null()) {
            tiered_storage::disable_tiering(&mut topic);
        }
        match topic::spec(&mut topic) {
            Ok(spec) => {
                self.add("KafkaTopic", &topic.name, &spec);
                topic.finish(&mut self.notes);
                let text =
                    "deleting a KafkaTopic retains the topic, unless `deletionPolicy` is `Delete`";
                self.notes.add("", "", text);
            }
            Err(reason) => self.notes.add(&topic.kind, &topic.name, reason),
        }
    }

    fn add_user(&mut self, mut user: Object, has_full_access: bool) {
        let provider = oauth::only_provider(&self.resources, &names::cluster_name(&user.cluster));
        match user::spec(&mut user, has_full_access, provider) {
            Ok(spec) => {
                if let Some(kind) = self.missing_listener(&spec) {
                    user.note_resource(&format!(
                        "cannot authenticate and will not become ready (`NoListener`): give the \
                         KafkaCluster a listener with `tls: true` and `authentication: {{type: \
                         {kind}}}`"
                    ));
                }
                self.add("KafkaUser", &user.name, &spec);
                user.finish(&mut self.notes);
            }
            Err(reason) => {
                self.failures.push(Error::Failed(format!("KafkaUser {}: {reason}", user.name)));
            }
        }
    }

    /// Finds a converted resource.
    fn find(&self, kind: &str, name: &str) -> Option<&Value> {
        self.resources.iter().find(|it| it["kind"] == kind && it["metadata"]["name"] == name)
    }

    /// Returns the user's authentication type if no listener of its KafkaCluster offers that type.
    fn missing_listener<'a>(&self, user: &'a Value) -> Option<&'a str> {
        let kind = user["authentication"]["type"].as_str()?.trim_end_matches("-external");
        let cluster = self.find("KafkaCluster", user["clusterRef"]["name"].as_str()?)?;
        let mut listeners = cluster["spec"]["listeners"].as_array()?.iter();
        let exists = listeners.any(|listener| listener["authentication"]["type"] == kind);
        (!exists).then_some(kind)
    }
}

fn is_convertible(object: &Object) -> bool {
    let is_supported = match object.kind.as_str() {
        "Kafka" | "KafkaConnect" | "KafkaMirrorMaker2" => true,
        "KafkaNodePool" | "KafkaTopic" | "KafkaUser" | "KafkaConnector" => {
            !object.cluster.is_empty()
        }
        _ => false,
    };
    object.version.starts_with(GROUP) && is_supported
}

fn skip_reason(object: &Object) -> &'static str {
    match object.kind.as_str() {
        _ if !object.version.starts_with(GROUP) => "left out: not a Strimzi Kafka resource",
        "KafkaNodePool" | "KafkaTopic" | "KafkaUser" | "KafkaConnector" => {
            "left out: the label strimzi.io/cluster is missing, so Strimzi also ignores this \
             resource"
        }
        "KafkaRebalance" => advice::BALANCING,
        _ => "left out: deploy it separately, as with any Kafka cluster",
    }
}

#[cfg(test)]
mod tests;
