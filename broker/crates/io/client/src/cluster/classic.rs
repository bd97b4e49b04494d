//! Membership with the classic group protocol, which Apache Kafka 3 requires.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::api::join_group::{JoinGroupRequestProtocol, JoinGroupResponseMember};
use barnabas_wire::api::sync_group::SyncGroupRequestAssignment;
use barnabas_wire::api::{HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, SyncGroupRequest};
use barnabas_wire::consumer_protocol::assignment::TopicPartition;
use barnabas_wire::consumer_protocol::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use barnabas_wire::{Decoder, Encoder, ErrorCode, Message};
use bytes::Bytes;
use tokio::time::sleep;

use super::error::{ClientError, Rejection, Result};
use super::group::{CommittedOffset, GroupMember, JOIN, REBALANCE_TIMEOUT_MS};
use super::retry::RETRY_BACKOFF;
use super::{Client, Partition};

/// The Java consumer's default.
const SESSION_TIMEOUT_MS: i32 = 45_000;

/// Partition indexes by topic.
type Topics = BTreeMap<String, Vec<i32>>;

/// A consumer that uses the `range` assignor and gives up all partitions in each rebalance.
#[derive(Debug)]
pub struct ClassicMember {
    member: GroupMember,
    /// What this member distributed, if it leads the group.
    distributed: Topics,
}

impl ClassicMember {
    /// Creates a member that has not joined yet.
    #[must_use]
    pub fn new(group: String) -> Self {
        let mut member = GroupMember::new(group);
        member.member_id.clear();
        Self { member, distributed: Topics::new() }
    }

    /// Whether the remedy for this error is to join again.
    #[must_use]
    pub fn must_rejoin(error: &ClientError) -> bool {
        matches!(
            error.code(),
            Some(
                ErrorCode::REBALANCE_IN_PROGRESS
                    | ErrorCode::ILLEGAL_GENERATION
                    | ErrorCode::UNKNOWN_MEMBER_ID
                    | ErrorCode::MEMBER_ID_REQUIRED
            )
        )
    }

    /// Takes part in a rebalance and returns the assigned partitions.
    pub async fn join(&mut self, client: &Client, topics: &[String]) -> Result<Vec<Partition>> {
        loop {
            match Box::pin(self.join_once(client, topics)).await {
                Err(error) if Self::must_rejoin(&error) => {
                    if error.code() == Some(ErrorCode::UNKNOWN_MEMBER_ID) {
                        self.member.member_id.clear();
                        self.member.epoch = JOIN;
                    }
                }
                result => return result,
            }
            sleep(RETRY_BACKOFF).await;
        }
    }

    /// Keeps the session alive. The leader also [must rejoin](Self::must_rejoin) when the
    /// partitions of the group's topics change.
    pub async fn heartbeat(&mut self, client: &Client) -> Result<()> {
        let request = HeartbeatRequest {
            group_id: self.member.group.clone(),
            generation_id: self.member.epoch,
            member_id: self.member.member_id.clone(),
            group_instance_id: None,
        };
        self.member.call(client, 2..=4, request, |group, it| check(group, it.error_code)).await?;
        if describe(client, self.distributed.keys().cloned().collect()).await? == self.distributed {
            return Ok(());
        }
        check(&self.member.group, ErrorCode::REBALANCE_IN_PROGRESS)
    }

    /// Leaves the group. If this fails, the coordinator removes the member at its session timeout.
    pub async fn leave(&mut self, client: &Client) -> Result<()> {
        self.member.epoch = JOIN;
        let request = LeaveGroupRequest {
            group_id: self.member.group.clone(),
            member_id: std::mem::take(&mut self.member.member_id),
            members: Vec::new(),
        };
        // The last version for a single member.
        self.member.call(client, 2..=2, request, |group, it| check(group, it.error_code)).await
    }

    /// Commits offsets. After [`Self::leave`], this succeeds only if the group has no members.
    pub async fn commit(
        &mut self,
        client: &Client,
        offsets: &BTreeMap<Partition, CommittedOffset>,
    ) -> Result<()> {
        Box::pin(self.member.commit(client, offsets)).await
    }

    /// See [`GroupMember::committed`].
    pub async fn committed(
        &mut self,
        client: &Client,
        partitions: &[Partition],
    ) -> Result<BTreeMap<Partition, CommittedOffset>> {
        Box::pin(self.member.committed(client, partitions)).await
    }

