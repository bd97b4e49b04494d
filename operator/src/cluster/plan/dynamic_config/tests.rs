//! Runs the planner against a model of the config layers of three brokers.

use barnabas_crds::config::dynamic::effective_value;
use k8s_openapi::api::core::v1::PodTemplateSpec;
use serde_json::json;

use super::*;
use crate::cluster::fixtures::{running, spec, three_node_cluster, with_bucket};
use crate::cluster::plan::config_files;
use crate::cluster::plan::roll::tests::healthy;
use crate::cluster::resources::pod::template;
use crate::cluster::spec::rollout::RolloutGate::{Canary, Closed, Open, Rollback};
use crate::cluster::state::config_ledger::RejectedConfigs;
use crate::cluster::target::Target;
use crate::cluster::target::defaults::MIN_ISR;

const MS: &str = "log.retention.ms";
const HOURS: &str = "log.retention.hours";
const WEEK: &str = "604800000";

#[derive(Clone)]
struct Model {
    target: Target,
    state: ClusterState,
    overrides: BTreeMap<i32, Configs>,
}

impl Model {
    fn new(config: &[(&str, &str)]) -> Self {
        let target = three_node_cluster();
        let mut observed = running(&target);
        observed.stateful_sets.clear();
        let state = ClusterState { observed, live: Some(healthy()), ..ClusterState::default() };
        let mut model = Self { target, state, overrides: BTreeMap::new() };
        model.set_by_hand(None, MIN_ISR, "2");
        model.edit(config);
        model.restart(&[0, 1, 2]);
        model
    }

    fn edit(&mut self, config: &[(&str, &str)]) {
        self.target.config = config.iter().map(|&(k, v)| (k.to_owned(), v.to_owned())).collect();
        config_files::pin(&mut self.target, &self.state.observed);
        self.state.observed.stateful_sets = running(&self.target).stateful_sets;
    }

    fn template(&self) -> PodTemplateSpec {
        template(&self.target, &self.target.pools[0])
    }

    fn restart(&mut self, ids: &[i32]) {
        for id in ids {
            let mut pod = json!(self.template());
            pod["status"] = json!({"phase": "Running", "podIP": "127.0.0.1"});
            let pod = serde_json::from_value(pod).unwrap();
            self.state.observed.pods.insert(self.target.pools[0].pod(*id), pod);
        }
    }

    fn layer(&mut self, target: ConfigTarget) -> &mut Configs {
        match target {
            Some(id) => self.overrides.entry(id).or_default(),
            None => &mut self.state.live.as_mut().unwrap().defaults,
        }
    }

    fn set_by_hand(&mut self, target: ConfigTarget, name: &str, value: &str) {
        self.layer(target).insert(name.to_owned(), value.to_owned());
    }

    fn values(&mut self, name: &str) -> [String; 3] {
        [0, 1, 2].map(|id| {
            let mut observed = self.state.observed.clone();
            observed.pods.retain(|pod, _| *pod == self.target.pools[0].pod(id));
            let mut configs = config_files::in_pods(&observed).remove(0);
            configs.extend(self.layer(None).clone());
            configs.extend(self.layer(Some(id)).clone());
            effective_value(name, &configs).unwrap()
        })
    }

    fn store(&mut self, ledger: &ConfigLedger) {
        for claim in self.state.observed.claims.values_mut() {
            claim.metadata.annotations = ledger.annotation().map(|it| [(LEDGER.into(), it)].into());
        }
    }

    fn proposal(&mut self, gate: RolloutGate) -> Proposal {
        self.target.gate = gate;
        propose(&self.target, &self.state, true)
    }

    /// Executes the proposed step, with an operator that is killed after this many `writes`.
    fn run(&mut self, gate: RolloutGate, writes: usize) -> Option<()> {
        let PlanStep::Kafka(AdminRequest::Configure(update)) = self.proposal(gate).steps.pop()?
        else {
            panic!("unexpected step")
        };
        let (mut ledger, mut writes) = (update.ledger, 0..writes);
        for (target, mut change) in update.changes {
            if let Some((id, _)) = update.canary.filter(|(id, _)| Some(*id) == target) {
                ledger.skip_manual(id, &mut change, self.layer(target));
            }
            ledger.begin(target, &change);
            writes.next()?;
            self.store(&ledger);
            writes.next()?;
            for (name, value) in &change {
                self.layer(target).remove(name);
                self.layer(target).extend(value.clone().map(|value| (name.clone(), value)));
            }
            ledger.commit(target, &change);
        }
        writes.next()?;
        self.store(&ledger);
        Some(())
    }

