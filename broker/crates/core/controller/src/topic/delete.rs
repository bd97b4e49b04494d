//! DeleteTopics.

use std::sync::Arc;

use barnabas_metadata::image::TopicImage;
use barnabas_metadata::record::{MetadataRecord, RemoveTopicRecord};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};

use crate::duplicates::duplicates;
use crate::{ApiError, Controller, ControllerResult, RECORDS_PER_OPERATION_MAX};

impl Controller {
    pub(crate) fn delete_topics(
        &mut self,
        request: &DeleteTopicsRequest,
    ) -> ControllerResult<DeleteTopicsResponse> {
        // Versions up to 5 have only names; later versions have names or ids.
        let mut requested = request.topics.clone();
        requested.extend(request.topic_names.iter().map(|name| DeleteTopicState {
            name: Some(name.clone()),
            ..DeleteTopicState::default()
        }));
        let mut records: Vec<MetadataRecord> = Vec::new();
        let mut responses = Vec::with_capacity(requested.len());
        let found: Vec<_> = requested.iter().map(|topic| self.find(topic)).collect();
        let duplicated = duplicates(found.iter().flatten().map(|topic| topic.id));
        for (topic, found) in requested.iter().zip(found) {
            let result = found.and_then(|found| {
                if duplicated.contains(&found.id) {
                    let message = "duplicate topic in the request";
                    return Err(ApiError::new(ErrorCode::INVALID_REQUEST, message));
                }
                if records.len() >= RECORDS_PER_OPERATION_MAX {
                    let message =
                        format!("a request can delete at most {RECORDS_PER_OPERATION_MAX} topics");
                    return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
                }
                Ok(found)
            });
            responses.push(match result {
                Ok(found) => {
                    records.push(RemoveTopicRecord { topic_id: found.id }.into());
                    DeletableTopicResult {
                        name: Some(found.name.to_string()),
                        topic_id: found.id,
                        ..DeletableTopicResult::default()
                    }
                }
                Err(error) => DeletableTopicResult {
                    name: topic.name.clone(),
                    topic_id: topic.topic_id,
                    error_code: error.code,
                    error_message: Some(error.message),
                },
            });
        }
        ControllerResult::new(records, DeleteTopicsResponse { throttle_time_ms: 0, responses })
    }

    fn find(&self, topic: &DeleteTopicState) -> Result<Arc<TopicImage>, ApiError> {
        if !self.config.delete_topic {
            let message = "topic deletion is disabled: delete.topic.enable=false";
            return Err(ApiError::new(ErrorCode::TOPIC_DELETION_DISABLED, message));
        }
        match (&topic.name, topic.topic_id) {
            (Some(name), id) if id.is_zero() => {
                self.state.topics.by_name(name).cloned().ok_or_else(|| {
                    let message = format!("topic {name} does not exist");
                    ApiError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message)
                })
            }
            (None, id) if !id.is_zero() => self.state.topics.by_id(id).cloned().ok_or_else(|| {
                let message = format!("no topic has the id {id}");
                ApiError::new(ErrorCode::UNKNOWN_TOPIC_ID, message)
            }),
            _ => {
                let message = "specify either a topic name or a topic id";
                Err(ApiError::new(ErrorCode::INVALID_REQUEST, message))
            }
        }
    }
}
