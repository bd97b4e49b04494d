//! The background tasks that sample the clusters.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use barnabas_client::cluster::LeaderSizes;
use barnabas_wire::api::describe_log_dirs::DescribeLogDirsResult;
use futures::{StreamExt, stream};
use jiff::Timestamp;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::aggregate::{Aggregate, Interval, REPLICAS_MAX, TOPICS_MAX};
use super::counters::Counters;
use super::scrape::scrape;
use super::snapshot::Usage;
use crate::kafka::Admin;
use crate::key::ClusterKey;
use crate::poison::Unpoisoned;

/// The pause between samples while a cluster changes.
const BOOSTED_INTERVAL: Duration = Duration::from_secs(3);
const BOOST_DURATION: Duration = Duration::from_secs(30);
/// Targets expire unless a reconciliation confirms them, because pod IPs are reused.
const TARGETS_AGE_MAX: Duration = Duration::from_secs(360);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(40);
const CONCURRENCY: usize = 8;
/// The number of per-topic counter sets kept for a cluster.
const COUNTERS_MAX: usize = 90_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BrokerEndpoints {
    pub kafka: SocketAddr,
    pub http: SocketAddr,
}

/// What to sample. Any change raises the sampling rate for a while.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Targets {
    pub brokers: BTreeMap<i32, BrokerEndpoints>,
    pub ready_pods: usize,
    /// The generation of the KafkaCluster.
    pub generation: Option<i64>,
    /// The pause between samples while nothing changes.
    pub idle_interval: Duration,
}

#[derive(Clone)]
struct Settings {
    admin: Weak<Admin>,
    targets: Targets,
    expires: Instant,
    boosted_until: Instant,
}

/// The handle of a task, which ends when the handle is dropped.
struct Sampler {
    settings: watch::Sender<Settings>,
    usage: watch::Receiver<Arc<Usage>>,
}

/// The last snapshot of each cluster.
#[derive(Default)]
pub(crate) struct UsageCache(Mutex<BTreeMap<ClusterKey, Sampler>>);

impl UsageCache {
    /// Starts or continues sampling a cluster with the TLS settings of `admin`.
    pub(crate) fn track(&self, key: &ClusterKey, admin: &Arc<Admin>, targets: Targets) {
        let now = Instant::now();
        let (expires, boosted_until) = (now + TARGETS_AGE_MAX, now + BOOST_DURATION);
        let mut new = Settings { admin: Arc::downgrade(admin), targets, expires, boosted_until };
        let mut samplers = self.0.lock().unpoisoned();
        if let Some(sampler) = samplers.get(key) {
            sampler.settings.send_modify(|old| {
                if old.targets == new.targets {
                    new.boosted_until = old.boosted_until;
                }
                *old = new;
            });
        } else if !new.targets.brokers.is_empty() {
            let (settings, receiver) = watch::channel(new);
            let (sender, usage) = watch::channel(Arc::default());
            tokio::spawn(run(key.clone(), receiver, sender));
            samplers.insert(key.clone(), Sampler { settings, usage });
        }
    }

    /// Raises a cluster's sampling rate for a while.
    pub(crate) fn boost(&self, key: &ClusterKey) {
        if let Some(sampler) = self.0.lock().unpoisoned().get(key) {
            sampler.settings.send_modify(|it| it.boosted_until = Instant::now() + BOOST_DURATION);
        }
    }

    pub(crate) fn get(&self, key: &ClusterKey) -> Arc<Usage> {
        let samplers = self.0.lock().unpoisoned();
        samplers.get(key).map_or_default(|sampler| Arc::clone(&sampler.usage.borrow()))
    }

    /// Stops sampling a deleted cluster.
    pub(crate) fn remove(&self, key: &ClusterKey) {
        self.0.lock().unpoisoned().remove(key);
    }
}

/// The counters of a broker and when they were read.
type Reading = (Counters, Instant);

async fn run(
    key: ClusterKey,
    mut settings: watch::Receiver<Settings>,
    usage: watch::Sender<Arc<Usage>>,
) {
    let mut readings = BTreeMap::new();
    loop {
        let (current, at) = (settings.borrow_and_update().clone(), Timestamp::now());
        let aggregate = match current.admin.upgrade().filter(|_| Instant::now() < current.expires) {
            Some(admin) => sample(&key, &admin, &current.targets, &mut readings).await,
            None => Aggregate::default(),
        };
        usage.send_modify(|usage| *usage = Arc::new(aggregate.finish(usage, at)));
        let finished = Instant::now();
        loop {
            let due = next_sample(&settings.borrow_and_update(), finished);
            match timeout_at(due, settings.changed()).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => return,
                Err(_) => break,
            }
        }
    }
}

fn next_sample(settings: &Settings, last: Instant) -> Instant {
    let is_boosted = last < settings.boosted_until;
    last + if is_boosted { BOOSTED_INTERVAL } else { settings.targets.idle_interval }
}

async fn sample(
    key: &ClusterKey,
    admin: &Admin,
    targets: &Targets,
    readings: &mut BTreeMap<SocketAddr, Reading>,
) -> Aggregate {
    let topics_max = COUNTERS_MAX / targets.brokers.len().max(1);
    let queries = stream::iter(targets.brokers.clone()).map(|(id, endpoints)| async move {
        Some((id, endpoints.http, Box::pin(query(admin, endpoints, topics_max)).await?))
    });
    let mut responses =
        pin!(queries.buffer_unordered(CONCURRENCY).take_until(sleep(SAMPLE_TIMEOUT)));
    let (mut aggregate, mut previous) = (Aggregate::default(), std::mem::take(readings));
    let mut is_within_limits = true;
    while let Some(response) = responses.next().await {
        let Some((id, address, (dir, sizes, reading))) = response else { continue };
        let earlier = previous.remove(&address);
        let interval = earlier.as_ref().zip(reading.as_ref()).map(|(earlier, later)| Interval {
            earlier: &earlier.0,
            later: &later.0,
            elapsed: later.1 - earlier.1,
        });
        if aggregate.add(id, dir, interval) {
            aggregate.add_stored(sizes);
        } else {
            is_within_limits = false;
        }
        readings.extend(reading.map(|reading| (address, reading)));
    }
    if !is_within_limits {
        tracing::warn!(
            cluster = key.cluster,
            namespace = key.namespace,
            "usage is incomplete: more than {TOPICS_MAX} topics or {REPLICAS_MAX} replicas"
        );
    }
    aggregate
}

async fn query(
    admin: &Admin,
    endpoints: BrokerEndpoints,
    topics_max: usize,
) -> Option<(DescribeLogDirsResult, LeaderSizes, Option<Reading>)> {
    // Scrape first, so that the large response is not held while waiting.
    let counters = timeout(REQUEST_TIMEOUT, scrape(endpoints.http, topics_max)).await;
    let reading = counters.ok().flatten().map(|counters| (counters, Instant::now()));
    let broker = admin.for_broker(endpoints.kafka);
    let dir = timeout(REQUEST_TIMEOUT, broker.log_dir()).await.ok()?.inspect_err(|error| {
        tracing::debug!(broker = %endpoints.kafka, %error, "failed to describe the log directory");
    });
    let dir = dir.ok()?;
    let sizes = timeout(REQUEST_TIMEOUT, broker.leader_sizes()).await;
    Some((dir, sizes.ok().and_then(Result::ok).unwrap_or_default(), reading))
}
