//! A model of Kafka's reassignments and throttle configs, driven by the executor.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::SignedDuration;

use super::targets::{PlanJob, outdated};
use super::throttle::list_change;
use super::view::MoveView;
use super::{propose, track};
use crate::cluster::fixtures::three_node_cluster;
use crate::cluster::plan::roll::tests::healthy;
use crate::cluster::plan::schedule::schedule;
use crate::cluster::plan::step::moves::MoveRequest;
use crate::cluster::plan::step::{AdminRequest, PlanStep};
use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::moves::{Journal, MoveRecord, MoveState};
use crate::cluster::target::Target;
use crate::cluster::target::defaults::THROTTLES;
use crate::kafka::{Broker, ConfigChange, Configs, Partition};
use crate::placement::requirements::Requirements;
use crate::usage::{BrokerUsage, Usage};

pub(super) struct World {
    pub target: Target,
    pub state: ClusterState,
    pub requirements: Option<Requirements>,
    pub configs: BTreeMap<String, Configs>,
    /// The number of planner runs, of requests and of replicas copied.
    pub plans: usize,
    pub requests: usize,
    pub copies: usize,
    /// Restarts the operator instead of sending the request with this number.
    pub crash_at: Option<usize>,
}

/// Does what `observe::moves` does after its I/O. Returns whether the planner ran.
pub(crate) fn observe(target: &Target, state: &mut ClusterState) -> bool {
    state.moves.is_observed = true;
    state.moves.ongoing = state.live.as_ref().unwrap().reassignments.clone();
    Arc::make_mut(&mut state.usage).at = Some(state.observed.at);
    let view = MoveView::new(target, state).unwrap();
    let planned = outdated(&view).map(|basis| Arc::new(PlanJob::new(&view, basis).run()));
    drop(view);
    let has_planned = planned.is_some();
    state.moves.targets = planned.or(state.moves.targets.take());
    track(target, state);
    has_planned
}

impl World {
    /// Brokers in three racks, without topics.
    pub(super) fn new(brokers: i32) -> Self {
        let mut target = three_node_cluster();
        target.pools[0].replicas = brokers;
        let broker = |id| (id, Broker { rack: Some(format!("zone-{}", id % 3)), fenced: false });
        let usage = (0..brokers).map(|id| (id, BrokerUsage::default())).collect();
        let brokers = (0..brokers).map(broker).collect();
        let state = ClusterState {
            live: Some(KafkaState { brokers, partitions: Vec::new(), ..healthy() }),
            usage: Arc::new(Usage { brokers: usage, ..Usage::default() }),
            ..ClusterState::default()
        };
        let (configs, plans, requests, copies, crash_at) = Default::default();
        let requirements = Some(Requirements::new());
        Self { target, state, requirements, configs, plans, requests, copies, crash_at }
    }

    /// Adds a topic whose partitions rotate through `brokers`.
    pub(super) fn with(mut self, topic: &str, partitions: i32, brokers: &[i32]) -> Self {
        let mut replicas = brokers.to_vec();
        for index in 0..partitions {
            self.live().partitions.push(Partition {
                topic: topic.into(),
                index,
                leader: Some(replicas[0]),
                replicas: replicas.clone(),
                isr: replicas.clone(),
                adding: Vec::new(),
            });
            replicas.rotate_left(1);
        }
        self
    }

    pub(super) fn live(&mut self) -> &mut KafkaState {
        self.state.live.as_mut().unwrap()
    }

    /// The number of replicas on each broker.
    pub(super) fn counts(&mut self) -> Vec<usize> {
        let KafkaState { brokers, partitions, .. } = self.live();
        let count = |id| partitions.iter().filter(|it| it.replicas.contains(id)).count();
        brokers.keys().map(count).collect()
    }

    pub(super) fn wait(&mut self, seconds: i64) {
        self.state.observed.at += SignedDuration::from_secs(seconds);
    }

    pub(super) fn restart(&mut self) {
        let stored = serde_json::to_string(&self.state.moves.journal).unwrap();
        let journal = serde_json::from_str(&stored).unwrap();
        self.state.moves = MoveState { journal, ..MoveState::default() };
    }

    /// Runs one reconciliation. Returns whether it had steps.
    pub(super) fn reconcile(&mut self) -> bool {
        self.state.moves.requirements = self.requirements.clone().map(Arc::new);
        self.plans += usize::from(observe(&self.target, &mut self.state));
        let steps = schedule(&propose(&self.target, &self.state), false).steps;
        for step in &steps {
            let PlanStep::Kafka(AdminRequest::Move(step)) = step else { panic!("{step:?}") };
            for request in &step.0 {
                if self.crash_at.take_if(|at| *at == self.requests).is_some() {
                    self.restart();
                    return true;
                }
                self.requests += 1;
                self.send(request);
            }
        }
        !steps.is_empty()
    }

