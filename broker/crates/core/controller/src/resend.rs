//! Retries of controller requests whose first attempt has an unknown outcome.
//!
//! The first attempt may have succeeded: if the controller fails after replicating the records, it
//! sends no response but its successor commits them. Apache Kafka's brokers resend the request, and
//! the client gets "already exists" for the topic that it just created. This module converts errors
//! that are explained by a successful first attempt into success.

use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::image::{PartitionImage, TopicImage};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
};
use barnabas_wire::api::create_partitions::{CreatePartitionsRequest, CreatePartitionsResponse};
use barnabas_wire::api::create_topics::{
    CreatableTopic, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};
use barnabas_wire::api::delete_acls::{DeleteAclsRequest, DeleteAclsResponse};
use barnabas_wire::api::delete_topics::{DeleteTopicsRequest, DeleteTopicsResponse};

use crate::request::{Request, Response};
use crate::{acl_filter, matching_acl};

/// A deletion is retried at least this long, which outlasts a controller election.
const DELETION_TIMEOUT_MIN: Duration = Duration::from_secs(5);

/// How long to retry a request, at most `limit`. A deletion ends at its client's timeout, after
/// which the client may create a topic of the same name.
#[must_use]
pub fn retry_timeout(request: &Request, limit: Duration) -> Duration {
    match request {
        Request::DeleteTopics(request) if request.timeout_ms > 0 => {
            let timeout = Duration::from_millis(request.timeout_ms.unsigned_abs().into());
            limit.min(timeout.max(DELETION_TIMEOUT_MIN))
        }
        _ => limit,
    }
}

/// Makes a request safe to retry. Deletions are rewritten to use topic ids, so that a retry cannot
/// delete a new topic with the same name.
#[must_use]
pub fn prepare_retry(mut request: Request, before: &Image) -> Request {
    if let Request::DeleteTopics(request) = &mut request {
        for name in std::mem::take(&mut request.topic_names) {
            request.topics.push(barnabas_wire::api::delete_topics::DeleteTopicState {
                name: Some(name),
                ..Default::default()
            });
        }
        for topic in &mut request.topics {
            let existing = topic.name.as_deref().and_then(|name| before.topics.by_name(name));
            if let Some(current) = existing {
                topic.topic_id = current.id;
                topic.name = None;
            }
        }
    }
    request
}

/// Adjusts the response to a retried request. `before` is the metadata at the first attempt, and
/// `now` is the metadata after the response.
#[must_use]
pub fn adjust_response(
    request: &Request,
    response: Response,
    before: &Image,
    now: &Image,
) -> Response {
    match (request, response) {
        (Request::CreateTopics(request), Response::CreateTopics(response)) => {
            Response::CreateTopics(adjust_create_topics(request, response, before, now))
        }
        (Request::DeleteTopics(request), Response::DeleteTopics(response)) => {
            Response::DeleteTopics(adjust_delete_topics(request, response, before, now))
        }
        (Request::DeleteAcls(request), Response::DeleteAcls(response)) => {
            Response::DeleteAcls(adjust_delete_acls(request, response, before, now))
        }
        (Request::CreatePartitions(request), Response::CreatePartitions(response)) => {
            Response::CreatePartitions(adjust_create_partitions(request, response, before, now))
        }
        (Request::UnregisterBroker(request), Response::UnregisterBroker(mut response)) => {
            if response.error_code == ErrorCode::BROKER_ID_NOT_REGISTERED
                && before.cluster.broker(request.broker_id).is_some()
            {
                response.error_code = ErrorCode::NONE;
                response.error_message = None;
            }
            Response::UnregisterBroker(response)
        }
        (Request::UnregisterController(request), Response::UnregisterController(mut response)) => {
            if response.error_code == ErrorCode::CONTROLLER_ID_NOT_REGISTERED
                && before.cluster.controller(request.controller_id).is_some()
            {
                response.error_code = ErrorCode::NONE;
                response.error_message = None;
            }
            Response::UnregisterController(response)
        }
        (
            Request::AlterUserScramCredentials(request),
            Response::AlterUserScramCredentials(response),
        ) => Response::AlterUserScramCredentials(adjust_scram(request, response, before)),
        (_, Response::AlterPartitionReassignments(mut response)) => {
            for topic in &mut response.responses {
                for result in &mut topic.partitions {
                    let partition = partition(before, &topic.name, result.partition_index);
                    if result.error_code == ErrorCode::NO_REASSIGNMENT_IN_PROGRESS
                        && partition.is_some_and(PartitionImage::is_reassigning)
                    {
                        result.error_code = ErrorCode::NONE;
                        result.error_message = None;
                    }
                }
            }
            Response::AlterPartitionReassignments(response)
        }
        (_, Response::ElectLeaders(mut response)) => {
            for topic in &mut response.replica_election_results {
                for result in &mut topic.partition_result {
                    let leader = |image| partition(image, &topic.topic, result.partition_id);
                    let leader = |image| leader(image).map(|partition| partition.leader);
                    if result.error_code == ErrorCode::ELECTION_NOT_NEEDED
                        && leader(before) != leader(now)
                    {
                        result.error_code = ErrorCode::NONE;
                        result.error_message = None;
                    }
                }
            }
            Response::ElectLeaders(response)
        }
        // The other requests are idempotent.
        (_, response) => response,
    }
}

