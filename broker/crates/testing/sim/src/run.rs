//! One simulation, from a seed to a verdict.

mod clients;
mod verdict;

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::sync::{Arc, Once};
use std::time::Duration;

use serde::Serialize;
use tokio::runtime::Builder;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use crate::client::{Router, addresses, create_topics};
use crate::cluster::Cluster;
use crate::history::{Counts, History, Kind, Partition, Violation};
use crate::host::World;
use crate::nemesis::Nemesis;
use crate::network::SimNetwork;
use crate::observer::{Excused, Goal, Observer};
use crate::random::Random;
use crate::scenario::Scenario;
use crate::trace::Trace;
use crate::workload::LONG_TRANSACTION_MS;
use crate::{compaction, hanging, sharing, transfers};

/// How long the cluster gets to work again after all faults ended.
const RECOVERY: Duration = Duration::from_secs(90);
/// How often the nodes are looked into.
const LOOK: Duration = Duration::from_millis(100);
/// Longer than everything that is waited for together.
const FOREVER: Duration = Duration::from_secs(86_400);
/// How long a clean stop may take.
const STOP: Duration = Duration::from_secs(60);

/// How a simulation ended.
#[derive(Clone, Debug, Serialize)]
pub struct Outcome {
    /// The seed of the scenario that was run.
    pub seed: u64,
    /// Hash of everything that happened.
    pub trace: u64,
    /// Number of events.
    pub events: u64,
    /// Simulated time, ms.
    pub simulated_ms: u64,
    /// What clients did.
    pub counts: Counts,
    /// What is wrong.
    pub violations: Vec<Violation>,
}

impl Outcome {
    fn of(seed: u64) -> Self {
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
/// If the settings of the scenario are refused, or there is no runtime to be had.
#[must_use]
#[expect(clippy::expect_used, reason = "nothing can be simulated then")]
pub fn simulate(scenario: &Scenario, print: bool) -> Outcome {
    record_panics();
    PANICS.with_borrow_mut(Vec::clear);
    let mut builder = Builder::new_current_thread();
    builder.enable_time().start_paused(true);
    // Which of many waiters of one value runs first is tokio's choice.
    #[cfg(tokio_unstable)]
    builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&scenario.seed.to_le_bytes()));
    #[cfg(tokio_unstable)]
    crate::standstill::forbid(&mut builder);
    let runtime = builder.build().expect("a runtime");
    let run = AssertUnwindSafe(|| runtime.block_on(Box::pin(run(scenario, print))));
    SIMULATING.set(true);
    let outcome = catch_unwind(run);
    drop(runtime);
    SIMULATING.set(false);
    let panics = PANICS.with_borrow_mut(std::mem::take);
    let mut outcome = outcome.unwrap_or_else(|_| Outcome::of(scenario.seed));
    let panics = panics.into_iter().map(|text| Violation { kind: Kind::Panic, text });
    outcome.violations.extend(panics);
    outcome
}

/// A task that panics ends alone and in silence; here it is a finding.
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

