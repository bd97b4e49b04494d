//! DescribeLogDirs: log directories and the sizes of their replicas (KIP-113, KIP-827).

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use barnabas_partitions::{LogDir, MoveStatus, Replica};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_log_dirs::{
    DamagedOffsets, DescribableLogDirTopic, DescribeLogDirsPartition, DescribeLogDirsRequest,
    DescribeLogDirsResponse, DescribeLogDirsResult, DescribeLogDirsTopic,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::ReplicaManager;

pub(crate) async fn handle(
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    request: DescribeLogDirsRequest,
) -> DescribeLogDirsResponse {
    let image = ctx.node().cluster.image.load_full();
    // A tenant has to see what fills its storage.
    let tenant = image.tenants.of_principal(ctx.principal.name(), ctx.principal.groups());
    let tenant = tenant.filter(|_| ctx.is_unspecified(Operation::Describe));
    if tenant.is_none() && !ctx.allows(Operation::Describe, Resource::Cluster) {
        return DescribeLogDirsResponse {
            error_code: ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
            ..DescribeLogDirsResponse::default()
        };
    }
    let requested = request.topics.map(partition_filter);
    let (mut local, mut moves) = (replicas.partitions.all(), replicas.partitions.moving());
    if let Some(tenant) = tenant {
        local.retain(|replica| {
            image.tenants.of_topic(replica.topic()).any(|it| it.name == tenant.name)
                && ctx.allows_unaudited(Operation::Describe, Resource::Topic(replica.topic()))
        });
        moves.clear();
    }
    let partition = |replica: &Replica| {
        let stored = tenant.and_then(|_| replicas.partitions.usage.stored_bytes(&replica.key));
        current(replicas, replica, stored)
    };
    let mut results = Vec::with_capacity(replicas.partitions.dirs().len());
    for (number, dir) in replicas.partitions.dirs().iter().enumerate() {
        let is_requested = |replica: &Replica| {
            requested.as_ref().is_none_or(|requested| requested.contains(&topic_partition(replica)))
        };
        let here = local.iter().filter(|replica| replica.is_in(dir) && is_requested(replica));
        let incoming = moves
            .iter()
            .filter(|moving| Arc::ptr_eq(&moving.target, dir) && is_requested(&moving.replica));
        let here = here.map(|replica| (&**replica, partition(replica)));
        let incoming = incoming.map(|moving| (&*moving.replica, future(moving)));
        let mut result = describe(dir, here.chain(incoming).collect()).await;
        if tenant.is_some() {
            // Clients index the results by this name.
            result.log_dir = format!("/{number}");
            (result.total_bytes, result.usable_bytes, result.is_cordoned) = (-1, -1, false);
        }
        results.push(result);
    }
    if tenant.is_none() {
        results.extend(replicas.partitions.absent_dirs().iter().map(|path| offline_result(path)));
    }
    DescribeLogDirsResponse { results, ..DescribeLogDirsResponse::default() }
}

type PartitionFilter = BTreeSet<(String, i32)>;

fn partition_filter(topics: Vec<DescribableLogDirTopic>) -> PartitionFilter {
    let topic_partitions = |topic: DescribableLogDirTopic| {
        let DescribableLogDirTopic { topic, partitions } = topic;
        partitions.into_iter().map(move |partition| (topic.clone(), partition))
    };
    topics.into_iter().flat_map(topic_partitions).collect()
}

fn topic_partition(replica: &Replica) -> (String, i32) {
    (replica.topic().to_owned(), replica.key.partition)
}

/// `size` replaces the size on the volume.
fn current(
    replicas: &ReplicaManager,
    replica: &Replica,
    size: Option<u64>,
) -> DescribeLogDirsPartition {
    let (stats, report) = (replica.log.stats(), replicas.partitions.damage.report(replica));
    let damage = report.offsets.into_iter().map(|(offsets, is_lost)| DamagedOffsets {
        start_offset: offsets.start,
        end_offset: offsets.end,
        is_lost,
    });
    DescribeLogDirsPartition {
        partition_index: replica.key.partition,
        partition_size: i64::try_from(size.unwrap_or(stats.size)).unwrap_or(i64::MAX),
        offset_lag: (replica.high_watermark() - stats.end_offset).max(0),
        is_future_key: false,
        uploaded_size: uploaded_size(replicas, replica).unwrap_or(0),
        damage: damage.collect(),
        repairs: report.repairs,
        unverified_size: report.unverified_bytes.map_or(-1, u64::cast_signed),
    }
}

/// Bytes of a leader's segments that a new replica would skip.
fn uploaded_size(replicas: &ReplicaManager, replica: &Replica) -> Option<i64> {
    let uploaded = replica.log.uploaded_offset()?;
    replica.leading_epoch().filter(|_| replicas.fetchers.skips_uploaded(replica))?;
    let skipped = replica.log.segments().into_iter().filter(|it| it.end_offset <= uploaded);
    skipped.map(|it| it.size).sum::<u64>().try_into().ok()
}

fn future(moving: &MoveStatus) -> DescribeLogDirsPartition {
    DescribeLogDirsPartition {
        partition_index: moving.replica.key.partition,
        partition_size: i64::try_from(moving.size).unwrap_or(i64::MAX),
        offset_lag: moving.offset_lag,
        is_future_key: true,
        ..DescribeLogDirsPartition::default()
    }
}

async fn describe(
    dir: &Arc<LogDir>,
    replicas: Vec<(&Replica, DescribeLogDirsPartition)>,
) -> DescribeLogDirsResult {
    if dir.is_offline() {
        return offline_result(&dir.path);
    }
    let mut topics: BTreeMap<&str, Vec<DescribeLogDirsPartition>> = BTreeMap::new();
    for (replica, partition) in replicas {
        topics.entry(replica.topic()).or_default().push(partition);
    }
    let topics = topics.into_iter().map(|(name, mut partitions)| {
        partitions.sort_by_key(|partition| partition.partition_index);
        DescribeLogDirsTopic { name: name.to_owned(), partitions }
    });
    let topics = topics.collect();
    let at = Arc::clone(dir);
    let capacity = dir.threads.run(move || at.disk.capacity(&at.path)).await;
    match capacity {
        Ok(Ok(capacity)) => DescribeLogDirsResult {
            error_code: ErrorCode::NONE,
            log_dir: dir.path.display().to_string(),
            topics,
            total_bytes: i64::try_from(capacity.total).unwrap_or(i64::MAX),
            usable_bytes: i64::try_from(capacity.usable).unwrap_or(i64::MAX),
            is_cordoned: dir.is_cordoned(),
        },
        _ => offline_result(&dir.path),
    }
}

/// The result for an offline directory.
fn offline_result(path: &Path) -> DescribeLogDirsResult {
    DescribeLogDirsResult {
        error_code: ErrorCode::KAFKA_STORAGE_ERROR,
        log_dir: path.display().to_string(),
        ..DescribeLogDirsResult::default()
    }
}
