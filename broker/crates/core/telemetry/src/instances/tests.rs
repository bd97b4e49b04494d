use barnabas_metadata::config::ClientMetricsConfig;
use barnabas_metadata::image::ResourceConfigs;

use super::*;

const INTERVAL_MS: i64 = 10_000;
const MAX_BYTES: usize = 100;

fn subscriptions(metrics: &str) -> Subscriptions {
    let configs = [("metrics", metrics), ("interval.ms", "10000")];
    let configs: ResourceConfigs =
        configs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    Subscriptions::new(vec![ClientMetricsConfig::new(&configs).unwrap()])
}

fn instances() -> Instances {
    let mut instances = Instances::new(MAX_BYTES);
    instances.subscribe(subscriptions("a"));
    instances
}

fn client(port: u16) -> Client<'static> {
    let peer = SocketAddr::from(([10, 0, 0, 9], port));
    Client {
        instance_id: Uuid([7; 16]),
        client_id: Some("app"),
        software_name: None,
        software_version: None,
        peer,
    }
}

fn push(subscription_id: i32) -> Push {
    Push { subscription_id, is_terminating: false, codec: 0, bytes: MAX_BYTES }
}

#[test]
fn allows_one_push_per_interval() {
    let (mut instances, client) = (instances(), client(1));
    let id = instances.get_subscription(&client, 5).unwrap().id;
    assert_eq!(instances.get_subscription(&client, 6), Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED));
    assert_eq!(instances.push(&client, push(id), 7), Ok(()), "the first push may be early");
    let early = instances.push(&client, push(id), 6 + INTERVAL_MS);
    assert_eq!(early, Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED));
    assert_eq!(instances.push(&client, push(id), 7 + INTERVAL_MS), Ok(()));
    assert_eq!(instances.len(), 1);
}

#[test]
fn subscription_change_allows_immediate_request() {
    let (mut instances, client) = (instances(), client(1));
    let old = instances.get_subscription(&client, 0).unwrap().id;
    instances.subscribe(subscriptions("b"));
    assert_eq!(instances.push(&client, push(old), 1), Err(ErrorCode::UNKNOWN_SUBSCRIPTION_ID));
    let new = instances.get_subscription(&client, 2).unwrap();
    assert_eq!(new.metrics, ["b"]);
    assert_eq!(instances.get_subscription(&client, 3), Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED));
    let first_ms = 2 + INTERVAL_MS / 2;
    assert_eq!(instances.push(&client, push(new.id), first_ms), Ok(()), "first push may be early");
    let early = instances.push(&client, push(new.id), first_ms + INTERVAL_MS - 1);
    assert_eq!(early, Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED));
}

#[test]
fn terminating_push_is_unthrottled_and_final() {
    let (mut instances, client) = (instances(), client(1));
    let id = instances.get_subscription(&client, 0).unwrap().id;
    assert_eq!(instances.push(&client, push(id), 1), Ok(()));
    let last = Push { is_terminating: true, ..push(id) };
    assert_eq!(instances.push(&client, last, 2), Ok(()));
    assert_eq!(instances.push(&client, last, 3), Err(ErrorCode::INVALID_REQUEST));
}

#[test]
fn accepts_push_on_another_broker_or_connection() {
    let mut instances = instances();
    let id = instances.get_subscription(&client(1), 0).unwrap().id;
    assert_eq!(instances.push(&client(2), push(id), 1), Ok(()));
    let mut other = self::instances();
    assert_eq!(other.push(&client(1), push(id), 1), Ok(()));
}

#[test]
fn rejects_invalid_pushes() {
    let anonymous = Client { instance_id: Uuid::ZERO, ..client(1) };
    assert_eq!(instances().push(&anonymous, push(0), 0), Err(ErrorCode::INVALID_REQUEST));
    let id = instances().get_subscription(&client(1), 0).unwrap().id;
    let cases = [
        (Push { codec: 5, ..push(id) }, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE),
        (Push { codec: -1, ..push(id) }, ErrorCode::UNSUPPORTED_COMPRESSION_TYPE),
        (Push { bytes: MAX_BYTES + 1, ..push(id) }, ErrorCode::TELEMETRY_TOO_LARGE),
        (push(id ^ 1), ErrorCode::UNKNOWN_SUBSCRIPTION_ID),
    ];
    for (push, code) in cases {
        assert_eq!(instances().push(&client(1), push, 0), Err(code), "{push:?}");
    }
}
