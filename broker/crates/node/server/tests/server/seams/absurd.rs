//! Requests that are well-formed and make no sense: numbers at the ends of their range, nulls, and
//! lists that are empty or name the same thing twice. Each gets an answer, or ends its connection.

use std::fmt::Debug;
use std::time::Duration;

use barnabas_coordinators::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC};
use barnabas_metadata::record::{MetadataRecord, RegisterBrokerRecord};
use barnabas_net::ListenerRole;
use barnabas_server::api::ROUTES;
use barnabas_wire::api::ApiVersionsRequest;
use barnabas_wire::{ApiKey, Arbitrary, Request, Source, Uuid, Vocabulary, encode_request};
use tokio::time::timeout;

use super::broker::{Broker, DIR_ID, NODE, TOPIC, TOPIC_ID};
use crate::support::{PATIENCE, records};

/// Requests of each API in each version.
const REQUESTS: usize = 6;
const SEED: u64 = 1;
/// After how long a client gives up that has asked to wait for records, maybe for weeks.
const WAIT: Duration = Duration::from_millis(5);
/// More than all tests of this process need, and less than a byte for each element of a list that
/// is as long as a number can say.
const MEMORY_MAX_KIB: u64 = 1 << 20;

/// What there is, what could be, and what is taken for a number.
const VOCABULARY: Vocabulary = Vocabulary {
    names: &["", TOPIC, "new", OFFSETS_TOPIC, "retention.ms", "-1", "9223372036854775807"],
    ids: &[Uuid::ZERO, TOPIC_ID, Uuid([0xff; 16])],
};

#[tokio::test]
async fn absurd_requests_are_answered_or_end_their_connection() {
    let mut answered = 0;
    macro_rules! visit {
        ($($request:ident)*) => {$(
            answered += check::<barnabas_wire::api::$request>().await;
        )*};
    }
    barnabas_wire::for_each_request!(visit);
    assert!(answered > ROUTES.len(), "only {answered}");
    let peak = peak_kib();
    assert!(peak < MEMORY_MAX_KIB, "{peak} KiB were needed");
}

/// Sends a fresh broker requests of one API; returns how many it has answered.
async fn check<R: Request + Arbitrary + Debug>() -> usize {
    let Some(route) = ROUTES.iter().find(|route| route.key() == R::KEY) else { return 0 };
    let mut broker = Broker::start_with(metadata(), |_| {}).await;
    let mut source = Source::absurd(SEED, VOCABULARY);
    let mut answered = 0;
    for role in [ListenerRole::Broker, ListenerRole::Controller] {
        for version in route.versions().iter().filter(|_| route.is_served_on(role)) {
            for _ in 0..REQUESTS {
                let request = R::arbitrary(&mut source, R::version(version));
                let is_answered = is_answered(&broker, role, version, &request).await;
                answered += usize::from(is_answered);
            }
        }
    }
    assert!(!broker.has_panicked(), "{}: a task of the broker has panicked", R::KEY);
    broker.call::<ApiVersionsRequest>(ListenerRole::Broker, 4).await;
    answered
}

/// Sends a request over a connection of its own. Without an answer, the connection has ended.
async fn is_answered<R: Request + Debug>(
    broker: &Broker,
    role: ListenerRole,
    version: i16,
    request: &R,
) -> bool {
    let frame = encode_request(version, 5, Some("app"), request).expect("encodable").bytes;
    let session = broker.connect("PLAINTEXT", role);
    let Ok(pending) = session.start(frame.slice(4..)) else { return false };
    if matches!(R::KEY, ApiKey::Fetch | ApiKey::ShareFetch) {
        return timeout(WAIT, pending).await.is_ok_and(|answer| answer.is_ok());
    }
    match timeout(PATIENCE, pending).await {
        Ok(answer) => answer.is_ok(),
        Err(_) => panic!("{} {version} hangs: {request:?}", R::KEY),
    }
}

/// A broker that serves, and the topics of all coordinators.
fn metadata() -> Vec<MetadataRecord> {
    let log_dirs = vec![DIR_ID];
    let broker = RegisterBrokerRecord { log_dirs, ..records::broker(NODE, "host", 9092) };
    let mut metadata: Vec<MetadataRecord> = vec![broker.into()];
    for (id, name) in [(1, OFFSETS_TOPIC), (2, TRANSACTIONS_TOPIC), (3, SHARE_STATE_TOPIC)] {
        metadata.extend(records::topic(name, Uuid([id; 16]), 1, &[NODE]));
    }
    metadata
}

/// The most memory that this process has had.
fn peak_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").expect("the state of the process");
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let peak = peak.and_then(|peak| peak.trim().strip_suffix(" kB"));
    peak.expect("a peak").parse().expect("a number")
}
