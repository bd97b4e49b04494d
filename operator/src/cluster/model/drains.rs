//! An administrator who drains every Kubernetes node, while sidecars fail and nodes restart.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::api::{CLUSTERS, name, ordinal};
use super::eviction::{BUDGETS, evict};
use super::kafka::ZONES;
use super::network::Interruption;
use super::operator::Model;
use super::user::NODE_PORT;
use super::world::World;
use crate::cluster::resources::RESTART;

/// The number of steps after which a drain must have ended.
const STEPS_MAX: usize = 200;
const ROLL: &str = "config: {num.partitions: 2}";

fn combined(nodes: usize) -> String {
    format!("nodePools: [{{name: a, replicas: {nodes}}}]")
}

fn dedicated(brokers: usize, controllers: usize) -> String {
    format!(
        "nodePools: [{{name: a, roles: [broker], replicas: {brokers}}}, \
         {{name: control, roles: [controller], firstNodeId: 51, replicas: {controllers}}}]"
    )
}

fn run(seed: u64) {
    println!("seed {seed} with drains");
    let mut world = World::new(seed);
    let pools = match world.random(8) {
        0 => combined(3),
        1 => combined(6),
        2 => dedicated(3, 1),
        3 => dedicated(4, 3),
        4 => dedicated(6, 3),
        _ => dedicated(3, 3),
    };
    (world.has_spare_hosts, world.hides_cordons) = (world.random(3) == 0, world.random(4) == 0);
    let (cache, unit) = (30 * world.random(2), ["Node", "Rack"][world.random(2)]);
    let rollout = format!("rollout: {{clientDnsCacheSeconds: {cache}, restartBy: {unit}}}");
    let listeners = ["", NODE_PORT][world.random(2)];
    let cordons_all = !world.has_spare_hosts && world.random(4) == 0;
    let mut model = Model::start(world, &format!("{pools}, {rollout}, {listeners}"));
    ZONES.iter().for_each(|host| cordon(&model, host, cordons_all));
    for host in ZONES {
        disturb(&mut model.world(), cordons_all);
        let pause = [0, 0, 10][model.world().random(3)];
        (0..pause).for_each(|_| model.step(None));
        drain(&mut model, host);
        cordon(&model, host, false);
    }
    model.world().fail_sidecars(BTreeSet::new());
    model.settle();
}

/// Breaks or repairs sidecars, or requests restarts.
fn disturb(world: &mut World, cordons_all: bool) {
    let (pods, one) = (world.api.names("pods"), world.pick("pods").unwrap());
    match world.random(6) {
        0 => world.fail_sidecars(BTreeSet::new()),
        1 => world.fail_sidecars([ordinal(&one)].into()),
        2 => world.fail_sidecars(pods.iter().map(|it| ordinal(it)).collect()),
        // A restarted pod could not return to another cordoned node.
        3 if !cordons_all => {
            let patch = json!({"metadata": {"annotations": {RESTART: "true"}}});
            pods.iter().for_each(|pod| world.api.patch("pods", pod, &patch));
        }
        _ => {}
    }
}

fn cordon(model: &Model, host: &str, is_cordoned: bool) {
    model.world().api.patch("nodes", host, &json!({"spec": {"unschedulable": is_cordoned}}));
}

fn pods_on(world: &World, host: &str) -> Vec<String> {
    let pods = world.api.list("pods").filter(|it| it["spec"]["nodeName"] == host);
    pods.map(|it| name(it).to_owned()).collect()
}

fn budget(model: &Model) -> Value {
    model.world().api.get(BUDGETS, "events").unwrap()["spec"].clone()
}

/// Retries the evictions from the host that is being drained, in any order.
fn request_evictions(world: &mut World) {
    let mut pods = pods_on(world, world.draining);
    let first = world.random(pods.len());
    pods.rotate_left(first);
    for pod in pods {
        evict(world, &pod);
    }
}

