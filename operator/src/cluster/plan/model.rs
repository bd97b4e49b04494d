//! Runs the planning and status stages against a simulated Kubernetes and Kafka, with node
//! crashes and operator kills. [`world`] asserts the safety of every request.

mod operator;
mod world;

use std::collections::BTreeSet;
use std::ops::Range;

use barnabas_crds::cluster::ActionType;
use barnabas_crds::preview::predict;

use self::operator::Model;

const ROLL: &str = "config: {num.partitions: 2}";

fn pool(replicas: u64) -> String {
    format!("nodePools: [{{name: a, replicas: {replicas}}}]")
}

/// Applies `edit` once for every write of the operator, and kills it before that write.
fn kill_at_every_write(start: &str, edit: &str, restarts: &[i32]) {
    let mut model = Model::new(0, &format!("{start}, maintenance: {{approval: Manual}}"));
    model.edit(edit);
    let mut kills = 0;
    while !model.is_settled() {
        let before = model.clone();
        model.step(None);
        for write in 0..model.writes - before.writes {
            let mut killed = before.clone();
            killed.step(Some(write));
            killed.settle();
            assert_eq!(killed.world.restarts(), restarts, "kill {kills}");
            assert_eq!(killed.approvals.len(), 1, "kill {kills}: {:?}", killed.approvals);
            kills += 1;
        }
    }
    assert!(kills > 5, "only {kills} writes");
}

#[test]
fn resumes_roll_after_kill() {
    kill_at_every_write(&pool(3), ROLL, &[0, 1, 2]);
}

#[test]
fn resumes_rebalance_after_kill() {
    kill_at_every_write(&format!("{}, balancing: {{mode: Auto}}", pool(3)), &pool(4), &[]);
}

#[test]
fn resumes_scale_in_after_kill() {
    kill_at_every_write(&pool(5), &pool(3), &[]);
}

#[test]
fn overlapping_edits_are_safe_and_complete() {
    overlap_edits(0..4);
}

#[test]
#[ignore = "slow"]
fn overlapping_edits_are_safe_and_complete_for_more_seeds() {
    overlap_edits(4..24);
}

fn overlap_edits(seeds: Range<u64>) {
    for seed in seeds {
        println!("seed {seed}");
        let mut model =
            Model::new(seed, &format!("{}, balancing: {{mode: Auto}}", pool(3 + seed % 4)));
        let mut rolls = 0;
        for _ in 0..4 {
            let edit = match model.world.random(4) {
                0 => {
                    rolls += 1;
                    format!("image: 'broker:1.0.{rolls}'")
                }
                1 => "nodePools: [{name: b, replicas: 3, firstNodeId: 99}]".to_owned(),
                _ => pool(3 + model.world.random(4)),
            };
            model.edit(&edit);
            for _ in 0..model.world.random(30) {
                model.world.inject_faults();
                let kill_at = model.world.random(16);
                model.step(Some(kill_at));
            }
        }
        model.settle();
        // A controller that loses its vote but stays restarts once, to turn off auto-join.
        let restarts = model.world.restarts();
        assert!(restarts.chunk_by(i32::eq).all(|it| it.len() <= rolls + 1), "{restarts:?}");
    }
}

#[test]
fn held_plan_disrupts_nothing() {
    for hold in ["paused: true", "windows: [{start: '22:00', end: '23:00'}]"] {
        let mut model = Model::new(0, &pool(5));
        let before = model.world.kafka.clone();
        model.edit(&format!("{}, {ROLL}, maintenance: {{{hold}}}", pool(3)));
        (0..20).for_each(|_| model.step(None));
        let after = &model.world.kafka;
        assert_eq!((&after.partitions, &after.quorum), (&before.partitions, &before.quorum));
        assert!(model.world.restarts().is_empty());
        let writes = model.writes;
        model.step(None);
        assert_eq!(model.writes, writes, "a held cluster causes writes");
        model.edit("maintenance: {}");
        model.settle();
    }
}

#[test]
fn preview_matches_operator() {
    let pools = |a: &str, b: &str| {
        format!("nodePools: [{{name: a, {a}}}, {{name: b, roles: [broker], firstNodeId: 9, {b}}}]")
    };
    let brokers = |fields: &str| pools("replicas: 3", fields);
    let start = Model::new(0, &brokers(""));
    for edit in [
        ROLL,
        "image: 'broker:1.0.0'",
        "imagePullPolicy: IfNotPresent",
        "imagePullPolicy: Always",
        "imagePullSecrets: [{name: registry}]",
        "config: {log.retention.ms: 1000}",
        "config: {log.retention.ms: 1000, num.partitions: 2}",
        "config: {default.replication.factor: 3}",
        "rack: {topologyKey: example.com/rack}",
        "listeners: [{name: clients, port: 9094}]",
        "listeners: [{name: clients, port: 9092, tls: false, type: internal}]",
        "schemaRegistry: {}",
        "tieredStorage: {url: 's3://b/p', credentialsSecretName: store}",
        "restProxy: {listener: clients}",
        "rollout: {soakSeconds: 5}",
        &brokers("resources: {requests: {cpu: 100m, memory: 128Mi}}"),
        &brokers("resources: {limits: {memory: 1Gi}}"),
        &brokers("template: {priorityClassName: high}"),
        &format!(
            "{}, config: {{log.retention.ms: 1000}}",
            brokers("template: {nodeSelector: {a: b}}")
        ),
        &brokers("replicas: 2"),
        &format!("{}, balancing: {{mode: Auto}}", brokers("replicas: 3")),
        &pools("replicas: 4", ""),
        &pools("replicas: 5", ""),
        &pool(3),
        &format!("{}, {ROLL}", pool(3)),
        &format!("{}, {ROLL}", brokers("replicas: 0")),
    ] {
        println!("{edit}");
        let mut model = start.clone();
        model.edit(edit);
        let predicted = predict(Some(&start.resource), &model.resource);
        model.settle();
        let nodes = |type_: ActionType| -> Vec<i32> {
            predicted
                .iter()
                .filter(|it| it.type_ == type_)
                .flat_map(|it| it.nodes.clone())
                .collect()
        };
        let (before, after) = (start.world.node_ids(), model.world.node_ids());
        assert_eq!(nodes(ActionType::Restart), model.world.restarts());
        assert_eq!(nodes(ActionType::AddNodes), Vec::from_iter(&after - &before));
        assert_eq!(nodes(ActionType::RemoveNodes), Vec::from_iter(&before - &after));
        let types = predicted.iter().map(|it| it.type_).filter(|it| *it != ActionType::AddNodes);
        assert_eq!(types.collect::<BTreeSet<_>>(), model.planned);
    }
}
