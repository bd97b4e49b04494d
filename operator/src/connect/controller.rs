//! Watches the three kinds, and runs one task per KafkaConnect.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use barnabas_crds::connect::ConnectNames;
use barnabas_crds::{KafkaConnect, KafkaConnector, KafkaMirror};
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt, TryStreamExt};
use jiff::Timestamp;
use kube::runtime::reflector;
use kube::runtime::watcher::{self, Event};
use kube::{Resource, ResourceExt};
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep, timeout};

use super::connectors::Connectors;
use super::context::{Context, Stores};
use super::runtime::Availability;
use super::workers::{Workers, stop_orphans};
use crate::event::error_text;
use crate::k8s::availability::wait_for_crd;
use crate::k8s::watch::{Scope, watch as watch_kind};

/// The shortest pause between two reconciliations, which batches changes.
const PAUSE_MIN: Duration = Duration::from_millis(500);
/// Interval between checks for workers without a KafkaConnect.
const SWEEP_INTERVAL: Duration = Duration::from_secs(30);
const KINDS: usize = 3;

/// The part of a watch event that matters here.
enum Change {
    /// A kind is listed completely in a scope.
    Listed(&'static str),
    /// A resource belongs to this KafkaConnect. `is_new` is false if only its status changed.
    Seen { names: ConnectNames, is_new: bool },
}

/// Wakes the loops of one KafkaConnect.
#[derive(Default)]
struct Wakers {
    workers: Notify,
    connectors: Notify,
    /// Set when a request to a worker has failed.
    has_lost_worker: AtomicBool,
}

/// Reconciles the resources in `scopes` until `stop` completes.
///
/// # Errors
///
/// Fails if a watch ends unexpectedly.
pub(crate) async fn run(
    context: Context,
    scopes: &[Scope],
    stop: impl Future<Output = ()>,
) -> Result<(), watcher::Error> {
    let reconcile = async {
        wait_for_crd::<KafkaConnect>(&context.client, scopes).await;
        wait_for_crd::<KafkaConnector>(&context.client, scopes).await;
        wait_for_crd::<KafkaMirror>(&context.client, scopes).await;
        Box::pin(supervise(Arc::new(context), scopes)).await
    };
    // Every step is idempotent, so the tasks can be aborted at any point.
    tokio::select! {
        () = stop => Ok(()),
        result = reconcile => result,
    }
}

async fn supervise(context: Arc<Context>, scopes: &[Scope]) -> Result<(), watcher::Error> {
    let (stores, mut changes) = watch_all(&context, scopes);
    let mut listed = vec![BTreeSet::new(); scopes.len()];
    let mut waiting = vec![BTreeSet::new(); scopes.len()];
    let mut running: BTreeMap<ConnectNames, Arc<Wakers>> = BTreeMap::new();
    let (mut tasks, mut sweep) = (JoinSet::new(), JoinSet::new());
    let mut sweeps = interval_at(Instant::now() + SWEEP_INTERVAL, SWEEP_INTERVAL);
    sweeps.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let due = tokio::select! {
            change = changes.try_next() => {
                let Some((scope, change)) = change? else { return Ok(()) };
                match change {
                    Change::Listed(kind) => drop(listed[scope].insert(kind)),
                    Change::Seen { names, is_new } if is_new || !running.contains_key(&names) => {
                        waiting[scope].insert(names);
                    }
                    Change::Seen { .. } => {}
                }
                // With a partial list, the connectors of unlisted resources would be deleted.
                if listed[scope].len() < KINDS {
                    continue;
                }
                std::mem::take(&mut waiting[scope])
            }
            _ = sweeps.tick(), if sweep.is_empty() => {
                let complete = scopes.iter().zip(&listed).filter(|(_, it)| it.len() == KINDS);
                let complete = complete.map(|(scope, _)| scope.clone()).collect();
                sweep.spawn(sweep_orphans(Arc::clone(&context), complete, stores.clone()));
                continue;
            }
            Some(_) = sweep.join_next() => continue,
            Some(ended) = tasks.join_next() => {
                let names: ConnectNames =
                    ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
                running.remove(&names);
                BTreeSet::from([names])
            }
        };
        for names in due {
            if let Some(wakers) = running.get(&names) {
                wakers.workers.notify_one();
                wakers.connectors.notify_one();
            } else if stores.is_used(&names) {
                let wakers = Arc::clone(running.entry(names.clone()).or_default());
                tasks.spawn(manage(Arc::clone(&context), stores.clone(), names, wakers));
            }
        }
    }
}

