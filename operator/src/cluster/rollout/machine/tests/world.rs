//! A simulated cluster. Its operator keeps nothing but the serialized record between steps.

use std::collections::BTreeSet;

use barnabas_crds::cluster::Rollout;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::super::*;
use crate::cluster::rollout::record::{Directive, Request};
use crate::cluster::rollout::revision::Revision;
use crate::cluster::rollout::round::{CheckFailure, Probe};
use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::target::Target;
use crate::reason::Reason;

/// The name of the model's dynamic config.
pub(super) const LIMIT: &str = "max.connections";

pub(super) struct Node {
    pub id: i32,
    pool: String,
    is_broker: bool,
    is_controller: bool,
    /// The settings of the pod. The image's name selects its behavior.
    pub pod: Revision,
    pub limit: Option<String>,
    pub ready_at: i64,
    pub restarts: usize,
}

pub(super) struct World {
    pub facts: Facts,
    pub nodes: Vec<Node>,
    pub is_held: bool,
    /// The longest time that a pod takes to start.
    pub startup_seconds: i64,
    /// Nodes that are out of sync regardless of their settings.
    pub lagging: BTreeSet<i32>,
    /// Checks that fail regardless of the settings, and whether they time out.
    pub faults: Vec<(i32, Check, bool)>,
    /// An image that crashes in restarted pods.
    pub unreadable_by: Option<String>,
    /// The nodes that were ever changed.
    pub changed: BTreeSet<i32>,
    pub random: StdRng,
    template: Revision,
    cluster_limit: Option<String>,
    stored: String,
}

fn without_configs(revision: &Revision) -> Revision {
    let mut pod = revision.clone();
    pod.config.clear();
    pod
}

impl World {
    pub(super) fn new(target: &Target, seed: u64) -> Self {
        let revision = Revision::of(target);
        let nodes = target.nodes().map(|(id, pool)| Node {
            id,
            pool: pool.name.clone(),
            is_broker: pool.broker,
            is_controller: pool.controller,
            pod: revision.clone(),
            limit: None,
            ready_at: 0,
            restarts: 0,
        });
        let facts = Facts {
            now: 100,
            request: Request { revision: revision.clone(), retry: None, generation: Some(1) },
            settings: Rollout::default(),
            nodes: [].into(),
            is_settled: true,
            is_observed: true,
            has_stale_dns: false,
            is_urgent: false,
            metadata_version: Some(1),
            next_restart: None,
            rejection: None,
            deployed: None,
            is_uniform: false,
        };
        let mut world = Self {
            facts,
            nodes: nodes.collect(),
            is_held: false,
            startup_seconds: 5,
            lagging: BTreeSet::new(),
            faults: Vec::new(),
            unreadable_by: None,
            changed: BTreeSet::new(),
            random: StdRng::seed_from_u64(seed),
            template: revision,
            cluster_limit: None,
            stored: "null".to_owned(),
        };
        world.run(15);
        world
    }

    /// Edits the spec. A number sets [`LIMIT`], and any other text the image.
    pub(super) fn edit(&mut self, value: &str) {
        let revision = &mut self.facts.request.revision;
        if value.parse::<u32>().is_ok() {
            revision.config.insert(LIMIT.to_owned(), value.to_owned());
        } else {
            revision.image = value.to_owned();
        }
    }

    pub(super) fn record(&self) -> Option<Record> {
        serde_json::from_str(&self.stored).unwrap()
    }

    pub(super) fn attempt(&self) -> Attempt {
        self.record().unwrap().attempt.unwrap()
    }

    pub(super) fn restarts(&self) -> Vec<usize> {
        self.nodes.iter().map(|node| node.restarts).collect()
    }

    pub(super) fn run(&mut self, seconds: i64) {
        (0..seconds).for_each(|_| self.step());
    }

    /// Runs until the rollout of the current spec reaches `phase`.
    #[track_caller]
    pub(super) fn reach(&mut self, phase: RolloutPhase) -> Attempt {
        for _ in 0..3000 {
            self.step();
            let (record, request) = (self.record().unwrap(), &self.facts.request);
            let is_good = record.good.revision.matches(&request.revision);
            let attempt = record.attempt.filter(|it| is_good || it.serves(request));
            if let Some(attempt) = attempt.filter(|it| it.report.phase == phase) {
                return attempt;
            }
        }
        panic!("never reached {phase:?}: {}", self.stored);
    }

