//! OffsetFetch.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_coordinators::GroupShard;
use barnabas_groups::{Coordinator, GroupError, GroupOffsets};
use barnabas_metadata::Image;
use barnabas_metadata::restore::RestoredLog;
use barnabas_wire::api::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponse,
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::queries::{SeenPartitions, add_topics, respond_to_each};
use crate::node::{ClusterState, Coordinators, Node};
use crate::share_states;

/// From this version on, requests carry multiple groups (KIP-709).
const GROUPS_SINCE: i16 = 8;
/// From this version on, topics are identified by id.
const TOPIC_IDS_SINCE: i16 = 10;
/// From this version on, responses have a group-level error code.
const GROUP_ERROR_SINCE: i16 = 2;

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: OffsetFetchRequest,
) -> OffsetFetchResponse {
    let require_stable = request.require_stable;
    if ctx.version < GROUPS_SINCE {
        let requested = single(request);
        // Later versions return an error for the whole group, so they need no topic names.
        let requested_topics =
            if ctx.version < GROUP_ERROR_SINCE { requested.topics.clone() } else { None };
        let response = fetch(cluster, coordinators, ctx, requested, require_stable).await;
        return flatten(response, requested_topics, ctx.version);
    }
    let groups = respond_to_each(
        request.groups,
        |requested| &requested.group_id,
        |requested, more| add_topics(&mut requested.topics, more.topics),
        |requested| fetch(cluster, coordinators, ctx, requested, require_stable),
    )
    .await;
    OffsetFetchResponse { groups, ..OffsetFetchResponse::default() }
}

async fn fetch(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    requested: OffsetFetchRequestGroup,
    require_stable: bool,
) -> OffsetFetchResponseGroup {
    let mut response =
        OffsetFetchResponseGroup { group_id: requested.group_id.clone(), ..Default::default() };
    match fetch_topics(cluster, coordinators, ctx, requested, require_stable).await {
        Ok(topics) => response.topics = topics,
        // Java consumers before 3.9 treat COORDINATOR_NOT_AVAILABLE as fatal.
        Err(ErrorCode::COORDINATOR_NOT_AVAILABLE) => {
            response.error_code = ErrorCode::NOT_COORDINATOR;
        }
        Err(error) => response.error_code = error,
    }
    response
}

async fn fetch_topics(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    requested: OffsetFetchRequestGroup,
    require_stable: bool,
) -> Result<Vec<OffsetFetchResponseTopics>, ErrorCode> {
    let group = requested.group_id;
    let shard = group::shard(cluster, coordinators, ctx, Operation::Describe, &group)?;
    let (member_id, epoch) = (requested.member_id.as_deref(), requested.member_epoch);
    shard.peek(|core| core.check_fetch(&group, member_id, epoch))?.map_err(GroupError::code)?;
    let (image, applied) = (cluster.image.load_full(), coordinators.groups.image());
    if shard.peek(|core| core.awaits_offsets(&group))? {
        shard
            .write(|core, now_ms, output| core.restore_offsets(Some(&group), now_ms, output))
            .await?;
    }
    let Some(topics) = requested.topics else {
        let all = |offsets: &GroupOffsets<'_>| offsets.fetch_all(|name| id_of(&image, name));
        let mut all = read(&shard, &group, require_stable, all).await?;
        all.retain(|topic| is_visible(ctx, topic));
        return Ok(all);
    };
    let mut rejections = Vec::new();
    let mut accepted = Vec::new();
    // Offset metadata may be large, so deduplicate partitions.
    let mut seen = SeenPartitions::default();
    for mut topic in topics {
        match resolve(ctx, &image, &mut topic) {
            Ok(()) => {
                seen.keep_new(&topic.name, &mut topic.partition_indexes);
                accepted.push(topic);
            }
            Err(error) => rejections.push(reject(topic, error)),
        }
    }
    let is_restored =
        |it: &OffsetFetchRequestTopics| RestoredLog::of(&image, it.topic_id, 0).is_some();
    if accepted.iter().any(|it| applied.topics.by_id(it.topic_id).is_none() && is_restored(it)) {
        return Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    }
    let of = |offsets: &GroupOffsets<'_>| offsets.fetch(&accepted);
    let mut found = read(&shard, &group, require_stable, of).await?;
    let lacks_offset = |it: &OffsetFetchResponseTopics| it.partitions.iter().any(is_missing);
    if found.iter().any(lacks_offset) && accepted.iter().any(is_restored) {
        // The restored offsets may still be above the high watermark.
        found = read(&shard, &group, true, of).await?;
        Box::pin(rewind(ctx.node(), &image, &mut found)).await;
    }
    found.extend(rejections);
    Ok(found)
}

fn is_missing(partition: &OffsetFetchResponsePartitions) -> bool {
    partition.committed_offset < 0 && partition.error_code.is_none()
}

