//! Builds a ShareFetch response from per-partition results.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_coordinators::Fetched;
use barnabas_partitions::PartitionKey;
use barnabas_shares::{Acquired, TopicPartition};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::share_fetch::{
    AcquiredRecords, LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareFetchResponse,
    ShareFetchableTopicResponse,
};

use super::Results;
use crate::api::RequestContext;
use crate::api::data::new_leader;
use crate::node::{ClusterState, ReplicaManager};

/// Builds the response. Partitions with no records, error or acknowledgement are left out.
pub(super) fn build(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    lock_ms: i32,
    mut fetched: Results,
    ack_results: &BTreeMap<TopicPartition, ErrorCode>,
) -> ShareFetchResponse {
    let partitions: BTreeSet<TopicPartition> =
        fetched.keys().chain(ack_results.keys()).copied().collect();
    let mut responses: Vec<ShareFetchableTopicResponse> = Vec::new();
    for partition in partitions {
        let fetched = fetched.remove(&partition).unwrap_or_else(|| Ok(Fetched::default()));
        let acknowledged = ack_results.get(&partition).copied();
        let has_result = !fetched.as_ref().is_ok_and(|fetched| fetched.acquired.is_empty());
        if !has_result && acknowledged.is_none() {
            continue;
        }
        let acknowledge_error_code = acknowledged.unwrap_or(ErrorCode::NONE);
        let (error_code, fetched) = match fetched {
            Ok(fetched) => (ErrorCode::NONE, fetched),
            Err(error) => (error, Fetched::default()),
        };
        let TopicPartition { topic_id, partition } = partition;
        let key = PartitionKey { topic: topic_id, partition };
        let leader = new_leader::leader_hint(cluster, replicas, &key, error_code)
            .or_else(|| new_leader::leader_hint(cluster, replicas, &key, acknowledge_error_code));
        let (leader_id, leader_epoch) = leader.unwrap_or((-1, -1));
        let data = PartitionData {
            partition_index: partition,
            error_code,
            acknowledge_error_code,
            current_leader: LeaderIdAndEpoch { leader_id, leader_epoch },
            records: Some(fetched.records.into()),
            acquired_records: fetched.acquired.iter().map(acquired).collect(),
            ..PartitionData::default()
        };
        match responses.last_mut().filter(|topic| topic.topic_id == topic_id) {
            Some(topic) => topic.partitions.push(data),
            None => {
                responses.push(ShareFetchableTopicResponse { topic_id, partitions: vec![data] });
            }
        }
    }
    let included = responses.iter().flat_map(|topic| &topic.partitions);
    let leaders = included.map(|partition| partition.current_leader.leader_id);
    let node_endpoints = new_leader::endpoints(cluster, ctx, leaders, |broker, host, port| {
        let (host, rack) = (host.to_owned(), broker.rack.clone());
        NodeEndpoint { node_id: broker.id, host, port, rack }
    });
    ShareFetchResponse {
        acquisition_lock_timeout_ms: lock_ms,
        responses,
        node_endpoints,
        ..ShareFetchResponse::default()
    }
}

fn acquired(run: &Acquired) -> AcquiredRecords {
    AcquiredRecords { first_offset: run.first, last_offset: run.last, delivery_count: run.count }
}
