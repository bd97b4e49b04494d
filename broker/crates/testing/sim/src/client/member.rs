//! A classic group member that commits offsets for its assigned partitions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_wire::api::heartbeat::HeartbeatRequest;
use barnabas_wire::api::join_group::{
    JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse,
};
use barnabas_wire::api::leave_group::{LeaveGroupRequest, MemberIdentity};
use barnabas_wire::api::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use barnabas_wire::{ErrorCode, Request};
use bytes::Bytes;
use tokio::sync::watch;

use super::offsets::{CLASSIC_VERSION, CommitIdentity, commit, committed};
use super::{NoResponse, Router};
use crate::history::{History, Partition};

const JOIN_VERSION: i16 = 9;
const SYNC_VERSION: i16 = 5;
const HEARTBEAT_VERSION: i16 = 4;
const LEAVE_VERSION: i16 = 5;
const BACKOFF: Duration = Duration::from_millis(100);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const SESSION_MS: i32 = 6_000;
const REBALANCE_MS: i32 = 4_000;
const PROTOCOL: &str = "share-alike";

/// Joins, commits increasing offsets, leaves or crashes, and rejoins.
#[derive(Debug)]
pub struct Member {
    /// The client's connections.
    pub router: Router,
    /// The history that records the results.
    pub history: Arc<History>,
    /// The group id.
    pub group: String,
    /// The partitions that the group shares: all of one topic.
    pub partitions: Vec<Partition>,
    /// Mean pause between two commits, in milliseconds.
    pub pause_ms: u64,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
    /// Member id assigned by the coordinator.
    pub id: String,
}

struct Generation {
    identity: CommitIdentity,
    /// Next offset of each assigned partition.
    next: BTreeMap<Partition, i64>,
}

impl Member {
    /// Runs until stopped.
    pub async fn run(mut self) {
        while !*self.stop.borrow() {
            let Some(mut current) = self.join().await else {
                tokio::time::sleep(BACKOFF).await;
                continue;
            };
            while !*self.stop.borrow() && self.work(&mut current).await {}
        }
        self.leave().await;
    }

    async fn join(&mut self) -> Option<Generation> {
        let request = JoinGroupRequest {
            group_id: self.group.clone(),
            session_timeout_ms: SESSION_MS,
            rebalance_timeout_ms: REBALANCE_MS,
            member_id: self.id.clone(),
            protocol_type: "consumer".to_owned(),
            protocols: vec![JoinGroupRequestProtocol {
                name: PROTOCOL.to_owned(),
                metadata: Bytes::new(),
            }],
            ..JoinGroupRequest::default()
        };
        let joined = self.send(JOIN_VERSION, &request).await.ok()?;
        match self.handle_error(joined.error_code) {
            ErrorCode::NONE => self.sync(joined).await,
            ErrorCode::MEMBER_ID_REQUIRED => {
                self.id = joined.member_id;
                None
            }
            _ => None,
        }
    }

    async fn sync(&mut self, joined: JoinGroupResponse) -> Option<Generation> {
        self.id.clone_from(&joined.member_id);
        let members: Vec<_> = joined.members.iter().map(|member| &member.member_id).collect();
        let assignment = |(index, member): (usize, &&String)| SyncGroupRequestAssignment {
            member_id: (*member).clone(),
            assignment: self.assignment_for(index, members.len()),
        };
        let request = SyncGroupRequest {
            group_id: self.group.clone(),
            generation_id: joined.generation_id,
            member_id: self.id.clone(),
            protocol_type: joined.protocol_type.clone(),
            protocol_name: joined.protocol_name.clone(),
            assignments: members.iter().enumerate().map(assignment).collect(),
            ..SyncGroupRequest::default()
        };
        let synced = self.send(SYNC_VERSION, &request).await.ok()?;
        if self.handle_error(synced.error_code) != ErrorCode::NONE {
            return None;
        }
        let (member, generation) = (self.id.clone(), joined.generation_id);
        let identity = CommitIdentity { member, generation, version: CLASSIC_VERSION };
        let mut current = Generation { identity, next: BTreeMap::new() };
        for number in &synced.assignment {
            let partition = self.partitions.get(usize::from(*number))?.clone();
            let CommitIdentity { member, generation, .. } = &current.identity;
            self.history.record_assignment(&self.group, *generation, &partition, member);
            let result = committed(&mut self.router, &self.group, &partition).await;
            let Ok(Ok(offset)) = result else {
                self.router.invalidate_coordinator(&self.group);
                return None;
            };
            self.history.fetched_commit(&self.group, &partition, offset);
            current.next.insert(partition, offset.max(0) + 1);
        }
        Some(current)
    }

