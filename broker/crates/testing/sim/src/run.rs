//! Runs one simulation and collects its result.

mod bucket;
mod clients;
mod disruption;
mod final_checks;
mod link;
mod prelude;
mod restore;
mod tenants;

use std::cell::{Cell, RefCell};
use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::sync::{Arc, Once};
use std::time::Duration;

use serde::Serialize;
use tokio::runtime::Builder;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use crate::client::{Router, TopicSpec, addresses, create_topics, reader_tasks};
use crate::cluster::Cluster;
use crate::history::{Counts, History, Partition, Violation, ViolationKind};
use crate::host::World;
use crate::nemesis::Nemesis;
use crate::network::SimNetwork;
use crate::observer::{Exemptions, Observer, RecoveryGoal};
use crate::random::Random;
use crate::scenario::{Disruption, Scenario};
use crate::store::SimStore;
use crate::trace::Trace;
use crate::workload::LONG_TRANSACTION_MS;
use crate::{compaction, hanging, sharing, stalls, transfers};
use disruption::DisruptedRun;
use prelude::Prelude;
use restore::CopiedLogs;
use tenants::TenantRun;

/// Time allowed for recovery after the faults end.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(90);
/// Interval between observer samples.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Longer than all other timeouts combined.
const FOREVER: Duration = Duration::from_secs(86_400);
/// Graceful shutdown timeout.
const STOP_TIMEOUT: Duration = Duration::from_secs(60);

/// The result of a simulation.
#[derive(Clone, Debug, Serialize)]
pub struct SimulationResult {
    /// The seed of the scenario that was run.
    pub seed: u64,
    /// Hash of the event trace.
    pub trace: u64,
    /// Number of events.
    pub events: u64,
    /// Simulated time, in milliseconds.
    pub simulated_ms: u64,
    /// Client operation counts.
    pub counts: Counts,
    /// The violations found.
    pub violations: Vec<Violation>,
}

impl SimulationResult {
    fn empty(seed: u64) -> Self {
        let counts = Counts::default();
        Self { seed, trace: 0, events: 0, simulated_ms: 0, counts, violations: Vec::new() }
    }
}

thread_local! {
    static SIMULATING: Cell<bool> = const { Cell::new(false) };
    static PANICS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Runs the simulation of a seed.
///
/// # Panics
///
/// Panics if the scenario's settings are invalid or the runtime cannot be created.
#[must_use]
#[expect(clippy::expect_used, reason = "the simulation cannot run without a runtime")]
pub fn simulate(scenario: &Scenario, print: bool) -> SimulationResult {
    record_panics();
    PANICS.with_borrow_mut(Vec::clear);
    let mut builder = Builder::new_current_thread();
    builder.enable_time().start_paused(true);
    // Tokio randomizes the order in which waiters are woken.
    #[cfg(tokio_unstable)]
    builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&scenario.seed.to_le_bytes()));
    #[cfg(tokio_unstable)]
    crate::livelock::forbid(&mut builder);
    let runtime = builder.build().expect("runtime should build");
    let run = AssertUnwindSafe(|| runtime.block_on(Box::pin(run(scenario, print))));
    SIMULATING.set(true);
    let outcome = catch_unwind(run);
    drop(runtime);
    SIMULATING.set(false);
    let panics = PANICS.with_borrow_mut(std::mem::take);
    let mut outcome = outcome.unwrap_or_else(|_| SimulationResult::empty(scenario.seed));
    let panics = panics.into_iter().map(|text| Violation { kind: ViolationKind::Panic, text });
    outcome.violations.extend(panics);
    outcome
}

/// Records task panics as violations. Tokio would otherwise swallow them.
fn record_panics() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info: &PanicHookInfo<'_>| {
            if SIMULATING.get() {
                PANICS.with_borrow_mut(|panics| panics.push(info.to_string()));
            } else {
                before(info);
            }
        }));
    });
}