fn adjust_scram(
    request: &AlterUserScramCredentialsRequest,
    mut response: AlterUserScramCredentialsResponse,
    before: &Image,
) -> AlterUserScramCredentialsResponse {
    for result in &mut response.results {
        let existed = request.deletions.iter().any(|deletion| {
            deletion.name == result.user
                && before.scram.get(deletion.mechanism, &deletion.name).is_some()
        });
        if result.error_code == ErrorCode::RESOURCE_NOT_FOUND && existed {
            result.error_code = ErrorCode::NONE;
            result.error_message = None;
        }
    }
    response
}

fn partition<'a>(image: &'a Image, topic: &str, id: i32) -> Option<&'a PartitionImage> {
    image.topics.by_name(topic)?.partition(id).map(|partition| &**partition)
}

fn adjust_create_topics(
    request: &CreateTopicsRequest,
    mut response: CreateTopicsResponse,
    before: &Image,
    now: &Image,
) -> CreateTopicsResponse {
    if request.validate_only {
        return response;
    }
    for result in &mut response.topics {
        let rejected = result.error_code == ErrorCode::TOPIC_ALREADY_EXISTS;
        let requested = request.topics.iter().find(|topic| topic.name == result.name);
        if let Some(requested) = requested.filter(|_| rejected)
            && before.topics.by_name(&result.name).is_none()
            && let Some(topic) = now.topics.by_name(&result.name)
            && matches_request(topic, requested)
        {
            *result = CreatableTopicResult {
                name: requested.name.clone(),
                topic_id: topic.id,
                error_message: None,
                configs: Some(Vec::new()),
                // Configs are omitted because the defaults may have changed since creation.
                topic_config_error_code: ErrorCode::UNKNOWN_SERVER_ERROR,
                ..CreatableTopicResult::default()
            };
        }
    }
    response
}

/// Whether the topic has the requested partitions and replicas.
fn matches_request(topic: &TopicImage, requested: &CreatableTopic) -> bool {
    if !requested.assignments.is_empty() {
        let placed = |at: i32, replicas: &[i32]| {
            topic.partitions.get(&at).is_some_and(|partition| partition.replicas == replicas)
        };
        return requested.assignments.len() == topic.partitions.len()
            && requested.assignments.iter().all(|a| placed(a.partition_index, &a.broker_ids));
    }
    let count = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
    let factor = topic.partitions.values().next().map_or(0, |first| first.replicas.len());
    let factor = i16::try_from(factor).unwrap_or(i16::MAX);
    ([-1, count].contains(&requested.num_partitions) || !requested.restore_from.is_empty())
        && [-1, factor].contains(&requested.replication_factor)
}

fn adjust_delete_topics(
    request: &DeleteTopicsRequest,
    mut response: DeleteTopicsResponse,
    before: &Image,
    now: &Image,
) -> DeleteTopicsResponse {
    let by_name = |name: &str| {
        let names = request.topics.iter().filter_map(|topic| topic.name.as_deref());
        names
            .chain(request.topic_names.iter().map(String::as_str))
            .any(|requested| requested == name)
    };
    for result in &mut response.responses {
        let Some(topic) = before.topics.by_id(result.topic_id) else { continue };
        let is_gone = now.topics.by_id(result.topic_id).is_none();
        if result.error_code == ErrorCode::UNKNOWN_TOPIC_ID && is_gone {
            result.error_code = ErrorCode::NONE;
            result.error_message = None;
        }
        if result.error_code == ErrorCode::NONE || by_name(&topic.name) {
            result.name = Some(topic.name.to_string());
        }
    }
    response
}

/// For filters that no longer match anything, reports the ACLs removed since the first attempt.
fn adjust_delete_acls(
    request: &DeleteAclsRequest,
    mut response: DeleteAclsResponse,
    before: &Image,
    now: &Image,
) -> DeleteAclsResponse {
    for (filter, result) in request.filters.iter().zip(&mut response.filter_results) {
        if result.error_code == ErrorCode::NONE && result.matching_acls.is_empty() {
            let filter = acl_filter(filter);
            let matching = before.acls.candidates(&filter).filter(|entry| filter.matches(entry));
            let gone = matching.filter(|entry| now.acls.get(entry.id).is_none());
            result.matching_acls = gone.map(|entry| matching_acl(entry)).collect();
        }
    }
    response
}

fn adjust_create_partitions(
    request: &CreatePartitionsRequest,
    mut response: CreatePartitionsResponse,
    before: &Image,
    now: &Image,
) -> CreatePartitionsResponse {
    let count = |image: &Image, name: &str| image.topics.by_name(name).map(|t| t.partitions.len());
    for result in &mut response.results {
        let requested = request.topics.iter().find(|topic| topic.name == result.name);
        let requested = requested.and_then(|topic| usize::try_from(topic.count).ok());
        let (then, now) = (count(before, &result.name), count(now, &result.name));
        if result.error_code == ErrorCode::INVALID_PARTITIONS
            && now == requested
            && then.is_some_and(|then| Some(then) < requested)
        {
            result.error_code = ErrorCode::NONE;
            result.error_message = None;
        }
    }
    response
}

#[cfg(test)]
mod tests;
