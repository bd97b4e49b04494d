//! `barnabas report`: an archive for somebody who helps with a cluster.

mod archive;
mod metrics;
mod resources;

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;

use clap::Args;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::Value;

use self::archive::Archive;
use crate::cluster::{Resource, ResourceKind};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{
    EVENT, KAFKA_TENANT, KAFKA_TOPIC, KAFKA_USER, KubernetesArguments, Namespace, POD,
};
use crate::output::{Format, Report};
use crate::text::{printable_bytes, printable_json, remark};
use crate::{config, status, top, topic};

/// Most pods whose logs and metrics are read.
const PODS_MAX: usize = 50;
/// The containers of the operator's images. What others write is not known to be free of secrets.
const CONTAINERS: [&str; 2] = ["broker", "operator"];
const OPERATOR: &str = "app.kubernetes.io/name=barnabas-operator";

#[derive(Debug, Args)]
pub(crate) struct Gather {
    /// The archive, which must not exist yet; by default barnabas-report-TIME.tar.gz.
    #[arg(short = 'o', long, value_name = "FILE")]
    file: Option<PathBuf>,
}

pub(crate) async fn run(connection: &ConnectionArguments, gather: &Gather) -> Result<Report> {
    let now = Timestamp::now().as_second();
    let path = gather.file.clone().unwrap_or_else(|| default_name(now));
    if path.exists() {
        return Err(Error::Usage(format!("{} exists already: choose another -o", path.display())));
    }
    let mut archive = Archive::default();
    if let Some(kubernetes) = connection.in_kubernetes() {
        Box::pin(of_kubernetes(kubernetes, &mut archive)).await?;
    }
    let gathered = Box::pin(of_kafka(connection, &mut archive)).await;
    match gathered {
        // The cluster may be down, which is why somebody helps.
        Err(error) if !archive.is_empty() => archive.add("kafka", "", Err(error)),
        gathered => gathered?,
    }
    let list = archive.list();
    archive.add("contents.txt", "this list", Ok(list.render(Format::Table)));
    let written = File::create_new(&path)
        .and_then(|mut file| file.write_all(&archive.compressed(now.unsigned_abs())?));
    written.map_err(|error| Error::Failed(format!("cannot write {}: {error}", path.display())))?;
    remark(&format!(
        "{} is written. Look through it before you pass it on: it may name hosts, namespaces, \
         topics, groups and users.",
        path.display()
    ));
    Ok(list)
}

fn default_name(seconds: i64) -> PathBuf {
    let time = Timestamp::from_second(seconds).unwrap_or_default().to_string().replace(':', "");
    format!("barnabas-report-{time}.tar.gz").into()
}

/// What any Kafka says.
async fn of_kafka(connection: &ConnectionArguments, archive: &mut Archive) -> Result<()> {
    let cluster = connection.cluster().await?;
    let metadata = cluster.metadata(None).await?;
    let json = |found: Result<Report>| {
        found.map(|report| {
            report.gaps.iter().for_each(|gap| remark(gap));
            report.render(Format::Json)
        })
    };
    let brokers = json(status::of_kafka(&cluster, 0).await);
    archive.add("kafka/brokers.json", "brokers with what they lead", brokers);
    let topics: Vec<String> = metadata.topics.into_keys().collect();
    let topics = json(topic::describe(&cluster, &topics).await);
    archive.add("kafka/topics.json", "partitions, offsets and configs of topics", topics);
    archive.add("kafka/groups.json", "groups with their lag", json(top::lags(&cluster).await));
    for id in metadata.brokers.keys() {
        let broker = Resource { kind: ResourceKind::Broker, name: id.to_string() };
        let configs = json(config::describe(&cluster, &broker, false).await);
        let about = "configs that are set, without values that are sensitive";
        archive.add(&format!("kafka/broker-{id}.json"), about, configs);
    }
    Ok(())
}

/// What the operator and its resources say. No Secret is read.
async fn of_kubernetes(kubernetes: &KubernetesArguments, archive: &mut Archive) -> Result<()> {
    let namespace = kubernetes.namespace().await?;
    let cluster = kubernetes.cluster_in(&namespace).await?;
    let name = cluster.name_any();
    let about = "the KafkaCluster";
    archive.add("kubernetes/cluster.json", about, Ok(json(&[cluster], resources::own)));
    for kind in [KAFKA_TOPIC, KAFKA_USER, KAFKA_TENANT] {
        let found = namespace.list_of(kind, &name).await.map(|all| json(&all, resources::own));
        let file = format!("kubernetes/{}s.json", kind.name.to_lowercase());
        archive.add(&file, &format!("the {}s of the namespace", kind.name), found);
    }
    let events = namespace.list(EVENT, None).await.map(|mut all| {
        all.retain(|event| resources::is_about(event, &name));
        json(&all, resources::event)
    });
    archive.add("kubernetes/events.json", "Events about these resources and pods", events);
    let brokers = namespace.list(POD, Some(&format!("kafka.barnabas.dev/cluster={name}"))).await;
    add_pods(&namespace, "brokers", brokers, archive).await;
    let operators = namespace.list_everywhere(POD, OPERATOR).await;
    add_pods(&namespace, "operator", operators, archive).await;
    Ok(())
}

async fn add_pods(
    namespace: &Namespace,
    whose: &str,
    found: Result<Vec<DynamicObject>>,
    archive: &mut Archive,
) {
    let (file, about) = (format!("kubernetes/pods-{whose}.json"), format!("pods: {whose}"));
    let pods = match found {
        Ok(pods) => pods,
        Err(error) => return archive.add(&file, &about, Err(error)),
    };
    archive.add(&file, &about, Ok(json(&pods, resources::pod)));
    if pods.len() > PODS_MAX {
        let of = format!("the first {PODS_MAX} of {} pods", pods.len());
        remark(&format!("only the logs and metrics of {of} are read"));
    }
    for pod in pods.iter().take(PODS_MAX) {
        let name = pod.name_any();
        for (container, restarts) in resources::containers(pod, &CONTAINERS) {
            // Clients may have put into a log what a terminal would obey.
            let log = async |previous: bool| {
                let log = namespace.log(pod, container, previous).await;
                log.map(|log| printable_bytes(log.as_bytes()))
            };
            archive.add(&format!("logs/{name}.log"), "last lines of its log", log(false).await);
            if restarts > 0 {
                let about = "last lines before it was restarted";
                archive.add(&format!("logs/{name}-before.log"), about, log(true).await);
            }
            let metrics = metrics::read(namespace, pod, container).await;
            archive.add(&format!("metrics/{name}.txt"), "its metrics", metrics);
        }
    }
}

fn json(objects: &[DynamicObject], shown: fn(&DynamicObject) -> Value) -> String {
    let all: Value = objects.iter().map(shown).collect();
    printable_json(&format!("{all:#}\n"))
}
