//! The assignment under construction. Brokers and partitions are indexes into its vectors.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::model::{Broker, Model, Partition};
use crate::moves::{Move, Plan, Reason};

/// A value for each metric, in the order of the goals.
pub(crate) type Metrics = [i64; 4];
pub(crate) const REPLICAS: usize = 0;
pub(crate) const LEADERS: usize = 1;
pub(crate) const BYTES: usize = 2;
pub(crate) const TRAFFIC: usize = 3;

/// The candidates that one step compares, which keeps its cost independent of the cluster's size.
pub(crate) const SAMPLE: usize = 32;
/// How far optional moves may fill a volume.
pub(crate) const FILL_PERCENT: u64 = 80;
/// How full a volume may get if all its new replicas arrive before any old one is deleted.
const PEAK_PERCENT: u64 = 95;

pub(crate) struct Layout<'a> {
    pub(crate) nodes: Vec<Node>,
    pub(crate) parts: Vec<Part<'a>>,
    /// Replica and leader counts by topic and broker. Empty for a topic with far fewer partitions
    /// than there are brokers, which bounds the memory.
    topics: Vec<Vec<[i64; 2]>>,
    /// The partition that changed last.
    cursor: usize,
}

pub(crate) struct Node {
    pub(crate) broker: Broker,
    pub(crate) rack: usize,
    machine: usize,
    pub(crate) load: Metrics,
    pub(crate) parts: BTreeSet<usize>,
    /// The size of the original replicas that the plan removes.
    released_bytes: i64,
}

pub(crate) struct Part<'a> {
    pub(crate) partition: &'a Partition,
    pub(crate) topic: usize,
    pub(crate) replicas: Vec<usize>,
    pub(crate) size: i64,
    /// Whether optional goals may change the partition.
    pub(crate) is_movable: bool,
    traffic: i64,
    allowed: Option<&'a BTreeSet<i32>>,
    original: Vec<usize>,
    reason: Option<Reason>,
}

impl Node {
    /// The bytes that are left until `percent` of the capacity is used; negative beyond that.
    pub(crate) fn room(&self, percent: u64) -> i64 {
        let limit = self.broker.capacity_bytes.map(|bytes| bytes.saturating_mul(percent) / 100);
        limit.map_or(i64::MAX, u64::cast_signed) - self.load[BYTES]
    }
}

impl Part<'_> {
    /// What the replica on `node` adds to that broker's load.
    pub(crate) fn weight(&self, node: usize) -> Metrics {
        [1, i64::from(self.replicas.first() == Some(&node)), self.size, self.traffic]
    }

    /// How moving a replica changes the number of copies in the plan: -1, 0 or 1.
    pub(crate) fn extra_copies(&self, from: usize, to: usize) -> i64 {
        i64::from(self.original.contains(&from)) - i64::from(self.original.contains(&to))
    }

    pub(crate) fn is_changed(&self) -> bool {
        self.replicas.first() != self.original.first() || !self.has_original_brokers()
    }

    fn has_original_brokers(&self) -> bool {
        self.replicas.len() == self.original.len()
            && self.replicas.iter().all(|node| self.original.contains(node))
    }
}

impl<'a> Layout<'a> {
    pub(crate) fn new(model: &'a Model) -> Self {
        let mut nodes = nodes(model);
        let mut partitions: Vec<_> = model.partitions.iter().collect();
        partitions.sort_by_cached_key(|it| (shuffle_key(it), &it.topic, it.index));
        // Keeps all sums far from overflow, whatever sizes the brokers report.
        let largest = (1 << 60) / (partitions.len() as u64 * nodes.len() as u64).max(1);
        let mut topics = BTreeMap::new();
        let mut parts = Vec::with_capacity(partitions.len());
        for partition in partitions {
            let node = |id| nodes.binary_search_by_key(id, |node| node.broker.id).ok();
            let replicas: Vec<_> = partition.replicas.iter().filter_map(node).collect();
            for node in &replicas {
                nodes[*node].parts.insert(parts.len());
            }
            let next_topic = topics.len();
            parts.push(Part {
                partition,
                topic: *topics.entry(&partition.topic).or_insert(next_topic),
                original: replicas.clone(),
                replicas,
                size: partition.size_bytes.min(largest).cast_signed(),
                traffic: partition.traffic.min(largest).cast_signed(),
                is_movable: false,
                allowed: partition.allowed.as_deref(),
                reason: None,
            });
        }
        let mut counts = vec![0; topics.len()];
        parts.iter().for_each(|part| counts[part.topic] += 1);
        let width = |count: usize| if count * 16 < nodes.len() { 0 } else { nodes.len() };
        let topics = counts.into_iter().map(|count| vec![[0; 2]; width(count)]).collect();
        let mut layout = Self { nodes, parts, topics, cursor: 0 };
        (0..layout.parts.len()).for_each(|part| layout.account(part, 1));
        layout
    }