#[expect(clippy::expect_used, reason = "scenarios are ours")]
async fn run(scenario: &Scenario, print: bool) -> Outcome {
    let start = Instant::now();
    let trace = Trace::new(print);
    let random = Random::new(scenario.seed);
    trace.event(|| format!("{scenario:?}"));
    let network = SimNetwork::new(random.fork(), trace.clone());
    let world = World { network, trace: trace.clone(), random, start };
    let history = Arc::new(History::new(trace.clone(), scenario.promise));
    let mut cluster = Cluster::new(&world, scenario).expect("settings that are valid");
    cluster.start();
    let run = Run { scenario, world: &world, history: &history };
    let mut observer = Observer::default();
    if run.prepare(&mut cluster).await {
        run.disturb(&mut cluster, &mut observer).await;
    }
    cluster.stop(STOP).await;
    run.bury(&cluster).await;
    let (hash, events) = trace.digest();
    Outcome {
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
    /// Waits for the cluster and creates the topics.
    async fn prepare(&self, cluster: &mut Cluster) -> bool {
        let mut router = self.router(cluster);
        let mut topics = self.scenario.topics.clone();
        topics.extend(transfers::topic(self.scenario));
        topics.extend(compaction::topic(self.scenario));
        topics.extend(hanging::topic(self.scenario));
        let created = create_topics(&mut router, &topics);
        if timeout(RECOVERY, created).await.is_err() {
            self.history.unavailable("creating topics");
            return false;
        }
        if let Some(group) = sharing::group(self.scenario)
            && !sharing::prepare(&group, self.scenario, &mut router, RECOVERY).await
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

    /// Clients work while faults happen, then everything is checked.
    async fn disturb(&self, cluster: &mut Cluster, observer: &mut Observer) {
        let (stop, stopped) = watch::channel(false);
        let mut clients = self.clients(cluster, &stopped);
        let mut nemesis =
            Nemesis::new(self.world.random.fork(), self.scenario, Arc::clone(self.history));
        let faults = Duration::from_secs(self.scenario.seconds);
        self.watch(cluster, &mut nemesis, observer, Instant::now() + faults).await;
        nemesis.heal(cluster).await;
        let _ = stop.send(true);
        let rotten = cluster.hosts.iter().flat_map(|host| &host.rotten);
        let partitions = rotten.map(|(partition, _)| partition.clone()).collect();
        let mut excused = Excused { partitions, brokers: nemesis.impaired() };
        if !excused.brokers.is_empty() {
            self.settle(cluster, &mut nemesis, observer, &excused).await;
            nemesis.lift(cluster);
            excused.brokers.clear();
        }
        let finished = Box::pin(self.finish(self.router(cluster), &mut clients));
        self.watch_during(cluster, &mut nemesis, observer, finished).await;
        if self.settle(cluster, &mut nemesis, observer, &excused).await {
            observer.judge_keys(cluster, self.history);
            let image = Arc::clone(observer.newest());
            let probed = Box::pin(self.probe(self.router(cluster), &image, &excused));
            self.watch_during(cluster, &mut nemesis, observer, probed).await;
            self.history.judge_metadata(observer.newest());
        }
        clients.background.shutdown().await;
        observer.look(cluster, self.history);
        observer.compare(cluster, self.history);
        let rotten = cluster.hosts.iter().flat_map(|host| host.rotten.iter().cloned()).collect();
        self.history.judge_damage(&rotten);
    }

    /// Lets the nemesis do its work, and looks into the nodes.
    async fn watch(
        &self,
        cluster: &mut Cluster,
        nemesis: &mut Nemesis,
        observer: &mut Observer,
        until: Instant,
    ) {
        while Instant::now() < until {
            let next = until.min(Instant::now() + LOOK);
            nemesis.run(cluster, next).await;
            observer.look(cluster, self.history);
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

    /// Waits until everything that is not excused has recovered. Returns whether it did in time.
    async fn settle(
        &self,
        cluster: &mut Cluster,
        nemesis: &mut Nemesis,
        observer: &mut Observer,
        excused: &Excused,
    ) -> bool {
        let deadline = Instant::now() + RECOVERY;
        let metadata_end = observer.newest().provenance.end_offset();
        let goal = Goal { metadata_end, min_isr: self.scenario.min_isr, excused };
        loop {
            self.watch(cluster, nemesis, observer, Instant::now() + LOOK).await;
            let Some((kind, text)) = observer.obstacle(cluster, goal) else { return true };
            if Instant::now() >= deadline {
                self.history.violation(kind, text);
                return false;
            }
        }
    }

    /// Nothing may be left of nodes that have stopped.
    async fn bury(&self, cluster: &Cluster) {
        debug_assert!(cluster.hosts.iter().all(|host| !host.is_running()));
        for _ in 0..100 {
            tokio::task::yield_now().await;
        }
        let left = tokio::runtime::Handle::current().metrics().num_alive_tasks();
        if left > 0 {
            let text = format!("{left} tasks run on after all nodes have stopped");
            self.history.violation(Kind::Survivor, text);
        }
    }

    fn partitions(&self) -> Vec<Partition> {
        let of = |topic: &crate::client::TopicPlan| {
            let name = topic.name.clone();
            (0..topic.partitions).map(move |number| Partition::new(&name, number))
        };
        self.scenario.topics.iter().flat_map(of).collect()
    }

    fn router(&self, cluster: &Cluster) -> Router {
        let random = self.world.random.fork();
        let address = random.pick(&addresses());
        let network = self.world.network.host(address);
        Router::new(network, random, cluster.bootstrap(), self.scenario.login())
    }
}
