//! A member of a consumer group (KIP-848) or streams group (KIP-1071).

mod membership;
mod protocol;
mod stale_requests;

pub use membership::Membership;
pub use protocol::Protocol;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use barnabas_wire::ErrorCode;
use tokio::sync::watch;
use tokio::time::Instant;

use super::offsets::{CONSUMER_VERSION, CommitIdentity, commit, committed};
use super::{NoResponse, Router};
use crate::history::{History, Partition};
use protocol::{Heartbeat, HeartbeatResult};

const CONSUMER_HEARTBEAT: i16 = 1;
const STREAMS_HEARTBEAT: i16 = 0;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The epoch of a member that leaves.
const LEAVE_EPOCH: i32 = -1;
/// How long a successful heartbeat guarantees exclusive ownership. Much shorter than the session
/// timeout, because the response may come from a deposed coordinator whose successor has not seen
/// the member.
const OWNERSHIP_LEASE: Duration = Duration::from_secs(2);
/// Time allowed for the assignment to converge after the faults end.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(120);

/// State shared by the members of a group.
#[derive(Clone, Debug)]
pub struct Subscription {
    /// The group id that the members join with.
    pub group: String,
    /// The group protocol.
    pub protocol: Protocol,
    /// All partitions of the subscribed topic.
    pub partitions: Vec<Partition>,
    /// How many members there are.
    pub members: usize,
    /// Members that have not reached a balanced assignment since the faults ended.
    pub unconverged: Arc<AtomicUsize>,
}

/// Joins, commits increasing offsets, releases revoked partitions, leaves or crashes, and rejoins.
#[derive(Debug)]
pub struct Subscriber {
    /// The client's connections.
    pub router: Router,
    /// The history that records the results.
    pub history: Arc<History>,
    /// The group and its subscribed partitions.
    pub subscription: Subscription,
    /// Mean pause between two heartbeats, in milliseconds.
    pub pause_ms: u64,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
    /// The member's own state.
    pub membership: Membership,
}

impl Subscriber {
    /// Runs until stopped and the assignment has converged.
    pub async fn run(mut self) {
        let random = self.router.random();
        let dies_after = random.chance(0.3).then(|| random.within(3..15));
        let mut rounds = 0;
        while !*self.stop.borrow() {
            self.round().await;
            rounds += 1;
            if Some(rounds) == dies_after {
                // Restart as a new member. The old one owns its partitions until its session
                // expires.
                self.membership = Membership::default();
            } else if self.router.random().chance(0.03) {
                self.leave().await;
            }
        }
        self.await_convergence().await;
        self.leave().await;
    }

    async fn round(&mut self) {
        let pause = self.router.random().millis(0..self.pause_ms * 2 + 1);
        tokio::time::sleep(pause).await;
        if !self.send_heartbeat().await {
            return;
        }
        for number in self.membership.partition_ids() {
            if !self.consume(number).await {
                return;
            }
        }
        self.replay_stale().await;
    }

    /// Waits until all partitions are assigned and balanced. Leaving earlier could hide that one
    /// member owned all of them.
    async fn await_convergence(&mut self) {
        let deadline = Instant::now() + CONVERGENCE_TIMEOUT;
        let unconverged = Arc::clone(&self.subscription.unconverged);
        let mut has_converged = false;
        while Instant::now() < deadline {
            self.round().await;
            if !has_converged && self.is_balanced() {
                has_converged = true;
                unconverged.fetch_sub(1, Ordering::Relaxed);
            }
            if unconverged.load(Ordering::Relaxed) == 0 {
                return;
            }
        }
        if !has_converged {
            self.history.unavailable(&format!("a balanced assignment in {}", self.group()));
        }
    }

    fn is_balanced(&self) -> bool {
        let Subscription { partitions, members, .. } = &self.subscription;
        self.membership.is_stable()
            && self.membership.partition_ids().len() >= partitions.len() / members
            && self.history.are_all_owned(self.group(), partitions)
    }