    /// Admits the fully replicated partitions to the optional goals.
    pub(crate) fn mark_movable(&mut self) {
        for part in 0..self.parts.len() {
            self.parts[part].is_movable = !self.parts[part].partition.is_pinned
                && self.parts[part].replicas.iter().all(|node| self.is_in_sync(part, *node));
        }
    }

    /// The brokers that should carry an equal share of the load.
    pub(crate) fn sharing(&self) -> impl Iterator<Item = usize> {
        (0..self.nodes.len()).filter(|node| self.nodes[*node].broker.shares_load())
    }

    /// A broker's partitions, starting at another one after each change.
    pub(crate) fn rotation(&self, node: usize) -> impl Iterator<Item = usize> {
        let parts = &self.nodes[node].parts;
        parts.range(self.cursor..).chain(parts.range(..self.cursor)).copied()
    }

    pub(crate) fn gap(&self, metric: usize, from: usize, to: usize) -> i64 {
        self.nodes[from].load[metric] - self.nodes[to].load[metric]
    }

    /// How many more replicas and leaders of the partition's topic `from` has than `to`.
    pub(crate) fn topic_gap(&self, part: usize, from: usize, to: usize) -> [i64; 2] {
        let (from, to) = (self.topic_load(part, from), self.topic_load(part, to));
        [from[REPLICAS] - to[REPLICAS], from[LEADERS] - to[LEADERS]]
    }

    pub(crate) fn topic_load(&self, part: usize, node: usize) -> [i64; 2] {
        self.topics[self.parts[part].topic].get(node).copied().unwrap_or_default()
    }

    /// Whether a replica is in sync once the partition's move has completed.
    pub(crate) fn is_in_sync(&self, part: usize, node: usize) -> bool {
        let (part, broker) = (&self.parts[part], &self.nodes[node].broker);
        !broker.is_down
            && (!part.original.contains(&node) || part.partition.isr.contains(&broker.id))
    }

    pub(crate) fn is_allowed(&self, part: usize, node: usize) -> bool {
        self.parts[part].allowed.is_none_or(|ids| ids.contains(&self.nodes[node].broker.id))
    }

    /// Whether a broker may get a new replica of the partition, disregarding racks and capacity.
    pub(crate) fn is_eligible(&self, part: usize, node: usize) -> bool {
        self.nodes[node].broker.accepts_replicas()
            && !self.parts[part].replicas.contains(&node)
            && self.is_allowed(part, node)
    }

    pub(crate) fn fits(&self, part: usize, node: usize, percent: u64) -> bool {
        let (part, it) = (&self.parts[part], &self.nodes[node]);
        part.size <= it.room(percent)
            && (part.size + it.released_bytes <= it.room(PEAK_PERCENT)
                || part.original.contains(&node))
    }

    /// The partition's replicas in the rack of `node`.
    pub(crate) fn in_rack(&self, part: usize, node: usize) -> usize {
        let rack = self.nodes[node].rack;
        self.parts[part].replicas.iter().filter(|it| self.nodes[**it].rack == rack).count()
    }

    /// The partition's replicas on the machine of `node`.
    pub(crate) fn on_machine(&self, part: usize, node: usize) -> usize {
        let machine = self.nodes[node].machine;
        self.parts[part].replicas.iter().filter(|it| self.nodes[**it].machine == machine).count()
    }

    /// Orders brokers by the partition's replicas in their racks, then on their machines.
    pub(crate) fn crowding(&self, part: usize, node: usize) -> (usize, usize) {
        (self.in_rack(part, node), self.on_machine(part, node))
    }

    /// Whether a move would spread the partition less evenly over the machines.
    pub(crate) fn crowds_machine(&self, part: usize, from: usize, to: usize) -> bool {
        self.nodes[from].machine != self.nodes[to].machine
            && self.on_machine(part, to) >= self.on_machine(part, from)
    }

    /// The part of [`Self::may_move`] that is the same for all brokers in the rack of `to`.
    pub(crate) fn may_enter_rack(&self, part: usize, from: usize, to: usize) -> bool {
        self.parts[part].is_movable
            && (self.nodes[from].rack == self.nodes[to].rack
                || self.in_rack(part, to) < self.in_rack(part, from))
    }

    /// Whether a move for balance respects all goals that precede balance.
    pub(crate) fn may_move(&self, part: usize, from: usize, to: usize) -> bool {
        self.is_safe_move(part, from, to) && !self.crowds_machine(part, from, to)
    }

