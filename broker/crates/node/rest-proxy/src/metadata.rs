//! Read-only views of the cluster, its topics and their partitions.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_client::cluster::{
    Client, ClientError, ConfigQuery, EARLIEST, Isolation, LATEST, Metadata, Partition,
};
use barnabas_http_api::{ApiError, ApiResponse, Operation, Resource};
use barnabas_metadata::image::ConfigResourceType;
use barnabas_wire::api::metadata::MetadataResponsePartition;
use serde_json::{Value, json};

use crate::context::Context;
use crate::error::{Result, from_kafka};
use crate::format::{JSON, V2};

pub(crate) async fn brokers(ctx: Context<'_>) -> Result<ApiResponse> {
    Ok(ApiResponse::json(V2, &json!({"brokers": live_brokers(ctx).await?})))
}

pub(crate) async fn topics(ctx: Context<'_>) -> Result<ApiResponse> {
    let metadata = ctx.session.control.metadata(None).await.map_err(from_kafka)?;
    let topics = metadata.topics.iter().filter(|(_, topic)| !topic.is_internal);
    Ok(ApiResponse::json(V2, &topics.map(|(name, _)| name).collect::<Vec<_>>()))
}

/// The configs are empty unless the caller may describe them.
pub(crate) async fn topic(ctx: Context<'_>, name: &str) -> Result<ApiResponse> {
    let partitions = describe_partitions(ctx, name).await?;
    let mut configs = BTreeMap::new();
    if ctx.caller.is_allowed_unaudited(Operation::DescribeConfigs, Resource::Topic(name)) {
        let names = [name.to_owned()];
        let query = ConfigQuery::new(ConfigResourceType::Topic, &names);
        let found = ctx.session.control.sorted_configs(query).await.map_err(from_kafka)?;
        configs.extend(found.into_iter().map(|it| (it.name, it.value)));
    }
    Ok(ApiResponse::json(V2, &json!({"name": name, "configs": configs, "partitions": partitions})))
}

pub(crate) async fn partitions(ctx: Context<'_>, topic: &str) -> Result<ApiResponse> {
    Ok(ApiResponse::json(V2, &describe_partitions(ctx, topic).await?))
}

pub(crate) async fn partition(ctx: Context<'_>, topic: &str, index: i32) -> Result<ApiResponse> {
    let partitions = describe_partitions(ctx, topic).await?;
    let found = partitions.iter().find(|it| it["partition"] == index);
    Ok(ApiResponse::json(V2, found.ok_or_else(|| unknown_partition(topic, index))?))
}

pub(crate) async fn offsets(ctx: Context<'_>, topic: &str, index: i32) -> Result<ApiResponse> {
    ctx.authorize_topic(Operation::Describe, topic)?;
    let (partition, mut body) = ((topic.to_owned(), index), BTreeMap::new());
    for (name, timestamp) in [("beginning_offset", EARLIEST), ("end_offset", LATEST)] {
        let timestamps = [(partition.clone(), timestamp)].into();
        let offsets = offsets_at(&ctx.session.control, &timestamps, Isolation::Uncommitted).await?;
        body.insert(name, offsets.get(&partition).copied());
    }
    Ok(ApiResponse::json(V2, &body))
}

pub(crate) fn clusters(ctx: Context<'_>) -> ApiResponse {
    let metadata = json!({"self": format!("{}/v3/clusters", ctx.request.base_url()), "next": null});
    let data = [describe_cluster(ctx)];
    ApiResponse::json(
        JSON,
        &json!({"kind": "KafkaClusterList", "metadata": metadata, "data": data}),
    )
}

pub(crate) fn cluster(ctx: Context<'_>, id: &str) -> Result<ApiResponse> {
    check_cluster_id(ctx, id)?;
    Ok(ApiResponse::json(JSON, &describe_cluster(ctx)))
}

