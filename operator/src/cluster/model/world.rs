//! The garbage collector, the StatefulSet controller, the scheduler and the kubelets.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::api::{
    CLAIMS, SETS, admit_pod, annotation, is_terminating, name, ordinal, ordinals, owners, uid,
};
use super::kafka::{Kafka, ZONES};
use crate::cluster::disruption_budget::POD_NAME;
use crate::cluster::resources::pod::{CONFIG, NO_AUTO_JOIN};
use crate::cluster::resources::{ADVERTISED, labels, voters_of};
use crate::cluster::state::healing::SELECTED_NODE;
use crate::fake::store::ObjectStore;
use crate::fingerprint;

pub(super) const TICK: SignedDuration = SignedDuration::from_secs(10);

#[derive(Clone, Default)]
pub(super) struct World {
    pub api: ObjectStore,
    pub kafka: Kafka,
    /// The PVC on which each node last ran: its name and UID.
    pub volumes: BTreeMap<i32, (String, String)>,
    /// The UIDs of the objects that the user has asked to keep.
    pub orphaned: Vec<String>,
    /// The nodes that the operator restarted, once per restart.
    pub restarted: Vec<i32>,
    /// The kind whose writes an admission webhook rejects.
    pub rejected_kind: Option<&'static str>,
    /// Whether each zone has a second Kubernetes node. Otherwise its volume pins each pod.
    pub has_spare_hosts: bool,
    /// Whether the operator cannot watch Nodes.
    pub hides_cordons: bool,
    /// The Kubernetes node that is being drained.
    pub draining: &'static str,
    /// The nodes with an injected sidecar that keeps crashing.
    pub failing_sidecars: BTreeSet<i32>,
    /// The UIDs of the PVCs whose Kubernetes node was deleted.
    pub lost_volumes: BTreeSet<String>,
    rng: u64,
}

impl World {
    pub(super) fn new(seed: u64) -> Self {
        let mut world = Self { rng: seed, ..Self::default() };
        world.api.now = "2027-01-04T00:00:00Z".parse().unwrap();
        for zone in ZONES {
            for name in [zone.to_owned(), format!("spare-{zone}")] {
                let labels = json!({barnabas_crds::cluster::ZONE: zone});
                world.api.put("nodes", json!({"metadata": {"name": name, "labels": labels}}));
            }
        }
        world
    }

    pub(super) fn random(&mut self, bound: usize) -> usize {
        self.rng = fingerprint::fnv(&self.rng.to_string());
        usize::try_from(self.rng >> 24).unwrap() % bound.max(1)
    }

    pub(super) fn pick(&mut self, kind: &str) -> Option<String> {
        let names = self.api.names(kind);
        names.get(self.random(names.len())).cloned()
    }

    pub(super) fn pod(&self, id: i32) -> Option<&Value> {
        self.api.list("pods").find(|it| ordinal(name(it)) == id)
    }

    pub(super) fn tick(&mut self) {
        self.api.now += TICK;
        self.finish_deletions();
        self.collect_garbage();
        for id in self.kafka.running.clone() {
            if self.random(4) > 0 {
                let copies = self.random(3) > 0;
                self.kafka.catch_up(id, copies);
            }
        }
        self.api.names(SETS).iter().for_each(|name| self.sync_set(name));
        for pod in self.api.names("pods") {
            if self.schedule(&pod) && self.random(4) > 0 {
                self.run_pod(&pod);
            }
        }
        self.stop_terminating();
    }

    pub(super) fn stop_terminating(&mut self) {
        for pod in self.api.list("pods").filter(|it| is_terminating(it)) {
            self.kafka.running.remove(&ordinal(name(pod)));
        }
        self.kafka.update();
    }

    pub(super) fn crash(&mut self, pod: &str) {
        if self.kafka.running.remove(&ordinal(pod)) {
            self.set_status(
                pod,
                &json!({"running": {"startedAt": self.api.now.to_string()}}),
                false,
            );
            self.kafka.update();
        }
    }

    pub(super) fn fail_sidecars(&mut self, ids: BTreeSet<i32>) {
        println!("the sidecars of {ids:?} fail");
        self.failing_sidecars = ids;
        for name in self.api.names("pods") {
            let status = &self.api.get("pods", &name).unwrap()["status"]["containerStatuses"][0];
            if status["state"]["running"].is_object() {
                self.set_status(&name, &status["state"].clone(), status["ready"] == true);
            }
        }
    }

