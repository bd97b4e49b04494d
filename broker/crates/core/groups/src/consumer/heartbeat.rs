//! ConsumerGroupHeartbeat of a member that joins or stays.

use barnabas_bugs::{Bug, is_seeded};
use barnabas_wire::api::consumer_group_heartbeat::{
    Assignment, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};

use super::advance::Change;
use super::{Group, Member, Plan};
use crate::assignment::{CurrentAssignment, OwnedPartitions, Partitions};
use crate::assignors::Assignor;
use crate::config::Config;
use crate::error::GroupError;
use crate::step::Client;
use crate::surroundings::Surroundings;

/// Versions from this on come from members that make their id (KIP-1082).
const OWN_MEMBER_ID_SINCE: i16 = 1;
/// The epochs with which a member joins, leaves, and leaves to come back as the same static one.
const JOINS: i32 = 0;
const LEAVES: i32 = -1;
pub(crate) const LEAVES_FOR_NOW: i32 = -2;

/// A ConsumerGroupHeartbeat and what comes with it.
#[derive(Clone, Copy)]
pub(crate) struct Beat<'a> {
    pub(crate) request: &'a ConsumerGroupHeartbeatRequest,
    pub(crate) client: &'a Client,
    /// The id in the request, or a new one.
    pub(crate) member_id: &'a str,
}