    /// Converges in one step and returns the retention of each broker.
    fn settle(&mut self, gate: RolloutGate) -> [String; 3] {
        self.run(gate, usize::MAX);
        assert_eq!(self.proposal(gate).steps, []);
        assert_eq!(self.pending(), [false; 3]);
        self.values(MS)
    }

    fn pending(&self) -> [bool; 3] {
        [0, 1, 2].map(|id| is_pending(&self.target, &self.state, id))
    }

    fn assert_nothing_left(&mut self) {
        assert_eq!(ConfigLedger::read(&self.state.observed), ConfigLedger::default());
        assert!(self.overrides.values().all(Configs::is_empty), "{:?}", self.overrides);
        assert_eq!(self.layer(None).keys().collect::<Vec<_>>(), [MIN_ISR]);
    }
}

#[test]
fn leaves_existing_cluster_unchanged() {
    let mut model = Model::new(&[(MS, "1")]);
    let unpinned = model.template();
    model.set_by_hand(None, MS, "7");
    model.edit(&[(MS, "1")]);
    assert_eq!(model.template(), unpinned);
    assert_eq!(model.proposal(Open), Proposal::housekeeping([]));
}

#[test]
fn updates_canary_first_without_restart() {
    let mut model = Model::new(&[(MS, "1")]);
    let before = model.template();
    model.edit(&[(MS, "2")]);
    assert_eq!(model.template(), before);
    assert_eq!(model.settle(Closed), ["1"; 3]);
    let proposal = model.proposal(Canary(1));
    assert_eq!(proposal.operation, Operation::Reconfigure);
    assert_eq!(proposal.actions[0].reason, "log.retention.ms changed");
    assert_eq!(model.pending(), [false, true, false]);
    assert_eq!(model.settle(Canary(1)), ["1", "2", "1"]);
    model.restart(&[0, 1]);
    assert_eq!(model.values(MS), ["1", "2", "1"]);
    assert_eq!(model.settle(Open), ["2"; 3]);
    model.layer(None).remove(MS);
    assert_eq!(model.settle(Open), ["2"; 3], "drift is reverted");
    model.edit(&[(MS, "1")]);
    assert_eq!(model.settle(Canary(0)), ["1", "2", "2"]);
    assert_eq!(model.settle(Open), ["1"; 3]);
    model.assert_nothing_left();
}

#[test]
fn sets_retention_of_backups_until_all_files_have_it() {
    const WEEKLY: &str = "barnabas.backup.weekly.generations";
    let mut model = Model::new(&[]);
    let configs = Configs::from([(WEEKLY.to_owned(), "52".to_owned())]);
    model.target.backup_retention = Some(configs);
    model.settle(Open);
    assert_eq!(model.values(WEEKLY), ["52"; 3]);
    let mut bucket = spec(with_bucket).settings.bucket.unwrap();
    bucket.storage.backup.as_mut().unwrap().weekly_generations = Some(52);
    model.target.bucket = Some(bucket);
    model.edit(&[]);
    for id in 0..3 {
        model.restart(&[id]);
        model.settle(Open);
        assert_eq!(model.values(WEEKLY), ["52"; 3]);
    }
    model.assert_nothing_left();
}

#[test]
fn sets_durability_default_after_upgrade_and_never_in_file() {
    const ACKS: &str = "barnabas.log.durable.acks";
    let accept = |model: &mut Model, accepts| {
        model.state.live.as_mut().unwrap().accepts_durability_default = accepts;
    };
    let mut model = Model::new(&[(ACKS, "false")]);
    assert_eq!(model.template(), Model::new(&[]).template());
    model.edit(&[(ACKS, "false"), (MS, "2")]);
    assert_eq!(model.settle(Open), ["2"; 3], "other configs do not wait");
    assert_eq!(model.values(ACKS), ["true"; 3]);
    accept(&mut model, true);
    model.settle(Open);
    assert_eq!(model.values(ACKS), ["false"; 3]);
    // The image is rolled back.
    accept(&mut model, false);
    assert_eq!(model.proposal(Open).steps, []);
    model.edit(&[]);
    model.settle(Open);
    model.assert_nothing_left();
}