    /// Returns whether the pod has a Kubernetes node.
    fn schedule(&mut self, name: &str) -> bool {
        if self.api.get("pods", name).unwrap()["spec"]["nodeName"].is_string() {
            return true;
        }
        let zone = self.kafka.zone(ordinal(name));
        let spare = self.has_spare_hosts.then(|| format!("spare-{zone}"));
        let is_open =
            |host: &String| self.api.get("nodes", host).unwrap()["spec"]["unschedulable"] != true;
        let claim = self.api.get(CLAIMS, &format!("data-{name}"));
        let has_volume = claim.is_some_and(|it| !self.lost_volumes.contains(uid(it)));
        let host = [zone.to_owned()].into_iter().chain(spare).find(is_open);
        let fits = self.api.get("pods", name).unwrap()["spec"]["nodeSelector"]["pool"] != "typo";
        let Some(host) = host.filter(|_| has_volume && fits) else {
            let since = &self.api.get("pods", name).unwrap()["metadata"]["creationTimestamp"];
            let status = json!({"status": {"phase": "Pending", "conditions": [{
                "type": "PodScheduled", "status": "False", "reason": "Unschedulable",
                "message": "volume node affinity conflict", "lastTransitionTime": since,
            }]}});
            self.api.patch("pods", name, &status);
            return false;
        };
        self.api.patch("pods", name, &json!({"spec": {"nodeName": host}}));
        self.set_status(name, &json!({"waiting": {"reason": "ContainerCreating"}}), false);
        true
    }

    fn finish_deletions(&mut self) {
        self.stop_terminating();
        for kind in ["pods", CLAIMS] {
            for name in self.api.names(kind) {
                // Only a scheduled pod protects its PVC.
                let pod = name.strip_prefix("data-").and_then(|pod| self.api.get("pods", pod));
                let is_in_use = pod.is_some_and(|it| it["spec"]["nodeName"].is_string());
                if !is_in_use && self.api.get(kind, &name).is_some_and(is_terminating) {
                    self.api.remove(kind, &name);
                }
            }
        }
    }

    fn collect_garbage(&mut self) {
        let existing: BTreeSet<&str> = self.api.objects.values().map(uid).collect();
        let is_garbage =
            |it: &Value| owners(it).count() > 0 && owners(it).all(|it| !existing.contains(it));
        let garbage = self.api.objects.iter().filter(|(_, it)| is_garbage(it));
        for ((kind, name), uid) in
            garbage.map(|(id, it)| (id.clone(), uid(it).to_owned())).collect::<Vec<_>>()
        {
            assert!(
                kind != SETS || !self.orphaned.contains(&uid),
                "rule 1: orphaned {name} was deleted"
            );
            self.api.delete(&kind, &name);
        }
    }

