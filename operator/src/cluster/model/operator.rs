//! Runs the reconciler step by step.

use std::collections::BTreeSet;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::{APPROVE, ActionType};
use kube::runtime::controller::Action;
use kube::runtime::watcher::Event;
use serde_json::{Map, Value, json};
use tokio::runtime::{Builder, Runtime};

use super::api::CLUSTERS;
use super::kafka::REPLICATED;
use super::network::{Interruption, Network};
use super::rules;
use super::world::{TICK, World};
use crate::cluster::reconcile::reconcile;
use crate::cluster::{Context, Io, fixtures, key_of};
use crate::connections::Connections;
use crate::event::Events;
use crate::metrics::Metrics;

/// The number of steps after which any wait must have ended.
pub(super) const STEPS_MAX: usize = 400;
/// The number of uninterrupted steps for which `Ready` may lag behind an outage.
const HIDDEN_MAX: usize = 8;

pub(super) struct Model {
    /// Whether the user approves each plan.
    pub approves: bool,
    pub approvals: usize,
    /// Whether the user worker completes its revocations.
    pub revokes: bool,
    /// The action types that `status.plan` has listed.
    pub planned: BTreeSet<ActionType>,
    /// Whether the next reconciliation gets the same KafkaCluster as the last one.
    pub is_watch_stale: bool,
    /// Kills the operator once, after this many writes in total.
    pub kill_at: Option<usize>,
    network: Network,
    /// What a kill erases.
    process: Option<Process>,
    hidden_for: usize,
    idle_for: usize,
}

struct Process {
    context: Arc<Context>,
    connections: Arc<Connections>,
    runtime: Runtime,
    watched: Option<Arc<KafkaCluster>>,
    /// The version of the API server when the cache was last invalidated.
    version: u64,
}

impl Process {
    fn start(network: &Network) -> Self {
        let runtime =
            Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        let connections = Arc::new(Connections::new(Box::new(|_| String::new())));
        let context = runtime.block_on(async {
            let connections = Arc::clone(&connections);
            connections.requirements().publish(
                &key_of(&fixtures::resource()),
                Default::default(),
                true,
            );
            let (io, events) =
                (Arc::new(network.clone()), Events::new(network.kubernetes(), "model"));
            Context::new(io, connections, fixtures::defaults(), events, Metrics::new().unwrap())
        });
        Self { context: Arc::new(context), connections, runtime, watched: None, version: 0 }
    }

    fn list_nodes(&self, world: &World) {
        if world.hides_cordons {
            return;
        }
        let nodes = world.api.list("nodes").map(|it| serde_json::from_value(it.clone()).unwrap());
        let mut listed = BTreeSet::new();
        for event in nodes.map(Event::InitApply).chain([Event::InitDone]) {
            self.context.cordoned.record(event, &mut listed);
        }
    }
}

impl Model {
    pub(super) fn of(world: World) -> Self {
        let network = Network::default();
        *network.world() = world;
        Self {
            approves: true,
            approvals: 0,
            revokes: true,
            planned: BTreeSet::new(),
            is_watch_stale: false,
            kill_at: None,
            network,
            process: None,
            hidden_for: 0,
            idle_for: 0,
        }
    }

    /// Starts a cluster with a replicated topic, if it has enough brokers, and an unreplicated one.
    pub(super) fn start(world: World, fields: &str) -> Self {
        let mut model = Self::of(world);
        model.create(&json!(fixtures::resource().spec));
        model.edit("image: 'broker:1.0.0'");
        model.edit(fields);
        model.settle();
        let mut world = model.world();
        if world.kafka.brokers.len() >= 3 {
            world.kafka.create_topic(REPLICATED, 12, 3);
        }
        world.kafka.create_topic("single", 6, 1);
        drop(world);
        model.settle();
        assert!(model.world().restarted.is_empty());
        model.fork()
    }

    /// Copies the world, with a newly started operator.
    pub(super) fn fork(&self) -> Self {
        Self::of(self.world().clone())
    }