#[expect(clippy::expect_used, reason = "generated scenarios are valid")]
async fn run(scenario: &Scenario, print: bool) -> SimulationResult {
    let start = Instant::now();
    let trace = Trace::new(print);
    let random = Random::new(scenario.seed);
    trace.event(|| format!("{scenario:?}"));
    let network = SimNetwork::new(random.fork(), trace.clone());
    let history = Arc::new(History::new(trace.clone(), scenario.guarantees));
    let store = SimStore::new(scenario.seed, trace.clone(), Arc::clone(&history));
    let world = World { network, store, trace: trace.clone(), random, start };
    let mut cluster = Cluster::new(&world, scenario).expect("scenario settings should be valid");
    cluster.start();
    let run = Run { scenario, world: &world, history: &history };
    let mut observer = Observer::default();
    if Box::pin(run.prepare(&mut cluster, &mut observer)).await {
        match Disruption::of(scenario.seed) {
            Some(it) => {
                Box::pin(DisruptedRun::new(&run, it, &mut cluster, &mut observer).run()).await;
            }
            None if scenario.has_tenants() && !scenario.is_combined() => {
                Box::pin(TenantRun::new(&run, &mut cluster, &mut observer).check()).await;
            }
            None if scenario.has_link() => Box::pin(run.link(&mut cluster)).await,
            None => run.run_workload(&mut cluster, &mut observer).await,
        }
    }
    cluster.stop(STOP_TIMEOUT).await;
    if scenario.features.restore && !scenario.has_link() && history.violations().is_empty() {
        run.freeze_source();
        Box::pin(run.restore(CopiedLogs::new())).await;
    }
    run.check_leaked_tasks(&cluster).await;
    let (hash, events) = trace.digest();
    SimulationResult {
        seed: scenario.seed,
        trace: hash,
        events,
        simulated_ms: start.elapsed().as_millis() as u64,
        counts: history.counts(),
        violations: history.violations(),
    }
}

struct Run<'a> {
    scenario: &'a Scenario,
    world: &'a World,
    history: &'a Arc<History>,
}

