//! One simulation, from a seed to a verdict.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Once};
use std::time::Duration;

use serde::Serialize;
use tokio::runtime::Builder;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::client::{
    Committer, Consumer, Deleter, Elector, Granter, Member, Membership, Mover, Producer, Protocol,
    Remaker, Repeater, Router, Subscriber, Subscription, TopicPlan, Upgrader, addresses,
    create_topics, read_all,
};
use crate::cluster::Cluster;
use crate::history::{Counts, History, Kind, Partition, Violation};
use crate::host::World;
use crate::nemesis::Nemesis;
use crate::network::SimNetwork;
use crate::observer::Observer;
use crate::random::Random;
use crate::scenario::Scenario;
use crate::trace::Trace;
use crate::{sharing, transfers};

/// How long the cluster gets to work again after all faults ended.
const RECOVERY: Duration = Duration::from_secs(90);
/// How often the nodes are looked into.
const LOOK: Duration = Duration::from_millis(100);
/// How long clients get to finish what they began: longer than a producer's delivery timeout.
const FINISH: Duration = Duration::from_secs(150);
/// Longer than everything that is waited for together.
const FOREVER: Duration = Duration::from_secs(86_400);
/// Mean pause between two heartbeats at least, ms: they must not cost more than all the rest.
const SUBSCRIBER_PAUSE_MS: u64 = 100;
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