    pub(super) fn world(&self) -> MutexGuard<'_, World> {
        self.network.world()
    }

    /// What the workers share with the cluster controller. Starts the operator if it was killed.
    pub(super) fn process(&mut self) -> (&Arc<Connections>, &Runtime) {
        let process = self.process.get_or_insert_with(|| Process::start(&self.network));
        (&process.connections, &process.runtime)
    }

    pub(super) fn writes(&self) -> usize {
        self.network.traffic().writes
    }

    /// The KafkaCluster, or null.
    pub(super) fn resource(&self) -> Value {
        self.world().api.get(CLUSTERS, "events").cloned().unwrap_or_default()
    }

    pub(super) fn typed(&self) -> KafkaCluster {
        serde_json::from_value(self.resource()).unwrap()
    }

    pub(super) fn condition(&self, type_: &str) -> Value {
        let resource = self.resource();
        let mut all = resource["status"]["conditions"].as_array().into_iter().flatten();
        all.find(|it| it["type"] == type_).cloned().unwrap_or_default()
    }

    /// Creates the KafkaCluster, or replaces its spec.
    pub(super) fn create(&mut self, spec: &Value) {
        println!("spec: {spec}");
        let mut resource =
            Some(self.resource()).filter(Value::is_object).unwrap_or(json!(fixtures::resource()));
        resource["spec"] = spec.clone();
        for pool in resource["spec"]["nodePools"].as_array_mut().unwrap() {
            if pool["storage"]["size"].is_null() {
                pool["storage"]["size"] = json!("1Gi");
            }
        }
        self.world().api.put(CLUSTERS, resource);
        self.idle_for = 0;
    }

    /// Replaces top-level fields of the spec.
    pub(super) fn edit(&mut self, fields: &str) {
        let fields: Map<String, Value> = serde_yaml::from_str(&format!("{{{fields}}}")).unwrap();
        let mut spec = self.resource()["spec"].take();
        spec.as_object_mut().unwrap().extend(fields);
        self.create(&spec);
    }

    /// Deletes the KafkaCluster, and waits for the garbage collector. Returns the spec.
    pub(super) fn delete(&mut self) -> Value {
        let (spec, mut world) = (self.resource()["spec"].take(), self.world());
        world.orphaned.clear();
        world.api.delete(CLUSTERS, "events");
        (0..4).for_each(|_| world.tick());
        spec
    }

    pub(super) fn is_settled(&self) -> bool {
        self.idle_for >= 2
    }

    pub(super) fn settle(&mut self) {
        self.idle_for = 0;
        self.until("rule 3: the cluster converges", Self::is_settled);
        let spec = fixtures::spec(|raw| *raw = self.typed());
        rules::assert_converged(&self.world(), &spec);
    }

    pub(super) fn until(&mut self, what: &str, is_done: impl Fn(&Self) -> bool) {
        for _ in 0..STEPS_MAX {
            self.step(None);
            if is_done(self) {
                return;
            }
        }
        panic!("{what}, but: {}", self.resource()["status"]);
    }

    pub(super) fn until_reason(&mut self, type_: &str, reason: &str) {
        self.until(reason, |it| it.condition(type_)["reason"] == reason);
    }

    /// Reconciles and advances time. The interruption comes after this many writes.
    pub(super) fn step(&mut self, interruption: Option<(usize, Interruption)>) {
        let (before, message) = (self.writes(), self.condition("Ready")["message"].take());
        self.network.traffic().interruption = interruption
            .map(|(at, it)| (before + at, it))
            .or(self.kill_at.map(|at| (at, Interruption::Kill)));
        for _ in 0..4 {
            if self.reconcile() != Some(Action::requeue(Duration::ZERO)) {
                break;
            }
        }
        let (ready, status) = (self.condition("Ready"), self.resource()["status"].take());
        let is_quiet = self.writes() == before && self.process.is_some();
        let mut world = self.network.world();
        if ready["message"] != message {
            println!("{} {}", world.api.now, ready["message"]);
        }
        let is_hidden = ready["status"] == "True"
            && (world.kafka.partitions.iter().any(|it| it.leader.is_none())
                || rules::lacks_bootstrap(&world)
                || rules::awaited_token(&world).is_some());
        self.hidden_for =
            if is_hidden { self.hidden_for + usize::from(interruption.is_none()) } else { 0 };
        assert!(self.hidden_for <= HIDDEN_MAX, "rule 4: an outage is hidden: {ready}");
        let version = world.api.version;
        world.tick();
        rules::assert_invariants(&world);

        let (plan, conditions) = (&status["plan"], &status["conditions"]);
        let is_idle = is_quiet
            && version == world.api.version
            && plan.is_null()
            && (conditions[1].is_null() || conditions[1]["type"] == "Warning")
            && ready["status"] == "True";
        self.idle_for = if is_idle { self.idle_for + 1 } else { 0 };
        let actions = plan["actions"].as_array().into_iter().flatten();
        self.planned.extend(
            actions.map(|it| serde_json::from_value::<ActionType>(it["type"].clone()).unwrap()),
        );
        // The user is slower than the operator, which has finished planning by then.
        if self.approves && is_quiet && plan["heldBy"] == "AwaitingApproval" {
            world.api.patch(
                CLUSTERS,
                "events",
                &json!({"metadata": {"annotations": {APPROVE: plan["id"]}}}),
            );
            self.approvals += 1;
        }
        drop(world);
        if let Some(process) = &self.process {
            let (connections, key) =
                (process.context.admins.connections(), key_of(&fixtures::resource()));
            let hold = connections.pending_hold(&key).filter(|_| self.revokes);
            connections.confirm_revocations(&key, hold);
            process.runtime.block_on(tokio::time::advance(TICK.unsigned_abs()));
        }
    }

    fn reconcile(&mut self) -> Option<Action> {
        let (resource, version) = (self.resource(), self.world().api.version);
        let process = self.process.get_or_insert_with(|| Process::start(&self.network));
        if !std::mem::take(&mut self.is_watch_stale) {
            process.watched = resource
                .is_object()
                .then(|| serde_json::from_value(resource).unwrap())
                .map(Arc::new);
        }
        let resource = process.watched.clone()?;
        if std::mem::replace(&mut process.version, version) != version {
            process.context.cache.invalidate(&key_of(&resource));
        }
        process.list_nodes(&self.network.world());
        let running = Box::pin(reconcile(resource, Arc::clone(&process.context)));
        let result = process.runtime.block_on(async {
            tokio::select! {
                result = running => Some(result),
                () = self.network.killed.notified() => None,
            }
        });
        if result.is_none() {
            (self.process, self.kill_at) = (None, None);
        }
        result?.ok()
    }
}
