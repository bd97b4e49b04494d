//! ConsumerGroupHeartbeat for joining and existing members.

use barnabas_bugs::{Bug, is_seeded};
use barnabas_wire::api::consumer_group_heartbeat::{
    Assignment, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};

use super::advance::MemberUpdate;
use super::{Group, GroupUpdate, Member};
use crate::assignment::{CurrentAssignment, OwnedPartitions, Partitions};
use crate::assignors::Assignor;
use crate::config::Config;
use crate::context::GroupContext;
use crate::error::GroupError;
use crate::output::Client;

/// The first version in which clients generate their member id (KIP-1082).
const CLIENT_MEMBER_ID_SINCE: i16 = 1;
/// Sentinel member epochs: join, leave, and temporary leave of a static member.
const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;
pub(crate) const STATIC_LEAVE_EPOCH: i32 = -2;

/// A ConsumerGroupHeartbeat request with its context.
#[derive(Clone, Copy)]
pub(crate) struct HeartbeatInput<'a> {
    pub(crate) request: &'a ConsumerGroupHeartbeatRequest,
    pub(crate) client: &'a Client,
    /// The member id from the request, or a generated id.
    pub(crate) member_id: &'a str,
}

/// Validates the fields that do not depend on group state.
pub(crate) fn check_request(
    request: &ConsumerGroupHeartbeatRequest,
    version: i16,
    config: &Config,
) -> Result<(), GroupError> {
    let epoch = request.member_epoch;
    let needs_id = version >= CLIENT_MEMBER_ID_SINCE || epoch > JOIN_EPOCH || epoch == LEAVE_EPOCH;
    let names = [&request.instance_id, &request.rack_id];
    if request.group_id.is_empty()
        || (needs_id && request.member_id.is_empty())
        || names.into_iter().flatten().any(String::is_empty)
        || epoch < STATIC_LEAVE_EPOCH
    {
        return Err(GroupError::InvalidRequest);
    }
    let owns_none = request.topic_partitions.as_ref().is_some_and(Vec::is_empty);
    let is_subscribed =
        request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some();
    let is_complete = request.rebalance_timeout_ms != -1 && owns_none && is_subscribed;
    let is_valid = match epoch {
        JOIN_EPOCH => is_complete,
        STATIC_LEAVE_EPOCH => request.instance_id.is_some(),
        _ => true,
    };
    if !is_valid {
        return Err(GroupError::InvalidRequest);
    }
    let is_known = |name: &String| {
        let assignor = Assignor::from_name(name);
        assignor.is_some_and(|assignor| config.consumer.assignors.contains(&assignor))
    };
    if request.server_assignor.as_ref().is_some_and(|name| !is_known(name)) {
        return Err(GroupError::UnsupportedAssignor);
    }
    Ok(())
}

impl Group {
    /// Advances the member's reconciliation. Returns the updated member and the response.
    pub(crate) fn heartbeat(
        &self,
        heartbeat: HeartbeatInput<'_>,
        context: GroupContext<'_>,
        changes: &mut GroupUpdate,
    ) -> Result<(Member, ConsumerGroupHeartbeatResponse), GroupError> {
        let request = heartbeat.request;
        self.check_capacity(heartbeat.member_id, request.instance_id.as_deref(), context.config)?;
        let owned = request.topic_partitions.as_deref().map(partitions);
        let change = self.member_update(heartbeat, owned.as_ref())?;
        let member = self.advance(&change, owned.as_ref(), context, changes)?;
        let is_complete = request.rebalance_timeout_ms != -1
            && (request.subscribed_topic_names.is_some()
                || request.subscribed_topic_regex.is_some())
            && owned.is_some();
        let has_changed = member.current.assigned != change.before.current.assigned;
        let is_hidden = is_seeded(Bug::HideRevocations) && !member.current.revoking.is_empty();
        let mut response = self.response(&member, context);
        if request.member_epoch == JOIN_EPOCH || is_complete || (has_changed && !is_hidden) {
            response.assignment = Some(assignment(&member.current.assigned));
        }
        Ok((member, response))
    }

    /// Fast path for when neither the member nor the group has changed. The cost is independent of
    /// the group size.
    pub(crate) fn try_fast_heartbeat(
        &self,
        heartbeat: HeartbeatInput<'_>,
        context: GroupContext<'_>,
    ) -> Option<ConsumerGroupHeartbeatResponse> {
        let HeartbeatInput { request, client, member_id } = heartbeat;
        let member = self.members.get(member_id)?;
        let subscription = &member.subscription;
        let is_unchanged = request.rack_id.is_none()
            && request.rebalance_timeout_ms == -1
            && request.subscribed_topic_names.is_none()
            && request.subscribed_topic_regex.is_none()
            && request.server_assignor.is_none()
            && (request.instance_id.is_none() || request.instance_id == subscription.instance_id)
            && client.id == subscription.client_id
            && client.host == subscription.client_host
            && !member.is_classic();
        let is_reconciled = request.member_epoch == member.current.epoch
            && member.current.is_reconciled_to(self.target_epoch)
            && self.target_epoch >= self.epoch
            && self.topics_version == Some(context.cluster.topics_version())
            && !self.has_matching_due(context);
        (is_unchanged && is_reconciled).then(|| self.response(member, context))
    }

    fn response(
        &self,
        member: &Member,
        context: GroupContext<'_>,
    ) -> ConsumerGroupHeartbeatResponse {
        let name = "consumer.heartbeat.interval.ms";
        let interval_ms = context.cluster.group_config(&self.id, name);
        ConsumerGroupHeartbeatResponse {
            member_id: Some(member.id.clone()),
            member_epoch: member.current.epoch,
            heartbeat_interval_ms: interval_ms
                .unwrap_or(context.config.consumer.heartbeat_interval_ms),
            ..ConsumerGroupHeartbeatResponse::default()
        }
    }