/// Starts a group at the first record of restored topics whose offsets were not retained.
async fn rewind(node: &Node, image: &Image, topics: &mut [OffsetFetchResponseTopics]) {
    let (now_ms, mut rewound) = (node.clock.wall_ms(), BTreeMap::new());
    for topic in topics {
        for partition in topic.partitions.iter_mut().filter(|it| is_missing(it)) {
            let log = RestoredLog::of(image, topic.topic_id, partition.partition_index);
            if let Some(log) = log.filter(|it| now_ms < it.rewind_until_ms) {
                partition.committed_offset = log.offsets.start;
                rewound.insert((topic.topic_id, partition.partition_index), partition);
            }
        }
    }
    // At an offset that retention has deleted, a consumer would jump to the end.
    let partitions = share_states::by_topic(rewound.keys().copied());
    for (key, start) in share_states::starts(node, &partitions).await {
        if let Some((partition, start)) = rewound.get_mut(&key).zip(start.ok()) {
            partition.committed_offset = partition.committed_offset.max(start);
        }
    }
}

/// With `require_stable`, reads the latest offsets and waits for them to be replicated. Otherwise
/// reads at the high watermark, which works while the log is not writable.
async fn read(
    shard: &Arc<GroupShard>,
    group: &str,
    require_stable: bool,
    read: impl Fn(&GroupOffsets<'_>) -> Vec<OffsetFetchResponseTopics>,
) -> Result<Vec<OffsetFetchResponseTopics>, ErrorCode> {
    if !require_stable {
        let high_watermark = shard.high_watermark();
        let committed = |core: &Coordinator| {
            core.offsets_at(group, high_watermark).map(|offsets| read(&offsets))
        };
        if let Some(found) = shard.peek(committed)? {
            return Ok(found);
        }
    }
    let latest = |core: &mut Coordinator, _| {
        let offsets = core.latest_offsets(group);
        let mut found = read(&offsets);
        if require_stable {
            offsets.withhold_unstable(&mut found);
        }
        found
    };
    shard.query(latest).await
}

/// Whether to list a topic among all offsets: it must be authorized, and have an id if the version
/// uses ids.
fn is_visible(ctx: &RequestContext, topic: &OffsetFetchResponseTopics) -> bool {
    let can_be_named = ctx.version < TOPIC_IDS_SINCE || topic.topic_id != Uuid::ZERO;
    can_be_named && ctx.allows_unaudited(Operation::Describe, Resource::Topic(&topic.name))
}

fn resolve(
    ctx: &RequestContext,
    image: &Image,
    topic: &mut OffsetFetchRequestTopics,
) -> Result<(), ErrorCode> {
    if ctx.version >= TOPIC_IDS_SINCE {
        let topic_image = image.topics.by_id(topic.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        topic.name = topic_image.name.to_string();
    } else {
        // Excludes offsets of a deleted topic with the same name.
        topic.topic_id = id_of(image, &topic.name);
    }
    if ctx.allows(Operation::Describe, Resource::Topic(&topic.name)) {
        Ok(())
    } else {
        Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
    }
}

/// The topic's id, or zero if it does not exist.
fn id_of(image: &Image, name: &str) -> Uuid {
    image.topics.by_name(name).map_or(Uuid::ZERO, |topic_image| topic_image.id)
}

fn reject(topic: OffsetFetchRequestTopics, error: ErrorCode) -> OffsetFetchResponseTopics {
    let partitions = topic.partition_indexes.iter().map(|index| OffsetFetchResponsePartitions {
        partition_index: *index,
        committed_offset: -1,
        committed_leader_epoch: -1,
        metadata: Some(String::new()),
        error_code: error,
    });
    OffsetFetchResponseTopics {
        partitions: partitions.collect(),
        name: topic.name,
        topic_id: topic.topic_id,
    }
}

fn single(request: OffsetFetchRequest) -> OffsetFetchRequestGroup {
    let topics = request.topics.map(|topics| {
        let requested_topics = topics.into_iter().map(|topic| OffsetFetchRequestTopics {
            name: topic.name,
            partition_indexes: topic.partition_indexes,
            ..OffsetFetchRequestTopics::default()
        });
        requested_topics.collect()
    });
    OffsetFetchRequestGroup { group_id: request.group_id, topics, ..Default::default() }
}

/// Converts a group's response to the single-group format. The oldest version reports the group
/// error on each partition.
fn flatten(
    mut response: OffsetFetchResponseGroup,
    requested_topics: Option<Vec<OffsetFetchRequestTopics>>,
    version: i16,
) -> OffsetFetchResponse {
    let error = response.error_code;
    if error != ErrorCode::NONE && version < GROUP_ERROR_SINCE {
        let requested_topics = requested_topics.unwrap_or_default();
        response.topics = requested_topics.into_iter().map(|topic| reject(topic, error)).collect();
    }
    let topics = response.topics.into_iter().map(|topic| OffsetFetchResponseTopic {
        name: topic.name,
        partitions: topic
            .partitions
            .into_iter()
            .map(|partition| OffsetFetchResponsePartition {
                partition_index: partition.partition_index,
                committed_offset: partition.committed_offset,
                committed_leader_epoch: partition.committed_leader_epoch,
                metadata: partition.metadata,
                error_code: partition.error_code,
            })
            .collect(),
    });
    OffsetFetchResponse {
        topics: topics.collect(),
        error_code: error,
        ..OffsetFetchResponse::default()
    }
}
