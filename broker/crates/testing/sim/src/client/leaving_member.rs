//! Members of a consumer group that disconnect without waiting for their last responses, as Java's
//! consumer does in `close` with a timeout of zero.

use std::sync::Arc;
use std::time::Duration;

use barnabas_wire::api::consumer_group_describe::ConsumerGroupDescribeRequest;
use barnabas_wire::api::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use barnabas_wire::{ErrorCode, encode_request};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::offsets::{CONSUMER_VERSION, CommitIdentity, commit_request};
use super::{NoResponse, Router};
use crate::history::{History, Partition};

const GROUP: &str = "leavers";
const HEARTBEAT_VERSION: i16 = 1;
const DESCRIBE_VERSION: i16 = 0;
const LEAVE_EPOCH: i32 = -1;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(200);
/// Deadline for removing a member that left. Much shorter than the session timeout.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(3);
/// Members whose departure is checked.
const CHECKED: usize = 3;

/// Repeatedly joins as a new member, commits, leaves and disconnects.
#[derive(Debug)]
pub struct LeavingMember {
    /// The client's connections.
    pub router: Router,
    /// Where the results are recorded.
    pub history: Arc<History>,
    /// The partition whose offset the members commit.
    pub partition: Partition,
}

impl LeavingMember {
    /// Runs until stopped. Nothing is checked, because a fault may lose the last requests.
    pub async fn run(mut self, stop: watch::Receiver<bool>) {
        while !*stop.borrow() {
            let pause = self.router.random().millis(200..2_000);
            tokio::time::sleep(pause).await;
            let _ = self.join_and_leave().await;
        }
    }

    /// Checks in a cluster without faults that members are gone soon after they have left.
    pub async fn check(mut self, limit: Duration) {
        let mut stayed = Vec::new();
        let rounds = async {
            while stayed.len() < CHECKED {
                match self.remains_after_leave().await {
                    Ok(remains_after_leave) => stayed.push(remains_after_leave),
                    Err(NoResponse) => tokio::time::sleep(BACKOFF).await,
                }
            }
        };
        match timeout(limit, Box::pin(rounds)).await {
            Ok(()) => self.history.members_left(&stayed),
            Err(_) => self.history.unavailable(&format!("the group {GROUP}")),
        }
    }

    async fn remains_after_leave(&mut self) -> Result<bool, NoResponse> {
        let member = self.join_and_leave().await?;
        let deadline = Instant::now() + LEAVE_TIMEOUT;
        let request = ConsumerGroupDescribeRequest {
            group_ids: vec![GROUP.to_owned()],
            include_authorized_operations: false,
        };
        while Instant::now() < deadline {
            tokio::time::sleep(BACKOFF).await;
            let coordinator = self.router.coordinator(GROUP).await?;
            let response = coordinator.call(DESCRIBE_VERSION, &request, REQUEST_TIMEOUT).await?;
            let group = response.groups.first().filter(|it| it.error_code == ErrorCode::NONE);
            if group.ok_or(NoResponse)?.members.iter().all(|it| it.member_id != member) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the id that the member had.
    async fn join_and_leave(&mut self) -> Result<String, NoResponse> {
        let member = format!("leaver{:x}", self.router.random().number());
        let heartbeat = |member_epoch| ConsumerGroupHeartbeatRequest {
            group_id: GROUP.to_owned(),
            member_id: member.clone(),
            member_epoch,
            ..ConsumerGroupHeartbeatRequest::default()
        };
        let join = ConsumerGroupHeartbeatRequest {
            rebalance_timeout_ms: 30_000,
            subscribed_topic_names: Some(vec![self.partition.topic.to_string()]),
            topic_partitions: Some(Vec::new()),
            ..heartbeat(0)
        };
        self.router.invalidate_coordinator(GROUP);
        let coordinator = self.router.coordinator(GROUP).await?;
        let joined = coordinator.call(HEARTBEAT_VERSION, &join, REQUEST_TIMEOUT).await?;
        if joined.error_code != ErrorCode::NONE {
            return Err(NoResponse);
        }
        let generation = joined.member_epoch;
        let identity =
            CommitIdentity { member: member.clone(), generation, version: CONSUMER_VERSION };
        let commit = commit_request(GROUP, &identity, &self.partition, i64::from(generation));
        let commit =
            encode_request(identity.version, 0, Some("sim"), &commit).map_err(|_| NoResponse)?;
        let leave = heartbeat(LEAVE_EPOCH);
        let leave =
            encode_request(HEARTBEAT_VERSION, 0, Some("sim"), &leave).map_err(|_| NoResponse)?;
        coordinator.send_and_close(&[&commit.bytes[..], &leave.bytes[..]].concat()).await?;
        Ok(member)
    }
}
