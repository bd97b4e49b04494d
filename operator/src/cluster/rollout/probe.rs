//! Runs a probe round.
//!
//! Brokers are addressed by pod IP, so stale DNS records cannot fail a probe. The topic exists only
//! during the round, so no restart takes its partitions offline and no scale-in waits for them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use barnabas_crds::cluster::Listener;
use futures::future::join_all;
use tokio::time::{Instant, sleep, timeout};

use super::facts::Facts;
use super::record::{Attempt, Level, Record};
use super::round::{Check, CheckFailure, Probe, Round};
use crate::cluster::io::{Io, ProbeKind};
use crate::cluster::spec::rollout::PROBE_TOPIC;
use crate::cluster::state::ClusterState;
use crate::cluster::target::Target;
use crate::kafka::probe::{CONNECTIONS, ProbeError, TIMEOUT};
use crate::kafka::{Admin, NewTopic};

/// The Java producer's default `batch.size`.
const BATCH_BYTES: usize = 16 << 10;
/// The maximum number of brokers per round. Updated brokers come first.
const BROKERS_MAX: usize = 128;
/// With a lower `max.connections.per.ip`, the operator's other connections could exhaust the limit.
const PER_IP_MIN: usize = 16;
/// Lets a broker notice that the previous connections were closed.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// Overrides the broker defaults that could legitimately reject or rewrite the records.
const TOPIC_CONFIGS: [(&str, &str); 7] = [
    ("cleanup.policy", "delete"),
    ("compression.type", "producer"),
    ("max.message.bytes", "65536"),
    ("message.timestamp.type", "LogAppendTime"),
    ("min.insync.replicas", "1"),
    ("retention.bytes", "-1"),
    ("retention.ms", "3600000"),
];

type Configs = BTreeMap<String, String>;

/// Probes the ready brokers concurrently.
pub(super) async fn run(
    io: &dyn Io,
    admin: &Admin,
    target: &Target,
    state: &ClusterState,
    record: &Record,
    facts: &Facts,
) -> Round {
    let subjects = record.attempt.as_ref().map_or_default(Attempt::subjects);
    let level = |id: &i32| facts.nodes.get(id).map_or_default(|node| node.level);
    let mut brokers: Vec<_> = state.observed.broker_addresses(target).into_iter().collect();
    brokers.retain(|(id, _)| level(id) >= Level::Ready);
    brokers.sort_by_key(|(id, _)| (!subjects.contains(id), level(id)));
    brokers.truncate(BROKERS_MAX);
    // The last broker is the most likely to work.
    let Some(manager) = brokers.last().map(|(_, address)| admin.for_broker(*address)) else {
        return Round::new();
    };
    let (good, candidate) = (&record.good.revision.config, &target.config);
    let is_unfenced = |id: &i32| {
        state.live.as_ref().is_none_or(|live| live.brokers.get(id).is_some_and(|it| !it.fenced))
    };
    let mut hosts: Vec<i32> = brokers.iter().map(|(id, _)| *id).collect();
    hosts.retain(|id| is_unfenced(id) && !target.is_cordoned(*id));
    let uses_topic = !hosts.is_empty() && allows_deletion(good) && allows_deletion(candidate);
    let created = if uses_topic { Some(create_topic(&manager, &hosts).await) } else { None };
    let mut probes = Vec::new();
    for (id, address) in &brokers {
        let partition = (0..).zip(&hosts).find(|(_, host)| *host == id).map(|(index, _)| index);
        let partition = partition.filter(|_| created == Some(Ok(())));
        let config = if subjects.contains(id) { candidate } else { good };
        let bytes = batch_bytes(good).min(batch_bytes(candidate));
        probes.push(probe(io, admin, *address, partition, bytes, &target.listeners, config));
    }
    let results = join_all(probes).await;
    if uses_topic {
        delete_topic(&manager).await;
    }
    let mut round: Round = brokers.into_iter().map(|(id, _)| id).zip(results).collect();
    if let Some(Err(error)) = created {
        let message = format!("creating topic {PROBE_TOPIC}: {error}");
        let failure = CheckFailure { message, is_transient: true };
        for probe in round.values_mut() {
            probe.failures.insert(Check::Topic, failure.clone());
        }
    }
    round
}

/// Deletes the probe topic, if it exists. The next reconciliation retries a failure.
pub(super) async fn delete_topic(admin: &Admin) {
    let result = timeout(TIMEOUT, admin.delete_topic_by_name(PROBE_TOPIC)).await;
    if !matches!(result, Ok(Ok(()))) {
        tracing::debug!(?result, "failed to delete the probe topic");
    }
}

