//! A controller in another process.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use barnabas_client::{PeerAddress, PeerError, Peers};
use barnabas_controller::{Request, Response};
use barnabas_metadata::METADATA_TOPIC;
use barnabas_quorum::QuorumView;
use barnabas_runtime::network::Dialer;
use barnabas_wire::api::describe_quorum::{
    DescribeQuorumRequest, RequestPartitionData, RequestTopicData,
};
use barnabas_wire::api::{DescribeAclsRequest, EnvelopeRequest, EnvelopeResponse};
use barnabas_wire::{ApiKey, ErrorCode};

use super::{ForwardOutcome, forward, quorum_view};

/// `AclOperation.ANY` and `AclPermissionType.ANY`.
const ANY: i8 = 1;
/// `ResourceType.CLUSTER`.
const CLUSTER: i8 = 4;

/// The outcome of one attempt to reach the controller.
pub(super) enum AttemptOutcome {
    Responded(Response),
    /// The controller lost leadership or the connection broke. The request may have been applied.
    Unknown,
    /// The controller is unreachable.
    Unreachable,
}

/// Connections to controllers, separated so that heartbeats do not queue behind slow requests.
#[derive(Debug)]
pub(super) struct RemoteController {
    heartbeats: Peers,
    alterations: Peers,
    /// Link steps are DescribeConfigs requests, which start only after all earlier requests.
    links: Peers,
    /// DescribeAcls waits for earlier requests too.
    authorizer_checks: Peers,
    /// The result of the last check, so that only a change is logged.
    lacks_authorizer: AtomicBool,
    pub(super) others: Peers,
    pub(super) dialer: Arc<dyn Dialer>,
}

impl RemoteController {
    pub(super) fn new(dialer: &Arc<dyn Dialer>, node: i32, setup: Duration) -> Self {
        let peers = |purpose: &str| {
            Peers::new(Arc::clone(dialer), format!("broker-{node}-{purpose}"))
                .with_setup_timeout(setup)
        };
        Self {
            heartbeats: peers("heartbeat"),
            alterations: peers("alter-partition"),
            links: peers("link-steps"),
            authorizer_checks: peers("authorizer-check"),
            lacks_authorizer: AtomicBool::new(false),
            others: peers("forwarding"),
            dialer: Arc::clone(dialer),
        }
    }

    pub(super) async fn send(
        &self,
        to: &PeerAddress,
        request: Request,
        limit: Duration,
    ) -> AttemptOutcome {
        let peers = match request {
            Request::BrokerHeartbeat(_) | Request::BrokerRegistration(_) => &self.heartbeats,
            Request::AlterPartition(_) => &self.alterations,
            Request::Link(_) => &self.links,
            _ => &self.others,
        };
        match forward::send(peers, to, request, limit).await {
            Ok(response) if forward::is_not_controller(&response) => AttemptOutcome::Unknown,
            Ok(response) => AttemptOutcome::Responded(response),
            Err(error) => {
                tracing::debug!(controller = %to, %error, "no response from the controller");
                match error {
                    PeerError::Unreachable(_) => AttemptOutcome::Unreachable,
                    _ => AttemptOutcome::Unknown,
                }
            }
        }
    }

    /// Checks that the controller would apply ACLs to an envelope. The result is not cached,
    /// because a controller can restart with other configs before this node notices an election.
    pub(super) async fn check_authorizer(
        &self,
        to: &PeerAddress,
        limit: Duration,
    ) -> Result<(), ForwardOutcome> {
        let matches_nothing = DescribeAclsRequest {
            resource_type_filter: CLUSTER,
            resource_name_filter: Some("none".to_owned()),
            operation: ANY,
            permission_type: ANY,
            principal_filter: None,
            host_filter: None,
            ..DescribeAclsRequest::default()
        };
        let code = match self.authorizer_checks.call(to, matches_nothing, limit).await {
            Ok(response) => response.error_code,
            Err(PeerError::Unsupported(_)) => return Err(ForwardOutcome::Declined),
            Err(error) => {
                tracing::debug!(controller = %to, %error, "no response from the controller");
                return Err(ForwardOutcome::Unreachable);
            }
        };
        let is_missing = code == ErrorCode::SECURITY_DISABLED;
        if !self.lacks_authorizer.swap(is_missing, Ordering::Relaxed) && is_missing {
            tracing::warn!(
                controller = %to,
                "the active controller has no authorizer, so this broker authorizes the requests \
                 that it forwards, and ACLs cannot be changed: set authorizer.class.name there"
            );
        }
        match code {
            ErrorCode::NONE | ErrorCode::CLUSTER_AUTHORIZATION_FAILED => Ok(()),
            _ => Err(ForwardOutcome::Declined),
        }
    }

    /// Forwards a client's request.
    pub(super) async fn deliver(
        &self,
        to: &PeerAddress,
        envelope: EnvelopeRequest,
        limit: Duration,
    ) -> ForwardOutcome {
        match self.others.call(to, envelope, limit).await {
            Ok(EnvelopeResponse { error_code: ErrorCode::NONE, response_data: Some(response) }) => {
                ForwardOutcome::Responded(response)
            }
            Ok(EnvelopeResponse { error_code: ErrorCode::NOT_CONTROLLER, .. }) => {
                ForwardOutcome::Unknown
            }
            Ok(EnvelopeResponse { error_code: ErrorCode::UNKNOWN_SERVER_ERROR, .. }) => {
                tracing::warn!(controller = %to, "the controller failed to handle a request");
                ForwardOutcome::Failed
            }
            Ok(EnvelopeResponse { error_code, .. }) => {
                tracing::debug!(controller = %to, error = %error_code, "envelope rejected");
                ForwardOutcome::Declined
            }
            Err(PeerError::Unsupported(ApiKey::Envelope)) => ForwardOutcome::Declined,
            Err(error) => {
                tracing::debug!(controller = %to, %error, "no response from the controller");
                match error {
                    PeerError::Unreachable(_) => ForwardOutcome::Unreachable,
                    _ => ForwardOutcome::Unknown,
                }
            }
        }
    }

    pub(super) fn is_visible_to_clients(request: &Request) -> bool {
        forward::is_visible_to_clients(request)
    }

    /// The replication progress, if the controller is the leader.
    pub(super) async fn describe_quorum(
        &self,
        to: &PeerAddress,
        limit: Duration,
    ) -> Option<QuorumView> {
        let topic = RequestTopicData {
            topic_name: METADATA_TOPIC.to_owned(),
            partitions: vec![RequestPartitionData { partition_index: 0 }],
        };
        let request = DescribeQuorumRequest { topics: vec![topic] };
        quorum_view::from_wire(self.others.call(to, request, limit).await.ok()?)
    }
}

#[cfg(test)]
mod tests;
