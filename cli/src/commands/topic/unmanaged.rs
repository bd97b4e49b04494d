//! `barnabas topic list --unmanaged`: the topics that have no KafkaTopic.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_client::cluster::TopicSizes;
use barnabas_metadata::image::SCHEMAS_TOPIC;
use jiff::Timestamp;
use kube::api::DynamicObject;
use serde_json::json;

use crate::cluster::{Cluster, Metadata, Partition};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::KAFKA_TOPIC;
use crate::output::{Report, Table};

const COLUMNS: &[&str] = &["name", "partitions", "bytes", "localBytes", "remoteBytes", "lastWrite"];

/// Fails rather than list a topic whose KafkaTopic or link the caller cannot see. Connect's and
/// MirrorMaker's own topics need no exception, because the operator creates KafkaTopics for them.
pub(crate) async fn run(connection: &ConnectionArguments) -> Result<Report> {
    let kubernetes = connection.kubernetes()?;
    let (name, home) = Box::pin(kubernetes.cluster_ref()).await?;
    let cluster = connection.kafka_cluster(&name).await?;
    // Topics first: the KafkaTopic of each existed before it.
    let mut metadata = cluster.metadata(None).await?;
    let mut warnings = Vec::new();
    if metadata.topics.is_empty() {
        warnings.push("no topics, or ACLs hide them".to_owned());
    }
    let resources = kubernetes.namespace().await?.list_everywhere(KAFKA_TOPIC).await;
    let resources = resources.map_err(|error| {
        Error::Failed(format!(
            "{error}\nA KafkaTopic in any namespace may manage a topic, so --unmanaged needs \
             `list` of kafkatopics in all namespaces."
        ))
    })?;
    let claimed = claimed(&resources, &name, &home);
    metadata.topics.retain(|name, _| !is_reserved(name) && !claimed.contains(name.as_str()));
    remove_linked(&cluster, &mut metadata).await?;
    let sizes = Box::pin(cluster.topic_sizes(&metadata)).await;
    let newest = Box::pin(cluster.newest_timestamps(&metadata)).await?;
    let partitions: usize = metadata.topics.values().map(|it| it.partitions.len()).sum();
    if newest.len() < partitions {
        warnings.push("the last write is unknown while a partition has no leader".to_owned());
    }
    let mut report = Report::from_table("topics", table(&metadata, &sizes, &newest));
    report.warnings = warnings;
    Ok(report)
}

/// Whether a topic belongs to the brokers, the operator or the schema registry.
fn is_reserved(topic: &str) -> bool {
    topic.starts_with("__") || topic == SCHEMAS_TOPIC
}

/// The topics that `resources` name in the KafkaCluster `cluster` of the namespace `home`. Unlike
/// the operator, this counts a KafkaTopic without a grant, which its team may get back, and one
/// that has left without finding the topic elsewhere, as after a typo.
fn claimed<'a>(resources: &'a [DynamicObject], cluster: &str, home: &str) -> BTreeSet<&'a str> {
    let topic = |resource: &'a DynamicObject| {
        let (metadata, spec) = (&resource.metadata, &resource.data["spec"]);
        let clusters = [&spec["clusterRef"], &resource.data["status"]["movedFrom"]];
        let is_here = clusters.iter().any(|it| {
            let namespace = it["namespace"].as_str().or(metadata.namespace.as_deref());
            it["name"] == cluster && namespace == Some(home)
        });
        let leaves_topic =
            metadata.deletion_timestamp.is_some() && spec["deletionPolicy"] != "Delete";
        let name = spec["topicName"].as_str().or(metadata.name.as_deref());
        name.filter(|_| is_here && !leaves_topic)
    };
    resources.iter().filter_map(topic).collect()
}

/// Keeps the topics that a cut-over has released.
async fn remove_linked(cluster: &Cluster, metadata: &mut Metadata) -> Result<()> {
    if metadata.topics.is_empty() || !matches!(cluster.extensions_level().await?, Some(1..)) {
        return Ok(());
    }
    let names: Vec<String> = metadata.topics.keys().cloned().collect();
    let linked = Box::pin(cluster.linked_topics(&names)).await.map_err(|error| {
        Error::Failed(format!(
            "cannot tell which topics cluster links copy: {error}\nUse a --user with \
             DescribeConfigs on the cluster."
        ))
    })?;
    metadata.topics.retain(|name, _| linked.get(name).is_none_or(|it| !it.is_read_only()));
    Ok(())
}

