//! The brokers and the controller quorum.

use std::collections::{BTreeMap, BTreeSet};

use super::extensions::ExtensionsFeature;
use crate::kafka::{Configs, Partition};

/// The topic with three replicas. Others have one.
pub(super) const REPLICATED: &str = "replicated";
pub(super) const MIN_ISR: usize = 2;
/// Each zone has a Kubernetes node of the same name.
pub(super) const ZONES: [&str; 3] = ["0", "1", "2"];

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Kafka {
    pub running: BTreeSet<i32>,
    /// The registered brokers.
    pub brokers: BTreeSet<i32>,
    pub voters: BTreeSet<i32>,
    /// The nodes that are not in the zone of their ID.
    pub zones: BTreeMap<i32, &'static str>,
    pub leader: Option<i32>,
    pub partitions: Vec<Partition>,
    /// The targets of ongoing reassignments, by position in `partitions`.
    pub targets: BTreeMap<usize, Vec<i32>>,
    /// Dynamic configs by topic or broker ID. The cluster-wide ones have the empty name.
    pub configs: BTreeMap<String, Configs>,
    /// `None` if the brokers report no supported features.
    pub extensions: Option<ExtensionsFeature>,
    /// Whether brokers close the connection on every write request.
    pub drops_writes: bool,
}

impl Kafka {
    pub(super) fn create_topic(&mut self, topic: &str, partitions: i32, factor: usize) {
        let mut brokers = Vec::from_iter(self.brokers.iter().copied());
        for index in 0..partitions {
            let (topic, replicas) = (topic.into(), brokers[..factor].to_vec());
            let (leader, isr, adding) = (Some(replicas[0]), replicas.clone(), Vec::new());
            self.partitions.push(Partition { topic, index, leader, replicas, isr, adding });
            brokers.rotate_left(1);
        }
    }

    /// Whether a node has a replica or a vote.
    pub(super) fn needs(&self, id: i32) -> bool {
        self.voters.contains(&id) || self.partitions.iter().any(|it| it.replicas.contains(&id))
    }

    pub(super) fn zone(&self, id: i32) -> &'static str {
        self.zones.get(&id).unwrap_or(&ZONES[usize::try_from(id).unwrap() % ZONES.len()])
    }

    pub(super) fn is_lagging(&self, id: i32) -> bool {
        self.partitions.iter().any(|it| it.out_of_sync_replicas().any(|it| it == id))
    }

    pub(super) fn is_cordoned(&self, id: i32) -> bool {
        self.configs.get(&id.to_string()).is_some_and(|it| it.contains_key("cordoned.log.dirs"))
    }

    pub(super) fn position(&self, topic: &str, index: i32) -> usize {
        self.partitions.iter().position(|it| &*it.topic == topic && it.index == index).unwrap()
    }

    /// Returns whether the node is ready.
    pub(super) fn start(
        &mut self,
        id: i32,
        initial_voters: BTreeSet<i32>,
        is_broker: bool,
        joins: bool,
    ) -> bool {
        if self.voters.is_empty() {
            self.voters = initial_voters;
        }
        self.running.insert(id);
        self.update();
        if self.leader.is_some() {
            self.brokers.extend(is_broker.then_some(id));
            self.voters.extend(joins.then_some(id));
        }
        self.leader.is_some()
    }

    /// Elects leaders and shrinks ISRs.
    pub(super) fn update(&mut self) {
        let voters = &self.voters & &self.running;
        let leader = self.leader.filter(|id| voters.contains(id)).or(voters.first().copied());
        self.leader = leader.filter(|_| voters.len() * 2 > self.voters.len());
        for it in &mut self.partitions {
            let isr: Vec<i32> =
                it.isr.iter().copied().filter(|id| self.running.contains(id)).collect();
            it.leader = it.leader.filter(|id| isr.contains(id)).or(isr.first().copied());
            if !isr.is_empty() {
                it.isr = isr;
            }
        }
    }

    /// With `copies`, the replicas that are being added catch up too.
    pub(super) fn catch_up(&mut self, id: i32, copies: bool) {
        for at in 0..self.partitions.len() {
            let it = &mut self.partitions[at];
            let is_behind = it.replicas.contains(&id) && !it.isr.contains(&id);
            if is_behind && it.leader.is_some() && (copies || !it.adding.contains(&id)) {
                it.isr.push(id);
                self.complete_move(at);
            }
        }
    }

    pub(super) fn reassign(&mut self, at: usize, to: &[i32]) {
        self.targets.insert(at, to.to_vec());
        let it = &mut self.partitions[at];
        it.adding = to.iter().copied().filter(|id| !it.replicas.contains(id)).collect();
        it.replicas.retain(|id| !to.contains(id));
        it.replicas = [to, &it.replicas].concat();
        self.complete_move(at);
    }

    /// Completes a reassignment under the same conditions as the controller.
    fn complete_move(&mut self, at: usize) {
        let Some(to) = self.targets.get(&at).cloned() else { return };
        let it = &mut self.partitions[at];
        let needed = if it.adding.len() < it.replicas.len() - to.len() { &to } else { &it.adding };
        if !needed.iter().all(|id| it.isr.contains(id)) {
            return;
        }
        let before = it.isr.iter().filter(|id| !it.adding.contains(id)).count();
        it.isr.retain(|id| to.contains(id));
        assert!(
            it.isr.len() >= before.min(MIN_ISR).min(to.len()),
            "a move took {it:?} below min ISR"
        );
        (it.replicas, it.adding) = (to, Vec::new());
        self.targets.remove(&at);
    }

    pub(super) fn assert_can_stop(&self, id: i32) {
        if !self.running.contains(&id) || self.leader.is_none() {
            return;
        }
        for it in
            self.partitions.iter().filter(|it| &*it.topic == REPLICATED && it.isr.contains(&id))
        {
            assert!(it.isr.len() > MIN_ISR, "stopping {id} takes {it:?} below min ISR");
        }
        let others = self.voters.intersection(&self.running).filter(|it| **it != id).count();
        assert!(
            self.voters.len() == 1 || others * 2 > self.voters.len(),
            "stopping {id} loses the quorum"
        );
    }
}
