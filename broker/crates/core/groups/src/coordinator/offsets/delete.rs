//! OffsetDelete.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteResponse, OffsetDeleteResponsePartition,
    OffsetDeleteResponseTopic,
};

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