/// Runs until the host is empty. Without a safe order, runs until the status says so.
fn drain(model: &mut Model, host: &'static str) {
    println!("draining {host}");
    cordon(model, host, true);
    model.world().draining = host;
    let mut undisturbed_steps = 0;
    for _ in 0..STEPS_MAX {
        let message = model.condition("Ready")["message"].to_string();
        let is_open = budget(model)["maxUnavailable"] == 1;
        let mut world = model.world();
        let pods = pods_on(&world, host);
        let is_reported = message.contains("uncordon or add")
            && message
                .split("cannot evict")
                .nth(1)
                .is_some_and(|it| pods.iter().any(|pod| it.contains(pod)));
        if pods.is_empty() || is_reported && !has_safe_order(&world, host) {
            return;
        }
        // Only the operator can tell that a ready broker lags. Its first step may end early, after
        // it has given the new pod a rack.
        let lags = |id: &i32| world.kafka.is_lagging(*id);
        let may_evict = undisturbed_steps >= 2 || !is_open || !world.kafka.running.iter().any(lags);
        let (choice, write) = (world.random(8), world.random(3));
        undisturbed_steps = if choice < 4 { 0 } else { undisturbed_steps + 1 };
        if may_evict && choice > 1 {
            request_evictions(&mut world);
        }
        if choice == 2 {
            world.tick();
            continue;
        }
        drop(world);
        model.step(match choice {
            0 | 1 if may_evict => Some((write, Interruption::Change(request_evictions))),
            3 => Some((write, Interruption::Kill)),
            _ => None,
        });
    }
    panic!("rule 5: the drain of {host} ends or is explained, but: {}", model.resource()["status"]);
}

/// Whether the host's pods can start elsewhere, or can all be down together.
fn has_safe_order(world: &World, host: &str) -> bool {
    let kafka = &world.kafka;
    let is_on_host = |id: &&i32| kafka.zone(**id) == host;
    world.has_spare_hosts
        || kafka.voters.iter().filter(is_on_host).count() * 2 < kafka.voters.len()
            && kafka.partitions.iter().all(|it| it.replicas.iter().filter(is_on_host).count() < 2)
}

#[test]
fn drains_end_and_keep_cluster_available() {
    (0..3).for_each(run);
}

#[test]
#[ignore = "slow"]
fn drains_end_for_more_seeds() {
    super::tests::seeds().for_each(run);
}

#[test]
fn drains_host_of_pinned_broker_and_controller() {
    let start = Model::start(World::new(0), &format!("{}, {NODE_PORT}", dedicated(3, 3)));
    for (fields, failing) in [("", vec![]), ("suspend: true", vec![0, 1, 2, 51, 52, 53])] {
        let mut model = start.fork();
        model.edit(fields);
        model.world().fail_sidecars(failing.into_iter().collect());
        drain(&mut model, "1");
        assert_eq!(model.world().kafka.running, [0, 2, 51, 53].into());
    }
}

#[test]
fn does_not_blame_edit_for_pod_that_awaits_uncordon() {
    let mut model = Model::start(World::new(0), &combined(3));
    cordon(&model, "0", true);
    assert!(evict(&mut model.world(), "events-a-0"));
    model.edit(ROLL);
    // Longer than the progress deadline.
    (0..70).for_each(|_| model.step(None));
    cordon(&model, "0", false);
    model.settle();
    assert_eq!(model.resource()["status"]["rollout"]["phase"], "Succeeded");
}

#[test]
fn rolls_back_edit_that_fits_no_kubernetes_node() {
    let mut model = Model::start(World::new(0), &combined(3));
    model.edit("nodePools: [{name: a, replicas: 3, template: {nodeSelector: {pool: typo}}}]");
    model.until("a rollback", |it| it.resource()["status"]["rollout"]["phase"] == "RolledBack");
    model.until("all nodes run", |it| it.world().kafka.running.len() == 3);
}

#[test]
fn names_pods_and_way_out_of_impossible_drain() {
    let mut model = Model::start(World::new(0), &dedicated(3, 1));
    cordon(&model, "0", true);
    assert!(evict(&mut model.world(), "events-a-0"));
    (0..4).for_each(|_| model.step(None));
    assert!(!evict(&mut model.world(), "events-control-51"));
    let message = model.condition("Ready")["message"].to_string();
    let expected = "a drain cannot evict events-control-51 before the return of events-a-0: the \
        controller quorum would lose its majority; uncordon or add a Kubernetes node";
    assert!(message.contains(expected), "{message}");
}