    /// Checks the group size limit. Existing members and static replacements always pass.
    pub(super) fn check_capacity(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
        config: &Config,
    ) -> Result<(), GroupError> {
        let is_existing = self.members.contains_key(member_id)
            || instance_id.is_some_and(|id| self.static_members.contains_key(id));
        if is_existing || self.members.len() < config.consumer.max_size {
            return Ok(());
        }
        Err(GroupError::GroupMaxSizeReached)
    }

    fn member_update(
        &self,
        heartbeat: HeartbeatInput<'_>,
        owned: Option<&Partitions>,
    ) -> Result<MemberUpdate, GroupError> {
        let HeartbeatInput { request, member_id, .. } = heartbeat;
        let joins = request.member_epoch == JOIN_EPOCH;
        let (before, replaces) = match &request.instance_id {
            Some(instance_id) => self.static_member(instance_id, member_id, joins, false)?,
            None => (self.dynamic_member(member_id, joins)?, None),
        };
        check_epoch(&before.current, request.member_epoch, owned)?;
        Ok(MemberUpdate { after: updated(&before, heartbeat), before, replaces })
    }

    /// Looks up a member, creating it if `joins` is set.
    pub(super) fn dynamic_member(&self, id: &str, joins: bool) -> Result<Member, GroupError> {
        match self.members.get(id) {
            Some(member) => Ok(member.clone()),
            None if joins => Ok(Member::new(id)),
            None => Err(GroupError::UnknownMemberId),
        }
    }

    /// Returns the static member for an instance id, and the id of the member it replaces. A new
    /// member inherits the assignment if the previous holder has left, or if either uses the
    /// classic protocol, where the newer member always wins.
    pub(super) fn static_member(
        &self,
        instance_id: &str,
        id: &str,
        joins: bool,
        is_classic: bool,
    ) -> Result<(Member, Option<String>), GroupError> {
        let holder = self.static_members.get(instance_id).and_then(|id| self.members.get(id));
        match holder {
            Some(holder) if holder.id == id => Ok((holder.clone(), None)),
            None if joins => Ok((self.dynamic_member(id, true)?, None)),
            None => Err(GroupError::UnknownMemberId),
            Some(_) if !joins => Err(GroupError::FencedInstanceId),
            Some(holder)
                if is_classic
                    || holder.is_classic()
                    || holder.current.epoch == STATIC_LEAVE_EPOCH =>
            {
                let current =
                    CurrentAssignment { epoch: 0, previous_epoch: 0, ..holder.current.clone() };
                let subscription = holder.subscription.clone();
                let member = Member { id: id.to_owned(), subscription, current };
                Ok((member, Some(holder.id.clone())))
            }
            Some(_) => Err(GroupError::UnreleasedInstanceId),
        }
    }
}

/// Validates the member epoch. Because the last response may have been lost, the previous epoch is
/// accepted if the member owns only partitions that are still assigned to it.
fn check_epoch(
    current: &CurrentAssignment,
    epoch: i32,
    owned: Option<&Partitions>,
) -> Result<(), GroupError> {
    let is_assigned = |owned: &Partitions| {
        owned.iter().all(|(topic, partitions)| {
            let assigned = current.assigned.get(topic);
            assigned.is_some_and(|it| partitions.iter().all(|number| it.contains_key(number)))
        })
    };
    let missed_response =
        epoch < current.epoch && epoch == current.previous_epoch && owned.is_some_and(is_assigned);
    let is_known = epoch == current.epoch || missed_response;
    if epoch == JOIN_EPOCH || is_known || is_seeded(Bug::IgnoreMemberEpochs) {
        return Ok(());
    }
    Err(GroupError::FencedMemberEpoch)
}

/// Returns the member with the fields of the request applied.
fn updated(member: &Member, heartbeat: HeartbeatInput<'_>) -> Member {
    let HeartbeatInput { request, client, .. } = heartbeat;
    let mut updated = member.clone();
    let subscription = &mut updated.subscription;
    subscription.client_id.clone_from(&client.id);
    subscription.client_host.clone_from(&client.host);
    subscription.classic_member_metadata = None;
    for (field, requested) in [
        (&mut subscription.instance_id, &request.instance_id),
        (&mut subscription.rack_id, &request.rack_id),
        (&mut subscription.subscribed_topic_regex, &request.subscribed_topic_regex),
        (&mut subscription.server_assignor, &request.server_assignor),
    ] {
        if requested.is_some() {
            field.clone_from(requested);
        }
    }
    if request.rebalance_timeout_ms != -1 {
        subscription.rebalance_timeout_ms = request.rebalance_timeout_ms;
    }
    if let Some(names) = &request.subscribed_topic_names {
        subscription.subscribed_topic_names.clone_from(names);
        subscription.subscribed_topic_names.sort_unstable();
        subscription.subscribed_topic_names.dedup();
    }
    updated
}

fn partitions(topics: &[TopicPartitions]) -> Partitions {
    let mut partitions = Partitions::new();
    for topic in topics.iter().filter(|topic| !topic.partitions.is_empty()) {
        partitions.entry(topic.topic_id).or_default().extend(&topic.partitions);
    }
    partitions
}

fn assignment(assigned: &OwnedPartitions) -> Assignment {
    let topics = assigned.iter().map(|(topic_id, partitions)| TopicPartitions {
        topic_id: *topic_id,
        partitions: partitions.keys().copied().collect(),
    });
    Assignment { topic_partitions: topics.collect() }
}
