//! Envelope forwarding against a mock controller.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::link_wire::reply;
use barnabas_controller::{Request, Response, WithPrincipal};
use barnabas_metadata::link::{LinkRequest, LinkResponse};
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::api_versions::ApiVersion;
use barnabas_wire::api::describe_configs::{DescribeConfigsResponse, DescribeConfigsResult};
use barnabas_wire::api::{
    ApiVersionsResponse, CreateDelegationTokenRequest, DescribeAclsResponse, EnvelopeRequest,
    EnvelopeResponse, ExpireDelegationTokenRequest, RenewDelegationTokenRequest,
};
use barnabas_wire::{
    ApiKey, Decoder, ErrorCode, Message, RequestHeader, SecretBytes, encode_response,
};
use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

use super::{AttemptOutcome, ForwardOutcome, RemoteController};
use crate::access::Principal;

const LIMIT: Duration = Duration::from_secs(5);

/// Connects once.
#[derive(Debug)]
struct OneShotDialer(Mutex<Option<DuplexStream>>);

impl Dialer for OneShotDialer {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let stream = self.0.lock().unwrap().take();
        Box::pin(async move {
            let stream = stream.ok_or(io::ErrorKind::ConnectionRefused)?;
            Ok(Box::new(stream) as Box<dyn PeerStream>)
        })
    }
}

async fn respond(controller: &mut DuplexStream, response: &impl Message) {
    let size = controller.read_i32().await.unwrap();
    let mut frame = vec![0; usize::try_from(size).unwrap()];
    controller.read_exact(&mut frame).await.unwrap();
    let header = RequestHeader::decode(&mut Decoder::new(frame.into())).unwrap();
    let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
    let frame = encode_response(key, version, id, response).unwrap();
    controller.write_all(&frame.bytes).await.unwrap();
}

/// Forwards an envelope to a controller that supports `served` and returns `response`.
async fn deliver(served: ApiKey, response: Option<EnvelopeResponse>) -> ForwardOutcome {
    let (near, mut controller) = tokio::io::duplex(1 << 16);
    let dialer: Arc<dyn Dialer> = Arc::new(OneShotDialer(Mutex::new(Some(near))));
    let remote = RemoteController::new(&dialer, 1, Duration::from_secs(2));
    let to = PeerAddress { id: 2, host: "controller".to_owned(), port: 9 };
    let serve = async {
        let api = ApiVersion { api_key: served as i16, min_version: 0, max_version: 0 };
        let versions =
            ApiVersionsResponse { api_keys: vec![api], ..ApiVersionsResponse::default() };
        respond(&mut controller, &versions).await;
        if let Some(response) = response {
            respond(&mut controller, &response).await;
        }
    };
    tokio::join!(remote.deliver(&to, EnvelopeRequest::default(), LIMIT), serve).0
}

#[tokio::test(start_paused = true)]
async fn declines_envelope_for_older_controller() {
    assert_eq!(deliver(ApiKey::CreateTopics, None).await, ForwardOutcome::Declined);
}