#[test]
fn overrides_removed_config_until_no_file_has_it() {
    let mut model = Model::new(&[(MS, "1")]);
    model.edit(&[]);
    assert_eq!(model.settle(Canary(0)), [WEEK, "1", "1"]);
    assert_eq!(model.settle(Open), [WEEK; 3]);
    model.edit(&[(HOURS, "1")]);
    model.restart(&[0, 1]);
    assert_eq!(model.settle(Open), ["3600000"; 3]);
    model.restart(&[2]);
    assert_eq!(model.proposal(Open).operation, Operation::Housekeeping);
    assert_eq!(model.settle(Open), ["3600000"; 3]);
    model.assert_nothing_left();
}

#[test]
fn never_exposes_shorter_retention_of_old_files() {
    let mut model = Model::new(&[(HOURS, "1")]);
    model.edit(&[(HOURS, "1"), (MS, "-1")]);
    model.settle(Open);
    model.edit(&[(HOURS, "168")]);
    assert_eq!(model.settle(Open), [WEEK; 3]);
}

#[test]
fn changes_cleanup_policy_and_retention_together() {
    let policy = "log.cleanup.policy";
    let mut model = Model::new(&[]);
    model.edit(&[(policy, "compact")]);
    model.settle(Open);
    model.edit(&[(policy, "delete"), (HOURS, "-1")]);
    assert_eq!(model.settle(Canary(0)), ["-1", WEEK, WEEK]);
    assert_eq!(model.values(policy), ["delete", "compact", "compact"]);
    assert_eq!(model.settle(Open), ["-1"; 3]);
}

#[test]
fn is_not_held_during_revocation() {
    let mut model = Model::new(&[]);
    model.edit(&[(MS, "2")]);
    model.settle(Open);
    model.target.listeners.clear();
    model.edit(&[(MS, "3")]);
    let proposal = model.proposal(Canary(0));
    assert_eq!((proposal.operation, proposal.steps.len()), (Operation::Housekeeping, 1));
}

#[test]
fn mixed_edit_arrives_with_restart() {
    let mut model = Model::new(&[(MS, "1")]);
    model.edit(&[(MS, "2"), ("num.partitions", "2")]);
    model.restart(&[0]);
    assert_eq!(model.settle(Canary(0)), ["2", "1", "1"]);
    model.assert_nothing_left();
}

#[test]
fn rollback_of_mixed_edit_restores_template() {
    let mut model = Model::new(&[(MS, "1")]);
    model.edit(&[(MS, "2")]);
    model.settle(Open);
    let good = model.template();
    model.edit(&[(MS, "3"), ("num.partitions", "2")]);
    model.restart(&[0]);
    assert_eq!(model.settle(Canary(0)), ["3", "2", "2"]);
    model.edit(&[(MS, "2")]);
    assert_eq!(model.template(), good);
    assert_eq!(model.settle(Rollback), ["2"; 3]);
}

#[test]
fn refreshes_file_for_new_image_or_crash_loop() {
    let model = Model::new(&[(MS, "1")]);
    let (mut upgraded, mut crashing) = (model.clone(), model);
    upgraded.target.image.push('2');
    for pod in crashing.state.observed.pods.values_mut() {
        let state = json!({"waiting": {"reason": "CrashLoopBackOff"}});
        let status = json!({"containerStatuses": [{"name": "broker", "state": state}]});
        pod.status = serde_json::from_value(status).unwrap();
    }
    for mut model in [upgraded, crashing] {
        model.edit(&[(MS, "2")]);
        model.restart(&[0]);
        assert_eq!(model.values(MS), ["2", "1", "1"]);
    }
}

