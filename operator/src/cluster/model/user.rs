//! A user who makes ordinary mistakes.

use serde_json::{Value, json};

use super::api::{CLAIMS, CLUSTERS, SETS, owners};
use super::network::Interruption;
use super::operator::Model;
use super::rules;
use super::world::World;

pub(super) const NODE_PORT: &str = "listeners: [{name: external, port: 9094, tls: true, \
    authentication: {type: tls}, type: nodePort}]";

/// Starts a random cluster, edits it twice, and may hibernate or suspend it.
pub(super) fn run(seed: u64) {
    println!("seed {seed}");
    let mut world = World::new(seed);
    let storage = format!("storage: {{deleteClaim: {}}}", world.random(2) == 0);
    let replicas = 3 + world.random(2);
    let pools = match world.random(5) {
        0 => format!("{{name: a, replicas: 1, {storage}}}"),
        1 | 2 => format!("{{name: a, replicas: {replicas}, {storage}}}"),
        _ => format!(
            "{{name: a, roles: [broker], replicas: {replicas}, {storage}}}, \
             {{name: control, roles: [controller], firstNodeId: 50}}"
        ),
    };
    let listeners = ["", NODE_PORT][world.random(2)];
    let rollout = "rollout: {progressDeadlineSeconds: 120}";
    let model = Model::start(world, &format!("nodePools: [{pools}], {rollout}, {listeners}"));
    let mut user = User { model, may_lack_rollback: false };
    user.episode();
    user.episode();
    if user.random(2) == 0 {
        user.take_break();
    }
}

struct User {
    model: Model,
    /// Whether the user has deleted the last good revision.
    may_lack_rollback: bool,
}

impl User {
    fn random(&self, bound: usize) -> usize {
        self.model.world().random(bound)
    }

    /// Makes one edit, and ends with a converged cluster.
    fn episode(&mut self) {
        self.may_lack_rollback = false;
        let mut good = self.model.resource()["spec"].take();
        if self.random(6) == 0 {
            // A revert keeps the larger volumes.
            good["nodePools"][0]["storage"]["size"] = json!("2Gi");
        }
        let mut spec = good.clone();
        (0..=self.random(3)).for_each(|_| self.change(&mut spec));
        let has_typo = self.random(2) == 0;
        if has_typo {
            self.mistype(&mut spec);
        }
        let [old, new] = [&good, &spec].map(|it| it["nodePools"][0].clone());
        let is_feasible = new["replicas"] != 2 || old["replicas"] == 1;
        if self.random(3) == 0 {
            self.hold(spec.clone());
        }
        self.model.create(&spec);
        (0..self.random(25)).for_each(|_| self.step(false));
        self.model.world().rejected_kind = None;
        let reverts_now = self.random(3) == 0;
        if has_typo && !reverts_now {
            let rolls_back = !self.may_lack_rollback && old["name"] == new["name"];
            self.model.until("rule 4: a typo is rolled back, or stalls", |it| {
                let is_rolled_back = it.resource()["status"]["rollout"]["phase"] == "RolledBack";
                if rolls_back {
                    is_rolled_back
                } else {
                    it.condition("Stalled").is_object() || it.is_settled()
                }
            });
        }
        if has_typo || reverts_now || !is_feasible {
            self.model.create(&good);
        }
        self.model.settle();
    }

    /// Hibernates or suspends the cluster, toggles `deleteClaim`, and resumes at any step.
    fn take_break(&mut self) {
        let mut spec = self.model.resource()["spec"].take();
        spec["nodePools"][0]["storage"]["deleteClaim"] = json!(self.random(2) == 0);
        let mut stopped = spec.clone();
        stopped[["hibernate", "suspend"][self.random(2)]] = json!(true);
        self.model.create(&stopped);
        (0..self.random(10)).for_each(|_| self.step(true));
        self.model.world().rejected_kind = None;
        self.model.world().api.delete("services", "events-bootstrap");
        self.model.world().api.delete("poddisruptionbudgets", "events");
        self.model.create(&spec);
        self.model.settle();
    }