/// Checks what does not depend on the group.
pub(crate) fn check_request(
    request: &ConsumerGroupHeartbeatRequest,
    version: i16,
    config: &Config,
) -> Result<(), GroupError> {
    let epoch = request.member_epoch;
    let needs_id = version >= OWN_MEMBER_ID_SINCE || epoch > JOINS || epoch == LEAVES;
    let names = [&request.instance_id, &request.rack_id];
    if request.group_id.is_empty()
        || (needs_id && request.member_id.is_empty())
        || names.into_iter().flatten().any(String::is_empty)
        || epoch < LEAVES_FOR_NOW
    {
        return Err(GroupError::InvalidRequest);
    }
    let owns_none = request.topic_partitions.as_ref().is_some_and(Vec::is_empty);
    let is_subscribed =
        request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some();
    let is_complete = request.rebalance_timeout_ms != -1 && owns_none && is_subscribed;
    let is_valid = match epoch {
        JOINS => is_complete,
        LEAVES_FOR_NOW => request.instance_id.is_some(),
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
    /// Brings a member closer to its assignment. Returns it as it is afterwards, and its answer.
    pub(crate) fn heartbeat(
        &self,
        beat: Beat<'_>,
        surroundings: Surroundings<'_>,
        plan: &mut Plan,
    ) -> Result<(Member, ConsumerGroupHeartbeatResponse), GroupError> {
        let request = beat.request;
        self.check_room(beat.member_id, request.instance_id.as_deref(), surroundings.config)?;
        let owned = request.topic_partitions.as_deref().map(partitions);
        let change = self.change_of(beat, owned.as_ref())?;
        let member = self.advance(&change, owned.as_ref(), surroundings, plan)?;
        let is_complete = request.rebalance_timeout_ms != -1
            && (request.subscribed_topic_names.is_some()
                || request.subscribed_topic_regex.is_some())
            && owned.is_some();
        let has_changed = member.current.assigned != change.before.current.assigned;
        let is_hidden = is_seeded(Bug::HideRevocations) && !member.current.revoking.is_empty();
        let mut response = self.response(&member, surroundings);
        if request.member_epoch == JOINS || is_complete || (has_changed && !is_hidden) {
            response.assignment = Some(assignment(&member.current.assigned));
        }
        Ok((member, response))
    }

    /// The answer to a heartbeat that says nothing new, while nothing else has changed either: this
    /// costs the same in groups of any size.
    pub(crate) fn quiet_heartbeat(
        &self,
        beat: Beat<'_>,
        surroundings: Surroundings<'_>,
    ) -> Option<ConsumerGroupHeartbeatResponse> {
        let Beat { request, client, member_id } = beat;
        let member = self.members.get(member_id)?;
        let subscription = &member.subscription;
        let says_nothing = request.rack_id.is_none()
            && request.rebalance_timeout_ms == -1
            && request.subscribed_topic_names.is_none()
            && request.subscribed_topic_regex.is_none()
            && request.server_assignor.is_none()
            && (request.instance_id.is_none() || request.instance_id == subscription.instance_id)
            && client.id == subscription.client_id
            && client.host == subscription.client_host
            && !member.is_classic();
        let is_settled = request.member_epoch == member.current.epoch
            && member.current.has_reached(self.target_epoch)
            && self.target_epoch >= self.epoch
            && self.topics_version == Some(surroundings.cluster.topics_version())
            && !self.has_matching_due(surroundings);
        (says_nothing && is_settled).then(|| self.response(member, surroundings))
    }

    fn response(
        &self,
        member: &Member,
        surroundings: Surroundings<'_>,
    ) -> ConsumerGroupHeartbeatResponse {
        let name = "consumer.heartbeat.interval.ms";
        let interval_ms = surroundings.cluster.group_config(&self.id, name);
        ConsumerGroupHeartbeatResponse {
            member_id: Some(member.id.clone()),
            member_epoch: member.current.epoch,
            heartbeat_interval_ms: interval_ms
                .unwrap_or(surroundings.config.consumer.heartbeat_interval_ms),
            ..ConsumerGroupHeartbeatResponse::default()
        }
    }

    /// Whether a member may join; one that is there, or takes the place of another, always may.
    pub(super) fn check_room(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
        config: &Config,
    ) -> Result<(), GroupError> {
        let has_place = self.members.contains_key(member_id)
            || instance_id.is_some_and(|id| self.static_members.contains_key(id));
        if has_place || self.members.len() < config.consumer.max_size {
            return Ok(());
        }
        Err(GroupError::GroupMaxSizeReached)
    }

    fn change_of(&self, beat: Beat<'_>, owned: Option<&Partitions>) -> Result<Change, GroupError> {
        let Beat { request, member_id, .. } = beat;
        let joins = request.member_epoch == JOINS;
        let (before, replaces) = match &request.instance_id {
            Some(instance_id) => self.static_member(instance_id, member_id, joins, false)?,
            None => (self.dynamic_member(member_id, joins)?, None),
        };
        check_epoch(&before.current, request.member_epoch, owned)?;
        Ok(Change { after: updated(&before, beat), before, replaces })
    }

    /// The member of that id: a new one if it joins.
    pub(super) fn dynamic_member(&self, id: &str, joins: bool) -> Result<Member, GroupError> {
        match self.members.get(id) {
            Some(member) => Ok(member.clone()),
            None if joins => Ok(Member::new(id)),
            None => Err(GroupError::UnknownMemberId),
        }
    }

    /// The static member of an instance id, and whose place it takes. It gets what the former one
    /// had, if that has left or speaks the classic protocol: there the new one always wins.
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
                if is_classic || holder.is_classic() || holder.current.epoch == LEAVES_FOR_NOW =>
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

/// A member has to know its epoch. The answer with that epoch may have been lost, so the previous
/// epoch is accepted from a member that owns only partitions that are still assigned to it.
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
    let has_missed_one =
        epoch < current.epoch && epoch == current.previous_epoch && owned.is_some_and(is_assigned);
    let is_known = epoch == current.epoch || has_missed_one;
    if epoch == JOINS || is_known || is_seeded(Bug::IgnoreMemberEpochs) {
        return Ok(());
    }
    Err(GroupError::FencedMemberEpoch)
}

/// The member with what it says now.
fn updated(member: &Member, beat: Beat<'_>) -> Member {
    let Beat { request, client, .. } = beat;
    let mut updated = member.clone();
    let subscription = &mut updated.subscription;
    subscription.client_id.clone_from(&client.id);
    subscription.client_host.clone_from(&client.host);
    subscription.classic_member_metadata = None;
    for (known, said) in [
        (&mut subscription.instance_id, &request.instance_id),
        (&mut subscription.rack_id, &request.rack_id),
        (&mut subscription.subscribed_topic_regex, &request.subscribed_topic_regex),
        (&mut subscription.server_assignor, &request.server_assignor),
    ] {
        if said.is_some() {
            known.clone_from(said);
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