#[test]
fn only_restart_that_runs_closes_budget() {
    let mut model = Model::start(World::new(0), &combined(3));
    let mut stalled = model.fork();
    model.edit("maintenance: {paused: true}");
    let patch = json!({"metadata": {"annotations": {RESTART: "true"}}});
    model.world().api.patch("pods", "events-a-0", &patch);
    model.until_reason("Reconciling", "Paused");
    assert_eq!(budget(&model)["maxUnavailable"], 1);

    stalled.world().rejected_kind = Some("services");
    stalled.edit("listeners: [{name: clients, port: 9094}]");
    stalled.until("the rejection is reported", |it| it.condition("Stalled").is_object());
    (0..8).for_each(|_| stalled.step(None));
    assert_eq!(budget(&stalled)["maxUnavailable"], 1);

    model.edit("maintenance: {}");
    let mut denied = model.fork();
    denied.world().rejected_kind = Some("pods");
    denied.until("the rejection is reported", |it| it.condition("Stalled").is_object());
    for _ in 0..8 {
        denied.step(None);
        assert_eq!(budget(&denied)["maxUnavailable"], 1);
    }

    for write in 0..3 {
        let mut model = model.fork();
        model.world().draining = "1";
        model.step(Some((write, Interruption::Change(request_evictions))));
        assert_eq!(budget(&model)["maxUnavailable"], 0);
        model.settle();
    }
}

#[test]
fn failing_kafka_request_does_not_keep_budget_closed() {
    let mut model = Model::start(World::new(0), &combined(4));
    model.world().kafka.drops_writes = true;
    model.edit(&format!("{}, {ROLL}", combined(3)));
    (0..8).for_each(|_| model.step(None));
    let message = model.condition("Reconciling")["message"].to_string();
    assert!(message.contains("cannot ") && model.world().restarted.is_empty(), "{message}");
    assert_eq!(budget(&model)["maxUnavailable"], 1);
}

#[test]
fn failing_voter_change_blocks_no_eviction_of_broker() {
    let mut model = Model::start(World::new(0), &dedicated(3, 3));
    model.world().kafka.drops_writes = true;
    model.edit(&dedicated(3, 5));
    (0..15).for_each(|_| model.step(None));
    let message = model.condition("Reconciling")["message"].to_string();
    assert!(message.contains("cannot add"), "{message}");
    cordon(&model, "2", true);
    (0..4).for_each(|_| model.step(None));
    assert!(evict(&mut model.world(), "events-a-2"));
}

#[test]
fn evacuates_leaders_while_clients_cache_another_address() {
    let fields = format!("{}, rollout: {{clientDnsCacheSeconds: 300}}", combined(3));
    let mut model = Model::start(World::new(0), &fields);
    let leaders = |model: &Model| -> BTreeSet<i32> {
        let world = model.world();
        let replicated = world.kafka.partitions.iter().filter(|it| it.replicas.len() > 1);
        replicated.filter_map(|it| it.leader).collect()
    };
    model.world().api.delete("pods", "events-a-0");
    model.until("the broker is back", |it| {
        let world = it.world();
        world.kafka.running.len() == 3 && !world.kafka.is_lagging(0)
    });
    let taint = json!({"key": "karpenter.sh/disrupted", "effect": "NoSchedule"});
    model.world().api.patch("nodes", "1", &json!({"spec": {"taints": [taint]}}));
    (0..8).for_each(|_| model.step(None));
    assert_eq!(leaders(&model), [2].into());
    let message = model.condition("Ready")["message"].to_string();
    assert!(message.contains("can evict events-a-1 once clients' DNS caches"), "{message}");
    assert!(!message.contains("outage"), "{message}");
    model.world().api.patch("nodes", "1", &json!({"spec": {"taints": null}}));
    model.until("the leaders are restored", |it| leaders(it).len() == 3);
    model.settle();
}

#[test]
fn warns_of_zone_with_two_voters() {
    let start = |pools: &str, moved: i32| {
        let mut world = World::new(0);
        world.kafka.zones.insert(moved, "0");
        Model::start(world, pools)
    };
    let racks = |model: &Model| model.resource()["status"]["criticalRacks"].take();
    for (pools, moved, partitions) in [(combined(3), 1, 12), (dedicated(3, 3), 52, 0)] {
        let mut model = start(&pools, moved);
        let expected = json!([{"name": "0", "stopsQuorum": true, "partitions": partitions}]);
        assert_eq!(racks(&model), expected);
        let warning = model.condition("Warning");
        assert_eq!(warning["reason"], "RackLossNotTolerated");
        let message = warning["message"].as_str().unwrap();
        assert!(message.starts_with("losing rack 0 would stop the controller quorum"), "{message}");
        for pod in pods_on(&model.fork().world(), "0") {
            model.world().crash(&pod);
        }
        model.step(None);
        assert_eq!(model.condition("Warning"), warning, "an outage keeps the warning");
    }
    let model = start(&combined(3), 0);
    assert_eq!((racks(&model), model.condition("Warning")), (Value::Null, Value::Null));
    // No layout saves a single voter, but each zone is also one Kubernetes node.
    let model = start(&dedicated(3, 1), 1);
    assert_eq!(racks(&model), Value::Null);
    assert_eq!(model.condition("Warning")["reason"], "ReplicasShareNode");
    assert_eq!(model.world().kafka.configs[""]["barnabas.colocated.brokers"], "0+1");
}