    /// Whether an optional move respects racks, placement and capacity.
    pub(crate) fn is_safe_move(&self, part: usize, from: usize, to: usize) -> bool {
        self.may_enter_rack(part, from, to)
            && self.is_eligible(part, to)
            && self.fits(part, to, FILL_PERCENT)
            && self.is_in_sync(part, to)
    }

    /// Moves a replica. Preferred leadership moves with it.
    pub(crate) fn relocate(&mut self, part: usize, from: usize, to: usize, reason: Reason) {
        self.edit(part, reason, |replicas| {
            replicas.iter_mut().filter(|node| **node == from).for_each(|node| *node = to);
        });
    }

    /// Makes a replica the preferred leader.
    pub(crate) fn promote(&mut self, part: usize, node: usize, reason: Reason) {
        self.edit(part, reason, |replicas| replicas.sort_by_key(|it| *it != node));
    }

    pub(crate) fn edit(&mut self, part: usize, reason: Reason, edit: impl FnOnce(&mut Vec<usize>)) {
        self.account(part, -1);
        let it = &mut self.parts[part];
        let before = it.replicas.clone();
        edit(&mut it.replicas);
        for node in before.iter().filter(|node| !it.replicas.contains(node)) {
            self.nodes[*node].parts.remove(&part);
        }
        for node in it.replicas.iter().filter(|node| !before.contains(node)) {
            self.nodes[*node].parts.insert(part);
        }
        it.reason = Some(it.reason.map_or(reason, |earlier| earlier.min(reason)));
        self.account(part, 1);
        self.cursor = part;
    }

    pub(crate) fn into_plan(self) -> Plan {
        let to_move = |part: &Part<'_>| {
            let reason = part.reason.filter(|_| part.is_changed())?;
            let only_reorders = !reason.is_required() && part.has_original_brokers();
            Some(Move {
                topic: part.partition.topic.clone(),
                index: part.partition.index,
                from: part.partition.replicas.clone(),
                to: part.replicas.iter().map(|node| self.nodes[*node].broker.id).collect(),
                leader: part.partition.leader,
                size_bytes: part.partition.copy_bytes(),
                reason: if only_reorders { Reason::Leaders } else { reason },
            })
        };
        let mut moves: Vec<_> = self.parts.iter().filter_map(to_move).collect();
        // Large replicas go first, so that replanning midway only reconsiders cheap moves.
        moves.sort_by_cached_key(|it| {
            (it.reason.min(Reason::Replicas), Reverse(it.bytes()), it.adding().next().is_none())
        });
        Plan { moves }
    }

    /// Adds a partition to the totals (`sign` 1) or removes it (-1).
    fn account(&mut self, index: usize, sign: i64) {
        let part = &self.parts[index];
        for &id in &part.replicas {
            let (node, weight) = (&mut self.nodes[id], part.weight(id));
            let topic = self.topics[part.topic].get_mut(id).into_iter().flatten();
            node.load.iter_mut().zip(weight).for_each(|(load, it)| *load += sign * it);
            topic.zip(weight).for_each(|(load, it)| *load += sign * it);
        }
        for &id in part.original.iter().filter(|id| !part.replicas.contains(id)) {
            self.nodes[id].released_bytes += sign * part.size;
        }
    }
}

/// The listed brokers and those that only appear as replicas, by ID.
fn nodes(model: &Model) -> Vec<Node> {
    let mut brokers: BTreeMap<_, _> = model.brokers.iter().map(|it| (it.id, it.clone())).collect();
    for &id in model.partitions.iter().flat_map(|partition| &partition.replicas) {
        brokers.entry(id).or_insert_with(|| Broker { id, is_down: true, ..Broker::default() });
    }
    let (mut racks, mut machines) = (BTreeMap::new(), BTreeMap::new());
    let node = |(index, broker): (usize, Broker)| Node {
        rack: broker.rack.clone().map_or(index, |name| *racks.entry(name).or_insert(index)),
        machine: broker.machine.map_or(index, |id| *machines.entry(id).or_insert(index)),
        broker,
        load: Metrics::default(),
        parts: BTreeSet::new(),
        released_bytes: 0,
    };
    brokers.into_values().enumerate().map(node).collect()
}

/// Interleaves topics, so that consecutive partitions are a fair sample.
fn shuffle_key(partition: &Partition) -> u64 {
    let bytes = partition.topic.bytes().chain(partition.index.to_le_bytes());
    bytes.fold(0, |hash: u64, byte| {
        (hash.rotate_left(23) ^ u64::from(byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    })
}
