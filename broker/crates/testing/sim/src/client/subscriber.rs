//! A member of a group whose partitions the coordinator assigns: of a consumer group (KIP-848) or a
//! streams group (KIP-1071).

mod membership;
mod past;
mod protocol;

pub use membership::Membership;
pub use protocol::Protocol;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use barnabas_wire::ErrorCode;
use tokio::sync::watch;
use tokio::time::Instant;

use super::offsets::{CONSUMER_VERSION, Committing, commit, committed};
use super::{Lost, Router};
use crate::history::{History, Partition};
use protocol::{Answer, Heartbeat};

const CONSUMER_HEARTBEAT: i16 = 1;
const STREAMS_HEARTBEAT: i16 = 0;
const REQUEST: Duration = Duration::from_secs(10);
/// The epoch of a member that leaves.
const LEAVES: i32 = -1;
/// How long after a heartbeat that was answered nobody else may get the member's partitions. That
/// is much shorter than a session: a coordinator that was replaced and does not know it yet may
/// have answered, and its successor has not heard of the member.
const CERTAIN: Duration = Duration::from_secs(2);
/// How long members may take to share the partitions when everything works.
const PATIENCE: Duration = Duration::from_secs(120);

/// A group, as all its members know it.
#[derive(Clone, Debug)]
pub struct Subscription {
    /// The group id that the members join with.
    pub group: String,
    /// How its members talk to the coordinator.
    pub protocol: Protocol,
    /// What the members share: all partitions of one topic.
    pub partitions: Vec<Partition>,
    /// How many members there are.
    pub members: usize,
    /// Those that have not got their share since all faults ended.
    pub unsettled: Arc<AtomicUsize>,
}

/// Joins, commits ever higher offsets for what it is given, gives it up when it is revoked, leaves
/// or dies, and joins again.
#[derive(Debug)]
pub struct Subscriber {
    /// The way to the brokers.
    pub router: Router,
    /// Where it writes down the answers.
    pub history: Arc<History>,
    /// The group that it joins, and the partitions that the members share.
    pub subscription: Subscription,
    /// Mean pause between two heartbeats, ms.
    pub pause_ms: u64,
    /// Says when to stop.
    pub stop: watch::Receiver<bool>,
    /// What it knows of itself.
    pub membership: Membership,
}

impl Subscriber {
    /// Runs until it is stopped and all members have their share.
    pub async fn run(mut self) {
        let random = self.router.random();
        let dies_after = random.chance(0.3).then(|| random.within(3..15));
        let mut rounds = 0;
        while !*self.stop.borrow() {
            self.round().await;
            rounds += 1;
            if Some(rounds) == dies_after {
                // Another one comes. The coordinator keeps the partitions until the session ends.
                self.membership = Membership::default();
            } else if self.router.random().chance(0.03) {
                self.leave().await;
            }
        }
        self.settle().await;
        self.leave().await;
    }

    async fn round(&mut self) {
        let pause = self.router.random().millis(0..self.pause_ms * 2 + 1);
        tokio::time::sleep(pause).await;
        if !self.beat().await {
            return;
        }
        for number in self.membership.numbers() {
            if !self.consume(number).await {
                return;
            }
        }
        self.repeat_past().await;
    }

    /// Waits until every partition has a member and every member its share. A member that leaves
    /// earlier would hide that it was the only one with partitions.
    async fn settle(&mut self) {
        let deadline = Instant::now() + PATIENCE;
        let unsettled = Arc::clone(&self.subscription.unsettled);
        let mut is_settled = false;
        while Instant::now() < deadline {
            self.round().await;
            if !is_settled && self.has_share() {
                is_settled = true;
                unsettled.fetch_sub(1, Ordering::Relaxed);
            }
            if unsettled.load(Ordering::Relaxed) == 0 {
                return;
            }
        }
        if !is_settled {
            self.history.unavailable(&format!("a share for a member of {}", self.group()));
        }
    }

    fn has_share(&self) -> bool {
        let Subscription { partitions, members, .. } = &self.subscription;
        self.membership.is_stable()
            && self.membership.numbers().len() >= partitions.len() / members
            && self.history.are_held(self.group(), partitions)
    }

