//! Test fixture: a coordinator with a log and a clock.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::heartbeat::HeartbeatRequest;
use barnabas_wire::api::join_group::{
    JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse,
};
use barnabas_wire::api::leave_group::{LeaveGroupRequest, LeaveGroupResponse, MemberIdentity};
use barnabas_wire::api::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use barnabas_wire::api::sync_group::{
    SyncGroupRequest, SyncGroupRequestAssignment, SyncGroupResponse,
};
use barnabas_wire::consumer_protocol::ConsumerProtocolSubscription;
use barnabas_wire::{Encoder, Message, Uuid};
use bytes::Bytes;

use crate::cluster::{Cluster, Topic};
use crate::{Client, Config, Coordinator, GroupOutput, Randomness, Record, Reply, Ticket};

pub(crate) const GROUP: &str = "g";
pub(crate) const SESSION_MS: i32 = 10_000;
pub(crate) const REBALANCE_MS: i32 = 60_000;
pub(crate) const LINK: &str = "old";
/// The topics version in which [`LINK`] mirrors the topic `t`.
pub(crate) const LINKED_VERSION: i64 = 1 << 40;

pub(crate) struct Fixture {
    pub(crate) coordinator: Coordinator,
    pub(crate) now_ms: i64,
    pub(crate) log: Vec<Record>,
    replies: BTreeMap<Ticket, Reply>,
    next_ticket: u64,
}

impl Fixture {
    pub(crate) fn new() -> Self {
        Self::with_config(Config::default())
    }

    pub(crate) fn with_config(config: Config) -> Self {
        let mut coordinator = Coordinator::new(config);
        let mut output = GroupOutput::default();
        coordinator.loaded(0, &mut output);
        Self { coordinator, now_ms: 0, log: vec![], replies: BTreeMap::new(), next_ticket: 0 }
    }

    pub(crate) fn ticket(&mut self) -> Ticket {
        self.next_ticket += 1;
        Ticket(self.next_ticket)
    }

    /// Collects records and replies, asserting that no ticket gets two replies.
    pub(crate) fn collect_output(&mut self, output: GroupOutput) {
        self.log.extend(output.records);
        for (ticket, reply) in output.replies {
            assert!(self.replies.insert(ticket, reply).is_none(), "duplicate reply for {ticket:?}");
        }
    }

    pub(crate) fn advance(&mut self, ms: i64) {
        let until = self.now_ms + ms;
        while let Some(deadline) = self.coordinator.next_deadline().filter(|d| *d <= until) {
            self.now_ms = self.now_ms.max(deadline);
            let mut output = GroupOutput::default();
            self.coordinator.expire(self.now_ms, &mut output);
            self.collect_output(output);
        }
        self.now_ms = until;
    }

    pub(crate) fn send_join(&mut self, request: &JoinGroupRequest, version: i16) -> Ticket {
        let ticket = self.ticket();
        let client = Client { id: "app".into(), host: "/127.0.0.1".into(), version };
        let mut random = [0; 16];
        random[..8].copy_from_slice(&ticket.0.to_be_bytes());
        let mut output = GroupOutput::default();
        let now_ms = self.now_ms;
        self.coordinator.join(request, &client, ticket, Randomness(random), now_ms, &mut output);
        self.collect_output(output);
        ticket
    }

    pub(crate) fn joined(&mut self, ticket: Ticket) -> Option<JoinGroupResponse> {
        match self.replies.remove(&ticket)? {
            Reply::Join(response) => Some(response),
            Reply::Sync(_) => panic!("expected a JoinGroup response, got SyncGroup"),
        }
    }

    pub(crate) fn join_now(&mut self, request: &JoinGroupRequest) -> JoinGroupResponse {
        let ticket = self.send_join(request, 9);
        self.joined(ticket).expect("JoinGroup should complete immediately")
    }

    pub(crate) fn send_sync(&mut self, request: &SyncGroupRequest) -> Ticket {
        let ticket = self.ticket();
        let mut output = GroupOutput::default();
        self.coordinator.sync(request, ticket, self.now_ms, &mut output);
        self.collect_output(output);
        ticket
    }

    pub(crate) fn synced(&mut self, ticket: Ticket) -> Option<SyncGroupResponse> {
        match self.replies.remove(&ticket)? {
            Reply::Sync(response) => Some(response),
            Reply::Join(_) => panic!("expected a SyncGroup response, got JoinGroup"),
        }
    }

