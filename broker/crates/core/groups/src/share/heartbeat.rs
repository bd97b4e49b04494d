//! ShareGroupHeartbeat of a member that joins or stays.

use std::collections::BTreeSet;

use barnabas_wire::Uuid;
use barnabas_wire::api::share_group_heartbeat::{
    Assignment, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, TopicPartitions,
};

use super::{Group, Member, Plan};
use crate::assignment::Partitions;
use crate::cluster::Cluster;
use crate::counts::Counts;
use crate::error::GroupError;
use crate::record::{ShareAssignment, ShareGroupEpoch, ShareRecord};
use crate::share_states::subtract;
use crate::step::Client;
use crate::surroundings::Surroundings;
use crate::topics_hash::topics_hash;

/// The epochs with which a member joins and leaves.
const JOINS: i32 = 0;
const LEAVES: i32 = -1;
/// Clients make their ids: a UUID as text.
const MEMBER_ID_MAX: usize = 36;

/// Checks what does not depend on the group.
pub(crate) fn check_request(request: &ShareGroupHeartbeatRequest) -> Result<(), GroupError> {
    let names_topics = request.subscribed_topic_names.as_ref().is_some_and(|it| !it.is_empty());
    if request.group_id.is_empty()
        || request.member_id.is_empty()
        || request.member_id.chars().count() > MEMBER_ID_MAX
        || request.rack_id.as_ref().is_some_and(String::is_empty)
        || request.member_epoch < LEAVES
        || (request.member_epoch == JOINS && !names_topics)
    {
        return Err(GroupError::InvalidRequest);
    }
    Ok(())
}

impl Group {
    /// Brings a member to its assignment.
    pub(crate) fn heartbeat(
        &self,
        request: &ShareGroupHeartbeatRequest,
        client: &Client,
        surroundings: Surroundings<'_>,
        plan: &mut Plan,
    ) -> Result<ShareGroupHeartbeatResponse, GroupError> {
        let joins = request.member_epoch == JOINS;
        let before = self.member_of(request, surroundings)?;
        let mut member = updated(&before, request, client);
        let is_known = self.members.contains_key(&member.id);
        if !is_known || member.subscription != before.subscription {
            let subscription = Some(member.subscription.clone());
            plan.records.push(ShareRecord::Member(member.id.clone(), subscription));
        }
        let mut topics = self.topics.clone();
        member.topics().iter().for_each(|topic| topics.add(topic));
        before.topics().iter().for_each(|topic| topics.remove(topic));
        let names_changed = member.topics() != before.topics();
        let epoch = self.next_epoch(&topics, names_changed, surroundings, plan);
        let target = self.target(&member, &topics, epoch, surroundings, plan);
        if names_changed || member.current.epoch != target.epoch {
            let previous_epoch = if member.current.epoch == target.epoch {
                member.current.previous_epoch
            } else {
                member.current.epoch
            };
            let assigned = subscribed(target.partitions, &member, surroundings.cluster);
            member.current = ShareAssignment { epoch: target.epoch, previous_epoch, assigned };
        }
        if member.current != before.current {
            let current = Some(member.current.clone());
            plan.records.push(ShareRecord::Current(member.id.clone(), current));
        }
        self.initialize(&topics, surroundings, plan);
        let mut response = self.response(&member, surroundings);
        if joins
            || request.subscribed_topic_names.is_some()
            || member.current.assigned != before.current.assigned
        {
            response.assignment = Some(assignment(&member.current.assigned));
        }
        Ok(response)
    }

    /// The answer to a heartbeat that says nothing new, while nothing else has changed either: this
    /// costs the same in groups of any size.
    pub(crate) fn quiet_heartbeat(
        &self,
        request: &ShareGroupHeartbeatRequest,
        client: &Client,
        surroundings: Surroundings<'_>,
    ) -> Option<ShareGroupHeartbeatResponse> {
        let member = self.members.get(&request.member_id)?;
        let says_nothing = request.rack_id.is_none()
            && request.subscribed_topic_names.is_none()
            && client.id == member.subscription.client_id
            && client.host == member.subscription.client_host;
        let is_settled = request.member_epoch == member.current.epoch
            && member.current.epoch == self.target_epoch
            && self.target_epoch >= self.epoch
            && self.states.initializing.is_empty()
            && self.settled_with == Some(surroundings.cluster.topics_version());
        (says_nothing && is_settled).then(|| self.response(member, surroundings))
    }

