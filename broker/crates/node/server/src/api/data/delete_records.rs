//! DeleteRecords: advances log start offsets (KIP-107).

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::image::is_internal;
use barnabas_partitions::Replica;
use barnabas_replication::NodeId;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::delete_records::{
    DeleteRecordsPartition, DeleteRecordsPartitionResult, DeleteRecordsRequest,
    DeleteRecordsResponse, DeleteRecordsTopic, DeleteRecordsTopicResult,
};
use futures::future::join_all;
use tokio::time::{Instant, timeout_at};

use super::lookup;
use super::wait_limit::wait_limit_ms;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::chunks::chunks;
use crate::node::{ClusterState, ReplicaManager};

/// The offset returned with an error (`DeleteRecordsResponse.INVALID_LOW_WATERMARK`).
const NO_LOW_WATERMARK: i64 = -1;

/// Deletes records and waits for live and eligible followers to do the same.
pub(crate) async fn handle(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    request: DeleteRecordsRequest,
) -> DeleteRecordsResponse {
    let image = cluster.image.load_full();
    let (received, timeout_ms) = (Instant::now(), request.timeout_ms);
    let deadline = |leader: &Replica| {
        received + Duration::from_millis(wait_limit_ms(timeout_ms, leader).into())
    };
    let mut topics = Vec::with_capacity(request.topics.len());
    // Authorized deletions, each with its index in the response.
    let mut allowed = Vec::new();
    for DeleteRecordsTopic { name, partitions } in request.topics {
        let reject = |requested: &DeleteRecordsPartition| {
            partition_result(requested.partition_index, Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED))
        };
        let rejected = partitions.iter().map(reject).collect();
        if ctx.allows(Operation::Delete, Resource::Topic(&name)) {
            let topic = topics.len();
            let indexed = partitions.into_iter().enumerate();
            allowed.extend(indexed.map(|(index, requested)| ((topic, index), requested)));
        }
        topics.push(DeleteRecordsTopicResult { name, partitions: rejected });
    }
    for chunk in chunks(allowed) {
        let deleted = chunk.into_iter().map(|((topic, index), requested)| {
            let (image, name) = (&image, topics[topic].name.as_str());
            async move {
                let deleted =
                    delete(cluster, replicas, ctx, image, name, &requested, deadline).await;
                ((topic, index), partition_result(requested.partition_index, deleted))
            }
        });
        let responses = join_all(deleted).await;
        for ((topic, index), response) in responses {
            topics[topic].partitions[index] = response;
        }
    }
    DeleteRecordsResponse { throttle_time_ms: 0, topics }
}

fn partition_result(
    partition_index: i32,
    deleted: Result<i64, ErrorCode>,
) -> DeleteRecordsPartitionResult {
    let (error_code, low_watermark) = match deleted {
        Ok(low) => (ErrorCode::NONE, low),
        Err(code) => (code, NO_LOW_WATERMARK),
    };
    DeleteRecordsPartitionResult { partition_index, low_watermark, error_code }
}

async fn delete(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    image: &Image,
    topic: &str,
    requested: &DeleteRecordsPartition,
    deadline: impl Fn(&Replica) -> Instant,
) -> Result<i64, ErrorCode> {
    let replica =
        lookup::replica_without_authorization(replicas, image, topic, requested.partition_index)?;
    if is_internal(topic) {
        return Err(ErrorCode::INVALID_TOPIC_EXCEPTION);
    }
    let policy = replica.log.config();
    if (policy.compact && !policy.delete) || ctx.node().is_owned_by_registry(topic) {
        return Err(ErrorCode::POLICY_VIOLATION);
    }
    let before = requested.offset;
    let threads = replica.dir().threads.clone();
    let deleting = Arc::clone(&replica);
    let deleted = threads.run(move || deleting.delete_records(before)).await;
    let start = deleted.map_err(|_| ErrorCode::REQUEST_TIMED_OUT)?.map_err(|error| error.code())?;
    let what = format!("{topic}-{} before {start}", requested.partition_index);
    ctx.security().audit.deleted(ctx.audit_context(), &what);
    let is_awaited = |id: NodeId| {
        let image = cluster.image.load();
        // An eligible replica that missed the deletion would undo it once it leads.
        let topic = image.topics.by_id(replica.key.topic);
        let partition = topic.and_then(|topic| topic.partition(replica.key.partition));
        partition.is_some_and(|partition| partition.elr.contains(&id.0))
            || image.cluster.broker(id.0).is_some_and(|broker| !broker.fenced)
    };
    let low_watermark_reached =
        replicas.partitions.wait_for_low_watermark(&replica, start, is_awaited);
    match timeout_at(deadline(&replica), low_watermark_reached).await {
        Ok(low) => low.map_err(|error| error.code()),
        Err(_) => Err(ErrorCode::REQUEST_TIMED_OUT),
    }
}
