//! ShareGroupHeartbeat for joining and existing members.

use std::collections::BTreeSet;

use barnabas_wire::Uuid;
use barnabas_wire::api::share_group_heartbeat::{
    Assignment, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, TopicPartitions,
};

use super::{Group, GroupUpdate, Member};
use crate::assignment::Partitions;
use crate::cluster::Cluster;
use crate::context::GroupContext;
use crate::counts::Counts;
use crate::error::GroupError;
use crate::output::Client;
use crate::record::{ShareAssignment, ShareGroupEpoch, ShareRecord};
use crate::share_states::subtract;
use crate::topics_hash::topics_hash;

/// The epochs with which a member joins and leaves.
const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;
/// The length of a UUID string, which clients generate as their member id.
const MEMBER_ID_MAX: usize = 36;

/// Validates the fields that do not depend on group state.
pub(crate) fn check_request(request: &ShareGroupHeartbeatRequest) -> Result<(), GroupError> {
    let has_topics = request.subscribed_topic_names.as_ref().is_some_and(|it| !it.is_empty());
    if request.group_id.is_empty()
        || request.member_id.is_empty()
        || request.member_id.chars().count() > MEMBER_ID_MAX
        || request.rack_id.as_ref().is_some_and(String::is_empty)
        || request.member_epoch < LEAVE_EPOCH
        || (request.member_epoch == JOIN_EPOCH && !has_topics)
    {
        return Err(GroupError::InvalidRequest);
    }
    Ok(())
}

impl Group {
    /// Reconciles a member with its target assignment.
    pub(crate) fn heartbeat(
        &self,
        request: &ShareGroupHeartbeatRequest,
        client: &Client,
        context: GroupContext<'_>,
        changes: &mut GroupUpdate,
    ) -> Result<ShareGroupHeartbeatResponse, GroupError> {
        let joins = request.member_epoch == JOIN_EPOCH;
        let before = self.find_or_create(request, context)?;
        let mut member = updated(&before, request, client);
        let is_known = self.members.contains_key(&member.id);
        if !is_known || member.subscription != before.subscription {
            let subscription = Some(member.subscription.clone());
            changes.records.push(ShareRecord::Member(member.id.clone(), subscription));
        }
        let mut topics = self.topics.clone();
        member.topics().iter().for_each(|topic| topics.add(topic));
        before.topics().iter().for_each(|topic| topics.remove(topic));
        let names_changed = member.topics() != before.topics();
        let epoch = self.next_epoch(&topics, names_changed, context, changes);
        let target = self.target(&member, &topics, epoch, context, changes);
        if names_changed || member.current.epoch != target.epoch {
            let previous_epoch = if member.current.epoch == target.epoch {
                member.current.previous_epoch
            } else {
                member.current.epoch
            };
            let assigned = subscribed(target.partitions, &member, context.cluster);
            member.current = ShareAssignment { epoch: target.epoch, previous_epoch, assigned };
        }
        if member.current != before.current {
            let current = Some(member.current.clone());
            changes.records.push(ShareRecord::Current(member.id.clone(), current));
        }
        self.initialize(&topics, context, changes);
        let mut response = self.response(&member, context);
        if joins
            || request.subscribed_topic_names.is_some()
            || member.current.assigned != before.current.assigned
        {
            response.assignment = Some(assignment(&member.current.assigned));
        }
        Ok(response)
    }

    /// Fast path for when neither the member nor the group has changed. The cost is independent of
    /// the group size.
    pub(crate) fn try_fast_heartbeat(
        &self,
        request: &ShareGroupHeartbeatRequest,
        client: &Client,
        context: GroupContext<'_>,
    ) -> Option<ShareGroupHeartbeatResponse> {
        let member = self.members.get(&request.member_id)?;
        let is_unchanged = request.rack_id.is_none()
            && request.subscribed_topic_names.is_none()
            && client.id == member.subscription.client_id
            && client.host == member.subscription.client_host;
        let is_reconciled = request.member_epoch == member.current.epoch
            && member.current.epoch == self.target_epoch
            && self.target_epoch >= self.epoch
            && self.states.initializing.is_empty()
            && self.checked_topics_version == Some(context.cluster.topics_version());
        (is_unchanged && is_reconciled).then(|| self.response(member, context))
    }