    fn response(
        &self,
        member: &Member,
        surroundings: Surroundings<'_>,
    ) -> ShareGroupHeartbeatResponse {
        let name = "share.heartbeat.interval.ms";
        let interval_ms = surroundings.cluster.group_config(&self.id, name);
        ShareGroupHeartbeatResponse {
            member_id: Some(member.id.clone()),
            member_epoch: member.current.epoch,
            heartbeat_interval_ms: interval_ms
                .unwrap_or(surroundings.config.share.heartbeat_interval_ms),
            ..ShareGroupHeartbeatResponse::default()
        }
    }

    /// The member that a heartbeat is from: a new one if it joins. It has to know its epoch, or the
    /// one before, because the answer with the new epoch may have been lost.
    fn member_of(
        &self,
        request: &ShareGroupHeartbeatRequest,
        surroundings: Surroundings<'_>,
    ) -> Result<Member, GroupError> {
        let epoch = request.member_epoch;
        match self.members.get(&request.member_id) {
            Some(member)
                if epoch == JOINS
                    || epoch == member.current.epoch
                    || (epoch < member.current.epoch && epoch == member.current.previous_epoch) =>
            {
                Ok(member.clone())
            }
            Some(_) => Err(GroupError::FencedMemberEpoch),
            None if self.members.len() >= surroundings.config.share.max_size => {
                Err(GroupError::GroupMaxSizeReached)
            }
            None if epoch == JOINS => Ok(Member::new(&request.member_id)),
            None => Err(GroupError::UnknownMemberId),
        }
    }

    /// The epoch of the group: a new one if subscriptions or topics have changed, or if partitions
    /// with state are not assigned.
    fn next_epoch(
        &self,
        topics: &Counts,
        names_changed: bool,
        surroundings: Surroundings<'_>,
        plan: &mut Plan,
    ) -> i32 {
        let metadata_hash = topics_hash(topics, surroundings.cluster);
        let grows = names_changed
            || metadata_hash != self.metadata_hash
            || (self.target_epoch >= self.epoch && self.has_unassigned(surroundings.cluster));
        if !grows {
            return self.epoch;
        }
        plan.grow_epoch(self.epoch, metadata_hash)
    }

    fn has_unassigned(&self, cluster: &dyn Cluster) -> bool {
        let mut unassigned = self.assignable(&self.topics, cluster);
        self.targets.values().for_each(|target| subtract(&mut unassigned, target));
        !self.is_empty() && !unassigned.is_empty()
    }

    /// Notes the partitions for whose state the share coordinator is asked next.
    fn initialize(&self, topics: &Counts, surroundings: Surroundings<'_>, plan: &mut Plan) {
        let uninitialized = self.uninitialized(topics, surroundings);
        if uninitialized.is_empty() {
            return;
        }
        let mut states = self.states.clone();
        for (topic, partitions) in &uninitialized {
            let known = surroundings.cluster.topic(*topic);
            states.begin(*topic, known.as_ref().map_or("", |topic| &*topic.name), partitions);
        }
        plan.records.push(ShareRecord::States(Some(states)));
        plan.uninitialized = uninitialized;
    }
}

impl Plan {
    /// The group gets the epoch that follows `epoch`.
    pub(super) fn grow_epoch(&mut self, epoch: i32, metadata_hash: i64) -> i32 {
        let epoch = epoch.saturating_add(1);
        self.records.push(ShareRecord::Group(Some(ShareGroupEpoch { epoch, metadata_hash })));
        epoch
    }
}

/// The member with what it says now.
fn updated(member: &Member, request: &ShareGroupHeartbeatRequest, client: &Client) -> Member {
    let mut updated = member.clone();
    let subscription = &mut updated.subscription;
    subscription.client_id.clone_from(&client.id);
    subscription.client_host.clone_from(&client.host);
    if request.rack_id.is_some() {
        subscription.rack_id.clone_from(&request.rack_id);
    }
    if let Some(names) = &request.subscribed_topic_names {
        subscription.subscribed_topic_names.clone_from(names);
        subscription.subscribed_topic_names.sort_unstable();
        subscription.subscribed_topic_names.dedup();
    }
    updated
}

/// What a member may have of a target assignment, which may be older than its subscription.
fn subscribed(mut target: Partitions, member: &Member, cluster: &dyn Cluster) -> Partitions {
    let topics = member.topics().iter().filter_map(|name| cluster.topic_named(name));
    let topics: BTreeSet<Uuid> = topics.map(|topic| topic.id).collect();
    target.retain(|topic, _| topics.contains(topic));
    target
}

fn assignment(assigned: &Partitions) -> Assignment {
    let topics = assigned.iter().map(|(topic_id, partitions)| TopicPartitions {
        topic_id: *topic_id,
        partitions: partitions.iter().copied().collect(),
    });
    Assignment { topic_partitions: topics.collect() }
}
