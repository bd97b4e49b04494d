//! `barnabas import-strimzi`: resources of Strimzi as resources of ours. It reads a namespace or
//! files, and changes nothing.
//!
//! Each field that is used is taken out of its resource ([`object::Object`]). What is left in the
//! end is reported, with what the tables in `advice` say about it. So no field gets lost, and one
//! that is new in Strimzi is reported, too.
//!
//! What is printed has to be accepted when it is applied, and must not open what was closed: a
//! listener without authentication asks for one if the cluster had access control.

mod advice;
mod cluster;
mod configs;
mod documents;
mod listeners;
mod live;
mod names;
mod numbers;
mod object;
mod pools;
mod selectors;
mod topic;
mod user;

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use clap::Args;
use serde_json::{Value, json};

use self::names::cluster_name;
use self::object::{Notes, Object};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::KubernetesArguments;
use crate::output::Report;
use crate::yaml;

const GROUP: &str = "kafka.strimzi.io/";
/// What Strimzi makes for itself, such as StrimziPodSets. `kubectl get strimzi` lists them, too.
const INTERNAL: &str = "core.strimzi.io/";
/// Stands for the standard input.
const STDIN: &str = "-";
/// Only a Kafka says what nodes have in common, and who may do everything.
const WITHOUT_KAFKA: &str = "left out: its Kafka is not in the input";

#[derive(Debug, Args)]
pub(crate) struct ImportStrimzi {
    /// Files with resources of Strimzi, as YAML or JSON; - is the standard input. Without it, the
    /// namespace is read that -n and --context name.
    #[arg(short, long = "file", value_name = "FILE", num_args = 1..)]
    files: Vec<PathBuf>,
}

/// What becomes of resources of Strimzi.
#[derive(Default)]
struct Conversion {
    resources: Vec<Value>,
    notes: Notes,
    failures: Vec<Error>,
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    import: &ImportStrimzi,
) -> Result<Report> {
    let all = if import.files.is_empty() {
        in_namespace(connection.kubernetes()?).await?
    } else {
        in_files(connection, &import.files)?
    };
    let mut outcome = convert(all)?;
    if outcome.resources.is_empty() && outcome.failures.is_empty() {
        let text = "there is no Kafka, KafkaTopic or KafkaUser of Strimzi to import: name their \
                    namespace with -n, or their files with -f";
        outcome.failures.push(Error::NotFound(text.to_owned()));
    }
    let texts: Vec<String> = outcome.resources.iter().map(yaml::text).collect();
    let mut report = Report::default().saying(texts.join("---\n"));
    report.gaps = outcome.notes.lines();
    report.failures = outcome.failures;
    Ok(report)
}

async fn in_namespace(kubernetes: &KubernetesArguments) -> Result<Vec<Value>> {
    if kubernetes.name_a_resource() {
        let text = "this command reads a whole namespace: remove -c and --user";
        return Err(Error::Usage(text.to_owned()));
    }
    live::read(&kubernetes.namespace().await?).await
}

fn in_files(connection: &ConnectionArguments, files: &[PathBuf]) -> Result<Vec<Value>> {
    if connection.in_kubernetes().is_some_and(KubernetesArguments::are_given) {
        let text = "with -f, this command asks no Kubernetes: remove -c, -n, --context, \
                    --kubeconfig and --user. `kubectl apply -n` chooses the namespace of what is \
                    printed";
        return Err(Error::Usage(text.to_owned()));
    }
    let mut all = Vec::new();
    for file in files {
        let name = file.display();
        let text = read(file).map_err(|error| Error::Usage(format!("cannot read {name}: {error}")));
        let found = documents::read(&text?);
        all.extend(found.map_err(|reason| Error::Usage(format!("{name}: {reason}")))?);
    }
    Ok(all)
}

fn read(file: &Path) -> io::Result<String> {
    if file == Path::new(STDIN) {
        return io::read_to_string(io::stdin());
    }
    std::fs::read_to_string(file)
}