pub(crate) fn check_cluster_id(ctx: Context<'_>, id: &str) -> Result<()> {
    let actual = ctx.services.cluster.cluster_id();
    if id == actual {
        return Ok(());
    }
    Err(ApiError::new(404, format!("Cluster not found. The ID of this cluster is {actual}.")))
}

pub(crate) async fn live_brokers(ctx: Context<'_>) -> Result<BTreeSet<i32>> {
    let metadata = ctx.session.control.metadata(Some(&[])).await.map_err(from_kafka)?;
    Ok(metadata.brokers.into_keys().collect())
}

/// Fetches the metadata of the topics that `partitions` belong to.
pub(crate) async fn of_partitions(
    client: &Client,
    partitions: impl IntoIterator<Item = &Partition>,
) -> Result<Metadata> {
    let topics: BTreeSet<&String> = partitions.into_iter().map(|(topic, _)| topic).collect();
    let topics: Vec<String> = topics.into_iter().cloned().collect();
    client.metadata(Some(&topics)).await.map_err(from_kafka)
}

/// Fails unless all partitions exist and the caller may read them. They may be offline.
pub(crate) async fn check_readable(ctx: Context<'_>, partitions: &[Partition]) -> Result<()> {
    partitions.iter().try_for_each(|(topic, _)| ctx.authorize_topic(Operation::Read, topic))?;
    let metadata = of_partitions(&ctx.session.control, partitions).await?;
    let mut errors = partitions.iter().filter_map(|(name, at)| metadata.leader(name, *at).err());
    errors.find(|error| !error.is_transient()).map_or(Ok(()), |error| Err(from_kafka(error)))
}

/// Looks up offsets by timestamp. A time after the last record yields the end of the log.
pub(crate) async fn offsets_at(
    client: &Client,
    timestamps: &BTreeMap<Partition, i64>,
    isolation: Isolation,
) -> Result<BTreeMap<Partition, i64>> {
    let metadata = of_partitions(client, timestamps.keys()).await?;
    let mut ends = timestamps.clone();
    ends.retain(|_, timestamp| std::mem::replace(timestamp, LATEST) >= 0);
    let mut offsets = BTreeMap::new();
    // The ends come first, so that a record appended between the lookups is not skipped.
    for timestamps in [&ends, timestamps] {
        let found = Box::pin(client.offsets(&metadata, timestamps, isolation)).await;
        offsets.extend(found.map_err(from_kafka)?.into_iter().filter(|(_, offset)| *offset >= 0));
    }
    Ok(offsets)
}

pub(crate) fn unknown_partition(topic: &str, partition: i32) -> ApiError {
    from_kafka(ClientError::UnknownPartition { topic: topic.to_owned(), partition })
}

fn describe_cluster(ctx: Context<'_>) -> Value {
    let id = ctx.services.cluster.cluster_id();
    let url = format!("{}/v3/clusters/{id}", ctx.request.base_url());
    let metadata = json!({"self": url, "resource_name": format!("crn:///kafka={id}")});
    json!({"kind": "KafkaCluster", "metadata": metadata, "cluster_id": id})
}

async fn describe_partitions(ctx: Context<'_>, topic: &str) -> Result<Vec<Value>> {
    ctx.authorize_topic(Operation::Describe, topic)?;
    let metadata = ctx.session.control.metadata(Some(&[topic.to_owned()])).await;
    let metadata = metadata.map_err(from_kafka)?;
    let partitions = &metadata.topic(topic).map_err(from_kafka)?.partitions;
    Ok(partitions.iter().map(describe_partition).collect())
}

fn describe_partition(partition: &MetadataResponsePartition) -> Value {
    let (leader, isr) = (partition.leader_id, &partition.isr_nodes);
    let replica = |id| json!({"broker": id, "leader": id == leader, "in_sync": isr.contains(&id)});
    let replicas: Vec<_> = partition.replica_nodes.iter().copied().map(replica).collect();
    json!({"partition": partition.partition_index, "leader": leader, "replicas": replicas})
}
