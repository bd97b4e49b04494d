//! Randomized model of rolling updates with crashes, lagging replicas, unresponsive brokers and
//! spec changes. No step may reduce availability, and every update must complete.

use std::collections::BTreeMap;

use super::next;
use crate::cluster::plan::roll::{Node, NodePod, RollAction};
use crate::cluster::state::live::KafkaState;
use crate::k8s::pods::PodState;
use crate::kafka::{Broker, Partition, Quorum};

/// Number of simulated clusters.
const SEEDS: u64 = 300;
/// Number of steps with fault injection.
const FAULT_STEPS: u32 = 400;
/// Step limit per node after faults stop.
const STEP_LIMIT: u32 = 200;

/// A xorshift64* pseudorandom generator.
struct Rng(u64);

impl Rng {
    fn below(&mut self, sides: u64) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) % sides
    }

    fn one_in(&mut self, sides: u64) -> bool {
        self.below(sides) == 0
    }
}

/// A node of the model.
#[derive(Clone, Debug)]
struct Machine {
    id: i32,
    broker: bool,
    controller: bool,
    /// Steps until the node is ready.
    downtime: u64,
    /// Whether the pod is terminating.
    stopping: bool,
    outdated: bool,
    /// Whether the node has the latest metadata.
    current: bool,
}

impl Machine {
    fn serves(&self) -> bool {
        self.downtime == 0
    }
}

struct Model {
    rng: Rng,
    machines: Vec<Machine>,
    partitions: Vec<Partition>,
    min_isr: BTreeMap<String, usize>,
    active: Option<i32>,
}

impl Model {
    fn new(seed: u64) -> Self {
        let mut rng = Rng(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1);
        let controllers = [1, 3, 3, 5][usize::try_from(rng.below(4)).unwrap()];
        let combined = rng.one_in(2);
        let more = i32::try_from(rng.below(4)).unwrap();
        let machine = |id, broker, controller| Machine {
            id,
            broker,
            controller,
            downtime: 0,
            stopping: false,
            outdated: true,
            current: true,
        };
        let first = (0..controllers).map(|id| machine(id, combined, true));
        let least = i32::from(!combined);
        let brokers = (100..100 + more + least).map(|id| machine(id, true, false));
        let machines: Vec<Machine> = first.chain(brokers).collect();
        let mut model = Self {
            rng,
            machines,
            partitions: Vec::new(),
            min_isr: BTreeMap::new(),
            active: Some(0),
        };
        for index in 0..1 + model.rng.below(10) {
            model.add_partition(index);
        }
        model
    }

    fn add_partition(&mut self, index: u64) {
        let mut brokers: Vec<i32> =
            self.machines.iter().filter(|m| m.broker).map(|m| m.id).collect();
        let most = u64::try_from(brokers.len().min(3)).unwrap();
        let mut replicas = Vec::new();
        for _ in 0..1 + self.rng.below(most) {
            let at = self.rng.below(u64::try_from(brokers.len()).unwrap());
            replicas.push(brokers.remove(usize::try_from(at).unwrap()));
        }
        let topic = format!("t{index}");
        let min = 1 + self.rng.below(u64::try_from(replicas.len()).unwrap());
        self.min_isr.insert(topic.clone(), usize::try_from(min).unwrap());
        let (leader, isr) = (replicas.first().copied(), replicas.clone());
        let (topic, adding) = (topic.into(), Vec::new());
        self.partitions.push(Partition { topic, index: 0, leader, replicas, isr, adding });
    }

    fn machine(&self, id: i32) -> &Machine {
        self.machines.iter().find(|machine| machine.id == id).unwrap()
    }

    fn serves(&self, id: i32) -> bool {
        self.machine(id).serves()
    }