    /// Indexes of the partitions that a member gets.
    fn assignment_for(&self, index: usize, member_count: usize) -> Bytes {
        let numbers = 0..u8::try_from(self.partitions.len()).unwrap_or(u8::MAX);
        numbers.filter(|number| usize::from(*number) % member_count == index).collect()
    }

    /// Sends one heartbeat and commits. Returns `false` if the member must rejoin.
    async fn work(&mut self, current: &mut Generation) -> bool {
        let pause = self.router.random().millis(0..self.pause_ms * 2 + 1);
        tokio::time::sleep(pause).await;
        let heartbeat = HeartbeatRequest {
            group_id: self.group.clone(),
            generation_id: current.identity.generation,
            member_id: current.identity.member.clone(),
            ..HeartbeatRequest::default()
        };
        let Ok(response) = self.send(HEARTBEAT_VERSION, &heartbeat).await else { return true };
        if !self.keeps_assignment(response.error_code) {
            return false;
        }
        for (partition, next) in &mut current.next {
            self.history.committing(&self.group, partition, *next);
            let code =
                commit(&mut self.router, &self.group, &current.identity, partition, *next).await;
            match code {
                Ok(ErrorCode::NONE) => {
                    self.history.committed(&self.group, partition, *next);
                    *next += 1;
                }
                Ok(code) => return self.keeps_assignment(code),
                Err(NoResponse) => self.router.invalidate_coordinator(&self.group),
            }
        }
        if self.router.random().chance(0.01) {
            self.leave().await;
            return false;
        }
        if self.router.random().chance(0.01) {
            // Simulate a crash and rejoin as a new member.
            self.id.clear();
            return false;
        }
        true
    }

    /// Whether the member keeps its assignment after this error code.
    fn keeps_assignment(&mut self, code: ErrorCode) -> bool {
        let code = self.handle_error(code);
        ![
            ErrorCode::REBALANCE_IN_PROGRESS,
            ErrorCode::ILLEGAL_GENERATION,
            ErrorCode::UNKNOWN_MEMBER_ID,
        ]
        .contains(&code)
    }

    fn handle_error(&mut self, code: ErrorCode) -> ErrorCode {
        match code {
            ErrorCode::UNKNOWN_MEMBER_ID => self.id.clear(),
            ErrorCode::NONE
            | ErrorCode::MEMBER_ID_REQUIRED
            | ErrorCode::REBALANCE_IN_PROGRESS
            | ErrorCode::ILLEGAL_GENERATION => {}
            _ => self.router.invalidate_coordinator(&self.group),
        }
        code
    }

    async fn leave(&mut self) {
        if self.id.is_empty() {
            return;
        }
        let members = vec![MemberIdentity {
            member_id: std::mem::take(&mut self.id),
            ..MemberIdentity::default()
        }];
        let request = LeaveGroupRequest {
            group_id: self.group.clone(),
            members,
            ..LeaveGroupRequest::default()
        };
        let _ = self.send(LEAVE_VERSION, &request).await;
    }

    async fn send<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> Result<R::Response, NoResponse> {
        let connection = self.router.coordinator(&self.group).await?;
        let response = connection.call(version, request, REQUEST_TIMEOUT).await;
        response.inspect_err(|NoResponse| self.router.invalidate_coordinator(&self.group))
    }
}
