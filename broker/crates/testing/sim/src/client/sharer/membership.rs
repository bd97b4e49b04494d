//! What a member of a share group knows of itself, and its heartbeats.

use std::time::Duration;

use barnabas_wire::api::share_group_heartbeat::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};
use barnabas_wire::{ErrorCode, Uuid};
use tokio::time::Instant;

use super::ShareGroup;
use crate::client::{Lost, Router};
use crate::random::Random;

const VERSION: i16 = 1;
const REQUEST: Duration = Duration::from_secs(10);
/// Time between two heartbeats of a member that has partitions.
const INTERVAL: Duration = Duration::from_secs(1);
/// The epochs of a member that joins and of one that leaves.
const JOINS: i32 = 0;
const LEAVES: i32 = -1;

#[derive(Debug)]
pub(super) struct Membership {
    pub(super) id: u64,
    epoch: i32,
    /// Whether the coordinator may have missed something.
    says_all: bool,
    next_beat: Instant,
    pub(super) topic_id: Uuid,
    /// The partitions that it is to consume. Others may have them, too.
    pub(super) numbers: Vec<i32>,
}

impl Membership {
    /// A member that has not joined yet.
    pub(super) fn new(random: &Random) -> Self {
        Self {
            id: random.number(),
            epoch: JOINS,
            says_all: true,
            next_beat: Instant::now(),
            topic_id: Uuid::ZERO,
            numbers: Vec::new(),
        }
    }

    /// Its name in requests.
    pub(super) fn name(&self) -> String {
        format!("{:x}", self.id)
    }

    /// Sends a heartbeat if it is time.
    pub(super) async fn beat(&mut self, router: &mut Router, group: &ShareGroup) {
        if !self.numbers.is_empty() && Instant::now() < self.next_beat {
            return;
        }
        self.next_beat = Instant::now() + INTERVAL;
        match self.send(router, group, self.epoch).await {
            Ok(answer) if answer.error_code == ErrorCode::NONE => self.take(answer),
            Ok(answer) if is_forgotten(answer.error_code) => {
                self.epoch = JOINS;
                self.numbers.clear();
            }
            _ => {
                router.forget_coordinator(&group.name);
                self.says_all = true;
            }
        }
    }

    /// Notifies the coordinator that the member leaves.
    pub(super) async fn leave(&mut self, router: &mut Router, group: &ShareGroup) {
        let _ = self.send(router, group, LEAVES).await;
    }

    async fn send(
        &self,
        router: &mut Router,
        group: &ShareGroup,
        member_epoch: i32,
    ) -> Result<ShareGroupHeartbeatResponse, Lost> {
        let says_all = member_epoch == JOINS || (self.says_all && member_epoch != LEAVES);
        let request = ShareGroupHeartbeatRequest {
            group_id: group.name.clone(),
            member_id: self.name(),
            member_epoch,
            subscribed_topic_names: says_all.then(|| vec![group.topic().to_owned()]),
            ..ShareGroupHeartbeatRequest::default()
        };
        router.coordinator(&group.name).await?.call(VERSION, &request, REQUEST).await
    }

    fn take(&mut self, answer: ShareGroupHeartbeatResponse) {
        (self.epoch, self.says_all) = (answer.member_epoch, false);
        let Some(assignment) = answer.assignment else { return };
        self.numbers.clear();
        for topic in assignment.topic_partitions {
            self.topic_id = topic.topic_id;
            self.numbers.extend(topic.partitions);
        }
    }
}

/// Whether the member has to join again.
fn is_forgotten(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::FENCED_MEMBER_EPOCH
            | ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::GROUP_ID_NOT_FOUND
    )
}