fn convert(documents: Vec<Value>) -> Result<Conversion> {
    let all = documents.into_iter().map(Object::read);
    let all = all.filter(|object| !object.version.starts_with(INTERNAL));
    let (mut all, others): (Vec<Object>, Vec<Object>) = all.partition(is_known);
    let namespaces: BTreeSet<&str> = all.iter().map(|object| object.namespace.as_str()).collect();
    let namespaces: Vec<&str> = namespaces.into_iter().filter(|name| !name.is_empty()).collect();
    if namespaces.len() > 1 {
        let text = "import one namespace at a time: these resources are of";
        return Err(Error::Usage(format!("{text} {}", namespaces.join(", "))));
    }
    let mut outcome = Conversion::default();
    for object in &others {
        outcome.notes.add(&object.kind, &object.name, why_left_out(object));
    }
    let mut of =
        |kind: &str| -> Vec<Object> { all.extract_if(.., |object| object.kind == kind).collect() };
    let (clusters, mut pools) = (of("Kafka"), of("KafkaNodePool"));
    let (topics, users) = (of("KafkaTopic"), of("KafkaUser"));
    // The users of each cluster that may do everything; without access control that is everybody.
    let mut administrators = Vec::new();
    for mut kafka in clusters {
        let own = pools.extract_if(.., |pool| pool.cluster == kafka.name).collect();
        let super_users = cluster::super_users(&mut kafka, &users);
        administrators.push((kafka.name.clone(), super_users.clone()));
        outcome.add_cluster(kafka, own, super_users.is_some());
    }
    for pool in &pools {
        outcome.notes.add(&pool.kind, &pool.name, WITHOUT_KAFKA);
    }
    for topic in topics {
        outcome.add_topic(topic);
    }
    for user in users {
        let known = administrators.iter().find(|(cluster, _)| *cluster == user.cluster);
        let Some((_, names)) = known else {
            outcome.notes.add(&user.kind, &user.name, WITHOUT_KAFKA);
            continue;
        };
        let principal = user::principal(&user);
        let may_do_all = names.as_ref().is_none_or(|names| names.contains(&principal));
        outcome.add_user(user, may_do_all);
    }
    if !outcome.resources.is_empty() {
        let text = "apply what is printed in another namespace than that of Strimzi, whose Secrets \
                    have the same names. `metadata.namespace`, `status` and all that the API \
                    server wrote are left out";
        outcome.notes.add("", "", text);
    }
    Ok(outcome)
}

impl Conversion {
    fn add(&mut self, kind: &str, name: &str, spec: &Value) {
        self.resources.push(json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1",
            "kind": kind,
            "metadata": {"name": name},
            "spec": spec,
        }));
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
        match topic::spec(&mut topic) {
            Ok(spec) => {
                self.add("KafkaTopic", &topic.name, &spec);
                topic.finish(&mut self.notes);
                let text = "a topic stays when its KafkaTopic is deleted, unless its \
                            `deletionPolicy` is `Delete`";
                self.notes.add("", "", text);
            }
            Err(reason) => self.notes.add(&topic.kind, &topic.name, reason),
        }
    }

    fn add_user(&mut self, mut user: Object, may_do_all: bool) {
        match user::spec(&mut user, may_do_all) {
            Ok(spec) => {
                if let Some(kind) = self.missing_listener(&spec) {
                    user.remark(&format!(
                        "cannot log in, and does not get ready (`NoListener`): give the \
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

    /// The authentication that a KafkaUser has, if no listener of its KafkaCluster asks for it.
    fn missing_listener<'a>(&self, user: &'a Value) -> Option<&'a str> {
        let kind = user["authentication"]["type"].as_str()?.trim_end_matches("-external");
        let mut clusters = self.resources.iter().filter(|it| it["kind"] == "KafkaCluster");
        let name = &user["clusterRef"]["name"];
        let cluster = clusters.find(|cluster| cluster["metadata"]["name"] == *name)?;
        let mut listeners = cluster["spec"]["listeners"].as_array()?.iter();
        let is_there = listeners.any(|listener| listener["authentication"]["type"] == kind);
        (!is_there).then_some(kind)
    }
}

/// Whether something of ours can be made of it.
fn is_known(object: &Object) -> bool {
    let belongs = ["KafkaNodePool", "KafkaTopic", "KafkaUser"].contains(&object.kind.as_str());
    let is_meant = object.kind == "Kafka" || belongs && !object.cluster.is_empty();
    object.version.starts_with(GROUP) && is_meant
}

fn why_left_out(object: &Object) -> &'static str {
    match object.kind.as_str() {
        _ if !object.version.starts_with(GROUP) => "left out: it is no part of a Kafka of Strimzi",
        "KafkaNodePool" | "KafkaTopic" | "KafkaUser" => {
            "left out: without the label strimzi.io/cluster, Strimzi ignores it, too"
        }
        "KafkaRebalance" => "left out: drain a broker, or set `placement` of a KafkaTopic",
        _ => "left out: run it as with any other Kafka",
    }
}

#[cfg(test)]
mod tests;
