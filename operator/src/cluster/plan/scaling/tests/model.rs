//! Kubernetes and Kafka as far as scaling sees them. The planner keeps nothing between
//! reconciliations, so every step also models a restarted operator.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::Maintenance;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt;
use serde_json::json;

use crate::cluster::fixtures::{self, pod};
use crate::cluster::plan::desired::{DesiredState, desired_state, early_steps};
use crate::cluster::plan::roll::tests::healthy;
use crate::cluster::plan::step::{AdminRequest, KubeAction, PlanStep};
use crate::cluster::plan::{auto_join, plan, removal};
use crate::cluster::resources::{LEAVING, RACK, labels};
use crate::cluster::spec::{Spec, with_removed_pools};
use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::fingerprint;
use crate::k8s::rendered::Rendered;
use crate::kafka::Broker;

pub(super) struct Model {
    raw: KafkaCluster,
    pub observed: Observed,
    pub live: KafkaState,
    /// Nodes whose pods are never created.
    pub absent: BTreeSet<i32>,
    /// Whether the only replica moves off a leaving broker.
    pub moves_replicas: bool,
    pub restarted: Vec<String>,
    /// The number of voters after each change.
    pub quorum_sizes: Vec<usize>,
}

impl Model {
    /// Creates a cluster whose racks are the node IDs modulo 3.
    pub(super) fn new(pools: &str) -> Self {
        let mut model = Self {
            raw: fixtures::resource(),
            observed: Observed::default(),
            live: KafkaState { brokers: BTreeMap::new(), cordoned: true, ..healthy() },
            absent: BTreeSet::new(),
            moves_replicas: true,
            restarted: Vec::new(),
            quorum_sizes: Vec::new(),
        };
        // A release tag skips the migration to mTLS.
        model.raw.spec.image = Some("broker:0.2.0".to_owned());
        model.set_pools(pools);
        let desired = desired_state(&model.spec(), &ClusterState::default()).unwrap();
        model.live.quorum.voters = desired.target.voters.iter().map(|id| (*id, true)).collect();
        for object in &desired.objects {
            model.apply(object);
        }
        model.run_nodes();
        model.live.partitions.truncate(1);
        model.place_replica(&BTreeSet::new());

        model.settle();
        model
    }

    /// Sets `nodePools`, with default storage, and reconciles until nothing changes.
    pub(super) fn edit(&mut self, pools: &str) -> DesiredState {
        self.set_pools(pools);
        self.settle()
    }

    pub(super) fn pause(&mut self, paused: bool) {
        self.raw.spec.maintenance = Some(Maintenance { paused, ..Maintenance::default() });
    }

    pub(super) fn voters(&self) -> Vec<i32> {
        self.live.quorum.voters.keys().copied().collect()
    }

    pub(super) fn settle(&mut self) -> DesiredState {
        for _ in 0..60 {
            let snapshot = |it: &Self| {
                let Observed { objects, pods, claims, .. } = it.observed.clone();
                (objects, pods, claims, it.live.clone(), it.restarted.len())
            };
            let before = snapshot(self);
            let desired = self.reconcile();
            if snapshot(self) == before {
                return desired;
            }
        }
        panic!("does not settle: {:?}, {:?}", self.quorum_sizes, self.restarted);
    }

    fn set_pools(&mut self, pools: &str) {
        let mut pools: Vec<serde_json::Value> = serde_yaml::from_str(pools).unwrap();
        for pool in &mut pools {
            pool["storage"]["size"] = json!("1Gi");
        }
        self.raw.spec.node_pools = serde_json::from_value(pools.into()).unwrap();
    }

    fn spec(&self) -> Spec {
        let spec = fixtures::spec(|raw| raw.clone_from(&self.raw));
        let removed = removal::removed_pools(&spec, &self.observed);
        with_removed_pools(&spec, &self.raw, &removed, &fixtures::defaults())
    }

    fn reconcile(&mut self) -> DesiredState {
        let (observed, live) = (self.observed.clone(), Some(self.live.clone()));
        let mut state = ClusterState { observed, live, ..ClusterState::default() };
        state.remembered.quorum_formed = true;
        let desired = desired_state(&self.spec(), &state).unwrap();
        let early = early_steps(&self.spec(), &state);
        for step in if early.is_empty() { plan(&desired, &state).steps } else { early } {
            match step {
                PlanStep::Kubernetes(action) => self.act(action),
                PlanStep::Kafka(request) => self.request(&request),
            }
        }
        self.run_nodes();
        let (leaving, holder) = (&desired.target.leaving, self.live.partitions[0].replicas[0]);
        assert!(!self.live.brokers[&holder].fenced, "broker {holder} left with a replica");
        if self.moves_replicas && leaving.contains(&holder) {
            self.place_replica(leaving);
        }
        desired
    }