    /// The nodes as Kubernetes shows them.
    fn nodes(&self) -> Vec<Node> {
        let node = |machine: &Machine| {
            let phase = match machine {
                Machine { downtime: 0, .. } => PodState::Ready,
                Machine { stopping: true, .. } => PodState::Stopping,
                _ => PodState::Starting,
            };
            let pod = NodePod {
                name: machine.id.to_string(),
                uid: String::new(),
                phase,
                is_serving: machine.serves(),
                outdated: machine.outdated.then_some("its image changed"),
            };
            let (id, broker, controller) = (machine.id, machine.broker, machine.controller);
            let pool = if broker { "brokers" } else { "control" }.to_owned();
            Node { id, broker, controller, pool, rejected: false, pod: Some(pod) }
        };
        self.machines.iter().map(node).collect()
    }

    /// Returns the Kafka state, if a broker responds.
    fn live(&mut self, fault_free: bool) -> Option<KafkaState> {
        if !self.machines.iter().any(|m| m.broker && m.serves())
            || !fault_free && self.rng.one_in(15)
        {
            return None;
        }
        let current = |m: &Machine| (m.id, m.serves() && m.current);
        let known = self.active.is_some();
        let voters = self.machines.iter().filter(|m| known && m.controller).map(current);
        let observers = self.machines.iter().filter(|m| known && !m.controller).map(current);
        let broker = |m: &Machine| (m.id, Broker { rack: None, fenced: !m.serves() });
        Some(KafkaState {
            has_static_quorum: false,
            brokers: self.machines.iter().filter(|m| m.broker).map(broker).collect(),
            partitions: self.partitions.clone(),
            min_isr: self.min_isr.clone(),
            reassignments: BTreeMap::new(),
            cordoned: false,
            defaults: BTreeMap::new(),
            default_quotas: None,
            metadata_levels: None,
            own_levels: None,
            inherited_quotas: crate::kafka::InheritedQuotas::new(),
            quorum: Quorum {
                leader: self.active,
                voters: voters.collect(),
                directories: BTreeMap::new(),
                observers: observers.collect(),
            },
            unregistered_controllers: [].into(),
            accepts_durability_default: false,
            accepts_machines: false,
            ignoring_crls: [].into(),
        })
    }

    fn take_down(&mut self, id: i32, stopping: bool) {
        let downtime = 2 + self.rng.below(12);
        let machine = self.machines.iter_mut().find(|machine| machine.id == id).unwrap();
        (machine.downtime, machine.stopping, machine.current) = (downtime, stopping, false);
        for partition in self.partitions.iter_mut().filter(|p| p.isr.len() > 1) {
            partition.isr.retain(|replica| *replica != id);
        }
        if self.active == Some(id) {
            self.active = None;
        }
        self.elect();
    }

    fn elect(&mut self) {
        let machines = &self.machines;
        let serves = |id: &i32| machines.iter().any(|m| m.id == *id && m.serves());
        for partition in &mut self.partitions {
            if !partition.leader.is_some_and(|leader| serves(&leader)) {
                partition.leader = partition.isr.iter().copied().find(serves);
            }
        }
    }

    /// Advances time by one step.
    fn tick(&mut self, fault_free: bool) {
        for at in 0..self.machines.len() {
            let machine = &mut self.machines[at];
            if machine.downtime > 0 {
                machine.downtime -= 1;
                // The replacement pod has the latest spec.
                machine.outdated &= !machine.stopping || machine.downtime > 1;
                machine.stopping &= machine.downtime > 1;
            } else if !machine.current {
                machine.current = self.rng.one_in(3);
            }
        }
        for at in 0..self.partitions.len() {
            let partition = &self.partitions[at];
            let missing = partition.replicas.iter().copied().find(|id| {
                !partition.isr.contains(id) && self.serves(*id) && partition.leader.is_some()
            });
            if let Some(id) = missing.filter(|_| self.rng.one_in(4)) {
                self.partitions[at].isr.push(id);
            }
        }
        let controllers = self.machines.iter().filter(|m| m.controller);
        let (all, up): (Vec<i32>, Vec<i32>) = (
            controllers.clone().map(|m| m.id).collect(),
            controllers.filter(|m| m.serves()).map(|m| m.id).collect(),
        );
        if up.len() * 2 <= all.len() {
            self.active = None;
        } else if self.active.is_none() {
            let at = usize::try_from(self.rng.below(up.len() as u64)).unwrap();
            self.active = Some(up[at]);
        }
        self.elect();
        if fault_free {
            return;
        }
        if self.rng.one_in(40) {
            let at = usize::try_from(self.rng.below(self.machines.len() as u64)).unwrap();
            if self.machines[at].serves() {
                self.take_down(self.machines[at].id, false);
            }
        }
        if self.rng.one_in(120) {
            // A newer spec.
            self.machines.iter_mut().for_each(|machine| machine.outdated = true);
        }
    }