/// Everybody who talks to the cluster.
#[derive(Default)]
struct Clients {
    workers: JoinSet<()>,
    committers: JoinSet<Committer>,
    movers: JoinSet<Mover>,
    electors: JoinSet<Elector>,
    granters: JoinSet<Granter>,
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
        true
    }

    /// Clients work while faults happen, then everything is checked.
    async fn disturb(&self, cluster: &mut Cluster, observer: &mut Observer) {
        let (stop, stopped) = watch::channel(false);
        let clients = self.clients(cluster, &stopped);
        let mut nemesis = Nemesis::new(self.world.random.fork(), self.scenario.faults);
        let faults = Duration::from_secs(self.scenario.seconds);
        self.watch(cluster, &mut nemesis, observer, Instant::now() + faults).await;
        nemesis.heal(cluster).await;
        let _ = stop.send(true);
        let router = self.router(cluster);
        let forever = Instant::now() + FOREVER;
        tokio::select! {
            biased;
            () = Box::pin(self.finish(router, clients)) => {}
            () = Box::pin(self.watch(cluster, &mut nemesis, observer, forever)) => {}
        }
        observer.look(cluster, self.history);
        observer.compare(cluster, self.history);
        let rotten = cluster.hosts.iter().flat_map(|host| host.rotten.iter().cloned()).collect();
        self.history.judge_damage(&rotten);
    }

    fn clients(&self, cluster: &Cluster, stop: &watch::Receiver<bool>) -> Clients {
        let mut clients = Clients::default();
        let partitions = self.partitions();
        let mut number = 0;
        for partition in &partitions {
            for guarantee in &self.scenario.producers {
                number += 1;
                let producer = Producer {
                    router: self.router(cluster),
                    history: Arc::clone(self.history),
                    number,
                    partition: partition.clone(),
                    guarantee: *guarantee,
                    pause_ms: self.scenario.pause_ms,
                    stop: stop.clone(),
                };
                clients.workers.spawn(producer.run());
            }
            let consumer = Consumer {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                partition: partition.clone(),
                stop: stop.clone(),
            };
            clients.workers.spawn(consumer.run());
        }
        for group in 0..self.scenario.groups {
            let committer = Committer {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                group: format!("group{group}"),
                partition: partitions[0].clone(),
                pause_ms: self.scenario.pause_ms,
                stop: stop.clone(),
            };
            clients.committers.spawn(committer.run());
        }
        self.transfers(cluster, &mut clients, stop);
        self.members(cluster, &mut clients, stop);
        for (protocol, group, members) in [
            (Protocol::Consumer, "subscribers", self.scenario.subscribers),
            (Protocol::Streams, "streams", self.scenario.streams_members),
        ] {
            let subscription = Subscription {
                group: group.to_owned(),
                protocol,
                partitions: self.shared_partitions(),
                members,
                unsettled: Arc::new(AtomicUsize::new(members)),
            };
            self.subscribers(cluster, &subscription, &mut clients, stop);
        }
        if let Some(group) = sharing::group(self.scenario) {
            let (members, router) = (self.scenario.sharers, || self.router(cluster));
            sharing::start(&group, members, self.history, router, stop, &mut clients.workers);
        }
        self.administrators(cluster, &mut clients, stop);
        if self.scenario.faults.access {
            let (router, trace) = (self.router(cluster), self.world.trace.clone());
            let topic = self.scenario.topics[0].name.clone();
            let granter = Granter::new(router, Arc::clone(self.history), trace, topic);
            clients.granters.spawn(granter.run(stop.clone()));
        }
        clients
    }

    fn transfers(&self, cluster: &Cluster, clients: &mut Clients, stop: &watch::Receiver<bool>) {
        let Some(topic) = transfers::topic(self.scenario) else { return };
        let (faults, router) = (self.scenario.faults, || self.router(cluster));
        transfers::start(&topic, faults, self.history, router, stop, &mut clients.workers);
        if faults.late {
            let network = self.world.network.clone();
            let repeater = Repeater { router: self.router(cluster), network, stop: stop.clone() };
            clients.workers.spawn(repeater.run());
        }
    }

    fn members(&self, cluster: &Cluster, clients: &mut Clients, stop: &watch::Receiver<bool>) {
        let partitions = self.shared_partitions();
        for _ in 0..self.scenario.members_of_group {
            let member = Member {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                group: "shared".to_owned(),
                partitions: partitions.clone(),
                pause_ms: self.scenario.pause_ms,
                stop: stop.clone(),
                id: String::new(),
            };
            clients.workers.spawn(member.run());
        }
    }

    fn subscribers(
        &self,
        cluster: &Cluster,
        subscription: &Subscription,
        clients: &mut Clients,
        stop: &watch::Receiver<bool>,
    ) {
        for _ in 0..subscription.members {
            let subscriber = Subscriber {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                subscription: subscription.clone(),
                pause_ms: self.scenario.pause_ms.max(SUBSCRIBER_PAUSE_MS),
                stop: stop.clone(),
                membership: Membership::default(),
            };
            clients.workers.spawn(subscriber.run());
        }
    }

    fn administrators(
        &self,
        cluster: &Cluster,
        clients: &mut Clients,
        stop: &watch::Receiver<bool>,
    ) {
        if self.scenario.faults.moves {
            let mut partitions = self.partitions();
            partitions.extend((0..2).map(|number| Partition::new("__consumer_offsets", number)));
            let topic = transfers::topic(self.scenario);
            partitions.extend(topic.iter().flat_map(transfers::involved));
            let group = sharing::group(self.scenario);
            partitions.extend(group.iter().flat_map(sharing::involved));
            let mover = Mover {
                router: self.router(cluster),
                trace: self.world.trace.clone(),
                partitions,
                brokers: self.scenario.brokers(),
                least: self.scenario.min_isr,
                stop: stop.clone(),
                targets: BTreeMap::new(),
                lost: BTreeSet::new(),
            };
            clients.movers.spawn(mover.run());
        }
        if self.scenario.faults.voters {
            let elector = Elector {
                router: self.router(cluster),
                trace: self.world.trace.clone(),
                voters: self.scenario.voters(),
                history: Arc::clone(self.history),
                stop: stop.clone(),
                known: BTreeMap::new(),
                lost: BTreeSet::new(),
            };
            clients.electors.spawn(elector.run());
        }
        if self.scenario.faults.deletion {
            let deleter = Deleter {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                partitions: self.partitions(),
                stop: stop.clone(),
            };
            clients.workers.spawn(deleter.run());
        }
        if self.scenario.faults.remaking {
            let remaker = Remaker {
                router: self.router(cluster),
                history: Arc::clone(self.history),
                topic: TopicPlan {
                    name: "again".to_owned(),
                    partitions: 1,
                    ..self.scenario.topics[0].clone()
                },
                stop: stop.clone(),
                deleted: BTreeSet::new(),
            };
            clients.workers.spawn(remaker.run());
        }
        if self.scenario.faults.upgrade {
            let pause_ms = self.scenario.seconds * 1_000 / 4;
            let upgrader = Upgrader { router: self.router(cluster), pause_ms };
            clients.workers.spawn(upgrader.run());
        }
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

    /// Waits for the clients, and reads everything once more.
    async fn finish(&self, mut router: Router, mut clients: Clients) {
        let workers = &mut clients.workers;
        let finished = async { while workers.join_next().await.is_some() {} };
        if timeout(FINISH, finished).await.is_err() {
            self.history.unavailable("producing");
        }
        workers.abort_all();
        while let Some(Ok(mut elector)) = clients.electors.join_next().await {
            if let Err(missing) = elector.settle(RECOVERY).await {
                self.history.unavailable(&missing);
            }
        }
        while let Some(Ok(mut mover)) = clients.movers.join_next().await {
            if let Err(missing) = mover.settle(RECOVERY).await {
                self.history.unavailable(&missing);
            }
        }
        while let Some(Ok(mut granter)) = clients.granters.join_next().await {
            if let Err(missing) = granter.settle(RECOVERY).await {
                self.history.unavailable(&missing);
            }
        }
        for partition in &self.partitions() {
            match read_all(&mut router, partition, self.history, RECOVERY).await {
                Ok(reads) => self.history.read_finally(partition, &reads),
                Err(code) => {
                    self.history.unavailable(&format!("reading {partition} ({code:?})"));
                }
            }
        }
        if let Some(group) = sharing::group(self.scenario) {
            sharing::judge(&group, self.history);
        }
        if let Some(topic) = transfers::topic(self.scenario) {
            transfers::judge(&topic, self.history, &mut router, RECOVERY).await;
        }
        while let Some(Ok(committer)) = clients.committers.join_next().await {
            committer.check_finally(RECOVERY).await;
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

    /// Those of the topic that members of groups share.
    fn shared_partitions(&self) -> Vec<Partition> {
        let mut partitions = self.partitions();
        partitions.retain(|partition| *partition.topic == *self.scenario.topics[0].name);
        partitions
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