    /// Returns whether the coordinator knows the member as it is.
    async fn beat(&mut self) -> bool {
        if self.membership.id.is_empty() {
            self.membership.id = format!("{:x}", self.router.random().number());
        }
        if self.router.random().chance(0.5) {
            self.give_up_revoked();
        }
        let heartbeat = self.membership.heartbeat();
        let since = Instant::now();
        let answer = self.ask(&heartbeat).await;
        match answer.as_ref().map(|answer| answer.error_code) {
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
                self.router.forget_coordinator(&self.subscription.group);
                self.membership.says_all = true;
                return false;
            }
        }
        if let Ok(answer) = answer {
            self.membership.take(answer);
        }
        for number in self.membership.numbers() {
            let (partition, member) = (self.partition(number), &self.membership.id);
            self.history.holds(self.group(), &partition, member, since + CERTAIN);
        }
        true
    }

    /// Commits the next offset of a partition. Returns whether the member may go on.
    async fn consume(&mut self, number: i32) -> bool {
        let (group, partition) = (self.group().to_owned(), self.partition(number));
        let Some(next) = self.membership.next(number) else {
            let found = committed(&mut self.router, &group, &partition).await;
            let Ok(Ok(offset)) = found else {
                self.router.forget_coordinator(&group);
                return false;
            };
            self.history.fetched_commit(&group, &partition, offset);
            self.membership.go_on(number, offset.max(0) + 1);
            return true;
        };
        let by = self.committing(self.membership.epoch);
        self.history.committing(&group, &partition, next);
        match commit(&mut self.router, &group, &by, &partition, next).await {
            Ok(ErrorCode::NONE) => {
                self.history.committed(&group, &partition, next);
                self.membership.go_on(number, next + 1);
                true
            }
            Ok(_) => {
                self.router.forget_coordinator(&group);
                false
            }
            Err(Lost) => {
                // The request may still arrive. After a later one of the same epoch, it would set
                // the offset back, as with Apache Kafka.
                self.router.forget_coordinator(&group);
                self.leave().await;
                false
            }
        }
    }

    fn committing(&self, epoch: i32) -> Committing {
        let member = self.membership.id.clone();
        Committing { member, generation: epoch, version: CONSUMER_VERSION }
    }

    /// Gives up what the coordinator wants back. The next heartbeat says so.
    fn give_up_revoked(&mut self) {
        for number in self.membership.give_up_revoked() {
            let (partition, member) = (self.partition(number), &self.membership.id);
            self.history.gives_up(self.group(), &partition, member);
        }
    }

    /// The coordinator does not know the member any more, which gives up everything.
    fn abandon(&mut self) {
        for number in self.membership.numbers() {
            let (partition, member) = (self.partition(number), &self.membership.id);
            self.history.gives_up(self.group(), &partition, member);
        }
        self.membership = Membership::default();
    }

    async fn leave(&mut self) {
        let member = self.membership.id.clone();
        self.abandon();
        if !member.is_empty() {
            let _ = self.ask(&Heartbeat { member, epoch: LEAVES, ..Heartbeat::default() }).await;
        }
    }

    fn group(&self) -> &str {
        &self.subscription.group
    }

    fn partition(&self, number: i32) -> Partition {
        Partition::new(&self.subscription.partitions[0].topic, number)
    }

    async fn ask(&mut self, heartbeat: &Heartbeat) -> Result<Answer, Lost> {
        let Subscription { group, protocol, partitions, .. } = &self.subscription;
        let topic = &partitions[0].topic;
        let coordinator = self.router.coordinator(group).await?;
        Ok(match protocol {
            Protocol::Consumer => {
                let request = heartbeat.of_consumer(group, topic);
                coordinator.call(CONSUMER_HEARTBEAT, &request, REQUEST).await?.into()
            }
            Protocol::Streams => {
                let request = heartbeat.of_streams(group, topic);
                coordinator.call(STREAMS_HEARTBEAT, &request, REQUEST).await?.into()
            }
        })
    }
}