    /// Asserts against the true state that restarting the node is safe.
    fn check(&self, id: i32) {
        let node = self.machine(id);
        assert!(node.outdated, "{id} is up to date");
        assert!(!self.machines.iter().any(|m| m.stopping), "two at a time");
        if !node.serves() {
            return;
        }
        let others = || self.machines.iter().filter(|machine| machine.id != id);
        assert!(others().all(Machine::serves), "{id} restarts while another node is down");
        let mut behind = !node.current;
        for partition in self.partitions.iter().filter(|p| p.replicas.contains(&id)) {
            let rest = partition.isr.iter().filter(|replica| **replica != id).count();
            let min = self.min_isr[&*partition.topic];
            let spare = partition.replicas.len() > min;
            assert!(rest >= min || !spare, "{id} restarts, {partition:?} has {rest} of {min}");
            assert!(rest + 1 == partition.replicas.len(), "{partition:?} is under-replicated");
            behind |= !partition.isr.contains(&id);
        }
        if node.controller {
            let voters = self.machines.iter().filter(|m| m.controller).count();
            let rest = others().filter(|m| m.controller && m.current).count();
            assert!(voters == 1 || rest * 2 > voters, "restarting {id} loses the majority");
        }
        // A lagging node may restart out of order, since it blocks the others.
        if !behind {
            let later = others().filter(|m| m.outdated);
            let wrong = later.clone().any(|m| node.controller && !m.controller);
            assert!(!wrong, "controller {id} restarts before a broker");
            let last = later.clone().any(|m| self.active == Some(id) && m.controller);
            assert!(!last, "active controller {id} does not restart last");
        }
    }

    /// Runs one reconciliation. Returns whether the update is complete.
    fn reconcile(&mut self, rolling: &mut bool, fault_free: bool) -> bool {
        let (nodes, live) = (self.nodes(), self.live(fault_free));
        let step = next(&nodes, live.as_ref(), *rolling);
        *rolling = step != RollAction::Done;
        match step {
            RollAction::Done => return true,
            RollAction::Restart { pod, .. } => {
                let id = pod.parse().unwrap();
                self.check(id);
                self.take_down(id, true);
            }
            RollAction::Elect(partitions) => {
                for (topic, _) in partitions {
                    let found =
                        self.partitions.iter_mut().find(|p| *p.topic == *topic.as_str()).unwrap();
                    found.leader = found.replicas.first().copied();
                }
            }
            RollAction::RemoveVoters(_) | RollAction::Wait(_) | RollAction::Pause(_) => {}
        }
        false
    }
}

#[test]
fn rolling_update_preserves_availability_and_completes() {
    for seed in 0..SEEDS {
        let mut model = Model::new(seed);
        let mut rolling = false;
        for _ in 0..FAULT_STEPS {
            model.tick(false);
            model.reconcile(&mut rolling, false);
        }
        let mut left = STEP_LIMIT * u32::try_from(model.machines.len()).unwrap();
        loop {
            model.tick(true);
            if model.reconcile(&mut rolling, true) {
                break;
            }
            left -= 1;
            assert!(left > 0, "seed {seed}: {:?}", model.machines);
        }
        assert!(!model.machines.iter().any(|m| m.outdated), "seed {seed}: {:?}", model.machines);
    }
}