/// `newest` has the largest timestamp of each partition that has a leader.
fn table(metadata: &Metadata, sizes: &TopicSizes, newest: &BTreeMap<Partition, i64>) -> Table {
    let mut table = Table::new(COLUMNS);
    for (name, topic) in &metadata.topics {
        let times: Option<Vec<i64>> = (topic.partitions.iter())
            .map(|it| newest.get(&(name.clone(), it.partition_index)).copied())
            .collect();
        let last_ms = times.into_iter().flatten().max().filter(|ms| *ms >= 0);
        let last_write = last_ms.and_then(|ms| Timestamp::from_second(ms / 1000).ok());
        let size = sizes.topic(metadata, name);
        table.push([
            json!(name),
            json!(topic.partitions.len()),
            json!(size.bytes),
            json!(size.local_bytes),
            json!(size.remote_bytes),
            json!(last_write.map(|time| time.to_string())),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::metadata::{MetadataResponsePartition, MetadataResponseTopic};
    use serde_json::Value;

    use super::*;

    #[test]
    fn counts_resources_of_this_cluster_in_any_namespace() {
        let (local, shared) =
            (json!({"name": "events"}), json!({"name": "events", "namespace": "kafka"}));
        let resource = |namespace: &str, name: &str, spec: Value| -> DynamicObject {
            let mut metadata = json!({"name": name, "namespace": namespace});
            if name.starts_with("deleted") {
                metadata["deletionTimestamp"] = json!("2026-11-21T12:00:00Z");
            }
            serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap()
        };
        let mut misspelled = resource("kafka", "typo", json!({"clusterRef": {"name": "evnts"}}));
        misspelled.data["status"] = json!({"movedFrom": shared});
        let resources = [
            misspelled,
            resource("kafka", "own", json!({"clusterRef": local})),
            resource("shop", "orders", json!({"clusterRef": shared, "topicName": "shop.orders"})),
            resource("shop", "other-namespace", json!({"clusterRef": local})),
            resource("kafka", "other-cluster", json!({"clusterRef": {"name": "logs"}})),
            resource("shop", "deleted-retained", json!({"clusterRef": shared})),
            resource("shop", "deleted", json!({"clusterRef": shared, "deletionPolicy": "Delete"})),
        ];
        let expected = BTreeSet::from(["deleted", "own", "shop.orders", "typo"]);
        assert_eq!(claimed(&resources, "events", "kafka"), expected);
    }

    #[test]
    fn reserves_only_internal_topics() {
        let names = ["__consumer_offsets", "__barnabas_probe", "_schemas", "_mine"];
        assert_eq!(names.map(is_reserved), [true, true, true, false]);
    }

    #[test]
    fn shows_last_write_only_if_all_partitions_report() {
        let partition =
            |partition_index| MetadataResponsePartition { partition_index, ..Default::default() };
        let topic = MetadataResponseTopic {
            partitions: [0, 1].map(partition).into(),
            ..Default::default()
        };
        let topics = ["empty", "offline", "used"].map(|name| (name.to_owned(), topic.clone()));
        let metadata = Metadata { topics: topics.into(), ..Metadata::default() };
        let newest = [
            ("empty", 0, -1),
            ("empty", 1, -1),
            ("offline", 0, 5),
            ("used", 0, 61_500),
            ("used", 1, -1),
        ];
        let newest = BTreeMap::from(newest.map(|(name, index, ms)| ((name.to_owned(), index), ms)));
        let rows = table(&metadata, &TopicSizes::default(), &newest);
        let rows = Report::from_table("topics", rows).value();
        let expected = [Value::Null, Value::Null, json!("1970-01-01T00:01:01Z")];
        assert_eq!([0, 1, 2].map(|row: usize| rows[row]["lastWrite"].clone()), expected);
    }
}
