//! AlterReplicaLogDirs: replicas move between the log directories of this broker (KIP-113).
//! Extensions verify replicas, and skip their lost offsets.

use std::collections::BTreeMap;
use std::path::Path;

use barnabas_partitions::Replica;
use barnabas_storage::directory::TopicPartition;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_replica_log_dirs::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse, SkippedOffsets,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, ReplicaManager};

/// Responds once the moves have started. DescribeLogDirs shows their progress.
pub(crate) async fn handle(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    request: AlterReplicaLogDirsRequest,
) -> AlterReplicaLogDirsResponse {
    let allowed = ctx.allows(Operation::Alter, Resource::Cluster);
    let mut results: BTreeMap<String, Vec<AlterReplicaLogDirPartitionResult>> = BTreeMap::new();
    for dir in request.dirs {
        let path = Path::new(&dir.path);
        let mut started = Vec::new();
        for topic in dir.topics {
            let responses = topic.partitions.iter().map(|partition| {
                let error_code = if allowed {
                    start(cluster, replicas, &topic.name, *partition, path)
                } else {
                    ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                };
                AlterReplicaLogDirPartitionResult { partition_index: *partition, error_code }
            });
            let responses: Vec<_> = responses.collect();
            let moves = responses.iter().filter(|it| it.error_code == ErrorCode::NONE);
            started.extend(moves.map(|it| format!("{}-{}", topic.name, it.partition_index)));
            results.entry(topic.name).or_default().extend(responses);
        }
        ctx.security().audit.changed_parts(ctx.audit_context(), &dir.path, started.into_iter());
    }
    let mut apply = |topic: &str, partition_index, change: &dyn Fn(&Replica) -> ErrorCode| {
        let error_code =
            match replicas.partitions.by_name(&cluster.image.load(), topic, partition_index) {
                _ if !allowed => ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
                None => ErrorCode::REPLICA_NOT_AVAILABLE,
                Some(replica) if replica.is_offline() => ErrorCode::KAFKA_STORAGE_ERROR,
                Some(replica) => change(&replica),
            };
        let result = AlterReplicaLogDirPartitionResult { partition_index, error_code };
        results.entry(topic.to_owned()).or_default().push(result);
        error_code == ErrorCode::NONE
    };
    for topic in request.verify {
        let verify = |replica: &Replica| {
            replicas.partitions.damage.verify(replica);
            ErrorCode::NONE
        };
        let started = topic.partitions.iter().filter(|it| apply(&topic.name, **it, &verify));
        let started: Vec<_> = started.map(|it| format!("{}-{it}", topic.name)).collect();
        ctx.security().audit.changed_parts(ctx.audit_context(), "verify", started.into_iter());
    }
    for offsets in request.skip {
        apply(&offsets.topic, offsets.partition, &|replica| skip(replicas, ctx, replica, &offsets));
    }
    let results = results
        .into_iter()
        .map(|(topic_name, partitions)| AlterReplicaLogDirTopicResult { topic_name, partitions });
    AlterReplicaLogDirsResponse {
        results: results.collect(),
        ..AlterReplicaLogDirsResponse::default()
    }
}

fn skip(
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    replica: &Replica,
    skipped: &SkippedOffsets,
) -> ErrorCode {
    let (partition, offsets) = (replica.log.partition(), skipped.start_offset..skipped.end_offset);
    let change =
        format!("{partition} offsets {} to {}", offsets.start, offsets.end.saturating_sub(1));
    if !replicas.partitions.damage.skip(replica, offsets) {
        return ErrorCode::INVALID_REQUEST;
    }
    ctx.security().audit.changed_parts(ctx.audit_context(), "skip", std::iter::once(change));
    ErrorCode::NONE
}

fn start(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    topic: &str,
    partition: i32,
    path: &Path,
) -> ErrorCode {
    let image = cluster.image.load();
    let replica = replicas.partitions.by_name(&image, topic, partition);
    let partition = TopicPartition::new(topic, partition);
    match replicas.partitions.move_replica(&partition, replica, path) {
        Ok(()) => ErrorCode::NONE,
        Err(error) => {
            tracing::debug!(%partition, dir = %path.display(), %error, "failed to move a replica");
            error.code()
        }
    }
}