    pub(crate) fn sync_now(&mut self, request: &SyncGroupRequest) -> SyncGroupResponse {
        let ticket = self.send_sync(request);
        self.synced(ticket).expect("SyncGroup should complete immediately")
    }

    pub(crate) fn heartbeat(&mut self, member: &str, generation_id: i32) -> ErrorCode {
        let request = HeartbeatRequest {
            group_id: GROUP.into(),
            generation_id,
            member_id: member.into(),
            ..HeartbeatRequest::default()
        };
        self.coordinator.heartbeat(&request, self.now_ms).error_code
    }

    pub(crate) fn leave(&mut self, members: &[(&str, Option<&str>)]) -> LeaveGroupResponse {
        let members = members.iter().map(|(member, instance)| MemberIdentity {
            member_id: (*member).into(),
            group_instance_id: instance.map(Into::into),
            reason: None,
        });
        let request = LeaveGroupRequest {
            group_id: GROUP.into(),
            members: members.collect(),
            ..LeaveGroupRequest::default()
        };
        let mut output = GroupOutput::default();
        let response = self.coordinator.leave(&request, 5, self.now_ms, &mut output);
        self.collect_output(output);
        response
    }

    pub(crate) fn commit(&mut self, member: &str, generation: i32, offset: i64) -> ErrorCode {
        self.send_commit(&commit(member, generation, offset), 8)
    }

    pub(crate) fn send_commit(&mut self, request: &OffsetCommitRequest, version: i16) -> ErrorCode {
        let mut output = GroupOutput::default();
        let client = Client { version, ..Client::default() };
        let response = self.coordinator.commit_offsets(request, &client, self.now_ms, &mut output);
        self.collect_output(output);
        response.topics[0].partitions[0].error_code
    }

    /// Adds a dynamic member that has sent both JoinGroup requests of KIP-394 and awaits the
    /// rebalance.
    pub(crate) fn start_member(&mut self) -> (String, Ticket) {
        let response = self.join_now(&join(""));
        assert_eq!(response.error_code, ErrorCode::MEMBER_ID_REQUIRED);
        let ticket = self.send_join(&join(&response.member_id), 9);
        (response.member_id, ticket)
    }

    /// Creates a stable group of `count` dynamic members. The first is the leader.
    pub(crate) fn stable_group(&mut self, count: usize) -> Vec<String> {
        let started: Vec<_> = (0..count).map(|_| self.start_member()).collect();
        self.advance(10_000);
        let joined: Vec<_> = started
            .iter()
            .map(|(_, ticket)| self.joined(*ticket).expect("JoinGroup should complete"))
            .collect();
        let leader = joined[0].leader.clone();
        let members: Vec<_> = started.into_iter().map(|(member, _)| member).collect();
        let waiting: Vec<_> = members
            .iter()
            .filter(|member| **member != leader)
            .map(|member| self.send_sync(&sync(member, joined[0].generation_id, &[])))
            .collect();
        let response = self.sync_now(&sync(&leader, joined[0].generation_id, &members));
        assert_eq!(response.error_code, ErrorCode::NONE);
        for ticket in waiting {
            assert_eq!(
                self.synced(ticket).expect("SyncGroup should complete").error_code,
                ErrorCode::NONE
            );
        }
        let mut members = members;
        members.sort_by_key(|member| *member != leader);
        members
    }

    pub(crate) fn state(&self) -> String {
        self.coordinator.describe_group(GROUP, 5).group_state
    }

    /// A coordinator built from the log alone.
    pub(crate) fn replayed(&self) -> Coordinator {
        let mut coordinator = Coordinator::new(Config::default());
        for record in &self.log {
            coordinator
                .replay(record.key.clone(), record.value.clone())
                .expect("record should decode");
        }
        coordinator
    }
}

pub(crate) fn join(member: &str) -> JoinGroupRequest {
    join_with(member, &[("range", &["t"])])
}

pub(crate) fn join_with(member: &str, protocols: &[(&str, &[&str])]) -> JoinGroupRequest {
    JoinGroupRequest {
        group_id: GROUP.into(),
        session_timeout_ms: SESSION_MS,
        rebalance_timeout_ms: REBALANCE_MS,
        member_id: member.into(),
        protocol_type: "consumer".into(),
        protocols: protocols
            .iter()
            .map(|(name, topics)| JoinGroupRequestProtocol {
                name: (*name).into(),
                metadata: subscription(topics),
            })
            .collect(),
        ..JoinGroupRequest::default()
    }
}