    fn place_replica(&mut self, leaving: &BTreeSet<i32>) {
        let mut brokers = self.live.brokers.iter();
        let (&id, _) = brokers.rfind(|(id, it)| !it.fenced && !leaving.contains(id)).unwrap();
        let partition = &mut self.live.partitions[0];
        (partition.leader, partition.replicas, partition.isr) = (Some(id), vec![id], vec![id]);
    }

    fn act(&mut self, action: KubeAction) {
        match action {
            KubeAction::Apply(object) => self.apply(&object),
            KubeAction::MarkLeaving { name, mark } => {
                let annotations = self.observed.claims.get_mut(&name).unwrap().annotations_mut();
                annotations.remove(LEAVING);
                annotations.extend(mark.map(|mark| (LEAVING.to_owned(), mark.to_owned())));
            }
            KubeAction::Restart { pod, .. } => {
                self.observed.pods.remove(&pod);
                self.restarted.push(pod);
            }
            KubeAction::DeleteEmptyClaim { name, .. } => {
                assert!(!self.live.brokers.contains_key(&ordinal(&name)), "{name} is in use");
                self.observed.claims.remove(&name);
            }
            KubeAction::DropPool { name, .. } => {
                self.observed.objects.retain(|(_, object), _| *object != name);
                self.observed.stateful_sets.remove(&name);
                self.observed.sets.remove(&name);
            }
            _ => {}
        }
    }

    fn request(&mut self, request: &AdminRequest) {
        let voters = &mut self.live.quorum.voters;
        match request {
            AdminRequest::AddVoter { id, .. } => assert!(voters.insert(*id, true).is_none()),
            AdminRequest::RemoveVoter { id, .. } => assert!(voters.remove(id).is_some()),
            AdminRequest::Unregister(id) => assert!(self.live.brokers.remove(id).is_some()),
            _ => {}
        }
        if matches!(request, AdminRequest::AddVoter { .. } | AdminRequest::RemoveVoter { .. }) {
            self.quorum_sizes.push(voters.len());
        }
    }

    fn apply(&mut self, object: &Rendered) {
        let (name, mut value) = (object.name.clone(), object.value.clone());
        if object.api.kind == "StatefulSet" {
            let revision = fingerprint::compute(&value["spec"]["template"].to_string());
            value["status"] = json!({"replicas": 0, "updateRevision": revision});
            let set = serde_json::from_value(value.clone()).unwrap();
            self.observed.stateful_sets.insert(name.clone(), set);
            self.observed.sets.insert(name.clone(), name.clone());
        }
        self.observed.objects.insert((object.api.kind.clone(), name), value);
    }

    /// Creates and deletes pods, and lets them register.
    fn run_nodes(&mut self) {
        let mut ids = BTreeSet::new();
        let mut before = std::mem::take(&mut self.observed.pods);
        for (name, set) in self.observed.stateful_sets.clone() {
            let spec = set.spec.as_ref().unwrap();
            let first = spec.ordinals.as_ref().unwrap().start.unwrap();
            let ordinals: BTreeSet<i32> = (first..first + spec.replicas.unwrap()).collect();
            for id in &ordinals - &self.absent {
                assert!(ids.insert(id), "two nodes have ID {id}");
                let name = format!("{name}-{id}");
                match before.remove(&name) {
                    Some(pod) => self.observed.pods.extend([(name, pod)]),
                    None => self.start(&set, &name),
                }
            }
        }
        for (id, broker) in &mut self.live.brokers {
            broker.fenced = !ids.contains(id);
        }
        let quorum = &mut self.live.quorum;
        for (id, is_current) in &mut quorum.voters {
            *is_current = ids.remove(id);
            assert!(*is_current || self.absent.contains(id), "voter {id} lost its pod");
        }
        quorum.observers = ids.into_iter().map(|id| (id, true)).collect();
        quorum.leader = quorum.voters.keys().next().copied();
    }

    fn start(&mut self, set: &StatefulSet, name: &str) {
        let id = ordinal(name);
        let rack = (id % 3).to_string();
        let template = set.spec.clone().unwrap().template;
        let metadata = template.metadata.unwrap();
        let mut pod = pod(name, &set.status.clone().unwrap().update_revision.unwrap());
        (pod.spec, pod.metadata.annotations) = (template.spec, metadata.annotations);
        pod.labels_mut().extend(metadata.labels.unwrap());
        pod.annotations_mut().insert(RACK.to_owned(), rack.clone());
        if pod.labels()[labels::BROKER] == "true" {
            self.live.brokers.insert(id, Broker { rack: Some(rack), fenced: false });
        }
        if pod.labels()[labels::CONTROLLER] == "true" && auto_join::joins(&pod) {
            self.live.quorum.voters.insert(id, true);
        }
        self.observed.pods.insert(name.to_owned(), pod);
        let claim = format!("data-{name}");
        self.observed.claims.entry(claim.clone()).or_default().metadata.name = Some(claim.clone());
    }
}

fn ordinal(name: &str) -> i32 {
    name.rsplit('-').next().unwrap().parse().unwrap()
}
