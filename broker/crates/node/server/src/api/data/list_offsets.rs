//! ListOffsets: earliest, latest and timestamp-based offsets.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_partitions::{FoundOffset, ReadKind, Reader, Replica, TimeQuery};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic, ListOffsetsTopicResponse,
};
use futures::{StreamExt, stream};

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
/// Partitions of one request that are searched in the bucket at a time.
const REMOTE_SEARCHES: usize = 16;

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
    let lookup = OffsetLookup { replicas, ctx, image: &image, kind };
    let mut remote = Vec::new();
    let mut topics = Vec::with_capacity(request.topics.len());
    for (topic, visible) in request.topics.iter().zip(&visible) {
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for partition in &topic.partitions {
            let index = partition.partition_index;
            let found = if !visible {
                Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED)
            } else if duplicates.contains(&(topic.name.as_str(), index)) {
                Err(ErrorCode::INVALID_REQUEST)
            } else {
                lookup.plan(&topic.name, partition)
            };
            let found = match found {
                Ok(Plan::Known(found)) => Ok(found),
                Ok(Plan::Search(replica, query)) if replica.log.has_remote() => {
                    remote.push(((topics.len(), partitions.len()), replica, query));
                    // The result unless the search ends in time.
                    Err(ErrorCode::REQUEST_TIMED_OUT)
                }
                Ok(Plan::Search(replica, query)) => lookup.search(&replica, query).await,
                Err(code) => Err(code),
            };
            partitions.push(respond(ctx.version, index, found));
        }
        topics.push(ListOffsetsTopicResponse { name: topic.name.clone(), partitions });
    }
    if !remote.is_empty() {
        Box::pin(lookup.search_remote(remote, request.timeout_ms, &mut topics)).await;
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

enum Plan {
    Known(FoundOffset),
    Search(Arc<Replica>, TimeQuery),
}

/// A search that needs the bucket, with the positions of its topic and partition in the response.
type RemoteSearch = ((usize, usize), Arc<Replica>, TimeQuery);

struct OffsetLookup<'a> {
    replicas: &'a ReplicaManager,
    ctx: &'a RequestContext,
    image: &'a Image,
    kind: ReadKind,
}

impl OffsetLookup<'_> {
    fn plan(&self, topic: &str, requested: &ListOffsetsPartition) -> Result<Plan, ErrorCode> {
        let replica = lookup::replica_without_authorization(
            self.replicas,
            self.image,
            topic,
            requested.partition_index,
        )?;
        replica.check_leader(requested.current_leader_epoch).map_err(|error| error.code())?;
        let is = |(timestamp, since): (i64, i16)| {
            requested.timestamp == timestamp && self.ctx.version >= since
        };
        Ok(match requested.timestamp {
            LATEST => Plan::Known(replica.listed_latest(self.kind).ok_or(self.unavailable())?),
            EARLIEST => Plan::Known(replica.earliest()),
            // A follower that cannot read the bucket would restart its log there, and expire the
            // remote records once it leads.
            _ if is(EARLIEST_LOCAL) && self.kind == ReadKind::Replica => {
                Plan::Known(replica.earliest())
            }
            _ if is(EARLIEST_LOCAL) => Plan::Known(replica.earliest_local()),
            _ if is(LATEST_TIERED) => Plan::Known(replica.latest_tiered()),
            _ if is(EARLIEST_PENDING_UPLOAD) => {
                Plan::Known(replica.earliest_pending_upload(self.kind).ok_or(self.unavailable())?)
            }
            _ if is(MAX_TIMESTAMP) => Plan::Search(replica, TimeQuery::Max),
            timestamp @ 0.. => Plan::Search(replica, TimeQuery::AtLeast(timestamp)),
            _ => return Err(ErrorCode::UNSUPPORTED_VERSION),
        })
    }

    async fn search(
        &self,
        replica: &Arc<Replica>,
        query: TimeQuery,
    ) -> Result<FoundOffset, ErrorCode> {
        let reader = Reader::of(&self.ctx.principal);
        let found = self.replicas.partitions.find_by_time(replica, query, self.kind, &reader).await;
        found.map_err(|error| error.code())?.ok_or(self.unavailable())
    }

    /// Runs the searches concurrently, and fills in those that end before the timeout (KIP-1075).
    async fn search_remote(
        &self,
        searches: Vec<RemoteSearch>,
        requested_timeout_ms: i32,
        topics: &mut [ListOffsetsTopicResponse],
    ) {
        let timeout_ms = match self.replicas.partitions.remote_timeouts() {
            Some(_) if requested_timeout_ms > 0 => requested_timeout_ms.into(),
            Some(timeouts) => timeouts.list_offsets_ms,
            None => i64::MAX,
        };
        let mut pending = Vec::with_capacity(searches.len());
        for (position, replica, query) in searches {
            pending.push(async move { (position, Box::pin(self.search(&replica, query)).await) });
        }
        let mut results = stream::iter(pending).buffer_unordered(REMOTE_SEARCHES);
        let collect = async {
            while let Some(((topic, partition), found)) = results.next().await {
                let response = &mut topics[topic].partitions[partition];
                *response = respond(self.ctx.version, response.partition_index, found);
            }
        };
        let _ =
            tokio::time::timeout(Duration::from_millis(timeout_ms.unsigned_abs()), collect).await;
    }

    fn unavailable(&self) -> ErrorCode {
        if self.ctx.version >= NOT_AVAILABLE_SINCE {
            ErrorCode::OFFSET_NOT_AVAILABLE
        } else {
            ErrorCode::LEADER_NOT_AVAILABLE
        }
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