    /// Returns whether the coordinator accepted the heartbeat.
    async fn send_heartbeat(&mut self) -> bool {
        if self.membership.id.is_empty() {
            self.membership.id = format!("{:x}", self.router.random().number());
        }
        if self.router.random().chance(0.5) {
            self.release_revoked();
        }
        let heartbeat = self.membership.heartbeat();
        let since = Instant::now();
        let response = self.send(&heartbeat).await;
        match response.as_ref().map(|response| response.error_code) {
            Ok(ErrorCode::NONE) => {}
            Ok(
                ErrorCode::FENCED_MEMBER_EPOCH
                | ErrorCode::UNKNOWN_MEMBER_ID
                | ErrorCode::GROUP_ID_NOT_FOUND,
            ) => {
                self.abandon();
                return false;
            }
            _ => {
                self.router.invalidate_coordinator(&self.subscription.group);
                self.membership.is_full = true;
                return false;
            }
        }
        if let Ok(response) = response {
            self.membership.apply(response);
        }
        for number in self.membership.partition_ids() {
            let (partition, member) = (self.partition(number), &self.membership.id);
            self.history.record_ownership(
                self.group(),
                &partition,
                member,
                since + OWNERSHIP_LEASE,
            );
        }
        true
    }

    /// Commits the next offset of a partition. Returns whether the member can continue.
    async fn consume(&mut self, number: i32) -> bool {
        let (group, partition) = (self.group().to_owned(), self.partition(number));
        let Some(next) = self.membership.next(number) else {
            let result = committed(&mut self.router, &group, &partition).await;
            let Ok(Ok(offset)) = result else {
                self.router.invalidate_coordinator(&group);
                return false;
            };
            self.history.fetched_commit(&group, &partition, offset);
            self.membership.set_position(number, offset.max(0) + 1);
            return true;
        };
        let identity = self.committing(self.membership.epoch);
        self.history.committing(&group, &partition, next);
        match commit(&mut self.router, &group, &identity, &partition, next).await {
            Ok(ErrorCode::NONE) => {
                self.history.committed(&group, &partition, next);
                self.membership.set_position(number, next + 1);
                true
            }
            Ok(_) => {
                self.router.invalidate_coordinator(&group);
                false
            }
            Err(NoResponse) => {
                // The request may still arrive. After a later one of the same epoch, it would set
                // the offset back, as with Apache Kafka.
                self.router.invalidate_coordinator(&group);
                self.leave().await;
                false
            }
        }
    }

    fn committing(&self, epoch: i32) -> CommitIdentity {
        let member = self.membership.id.clone();
        CommitIdentity { member, generation: epoch, version: CONSUMER_VERSION }
    }

    /// Releases the revoked partitions. The next heartbeat reports that.
    fn release_revoked(&mut self) {
        for number in self.membership.release_revoked() {
            let (partition, member) = (self.partition(number), &self.membership.id);
            self.history.record_release(self.group(), &partition, member);
        }
    }

    /// Releases all partitions and resets the membership.
    fn abandon(&mut self) {
        for number in self.membership.partition_ids() {
            let (partition, member) = (self.partition(number), &self.membership.id);
            self.history.record_release(self.group(), &partition, member);
        }
        self.membership = Membership::default();
    }

    async fn leave(&mut self) {
        let member = self.membership.id.clone();
        self.abandon();
        if !member.is_empty() {
            let _ =
                self.send(&Heartbeat { member, epoch: LEAVE_EPOCH, ..Heartbeat::default() }).await;
        }
    }

    fn group(&self) -> &str {
        &self.subscription.group
    }

    fn partition(&self, number: i32) -> Partition {
        Partition::new(&self.subscription.partitions[0].topic, number)
    }

    async fn send(&mut self, heartbeat: &Heartbeat) -> Result<HeartbeatResult, NoResponse> {
        let Subscription { group, protocol, partitions, .. } = &self.subscription;
        let topic = &partitions[0].topic;
        let coordinator = self.router.coordinator(group).await?;
        Ok(match protocol {
            Protocol::Consumer => {
                let request = heartbeat.to_consumer_request(group, topic);
                coordinator.call(CONSUMER_HEARTBEAT, &request, REQUEST_TIMEOUT).await?.into()
            }
            Protocol::Streams => {
                let request = heartbeat.to_streams_request(group, topic);
                coordinator.call(STREAMS_HEARTBEAT, &request, REQUEST_TIMEOUT).await?.into()
            }
        })
    }
}
