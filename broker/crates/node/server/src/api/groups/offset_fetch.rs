//! OffsetFetch.

use std::sync::Arc;

use barnabas_coordinators::GroupShard;
use barnabas_groups::{Coordinator, GroupError, GroupOffsets};
use barnabas_metadata::Image;
use barnabas_wire::api::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponse,
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::questions::{Named, add_topics, answer_each};
use crate::node::{ClusterState, Coordinators};

/// Versions from this on ask for several groups (KIP-709).
const GROUPS_SINCE: i16 = 8;
/// Versions from this on name topics by id.
const TOPIC_IDS_SINCE: i16 = 10;
/// Versions from this on have a place for an error of the group.
const GROUP_ERROR_SINCE: i16 = 2;

/// Serves the API.
pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: OffsetFetchRequest,
) -> OffsetFetchResponse {
    let require_stable = request.require_stable;
    if ctx.version < GROUPS_SINCE {
        let asked = single(request);
        // Later versions return an error for the whole group, so they need no topic names.
        let named = if ctx.version < GROUP_ERROR_SINCE { asked.topics.clone() } else { None };
        let answer = fetch(cluster, coordinators, ctx, asked, require_stable).await;
        return flatten(answer, named, ctx.version);
    }
    let groups = answer_each(
        request.groups,
        |asked| &asked.group_id,
        |asked, more| add_topics(&mut asked.topics, more.topics),
        |asked| fetch(cluster, coordinators, ctx, asked, require_stable),
    )
    .await;
    OffsetFetchResponse { groups, ..OffsetFetchResponse::default() }
}

async fn fetch(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    asked: OffsetFetchRequestGroup,
    require_stable: bool,
) -> OffsetFetchResponseGroup {
    let mut answer =
        OffsetFetchResponseGroup { group_id: asked.group_id.clone(), ..Default::default() };
    match fetch_topics(cluster, coordinators, ctx, asked, require_stable).await {
        Ok(topics) => answer.topics = topics,
        // Java's consumers before 3.9 take the other code for the end of the world.
        Err(ErrorCode::COORDINATOR_NOT_AVAILABLE) => answer.error_code = ErrorCode::NOT_COORDINATOR,
        Err(error) => answer.error_code = error,
    }
    answer
}

async fn fetch_topics(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    asked: OffsetFetchRequestGroup,
    require_stable: bool,
) -> Result<Vec<OffsetFetchResponseTopics>, ErrorCode> {
    let group = asked.group_id;
    let shard = group::shard(cluster, coordinators, ctx, Operation::Describe, &group)?;
    let (member_id, epoch) = (asked.member_id.as_deref(), asked.member_epoch);
    shard.peek(|core| core.check_fetch(&group, member_id, epoch))?.map_err(GroupError::code)?;
    let image = cluster.image.load_full();
    let Some(topics) = asked.topics else {
        let all = |offsets: &GroupOffsets<'_>| offsets.all(|name| id_of(&image, name));
        let mut all = read(&shard, &group, require_stable, all).await?;
        all.retain(|topic| may_see(ctx, topic));
        return Ok(all);
    };
    let mut refusals = Vec::new();
    let mut accepted = Vec::new();
    // The metadata of an offset may be long, so each partition is answered once.
    let mut named = Named::default();
    for mut topic in topics {
        match resolve(ctx, &image, &mut topic) {
            Ok(()) => {
                named.keep_new(&topic.name, &mut topic.partition_indexes);
                accepted.push(topic);
            }
            Err(error) => refusals.push(refuse(topic, error)),
        }
    }
    let of = |offsets: &GroupOffsets<'_>| offsets.of(&accepted);
    let mut found = read(&shard, &group, require_stable, of).await?;
    found.extend(refusals);
    Ok(found)
}

/// A consumer that goes on from its offsets needs the latest, and waits until they are committed.
/// Who only looks gets what is committed by now, also while nothing more can be.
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
        let offsets = core.offsets_now(group);
        let mut found = read(&offsets);
        if require_stable {
            offsets.withhold_unstable(&mut found);
        }
        found
    };
    shard.look(latest).await
}

/// All offsets of a group leave out what the client may not see, and topics without an id when it
/// asks for ids.
fn may_see(ctx: &RequestContext, topic: &OffsetFetchResponseTopics) -> bool {
    let can_be_named = ctx.version < TOPIC_IDS_SINCE || topic.topic_id != Uuid::ZERO;
    can_be_named && ctx.shows(Operation::Describe, Resource::Topic(&topic.name))
}

fn resolve(
    ctx: &RequestContext,
    image: &Image,
    topic: &mut OffsetFetchRequestTopics,
) -> Result<(), ErrorCode> {
    if ctx.version >= TOPIC_IDS_SINCE {
        let known = image.topics.by_id(topic.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        topic.name = known.name.to_string();
    } else {
        // Offsets of an earlier topic of this name are none of this one's.
        topic.topic_id = id_of(image, &topic.name);
    }
    if ctx.allows(Operation::Describe, Resource::Topic(&topic.name)) {
        Ok(())
    } else {
        Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
    }
}

/// The id of the topic that has the name; zero if none has.
fn id_of(image: &Image, name: &str) -> Uuid {
    image.topics.by_name(name).map_or(Uuid::ZERO, |known| known.id)
}

fn refuse(topic: OffsetFetchRequestTopics, error: ErrorCode) -> OffsetFetchResponseTopics {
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
        let named = topics.into_iter().map(|topic| OffsetFetchRequestTopics {
            name: topic.name,
            partition_indexes: topic.partition_indexes,
            ..OffsetFetchRequestTopics::default()
        });
        named.collect()
    });
    OffsetFetchRequestGroup { group_id: request.group_id, topics, ..Default::default() }
}

/// The answer for one group in the shape of older versions; the oldest has no place for the
/// group's error but its partitions.
fn flatten(
    mut answer: OffsetFetchResponseGroup,
    named: Option<Vec<OffsetFetchRequestTopics>>,
    version: i16,
) -> OffsetFetchResponse {
    let error = answer.error_code;
    if error != ErrorCode::NONE && version < GROUP_ERROR_SINCE {
        let named = named.unwrap_or_default();
        answer.topics = named.into_iter().map(|topic| refuse(topic, error)).collect();
    }
    let topics = answer.topics.into_iter().map(|topic| OffsetFetchResponseTopic {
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
