//! Well-formed requests with extreme numbers, nulls, and empty or duplicate lists. Each must get a
//! response or close its connection.

use std::fmt::Debug;
use std::time::Duration;

use barnabas_coordinators::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC};
use barnabas_metadata::record::{MetadataRecord, RegisterBrokerRecord};
use barnabas_net::ListenerRole;
use barnabas_server::api::ROUTES;
use barnabas_wire::api::ApiVersionsRequest;
use barnabas_wire::{ApiKey, Arbitrary, Request, Source, Uuid, Vocabulary};
use tokio::time::timeout;

use super::broker::{self, NODE, TOPIC, TOPIC_ID};
use crate::support::{Broker, TIMEOUT, dir_id, frame, records};

/// Number of requests per API version.
const REQUESTS: usize = 6;
const SEED: u64 = 1;
/// Timeout for fetches, whose generated wait time can be weeks.
const WAIT: Duration = Duration::from_millis(5);
/// Enough for all tests in this process, but less than an allocation of `i32::MAX` bytes.
const MEMORY_MAX_KIB: u64 = 1 << 20;

/// Existing names, unused names and numeric strings.
const VOCABULARY: Vocabulary = Vocabulary {
    names: &["", TOPIC, "new", OFFSETS_TOPIC, "retention.ms", "-1", "9223372036854775807"],
    ids: &[Uuid::ZERO, TOPIC_ID, Uuid([0xff; 16])],
};

#[tokio::test]
#[cfg_attr(not(target_os = "linux"), ignore = "reads /proc")]
async fn extreme_requests_get_response_or_disconnect() {
    let mut responses = 0;
    macro_rules! visit {
        ($($request:ident)*) => {$(
            responses += check::<barnabas_wire::api::$request>().await;
        )*};
    }
    barnabas_wire::for_each_request!(visit);
    assert!(responses > ROUTES.len(), "only {responses}");
    let peak = peak_kib();
    assert!(peak < MEMORY_MAX_KIB, "{peak} KiB were needed");
}

/// Sends requests of one API to a new broker. Returns the number of responses.
async fn check<R: Request + Arbitrary + Debug>() -> usize {
    let Some(route) = ROUTES.iter().find(|route| route.key() == R::KEY) else { return 0 };
    let mut broker = broker::start_with(&metadata(), |_| {}).await;
    let mut source = Source::edge_cases(SEED, VOCABULARY);
    let mut responses = 0;
    for role in [ListenerRole::Broker, ListenerRole::Controller] {
        for version in route.versions().iter().filter(|_| route.is_served_on(role)) {
            for _ in 0..REQUESTS {
                let request = R::arbitrary(&mut source, R::version(version));
                let gets_response = gets_response(&broker, role, version, &request).await;
                responses += usize::from(gets_response);
            }
        }
    }
    assert!(!broker.has_panicked(), "{}: a task of the broker has panicked", R::KEY);
    broker.sample::<ApiVersionsRequest>(ListenerRole::Broker, 4).await;
    responses
}

/// Sends a request on a new connection. Returns `false` if there is no response.
async fn gets_response<R: Request + Debug>(
    broker: &Broker,
    role: ListenerRole,
    version: i16,
    request: &R,
) -> bool {
    let session = broker.local("PLAINTEXT", role);
    let Ok(pending) = session.0.start(frame(version, request)) else { return false };
    if matches!(R::KEY, ApiKey::Fetch | ApiKey::ShareFetch) {
        return timeout(WAIT, pending).await.is_ok_and(|response| response.is_ok());
    }
    match timeout(TIMEOUT, pending).await {
        Ok(response) => response.is_ok(),
        Err(_) => panic!("{} {version} hangs: {request:?}", R::KEY),
    }
}

/// Records for an unfenced broker and all coordinator topics.
fn metadata() -> Vec<MetadataRecord> {
    let log_dirs = vec![dir_id(NODE)];
    let broker = RegisterBrokerRecord { log_dirs, ..records::broker(NODE, "host", 9092) };
    let mut metadata: Vec<MetadataRecord> = vec![broker.into()];
    for (id, name) in [(1, OFFSETS_TOPIC), (2, TRANSACTIONS_TOPIC), (3, SHARE_STATE_TOPIC)] {
        metadata.extend(records::topic(name, Uuid([id; 16]), 1, &[NODE]));
    }
    metadata
}

/// Returns the peak RSS of this process.
fn peak_kib() -> u64 {
    let status =
        std::fs::read_to_string("/proc/self/status").expect("process status should be readable");
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let peak = peak.and_then(|peak| peak.trim().strip_suffix(" kB"));
    peak.expect("peak memory should be reported").parse().expect("value should be numeric")
}
