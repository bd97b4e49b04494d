//! Admin operations on share group offsets. The share coordinator stores the offsets; the group
//! only tracks which partitions have them.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::api::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponsePartition,
    AlterShareGroupOffsetsResponseTopic,
};
use barnabas_wire::api::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponseTopic,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::{InitialStates, find};
use crate::assignment::Partitions;
use crate::cluster::{Cluster, Topic};
use crate::coordinator::Coordinator;
use crate::error::GroupError;
use crate::output::GroupOutput;
use crate::share::{self, GroupUpdate};

impl Coordinator {
    /// The partitions in which a share group has offsets. Empty if the group does not exist.
    #[must_use]
    pub fn share_partitions(&self, name: &str) -> Partitions {
        let group = find(&self.groups, name);
        group.map_or_else(|_| Partitions::new(), |group| group.states().initialized.clone())
    }

    /// Handles AlterShareGroupOffsets, creating the group if needed. Returns the responses to send
    /// if the share coordinator succeeds, and the state for it to initialize.
    ///
    /// # Errors
    ///
    /// Fails with NON_EMPTY_GROUP, or with GROUP_ID_NOT_FOUND for a group of another type.
    pub fn alter_share_offsets(
        &mut self,
        request: &AlterShareGroupOffsetsRequest,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(Vec<AlterShareGroupOffsetsResponseTopic>, InitialStates), GroupError> {
        let name = &request.group_id;
        let new;
        let group = if self.group(name).is_some() {
            find(&self.groups, name)?
        } else {
            self.check_capacity(name)?;
            new = share::Group::new(name);
            &new
        };
        check_empty(group)?;
        let mut states = group.states().clone();
        let mut initial = InitialStates { epoch: group.epoch(), start_offsets: BTreeMap::new() };
        let mut requested = Partitions::new();
        let mut responses = Vec::with_capacity(request.topics.len());
        for topic in &request.topics {
            let metadata = self.cluster.topic_by_name(&topic.topic_name);
            let is_known = |index: i32| {
                metadata.as_ref().is_some_and(|metadata| (0..metadata.partitions).contains(&index))
            };
            let altered = topic.partitions.iter().filter(|it| is_known(it.partition_index));
            let altered: BTreeMap<i32, i64> =
                altered.map(|it| (it.partition_index, it.start_offset)).collect();
            let partitions = topic.partitions.iter().map(|partition| {
                let index = partition.partition_index;
                partition_response(index, !is_known(index))
            });
            responses.push(AlterShareGroupOffsetsResponseTopic {
                topic_name: topic.topic_name.clone(),
                topic_id: metadata.as_ref().map_or(Uuid::ZERO, |metadata| metadata.id),
                partitions: partitions.collect(),
            });
            if let Some(metadata) = metadata.filter(|_| !altered.is_empty()) {
                let indexes: BTreeSet<i32> = altered.keys().copied().collect();
                states.begin_initialization(metadata.id, &metadata.name, &indexes);
                requested.entry(metadata.id).or_default().extend(indexes);
                initial.start_offsets.entry(metadata.id).or_default().extend(altered);
            }
        }
        if !requested.is_empty() {
            let changes =
                GroupUpdate { uninitialized: requested, ..GroupUpdate::from_states(states) };
            self.execute_share(name, changes, now_ms, output)?;
        }
        Ok((responses, initial))
    }

    /// Starts deleting a share group. Returns the partitions whose state the share coordinator must
    /// delete first; empty for other group types.
    ///
    /// # Errors
    ///
    /// Fails with NON_EMPTY_GROUP if the group has members.
    pub fn begin_share_deletion(
        &mut self,
        name: &str,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<Partitions, GroupError> {
        let Ok(group) = find(&self.groups, name) else { return Ok(Partitions::new()) };
        check_empty(group)?;
        let mut states = group.states().clone();
        states.remove_topics(|topic| self.cluster.topic(*topic).is_none());
        let mut partitions = states.begin_deletion(|_| true);
        add_unfinished(&mut partitions, &states.deleting, &*self.cluster);
        if states != *group.states() {
            self.execute_share(name, GroupUpdate::from_states(states), now_ms, output)?;
        }
        Ok(partitions)
    }

    /// Starts DeleteShareGroupOffsets. Returns error responses for topics without offsets, and the
    /// partitions whose state must be deleted before calling [`Self::end_share_offset_deletion`].
    ///
    /// # Errors
    ///
    /// Fails with GROUP_ID_NOT_FOUND or NON_EMPTY_GROUP.
    pub fn begin_share_offset_deletion(
        &mut self,
        request: &DeleteShareGroupOffsetsRequest,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(Vec<DeleteShareGroupOffsetsResponseTopic>, Partitions), GroupError> {
        let name = &request.group_id;
        let group = find(&self.groups, name)?;
        check_empty(group)?;
        let mut states = group.states().clone();
        let (mut chosen, mut rejections) = (BTreeSet::new(), Vec::new());
        for topic in &request.topics {
            let metadata = self.cluster.topic_by_name(&topic.topic_name);
            let message = match metadata {
                Some(metadata) if states.names.contains_key(&metadata.id) => {
                    chosen.insert(metadata.id);
                    continue;
                }
                Some(_) => "There is no offset information to delete.",
                None => "This server does not host this topic-partition.",
            };
            rejections.push(DeleteShareGroupOffsetsResponseTopic {
                topic_name: topic.topic_name.clone(),
                error_code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                error_message: Some(message.to_owned()),
                ..DeleteShareGroupOffsetsResponseTopic::default()
            });
        }
        let mut partitions = states.begin_deletion(|topic| chosen.contains(topic));
        add_unfinished(&mut partitions, &chosen, &*self.cluster);
        if states != *group.states() {
            self.execute_share(name, GroupUpdate::from_states(states), now_ms, output)?;
        }
        Ok((rejections, partitions))
    }

    /// Whether the deletion of `partitions` has begun, and the group has not used them since.
    #[must_use]
    pub fn is_deleting_share_state(&self, name: &str, partitions: &Partitions) -> bool {
        find(&self.groups, name)
            .is_ok_and(|group| partitions.keys().all(|it| group.states().deleting.contains(it)))
    }

    /// Records that the share coordinator has deleted the state of `topics`.
    ///
    /// # Errors
    ///
    /// Fails with GROUP_ID_NOT_FOUND if the group has been deleted.
    pub fn end_share_offset_deletion(
        &mut self,
        name: &str,
        topics: &BTreeSet<Uuid>,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> Result<(), GroupError> {
        let mut states = find(&self.groups, name)?.states().clone();
        states.finish_deletion(topics);
        self.execute_share(name, GroupUpdate::from_states(states), now_ms, output)
    }

    /// Removes deleted topics from all share groups. The share coordinator deletes their state
    /// independently.
    pub fn share_topics_deleted(
        &mut self,
        topics: &BTreeMap<Uuid, String>,
        now_ms: i64,
        output: &mut GroupOutput,
    ) {
        let has_state = |group: &share::Group| {
            topics.keys().any(|topic| group.states().names.contains_key(topic))
        };
        let groups = self.all_share_groups().filter(|(_, group)| has_state(group));
        let groups: Vec<String> = groups.map(|(name, _)| name.clone()).collect();
        for name in groups {
            let Ok(group) = find(&self.groups, &name) else { continue };
            let mut states = group.states().clone();
            states.remove_topics(|topic| topics.contains_key(topic));
            // Cannot fail: the record is smaller than its predecessor.
            let _ = self.execute_share(&name, GroupUpdate::from_states(states), now_ms, output);
        }
    }
}

fn check_empty(group: &share::Group) -> Result<(), GroupError> {
    if group.is_empty() { Ok(()) } else { Err(GroupError::NonEmptyGroup) }
}

/// Adds all partitions of topics whose earlier deletion may have failed.
fn add_unfinished(partitions: &mut Partitions, topics: &BTreeSet<Uuid>, cluster: &dyn Cluster) {
    for Topic { id, partitions: count, .. } in topics.iter().filter_map(|id| cluster.topic(*id)) {
        partitions.entry(id).or_insert_with(|| (0..count).collect());
    }
}

fn partition_response(
    partition_index: i32,
    is_unknown: bool,
) -> AlterShareGroupOffsetsResponsePartition {
    let error = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    AlterShareGroupOffsetsResponsePartition {
        partition_index,
        error_code: if is_unknown { error } else { ErrorCode::NONE },
        error_message: is_unknown
            .then(|| "This server does not host this topic-partition.".to_owned()),
    }
}
