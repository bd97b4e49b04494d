//! DeleteTopics requests that reach the controller late.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_controller::{Request, Response};
use barnabas_metadata::Image;
use barnabas_metadata::image::Provenance;
use barnabas_net::ListenerRole;
use barnabas_quorum::QuorumView;
use barnabas_server::access::Principal;
use barnabas_server::controller_link::{
    ControllerLink, ControllerScope, ControllerUnavailable, ForwardOutcome, QuorumState,
};
use barnabas_wire::api::EnvelopeRequest;
use barnabas_wire::api::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};
use barnabas_wire::{ApiKey, ErrorCode};
use futures::future::BoxFuture;
use tokio::time::{Instant, sleep};

use super::server::{TOPIC, TOPIC_ID};
use crate::support::{Builder, LocalClient, connection, parts, records, requests};

const TIMEOUT: Duration = Duration::from_secs(8);

/// A controller on which [`TOPIC`] has been recreated with another id.
#[derive(Debug, Default)]
struct Recreated {
    /// How long an attempt takes.
    delay: Duration,
    is_unreachable: bool,
    deleted: Mutex<Vec<String>>,
}

impl ControllerLink for Recreated {
    fn send(
        &self,
        _: ControllerScope,
        request: Request,
    ) -> BoxFuture<'_, Result<Response, ControllerUnavailable>> {
        let Request::DeleteTopics(request) = request else { panic!("{request:?}") };
        let delete = |DeleteTopicState { name, topic_id }| {
            self.deleted.lock().unwrap().extend(name.clone());
            let error_code =
                if name.is_some() { ErrorCode::NONE } else { ErrorCode::UNKNOWN_TOPIC_ID };
            DeletableTopicResult { name, topic_id, error_code, error_message: None }
        };
        let responses = request.topics.into_iter().map(delete).collect();
        let response = DeleteTopicsResponse { throttle_time_ms: 0, responses };
        Box::pin(std::future::ready(Ok(Response::DeleteTopics(response))))
    }

    fn deliver(
        &self,
        _: ApiKey,
        _: EnvelopeRequest,
        _: bool,
        _: Instant,
    ) -> BoxFuture<'_, ForwardOutcome> {
        Box::pin(async {
            sleep(self.delay).await;
            if self.is_unreachable { ForwardOutcome::Unreachable } else { ForwardOutcome::Declined }
        })
    }

    fn describe_quorum(
        &self,
        _: ControllerScope,
    ) -> BoxFuture<'_, Result<QuorumView, ControllerUnavailable>> {
        Box::pin(std::future::ready(Err(ControllerUnavailable)))
    }

    fn quorum_state(&self) -> QuorumState {
        QuorumState::default()
    }

    fn peer(
        &self,
        _: barnabas_quorum::Request,
    ) -> BoxFuture<'_, Result<barnabas_quorum::Response, ControllerUnavailable>> {
        Box::pin(std::future::ready(Err(ControllerUnavailable)))
    }
}

/// Deletes [`TOPIC`] by name through a broker that has its old id. Returns the error code, and
/// whether the new topic was deleted.
async fn delete(controller: Recreated) -> (ErrorCode, bool) {
    let (node, controller) = (Builder::new(parts()).build(), Arc::new(controller));
    let topic = records::topic(TOPIC, TOPIC_ID, 1, &[1]);
    node.cluster.image.store(Arc::new(Image::from_records(&topic, Provenance::default()).unwrap()));
    node.cluster.controller.set(Arc::clone(&controller) as _).unwrap();
    let context = connection(Principal::anonymous(), "PLAINTEXT", ListenerRole::Broker);
    let timeout_ms = i32::try_from(TIMEOUT.as_millis()).unwrap();
    let request = DeleteTopicsRequest { timeout_ms, ..requests::delete_topic(TOPIC) };
    let response = LocalClient::new(&node, context).call(4, &request).await;
    let [result] = &response.responses[..] else { panic!("{response:?}") };
    assert_eq!(result.name.as_deref(), Some(TOPIC));
    let is_deleted = !controller.deleted.lock().unwrap().is_empty();
    (result.error_code, is_deleted)
}

#[tokio::test(start_paused = true)]
async fn late_deletion_spares_recreated_topic() {
    let controller = Recreated { delay: TIMEOUT * 2, ..Recreated::default() };
    assert_eq!(delete(controller).await, (ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, false));
}

#[tokio::test(start_paused = true)]
async fn broker_with_stale_metadata_deletes_by_name() {
    assert_eq!(delete(Recreated::default()).await, (ErrorCode::NONE, true));
}

#[tokio::test(start_paused = true)]
async fn deletion_ends_at_its_timeout() {
    let (started, delay) = (Instant::now(), Duration::from_millis(20));
    let controller = Recreated { delay, is_unreachable: true, ..Recreated::default() };
    assert_eq!(delete(controller).await, (ErrorCode::NOT_CONTROLLER, false));
    assert_eq!(started.elapsed().as_secs(), TIMEOUT.as_secs());
}