#[test]
fn survives_kill_at_every_write() {
    for (first, second) in (0..4).flat_map(|first| (0..6).map(move |second| (first, second))) {
        let mut model = Model::new(&[]);
        model.edit(&[(MS, "2")]);
        model.run(Canary(1), first);
        model.run(Open, second);
        assert_eq!(model.clone().settle(Open), ["2"; 3]);
        model.edit(&[]);
        assert_eq!(model.settle(Rollback), [WEEK; 3]);
        model.assert_nothing_left();
    }
}

#[test]
fn deletes_override_of_unreachable_canary_once_registered() {
    let mut model = Model::new(&[]);
    model.edit(&[(MS, "2")]);
    model.settle(Canary(1));
    model.edit(&[]);
    model.state.observed.pods.get_mut("events-brokers-1").unwrap().status = None;
    let mut broker = model.state.live.as_mut().unwrap().brokers.remove(&1).unwrap();
    assert_eq!(model.proposal(Rollback).steps, []);
    broker.fenced = true;
    model.state.live.as_mut().unwrap().brokers.insert(1, broker);
    assert_eq!(model.settle(Rollback), [WEEK; 3]);
    model.assert_nothing_left();
}

#[test]
fn copies_ledger_to_new_controller_pool() {
    let mut model = Model::new(&[]);
    model.edit(&[(MS, "2")]);
    model.settle(Open);
    let mut pool = model.target.pools[0].clone();
    pool.first_node_id = 10;
    let mut claim = PersistentVolumeClaim::default();
    claim.metadata.name = Some(pool.claim(10));
    model.state.observed.claims.insert(pool.claim(10), claim);
    model.target.pools.push(pool);
    assert_eq!(ledger_claims(&model.target, &model.state.observed).len(), 2);
    let proposal = model.proposal(Open);
    assert_eq!((proposal.operation, proposal.steps.len()), (Operation::Housekeeping, 1));
}

#[test]
fn keeps_configs_set_by_hand() {
    let mut model = Model::new(&[(MS, "1")]);
    model.set_by_hand(Some(1), MS, "7");
    model.set_by_hand(None, "max.connections", "9");
    model.edit(&[]);
    assert_eq!(model.settle(Canary(1)), ["1", "7", "1"]);
    assert_eq!(model.settle(Open), [WEEK, "7", WEEK]);
    model.set_by_hand(None, MS, "8");
    assert_eq!(model.settle(Open), ["8", "7", "8"]);
    model.edit(&[("num.partitions", "2")]);
    model.restart(&[0, 1, 2]);
    assert_eq!(model.settle(Open), ["8", "7", "8"]);
    model.edit(&[("num.partitions", "2"), (MS, "3")]);
    assert_eq!(model.settle(Open), ["3", "7", "3"], "an edit replaces the cluster-wide value");
    assert_eq!(model.values("max.connections"), ["9"; 3]);
}

#[test]
fn sets_cluster_only_config_after_canary() {
    let name = "unclean.leader.election.enable";
    let mut model = Model::new(&[]);
    model.edit(&[(name, "true")]);
    model.settle(Canary(0));
    model.assert_nothing_left();
    model.settle(Open);
    assert_eq!(model.values(name), ["true"; 3]);
}

#[test]
fn retries_rejected_change_only_after_edit() {
    let mut model = Model::new(&[]);
    model.edit(&[(MS, "2")]);
    let rejected = RejectedConfigs { settings: settings(&model.target), message: "why".into() };
    model.store(&ConfigLedger { rejected: Some(rejected), ..ConfigLedger::default() });
    assert!(rejection(&model.target, &model.state).unwrap().ends_with(": why"));
    assert_eq!(model.proposal(Canary(0)), Proposal::housekeeping([]));
    model.edit(&[(MS, "3")]);
    assert_eq!(model.settle(Open), ["3"; 3]);
    assert_eq!(ConfigLedger::read(&model.state.observed).rejected, None);
    model.edit(&[(MS, "4"), ("group.share.assignment.interval.ms", "9999999")]);
    assert!(rejection(&model.target, &model.state).unwrap().contains("must be between"));
    assert_eq!(model.proposal(Open).steps, []);
}