    async fn join_once(&mut self, client: &Client, topics: &[String]) -> Result<Vec<Partition>> {
        let topics = topics.to_vec();
        let metadata = encode(&ConsumerProtocolSubscription { topics, ..Default::default() })?;
        let request = JoinGroupRequest {
            group_id: self.member.group.clone(),
            session_timeout_ms: SESSION_TIMEOUT_MS,
            rebalance_timeout_ms: REBALANCE_TIMEOUT_MS,
            member_id: self.member.member_id.clone(),
            protocol_type: "consumer".to_owned(),
            protocols: vec![JoinGroupRequestProtocol { name: "range".to_owned(), metadata }],
            ..Default::default()
        };
        let joined = self.member.call(client, 4..=7, request, |group, it| match it.error_code {
            ErrorCode::MEMBER_ID_REQUIRED => Ok(it),
            code => check(group, code).map(|()| it),
        });
        let joined = joined.await?;
        self.member.member_id.clone_from(&joined.member_id);
        check(&self.member.group, joined.error_code)?;
        self.member.epoch = joined.generation_id;
        let assignments = self.distribute(client, joined.members).await?;
        let request = SyncGroupRequest {
            group_id: self.member.group.clone(),
            generation_id: joined.generation_id,
            member_id: joined.member_id,
            assignments,
            ..Default::default()
        };
        let synced = self.member.call(client, 2..=4, request, |group, it| {
            check(group, it.error_code).map(|()| it.assignment)
        });
        let assignment: ConsumerProtocolAssignment = decode(&synced.await?)?;
        let mut assigned = Vec::new();
        for TopicPartition { topic, partitions } in assignment.assigned_partitions {
            assigned.extend(partitions.into_iter().map(|index| (topic.clone(), index)));
        }
        Ok(assigned)
    }

    /// Computes all assignments. `members` is empty unless this member is the leader.
    async fn distribute(
        &mut self,
        client: &Client,
        members: Vec<JoinGroupResponseMember>,
    ) -> Result<Vec<SyncGroupRequestAssignment>> {
        let mut subscriptions = BTreeMap::new();
        for member in members {
            let subscription: ConsumerProtocolSubscription = decode(&member.metadata)?;
            subscriptions.insert(member.member_id, subscription.topics);
        }
        let names = subscriptions.values().flatten().cloned().collect();
        self.distributed = describe(client, names).await?;
        let mut assignments = Vec::new();
        for (member_id, assigned_partitions) in ranges(&subscriptions, &self.distributed) {
            let assignment =
                encode(&ConsumerProtocolAssignment { assigned_partitions, user_data: None })?;
            assignments.push(SyncGroupRequestAssignment { member_id, assignment });
        }
        Ok(assignments)
    }
}

fn check(group: &str, code: ErrorCode) -> Result<()> {
    Ok(Rejection::check(group, code, None)?)
}

/// Fails if ACLs hide a topic, because its subscribers would get no partitions.
async fn describe(client: &Client, names: BTreeSet<String>) -> Result<Topics> {
    let mut topics = Topics::new();
    if names.is_empty() {
        return Ok(topics);
    }
    let names: Vec<String> = names.into_iter().collect();
    for (name, topic) in client.metadata(Some(&names)).await?.topics {
        if topic.error_code == ErrorCode::TOPIC_AUTHORIZATION_FAILED {
            Rejection::check(&name, topic.error_code, None)?;
        }
        topics.insert(name, topic.partitions.iter().map(|it| it.partition_index).collect());
    }
    Ok(topics)
}

/// Splits each topic into consecutive ranges, one per subscriber. Both maps are by member ID.
fn ranges(
    subscriptions: &BTreeMap<String, Vec<String>>,
    topics: &Topics,
) -> BTreeMap<String, Vec<TopicPartition>> {
    let mut assigned: BTreeMap<String, Vec<TopicPartition>> =
        subscriptions.keys().map(|id| (id.clone(), Vec::new())).collect();
    for (topic, partitions) in topics {
        let members: Vec<_> = subscriptions.iter().filter(|it| it.1.contains(topic)).collect();
        let mut rest = partitions.iter().copied();
        for (served, &(id, _)) in members.iter().enumerate() {
            let count = rest.len().div_ceil(members.len() - served);
            let (topic, partitions) = (topic.clone(), rest.by_ref().take(count).collect());
            assigned.entry(id.clone()).or_default().push(TopicPartition { topic, partitions });
        }
    }
    assigned
}

/// Writes version 0 of the embedded consumer protocol.
fn encode(message: &impl Message) -> Result<Bytes> {
    let mut encoder = Encoder::new();
    encoder.put(&0_i16.to_be_bytes());
    message.encode(&mut encoder, 0).map_err(invalid)?;
    Ok(encoder.into_bytes())
}

/// Reads any version as version 0, which later versions only extend.
fn decode<M: Message + Default>(bytes: &Bytes) -> Result<M> {
    if bytes.len() < size_of::<i16>() {
        return Ok(M::default());
    }
    M::decode(&mut Decoder::new(bytes.slice(size_of::<i16>()..)), 0).map_err(invalid)
}

fn invalid(error: impl std::fmt::Display) -> ClientError {
    ClientError::InvalidResponse(format!("invalid subscription or assignment: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assigns_each_partition_to_one_subscriber() {
        let subscriptions = [("a", "t"), ("b", "t u"), ("c", "missing")]
            .map(|(id, names)| (id.to_owned(), names.split(' ').map(str::to_owned).collect()));
        let topics = Topics::from([("t".to_owned(), vec![0, 1, 2]), ("u".to_owned(), vec![0])]);
        let assigned = ranges(&BTreeMap::from(subscriptions), &topics);
        let of = |id: &str| assigned[id].iter().map(|it| it.partitions.clone()).collect::<Vec<_>>();
        assert_eq!(of("a"), [[0, 1]]);
        assert_eq!(of("b"), [[2], [0]]);
        assert!(of("c").is_empty());
    }
}
