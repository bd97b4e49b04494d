use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::*;
use crate::cluster::fixtures::{dedicated_controller_cluster, pod, running, three_node_cluster};
use crate::cluster::plan::rebuild_step::RebuildStep;
use crate::cluster::plan::resize;
use crate::cluster::plan::roll::tests::healthy;
use crate::cluster::state::healing::NODE_LOST_AT;
use crate::cluster::state::live::KafkaState;
use crate::cluster::target::Target;
use crate::usage::{BrokerUsage, ReplicaDamage, ReplicaSize, TopicUsage, Volume};

const GIB: u64 = 1 << 30;
const CLAIM: &str = "data-events-brokers-0";

fn from<T: DeserializeOwned>(value: Value) -> T {
    serde_json::from_value(value).unwrap()
}

struct World {
    target: Target,
    state: ClusterState,
}

impl World {
    fn new(mut target: Target) -> Self {
        target.self_healing.rebuild_lost_brokers = true;
        target.pools[0].auto_expand = from(json!({"maxSize": "40Gi"}));
        let (mut observed, live) = (running(&target), Some(healthy()));
        observed.at += SignedDuration::from_secs(60);
        Self { target, state: ClusterState { observed, live, ..ClusterState::default() } }
    }

    /// Broker 0 with these sizes in GiB.
    fn with_volume((request, capacity): (u64, u64), (used, total): (u64, u64), logs: u64) -> Self {
        let mut world = Self::new(three_node_cluster());
        let claim = json!({
            "spec": {"resources": {"requests": {"storage": format!("{request}Gi")}}},
            "status": {"capacity": {"storage": format!("{capacity}Gi")}},
        });
        world.state.observed.claims.insert(CLAIM.into(), from(claim));
        let volume = Some(Volume { total: total * GIB, usable: (total - used) * GIB });
        let usage = BrokerUsage { volume, log_bytes: logs * GIB, ..BrokerUsage::default() };
        Arc::make_mut(&mut world.state.usage).brokers.insert(0, usage);
        world
    }

    /// Three nodes, of which `ids` lost their Node a minute ago.
    fn with_lost(ids: &[i32]) -> Self {
        let mut world = Self::new(three_node_cluster());
        let (pool, start) = (world.target.pools[0].clone(), Timestamp::UNIX_EPOCH.to_string());
        let reported = (0..3).map(|id| (id, BrokerUsage::default()));
        Arc::make_mut(&mut world.state.usage).brokers.extend(reported);
        for &id in ids {
            let claim = json!({"metadata": {"annotations": {NODE_LOST_AT: start}}});
            world.state.observed.claims.insert(pool.claim(id), from(claim));
            let condition = json!({
                "type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "",
            });
            let pending = json!({
                "metadata": {"creationTimestamp": start},
                "status": {"conditions": [condition]},
            });
            world.state.observed.pods.insert(pool.pod(id), from(pending));
            world.state.healing.lost.insert(id, "worker".into());
            let live = world.live();
            live.brokers.get_mut(&id).unwrap().fenced = true;
            live.quorum.voters.insert(id, false);
            for partition in &mut live.partitions {
                partition.isr.retain(|it| *it != id);
                partition.leader = partition.isr.first().copied();
            }
        }
        world
    }

    fn live(&mut self) -> &mut KafkaState {
        self.state.live.as_mut().unwrap()
    }

    /// Summarizes all proposed steps.
    fn steps(&self) -> String {
        let steps = propose(&self.target, &self.state).into_iter().flat_map(|it| it.steps);
        let summaries = steps.map(|step| match step {
            PlanStep::Kubernetes(KubeAction::ResizeClaim { size, .. }) => size.0,
            PlanStep::Kubernetes(KubeAction::Rebuild(step)) => match step {
                RebuildStep::Mark { since, .. } => since.map_or("unmark", |_| "mark").into(),
                RebuildStep::ReplaceVolume { claim, .. } => claim,
                RebuildStep::RecreatePod { pod } => pod,
            },
            other => panic!("{other:?}"),
        });
        summaries.collect()
    }

    #[track_caller]
    fn assert_waits(&self, why: &str) {
        let notes = status_notes(&self.target, &self.state).concat();
        assert!(self.steps().is_empty() && notes.contains(why), "{why}: {} {notes}", self.steps());
    }
}

#[test]
fn demotes_only_brokers_on_cordoned_nodes() {
    let World { target, mut state } = World::new(dedicated_controller_cluster());
    for (name, pod) in &mut state.observed.pods {
        pod.spec.as_mut().unwrap().node_name = name.chars().last().map(String::from);
    }
    assert!(demoted(&target, &state).is_empty());
    state.healing.cordoned.insert("1".into());
    assert_eq!(demoted(&target, &state), [11].into());
}

#[test]
fn expands_a_filling_volume_up_to_the_limit() {
    for (claim, file_system, logs, expected, case) in [
        ((10, 10), (7, 10), 7, "", "below the threshold"),
        ((10, 10), (8, 10), 1, "15Gi", "other files count"),
        ((1, 10), (8, 10), 8, "15Gi", "the provisioner rounded up"),
        ((15, 10), (9, 10), 9, "", "an expansion is pending"),
        ((15, 15), (9, 10), 9, "", "the sample predates the expansion"),
        ((30, 30), (29, 30), 29, "40Gi", "capped"),
        ((10, 10), (99, 100), 1, "", "a large host is full"),
        ((30, 30), (9, 10), 1, "", "a small host is full"),
        ((10, 10), (9, 100), 9, "15Gi", "logs fill a host path volume"),
        ((10, 10), (0, 0), 0, "", "the file system has no size"),
    ] {
        assert_eq!(World::with_volume(claim, file_system, logs).steps(), expected, "{case}");
    }
    World::with_volume((40, 40), (39, 40), 39).assert_waits("raise storage.autoExpand.maxSize");
}

