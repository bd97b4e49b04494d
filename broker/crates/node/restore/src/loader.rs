//! The brokers' task: loads restoring partitions and asks to lead them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_backup_core::TopicBackup;
use barnabas_metadata::image::{Image, PartitionImage, TopicImage};
use barnabas_metadata::restore::{ClusterRestore, RestorePhase, TopicRestore};
use barnabas_partitions::PartitionKey;
use barnabas_wire::api::alter_partition::{
    AlterPartitionRequest, BrokerState, RequestPartitionData, RequestTopicData,
};
use barnabas_wire::{ErrorCode, Uuid};
use futures::{StreamExt, stream};
use tokio::time::sleep;

use crate::context::RestoreContext;
use crate::ends::RestoredEnds;
use crate::error::RestoreError;
use crate::partition::{PartitionLoad, is_broker_state};
use crate::progress::Progress;
use crate::source;

/// Each load holds one download in memory.
const CONCURRENT_LOADS: usize = 8;

/// What the assigned partitions are loaded from.
#[derive(Default)]
struct Backups {
    /// By the id of the restored topic.
    topics: BTreeMap<Uuid, TopicBackup>,
    ends: Arc<RestoredEnds>,
}

/// A partition that this broker has to load.
struct Assignment {
    key: PartitionKey,
    topic: Arc<str>,
    state: Arc<PartitionImage>,
}

/// Runs forever, because a topic can be restored at any time.
pub(crate) async fn run(context: &RestoreContext, progress: &Progress) {
    let mut backups = Backups::default();
    loop {
        let image = context.image.load_full();
        let assigned = assignments(&image, context.node_id);
        let is_idle = assigned.is_empty();
        if is_idle {
            backups = Backups::default();
        } else {
            read_backups(context, progress, &image, &assigned, &mut backups).await;
            let backups = &backups;
            let load_one = |assignment: Assignment| async move {
                if let Err(error) = load(context, progress, &assignment, backups).await {
                    let Assignment { key, topic, .. } = assignment;
                    progress.fail(format!("cannot load {topic}-{}: {error}", key.partition));
                }
            };
            stream::iter(assigned).for_each_concurrent(CONCURRENT_LOADS, load_one).await;
        }
        drop(image);
        // The pause also limits how often a stream of metadata changes is scanned.
        sleep(progress.end_round()).await;
        if is_idle {
            progress.idle().await;
        }
    }
}

/// The restoring partitions whose first usable replica is on this broker. Offsets and schemas come
/// first, because most clients wait for them.
fn assignments(image: &Image, node_id: i32) -> Vec<Assignment> {
    let is_running = RestorePhase::stored(image).is_some_and(|it| it < RestorePhase::Independent);
    let topics: Vec<&Arc<TopicImage>> = if is_running {
        image.topics.iter().collect()
    } else {
        TopicRestore::all(image).into_keys().filter_map(|id| image.topics.by_id(id)).collect()
    };
    let mut assigned = Vec::new();
    for topic in topics {
        for (number, state) in topic.partitions.iter().filter(|(_, state)| state.is_restoring()) {
            let loader = state.replicas.iter().find(|id| state.is_online(**id, &image.cluster));
            if loader == Some(&node_id) {
                let key = PartitionKey { topic: topic.id, partition: *number };
                let (topic, state) = (Arc::clone(&topic.name), Arc::clone(state));
                assigned.push(Assignment { key, topic, state });
            }
        }
    }
    assigned.sort_by_key(|assignment| !is_broker_state(&assignment.topic));
    assigned
}

/// Adds the backups of the assigned topics. One unreadable backup does not delay the others.
async fn read_backups(
    context: &RestoreContext,
    progress: &Progress,
    image: &Image,
    assigned: &[Assignment],
    backups: &mut Backups,
) {
    let (single, mut cluster) = (TopicRestore::all(image), ClusterRestore::of(image));
    let mut ids: Vec<Uuid> = assigned.iter().map(|assignment| assignment.key.topic).collect();
    ids.dedup();
    for id in ids {
        if backups.topics.contains_key(&id) {
            continue;
        }
        if let Some(pinned) = single.get(&id) {
            match source::pinned_topic(&context.bucket, *pinned).await {
                Ok(topic) => backups.topics.extend([(id, topic)]),
                Err(error) => progress.fail(error),
            }
        } else if let Some(pinned) = cluster.take() {
            match source::pinned_cluster(&context.bucket, &pinned, image).await {
                Ok(backup) => {
                    backups.ends = Arc::new(RestoredEnds::of(&backup));
                    backups.topics.extend(backup.topics.into_iter().map(|topic| (topic.id, topic)));
                }
                Err(error) => progress.fail(error),
            }
        }
    }
}

async fn load(
    context: &RestoreContext,
    progress: &Progress,
    assignment: &Assignment,
    backups: &Backups,
) -> Result<(), RestoreError> {
    let Assignment { key, state, .. } = assignment;
    let backup = backups.topics.get(&key.topic).and_then(|topic| topic.partition(key.partition));
    let load = PartitionLoad {
        context,
        backup: backup.ok_or(RestoreError::MissingPartition)?,
        ends: &backups.ends,
        replica: context.partitions.get(key).ok_or(RestoreError::NoReplica)?,
        epoch: state.leader_epoch,
    };
    if load.advance().await? {
        return request_leadership(context, assignment).await;
    }
    progress.hurry();
    Ok(())
}

async fn request_leadership(
    context: &RestoreContext,
    assignment: &Assignment,
) -> Result<(), RestoreError> {
    let Assignment { key, state, .. } = assignment;
    let (broker_id, broker_epoch) = (context.node_id, context.broker_epoch.load(Ordering::Acquire));
    let partition = RequestPartitionData {
        partition_index: key.partition,
        leader_epoch: state.leader_epoch,
        partition_epoch: state.partition_epoch,
        new_isr_with_epochs: vec![BrokerState { broker_id, broker_epoch }],
        ..RequestPartitionData::default()
    };
    let topics = vec![RequestTopicData { topic_id: key.topic, partitions: vec![partition] }];
    let request = AlterPartitionRequest { broker_id, broker_epoch, topics };
    let response = context.controller.alter_partition(request).await;
    let response = response.ok_or(RestoreError::NoController)?;
    let result = response.topics.first().and_then(|topic| topic.partitions.first());
    match result.map_or(response.error_code, |result| result.error_code) {
        // The next round sees the newer metadata.
        ErrorCode::NONE | ErrorCode::FENCED_LEADER_EPOCH | ErrorCode::INVALID_UPDATE_VERSION => {
            Ok(())
        }
        code => Err(RestoreError::NotElected(code)),
    }
}
