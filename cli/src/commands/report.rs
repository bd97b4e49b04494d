//! `barnabas report`: collects a support bundle.

mod archive;
mod connect;
mod metrics;
mod resources;

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::api::DynamicObject;
use serde_json::Value;

use self::archive::Archive;
use crate::admin::{configs, health, lag, topics};
use crate::cluster::{Resource, ResourceKind};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{
    ConnectResources, EVENT, KAFKA_CLUSTER_LINK, KAFKA_CONNECT, KAFKA_SCHEMA, KAFKA_TENANT,
    KAFKA_TOPIC, KAFKA_USER, KubernetesArguments, Namespace, POD,
};
use crate::output::{Format, Report};
use crate::text::{print_note, printable_bytes, printable_json};

/// Maximum number of pods to collect logs and metrics from.
const PODS_MAX: usize = 50;
/// The containers to collect from. Sidecar logs might contain secrets.
const CONTAINERS: [&str; 2] = ["broker", "operator"];
const OPERATOR: &str = "app.kubernetes.io/name=barnabas-operator";

#[derive(Debug, Args)]
pub(crate) struct ReportArguments {
    /// Output file, which must not exist (default: barnabas-report-TIME.tar.gz).
    #[arg(short = 'o', long, value_name = "FILE")]
    file: Option<PathBuf>,
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    arguments: &ReportArguments,
) -> Result<Report> {
    let now = Timestamp::now().as_second();
    let path = arguments.file.clone().unwrap_or_else(|| default_name(now));
    if path.exists() {
        return Err(Error::Usage(format!(
            "{} already exists: specify another file with -o",
            path.display()
        )));
    }
    let mut archive = Archive::default();
    if let Some(kubernetes) = connection.in_kubernetes() {
        Box::pin(collect_kubernetes(kubernetes, &mut archive)).await?;
    }
    let gathered = Box::pin(collect_kafka(connection, &mut archive)).await;
    match gathered {
        // A partial bundle is still useful when the brokers are down.
        Err(error) if !archive.is_empty() => archive.add("kafka", "", Err(error)),
        gathered => gathered?,
    }
    let list = archive.list();
    archive.add("contents.txt", "this list", Ok(list.render(Format::Table)));
    let written = File::create_new(&path)
        .and_then(|mut file| file.write_all(&archive.compressed(now.unsigned_abs())?));
    written
        .map_err(|error| Error::Failed(format!("failed to write {}: {error}", path.display())))?;
    print_note(&format!(
        "wrote {}. Review it before sharing: it may contain host, namespace, topic, group and \
         user names.",
        path.display()
    ));
    Ok(list)
}

fn default_name(seconds: i64) -> PathBuf {
    let time = Timestamp::from_second(seconds).unwrap_or_default().to_string().replace(':', "");
    format!("barnabas-report-{time}.tar.gz").into()
}

/// Collects the data available over the Kafka protocol.
async fn collect_kafka(connection: &ConnectionArguments, archive: &mut Archive) -> Result<()> {
    let cluster = connection.cluster().await?;
    let metadata = cluster.metadata(None).await?;
    let mut problems = Vec::new();
    let mut json = |result: Result<Report>| {
        result.map(|report| {
            report.warnings.iter().for_each(|warning| print_note(warning));
            problems.extend(report.failures.iter().map(ToString::to_string));
            report.render(Format::Json)
        })
    };
    let brokers = json(health::kafka_status(&cluster, Duration::ZERO).await);
    archive.add("kafka/brokers.json", "brokers with what they lead", brokers);
    let topics: Vec<String> = metadata.topics.into_keys().collect();
    let topics = json(topics::describe(&cluster, &topics).await);
    archive.add("kafka/topics.json", "partitions, offsets and configs of topics", topics);
    archive.add(
        "kafka/groups.json",
        "groups with their lag",
        json(lag::ranking(&cluster, Duration::from_secs(1), usize::MAX).await),
    );
    for id in metadata.brokers.keys() {
        let broker = Resource { kind: ResourceKind::Broker, name: id.to_string() };
        let configs = json(configs::describe(&cluster, &broker, false).await);
        let description = "configs that are set, without values that are sensitive";
        archive.add(&format!("kafka/broker-{id}.json"), description, configs);
    }
    if !problems.is_empty() {
        let text = printable_bytes(problems.join("\n").as_bytes());
        archive.add("kafka/problems.txt", "failed health checks", Ok(text + "\n"));
    }
    Ok(())
}

