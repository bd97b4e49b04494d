//! What administrators do with the offsets of share groups: the share coordinator has them, and the
//! group only notes for which partitions.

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
use crate::group::Group;
use crate::share::{self, Plan};
use crate::step::Step;

impl Coordinator {
    /// The partitions in which a share group has offsets; none if there is no such group.
    #[must_use]
    pub fn share_partitions(&self, name: &str) -> Partitions {
        let group = find(&self.groups, name);
        group.map_or_else(|_| Partitions::new(), |group| group.states().initialized.clone())
    }

    /// AlterShareGroupOffsets: the answers for all partitions if the share coordinator agrees, and
    /// what it is to be asked for. There may be no such group yet.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND for a group of another kind, NON_EMPTY_GROUP.
    pub fn alter_share_offsets(
        &mut self,
        request: &AlterShareGroupOffsetsRequest,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<(Vec<AlterShareGroupOffsetsResponseTopic>, InitialStates), GroupError> {
        let name = &request.group_id;
        let new;
        let group = if self.group(name).is_some() {
            find(&self.groups, name)?
        } else {
            self.check_room(name)?;
            new = share::Group::new(name);
            &new
        };
        check_empty(group)?;
        let mut states = group.states().clone();
        let mut initial = InitialStates { epoch: group.epoch(), start_offsets: BTreeMap::new() };
        let mut asked = Partitions::new();
        let mut answers = Vec::with_capacity(request.topics.len());
        for topic in &request.topics {
            let known = self.cluster.topic_named(&topic.topic_name);
            let is_known = |index: i32| {
                known.as_ref().is_some_and(|known| (0..known.partitions).contains(&index))
            };
            let altered = topic.partitions.iter().filter(|it| is_known(it.partition_index));
            let altered: BTreeMap<i32, i64> =
                altered.map(|it| (it.partition_index, it.start_offset)).collect();
            let partitions = topic.partitions.iter().map(|partition| {
                let index = partition.partition_index;
                answer(index, !is_known(index))
            });
            answers.push(AlterShareGroupOffsetsResponseTopic {
                topic_name: topic.topic_name.clone(),
                topic_id: known.as_ref().map_or(Uuid::ZERO, |known| known.id),
                partitions: partitions.collect(),
            });
            if let Some(known) = known.filter(|_| !altered.is_empty()) {
                let numbers: BTreeSet<i32> = altered.keys().copied().collect();
                states.begin(known.id, &known.name, &numbers);
                asked.entry(known.id).or_default().extend(numbers);
                initial.start_offsets.entry(known.id).or_default().extend(altered);
            }
        }
        if !asked.is_empty() {
            let plan = Plan { uninitialized: asked, ..Plan::of_states(states) };
            self.execute_share(name, plan, now_ms, step)?;
        }
        Ok((answers, initial))
    }

    /// A share group is about to be deleted. Returns the partitions whose state the share
    /// coordinator has to delete before; none for groups of other kinds.
    ///
    /// # Errors
    /// NON_EMPTY_GROUP.
    pub fn begin_share_deletion(
        &mut self,
        name: &str,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<Partitions, GroupError> {
        let Ok(group) = find(&self.groups, name) else { return Ok(Partitions::new()) };
        check_empty(group)?;
        let mut states = group.states().clone();
        states.forget_topics(|topic| self.cluster.topic(*topic).is_none());
        let mut partitions = states.begin_deletion(|_| true);
        complete(&mut partitions, &states.deleting, &*self.cluster);
        if states != *group.states() {
            self.execute_share(name, Plan::of_states(states), now_ms, step)?;
        }
        Ok(partitions)
    }

    /// DeleteShareGroupOffsets: the answers for topics without offsets, and the partitions whose
    /// state the share coordinator has to delete, for [`Self::end_share_offset_deletion`].
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP.
    pub fn begin_share_offset_deletion(
        &mut self,
        request: &DeleteShareGroupOffsetsRequest,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<(Vec<DeleteShareGroupOffsetsResponseTopic>, Partitions), GroupError> {
        let name = &request.group_id;
        let group = find(&self.groups, name)?;
        check_empty(group)?;
        let mut states = group.states().clone();
        let (mut chosen, mut refusals) = (BTreeSet::new(), Vec::new());
        for topic in &request.topics {
            let known = self.cluster.topic_named(&topic.topic_name);
            let message = match known {
                Some(known) if states.names.contains_key(&known.id) => {
                    chosen.insert(known.id);
                    continue;
                }
                Some(_) => "There is no offset information to delete.",
                None => "This server does not host this topic-partition.",
            };
            refusals.push(DeleteShareGroupOffsetsResponseTopic {
                topic_name: topic.topic_name.clone(),
                error_code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                error_message: Some(message.to_owned()),
                ..DeleteShareGroupOffsetsResponseTopic::default()
            });
        }
        let mut partitions = states.begin_deletion(|topic| chosen.contains(topic));
        complete(&mut partitions, &chosen, &*self.cluster);
        if states != *group.states() {
            self.execute_share(name, Plan::of_states(states), now_ms, step)?;
        }
        Ok((refusals, partitions))
    }

    /// The share coordinator has deleted the state of topics.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND: the group was deleted meanwhile.
    pub fn end_share_offset_deletion(
        &mut self,
        name: &str,
        topics: &BTreeSet<Uuid>,
        now_ms: i64,
        step: &mut Step,
    ) -> Result<(), GroupError> {
        let mut states = find(&self.groups, name)?.states().clone();
        states.finish_deletion(topics);
        self.execute_share(name, Plan::of_states(states), now_ms, step)
    }

    /// Forgets that groups have state of deleted topics. The share coordinator deletes it itself.
    pub fn share_topics_deleted(
        &mut self,
        topics: &BTreeMap<Uuid, String>,
        now_ms: i64,
        step: &mut Step,
    ) {
        let has_state = |group: &Group| {
            let names = group.as_share().map(|group| &group.states().names);
            names.is_some_and(|names| topics.keys().any(|topic| names.contains_key(topic)))
        };
        let groups = self.groups.iter().filter(|(_, group)| has_state(group));
        let groups: Vec<String> = groups.map(|(name, _)| name.clone()).collect();
        for name in groups {
            let Ok(group) = find(&self.groups, &name) else { continue };
            let mut states = group.states().clone();
            states.forget_topics(|topic| topics.contains_key(topic));
            // A record that is shorter than the last one fits.
            let _ = self.execute_share(&name, Plan::of_states(states), now_ms, step);
        }
    }
}

fn check_empty(group: &share::Group) -> Result<(), GroupError> {
    if group.is_empty() { Ok(()) } else { Err(GroupError::NonEmptyGroup) }
}

/// Adds all partitions of topics whose deletion has begun before, and may have failed.
fn complete(partitions: &mut Partitions, topics: &BTreeSet<Uuid>, cluster: &dyn Cluster) {
    for Topic { id, partitions: count, .. } in topics.iter().filter_map(|id| cluster.topic(*id)) {
        partitions.entry(id).or_insert_with(|| (0..count).collect());
    }
}

fn answer(partition_index: i32, is_unknown: bool) -> AlterShareGroupOffsetsResponsePartition {
    let error = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    AlterShareGroupOffsetsResponsePartition {
        partition_index,
        error_code: if is_unknown { error } else { ErrorCode::NONE },
        error_message: is_unknown
            .then(|| "This server does not host this topic-partition.".to_owned()),
    }
}