#[tokio::test(start_paused = true)]
async fn envelope_error_code_determines_retry() {
    let data = SecretBytes(Bytes::from_static(b"response"));
    let cases = [
        (ErrorCode::NONE, Some(data.clone()), ForwardOutcome::Responded(data)),
        (ErrorCode::NOT_CONTROLLER, None, ForwardOutcome::Unknown),
        (ErrorCode::UNSUPPORTED_VERSION, None, ForwardOutcome::Declined),
        // The request may have been applied, and a retry could create a second token.
        (ErrorCode::UNKNOWN_SERVER_ERROR, None, ForwardOutcome::Failed),
    ];
    for (error_code, response_data, expected) in cases {
        let response = EnvelopeResponse { response_data, error_code };
        assert_eq!(deliver(ApiKey::Envelope, Some(response)).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_proven_authorizer_passes_the_check() {
    let (near, mut controller) = tokio::io::duplex(1 << 16);
    let dialer: Arc<dyn Dialer> = Arc::new(OneShotDialer(Mutex::new(Some(near))));
    let remote = RemoteController::new(&dialer, 1, Duration::from_secs(2));
    let to = PeerAddress { id: 2, host: "controller".to_owned(), port: 9 };
    let cases = [
        (ErrorCode::NONE, Ok(())),
        (ErrorCode::SECURITY_DISABLED, Err(ForwardOutcome::Declined)),
        (ErrorCode::CLUSTER_AUTHORIZATION_FAILED, Ok(())),
        (ErrorCode::UNKNOWN_SERVER_ERROR, Err(ForwardOutcome::Declined)),
    ];
    let serve = async {
        let api_key = ApiKey::DescribeAcls as i16;
        let api_keys = vec![ApiVersion { api_key, min_version: 3, max_version: 3 }];
        respond(&mut controller, &ApiVersionsResponse { api_keys, ..Default::default() }).await;
        for &(error_code, _) in &cases {
            let response = DescribeAclsResponse { error_code, ..Default::default() };
            respond(&mut controller, &response).await;
        }
    };
    let check = async {
        for (code, expected) in &cases {
            assert_eq!(remote.check_authorizer(&to, LIMIT).await, *expected, "{code}");
        }
    };
    tokio::join!(check, serve);
    assert_eq!(remote.check_authorizer(&to, LIMIT).await, Err(ForwardOutcome::Unreachable));
}

#[tokio::test(start_paused = true)]
async fn token_request_returns_not_controller_during_failover() {
    let dialer: Arc<dyn Dialer> = Arc::new(OneShotDialer(Mutex::new(None)));
    let remote = RemoteController::new(&dialer, 1, Duration::from_secs(2));
    let to = PeerAddress { id: 2, host: "controller".to_owned(), port: 9 };
    let user = || Principal::user("ann");
    let requests = [
        Request::CreateDelegationToken(WithPrincipal {
            user: user(),
            request: CreateDelegationTokenRequest::default(),
        }),
        Request::ExpireDelegationToken(WithPrincipal {
            user: user(),
            request: ExpireDelegationTokenRequest::default(),
        }),
        Request::RenewDelegationToken(WithPrincipal {
            user: user(),
            request: RenewDelegationTokenRequest::default(),
        }),
    ];
    for request in requests {
        let code = match remote.send(&to, request, LIMIT).await {
            AttemptOutcome::Responded(Response::CreateDelegationToken(response)) => {
                response.error_code
            }
            AttemptOutcome::Responded(Response::ExpireDelegationToken(response)) => {
                response.error_code
            }
            AttemptOutcome::Responded(Response::RenewDelegationToken(response)) => {
                response.error_code
            }
            _ => panic!("expected a delegation token response"),
        };
        assert_eq!(code, ErrorCode::NOT_CONTROLLER);
    }
}

#[tokio::test(start_paused = true)]
async fn link_requests_have_own_connection_and_follow_failover() {
    let (near, mut controller) = tokio::io::duplex(1 << 16);
    let dialer: Arc<dyn Dialer> = Arc::new(OneShotDialer(Mutex::new(Some(near))));
    let remote = RemoteController::new(&dialer, 1, Duration::from_secs(2));
    let to = PeerAddress { id: 2, host: "controller".to_owned(), port: 9 };
    let serve = async {
        let api_key = ApiKey::DescribeConfigs as i16;
        let api_keys = vec![ApiVersion { api_key, min_version: 4, max_version: 4 }];
        respond(&mut controller, &ApiVersionsResponse { api_keys, ..Default::default() }).await;
        for error_code in [ErrorCode::NOT_CONTROLLER, ErrorCode::NONE] {
            let configs = reply(&LinkResponse { revision: 7, ..LinkResponse::default() });
            let results = vec![DescribeConfigsResult { error_code, configs, ..Default::default() }];
            let response = DescribeConfigsResponse { throttle_time_ms: 0, results };
            respond(&mut controller, &response).await;
        }
    };
    let send = async {
        let request = Request::Link(LinkRequest::Delete { name: "old".to_owned() });
        assert!(matches!(remote.send(&to, request.clone(), LIMIT).await, AttemptOutcome::Unknown));
        remote.send(&to, request, LIMIT).await
    };
    let (outcome, ()) = tokio::join!(send, serve);
    assert!(matches!(outcome, AttemptOutcome::Responded(Response::Link(it)) if it.revision == 7));
    let forwarded = remote.deliver(&to, EnvelopeRequest::default(), LIMIT).await;
    assert_eq!(forwarded, ForwardOutcome::Unreachable, "should need a second connection");
}