/// Collects resources, Events, logs and metrics. Never reads Secrets.
async fn collect_kubernetes(kubernetes: &KubernetesArguments, archive: &mut Archive) -> Result<()> {
    let namespace = kubernetes.namespace().await?;
    let cluster = match kubernetes.cluster_in(&namespace).await {
        Ok(cluster) => cluster,
        Err(error) => return Box::pin(collect_tenant(&namespace, error, archive)).await,
    };
    let name = cluster.name_any();
    let schemas = cluster.data["spec"]["schemaRegistry"].is_object().then_some(KAFKA_SCHEMA);
    let description = "the KafkaCluster";
    archive.add(
        "kubernetes/cluster.json",
        description,
        Ok(json(&[cluster], resources::custom_resource)),
    );
    let kinds = [KAFKA_TOPIC, KAFKA_USER, KAFKA_TENANT, KAFKA_CLUSTER_LINK];
    for kind in kinds.into_iter().chain(schemas) {
        let result = namespace
            .list_for_cluster(kind, &name)
            .await
            .map(|all| json(&all, resources::custom_resource));
        if kind == KAFKA_CLUSTER_LINK && matches!(result, Err(Error::NotFound(_))) {
            continue;
        }
        let file = format!("kubernetes/{}s.json", kind.name.to_lowercase());
        archive.add(&file, &format!("the {}s of the namespace", kind.name), result);
    }
    let found = namespace.connect_resources(Some(&name)).await;
    connect::add(&namespace, &found, archive).await;
    add_events(&namespace, Some(&name), &found, archive).await;
    let brokers = namespace.list(POD, Some(&format!("kafka.barnabas.dev/cluster={name}"))).await;
    add_pods(&namespace, "brokers", brokers, archive).await;
    let operators = namespace.list_all_namespaces(POD, OPERATOR).await;
    add_pods(&namespace, "operator", operators, archive).await;
    Ok(())
}

/// Collects the Connect resources of a namespace without a KafkaCluster. Fails with `no_cluster` if
/// there are none.
async fn collect_tenant(
    namespace: &Namespace,
    no_cluster: Error,
    archive: &mut Archive,
) -> Result<()> {
    let found = namespace.connect_resources(None).await;
    let is_shared = |it: &DynamicObject| {
        let home = it.data["spec"]["clusterRef"]["namespace"].as_str();
        home.is_some() && home != it.metadata.namespace.as_deref()
    };
    if matches!(no_cluster, Error::Usage(_)) || !found.of_kind(KAFKA_CONNECT).any(is_shared) {
        return Err(no_cluster);
    }
    archive.add("kubernetes/cluster.json", "", Err(no_cluster));
    connect::add(namespace, &found, archive).await;
    add_events(namespace, None, &found, archive).await;
    Ok(())
}

async fn add_events(
    namespace: &Namespace,
    cluster: Option<&str>,
    found: &ConnectResources,
    archive: &mut Archive,
) {
    let workers = found.of_kind(KAFKA_CONNECT).map(|it| format!("{}-connect", it.name_any()));
    let owners: Vec<String> = workers.chain(cluster.map(str::to_owned)).collect();
    let events = namespace.list(EVENT, None).await.map(|mut all| {
        all.retain(|event| owners.iter().any(|owner| resources::is_about(event, owner)));
        json(&all, |event| connect::event(event, found))
    });
    archive.add("kubernetes/events.json", "Events about these resources and pods", events);
}

async fn add_pods(
    namespace: &Namespace,
    component: &str,
    result: Result<Vec<DynamicObject>>,
    archive: &mut Archive,
) {
    let (file, description) =
        (format!("kubernetes/pods-{component}.json"), format!("pods: {component}"));
    let pods = match result {
        Ok(pods) => pods,
        Err(error) => return archive.add(&file, &description, Err(error)),
    };
    archive.add(&file, &description, Ok(json(&pods, resources::pod)));
    if pods.len() > PODS_MAX {
        let subset = format!("the first {PODS_MAX} of {} pods", pods.len());
        print_note(&format!("collecting logs and metrics from only {subset}"));
    }
    for pod in pods.iter().take(PODS_MAX) {
        let name = pod.name_any();
        for (container, restarts) in resources::containers(pod, &CONTAINERS) {
            // Logs may contain terminal escape sequences injected by clients.
            let log = async |previous: bool| {
                let log = namespace.log(pod, container, previous).await;
                log.map(|log| printable_bytes(log.as_bytes()))
            };
            archive.add(&format!("logs/{name}.log"), "last lines of its log", log(false).await);
            if restarts > 0 {
                let description = "last lines before it was restarted";
                archive.add(&format!("logs/{name}-before.log"), description, log(true).await);
            }
            let metrics = metrics::read(namespace, pod, container).await;
            archive.add(&format!("metrics/{name}.txt"), "its metrics", metrics);
        }
    }
}

fn json(objects: &[DynamicObject], redact: impl Fn(&DynamicObject) -> Value) -> String {
    let all: Value = objects.iter().map(redact).collect();
    printable_json(&format!("{all:#}\n"))
}