#[test]
fn expansion_is_opt_in_and_coexists_with_the_spec_size() {
    for claim in [(15, 10), (15, 15)] {
        let World { target, state } = World::with_volume(claim, (9, 10), 9);
        assert_eq!(resize::steps(&target.pools[0], &state.observed), []);
        assert_eq!(resize::size_error(&target, &state.observed), None);
    }
    let [mut resized, mut disabled] = [(); 2].map(|()| World::with_volume((10, 10), (9, 10), 9));
    resized.target.pools[0].volume_size.0 = "20Gi".into();
    disabled.target.pools[0].auto_expand = None;
    assert_eq!([resized.steps(), disabled.steps()], ["", ""]);
}

#[test]
fn expands_ahead_of_replication() {
    let mut world = World::with_volume((10, 10), (0, 10), 0);
    let replicas = vec![ReplicaSize { partition: 0, broker: 1, bytes: 16 * GIB }];
    let usage = Arc::make_mut(&mut world.state.usage);
    usage.topics.insert("t".into(), TopicUsage { replicas, ..TopicUsage::default() });
    world.live().partitions[0].isr = vec![1, 2];
    assert_eq!(world.steps(), "23Gi");
}

#[test]
fn rebuilds_only_when_safe() {
    assert_eq!(World::with_lost(&[0]).steps(), CLAIM);
    let waits = |why: &str, edit: fn(&mut World)| {
        let mut world = World::with_lost(&[0]);
        edit(&mut world);
        world.assert_waits(why);
    };
    waits("", |it| it.target.self_healing.rebuild_lost_brokers = false);
    waits("do not respond", |it| it.state.live = None);
    waits("majority", |it| it.live().quorum.leader = None);
    waits("majority", |it| it.live().quorum.voters.extend([(2, false)]));
    waits("still running", |it| it.live().quorum.voters.extend([(0, true)]));
    waits("still running", |it| it.live().brokers.get_mut(&0).unwrap().fenced = false);
    waits("t-1 has no other", |it| it.live().partitions[1].isr = vec![0]);
    waits("t-1 has no other", |it| it.live().partitions[1].leader = None);
    waits("node 2 must be ready", |it| it.live().partitions[1].isr = vec![1]);
    waits("register again", |it| it.state.observed.at -= SignedDuration::from_secs(1));
}

#[test]
fn rebuild_waits_for_damage_on_other_brokers() {
    let damaged_on = |broker| {
        let mut world = World::with_lost(&[0]);
        let damage = ReplicaDamage { is_damaged: true, ..ReplicaDamage::default() };
        Arc::make_mut(&mut world.state.usage).damage.insert("t", 1, broker, damage);
        world
    };
    damaged_on(2).assert_waits("t-1 on broker 2 is damaged");
    let mut world = damaged_on(0);
    assert_eq!(world.steps(), CLAIM);
    Arc::make_mut(&mut world.state.usage).brokers.remove(&1);
    world.assert_waits("broker 1 has not reported");
}

#[test]
fn rebuilds_one_node_at_a_time() {
    let mut world = World::with_lost(&[0, 2]);
    world.assert_waits("majority");
    world.live().quorum.voters = [(1, true)].into();
    assert_eq!(world.steps(), CLAIM);
    world.state.healing.lost.remove(&0);
    world.state.observed.claims.get_mut(CLAIM).unwrap().annotations_mut().clear();
    world.assert_waits("node 0 must be ready");
    world.state.observed.pods.insert("events-brokers-0".into(), pod("events-brokers-0", "one"));
    world.live().brokers.get_mut(&0).unwrap().fenced = false;
    world.assert_waits("node 0 must be ready");
    world.live().partitions.iter_mut().for_each(|partition| partition.isr.push(0));
    assert_eq!(world.steps(), "data-events-brokers-2");
}

#[test]
fn rebuild_is_in_progress_while_the_new_volume_fills() {
    let in_progress = |edit: fn(&mut World)| {
        let mut world = World::new(three_node_cluster());
        let now = world.state.observed.at;
        for (name, at) in [(CLAIM, now), ("data-events-brokers-2", Timestamp::UNIX_EPOCH)] {
            let claim = json!({"metadata": {"creationTimestamp": at.to_string()}});
            world.state.observed.claims.insert(name.into(), from(claim));
        }
        world.live().partitions[0].isr = vec![1, 2];
        edit(&mut world);
        rebuild::propose(&world.target, &world.state).in_progress
    };
    assert!(in_progress(|_| {}));
    assert!(!in_progress(|it| it.live().partitions[0].isr = vec![0, 1]), "an old volume lags");
    assert!(!in_progress(|it| it.state.observed.at += SignedDuration::from_mins(15)));
    assert!(!in_progress(|it| it.target.self_healing.rebuild_lost_brokers = false));
}

#[test]
fn grace_period_restarts_unless_the_node_stays_deleted() {
    let mut world = World::with_lost(&[0]);
    let lost = std::mem::take(&mut world.state.healing.lost);
    assert_eq!(world.steps(), "unmark");
    world.state.observed.claims.get_mut(CLAIM).unwrap().annotations_mut().clear();
    world.state.healing.lost = lost;
    assert_eq!(world.steps(), "mark");
}

#[test]
fn resumes_after_a_crash_between_the_deletions() {
    let mut world = World::with_lost(&[0]);
    world.state.healing.lost.clear();
    world.state.observed.claims.clear();
    assert_eq!(world.steps(), "events-brokers-0");
    world.state.observed.terminating.insert(CLAIM.into());
    assert_eq!(world.steps(), "");
}
