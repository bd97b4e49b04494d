//! ListOffsets: earliest, latest and timestamp-based offsets.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_partitions::{FoundOffset, PartitionError, ReadKind, Reader, Replica};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic, ListOffsetsTopicResponse,
};

use super::lookup;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, ReplicaManager};

/// `ListOffsetsRequest`'s special timestamps, each with the version that introduced it.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: (i64, i16) = (-3, 7);
const EARLIEST_LOCAL: (i64, i16) = (-4, 8);
const LATEST_TIERED: (i64, i16) = (-5, 9);
const EARLIEST_PENDING_UPLOAD: (i64, i16) = (-6, 11);

/// From this version on, responses carry the leader epoch (KIP-320).
const LEADER_EPOCH_SINCE: i16 = 4;
/// From this version on, OFFSET_NOT_AVAILABLE is known (KIP-207).
const NOT_AVAILABLE_SINCE: i16 = 5;

pub(crate) async fn handle(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    request: ListOffsetsRequest,
) -> ListOffsetsResponse {
    let kind = match (request.replica_id, request.isolation_level) {
        (0.., _) => ReadKind::Replica,
        (_, 1) => ReadKind::Committed,
        _ => ReadKind::Uncommitted,
    };
    let image = cluster.image.load_full();
    let can_describe =
        |topic: &ListOffsetsTopic| ctx.allows(Operation::Describe, Resource::Topic(&topic.name));
    let visible: Vec<bool> = request.topics.iter().map(can_describe).collect();
    let with_visibility = request.topics.iter().zip(&visible);
    let duplicates =
        repeated(with_visibility.filter(|(_, visible)| **visible).map(|(topic, _)| topic));
    let mut topics = Vec::with_capacity(request.topics.len());
    for (topic, visible) in request.topics.iter().zip(&visible) {
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for partition in &topic.partitions {
            let index = partition.partition_index;
            let requested = OffsetLookup { replicas, ctx, image: &image, topic: &topic.name, kind };
            let found = if !visible {
                Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
            } else if duplicates.contains(&(topic.name.as_str(), index)) {
                Err(ErrorCode::INVALID_REQUEST)
            } else {
                requested.find(partition).await
            };
            partitions.push(respond(ctx.version, index, found));
        }
        topics.push(ListOffsetsTopicResponse { name: topic.name.clone(), partitions });
    }
    ListOffsetsResponse { throttle_time_ms: 0, topics }
}

/// Duplicate partitions in a request, whose timestamp is ambiguous.
fn repeated<'a>(topics: impl Iterator<Item = &'a ListOffsetsTopic>) -> BTreeSet<(&'a str, i32)> {
    let mut seen = BTreeSet::new();
    let keys = topics.flat_map(|topic| {
        topic.partitions.iter().map(|partition| (topic.name.as_str(), partition.partition_index))
    });
    keys.filter(|key| !seen.insert(*key)).collect()
}

struct OffsetLookup<'a> {
    replicas: &'a ReplicaManager,
    ctx: &'a RequestContext,
    image: &'a Image,
    topic: &'a str,
    kind: ReadKind,
}

impl OffsetLookup<'_> {
    async fn find(&self, requested: &ListOffsetsPartition) -> Result<FoundOffset, ErrorCode> {
        let key = (self.topic, requested.partition_index);
        let replica = lookup::replica_without_authorization(self.replicas, self.image, key)?;
        replica.check_leader(requested.current_leader_epoch).map_err(|error| error.code())?;
        let is = |(timestamp, since): (i64, i16)| {
            requested.timestamp == timestamp && self.ctx.version >= since
        };
        let kind = self.kind;
        let supports_code = self.ctx.version >= NOT_AVAILABLE_SINCE;
        let unavailable = if supports_code {
            ErrorCode::OFFSET_NOT_AVAILABLE
        } else {
            ErrorCode::LEADER_NOT_AVAILABLE
        };
        if requested.timestamp == LATEST {
            replica.latest(kind).ok_or(unavailable)
        } else if requested.timestamp == EARLIEST || is(EARLIEST_LOCAL) {
            Ok(replica.earliest())
        } else if is(LATEST_TIERED) || is(EARLIEST_PENDING_UPLOAD) {
            Ok(FoundOffset::NONE)
        } else if is(MAX_TIMESTAMP) {
            let found =
                self.on_disk_thread(replica, move |replica| replica.at_max_timestamp(kind)).await?;
            found.ok_or(unavailable)
        } else if requested.timestamp >= 0 {
            let timestamp = requested.timestamp;
            let search = move |replica: &Replica| replica.at_timestamp(timestamp, kind);
            self.on_disk_thread(replica, search).await?.ok_or(unavailable)
        } else {
            Err(ErrorCode::UNSUPPORTED_VERSION)
        }
    }

    async fn on_disk_thread<F>(
        &self,
        replica: Arc<Replica>,
        search: F,
    ) -> Result<Option<FoundOffset>, ErrorCode>
    where
        F: FnOnce(&Replica) -> Result<Option<FoundOffset>, PartitionError> + Send + 'static,
    {
        let reader = Reader::Principal(self.ctx.principal.shared_name());
        replica.search(&reader, search).await.map_err(|error| error.code())
    }
}

fn respond(
    version: i16,
    partition_index: i32,
    found: Result<FoundOffset, ErrorCode>,
) -> ListOffsetsPartitionResponse {
    let (error_code, found) = match found {
        Ok(found) => (ErrorCode::NONE, found),
        Err(code) => (code, FoundOffset::NONE),
    };
    ListOffsetsPartitionResponse {
        partition_index,
        error_code,
        timestamp: found.timestamp,
        offset: found.offset,
        leader_epoch: if version >= LEADER_EPOCH_SINCE { found.leader_epoch } else { -1 },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn omits_leader_epoch_before_v4() {
        let found = FoundOffset { timestamp: 1, offset: 2, leader_epoch: 3 };
        assert_eq!(respond(3, 0, Ok(found)).leader_epoch, -1);
        assert_eq!(respond(4, 0, Ok(found)).leader_epoch, 3);
    }
}