impl Run<'_> {
    /// Waits for the cluster, creates the topics, and runs the prelude.
    async fn prepare(&self, cluster: &mut Cluster, observer: &mut Observer) -> bool {
        let mut router = self.router(cluster);
        let topics = self.topics();
        let created = create_topics(&mut router, &topics);
        if timeout(RECOVERY_TIMEOUT, created).await.is_err() {
            self.history.unavailable("creating topics");
            return false;
        }
        if Prelude::new(self, cluster, observer).play().await.is_none() {
            return false;
        }
        if self.scenario.bucket().is_some()
            && Disruption::of(self.scenario.seed).is_none()
            && timeout(RECOVERY_TIMEOUT, self.prepare_tiering(&mut router)).await.is_err()
        {
            self.history.unavailable("a first write to tiered topics");
            return false;
        }
        if !self.scenario.has_link() && self.prepare_tenants(cluster, observer).await.is_none() {
            return false;
        }
        if let Some(group) = sharing::group(self.scenario)
            && !sharing::prepare(&group, self.scenario, &mut router, RECOVERY_TIMEOUT).await
        {
            self.history.unavailable("a new share group");
            return false;
        }
        if self.scenario.workload.long_transactions {
            // As in production, the logs are older than any transaction may be.
            tokio::time::sleep(Duration::from_millis(LONG_TRANSACTION_MS.unsigned_abs().into()))
                .await;
        }
        true
    }

    /// Runs the workload under faults, then the final checks.
    async fn run_workload(&self, cluster: &mut Cluster, observer: &mut Observer) {
        let (stop, stopped) = watch::channel(false);
        let mut clients = self.clients(cluster, &stopped);
        let creations = self.start_creations(cluster, &mut clients.workers);
        if self.scenario.features.stalls {
            stalls::run(self.scenario, cluster, observer, self.history).await;
        }
        let mut nemesis = self.nemesis();
        let faults = Duration::from_secs(self.scenario.seconds);
        self.world.store.set_faulty(true);
        self.watch(cluster, &mut nemesis, observer, Instant::now() + faults).await;
        self.world.store.set_faulty(false);
        if self.scenario.features.restore {
            self.freeze_source();
        }
        nemesis.heal(cluster).await;
        let _ = stop.send(true);
        // With objects missing from the bucket, each later check would only run into its timeout.
        if self.scenario.bucket().is_some() && !self.history.violations().is_empty() {
            return;
        }
        let mut exempt = Exemptions { brokers: nemesis.impaired() };
        if !exempt.brokers.is_empty() {
            self.await_recovery(cluster, &mut nemesis, observer, &exempt).await;
            nemesis.lift(cluster);
            exempt.brokers.clear();
        }
        let finished = Box::pin(self.finish(self.router(cluster), &mut clients));
        self.watch_during(cluster, &mut nemesis, observer, finished).await;
        if self.await_recovery(cluster, &mut nemesis, observer, &exempt).await {
            observer.check_keys(cluster, self.history);
            if self.scenario.bucket().is_some() {
                Box::pin(self.check_bucket(cluster, &mut nemesis, observer)).await;
            }
            let image = Arc::clone(observer.newest());
            let probed = Box::pin(self.probe(self.router(cluster), &image));
            self.watch_during(cluster, &mut nemesis, observer, probed).await;
            self.history.check_metadata(observer.newest());
            self.finish_creations(creations, observer.newest());
        }
        clients.background.shutdown().await;
        observer.observe(cluster, self.history);
        observer.compare(cluster, self.history);
    }

    /// Runs the nemesis and the observer until the deadline.
    async fn watch(
        &self,
        cluster: &mut Cluster,
        nemesis: &mut Nemesis,
        observer: &mut Observer,
        until: Instant,
    ) {
        while Instant::now() < until {
            let next = until.min(Instant::now() + POLL_INTERVAL);
            nemesis.run(cluster, next).await;
            observer.observe(cluster, self.history);
            if self.scenario.bucket().is_some() {
                self.observe_bucket(cluster, observer);
            }
        }
    }

    /// Like [`Self::watch`], until the clients' `work` is done.
    async fn watch_during(
        &self,
        cluster: &mut Cluster,
        nemesis: &mut Nemesis,
        observer: &mut Observer,
        work: impl Future<Output = ()>,
    ) {
        let forever = Instant::now() + FOREVER;
        tokio::select! {
            biased;
            () = work => {}
            () = Box::pin(self.watch(cluster, nemesis, observer, forever)) => {}
        }
    }

    /// Waits for everything not exempted to recover. Returns `false` on timeout.
    async fn await_recovery(
        &self,
        cluster: &mut Cluster,
        nemesis: &mut Nemesis,
        observer: &mut Observer,
        exempt: &Exemptions,
    ) -> bool {
        let deadline = Instant::now() + RECOVERY_TIMEOUT;
        let metadata_end = observer.newest().provenance.end_offset();
        let goal = RecoveryGoal { metadata_end, min_isr: self.scenario.min_isr, exempt };
        loop {
            self.watch(cluster, nemesis, observer, Instant::now() + POLL_INTERVAL).await;
            let Some((kind, text)) = observer.unmet_condition(cluster, goal) else { return true };
            if Instant::now() >= deadline {
                self.history.violation(kind, text);
                return false;
            }
        }
    }

    /// Checks that no task outlives its node.
    async fn check_leaked_tasks(&self, cluster: &Cluster) {
        debug_assert!(cluster.hosts.iter().all(|host| !host.is_running()));
        for _ in 0..100 {
            tokio::task::yield_now().await;
        }
        let alive = tokio::runtime::Handle::current().metrics().num_alive_tasks() - reader_tasks();
        if alive > 0 {
            let text = format!("{alive} tasks are still running after all nodes stopped");
            self.history.violation(ViolationKind::Survivor, text);
        }
    }

    fn nemesis(&self) -> Nemesis {
        Nemesis::new(self.world.random.fork(), self.scenario, Arc::clone(self.history))
    }

    /// The topics that exist before the workload.
    fn topics(&self) -> Vec<TopicSpec> {
        let mut topics = self.scenario.topics.clone();
        topics.extend(transfers::topic(self.scenario));
        topics.extend(compaction::topic(self.scenario));
        topics.extend(hanging::topic(self.scenario));
        topics
    }

    fn partitions(&self) -> Vec<Partition> {
        let topic_partitions = |topic: &TopicSpec| {
            let name = topic.name.clone();
            (0..topic.partitions).map(move |number| Partition::new(&name, number))
        };
        self.scenario.topics.iter().flat_map(topic_partitions).collect()
    }

    fn router(&self, cluster: &Cluster) -> Router {
        self.router_via(cluster.bootstrap())
    }

    fn router_via(&self, bootstrap: Vec<SocketAddr>) -> Router {
        let random = self.world.random.fork();
        let address = random.pick(&addresses());
        let network = self.world.network.host(address);
        Router::new(network, random, bootstrap, self.scenario.login())
    }
}
