//! AlterReplicaLogDirs: replicas move between the log directories of this broker (KIP-113).

use std::collections::BTreeMap;
use std::path::Path;

use barnabas_storage::directory::TopicPartition;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_replica_log_dirs::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse,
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
    let results = results
        .into_iter()
        .map(|(topic_name, partitions)| AlterReplicaLogDirTopicResult { topic_name, partitions });
    AlterReplicaLogDirsResponse {
        results: results.collect(),
        ..AlterReplicaLogDirsResponse::default()
    }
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
