//! Consumer group membership (KIP-848) and committed offsets.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use barnabas_runtime::machine;
use barnabas_wire::api::consumer_group_heartbeat::TopicPartitions;
use barnabas_wire::api::metadata::MetadataRequestTopic;
use barnabas_wire::api::offset_commit::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use barnabas_wire::api::offset_fetch::OffsetFetchRequestTopic;
use barnabas_wire::api::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, MetadataRequest,
    OffsetCommitRequest, OffsetFetchRequest,
};
use barnabas_wire::{ApiKey, ErrorCode, Request, Uuid, VersionRange};
use tokio::time::{Instant, sleep};

use super::error::{Rejection, Result};
use super::retry::{RETRY_BACKOFF, RETRY_TIMEOUT};
use super::{Client, Partition, metadata_request};
use crate::PeerAddress;

/// The member epochs that join and leave a group.
pub(super) const JOIN: i32 = 0;
const LEAVE: i32 = -1;
/// The time that a member may take to give up revoked partitions.
pub(super) const REBALANCE_TIMEOUT_MS: i32 = 300_000;
/// Well below the session timeout, so that a member can find a new coordinator in time.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// JoinGroup and SyncGroup wait for the other members, for up to the rebalance timeout.
const JOIN_TIMEOUT: Duration = Duration::from_secs(310);

/// The topics that a member consumes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subscription {
    /// Topic names.
    Topics(Vec<String>),
    /// An RE2 expression, which the coordinator matches against whole topic names.
    Pattern(String),
}

/// A partition with its topic ID, which distinguishes a re-created topic from its predecessor.
pub type AssignedPartition = (Uuid, Partition);

/// A group's position in a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommittedOffset {
    /// The offset of the next record to consume.
    pub offset: i64,
    /// Text that the consumer stores with the offset.
    pub metadata: String,
}

/// One consumer's connection to its group. It joins with the first heartbeat; until then it commits
/// like a consumer with manually assigned partitions. All methods are safe to cancel.
#[derive(Debug)]
pub struct GroupMember {
    pub(super) group: String,
    pub(super) member_id: String,
    /// The member epoch, or the generation of a classic group.
    pub(super) epoch: i32,
    coordinator: Option<PeerAddress>,
    heartbeat_interval: Duration,
    assignment: Vec<TopicPartitions>,
}

impl GroupMember {
    /// Creates a member with a random ID.
    #[must_use]
    pub fn new(group: String) -> Self {
        Self {
            group,
            member_id: Uuid(machine::random()).to_string(),
            epoch: JOIN,
            coordinator: None,
            heartbeat_interval: Duration::from_secs(1),
            assignment: Vec::new(),
        }
    }

    /// False before the first heartbeat, and after the member left or was fenced.
    #[must_use]
    pub fn has_joined(&self) -> bool {
        self.epoch != JOIN
    }

    /// The interval that the coordinator requested.
    #[must_use]
    pub fn heartbeat_interval(&self) -> Duration {
        self.heartbeat_interval
    }

    /// Reports the `owned` partitions and returns those that the member should own. A revoked
    /// partition moves to another member once a heartbeat omits it. A fenced member has lost all
    /// its partitions, and joins again with the next heartbeat.
    pub async fn heartbeat(
        &mut self,
        client: &Client,
        subscription: &Subscription,
        owned: &BTreeSet<AssignedPartition>,
    ) -> Result<BTreeSet<AssignedPartition>> {
        let (names, regex) = match subscription {
            Subscription::Topics(names) => (names.clone(), String::new()),
            Subscription::Pattern(regex) => (Vec::new(), regex.clone()),
        };
        let owned = owned.iter().filter(|_| self.has_joined());
        let owned =
            by_topic(owned.map(|(id, (_, index))| (*id, *index)), |topic_id, partitions| {
                TopicPartitions { topic_id, partitions }
            });
        // The response to a complete request has the assignment, so a lost response is harmless.
        let request = ConsumerGroupHeartbeatRequest {
            rebalance_timeout_ms: REBALANCE_TIMEOUT_MS,
            subscribed_topic_names: Some(names),
            subscribed_topic_regex: Some(regex),
            topic_partitions: Some(owned),
            ..self.heartbeat_request(self.epoch)
        };
        let Some(response) = self.send_heartbeat(client, request).await? else {
            (self.epoch, self.assignment) = (JOIN, Vec::new());
            return Ok(BTreeSet::new());
        };
        self.epoch = response.member_epoch;
        let interval_ms = response.heartbeat_interval_ms.unsigned_abs();
        self.heartbeat_interval = Duration::from_millis(interval_ms.into());
        if let Some(assignment) = response.assignment {
            self.assignment = assignment.topic_partitions;
        }
        self.named_assignment(client).await
    }

    /// Leaves the group. If this fails, the coordinator removes the member at its session timeout.
    pub async fn leave(&mut self, client: &Client) -> Result<()> {
        (self.epoch, self.assignment) = (JOIN, Vec::new());
        self.send_heartbeat(client, self.heartbeat_request(LEAVE)).await.map(drop)
    }

