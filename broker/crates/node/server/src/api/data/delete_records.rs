//! DeleteRecords: moves the starts of logs up (KIP-107).

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::image::is_internal;
use barnabas_replication::NodeId;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::delete_records::{
    DeleteRecordsPartition, DeleteRecordsPartitionResult, DeleteRecordsRequest,
    DeleteRecordsResponse, DeleteRecordsTopic, DeleteRecordsTopicResult,
};
use futures::future::join_all;
use tokio::time::{Instant, timeout_at};

use super::lookup;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::portions::portions;
use crate::node::{ClusterState, ReplicaManager};

/// Offset that the response has with an error (`DeleteRecordsResponse.INVALID_LOW_WATERMARK`).
const NO_LOW_WATERMARK: i64 = -1;

/// Serves the API: deletes, and waits until the live followers have deleted, too.
pub(crate) async fn handle(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    request: DeleteRecordsRequest,
) -> DeleteRecordsResponse {
    let image = cluster.image.load_full();
    let limit = Duration::from_millis(request.timeout_ms.max(0).unsigned_abs().into());
    let until = Instant::now() + limit;
    let mut topics = Vec::with_capacity(request.topics.len());
    // What is to be done, each with the place of its answer.
    let mut allowed = Vec::new();
    for DeleteRecordsTopic { name, partitions } in request.topics {
        let refuse = |asked: &DeleteRecordsPartition| {
            answer(asked.partition_index, Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED))
        };
        let refused = partitions.iter().map(refuse).collect();
        if ctx.allows(Operation::Delete, Resource::Topic(&name)) {
            let topic = topics.len();
            let places = partitions.into_iter().enumerate();
            allowed.extend(places.map(|(place, asked)| ((topic, place), asked)));
        }
        topics.push(DeleteRecordsTopicResult { name, partitions: refused });
    }
    for some in portions(allowed) {
        let deleted = some.into_iter().map(|((topic, place), asked)| {
            let (image, name) = (&image, topics[topic].name.as_str());
            async move {
                let deleted = delete(cluster, replicas, ctx, image, name, &asked, until).await;
                ((topic, place), answer(asked.partition_index, deleted))
            }
        });
        let answers = join_all(deleted).await;
        for ((topic, place), answer) in answers {
            topics[topic].partitions[place] = answer;
        }
    }
    DeleteRecordsResponse { throttle_time_ms: 0, topics }
}

fn answer(partition_index: i32, deleted: Result<i64, ErrorCode>) -> DeleteRecordsPartitionResult {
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
    asked: &DeleteRecordsPartition,
    until: Instant,
) -> Result<i64, ErrorCode> {
    let replica = lookup::known(replicas, image, (topic, asked.partition_index))?;
    if is_internal(topic) {
        return Err(ErrorCode::INVALID_TOPIC_EXCEPTION);
    }
    let policy = replica.log.config();
    if policy.compact && !policy.delete {
        return Err(ErrorCode::POLICY_VIOLATION);
    }
    let before = asked.offset;
    let threads = replica.dir().threads.clone();
    let deleting = Arc::clone(&replica);
    let deleted = threads.run(move || deleting.delete_records(before)).await;
    let start = deleted.map_err(|_| ErrorCode::REQUEST_TIMED_OUT)?.map_err(|fault| fault.code())?;
    let what = format!("{topic}-{} before {start}", asked.partition_index);
    ctx.security().audit.deleted(ctx.occasion(), &what);
    let is_live = |id: NodeId| {
        let image = cluster.image.load();
        image.cluster.broker(id.0).is_some_and(|broker| !broker.fenced)
    };
    let everywhere = replicas.partitions.deleted_everywhere(&replica, start, is_live);
    match timeout_at(until, everywhere).await {
        Ok(low) => low.map_err(|fault| fault.code()),
        Err(_) => Err(ErrorCode::REQUEST_TIMED_OUT),
    }
}
