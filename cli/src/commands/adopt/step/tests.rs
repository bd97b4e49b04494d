//! Runs [`next_step`] against a model of Kubernetes and both operators, with an interruption after
//! every step.

use serde_json::{Value, json};

use super::{Done, Goal, NodeStep, Step, next_step};
use crate::commands::adopt::found::{Found, Objects, Side};
use crate::commands::adopt::objects::{CONFIRMED, PAUSE, SAVED_POD, parse};
use crate::error::{Error, Result};

const NODES: usize = 3;
const GOALS: [Goal; 4] = [Goal::Nodes(1), Goal::Nodes(NODES), Goal::Back, Goal::Confirm];
/// The steps that cannot be undone, in the order in which each is safe.
const HAND_OVER: [Step; 11] = [
    Step::Confirm,
    Step::StopEntityOperator,
    Step::ConvertMembers,
    Step::ReleaseUserSecrets,
    Step::CreateMembers,
    Step::UnmanageTopics,
    Step::TakeOverObjects,
    Step::DeleteBudget,
    Step::EndAdoption,
    Step::AwaitReconciled,
    Step::DeletePolicies,
];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Phase {
    Starting,
    Ready,
    Stopping,
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct Node {
    is_foreign: bool,
    is_listed: bool,
    is_saved: bool,
    /// Whether the StatefulSet includes the node. Follows `is_foreign` with a delay.
    is_in_set: bool,
    route: Side,
    pod: Option<(Side, Phase)>,
}

const OF_STRIMZI: Node = Node {
    is_foreign: true,
    is_listed: true,
    is_saved: false,
    is_in_set: false,
    route: Side::Strimzi,
    pod: Some((Side::Strimzi, Phase::Ready)),
};

impl Node {
    fn side(self) -> Side {
        if self.is_foreign { Side::Strimzi } else { Side::Barnabas }
    }

    fn has_pod_of(self, side: Side) -> bool {
        self.pod.is_some_and(|(owner, _)| owner == side)
    }

    fn is_ready(self) -> bool {
        self.pod.is_some_and(|(_, phase)| phase == Phase::Ready)
    }

    /// The operator's view, which does not include the StrimziPodSets.
    fn is_in_sync(self) -> bool {
        self.is_in_set != self.is_foreign && self.pod == Some((self.side(), Phase::Ready))
    }
}

#[derive(Clone, Debug, PartialEq)]
struct World {
    /// By node ID.
    nodes: [Node; NODES],
    has_kafka: bool,
    is_paused: bool,
    has_blocker: bool,
    has_cluster: bool,
    /// Whether the PVCs, Services and CAs would survive the deletion of Strimzi's resources.
    is_released: bool,
    /// How many steps of [`HAND_OVER`] have run.
    handed_over: usize,
    /// Whether the controllers also act between steps, or only while the command waits.
    is_prompt: bool,
}

impl World {
    fn new(is_prompt: bool) -> Self {
        Self {
            nodes: [OF_STRIMZI; NODES],
            has_kafka: true,
            is_paused: true,
            has_blocker: false,
            has_cluster: false,
            is_released: false,
            handed_over: 0,
            is_prompt,
        }
    }

    fn after(mut self, goal: Goal) -> Self {
        self.run(goal).unwrap();
        self.settle();
        self
    }

    fn own(&self) -> usize {
        self.nodes.iter().filter(|it| !it.is_foreign).count()
    }

    fn has_run(&self, step: &Step) -> bool {
        HAND_OVER[..self.handed_over].contains(step)
    }

    fn run(&mut self, goal: Goal) -> Result<()> {
        self.run_with(goal, |_| {})
    }

    /// The states in which an interruption can leave the world.
    fn interruptions(&self, goal: Goal) -> Vec<Self> {
        let mut all = Vec::new();
        let _outcome = self.clone().run_with(goal, |it| all.push(it.clone()));
        all.dedup();
        all
    }

    fn run_with(&mut self, goal: Goal, mut after_step: impl FnMut(&Self)) -> Result<()> {
        let mut done = Done::default();
        for _ in 0..100 {
            let step = next_step(&self.observe(), goal, &done)?;
            match step {
                Step::Check if self.has_blocker || !self.is_paused => {
                    return Err(Error::Failed(format!("blocker: {}", done.changes())));
                }
                Step::Check if goal == Goal::Plan => return Ok(()),
                Step::ReportNodes | Step::ReportBack | Step::ReportManifests => return Ok(()),
                _ => self.execute(&step, &done.0),
            }
            if self.is_prompt {
                self.tick();
            }
            assert!(self.is_released || !self.has_cluster, "can be collected: {self:?}");
            after_step(self);
            done.0.push(step);
        }
        panic!("{goal:?} does not end: {:?}", done.0);
    }

    fn execute(&mut self, step: &Step, done: &[Step]) {
        match step {
            Step::Note(_) | Step::Check => {}
            Step::ReleaseOwners => self.is_released = true,
            Step::CreateCluster => {
                assert!(done.contains(&Step::Check));
                self.has_cluster = true;
            }
            Step::Node(id, step) => self.execute_on(*id, *step, done),
            Step::AwaitInSync => self.until(|it| it.nodes.iter().all(|node| node.is_in_sync())),
            Step::AwaitPodsReady => self.until(|it| it.nodes.iter().all(|node| node.is_ready())),
            Step::DeleteCluster => {
                let is_returned = |it: &Node| it.is_listed && it.has_pod_of(Side::Strimzi);
                assert!(self.nodes.iter().all(is_returned), "{self:?}");
                self.has_cluster = false;
            }
            Step::DeleteLeftovers => {
                assert!(!self.has_cluster);
            }
            Step::RestoreOwners => {
                self.is_released = false;
                self.nodes = self.nodes.map(|it| Node { is_saved: false, ..it });
            }
            _ => {
                let position = HAND_OVER.iter().position(|it| it == step).unwrap();
                assert!(position <= self.handed_over && self.is_paused, "{step:?} in {self:?}");
                assert!(self.nodes.iter().all(|it| !it.is_foreign && it.is_in_sync()));
                if [Step::ReleaseUserSecrets, Step::CreateMembers].contains(step) {
                    assert!(done.contains(&Step::ConvertMembers));
                }
                self.handed_over = self.handed_over.max(position + 1);
            }
        }
    }

    fn execute_on(&mut self, id: i32, step: NodeStep, done: &[Step]) {
        let at = usize::try_from(id).unwrap();
        let node = self.nodes[at];
        let may_stop = done.last() == Some(&Step::Node(id, NodeStep::AwaitMayStop));
        match step {
            NodeStep::Preflight => self.until(|it| it.nodes.iter().all(|node| node.is_in_sync())),
            NodeStep::SavePod => self.nodes[at].is_saved = node.is_listed,
            NodeStep::AwaitMayStop => self.until(|world| {
                let mut nodes = world.nodes.iter().enumerate();
                world.nodes[at].is_in_set != node.is_foreign
                    && nodes.all(|(other, it)| other == at || it.is_in_sync())
            }),
            NodeStep::Unlist => {
                assert!(may_stop && node.is_saved && self.is_paused, "{self:?}");
                assert!(!node.is_foreign || done.contains(&Step::Node(id, NodeStep::Preflight)));
                self.nodes[at].is_listed = false;
            }
            NodeStep::DeletePod => {
                self.nodes[at].pod = node.pod.map(|(side, _)| (side, Phase::Stopping));
            }
            NodeStep::AwaitStop => self.until(|it| !it.nodes[at].has_pod_of(Side::Strimzi)),
            NodeStep::Route(side) => self.nodes[at].route = side,
            NodeStep::Own => {
                assert!(!node.is_listed && !node.has_pod_of(Side::Strimzi), "runs twice: {self:?}");
                assert!(self.nodes[at + 1..].iter().all(|it| !it.is_foreign), "gap: {self:?}");
                self.nodes[at].is_foreign = false;
            }
            NodeStep::Disown => {
                assert!(may_stop, "{self:?}");
                assert!(self.nodes[..at].iter().all(|it| it.is_foreign), "gap: {self:?}");
                self.nodes[at].is_foreign = true;
            }
            NodeStep::AwaitRelease => {
                self.until(|it| {
                    !it.nodes[at].is_in_set && !it.nodes[at].has_pod_of(Side::Barnabas)
                });
            }
            NodeStep::List => {
                assert!(node.is_foreign && node.is_saved, "{self:?}");
                assert!(
                    !node.is_in_set && !node.has_pod_of(Side::Barnabas),
                    "runs twice: {self:?}"
                );
                self.nodes[at].is_listed = true;
            }
        }
    }

    /// Lets Barnabas's operator, the two pod controllers and the kubelets take one step.
    fn tick(&mut self) {
        for node in &mut self.nodes {
            node.is_in_set = !node.is_foreign;
            let own = node.is_in_set.then_some(Side::Barnabas);
            let wanted = node.is_listed.then_some(Side::Strimzi).or(own);
            node.pod = match node.pod {
                None => wanted.map(|side| (side, Phase::Starting)),
                Some((_, Phase::Stopping)) => None,
                Some((Side::Strimzi, phase)) if !self.has_kafka => Some((Side::Strimzi, phase)),
                Some((side, _)) if Some(side) == wanted => Some((side, Phase::Ready)),
                Some((side, _)) => Some((side, Phase::Stopping)),
            };
        }
        let down = self.nodes.iter().filter(|it| !it.is_ready()).count();
        assert!(down <= 1, "{down} nodes are down: {self:?}");
    }

    fn until(&mut self, is_reached: impl Fn(&Self) -> bool) {
        for _ in 0..10 {
            if is_reached(self) {
                return;
            }
            self.tick();
        }
        panic!("waits forever: {self:?}");
    }

    fn settle(&mut self) {
        for _ in 0..5 {
            self.tick();
        }
    }

    /// Asserts that every node runs, and that its clients reach it.
    fn assert_serving(&self) {
        let serves = |it: &Node| it.pod == Some((it.route, Phase::Ready));
        assert!(self.nodes.iter().all(serves), "{self:?}");
    }

    fn observe(&self) -> Found {
        let mut objects = Objects { name: "shop".to_owned(), ..Objects::default() };
        let (mut listed, mut foreign) = (Vec::new(), Vec::new());
        for (id, node) in self.nodes.iter().enumerate() {
            let name = format!("shop-dual-{id}");
            let pod = json!({"metadata": {"name": name}});
            let mut claim = json!({"metadata": {"name": format!("data-{name}")}});
            if node.is_saved {
                claim["metadata"]["annotations"][SAVED_POD] = json!(pod.to_string());
            }
            objects.claims.push(parse(&claim).unwrap());
            let mut service = pod.clone();
            service["spec"]["selector"][node.route.pod_label()] = json!(name);
            objects.services.push(parse(&service).unwrap());
            if let Some((side, _)) = node.pod {
                let mut running = pod.clone();
                let owner = json!({"kind": side.pod_owner()});
                running["metadata"]["ownerReferences"] = json!([owner]);
                objects.pods.push(parse(&running).unwrap());
            }
            listed.extend(node.is_listed.then_some(pod));
            foreign.extend(node.is_foreign.then_some(id));
        }
        let set = json!({"metadata": {"name": "shop-dual"}, "spec": {"pods": listed}});
        objects.pod_sets.push(parse(&set).unwrap());
        let ids = Vec::from_iter(0..NODES);
        objects.pools.push(json!({"metadata": {"name": "dual"}, "status": {"nodeIds": ids}}));
        if self.has_kafka {
            let paused = json!({"type": "ReconciliationPaused", "status": "True"});
            objects.kafka = json!({
                "metadata": {"annotations": {PAUSE: self.is_paused.to_string()}},
                "status": {"clusterId": "id", "conditions": [paused]},
            });
        }
        if self.has_cluster {
            objects.cluster = self.cluster(&foreign);
        }
        Found::new(objects).unwrap()
    }

    fn cluster(&self, foreign: &[usize]) -> Value {
        let mut cluster = json!({"spec": {"nodePools": [{"name": "dual", "replicas": NODES}]}});
        if self.has_run(&Step::Confirm) {
            cluster["metadata"]["annotations"][CONFIRMED] = json!("true");
        }
        if !self.has_run(&Step::EndAdoption) {
            cluster["spec"]["adoption"]["foreignNodes"] = json!(foreign);
        }
        cluster
    }
}

/// Every state that an interrupted run can leave, starting with none, one or all of the nodes
/// replaced, or with one that Strimzi has taken back while it was unpaused.
fn interrupted_worlds() -> Vec<World> {
    let mut all: Vec<World> = Vec::new();
    for is_prompt in [false, true] {
        let one = World::new(is_prompt).after(Goal::Nodes(1));
        let complete = one.clone().after(Goal::Nodes(NODES));
        let mut taken_back = one.clone();
        taken_back.nodes[NODES - 1] =
            Node { is_foreign: false, is_saved: true, is_in_set: true, ..OF_STRIMZI };
        for start in [World::new(is_prompt), one, complete, taken_back] {
            for world in GOALS.into_iter().flat_map(|goal| start.interruptions(goal)) {
                if !all.contains(&world) {
                    all.push(world);
                }
            }
        }
    }
    all
}

#[test]
fn reaches_every_goal_after_every_interruption() {
    for interrupted in interrupted_worlds() {
        for goal in GOALS {
            let is_confirmed = interrupted.has_run(&Step::Confirm);
            let is_possible = match goal {
                Goal::Nodes(count) => !is_confirmed && interrupted.own() <= count,
                Goal::Confirm => interrupted.own() == NODES,
                Goal::Back | Goal::Plan => !is_confirmed,
            };
            let mut world = interrupted.clone();
            let outcome = world.run(goal);
            assert_eq!(outcome.is_ok(), is_possible, "{goal:?} from {interrupted:?}: {outcome:?}");
            world.settle();
            assert!(world.nodes.iter().all(|it| it.is_ready()), "{goal:?} from {interrupted:?}");
            if !is_possible {
                continue;
            }
            world.assert_serving();
            match goal {
                Goal::Nodes(count) => {
                    assert_eq!(world.own(), count);
                    assert!(world.nodes.iter().all(|it| it.is_in_sync()), "{world:?}");
                }
                Goal::Confirm => assert_eq!(world.handed_over, HAND_OVER.len()),
                Goal::Back | Goal::Plan => assert_eq!(world, World::new(world.is_prompt)),
            }
        }
    }
}

#[test]
fn starts_stopped_node_despite_blockers() {
    for interrupted in interrupted_worlds() {
        for goal in [Goal::Nodes(1), Goal::Nodes(NODES), Goal::Confirm] {
            let mut world = World { has_blocker: true, is_paused: false, ..interrupted.clone() };
            assert!(world.run(goal).is_err());
            world.settle();
            assert!(world.nodes.iter().all(|it| it.is_ready()), "{goal:?} from {interrupted:?}");
        }
    }
}

#[test]
fn plan_changes_nothing() {
    for interrupted in interrupted_worlds() {
        let mut world = interrupted.clone();
        let _outcome = world.run(Goal::Plan);
        assert_eq!(world, interrupted);
    }
}

#[test]
fn stops_no_node_once_strimzi_is_unpaused() {
    let mut world = World::new(true).after(Goal::Nodes(1));
    world.is_paused = false;
    let done = Done(vec![Step::Check, Step::Node(1, NodeStep::AwaitMayStop)]);
    let error = next_step(&world.observe(), Goal::Nodes(NODES), &done).unwrap_err();
    assert!(error.to_string().contains("is not paused"), "{error}");
}

#[test]
fn repeated_confirmation_releases_owners_and_needs_pause() {
    let mut world = World::new(true).after(Goal::Nodes(NODES)).after(Goal::Confirm);
    (world.is_paused, world.is_released) = (false, false);
    let error = world.run(Goal::Confirm).unwrap_err();
    assert!(error.to_string().contains("is not paused") && world.is_released, "{error}");
}

#[test]
fn only_goes_forward_once_kafka_is_deleted() {
    let mut world = World::new(true).after(Goal::Nodes(1));
    world.has_kafka = false;
    let error = world.run(Goal::Back).unwrap_err().to_string();
    assert!(error.starts_with("Kafka shop is gone, so nothing was changed"), "{error}");
    world.after(Goal::Nodes(NODES)).after(Goal::Confirm).assert_serving();
}
