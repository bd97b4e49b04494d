//! Samples the lag of sink connectors and mirrors in the background.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_connect_client::{ConnectClient, Connector};
use barnabas_crds::KafkaMirror;
use barnabas_crds::mirror::{MirrorSource, NameFilter, SourceAuthentication};
use barnabas_security::sasl::{Mechanism, SaslCredentials, Secret};
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt, stream};
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::desired::GROUP_ID;
use super::references::Form;
use super::values::Values;
use crate::connect::runtime::Runtime;
use crate::java::unescape_jaas;
use crate::kafka::{Copies, LagClient, MirrorTarget, PartitionCounts, Positions, SourceLag, Tls};
use crate::pki::Identity;

const INTERVAL: SignedDuration = SignedDuration::from_secs(14);
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(20);
const CONCURRENCY: usize = 4;

/// What a sample has found.
#[derive(Clone, Default)]
pub(super) struct Found {
    /// `None` if the measurement failed.
    pub lag: Option<SourceLag>,
    /// The copies of a mirror that were prepared although its measurement failed.
    pub unmeasured: Option<Copies>,
}

/// A measurement, with the name of its connector.
pub(super) type Sample = (String, BoxFuture<'static, Found>);

/// The last measurements, and the round that is running.
#[derive(Default)]
pub(super) struct LagSampler {
    round: JoinSet<BTreeMap<String, Found>>,
    started_at: Option<Timestamp>,
    /// The connectors whose results in the running round are discarded.
    outdated: BTreeSet<String>,
    pub samples: BTreeMap<String, Found>,
}

impl LagSampler {
    /// A connector's last measurement, if it succeeded.
    pub(super) fn last(&self, connector: &str) -> Option<&SourceLag> {
        self.samples.get(connector)?.lag.as_ref()
    }

    /// The copies of a source connector, if its last sample has prepared them.
    pub(super) fn copies(&self, connector: &str) -> Option<&Copies> {
        let found = self.samples.get(connector)?;
        found.lag.as_ref().and_then(|it| it.copies.as_ref()).or(found.unmeasured.as_ref())
    }

    /// Drops a connector's measurement, including one in progress.
    pub(super) fn forget(&mut self, connector: String) {
        self.samples.remove(&connector);
        self.outdated.insert(connector);
    }

    /// Replaces a connector's measurement, and postpones the next round.
    #[cfg(test)]
    pub(super) fn replace(&mut self, connector: &str, found: Found, now: Timestamp) {
        (self.round, self.started_at) = (JoinSet::new(), Some(now));
        self.samples.insert(connector.to_owned(), found);
    }

    /// Takes the results of a finished round.
    pub(super) fn collect(&mut self) {
        if let Some(Ok(finished)) = self.round.try_join_next() {
            self.samples = finished;
            self.samples.retain(|name, _| !self.outdated.contains(name));
        }
    }

    /// Starts the next round if it is due. `samples` can read the last measurements.
    pub(super) fn start(&mut self, now: Timestamp, samples: impl FnOnce(&Self) -> Vec<Sample>) {
        if !self.round.is_empty()
            || self.started_at.is_some_and(|at| now.duration_since(at) < INTERVAL)
        {
            return;
        }
        self.started_at = Some(now);
        self.outdated.clear();
        let bounded: Vec<_> = samples(self).into_iter().map(with_timeout).collect();
        self.round.spawn(stream::iter(bounded).buffer_unordered(CONCURRENCY).collect());
    }
}

fn with_timeout((name, sample): Sample) -> BoxFuture<'static, (String, Found)> {
    async move { (name, timeout(SAMPLE_TIMEOUT, sample).await.unwrap_or_default()) }.boxed()
}

/// Measures a sink's consumer group. The operator is a super user, so the group and the topics are
/// checked against the grant first.
pub(super) fn of_sink(
    name: &str,
    live: &Connector,
    client: &Arc<LagClient>,
    runtime: &Runtime,
) -> Option<Sample> {
    let group = live.config.get(GROUP_ID).filter(|_| live.type_ == "sink")?.trim().to_owned();
    if !runtime.scope.allows(|grant| grant.allows_group(&group)) {
        return None;
    }
    let listed = live.config.get("topics").into_iter().flat_map(|topics| topics.split(','));
    let mut topics: BTreeSet<String> = listed.map(|topic| topic.trim().to_owned()).collect();
    topics.remove("");
    let (client, scope) = (Arc::clone(client), runtime.scope.clone());
    let sample = async move {
        let positions = client.committed(&group).await.ok()?;
        // With `topics.regex`, only the commits tell which topics are read.
        if topics.is_empty() {
            topics.extend(positions.keys().map(|(topic, _)| topic.clone()));
        }
        topics
            .retain(|it| scope.allows(|grant| grant.allows_topic(it) || grant.allows_reading(it)));
        client.lag_of(topics, &positions).await.ok()
    };
    Some((name.to_owned(), sample.map(|lag| Found { lag, unmeasured: None }).boxed()))
}

/// What the measurement of a mirror needs besides its source.
pub(super) struct MirrorCheck {
    pub target: MirrorTarget,
    /// Reads the target's offsets.
    pub logs: LagClient,
    /// The recorded cluster ID of the source.
    pub known_id: Option<String>,
    /// Whether the topics of the discovery connector are prepared if the measurement fails.
    pub has_fallback: bool,
}

