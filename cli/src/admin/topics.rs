//! Describes topics.

use std::collections::BTreeMap;

use barnabas_client::cluster::TopicSizes;
use serde_json::json;

use crate::cluster::{
    Cluster, EARLIEST, Isolation, LATEST, Metadata, Partition, Resource, ResourceKind,
};
use crate::error::{Error, Result};
use crate::output::{Report, Table};
use crate::text::print_note;

/// `ConfigSource.DYNAMIC_TOPIC_CONFIG`: set on the topic itself.
pub(crate) const SET_ON_TOPIC: i8 = 1;

pub(crate) async fn describe(cluster: &Cluster, names: &[String]) -> Result<Report> {
    let metadata = cluster.metadata(Some(names)).await?;
    for name in names {
        metadata.topic(name)?;
    }
    let offsets = async |timestamp: i64| {
        let requested =
            metadata.online_partitions().map(|partition| (partition, timestamp)).collect();
        cluster.offsets(&metadata, &requested, Isolation::Uncommitted).await
    };
    let (starts, ends) = (offsets(EARLIEST).await?, offsets(LATEST).await?);
    let sizes = Box::pin(cluster.topic_sizes(&metadata)).await;
    let partitions = partitions(&metadata, &starts, &ends, &sizes);
    let mut configs = Table::new(&["topic", "config", "value"]);
    for name in names {
        let topic = Resource { kind: ResourceKind::Topic, name: name.clone() };
        let all = match cluster.configs(&topic).await {
            // Read access does not imply the DescribeConfigs permission.
            Err(Error::Rejected(rejection)) if rejection.is_unauthorized() => {
                print_note(&format!("{name}: configs are unknown: the user lacks DescribeConfigs"));
                Vec::new()
            }
            found => found?,
        };
        for config in all.into_iter().filter(|config| config.config_source == SET_ON_TOPIC) {
            configs.push([json!(name), json!(config.name), json!(config.value)]);
        }
    }
    let report = Report::from_table("partitions", partitions).with_table("configs", configs);
    Ok(add_links(report, cluster, names).await)
}

fn partitions(
    metadata: &Metadata,
    starts: &BTreeMap<Partition, i64>,
    ends: &BTreeMap<Partition, i64>,
    sizes: &TopicSizes,
) -> Table {
    let mut table = Table::new(&[
        "topic",
        "partition",
        "leader",
        "replicas",
        "inSync",
        "start",
        "end",
        "bytes",
        "localBytes",
        "remoteBytes",
    ]);
    for (name, topic) in &metadata.topics {
        for partition in &topic.partitions {
            let key = (name.clone(), partition.partition_index);
            let leader = metadata.brokers.get(&partition.leader_id).map(|leader| leader.id);
            let size = sizes.sum([&key]);
            table.push([
                json!(name),
                json!(partition.partition_index),
                json!(leader),
                json!(partition.replica_nodes),
                json!(partition.isr_nodes),
                json!(starts.get(&key)),
                json!(ends.get(&key)),
                json!(size.bytes),
                json!(size.local_bytes),
                json!(size.remote_bytes),
            ]);
        }
    }
    table
}

/// Adds a table of those `topics` that a link copies or has copied, if the user may see any.
async fn add_links(report: Report, cluster: &Cluster, topics: &[String]) -> Report {
    // Only brokers with the feature understand the request.
    if !matches!(Box::pin(cluster.extensions_level()).await, Ok(Some(1..))) {
        return report;
    }
    let linked = match Box::pin(cluster.linked_topics(topics)).await.map_err(Error::from) {
        Ok(linked) if linked.is_empty() => return report,
        Err(Error::Rejected(rejection)) if rejection.is_unauthorized() => return report,
        other => other.map_err(|error| format!("failed to get the topics' links: {error}")),
    };
    let tables = linked.map(|linked| {
        let mut table = Table::new(&["topic", "link", "readOnly", "fault"]);
        for (name, it) in &linked {
            let fault = it.fault.as_ref().map(|fault| fault.reason.as_str());
            table.push([json!(name), json!(it.link), json!(it.is_read_only()), json!(fault)]);
        }
        [table]
    });
    report.with_tables_or_warning(["links"], tables)
}
