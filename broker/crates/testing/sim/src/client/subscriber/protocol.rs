//! Common view of consumer group (KIP-848) and streams group (KIP-1071) heartbeats. The simulated
//! streams application reads one topic, so each task is one partition.

use std::collections::BTreeSet;

use barnabas_wire::api::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};
use barnabas_wire::api::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, Subtopology, TaskIds, Topology,
};
use barnabas_wire::{ErrorCode, Uuid};

/// Longer than a simulation, so that a rebalance timeout cannot mask a missing revocation.
const REBALANCE_MS: i32 = 300_000;
/// The only subtopology of an application.
const SUBTOPOLOGY: &str = "0";

/// A group protocol with server-side assignment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// KIP-848.
    Consumer,
    /// KIP-1071.
    Streams,
}

/// A protocol-independent heartbeat request.
#[derive(Clone, Debug, Default)]
pub(super) struct Heartbeat {
    pub(super) member: String,
    pub(super) epoch: i32,
    /// Whether to include the subscription and the rebalance timeout.
    pub(super) is_full: bool,
    /// The topic id, if known.
    pub(super) topic_id: Uuid,
    /// The owned partitions, if reported.
    pub(super) owned: Option<Vec<i32>>,
}

/// A protocol-independent heartbeat response.
#[derive(Clone, Debug)]
pub(super) struct HeartbeatResult {
    pub(super) error_code: ErrorCode,
    pub(super) epoch: i32,
    pub(super) topic_id: Option<Uuid>,
    /// The new assignment, if it changed.
    pub(super) assigned: Option<BTreeSet<i32>>,
}

impl Heartbeat {
    pub(super) fn to_consumer_request(
        &self,
        group: &str,
        topic: &str,
    ) -> ConsumerGroupHeartbeatRequest {
        let owned = self.owned.as_ref().map(|partitions| {
            let owned = TopicPartitions { topic_id: self.topic_id, partitions: partitions.clone() };
            if partitions.is_empty() { Vec::new() } else { vec![owned] }
        });
        ConsumerGroupHeartbeatRequest {
            group_id: group.to_owned(),
            member_id: self.member.clone(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: if self.is_full { REBALANCE_MS } else { -1 },
            subscribed_topic_names: self.is_full.then(|| vec![topic.to_owned()]),
            topic_partitions: owned,
            ..ConsumerGroupHeartbeatRequest::default()
        }
    }

    pub(super) fn to_streams_request(
        &self,
        group: &str,
        topic: &str,
    ) -> StreamsGroupHeartbeatRequest {
        let joins = self.epoch == 0;
        let subtopology = Subtopology {
            subtopology_id: SUBTOPOLOGY.to_owned(),
            source_topics: vec![topic.to_owned()],
            ..Subtopology::default()
        };
        let active = self.owned.as_ref().map(|partitions| {
            let subtopology_id = SUBTOPOLOGY.to_owned();
            let owned = TaskIds { subtopology_id, partitions: partitions.clone() };
            if partitions.is_empty() { Vec::new() } else { vec![owned] }
        });
        StreamsGroupHeartbeatRequest {
            group_id: group.to_owned(),
            member_id: self.member.clone(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: if self.is_full { REBALANCE_MS } else { -1 },
            topology: joins.then(|| Topology { epoch: 0, subtopologies: vec![subtopology] }),
            process_id: joins.then(|| self.member.clone()),
            standby_tasks: active.as_ref().map(|_| Vec::new()),
            warmup_tasks: active.as_ref().map(|_| Vec::new()),
            active_tasks: active,
            ..StreamsGroupHeartbeatRequest::default()
        }
    }
}

impl From<ConsumerGroupHeartbeatResponse> for HeartbeatResult {
    fn from(response: ConsumerGroupHeartbeatResponse) -> Self {
        let topics = response.assignment.map(|assignment| assignment.topic_partitions);
        let partitions = |topics: &Vec<TopicPartitions>| {
            topics.iter().flat_map(|topic| topic.partitions.iter().copied()).collect()
        };
        Self {
            error_code: response.error_code,
            epoch: response.member_epoch,
            topic_id: topics.iter().flatten().next().map(|topic| topic.topic_id),
            assigned: topics.as_ref().map(partitions),
        }
    }
}

impl From<StreamsGroupHeartbeatResponse> for HeartbeatResult {
    fn from(response: StreamsGroupHeartbeatResponse) -> Self {
        let partitions =
            |tasks: Vec<TaskIds>| tasks.into_iter().flat_map(|task| task.partitions).collect();
        Self {
            error_code: response.error_code,
            epoch: response.member_epoch,
            topic_id: None,
            assigned: response.active_tasks.map(partitions),
        }
    }
}
