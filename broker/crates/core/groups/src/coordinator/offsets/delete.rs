//! OffsetDelete, and offset removal on topic deletion.

use std::collections::BTreeMap;

use barnabas_wire::api::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteResponse, OffsetDeleteResponsePartition,
    OffsetDeleteResponseTopic,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::committed_offset::CommittedOffset;
use crate::coordinator::Coordinator;
use crate::error::GroupError;
use crate::group::Group;
use crate::output::GroupOutput;
use crate::record;

impl Coordinator {
    /// Deletes offsets of topics that the group is not subscribed to.
    pub fn delete_offsets(
        &mut self,
        request: &OffsetDeleteRequest,
        output: &mut GroupOutput,
    ) -> OffsetDeleteResponse {
        let mut response = OffsetDeleteResponse::default();
        let group = self.group(&request.group_id).ok_or(GroupError::GroupIdNotFound);
        if let Err(error) = group.and_then(Group::check_offset_delete) {
            response.error_code = error.code();
            return response;
        }
        for topic in &request.topics {
            let mut topic_response =
                OffsetDeleteResponseTopic { name: topic.name.clone(), partitions: Vec::new() };
            for partition in &topic.partitions {
                let index = partition.partition_index;
                let outcome = self.delete_offset(&request.group_id, &topic.name, index, output);
                topic_response.partitions.push(OffsetDeleteResponsePartition {
                    partition_index: index,
                    error_code: outcome.map_or_else(GroupError::code, |()| ErrorCode::NONE),
                });
            }
            response.topics.push(topic_response);
        }
        response
    }

    /// Deletes the offsets of deleted topics, but not of recreated topics with the same name.
    pub fn topics_deleted(&mut self, topics: &BTreeMap<Uuid, String>, output: &mut GroupOutput) {
        let is_deleted = |name: &str, _: i32, committed: &CommittedOffset| {
            if committed.topic_id == Uuid::ZERO {
                return topics.values().any(|deleted| deleted == name);
            }
            topics.contains_key(&committed.topic_id)
        };
        for group in self.offsets().groups_with_offsets() {
            let tombstones = self.offsets_mut().remove_where(&group, is_deleted);
            output.records.extend(tombstones.unwrap_or_default());
        }
    }

    fn delete_offset(
        &mut self,
        group: &str,
        topic: &str,
        partition: i32,
        output: &mut GroupOutput,
    ) -> Result<(), GroupError> {
        if self.group(group).is_some_and(|group| group.is_subscribed_to(topic)) {
            return Err(GroupError::GroupSubscribedToTopic);
        }
        if self.offsets_mut().remove(group, topic, partition) {
            let tombstone = record::offset(group, topic, partition, None);
            output.records.push(tombstone.map_err(|_| GroupError::InvalidRequest)?);
        }
        Ok(())
    }
}