#[test]
fn rolls_by_rack_after_canary_where_safe() {
    let batches = |model: &mut Model, unit: &str| {
        model.edit(&format!("{ROLL}, rollout: {{restartBy: {unit}}}"));
        let mut batches: Vec<Vec<i32>> = Vec::new();
        for _ in 0..STEPS_MAX {
            model.step(None);
            batches.push(std::mem::take(&mut model.world().restarted));
            if model.is_settled() {
                break;
            }
        }
        let resource = model.world().api.get(CLUSTERS, "events").cloned().unwrap();
        assert_eq!(resource["status"]["rollout"]["phase"], "Succeeded");
        batches.retain(|it| !it.is_empty());
        batches
    };
    let start = Model::start(World::new(0), &combined(6));
    let sizes = |batches: &[Vec<i32>]| batches.iter().map(Vec::len).collect::<Vec<_>>();
    let by_rack = batches(&mut start.fork(), "Rack");
    assert_eq!((by_rack.len(), by_rack[0].len(), by_rack.concat().len()), (4, 1, 6), "{by_rack:?}");
    assert!(by_rack.iter().all(|it| it.iter().all(|id| id % 3 == it[0] % 3)), "{by_rack:?}");
    assert_eq!(sizes(&batches(&mut start.fork(), "Node")), [1; 6]);

    let mut shared = start.fork();
    let partition = &mut shared.world().kafka.partitions[0].clone();
    (partition.replicas, partition.isr) = (vec![0, 1, 4], vec![0, 1, 4]);
    shared.world().kafka.partitions[0] = partition.clone();
    let batches = batches(&mut shared, "Rack");
    assert!(batches.contains(&vec![1]) && batches.contains(&vec![4]), "{batches:?}");
    assert!(sizes(&batches).contains(&2), "{batches:?}");
}

#[test]
fn rolls_back_rack_that_fails_after_canary() {
    let fields = format!("{}, rollout: {{restartBy: Rack}}", dedicated(6, 3));
    let mut model = Model::start(World::new(0), &fields);
    let pools = dedicated(6, 3).replace(
        "roles: [controller],",
        "roles: [controller], resources: {limits: {memory: 512m}},",
    );
    model.edit(&format!("{pools}, {ROLL}"));
    model.until("a rollback", |it| it.resource()["status"]["rollout"]["phase"] == "RolledBack");
    model.until("all nodes run", |it| it.world().kafka.running.len() == 9);
}

#[test]
fn names_way_out_after_sole_voter_was_evicted() {
    let mut model = Model::start(World::new(0), &dedicated(3, 1));
    cordon(&model, "0", true);
    assert!(evict(&mut model.world(), "events-control-51"));
    (0..4).for_each(|_| model.step(None));
    let message = model.condition("Ready")["message"].to_string();
    let expected = "cannot evict events-a-0 without an active controller; uncordon or add";
    assert!(message.contains(expected), "{message}");
}

#[test]
fn conflict_does_not_freeze_exemptions() {
    let mut model = Model::start(World::new(0), &combined(3));
    model.world().fail_sidecars([0].into());
    model.until("an exemption", |it| budget(it)["selector"]["matchExpressions"].is_array());
    let owner = json!([{"apiVersion": "v1", "kind": "Node", "name": "0", "controller": true,
        "uid": model.world().api.get("nodes", "0").unwrap()["metadata"]["uid"]}]);
    let patch = json!({"metadata": {"ownerReferences": owner}});
    model.world().api.patch("services", "events-bootstrap", &patch);
    model.world().fail_sidecars(BTreeSet::new());
    model.until_reason("Stalled", "NameTaken");
    model.until("no exemption", |it| budget(it)["selector"]["matchExpressions"].is_null());
}

#[test]
fn restart_after_stall_waits_for_closed_budget() {
    let mut model = Model::start(World::new(0), &combined(3));
    model.world().rejected_kind = Some("services");
    model.edit("listeners: [{name: clients, port: 9094}]");
    model.until("the rejection is reported", |it| it.condition("Stalled").is_object());
    (0..8).for_each(|_| model.step(None));
    model.world().rejected_kind = None;
    model.until("a restart", |it| !it.world().restarted.is_empty());
    assert_eq!(budget(&model)["maxUnavailable"], 0);
}