    /// One reconciliation. The operator may be killed before each write.
    fn step(&mut self) {
        self.facts.now += 1;
        let (record, request) = (self.record(), self.facts.request.clone());
        let directive =
            |record: &Option<Record>| record.as_ref().map_or_default(|it| it.directive(&request));
        let before @ Directive { gate, restores } = directive(&record);
        let good = record.clone().filter(|_| restores);
        let desired = good.map_or(request.revision.clone(), |it| it.good.revision);
        self.gather(&desired);
        let mut next = observe(record, &self.facts);
        if let Some(next) = next.as_mut().filter(|it| is_probe_due(it, &self.facts)) {
            probed(next, &self.facts, &self.round());
        }
        if !self.store(next.as_ref()) || directive(&next) != before {
            return;
        }
        if !self.facts.is_settled {
            self.template = without_configs(&desired);
            return;
        }
        if self.is_held && gate != RolloutGate::Rollback {
            return;
        }
        let limit = desired.config.get(LIMIT).cloned();
        let restarted = self.next_restart(gate);
        if let RolloutGate::Canary(canary) = gate {
            let others = self.nodes.iter_mut().filter(|it| it.is_broker && it.id != canary);
            others.for_each(|node| node.limit.clone_from(&self.cluster_limit));
        }
        let stale = self.nodes.iter().filter(|it| it.is_broker && it.limit != limit);
        let stale: Vec<i32> = stale.map(|it| it.id).filter(|id| gate.admits(*id)).collect();
        if let Some(next) = &mut next {
            expose(next, self.facts.now, |id| restarted == Some(id) || stale.contains(&id));
        }
        if !self.store(next.as_ref()) || self.random.random_bool(0.1) {
            return;
        }
        if gate.admits_all() {
            self.cluster_limit.clone_from(&limit);
        }
        self.changed.extend(stale.iter().chain(&restarted));
        for node in &mut self.nodes {
            if stale.contains(&node.id) {
                node.limit.clone_from(&limit);
            }
            if restarted == Some(node.id) {
                (node.pod, node.restarts) = (self.template.clone(), node.restarts + 1);
                node.ready_at = self.facts.now + self.random.random_range(2..=self.startup_seconds);
            }
        }
    }

    fn store(&mut self, record: Option<&Record>) -> bool {
        let survives = self.random.random_bool(0.9);
        if survives {
            self.stored = serde_json::to_string(&record).unwrap();
        }
        survives
    }

    fn next_restart(&self, gate: RolloutGate) -> Option<i32> {
        let nodes = &self.facts.nodes;
        let is_healthy = nodes.values().all(|node| node.level == Level::InSync);
        let allowed = nodes.iter().filter(|(id, node)| {
            let is_safe = is_healthy || node.level < Level::InSync;
            node.update == Update::NeedsRestart && (node.is_stuck || is_safe && gate.admits(**id))
        });
        allowed.min_by_key(|(_, node)| node.rank).map(|(id, _)| *id)
    }

    fn gather(&mut self, desired: &Revision) {
        self.facts.nodes = self.nodes.iter().map(|it| (it.id, self.node(it, desired))).collect();
        self.facts.next_restart = self.next_restart(RolloutGate::Open);
        let facts = &mut self.facts;
        facts.is_settled = self.template == without_configs(desired);
        facts.is_uniform = facts.is_settled
            && facts
                .nodes
                .values()
                .all(|it| it.update == Update::Current && it.level >= Level::Ready);
        facts.deployed = Some(GoodRevision {
            revision: facts.request.revision.clone(),
            own_architecture: BTreeSet::new(),
            supports_tls: true,
            has_console: false,
        });
    }

    fn node(&self, node: &Node, desired: &Revision) -> NodeFacts {
        let (image, uptime) = (node.pod.image.as_str(), self.facts.now - node.ready_at);
        let crashes =
            image == "crashes" || node.restarts > 0 && self.unreadable_by.as_deref() == Some(image);
        let lags = image == "lags" || image == "relapses" && uptime > 10;
        let level = match uptime {
            _ if crashes => Level::Unready,
            ..0 => Level::Unready,
            _ if uptime < 2 || lags || self.lagging.contains(&node.id) => Level::Ready,
            _ => Level::InSync,
        };
        let update = if node.pod.differs_for(&self.template, &node.pool) {
            Update::NeedsRestart
        } else if node.is_broker && node.limit.as_ref() != desired.config.get(LIMIT) {
            Update::NeedsConfig
        } else {
            Update::Current
        };
        let is_stuck = crashes && uptime >= 0;
        NodeFacts {
            pool: node.pool.clone(),
            is_broker: node.is_broker,
            rank: (node.is_controller, node.id == 0),
            update,
            level,
            problem: is_stuck.then(|| (Reason::CrashLoopBackOff, "exited".to_owned())),
            is_stuck,
            ..NodeFacts::default()
        }
    }

    fn round(&self) -> Round {
        let probe = |node: &Node| {
            let faults = self.faults.iter().filter(|it| it.0 == node.id);
            let mut checks: Vec<_> = faults.map(|it| (it.1.clone(), it.2)).collect();
            if node.pod.image == "rejects" {
                checks.push((Check::Records, false));
            }
            if node.limit.as_deref() == Some("1") {
                checks.push((Check::Listener("clients".to_owned()), false));
            }
            let failures = checks.into_iter().map(|(check, is_transient)| {
                (check, CheckFailure { message: "failed".to_owned(), is_transient })
            });
            (node.id, Probe { wait_ms: 7, failures: failures.collect() })
        };
        let is_ready = |it: &&Node| it.is_broker && self.facts.nodes[&it.id].level >= Level::Ready;
        self.nodes.iter().filter(is_ready).map(probe).collect()
    }
}
