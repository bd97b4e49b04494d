//! Connection tests against a mock peer.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::network::{Dialer, PeerStream, PeerTimeouts};
use barnabas_security::sasl::{Mechanism, SaslCredentials, Secret};
use barnabas_wire::api::api_versions::ApiVersion;
use barnabas_wire::api::fetch::{FetchTopic, FetchableTopicResponse, PartitionData};
use barnabas_wire::api::{
    ApiVersionsResponse, FetchRequest, FetchResponse, SaslAuthenticateRequest,
    SaslAuthenticateResponse, SaslHandshakeResponse, VoteRequest,
};
use barnabas_wire::{ApiKey, Decoder, ErrorCode, Message, Records, RequestHeader, encode_response};
use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

use crate::setup::SETUP_TIMEOUT;
use crate::versions::stable_versions;
use crate::{
    ConfiguredDialer, Credentials, ExclusiveConnection, IssuedToken, PeerAddress, PeerError, Peers,
    Probe, SaslDialer, SaslFailure,
};

const LIMIT: Duration = Duration::from_secs(5);

/// Returns prepared streams, then fails with `ConnectionRefused`. Counts the attempts.
#[derive(Debug, Default)]
struct MockDialer(Mutex<VecDeque<DuplexStream>>, Mutex<usize>);

impl Dialer for MockDialer {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        *self.1.lock().unwrap() += 1;
        let stream = self.0.lock().unwrap().pop_front();
        Box::pin(async move {
            let stream = stream.ok_or(io::ErrorKind::ConnectionRefused)?;
            Ok(Box::new(stream) as Box<dyn PeerStream>)
        })
    }
}

/// The other side of a connection.
struct MockPeer(DuplexStream);

impl MockPeer {
    async fn request(&mut self) -> (RequestHeader, Decoder) {
        let size = self.0.read_i32().await.unwrap();
        let mut frame = vec![0; usize::try_from(size).unwrap()];
        self.0.read_exact(&mut frame).await.unwrap();
        let mut decoder = Decoder::new(frame.into());
        (RequestHeader::decode(&mut decoder).unwrap(), decoder)
    }

    async fn reply(&mut self, header: &RequestHeader, version: i16, response: &impl Message) {
        let frame = encode_response(header.api_key, version, header.correlation_id, response);
        self.0.write_all(&frame.unwrap().bytes).await.unwrap();
    }

    async fn negotiate(&mut self, fetch_max: i16) {
        let (header, _) = self.request().await;
        assert_eq!(header.api_key, ApiKey::ApiVersions);
        let api = ApiVersion { api_key: 1, min_version: 4, max_version: fetch_max };
        let response =
            ApiVersionsResponse { api_keys: vec![api], ..ApiVersionsResponse::default() };
        self.reply(&header, header.api_version, &response).await;
    }

    /// Accepts any credentials and returns them. A lifetime of 0 never expires.
    async fn authenticate(&mut self, session_lifetime_ms: i64) -> Bytes {
        let (header, _) = self.request().await;
        assert_eq!(header.api_key, ApiKey::SaslHandshake);
        self.reply(&header, header.api_version, &SaslHandshakeResponse::default()).await;
        let (header, mut body) = self.request().await;
        assert_eq!(header.api_key, ApiKey::SaslAuthenticate);
        let request = SaslAuthenticateRequest::decode(&mut body, header.api_version).unwrap();
        let response =
            SaslAuthenticateResponse { session_lifetime_ms, ..SaslAuthenticateResponse::default() };
        self.reply(&header, header.api_version, &response).await;
        request.auth_bytes.0
    }
}

fn peers(connections: usize) -> (Peers, Arc<MockDialer>, Vec<MockPeer>) {
    let dialer = Arc::new(MockDialer::default());
    let mut mocks = Vec::new();
    for _ in 0..connections {
        let (near, far) = tokio::io::duplex(1 << 16);
        dialer.0.lock().unwrap().push_back(near);
        mocks.push(MockPeer(far));
    }
    (Peers::new(Arc::clone(&dialer) as _, "test".to_owned()), dialer, mocks)
}

