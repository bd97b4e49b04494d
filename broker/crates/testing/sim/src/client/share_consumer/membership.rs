//! Membership state and heartbeats of a share consumer.

use std::time::Duration;

use barnabas_wire::api::share_group_heartbeat::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};
use barnabas_wire::{ErrorCode, Uuid};
use tokio::time::Instant;

use super::ShareGroup;
use crate::client::{NoResponse, Router};
use crate::random::Random;

const VERSION: i16 = 1;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Time between two heartbeats of a member that has partitions.
const INTERVAL: Duration = Duration::from_secs(1);
/// The epochs of a member that joins and of one that leaves.
const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;

#[derive(Debug)]
pub(super) struct Membership {
    pub(super) id: u64,
    epoch: i32,
    /// Whether the next heartbeat must include all fields, because one may have been lost.
    is_full: bool,
    next_heartbeat: Instant,
    pub(super) topic_id: Uuid,
    /// Assigned partitions, which other members may share.
    pub(super) partition_ids: Vec<i32>,
}

impl Membership {
    /// A member that has not joined yet.
    pub(super) fn new(random: &Random) -> Self {
        Self {
            id: random.number(),
            epoch: JOIN_EPOCH,
            is_full: true,
            next_heartbeat: Instant::now(),
            topic_id: Uuid::ZERO,
            partition_ids: Vec::new(),
        }
    }

    /// The member id.
    pub(super) fn name(&self) -> String {
        format!("{:x}", self.id)
    }

    /// Sends a heartbeat if it is time.
    pub(super) async fn send_heartbeat(&mut self, router: &mut Router, group: &ShareGroup) {
        if !self.partition_ids.is_empty() && Instant::now() < self.next_heartbeat {
            return;
        }
        self.next_heartbeat = Instant::now() + INTERVAL;
        match self.send(router, group, self.epoch).await {
            Ok(response) if response.error_code == ErrorCode::NONE => self.apply(response),
            Ok(response) if must_rejoin(response.error_code) => {
                self.epoch = JOIN_EPOCH;
                self.partition_ids.clear();
            }
            _ => {
                router.invalidate_coordinator(&group.name);
                self.is_full = true;
            }
        }
    }

    /// Notifies the coordinator that the member leaves.
    pub(super) async fn leave(&mut self, router: &mut Router, group: &ShareGroup) {
        let _ = self.send(router, group, LEAVE_EPOCH).await;
    }

    async fn send(
        &self,
        router: &mut Router,
        group: &ShareGroup,
        member_epoch: i32,
    ) -> Result<ShareGroupHeartbeatResponse, NoResponse> {
        let is_full = member_epoch == JOIN_EPOCH || (self.is_full && member_epoch != LEAVE_EPOCH);
        let request = ShareGroupHeartbeatRequest {
            group_id: group.name.clone(),
            member_id: self.name(),
            member_epoch,
            subscribed_topic_names: is_full.then(|| vec![group.topic().to_owned()]),
            ..ShareGroupHeartbeatRequest::default()
        };
        router.coordinator(&group.name).await?.call(VERSION, &request, REQUEST_TIMEOUT).await
    }

    fn apply(&mut self, response: ShareGroupHeartbeatResponse) {
        (self.epoch, self.is_full) = (response.member_epoch, false);
        let Some(assignment) = response.assignment else { return };
        self.partition_ids.clear();
        for topic in assignment.topic_partitions {
            self.topic_id = topic.topic_id;
            self.partition_ids.extend(topic.partitions);
        }
    }
}

/// Whether the member has to join again.
fn must_rejoin(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::FENCED_MEMBER_EPOCH
            | ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::GROUP_ID_NOT_FOUND
    )
}
