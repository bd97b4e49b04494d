//! Responses to a client that exceeds its quota.

use std::sync::Arc;
use std::time::Duration;

use barnabas_net::{ConnectionContext, ListenerRole};
use barnabas_server::access::{Principal, QuotaHandles, Quotas, Requester, Usage};
use barnabas_server::api::ROUTES;
use barnabas_wire::api::{FetchRequest, MetadataRequest};
use barnabas_wire::{ApiKey, Decoder, Encoder, Frame, Message, Request, encode_request};

use super::charges::RecordingQuotas;
use super::{broker, samples};
use crate::support::{Broker, LocalClient, connection, deny_by_default};

const THROTTLE_MS: i32 = 1_234;

#[derive(Debug)]
struct ThrottleAll;

impl Quotas for ThrottleAll {
    fn charge(&self, _: Requester<'_>, _: Usage, _: &QuotaHandles) -> Duration {
        Duration::from_millis(THROTTLE_MS.unsigned_abs().into())
    }
}

#[tokio::test]
async fn every_response_contains_throttle_time() {
    let broker = broker::start(|node| node.security.quotas = Arc::new(ThrottleAll)).await;
    let mut throttled = 0;
    macro_rules! visit {
        ($($request:ident)*) => {$(
            throttled += check::<barnabas_wire::api::$request>(&broker).await;
        )*};
    }
    barnabas_wire::for_each_request!(visit);
    assert!(throttled > ROUTES.len(), "only {throttled}");
}

/// Sends the request in every version on every listener. Returns how many responses had a throttle
/// time. The controller listener is never throttled.
async fn check<R: Request>(broker: &Broker) -> usize
where
    R::Response: Default,
{
    let Some(route) = ROUTES.iter().find(|route| route.key() == R::KEY) else { return 0 };
    let mut throttled = 0;
    for role in [ListenerRole::Broker, ListenerRole::Controller] {
        for version in route.versions().iter().filter(|_| route.is_served_on(role)) {
            let (response, handled) = broker.sample::<R>(role, version).await;
            let throttle_ms = if role == ListenerRole::Broker { THROTTLE_MS } else { 0 };
            let throttle = Duration::from_millis(throttle_ms.unsigned_abs().into());
            assert_eq!(handled.throttle, throttle, "{} {version}", R::KEY);
            let expected = if has_field::<R::Response>(version) { throttle_ms } else { 0 };
            assert_eq!(response.throttle_time_ms().unwrap_or(0), expected, "{} {version}", R::KEY);
            throttled += usize::from(expected > 0);
        }
    }
    throttled
}

/// Whether the version of a message carries the field.
fn has_field<M: Message + Default>(version: i16) -> bool {
    let mut probe = M::default();
    probe.set_throttle_time_ms(7);
    let mut encoder = Encoder::new();
    probe.encode(&mut encoder, version).expect("message should encode");
    let decoded =
        M::decode(&mut Decoder::new(encoder.into_bytes()), version).expect("message should decode");
    decoded.throttle_time_ms() == Some(7)
}

#[tokio::test]
async fn follower_fetch_time_is_not_charged_to_next_request() {
    const WORK: Duration = Duration::from_millis(1);
    let charges = Arc::new(RecordingQuotas::default());
    let broker = broker::start(|node| node.security.quotas = Arc::clone(&charges) as _).await;
    let connection = connection(Principal::anonymous(), "PLAINTEXT", ListenerRole::Broker);
    let busy = connection.busy.clone();
    let session = LocalClient::new(&broker.node, connection);
    let follower = FetchRequest { replica_id: 2, ..FetchRequest::default() };
    let fetch = encode_request(13, 1, None, &follower).unwrap();
    let metadata = encode_request(12, 2, None, &MetadataRequest::default()).unwrap();
    for first in [&fetch, &metadata] {
        busy.measure(|| std::thread::sleep(WORK));
        for frame in [first, &metadata] {
            session.0.start(frame.bytes.slice(4..)).unwrap().await.unwrap();
        }
    }
    let charged: Vec<_> = charges.times().iter().map(|time| *time >= WORK).collect();
    assert_eq!(charged, [false, true, false]);
}

/// Requests that brokers send to each other, with a version.
const INTER_BROKER_APIS: [(ApiKey, i16); 11] = [
    (ApiKey::ApiVersions, 3),
    (ApiKey::DescribeConfigs, 4),
    (ApiKey::ListOffsets, 7),
    (ApiKey::AddPartitionsToTxn, 4),
    (ApiKey::WriteTxnMarkers, 1),
    (ApiKey::ListTransactions, 0),
    (ApiKey::InitializeShareGroupState, 0),
    (ApiKey::ReadShareGroupState, 0),
    (ApiKey::WriteShareGroupState, 0),
    (ApiKey::DeleteShareGroupState, 0),
    (ApiKey::ReadShareGroupStateSummary, 0),
];

/// Whether a request on the inter-broker listener is throttled.
async fn is_throttled_internally(broker: &Broker, frame: Frame) -> bool {
    let context = connection(Principal::user("ann"), "PLAINTEXT", ListenerRole::Broker);
    let client = LocalClient::new(&broker.node, ConnectionContext { is_internal: true, ..context });
    let response =
        client.0.start(frame.bytes.slice(4..)).expect("request should be accepted").await;
    !response.expect("broker should respond").throttle.is_zero()
}

fn fetch_as(replica_id: i32) -> Frame {
    let request = FetchRequest { replica_id, ..FetchRequest::default() };
    encode_request(13, 1, None, &request).expect("message should encode")
}

#[tokio::test]
async fn inter_broker_listener_exempts_only_broker_requests() {
    let broker = broker::start(|node| node.security.quotas = Arc::new(ThrottleAll)).await;
    for (key, version) in INTER_BROKER_APIS {
        assert!(!is_throttled_internally(&broker, samples::frame(key, version)).await, "{key}");
    }
    assert!(!is_throttled_internally(&broker, fetch_as(2)).await);
    for (key, version) in
        [(ApiKey::Produce, 9), (ApiKey::Metadata, 12), (ApiKey::AddPartitionsToTxn, 3)]
    {
        assert!(is_throttled_internally(&broker, samples::frame(key, version)).await, "{key}");
    }
    assert!(is_throttled_internally(&broker, fetch_as(-1)).await);
}

#[tokio::test]
async fn acting_as_broker_requires_cluster_action() {
    let broker = broker::start(|node| {
        node.security.quotas = Arc::new(ThrottleAll);
        node.security.authorizer = deny_by_default();
    })
    .await;
    for (key, version) in INTER_BROKER_APIS {
        assert!(is_throttled_internally(&broker, samples::frame(key, version)).await, "{key}");
    }
    assert!(is_throttled_internally(&broker, fetch_as(2)).await);
}