    /// Reconciles and completes moves, a few at a time, until nothing is left to do.
    pub(super) fn settle(&mut self) {
        for _ in 0..200 {
            if !self.reconcile() && self.live().reassignments.is_empty() {
                return;
            }
            self.wait(1);
            let moving = self.live().partitions.iter().filter(|it| !it.adding.is_empty());
            for it in moving.take(9).cloned().collect::<Vec<_>>() {
                self.copies += it.adding.len();
                self.complete(&it.topic, it.index);
            }
        }
        panic!("the moves do not end: {:?}", self.state.moves.journal);
    }

    pub(super) fn assert_clean(&mut self) {
        assert_eq!(self.state.moves.journal, Journal::default());
        assert!(self.configs.values().all(Configs::is_empty), "{:?}", self.configs);
        assert_eq!(self.rate(), self.target.replication_throttle);
        assert_eq!(self.live().not_led_by_preferred(), []);
    }

    pub(super) fn rate(&mut self) -> Option<i64> {
        let [leader, follower] = THROTTLES.map(|name| self.live().defaults.get(name).cloned());
        assert_eq!(leader, follower);
        leader.map(|rate| rate.parse().unwrap())
    }

    pub(super) fn reassign(&mut self, topic: &str, index: i32, to: &[i32]) {
        self.live().reassignments.entry(topic.to_owned()).or_default().insert(index, to.to_vec());
        let it = self.partition(topic, index);
        it.replicas.retain(|id| !it.adding.contains(id));
        it.adding = to.iter().copied().filter(|id| !it.replicas.contains(id)).collect();
        it.replicas.retain(|id| !to.contains(id));
        it.replicas = [to, &it.replicas].concat();
        if it.adding.is_empty() {
            self.complete(topic, index);
        }
    }

    fn complete(&mut self, topic: &str, index: i32) {
        let ongoing = &mut self.live().reassignments;
        let to = ongoing.get_mut(topic).unwrap().remove(&index).unwrap();
        ongoing.retain(|_, it| !it.is_empty());
        let it = self.partition(topic, index);
        let before = it.isr.len();
        it.isr.append(&mut it.adding);
        it.isr.retain(|id| to.contains(id));
        assert!(it.isr.len() >= before.min(to.len()), "the ISR shrank: {it:?}");
        it.leader = it.leader.filter(|id| to.contains(id)).or(Some(it.isr[0]));
        it.replicas = to;
    }

    fn partition(&mut self, topic: &str, index: i32) -> &mut Partition {
        let mut all = self.live().partitions.iter_mut();
        all.find(|it| &*it.topic == topic && it.index == index).unwrap()
    }

    fn send(&mut self, request: &MoveRequest) {
        match request {
            MoveRequest::Record(edit) => self.state.moves.journal.apply(edit),
            MoveRequest::SetRate(rate) => {
                let change = THROTTLES.map(|name| (name.to_owned(), rate.map(|it| it.to_string())));
                alter(&mut self.live().defaults, change.into());
            }
            MoveRequest::Throttle { keep, release } => {
                for it in keep.iter().chain(release) {
                    let configs = self.configs.entry(it.topic.clone()).or_default();
                    let change = list_change(&it.topic, configs, keep, release);
                    alter(configs, change);
                }
            }
            MoveRequest::Start(moves) => {
                moves.iter().for_each(|it| self.reassign(&it.topic, it.partition, &it.to));
                self.assert_throttled();
            }
            MoveRequest::Revert(moves) => {
                moves.iter().for_each(|it| self.reassign(&it.topic, it.partition, &it.from));
            }
            MoveRequest::Elect(partitions) => {
                for (topic, index) in partitions {
                    let it = self.partition(topic, *index);
                    it.leader = Some(it.replicas[0]);
                }
            }
        }
    }

    fn assert_throttled(&mut self) {
        let records: Vec<MoveRecord> = self.state.moves.journal.moves.clone();
        for it in records.iter().filter(|it| it.is_throttled) {
            let entry = format!("{}:{}", it.partition, it.adding().next().unwrap());
            let covers = |list: &&String| list.split(',').any(|it| it == "*" || it == entry);
            assert_eq!(self.configs[&it.topic].values().filter(covers).count(), 2, "{it:?}");
            assert!(self.rate().is_some());
        }
    }
}

fn alter(configs: &mut Configs, change: ConfigChange) {
    for (name, value) in change {
        match value {
            Some(value) => configs.insert(name, value),
            None => configs.remove(&name),
        };
    }
}