    fn response(&self, member: &Member, context: GroupContext<'_>) -> ShareGroupHeartbeatResponse {
        let name = "share.heartbeat.interval.ms";
        let interval_ms = context.cluster.group_config(&self.id, name);
        ShareGroupHeartbeatResponse {
            member_id: Some(member.id.clone()),
            member_epoch: member.current.epoch,
            heartbeat_interval_ms: interval_ms
                .unwrap_or(context.config.share.heartbeat_interval_ms),
            ..ShareGroupHeartbeatResponse::default()
        }
    }

    /// Looks up the sender of a heartbeat, creating the member if it is joining. The previous epoch
    /// is also accepted, because the last response may have been lost.
    fn find_or_create(
        &self,
        request: &ShareGroupHeartbeatRequest,
        context: GroupContext<'_>,
    ) -> Result<Member, GroupError> {
        let epoch = request.member_epoch;
        match self.members.get(&request.member_id) {
            Some(member)
                if epoch == JOIN_EPOCH
                    || epoch == member.current.epoch
                    || (epoch < member.current.epoch && epoch == member.current.previous_epoch) =>
            {
                Ok(member.clone())
            }
            Some(_) => Err(GroupError::FencedMemberEpoch),
            None if self.members.len() >= context.config.share.max_size => {
                Err(GroupError::GroupMaxSizeReached)
            }
            None if epoch == JOIN_EPOCH => Ok(Member::new(&request.member_id)),
            None => Err(GroupError::UnknownMemberId),
        }
    }

    /// Returns the group epoch, bumped if subscriptions or topics have changed or initialized
    /// partitions are unassigned.
    fn next_epoch(
        &self,
        topics: &Counts,
        names_changed: bool,
        context: GroupContext<'_>,
        changes: &mut GroupUpdate,
    ) -> i32 {
        let metadata_hash = topics_hash(topics, context.cluster);
        let must_bump = names_changed
            || metadata_hash != self.metadata_hash
            || (self.target_epoch >= self.epoch && self.has_unassigned(context.cluster));
        if !must_bump {
            return self.epoch;
        }
        changes.bump_epoch(self.epoch, metadata_hash)
    }

    fn has_unassigned(&self, cluster: &dyn Cluster) -> bool {
        let mut unassigned = self.assignable(&self.topics, cluster);
        self.targets.values().for_each(|target| subtract(&mut unassigned, target));
        !self.is_empty() && !unassigned.is_empty()
    }

    /// Marks uninitialized partitions as initializing, for the caller to send to the share
    /// coordinator.
    fn initialize(&self, topics: &Counts, context: GroupContext<'_>, changes: &mut GroupUpdate) {
        let uninitialized = self.uninitialized(topics, context);
        if uninitialized.is_empty() {
            return;
        }
        let mut states = self.states.clone();
        for (topic, partitions) in &uninitialized {
            let metadata = context.cluster.topic(*topic);
            states.begin_initialization(
                *topic,
                metadata.as_ref().map_or("", |topic| &*topic.name),
                partitions,
            );
        }
        changes.records.push(ShareRecord::States(Some(states)));
        changes.uninitialized = uninitialized;
    }
}

impl GroupUpdate {
    /// Records and returns the group epoch after `epoch`.
    pub(super) fn bump_epoch(&mut self, epoch: i32, metadata_hash: i64) -> i32 {
        let epoch = epoch.saturating_add(1);
        self.records.push(ShareRecord::Group(Some(ShareGroupEpoch { epoch, metadata_hash })));
        epoch
    }
}

/// Returns the member with the fields of the request applied.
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

/// Restricts a target assignment to the member's subscription, which may be newer.
fn subscribed(mut target: Partitions, member: &Member, cluster: &dyn Cluster) -> Partitions {
    let topics = member.topics().iter().filter_map(|name| cluster.topic_by_name(name));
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