/// Measures a mirror against its source. Errors are dropped: they would tell the author of the
/// resource what the operator can reach.
pub(super) fn of_mirror(
    mirror: &KafkaMirror,
    MirrorCheck { target, logs, known_id, has_fallback }: MirrorCheck,
    worker: &ConnectClient,
    values: &Values,
    runtime: &Runtime,
) -> Sample {
    let (name, worker) = (mirror.source_connector(), worker.clone());
    let source = source_client(&mirror.spec.source, values);
    let filter: NameFilter = mirror.spec.topic_filter(&runtime.storage);
    let (connector, discovery) = (name.clone(), mirror.discovery_connector());
    let sample = async move {
        let positions = mirror_positions(&worker, &connector).await?;
        let measured = async {
            let (source, later) = (source?, mirror_positions(&worker, &connector).boxed());
            let selects = |topic: &str| filter.selects(topic);
            let lag = source.lag_where(selects, &positions, later, (&target, &logs), known_id);
            Box::pin(lag).await.ok()
        };
        let limit = if has_fallback { SAMPLE_TIMEOUT / 2 } else { SAMPLE_TIMEOUT };
        let lag = timeout(limit, measured).await.ok().flatten();
        if lag.is_some() || !has_fallback {
            return Some(Found { lag, unmeasured: None });
        }
        let tasks = worker.task_configs_as::<TaskConfig>(&discovery).await.ok()?;
        let counts = Some(assigned_topics(&tasks)).filter(|it| !it.is_empty())?;
        let unmeasured = logs.prepare(&target, None, &counts, &positions).await;
        Some(Found { lag, unmeasured })
    };
    (name, sample.map(Option::unwrap_or_default).boxed())
}

/// The config of a `MirrorSourceTask`.
#[derive(Deserialize)]
struct TaskConfig {
    /// Comma-separated `TOPIC-PARTITION`.
    #[serde(default, rename = "task.assigned.partitions")]
    partitions: String,
}

fn assigned_topics(tasks: &[TaskConfig]) -> PartitionCounts {
    let mut counts = PartitionCounts::new();
    let partitions = tasks.iter().flat_map(|it| it.partitions.split(','));
    for (topic, _) in partitions.filter_map(|it| it.rsplit_once('-')) {
        *counts.entry(topic.to_owned()).or_default() += 1;
    }
    counts
}

async fn mirror_positions(worker: &ConnectClient, connector: &str) -> Option<Positions> {
    let offsets = worker.offsets_as::<MirrorOffset>(connector).await.ok()?;
    Some(offsets.into_iter().filter_map(MirrorOffset::position).collect())
}

#[derive(Deserialize)]
struct MirrorOffset {
    partition: Option<MirroredPartition>,
    offset: Option<LastOffset>,
}

#[derive(Deserialize)]
struct MirroredPartition {
    topic: String,
    partition: i32,
}

#[derive(Deserialize)]
struct LastOffset {
    offset: i64,
}

impl MirrorOffset {
    /// MirrorMaker stores the offset of the last copied record.
    fn position(self) -> Option<((String, i32), i64)> {
        let MirroredPartition { topic, partition } = self.partition?;
        Some(((topic, partition), self.offset?.offset.saturating_add(1)))
    }
}

/// Uses the values that the mirror's connectors use, so the same Secrets are allowed.
fn source_client(source: &MirrorSource, values: &Values) -> Option<LagClient> {
    let (mut identity, mut sasl) = (None, None);
    if let Some(login) = &source.authentication {
        let text = |key: &str, form| values.text(&login.secret_name, key, form);
        let option = |key: &str| text(key, Form::Jaas).map(unescape_jaas);
        if let Some(mechanism) = login.type_.sasl() {
            sasl = Some(SaslCredentials {
                mechanism: Mechanism::from_name(mechanism)?,
                user: login
                    .username
                    .clone()
                    .or_else(|| option(SourceAuthentication::USERNAME_KEY))?,
                password: Secret::new(option(login.effective_password_key())?),
            });
        } else {
            identity = Some(Identity {
                certificate: text(login.effective_certificate_key(), Form::Text)?.to_owned(),
                key: Secret::new(text(login.effective_private_key_key(), Form::Text)?),
            });
        }
    }
    let mut tls = None;
    if let Some(settings) = &source.tls {
        let trusted = match &settings.ca {
            Some(ca) => Some(values.text(&ca.secret_name, &ca.key, Form::Text)?),
            None => None,
        };
        tls = Some(Tls::for_any_host(identity.as_ref(), trusted).ok()?);
    }
    Some(LagClient::for_source(&source.bootstrap_servers, tls, sasl))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_topics_from_task_configs() {
        let tasks = ["a-1-0,b-0", "a-1-1", ""]
            .map(|it| serde_json::json!({"task.assigned.partitions": it}));
        let tasks = tasks.map(|it| serde_json::from_value::<TaskConfig>(it).unwrap());
        assert_eq!(assigned_topics(&tasks), [("a-1".to_owned(), 2), ("b".to_owned(), 1)].into());
    }

    #[tokio::test]
    async fn forgets_one_connector_until_it_is_measured_again() {
        let mut sampler = LagSampler::default();
        let mut measure = async |round: i32, forgotten: Option<&str>| {
            let sample =
                |name: &str| (name.to_owned(), std::future::ready(Found::default()).boxed());
            sampler
                .start(Timestamp::UNIX_EPOCH + INTERVAL * round, |_| ["a", "b"].map(sample).into());
            if let Some(name) = forgotten {
                sampler.forget(name.to_owned());
                assert_eq!(sampler.samples.len(), 1);
            }
            while !sampler.round.is_empty() {
                tokio::task::yield_now().await;
                sampler.collect();
            }
            sampler.samples.keys().cloned().collect::<Vec<_>>()
        };
        assert_eq!(measure(0, None).await, ["a", "b"]);
        assert_eq!(measure(1, Some("a")).await, ["b"]);
        assert_eq!(measure(2, None).await, ["a", "b"]);
    }
}
