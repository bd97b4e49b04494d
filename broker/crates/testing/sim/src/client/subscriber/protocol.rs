//! The protocols in which the coordinator assigns a group's work: that of consumer groups
//! (KIP-848), and that of streams groups (KIP-1071). An application of the latter reads one topic
//! here, so that each of its tasks is a partition, too.

use std::collections::BTreeSet;

use barnabas_wire::api::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};
use barnabas_wire::api::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, Subtopology, TaskIds, Topology,
};
use barnabas_wire::{ErrorCode, Uuid};

/// Longer than a simulation: a member that is never asked to give up partitions does not get away
/// with its removal.
const REBALANCE_MS: i32 = 300_000;
/// The only subtopology of an application.
const SUBTOPOLOGY: &str = "0";

/// How the members of a group talk to its coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// Of a consumer group.
    Consumer,
    /// Of a streams group.
    Streams,
}

/// What a member sends to the coordinator.
#[derive(Clone, Debug, Default)]
pub(super) struct Heartbeat {
    pub(super) member: String,
    pub(super) epoch: i32,
    /// Whether it sends its subscription and rebalance timeout, too.
    pub(super) says_all: bool,
    /// The topic's id, as far as it knows.
    pub(super) topic_id: Uuid,
    /// The partitions that it has, if it reports them.
    pub(super) owned: Option<Vec<i32>>,
}

/// What the coordinator answers to a member.
#[derive(Clone, Debug)]
pub(super) struct Answer {
    pub(super) error_code: ErrorCode,
    pub(super) epoch: i32,
    pub(super) topic_id: Option<Uuid>,
    /// The partitions that it is to have, if they have changed.
    pub(super) assigned: Option<BTreeSet<i32>>,
}

impl Heartbeat {
    pub(super) fn of_consumer(&self, group: &str, topic: &str) -> ConsumerGroupHeartbeatRequest {
        let owned = self.owned.as_ref().map(|partitions| {
            let owned = TopicPartitions { topic_id: self.topic_id, partitions: partitions.clone() };
            if partitions.is_empty() { Vec::new() } else { vec![owned] }
        });
        ConsumerGroupHeartbeatRequest {
            group_id: group.to_owned(),
            member_id: self.member.clone(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: if self.says_all { REBALANCE_MS } else { -1 },
            subscribed_topic_names: self.says_all.then(|| vec![topic.to_owned()]),
            topic_partitions: owned,
            ..ConsumerGroupHeartbeatRequest::default()
        }
    }

    pub(super) fn of_streams(&self, group: &str, topic: &str) -> StreamsGroupHeartbeatRequest {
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
            rebalance_timeout_ms: if self.says_all { REBALANCE_MS } else { -1 },
            topology: joins.then(|| Topology { epoch: 0, subtopologies: vec![subtopology] }),
            process_id: joins.then(|| self.member.clone()),
            standby_tasks: active.as_ref().map(|_| Vec::new()),
            warmup_tasks: active.as_ref().map(|_| Vec::new()),
            active_tasks: active,
            ..StreamsGroupHeartbeatRequest::default()
        }
    }
}

impl From<ConsumerGroupHeartbeatResponse> for Answer {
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

impl From<StreamsGroupHeartbeatResponse> for Answer {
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