async fn create_topic(admin: &Admin, hosts: &[i32]) -> Result<(), String> {
    let topics = [NewTopic {
        name: PROBE_TOPIC.to_owned(),
        partitions: -1,
        replicas: -1,
        configs: TOPIC_CONFIGS.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
        assignment: hosts.iter().map(|id| vec![*id]).collect(),
    }];
    let response = timeout(TIMEOUT, admin.create_topics(&topics)).await;
    let response = response.map_err(|_| ProbeError::Timeout.to_string())?;
    let mut results = response.map_err(|error| error.to_string())?.into_values();
    results.try_for_each(|result| result.map(|_| ()).map_err(|error| error.to_string()))
}

/// Probes one broker. A check that fails quickly is repeated once, so that a single error does not
/// enter the baseline.
async fn probe(
    io: &dyn Io,
    admin: &Admin,
    address: SocketAddr,
    partition: Option<i32>,
    bytes: usize,
    listeners: &[Listener],
    config: &Configs,
) -> Probe {
    let (broker, started) = (admin.for_broker(address), Instant::now());
    let result =
        twice(|| io.probe(address, ProbeKind::Records { broker: &broker, partition, bytes })).await;
    let wait_ms = i64::try_from(started.elapsed().as_millis()).unwrap_or(i64::MAX);
    drop(broker);
    let mut failures = BTreeMap::new();
    if let Err(error) = result {
        let action = format!("producing and fetching {bytes} bytes");
        failures.insert(Check::Records, failure(&action, &error));
    }
    if number(config, "max.connections.per.ip").is_some_and(|it| (1..PER_IP_MIN).contains(&it)) {
        return Probe { wait_ms, failures };
    }
    for listener in listeners {
        let Ok(port) = u16::try_from(listener.port) else { continue };
        if started.elapsed() > TIMEOUT * 2 {
            break;
        }
        let address = SocketAddr::new(address.ip(), port);
        let kind = ProbeKind::Listener { has_tls: listener.has_tls() };
        if let Err(error) = twice(|| io.probe(address, kind)).await {
            failures.extend([listener_failure(&listener.name, &error, config)]);
        }
    }
    Probe { wait_ms, failures }
}

async fn twice<F: Future<Output = Result<(), ProbeError>>>(check: impl Fn() -> F) -> F::Output {
    if let result @ (Ok(()) | Err(ProbeError::Timeout | ProbeError::Unreachable)) = check().await {
        return result;
    }
    sleep(RETRY_PAUSE).await;
    check().await
}

/// A listener that a NetworkPolicy hides is judged by the configured connection limit.
fn listener_failure(name: &str, error: &ProbeError, config: &Configs) -> (Check, CheckFailure) {
    let action = format!("listener {name}");
    match (error, number(config, "max.connections")) {
        (ProbeError::Unreachable, Some(..CONNECTIONS)) => {
            let message = format!("{action}: max.connections is below {CONNECTIONS}");
            (Check::Listener(name.to_owned()), CheckFailure { message, is_transient: false })
        }
        (ProbeError::Unreachable, _) => (Check::Connect(name.to_owned()), failure(&action, error)),
        _ => (Check::Listener(name.to_owned()), failure(&action, error)),
    }
}

fn failure(action: &str, error: &ProbeError) -> CheckFailure {
    let is_transient = matches!(error, ProbeError::Timeout | ProbeError::Unreachable);
    CheckFailure { message: format!("{action}: {error}"), is_transient }
}

/// A cluster for small records may also have a small `socket.request.max.bytes`.
fn batch_bytes(config: &Configs) -> usize {
    number(config, "message.max.bytes").map_or(BATCH_BYTES, |max| (max / 2).min(BATCH_BYTES))
}

fn allows_deletion(config: &Configs) -> bool {
    !config.get("delete.topic.enable").is_some_and(|it| it.trim().eq_ignore_ascii_case("false"))
}

fn number(config: &Configs, name: &str) -> Option<usize> {
    config.get(name)?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(name: &str, value: &str) -> Configs {
        [(name.to_owned(), value.to_owned())].into()
    }

    #[test]
    fn batch_fits_message_limit_but_ignores_request_limit() {
        assert_eq!(batch_bytes(&config("message.max.bytes", "512")), 256);
        assert_eq!(batch_bytes(&config("message.max.bytes", "9999999")), BATCH_BYTES);
        assert_eq!(batch_bytes(&config("socket.request.max.bytes", "100")), BATCH_BYTES);
    }

    #[test]
    fn judges_hidden_listener_by_its_limit() {
        let check = |limit| {
            listener_failure("a", &ProbeError::Unreachable, &config("max.connections", limit)).0
        };
        assert_eq!(check("1"), Check::Listener("a".to_owned()));
        assert_eq!(check("100"), Check::Connect("a".to_owned()));
    }
}