    fn sync_set(&mut self, set_name: &str) {
        let set = self.api.get(SETS, set_name).cloned().unwrap();
        let owner = json!({"metadata": {"ownerReferences": [
            {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": set_name, "uid": uid(&set)},
        ]}});
        let revision = fingerprint::compute(&set["spec"]["template"].to_string());
        let mut replicas = 0;
        for id in ordinals(&set) {
            let (pod, claim) = (format!("{set_name}-{id}"), format!("data-{set_name}-{id}"));
            self.provision(&set, &claim);
            if set["spec"]["persistentVolumeClaimRetentionPolicy"]["whenDeleted"] == "Delete" {
                self.api.patch(CLAIMS, &claim, &owner);
            }
            if self.api.get("pods", &pod).is_none()
                && !self.api.get(CLAIMS, &claim).is_some_and(is_terminating)
            {
                self.create_pod(&set, &pod, &revision);
            }
        }
        for name in
            self.api.names("pods").iter().filter(|it| it.rsplit_once('-').unwrap().0 == set_name)
        {
            replicas += 1;
            if owners(self.api.get("pods", name).unwrap()).count() == 0 {
                self.api.patch("pods", name, &owner);
            }
            if !ordinals(&set).contains(&ordinal(name)) {
                self.api.delete("pods", name);
            }
        }
        let generation = &set["metadata"]["generation"];
        let status = json!({"status": {
            "replicas": replicas, "updateRevision": revision, "observedGeneration": generation,
        }});
        self.api.patch(SETS, set_name, &status);
    }

    /// Creates, binds and expands a PVC.
    fn provision(&mut self, set: &Value, name: &str) {
        let mut claim =
            self.api.get(CLAIMS, name).unwrap_or(&set["spec"]["volumeClaimTemplates"][0]).clone();
        claim["metadata"]["name"] = json!(name);
        if !self.lost_volumes.contains(uid(&claim)) {
            claim["metadata"]["annotations"][SELECTED_NODE] = json!(self.kafka.zone(ordinal(name)));
        }
        claim["status"] =
            json!({"phase": "Bound", "capacity": claim["spec"]["resources"]["requests"]});
        self.api.put(CLAIMS, claim);
    }

    fn create_pod(&mut self, set: &Value, pod_name: &str, revision: &str) {
        let mut pod = set["spec"]["template"].clone();
        self.api.remove("events", pod_name);
        if let Err(why) = admit_pod(&pod["spec"]) {
            let event = json!({
                "metadata": {"name": pod_name},
                "involvedObject": {"name": name(set)},
                "message": format!("create Pod {pod_name} in StatefulSet failed error: {why}"),
            });
            return self.api.put("events", event);
        }
        pod["metadata"]["name"] = json!(pod_name);
        pod["metadata"]["labels"]["controller-revision-hash"] = json!(revision);
        pod["metadata"]["labels"][POD_NAME] = json!(pod_name);
        self.api.put("pods", pod);
    }

    fn run_pod(&mut self, name: &str) {
        let (pod, id) = (self.api.get("pods", name).unwrap(), ordinal(name));
        let (container, status) =
            (&pod["spec"]["containers"][0], &pod["status"]["containerStatuses"][0]);
        if is_terminating(pod)
            || status["ready"] == true
            || container["resources"]["limits"]["memory"] == "512m"
        {
            return;
        }
        if pod["spec"]["initContainers"][0]["image"] == "typo" {
            let state = json!({"waiting": {"reason": "CrashLoopBackOff"}});
            let statuses = json!([{"name": "sidecar-agent", "state": state}]);
            let patch = json!({"status": {"initContainerStatuses": statuses}});
            return self.api.patch("pods", name, &patch);
        }
        let map = self.api.get("configmaps", name.rsplit_once('-').unwrap().0);
        let failures = [
            (container["image"] == "broker:typo", "ErrImageNeverPull"),
            (annotation(pod, CONFIG).contains("num.partitions=13"), "CrashLoopBackOff"),
            (map.is_none() && !self.kafka.running.contains(&id), "CreateContainerConfigError"),
        ];
        if let Some((_, reason)) = failures.iter().find(|it| it.0) {
            return self.set_status(name, &json!({"waiting": {"reason": reason}}), false);
        }
        let started = status["state"]["running"]["startedAt"].as_str();
        let started: Timestamp = started.map_or(self.api.now, |it| it.parse().unwrap());
        let arguments = container["args"].to_string();
        let lacks_address =
            arguments.contains("--advertised-file") && annotation(pod, ADVERTISED).is_empty();
        // Operator kills take longer here than in reality, so the broker never gives up waiting.
        if lacks_address {
            return;
        }
        let claim = format!("data-{name}");
        let volume = (claim.clone(), uid(self.api.get(CLAIMS, &claim).unwrap()).to_owned());
        let is_new = self.volumes.insert(id, volume.clone()).is_some_and(|old| old != volume);
        assert!(!is_new || !self.kafka.needs(id), "rule 1: {name} started without its data");
        let has_role = |role: &str| pod["metadata"]["labels"][role] == "true";
        let initial = map.map_or_default(voters_of).into_iter().map(ordinal).collect();
        let joins = has_role(labels::CONTROLLER) && !arguments.contains(NO_AUTO_JOIN);
        let is_ready = self.kafka.start(id, initial, has_role(labels::BROKER), joins);
        self.set_status(name, &json!({"running": {"startedAt": started.to_string()}}), is_ready);
    }

    fn set_status(&mut self, name: &str, state: &Value, is_ready: bool) {
        let mut pod = self.api.get("pods", name).cloned().unwrap();
        let has_run =
            state["running"].is_object() || state["waiting"]["reason"] == "CrashLoopBackOff";
        let since = &pod["metadata"]["creationTimestamp"];
        let conditions =
            [("PodScheduled", true), ("PodReadyToStartContainers", has_run), ("Ready", is_ready)]
                .map(|(type_, holds)| {
                    let status = if holds { "True" } else { "False" };
                    json!({"type": type_, "status": status, "lastTransitionTime": since})
                });
        pod["status"] = json!({
            "phase": if has_run { "Running" } else { "Pending" },
            "podIP": format!("10.0.0.{}", ordinal(name)),
            "hostIP": "10.1.0.1",
            "conditions": conditions,
            "containerStatuses": [{"name": "broker", "state": state, "ready": is_ready}],
        });
        if has_run && self.failing_sidecars.contains(&ordinal(name)) {
            let state = json!({"waiting": {"reason": "CrashLoopBackOff"}});
            let status = &mut pod["status"];
            let sidecar = json!({"name": "agent", "state": state, "ready": false});
            status["containerStatuses"].as_array_mut().unwrap().push(sidecar);
            status["conditions"][2]["status"] = json!("False");
            status["conditions"][2]["reason"] = json!("ContainersNotReady");
        }
        self.api.put("pods", pod);
    }
}