    /// Commits offsets. After `STALE_MEMBER_EPOCH`, send a heartbeat and commit again.
    pub async fn commit(
        &mut self,
        client: &Client,
        offsets: &BTreeMap<Partition, CommittedOffset>,
    ) -> Result<()> {
        let partitions = offsets.iter().map(|((topic, index), committed)| {
            let partition = OffsetCommitRequestPartition {
                partition_index: *index,
                committed_offset: committed.offset,
                committed_leader_epoch: -1,
                committed_metadata: Some(committed.metadata.clone()),
            };
            (topic.clone(), partition)
        });
        let topics = by_topic(partitions, |name, partitions| OffsetCommitRequestTopic {
            name,
            topic_id: Uuid::ZERO,
            partitions,
        });
        let mut request =
            OffsetCommitRequest { group_id: self.group.clone(), topics, ..Default::default() };
        if self.has_joined() {
            request.member_id.clone_from(&self.member_id);
            request.generation_id_or_member_epoch = self.epoch;
        }
        // Only version 9 has both member epochs and topic names. Classic members also use 8.
        self.call(client, 8..=9, request, |_, response| {
            for topic in response.topics {
                for partition in topic.partitions {
                    let resource = format!("{}-{}", topic.name, partition.partition_index);
                    Rejection::check(resource, partition.error_code, None)?;
                }
            }
            Ok(())
        })
        .await
    }

    /// Fetches the group's committed offsets. Partitions without one are omitted.
    pub async fn committed(
        &mut self,
        client: &Client,
        partitions: &[Partition],
    ) -> Result<BTreeMap<Partition, CommittedOffset>> {
        let topics = by_topic(partitions.iter().cloned(), |name, partition_indexes| {
            OffsetFetchRequestTopic { name, partition_indexes }
        });
        let request = OffsetFetchRequest {
            group_id: self.group.clone(),
            topics: Some(topics),
            groups: Vec::new(),
            require_stable: true,
        };
        // The last version for a single group.
        self.call(client, 7..=7, request, |group, response| {
            Rejection::check(group, response.error_code, None)?;
            let mut offsets = BTreeMap::new();
            for topic in response.topics {
                for partition in topic.partitions {
                    Rejection::check(&topic.name, partition.error_code, None)?;
                    let (index, offset) = (partition.partition_index, partition.committed_offset);
                    let metadata = partition.metadata.unwrap_or_default();
                    if offset >= 0 {
                        let committed = CommittedOffset { offset, metadata };
                        offsets.insert((topic.name.clone(), index), committed);
                    }
                }
            }
            Ok(offsets)
        })
        .await
    }

    fn heartbeat_request(&self, member_epoch: i32) -> ConsumerGroupHeartbeatRequest {
        let (group_id, member_id) = (self.group.clone(), self.member_id.clone());
        ConsumerGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() }
    }

    /// Returns `None` if the group no longer has this member.
    async fn send_heartbeat(
        &mut self,
        client: &Client,
        request: ConsumerGroupHeartbeatRequest,
    ) -> Result<Option<ConsumerGroupHeartbeatResponse>> {
        let is_joining = request.member_epoch == JOIN;
        self.call(client, 1..=1, request, |group, mut response| match response.error_code {
            ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::FENCED_MEMBER_EPOCH => Ok(None),
            ErrorCode::GROUP_ID_NOT_FOUND if !is_joining => Ok(None),
            code => {
                Rejection::check(group, code, response.error_message.take())?;
                Ok(Some(response))
            }
        })
        .await
    }

    /// Omits topics that the bootstrap broker does not know, because they are deleted or very new.
    async fn named_assignment(&self, client: &Client) -> Result<BTreeSet<AssignedPartition>> {
        let ids = self.assignment.iter();
        let topics = ids.map(|it| MetadataRequestTopic { topic_id: it.topic_id, name: None });
        let request = MetadataRequest { topics: Some(topics.collect()), ..metadata_request(None) };
        let topics = client.admin(request).await?.topics.into_iter();
        let topics = topics.filter(|topic| topic.error_code.is_none());
        let names: BTreeMap<_, _> = topics.filter_map(|it| Some((it.topic_id, it.name?))).collect();
        let mut assigned = BTreeSet::new();
        for TopicPartitions { topic_id, partitions } in &self.assignment {
            if let Some(name) = names.get(topic_id) {
                assigned.extend(partitions.iter().map(|index| (*topic_id, (name.clone(), *index))));
            }
        }
        Ok(assigned)
    }

    /// Sends an idempotent request to the coordinator, and follows the coordinator if it moves.
    pub(super) async fn call<R: Request + Clone + Send + 'static, T>(
        &mut self,
        client: &Client,
        versions: RangeInclusive<i16>,
        request: R,
        read: impl Fn(&str, R::Response) -> Result<T>,
    ) -> Result<T> {
        let versions = VersionRange { min: *versions.start(), max: *versions.end() };
        let is_join = matches!(R::KEY, ApiKey::JoinGroup | ApiKey::SyncGroup);
        let timeout = if is_join { JOIN_TIMEOUT } else { REQUEST_TIMEOUT };
        let deadline = Instant::now() + RETRY_TIMEOUT;
        loop {
            let to = match self.coordinator.take() {
                Some(coordinator) => coordinator,
                None => Box::pin(client.coordinator(&self.group)).await?,
            };
            let sent = client.send_with_timeout(&to, versions, request.clone(), timeout);
            match sent.await.and_then(|response| read(&self.group, response)) {
                Err(error) if error.is_retriable() && Instant::now() < deadline => {}
                result => {
                    self.coordinator = Some(to);
                    return result;
                }
            }
            sleep(RETRY_BACKOFF).await;
        }
    }
}

/// Groups per-partition items into the per-topic entries of a request.
fn by_topic<K: Ord, P, T>(
    partitions: impl Iterator<Item = (K, P)>,
    entry: impl Fn(K, Vec<P>) -> T,
) -> Vec<T> {
    let mut topics: BTreeMap<K, Vec<P>> = BTreeMap::new();
    for (topic, partition) in partitions {
        topics.entry(topic).or_default().push(partition);
    }
    topics.into_iter().map(|(topic, partitions)| entry(topic, partitions)).collect()
}