fn address() -> PeerAddress {
    PeerAddress { id: 1, host: "peer".to_owned(), port: 9 }
}

fn fetched(records: &'static [u8]) -> FetchResponse {
    let records = Some(Records::Inline(Bytes::from_static(records)));
    let partitions = vec![PartitionData { records, ..PartitionData::default() }];
    let topic = FetchableTopicResponse { partitions, ..FetchableTopicResponse::default() };
    FetchResponse { responses: vec![topic], ..FetchResponse::default() }
}

#[tokio::test(start_paused = true)]
async fn pipelines_requests_in_the_negotiated_version() {
    let (peers, dialer, mut mocks) = peers(1);
    let to = address();
    let serve = async {
        let mock = &mut mocks[0];
        mock.negotiate(12).await;
        // Both requests arrive before the first response is sent.
        let (first, _) = mock.request().await;
        let (second, _) = mock.request().await;
        assert_eq!((first.api_version, second.api_version), (12, 12));
        mock.reply(&first, 12, &fetched(b"first")).await;
        mock.reply(&second, 12, &fetched(b"second")).await;
    };
    let call = || peers.call(&to, FetchRequest::default(), LIMIT);
    let (first, second, ()) = tokio::join!(call(), call(), serve);
    let records = |response: FetchResponse| response.responses[0].partitions[0].records.clone();
    assert_eq!(records(first.unwrap()).unwrap().bytes().unwrap(), &b"first"[..]);
    assert_eq!(records(second.unwrap()).unwrap().bytes().unwrap(), &b"second"[..]);
    let vote = peers.call(&to, VoteRequest::default(), LIMIT).await;
    assert_eq!(vote, Err(PeerError::Unsupported(ApiKey::Vote)));
    assert_eq!(*dialer.1.lock().unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn reconnects_after_broker_epoch_bump() {
    let (peers, dialer, mut mocks) = peers(2);
    let to = address();
    let serve = async {
        // The first connection stays open and silent after its responses.
        for mock in &mut mocks {
            mock.negotiate(12).await;
            for _ in 0..2 {
                let (header, _) = mock.request().await;
                mock.reply(&header, 12, &fetched(b"")).await;
            }
        }
    };
    let send = async {
        // The last epoch comes from older metadata.
        for epoch in [5, 5, 9, 5] {
            peers.record_broker_epoch(to.id, epoch);
            peers.call(&to, FetchRequest::default(), LIMIT).await.unwrap();
        }
    };
    tokio::join!(send, serve);
    assert_eq!(*dialer.1.lock().unwrap(), 2);
}

#[tokio::test(start_paused = true)]
async fn reports_oversized_response_only_to_its_request() {
    let (peers, _, mut mocks) = peers(1);
    let to = address();
    let serve = async {
        let mock = &mut mocks[0];
        mock.negotiate(12).await;
        mock.request().await;
        mock.request().await;
        mock.0.write_i32(i32::MAX).await.unwrap();
    };
    let call = || peers.call(&to, FetchRequest::default(), LIMIT);
    let (first, second, ()) = tokio::join!(call(), call(), serve);
    assert!(matches!(first, Err(PeerError::Frame(_))), "{first:?}");
    assert_eq!(second, Err(PeerError::Disconnected));
}

#[tokio::test(start_paused = true)]
async fn disconnect_fails_pending_requests_and_reconnects() {
    let (peers, _, mut mocks) = peers(2);
    let to = address();
    let serve = async {
        let mut mock = mocks.remove(0);
        mock.negotiate(18).await;
        mock.request().await;
        drop(mock);
    };
    let start = tokio::time::Instant::now();
    let (broken, ()) = tokio::join!(peers.call(&to, FetchRequest::default(), LIMIT), serve);
    assert_eq!(broken, Err(PeerError::Disconnected));
    assert_eq!(start.elapsed(), Duration::ZERO);
    let serve = async {
        let mock = &mut mocks[0];
        mock.negotiate(18).await;
        let (header, _) = mock.request().await;
        mock.reply(&header, 18, &fetched(b"")).await;
    };
    let (retried, ()) = tokio::join!(peers.call(&to, FetchRequest::default(), LIMIT), serve);
    assert!(retried.is_ok(), "{retried:?}");
}

#[tokio::test(start_paused = true)]
async fn refused_connection_fails_fast_and_backs_off() {
    let (peers, dialer, _) = peers(0);
    let to = address();
    for _ in 0..10 {
        let refused = peers.call(&to, FetchRequest::default(), LIMIT).await.unwrap_err();
        assert!(refused.is_connection_refused(), "{refused:?}");
    }
    assert_eq!(*dialer.1.lock().unwrap(), 1);
    tokio::time::sleep(Duration::from_secs(1)).await;
    let _ = peers.call(&to, FetchRequest::default(), LIMIT).await;
    assert_eq!(*dialer.1.lock().unwrap(), 2);
}

#[tokio::test(start_paused = true)]
async fn timeout_closes_the_connection() {
    let (peers, dialer, mut mocks) = peers(2);
    let to = address();
    let silent = async {
        mocks[0].negotiate(18).await;
        mocks[0].request().await;
    };
    let (result, ()) = tokio::join!(peers.call(&to, FetchRequest::default(), LIMIT), silent);
    assert_eq!(result, Err(PeerError::Timeout(LIMIT)));
    let serve = async {
        let mock = &mut mocks[1];
        mock.negotiate(18).await;
        let (header, _) = mock.request().await;
        mock.reply(&header, 18, &fetched(b"")).await;
    };
    let (retried, ()) = tokio::join!(peers.call(&to, FetchRequest::default(), LIMIT), serve);
    assert!(retried.is_ok(), "{retried:?}");
    assert_eq!(*dialer.1.lock().unwrap(), 2);
}

/// Sends the first `pieces` tenths of a response, each after a pause just short of the timeout.
async fn trickle(mock: &mut MockPeer, header: &RequestHeader, pieces: usize) {
    let frame = encode_response(header.api_key, 18, header.correlation_id, &fetched(&[7; 1000]));
    let frame = frame.unwrap().bytes;
    for piece in frame.chunks(frame.len().div_ceil(10)).take(pieces) {
        tokio::time::sleep(LIMIT * 9 / 10).await;
        mock.0.write_all(piece).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn slow_response_does_not_time_out_pipelined_requests() {
    let (peers, _, mut mocks) = peers(1);
    let to = address();
    let serve = async {
        let mock = &mut mocks[0];
        mock.negotiate(18).await;
        for _ in 0..2 {
            let (header, _) = mock.request().await;
            trickle(mock, &header, 10).await;
        }
    };
    let call = || peers.call(&to, FetchRequest::default(), LIMIT);
    let (first, second, ()) = tokio::join!(call(), call(), serve);
    assert_eq!((first, second), (Ok(fetched(&[7; 1000])), Ok(fetched(&[7; 1000]))));
}

#[tokio::test(start_paused = true)]
async fn times_out_stalled_response() {
    let (peers, _, mut mocks) = peers(1);
    let to = address();
    let serve = async {
        let mock = &mut mocks[0];
        mock.negotiate(18).await;
        let (header, _) = mock.request().await;
        trickle(mock, &header, 5).await;
        tokio::time::Instant::now()
    };
    let (result, stopped) = tokio::join!(peers.call(&to, FetchRequest::default(), LIMIT), serve);
    assert_eq!((result, stopped.elapsed()), (Err(PeerError::Timeout(LIMIT)), LIMIT));
}

#[tokio::test(start_paused = true)]
async fn exclusive_connection_tracks_progress_and_reconnects_without_task() {
    let (_, dialer, mut mocks) = peers(3);
    let mut connection = ExclusiveConnection::new(dialer, address(), "test".to_owned(), 1 << 20);
    let (is_receiving, request) = (connection.receiving(), FetchRequest::default());
    let complete = || Ok(fetched(&[7; 1000]));
    for (parts, expected) in
        [(5, Err(PeerError::Timeout(LIMIT))), (10, complete()), (10, complete())]
    {
        let mut mock = mocks.remove(0);
        let serve = async {
            mock.negotiate(18).await;
            let (header, _) = mock.request().await;
            assert_eq!((header.client_id.as_deref(), is_receiving()), (Some("test"), false));
            trickle(&mut mock, &header, parts).await;
            assert!(is_receiving());
        };
        let call = connection.call(stable_versions(ApiKey::Fetch), &request, LIMIT);
        let (result, ()) = tokio::join!(call, serve);
        assert_eq!(result, expected);
        assert_eq!(tokio::runtime::Handle::current().metrics().num_alive_tasks(), 0);
        drop(mock);
        tokio::time::timeout(LIMIT, connection.idle()).await.unwrap_err();
    }
}

#[tokio::test(start_paused = true)]
async fn sends_large_request_over_slow_link() {
    let (peers, _, mut mocks) = peers(1);
    let to = address();
    let serve = async {
        let mock = &mut mocks[0];
        mock.negotiate(18).await;
        let mut frame = vec![0; usize::try_from(mock.0.read_i32().await.unwrap()).unwrap()];
        for piece in frame.chunks_mut(1 << 16) {
            tokio::time::sleep(LIMIT / 3).await;
            mock.0.read_exact(piece).await.unwrap();
        }
        let header = RequestHeader::decode(&mut Decoder::new(frame.into())).unwrap();
        mock.reply(&header, 18, &fetched(b"")).await;
    };
    let topic = FetchTopic { partitions: vec![Default::default(); 20_000], ..Default::default() };
    let request = FetchRequest { topics: vec![topic], ..FetchRequest::default() };
    let started = tokio::time::Instant::now();
    let (reply, ()) = tokio::join!(peers.call(&to, request, LIMIT), serve);
    assert_eq!(reply, Ok(fetched(b"")));
    assert!(started.elapsed() > LIMIT * 2);
}

#[tokio::test(start_paused = true)]
async fn new_requests_do_not_extend_the_timeout() {
    let (peers, _, mut mocks) = peers(1);
    let to = address();
    let call = || peers.call(&to, FetchRequest::default(), LIMIT);
    let later = async {
        mocks[0].negotiate(18).await;
        tokio::time::sleep(LIMIT / 2).await;
        call().await
    };
    let started = tokio::time::Instant::now();
    let (first, second) = tokio::join!(call(), later);
    assert_eq!((first, second), (Err(PeerError::Timeout(LIMIT)), Err(PeerError::Disconnected)));
    assert_eq!(started.elapsed(), LIMIT);
}

#[tokio::test(start_paused = true)]
async fn reuses_connection_after_setup_timeout() {
    let (peers, _, mut mocks) = peers(3);
    let to = address();
    let serve = async {
        let mock = &mut mocks[0];
        tokio::time::sleep(SETUP_TIMEOUT * 5 / 2).await;
        mock.negotiate(18).await;
        let (header, _) = mock.request().await;
        mock.reply(&header, 18, &fetched(b"")).await;
    };
    let send = async {
        let call = || peers.call(&to, FetchRequest::default(), LIMIT);
        for _ in 0..2 {
            assert_eq!(call().await, Err(PeerError::Timeout(SETUP_TIMEOUT)));
            tokio::time::sleep(SETUP_TIMEOUT / 8).await;
        }
        call().await
    };
    let (reply, ()) = tokio::join!(send, serve);
    assert_eq!(reply, Ok(fetched(b"")));
}

#[tokio::test(start_paused = true)]
async fn configured_timeouts_replace_the_defaults() {
    let (unset, dialer, _silent) = peers(1);
    assert_eq!(unset.request_timeout_or(LIMIT), LIMIT);
    let [setup, request] = [45, 90].map(|seconds| Some(Duration::from_secs(seconds)));
    let dialer = ConfiguredDialer::wrap(dialer, PeerTimeouts { setup, setup_max: None, request });
    let token = Credentials::TokenFile("unread".into());
    assert_eq!(SaslDialer::wrap(Arc::clone(&dialer), Some(&token)).timeouts(), dialer.timeouts());
    let peers = Peers::new(dialer, "test".to_owned());
    let limit = peers.request_timeout_or(LIMIT);
    assert_eq!(limit, Duration::from_secs(90));
    let result = peers.call(&address(), FetchRequest::default(), limit).await;
    assert_eq!(result, Err(PeerError::Timeout(Duration::from_secs(45))));
}

#[tokio::test(start_paused = true)]
async fn downgrades_api_versions_for_an_old_peer() {
    let (peers, _, mut mocks) = peers(1);
    let to = address();
    let serve = async {
        let mock = &mut mocks[0];
        let (header, _) = mock.request().await;
        let api = ApiVersion { api_key: 18, min_version: 0, max_version: 2 };
        let response = ApiVersionsResponse {
            error_code: ErrorCode::UNSUPPORTED_VERSION,
            api_keys: vec![api],
            ..ApiVersionsResponse::default()
        };
        mock.reply(&header, 0, &response).await;
        mock.negotiate(11).await;
        let (header, _) = mock.request().await;
        assert_eq!(header.api_version, 11);
        mock.reply(&header, 11, &fetched(b"")).await;
    };
    let (reply, ()) = tokio::join!(peers.call(&to, FetchRequest::default(), LIMIT), serve);
    assert!(reply.is_ok(), "{reply:?}");
}

#[tokio::test(start_paused = true)]
async fn rejects_a_wrong_correlation_id() {
    let (peers, _, mut mocks) = peers(1);
    let to = address();
    let serve = async {
        let mock = &mut mocks[0];
        mock.negotiate(18).await;
        let (mut header, _) = mock.request().await;
        header.correlation_id += 1;
        mock.reply(&header, 18, &fetched(b"")).await;
    };
    let (reply, ()) = tokio::join!(peers.call(&to, FetchRequest::default(), LIMIT), serve);
    assert_eq!(reply, Err(PeerError::Correlation));
}

#[tokio::test(start_paused = true)]
async fn reauthenticates_before_session_expiry() {
    let (near, far) = tokio::io::duplex(1 << 16);
    let (dialer, mut mock) = (Arc::new(MockDialer::default()), MockPeer(far));
    dialer.0.lock().unwrap().push_back(near);
    let password = Secret::new("pencil");
    let login = SaslCredentials { mechanism: Mechanism::Plain, user: "node".to_owned(), password };
    let dialer = SaslDialer::wrap(dialer, Some(&Credentials::Fixed(login)));
    let (peers, to) = (Peers::new(dialer, "test".to_owned()), address());
    let serve = async {
        mock.authenticate(10_000).await;
        mock.negotiate(12).await;
        let (first, _) = mock.request().await;
        // The response arrives after re-authentication has started.
        let started = tokio::time::Instant::now();
        tokio::time::sleep(Duration::from_millis(9_600)).await;
        mock.reply(&first, 12, &fetched(b"")).await;
        mock.authenticate(0).await;
        assert!(started.elapsed() < Duration::from_secs(10));
        let (second, _) = mock.request().await;
        mock.reply(&second, 12, &fetched(b"")).await;
    };
    let send = async {
        let limit = Duration::from_secs(20);
        peers.call(&to, FetchRequest::default(), limit).await.unwrap();
        peers.call(&to, FetchRequest::default(), limit).await.unwrap();
    };
    tokio::join!(send, serve);
}

#[tokio::test(start_paused = true)]
async fn probe_reauthenticates_before_session_expiry() {
    let (near, far) = tokio::io::duplex(1 << 16);
    let (dialer, mut mock) = (Arc::new(MockDialer::default()), MockPeer(far));
    dialer.0.lock().unwrap().push_back(near);
    let password = Secret::new("pencil");
    let login = SaslCredentials { mechanism: Mechanism::Plain, user: "node".to_owned(), password };
    let dialer = SaslDialer::wrap(dialer, Some(&Credentials::Fixed(login)));
    let serve = async move {
        for lifetime_ms in [10_000, 10_000, 0] {
            let started = tokio::time::Instant::now();
            mock.authenticate(lifetime_ms).await;
            assert!(started.elapsed() < Duration::from_secs(10));
            mock.negotiate(12).await;
        }
    };
    let monitor = async {
        let probe = Probe::open(dialer.as_ref(), &address(), LIMIT).await.unwrap();
        // Longer than a session.
        probe.monitor(Duration::from_secs(60), LIMIT).await
    };
    let (ended, ()) = tokio::join!(monitor, serve);
    assert_eq!(ended, PeerError::Disconnected);
}

#[tokio::test]
async fn sends_tokenauth_and_classifies_rejection() {
    let (near, far) = tokio::io::duplex(1 << 16);
    let (dialer, mut mock) = (Arc::new(MockDialer::default()), MockPeer(far));
    dialer.0.lock().unwrap().push_back(near);
    let mechanism = Mechanism::from_name("SCRAM-SHA-256").unwrap();
    let login = SaslCredentials { mechanism, user: "id".to_owned(), password: Secret::new("hmac") };
    let dialer = SaslDialer::wrap(dialer, Some(&Credentials::DelegationToken(login)));
    let serve = async {
        let (header, _) = mock.request().await;
        mock.reply(&header, header.api_version, &SaslHandshakeResponse::default()).await;
        let (header, mut body) = mock.request().await;
        let request = SaslAuthenticateRequest::decode(&mut body, header.api_version).unwrap();
        assert!(request.auth_bytes.0.ends_with(b",tokenauth=true"));
        let response = SaslAuthenticateResponse {
            error_code: ErrorCode::SASL_AUTHENTICATION_FAILED,
            ..SaslAuthenticateResponse::default()
        };
        mock.reply(&header, header.api_version, &response).await;
    };
    let (dialed, ()) = tokio::join!(dialer.dial("peer", 9), serve);
    let error = dialed.err().unwrap();
    assert_eq!(SaslFailure::from_io_error(&error), Some(SaslFailure::Rejected));
    assert_eq!(error.kind(), io::ErrorKind::PermissionDenied);
}

#[tokio::test]
async fn does_not_dial_without_a_token() {
    let inner = Arc::new(MockDialer::default());
    let peers: Arc<dyn Dialer> = Arc::clone(&inner) as _;
    let token = Arc::new(IssuedToken::new("http://issuer/token".to_owned()));
    let dialer = SaslDialer::wrap(peers, Some(&Credentials::Issued(Arc::clone(&token))));
    for dialed in [0, 1] {
        // With a token, the mock dialer fails instead.
        assert!(dialer.dial("localhost", 1).await.is_err());
        assert_eq!(*inner.1.lock().unwrap(), dialed);
        token.set(Secret::new("token"));
    }
}

#[tokio::test(start_paused = true)]
async fn reauthentication_rereads_the_token_file() {
    let path = std::env::temp_dir().join(format!("barnabas-renewal-{}", std::process::id()));
    std::fs::write(&path, "first").unwrap();
    let (near, far) = tokio::io::duplex(1 << 16);
    let (dialer, mut mock) = (Arc::new(MockDialer::default()), MockPeer(far));
    dialer.0.lock().unwrap().push_back(near);
    let dialer = SaslDialer::wrap(dialer, Some(&Credentials::TokenFile(path.clone())));
    let (peers, to) = (Peers::new(dialer, "test".to_owned()), address());
    let serve = async {
        let presented = mock.authenticate(10_000).await;
        assert_eq!(presented, "n,,\u{1}auth=Bearer first\u{1}\u{1}");
        std::fs::write(&path, "second").unwrap();
        mock.negotiate(12).await;
        let (request, _) = mock.request().await;
        tokio::time::sleep(Duration::from_millis(9_600)).await;
        mock.reply(&request, 12, &fetched(b"")).await;
        let presented = mock.authenticate(0).await;
        assert_eq!(presented, "n,,\u{1}auth=Bearer second\u{1}\u{1}");
    };
    let limit = Duration::from_secs(20);
    // The connection stays open while `peers` exists.
    let (reply, ()) = tokio::join!(peers.call(&to, FetchRequest::default(), limit), serve);
    std::fs::remove_file(&path).unwrap();
    reply.unwrap();
}

#[test]
fn reconnect_backoff_doubles_up_to_its_maximum() {
    let delays: Vec<_> = crate::connection::reconnect_backoff().take(6).collect();
    assert_eq!(delays, [20, 40, 80, 160, 200, 200].map(Duration::from_millis));
}