    fn change(&self, spec: &mut Value) {
        let number = 1 + self.random(9);
        match self.random(8) {
            0 => spec["image"] = json!(format!("broker:1.0.{number}")),
            1 => spec["config"]["num.partitions"] = json!(number),
            2 => spec["config"]["log.retention.ms"] = json!(number * 1000),
            3 | 4 if spec["listeners"][0]["name"] == "external" => {
                let listener = &mut spec["listeners"][0];
                let (type_, host) = if listener["type"] == "sni" {
                    ("nodePort", None)
                } else {
                    ("sni", Some("kafka.test"))
                };
                (listener["type"], listener["host"]) = (json!(type_), json!(host));
            }
            5 => {
                let pool = &mut spec["nodePools"][0];
                let (name, first) = if pool["name"] == "a" { ("b", 20) } else { ("a", 0) };
                (pool["name"], pool["firstNodeId"]) = (json!(name), json!(first));
            }
            _ => spec["nodePools"][0]["replicas"] = json!(2 + number % 4),
        }
    }

    /// See [`World`] for what each value does to a pod.
    fn mistype(&self, spec: &mut Value) {
        match self.random(5) {
            0 => spec["image"] = json!("broker:typo"),
            1 => spec["nodePools"][0]["resources"] = json!({"limits": {"memory": "512m"}}),
            2 => spec["nodePools"][0]["template"] = json!({"priorityClassName": "typo"}),
            other => spec["config"]["num.partitions"] = json!(10 + other),
        }
    }

    fn hold(&mut self, mut spec: Value) {
        let before = self.model.world().clone();
        spec["maintenance"] = match self.random(3) {
            0 => json!({"paused": true}),
            1 => json!({"approval": "Manual"}),
            _ => json!({"windows": [{"start": "22:00", "end": "23:00"}]}),
        };
        self.model.approves = false;
        self.model.create(&spec);
        for _ in 0..12 {
            self.step(true);
            rules::assert_undisturbed(&self.model.world(), &before);
        }
    }

    fn step(&mut self, is_held: bool) {
        let spec = self.model.resource()["spec"].take();
        let at = self.random(3);
        let interruption = match self.random(12) {
            0 => Some((at, Interruption::Kill)),
            1 if !is_held => Some((at, Interruption::Change(orphan))),
            2 | 3 => {
                self.accident(is_held);
                None
            }
            _ => None,
        };
        self.model.is_watch_stale = self.random(8) == 0;
        self.model.step(interruption);
        if self.model.resource().is_null() {
            self.model.create(&spec);
        }
    }

    fn accident(&mut self, is_held: bool) {
        let (choice, spec) = (self.random(10), self.model.resource()["spec"].take());
        let mut world = self.model.world();
        let Some((pod, set)) = world.pick("pods").zip(world.pick(SETS)) else { return };
        println!("accident {choice} with {pod} or {set}");
        // A pool is recorded on two objects, and a removed pool nowhere else.
        let has_both = world.api.get("configmaps", &set).is_some();
        let is_listed = |claim: &String| {
            spec["nodePools"]
                .as_array()
                .unwrap()
                .iter()
                .any(|it| claim.contains(&format!("-{}-", it["name"].as_str().unwrap())))
        };
        let is_retained = spec["nodePools"][0]["storage"]["deleteClaim"] == false
            && world.api.names(CLAIMS).iter().all(is_listed);
        match choice {
            0 => world.crash(&pod),
            1 | 2 if has_both => world.api.delete(SETS, &set),
            3 => world.api.patch(SETS, &set, &json!({"spec": {"replicas": 0}})),
            4 => world.api.delete("configmaps", &set),
            5 => world.rejected_kind = world.rejected_kind.xor(Some("secrets")),
            6 if !is_held => orphan(&mut world),
            7 if !is_held && is_retained => {
                drop(world);
                self.may_lack_rollback = true;
                self.model.delete();
                return;
            }
            _ => world.api.delete("pods", &pod),
        }
        world.stop_terminating();
    }
}

/// Deletes the KafkaCluster with `--cascade=orphan`.
pub(super) fn orphan(world: &mut World) {
    // No precondition can protect a takeover from the deletion of the new owner.
    let deletes_claims = world
        .api
        .list(CLUSTERS)
        .any(|it| it["spec"]["nodePools"][0]["storage"]["deleteClaim"] == true);
    let is_pending = |(id, it): (&(String, String), &Value)| {
        let gets_owner = if id.0 == CLAIMS {
            deletes_claims && !id.1.contains("control")
        } else {
            [SETS, "configmaps", "services"].contains(&id.0.as_str())
        };
        gets_owner && owners(it).count() == 0
    };
    if !world.api.objects.iter().any(is_pending) {
        println!("orphaning");
        world.orphaned = world.api.orphan(CLUSTERS, "events");
    }
}