async fn sweep_orphans(context: Arc<Context>, scopes: Vec<Scope>, stores: Stores) {
    for scope in scopes {
        if let Err(error) = stop_orphans(&context.client, scope.as_deref(), &stores).await {
            tracing::warn!(error = error_text(&error), "failed to check for orphaned workers");
        }
    }
}

type Changes = BoxStream<'static, Result<(usize, Change), watcher::Error>>;

fn watch_all(context: &Context, scopes: &[Scope]) -> (Stores, Changes) {
    let all = || scopes.iter().map(|scope| (scope.clone(), ready(()).boxed())).collect();
    let client = &context.client;
    let (connects, writer) = reflector::store::<KafkaConnect>();
    let of_connects =
        changes(watch_kind(client, all(), &connects, writer).boxed(), "connects", |it| {
            (it.name_any(), it.status.as_ref().and_then(|status| status.observed_generation))
        });
    let (connectors, writer) = reflector::store::<KafkaConnector>();
    let events = watch_kind(client, all(), &connectors, writer).boxed();
    let of_connectors = changes(events, "connectors", |it| {
        let observed = it.status.as_ref().and_then(|status| status.observed_generation);
        (it.spec.connect_ref.name.clone(), observed)
    });
    let (mirrors, writer) = reflector::store::<KafkaMirror>();
    let of_mirrors =
        changes(watch_kind(client, all(), &mirrors, writer).boxed(), "mirrors", |it| {
            let observed = it.status.as_ref().and_then(|status| status.observed_generation);
            (it.spec.connect_ref.name.clone(), observed)
        });
    context.metrics.resources.watch(connects.clone());
    context.metrics.resources.watch(connectors.clone());
    context.metrics.resources.watch(mirrors.clone());
    let changes = stream::select_all([of_connects, of_connectors, of_mirrors]).boxed();
    (Stores { connects, connectors, mirrors }, changes)
}

/// `describe` returns a resource's KafkaConnect and its observed generation.
fn changes<K: Resource + Send + 'static>(
    events: BoxStream<'static, Result<(usize, Event<K>), watcher::Error>>,
    kind: &'static str,
    describe: fn(&K) -> (String, Option<i64>),
) -> Changes {
    let change = move |event: Event<K>| {
        let (resource, is_deleted) = match event {
            Event::Init => return None,
            Event::InitDone => return Some(Change::Listed(kind)),
            Event::Apply(resource) | Event::InitApply(resource) => (resource, false),
            Event::Delete(resource) => (resource, true),
        };
        let (name, observed) = describe(&resource);
        let names = ConnectNames { namespace: resource.namespace()?, name };
        Some(Change::Seen { names, is_new: is_deleted || observed != resource.meta().generation })
    };
    events.try_filter_map(move |(scope, it)| ready(Ok(change(it).map(|it| (scope, it))))).boxed()
}

/// Runs both loops of a KafkaConnect, until neither it nor a resource that refers to it exists.
async fn manage(
    context: Arc<Context>,
    stores: Stores,
    names: ConnectNames,
    wakers: Arc<Wakers>,
) -> ConnectNames {
    let availability = watch::Sender::new(Availability::Unknown);
    let workers = async {
        let mut workers = Workers::new(&context, names.clone());
        loop {
            if wakers.has_lost_worker.swap(false, Ordering::Relaxed) {
                workers.suspect_workers();
            }
            let (current, next) = Box::pin(workers.reconcile(&stores, Timestamp::now())).await;
            if !current.has_workers_of(&availability.borrow()) {
                wakers.connectors.notify_one();
            }
            availability.send_replace(current);
            pause(&wakers.workers, next).await;
        }
    };
    let connectors = async {
        let mut connectors = Connectors::new(&context, names.clone());
        while stores.is_used(&names) {
            let (members, current) = (stores.members(&names), availability.borrow().clone());
            let round = Box::pin(connectors.reconcile(&members, &current, Timestamp::now())).await;
            if round.has_lost_worker {
                wakers.has_lost_worker.store(true, Ordering::Relaxed);
                wakers.workers.notify_one();
            }
            pause(&wakers.connectors, round.next).await;
        }
    };
    futures::future::select(pin!(workers), pin!(connectors)).await;
    names
}

async fn pause(waker: &Notify, longest: Duration) {
    sleep(PAUSE_MIN).await;
    let _ = timeout(longest.saturating_sub(PAUSE_MIN), waker.notified()).await;
}