pub(crate) fn join_static(member: &str, instance: &str) -> JoinGroupRequest {
    JoinGroupRequest { group_instance_id: Some(instance.into()), ..join(member) }
}

pub(crate) fn subscription(topics: &[&str]) -> Bytes {
    let subscription = ConsumerProtocolSubscription {
        topics: topics.iter().map(|topic| (*topic).to_owned()).collect(),
        ..ConsumerProtocolSubscription::default()
    };
    let mut encoder = Encoder::new();
    encoder.put(&3_i16.to_be_bytes());
    subscription.encode(&mut encoder, 3).expect("subscription should encode");
    encoder.into_bytes()
}

/// Builds a SyncGroup request that assigns `generation:member` to each of `assigned`.
pub(crate) fn sync(member: &str, generation_id: i32, assigned: &[String]) -> SyncGroupRequest {
    SyncGroupRequest {
        group_id: GROUP.into(),
        generation_id,
        member_id: member.into(),
        assignments: assigned
            .iter()
            .map(|member| SyncGroupRequestAssignment {
                member_id: member.clone(),
                assignment: Bytes::from(format!("{generation_id}:{member}")),
            })
            .collect(),
        ..SyncGroupRequest::default()
    }
}

pub(crate) fn commit(member: &str, generation: i32, offset: i64) -> OffsetCommitRequest {
    OffsetCommitRequest {
        group_id: GROUP.into(),
        generation_id_or_member_epoch: generation,
        member_id: member.into(),
        topics: vec![OffsetCommitRequestTopic {
            name: "t".into(),
            partitions: vec![OffsetCommitRequestPartition {
                partition_index: 0,
                committed_offset: offset,
                ..OffsetCommitRequestPartition::default()
            }],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    }
}

/// Topics with their partition counts. Topic ids are derived from the names.
#[derive(Debug)]
pub(crate) struct Topics {
    pub(crate) version: i64,
    pub(crate) topics: Vec<(&'static str, i32)>,
    /// The backup that every partition was restored from, if the cluster has backups.
    pub(crate) restored: Option<(Uuid, i64)>,
}

pub(crate) fn id(name: &str) -> Uuid {
    let mut id = [0; 16];
    id[..name.len()].copy_from_slice(name.as_bytes());
    Uuid(id)
}

impl Topics {
    fn find(&self, predicate: impl Fn(&str) -> bool) -> Option<Topic> {
        let (name, partitions) = self.topics.iter().find(|(name, _)| predicate(name))?;
        Some(Topic { id: id(name), name: Arc::from(*name), partitions: *partitions })
    }
}

impl Cluster for Topics {
    fn topic_by_name(&self, name: &str) -> Option<Topic> {
        self.find(|candidate| candidate == name)
    }

    fn topic(&self, topic: Uuid) -> Option<Topic> {
        self.find(|candidate| id(candidate) == topic)
    }

    fn link_of(&self, topic: Uuid) -> Option<&str> {
        (self.version == LINKED_VERSION && topic == id("t")).then_some(LINK)
    }

    fn has_backups(&self) -> bool {
        self.restored.is_some()
    }

    fn restored_from(&self, _: Uuid, _: i32) -> Option<(Uuid, i64)> {
        self.restored
    }

    fn topics_version(&self) -> i64 {
        self.version
    }

    fn group_config(&self, group: &str, name: &str) -> Option<i32> {
        (group == "custom" && name == "consumer.session.timeout.ms").then_some(60_000)
    }

    fn group_config_text(&self, group: &str, name: &str) -> Option<&str> {
        match (group, name) {
            ("custom", "streams.acceptable.recovery.lag") => Some("5000000000"),
            ("custom", "streams.rack.aware.assignment.tags") => Some("zone, cluster"),
            _ => None,
        }
    }
}

pub(crate) fn set_topics(fixture: &mut Fixture, version: i64, topics: &[(&'static str, i32)]) {
    fixture.coordinator.set_cluster(Arc::new(Topics {
        version,
        topics: topics.to_vec(),
        restored: None,
    }));
}
