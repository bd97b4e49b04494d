use std::collections::BTreeSet;

use barnabas_crds::cluster::ActionType;
use barnabas_crds::preview::predict;
use serde_json::{Value, json};

use super::api::{CLAIMS, CLUSTERS, SETS, annotation};
use super::extensions::ExtensionsFeature;
use super::network::Interruption;
use super::operator::Model;
use super::world::World;
use super::{rules, user};
use crate::cluster::plan::client_hold::ADMIT_CLIENTS;

const ROLL: &str = "config: {num.partitions: 2}";
const MANUAL: &str = "maintenance: {approval: Manual}";
const DELETE_CLAIM: &str = "nodePools: [{name: a, storage: {deleteClaim: true}}]";
const CLAIM: &str = "data-events-a-0";

fn start(fields: &str) -> Model {
    Model::start(World::new(0), fields)
}

fn pool(replicas: u64) -> String {
    format!("nodePools: [{{name: a, replicas: {replicas}}}]")
}

fn restarts(model: &Model) -> Vec<i32> {
    let mut ids = model.world().restarted.clone();
    ids.sort_unstable();
    ids
}

fn object(model: &Model, kind: &str, name: &str) -> Value {
    model.world().api.get(kind, name).cloned().unwrap_or_default()
}

#[test]
fn keeps_guarantees() {
    (0..4).for_each(user::run);
}

/// The seeds of the slow tests. `SEEDS=FIRST..END` selects others.
pub(super) fn seeds() -> std::ops::Range<u64> {
    let seeds = std::env::var("SEEDS").unwrap_or("4..40".to_owned());
    let (first, end) = seeds.split_once("..").unwrap();
    first.parse().unwrap()..end.parse().unwrap()
}

#[test]
#[ignore = "slow"]
fn keeps_guarantees_for_more_seeds() {
    seeds().for_each(user::run);
}

#[test]
fn disables_extensions_once_unused_and_without_restart() {
    let mut world = World::new(0);
    world.kafka.extensions = Some(ExtensionsFeature { level: 2, is_in_use: true });
    let mut model = Model::start(world, &pool(3));
    model.edit("extensions: Disabled");
    (0..6).for_each(|_| model.step(None));
    assert_eq!(model.condition("Reconciling")["reason"], "DisablingExtensions");
    model.world().kafka.extensions.as_mut().unwrap().is_in_use = false;
    model.settle();
    assert_eq!(model.resource()["status"]["extensions"], "Disabled");
    assert!(restarts(&model).is_empty());
}

/// Repeats an edit, and kills the operator before another write each time. `stride` skips writes.
fn kill_at_writes(stride: usize, fields: &str, edit: &str, finish: impl Fn(&mut Model)) {
    let mut start = start(fields);
    start.edit(edit);
    let mut complete = start.fork();
    finish(&mut complete);
    assert!(complete.writes() > 5, "only {} writes", complete.writes());
    for write in (stride / 2..complete.writes()).step_by(stride) {
        println!("kill before write {write}");
        let mut model = start.fork();
        model.kill_at = Some(write);
        finish(&mut model);
    }
}

fn resumes_after_kills(stride: usize) {
    let approved_once = |expected: &'static [i32]| {
        move |model: &mut Model| {
            model.settle();
            assert_eq!((&restarts(model)[..], model.approvals), (expected, 1));
            let configs = format!("{:?}", model.world().kafka.configs);
            assert!(!configs.contains("throttled"), "{configs}");
        }
    };
    let manual = |replicas| format!("{}, {MANUAL}", pool(replicas));
    kill_at_writes(stride, &manual(3), ROLL, approved_once(&[0, 1, 2]));
    kill_at_writes(stride, &manual(5), &pool(3), approved_once(&[]));
    kill_at_writes(
        stride,
        &format!("{}, balancing: {{mode: Auto}}", manual(3)),
        &pool(4),
        approved_once(&[]),
    );
    kill_at_writes(stride, &pool(4), &format!("{}, image: 'broker:typo'", pool(3)), |model| {
        model.until("the rollback and the scale-down complete", |it| {
            it.resource()["status"]["rollout"]["phase"] == "RolledBack"
                && it.world().kafka.brokers.len() == 3
        });
        model.edit("image: 'broker:1.0.0'");
        model.settle();
    });
}

#[test]
fn resumes_after_kill() {
    resumes_after_kills(11);
}

#[test]
#[ignore = "slow"]
fn resumes_after_kill_at_every_write() {
    resumes_after_kills(1);
}

#[test]
fn held_edit_changes_nothing_for_clients() {
    let mut model = start(&format!("{}, {MANUAL}, {}", pool(4), user::NODE_PORT));
    let before = model.world().clone();
    model.approves = false;
    model.edit(&format!(
        "{}, {ROLL}, {}",
        pool(3),
        user::NODE_PORT.replace("nodePort", "sni, host: test")
    ));
    model.until_reason("Reconciling", "AwaitingApproval");
    model.world().api.delete(SETS, "events-a");
    (0..20).for_each(|_| model.step(None));
    rules::assert_undisturbed(&model.world(), &before);
    let writes = model.writes();
    model.step(None);
    assert_eq!(model.writes(), writes, "a held cluster causes writes");
    model.approves = true;
    model.settle();
    assert_eq!(model.approvals, 1);
}

#[test]
fn infeasible_scale_down_cordons_nothing() {
    let mut model = start(&pool(3));
    model.edit(&pool(2));
    model.until_reason("Stalled", "BrokersHoldReplicas");
    assert!(!model.world().kafka.is_cordoned(2));
}

#[test]
fn only_cluster_owns_claims_even_after_upgrade() {
    let mut model = start(DELETE_CLAIM);
    let policy = json!({"persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"}});
    model.world().api.patch(SETS, "events-a", &json!({"spec": policy}));
    model.world().tick();
    model.settle();
    model.world().api.delete(SETS, "events-a");
    model.settle();
    let mut retained = model.fork();
    retained.edit(&pool(1));
    retained.settle();
    for (mut model, count) in [(model, 0), (retained, 1)] {
        model.delete();
        assert_eq!([CLAIMS, "secrets"].map(|kind| model.world().api.names(kind).len()), [count; 2]);
    }
}

#[test]
fn orphaned_objects_do_not_get_their_owner_back() {
    let start = start(DELETE_CLAIM);
    for write in 0..5 {
        let mut model = start.fork();
        model.edit(ROLL);
        model.step(Some((write, Interruption::Change(user::orphan))));
        model.is_watch_stale = true;
        model.step(None);
        assert!(
            object(&model, "configmaps", "events.rollout").is_object()
                && object(&model, SETS, "events-a").is_object()
        );
    }
}

#[test]
fn rolls_back_pods_that_never_start() {
    let start = start(&format!("{}, rollout: {{progressDeadlineSeconds: 60}}", pool(3)));
    for fields in [
        "replicas: 3, resources: {limits: {memory: 512m}}",
        "replicas: 4, resources: {limits: {memory: 512m}}",
    ] {
        let mut model = start.fork();
        model.edit(&format!("nodePools: [{{name: a, {fields}}}]"));
        (0..4).for_each(|_| model.step(None));
        model.world().api.delete("pods", "events-a-2");
        model.until("a rollback", |it| it.resource()["status"]["rollout"]["phase"] == "RolledBack");
        assert!(model.world().kafka.running.len() >= 3);
    }
}

#[test]
fn failing_sidecar_is_rolled_back_without_waiting_for_deadline() {
    let start = start(&format!("{}, rollout: {{progressDeadlineSeconds: 86400}}", pool(3)));
    let edit = "nodePools: [{name: a, replicas: 3, \
        template: {sidecars: [{name: agent, image: typo}]}}]";
    for wakes in [false, true] {
        let mut model = start.fork();
        model.edit(&format!("{edit}, hibernate: {wakes}"));
        if wakes {
            model.until_reason("Ready", "Hibernated");
            model.edit("hibernate: false");
        }
        model.until("a rollback", |it| it.resource()["status"]["rollout"]["phase"] == "RolledBack");
        model.until("clients are served", |it| it.condition("Ready")["status"] == "True");
        assert_eq!(model.condition("Stalled")["reason"], "CrashLoopBackOff");
    }
}

#[test]
fn rolls_back_canary_that_was_still_starting() {
    user::run(451);
}

#[test]
fn keeps_pod_whose_successor_would_be_rejected() {
    let mut model = start(&pool(1));
    model.edit("nodePools: [{name: a, template: {priorityClassName: typo}}]");
    model.until_reason("Stalled", "PodRefused");
    assert!(restarts(&model).is_empty());
}

#[test]
fn takes_over_claims_and_updates_their_metadata() {
    let mut world = World::new(0);
    let spec = json!({"resources": {"requests": {"storage": "1Gi"}}});
    world.api.put(CLAIMS, json!({"metadata": {"name": CLAIM}, "spec": spec}));
    let mut model =
        Model::start(world, "nodePools: [{name: a, storage: {metadata: {annotations: {old: a}}}}]");
    model.edit("nodePools: [{name: a, storage: {size: 2Gi, metadata: {annotations: {new: b}}}}]");
    model.settle();
    let claim = object(&model, CLAIMS, CLAIM);
    assert_eq!(claim["status"]["capacity"]["storage"], "2Gi");
    assert_eq!(["old", "new"].map(|it| annotation(&claim, it)), ["", "b"]);
    assert!(restarts(&model).is_empty());
}

#[test]
fn recovers_retained_volumes_only_under_their_identity() {
    let mut model = start(&pool(1));
    let identity = |it: &Model| {
        (it.resource()["status"]["clusterId"].take(), object(it, "secrets", "events-authorities"))
    };
    let (before, spec) = (identity(&model), model.delete());
    for (edit, reason) in [
        ("nodePools: [{name: renamed}]", "PoolHasDisks"),
        ("clusterId: AAAAAAAAAAAAAAAAAAAAAA", "ClusterIdMismatch"),
    ] {
        model.create(&spec);
        model.edit(edit);
        model.until_reason("Stalled", reason);
        assert!(model.world().api.names(SETS).is_empty());
        model.delete();
    }
    model.world().api.patch(
        CLAIMS,
        CLAIM,
        &json!({"metadata": {"annotations": null, "labels": null}}),
    );
    model.create(&spec);
    model.edit(&format!("clusterId: {}, {}", before.0, pool(2)));
    model.until_reason("Stalled", "VolumeMissing");
    assert!(identity(&model).0.is_null());
    model.edit(&pool(1));
    model.settle();
    assert_eq!(identity(&model), before);
}

#[test]
fn forms_no_new_quorum_for_retained_brokers() {
    let mut model = start(
        "nodePools: [{name: a, roles: [broker]}, \
         {name: c, roles: [controller], firstNodeId: 9, storage: {deleteClaim: true}}]",
    );
    let spec = model.delete();
    model.world().kafka.voters.clear();
    model.create(&spec);
    model.until_reason("Stalled", "MetadataLost");
    assert!(model.world().kafka.voters.is_empty());
}

#[test]
fn hibernates_once_approved_and_wakes() {
    let mut model = start(&format!("{DELETE_CLAIM}, {MANUAL}"));
    model.edit("hibernate: true");
    model.until_reason("Ready", "Hibernated");
    assert_eq!((model.world().api.names("pods").len(), model.approvals), (0, 1));
    model.edit("hibernate: false");
    model.settle();
    assert_eq!(model.approvals, 1);
}

/// Runs until the brokers are up, and returns the token for which they keep rejecting clients.
fn await_client_hold(model: &mut Model) -> String {
    model.revokes = false;
    model.until("clients are held", |it| {
        assert_ne!(it.condition("Ready")["status"], "True");
        it.condition("Reconciling")["reason"] == "RevokingAccess"
    });
    (0..5).for_each(|_| model.step(None));
    rules::awaited_token(&model.world()).unwrap()
}

#[test]
fn holds_clients_after_each_wake_until_access_is_revoked() {
    let mut model = start(&format!("{}, {}", pool(3), user::NODE_PORT));
    assert!(!object(&model, SETS, "events-a").to_string().contains("HOLD_TOKEN"));
    for suspend in [false, true] {
        model.edit("hibernate: true");
        model.until_reason("Ready", "Hibernated");
        model.edit("hibernate: false");
        let token = await_client_hold(&mut model);
        model.edit(&format!("suspend: {suspend}"));
        model = model.fork();
        model.until("clients are admitted", |it| it.condition("Ready")["status"] == "True");
        assert_eq!(rules::awaited_token(&model.world()), None);
        model.edit("suspend: false");
        model.settle();
        assert_eq!(object(&model, "configmaps", "events-a")["data"]["released-token"], token);
        assert!(model.world().restarted.is_empty());
    }
}

#[test]
fn annotation_ends_client_hold_of_recreated_cluster() {
    let mut model = start(&format!("{}, {}", pool(1), user::NODE_PORT));
    let spec = model.delete();
    model.create(&spec);
    let token = await_client_hold(&mut model);
    let patch = json!({"metadata": {"annotations": {ADMIT_CLIENTS: token}}});
    model.world().api.patch(CLUSTERS, "events", &patch);
    model.settle();
}

#[test]
fn hibernation_releases_claims_and_cas() {
    let mut model = start(DELETE_CLAIM);
    model.edit("hibernate: true");
    model.until_reason("Ready", "Hibernated");
    model.world().rejected_kind = Some(CLAIMS);
    model.edit(&pool(1));
    model.until("the rejection is reported", |it| it.condition("Stalled").is_object());
    model.world().rejected_kind = None;
    model.until_reason("Ready", "Hibernated");
    model.delete();
    assert_eq!([CLAIMS, "secrets"].map(|kind| model.world().api.names(kind).len()), [1; 2]);
}

#[test]
fn does_not_hibernate_with_unclean_elections() {
    let mut model = start(&pool(3));
    model.world().api.patch(CLUSTERS, "events", &json!({"status": {"uncleanElections": true}}));
    model.edit("hibernate: true, clusterId: MkU3OEVBNTcwNTJENDM2Qg");
    model.step(None);
    let message = model.condition("Stalled")["message"].to_string();
    assert!(message.contains("clusterId"), "an earlier failure is kept: {message}");
    assert_eq!(model.condition("Stalled")["reason"], "UncleanElectionsEnabled");
    assert_eq!(object(&model, SETS, "events-a")["spec"]["replicas"], 3);
}

#[test]
fn new_cluster_gets_new_cas() {
    let mut model = start(&pool(1));
    let cas = |it: &Model| object(it, "secrets", "events-authorities")["data"].take();
    let (before, spec) = (cas(&model), model.delete());
    model.world().api.patch(CLAIMS, CLAIM, &json!({"metadata": {"annotations": null}}));
    model.create(&spec);
    model.until_reason("Stalled", "ClusterIdMismatch");
    assert_eq!(cas(&model), before);

    let mut world = World::new(0);
    world.api = model.world().api.clone();
    world.api.remove(CLAIMS, CLAIM);
    let mut model = Model::of(world);
    model.settle();
    let after = cas(&model);
    assert!(
        before
            .as_object()
            .unwrap()
            .iter()
            .all(|(key, old)| after[key].as_str().is_some_and(|new| new != old))
    );
}

#[test]
fn typos_hold_no_revocation() {
    let start = start(&format!("{}, {MANUAL}", pool(1)));
    for typo in ["nodePools: [{name: a, config: {typo: 1}}]", "clusterId: AAAAAAAAAAAAAAAAAAAAAA"] {
        let mut model = start.fork();
        model.edit(&format!("{typo}, listeners: [{{name: other, port: 9095}}]"));
        model.until("a restart and a stall", |it| {
            restarts(it) == [0] && it.condition("Stalled").is_object()
        });
        assert!(!object(&model, SETS, "events-a").to_string().contains("typo"));
    }
}

#[test]
fn paused_revert_reaches_templates() {
    let mut model = start(&pool(3));
    let template = |it: &Model| object(it, SETS, "events-a")["spec"]["template"].take();
    let before = template(&model);
    model.edit(ROLL);
    model.until("the canary runs", |it| {
        restarts(it).len() == 1 && it.world().kafka.running.len() == 3
    });
    model.edit("config: {}, maintenance: {paused: true}");
    model.until("the template is reverted", |it| template(it) == before);
}

#[test]
fn config_moves_to_one_pool() {
    let pools = |fields: &str| {
        format!("nodePools: [{{name: a, {fields}}}, {{name: b, roles: [broker], firstNodeId: 9}}]")
    };
    let config = "config: {message.max.bytes: 9000000}";
    let mut model = start(&format!("{}, {config}", pools("")));
    model.edit(&format!("{}, config: {{}}", pools(config)));
    model.until("the roll ends", |it| {
        assert!(it.world().kafka.configs.values().all(|it| !it.contains_key("message.max.bytes")));
        it.is_settled()
    });
    assert_eq!(restarts(&model), [0, 9]);
}

#[test]
fn users_are_reconciled_despite_failing_sidecar_or_lost_status() {
    let start = start(&pool(1));
    let unready = json!({"type": "Ready", "status": "False", "reason": "ContainersNotReady"});
    for (kind, name, patch) in [
        ("pods", "events-a-0", json!({"status": {"conditions": [unready]}})),
        (CLUSTERS, "events", json!({"spec": {"suspend": true}, "status": null})),
    ] {
        let mut model = start.fork();
        model.world().api.patch(kind, name, &patch);
        (0..3).for_each(|_| model.step(None));
        assert!(model.typed().status.unwrap().accepts_changes(), "{kind}");
    }
}

#[test]
fn added_controllers_stay_observers_during_hold() {
    let mut model = start(&format!("{}, maintenance: {{paused: true}}", pool(1)));
    model.edit(&pool(3));
    model.until("all nodes run", |it| it.world().kafka.running.len() == 3);
    model.world().api.delete(SETS, "events-a");
    (0..15).for_each(|_| model.step(None));
    assert_eq!(model.world().kafka.voters, [0].into());
}

#[test]
fn suspended_cluster_is_observed_but_not_changed() {
    let mut model = start(&pool(3));
    model.edit(&format!("suspend: true, {ROLL}"));
    model.world().api.patch(SETS, "events-a", &json!({"spec": {"replicas": 2}}));
    (0..5).for_each(|_| model.step(None));
    assert_eq!(model.condition("Reconciling")["reason"], "Suspended");
    assert_eq!(model.condition("Ready")["status"], "False");
    assert_eq!(object(&model, "poddisruptionbudgets", "events")["spec"]["maxUnavailable"], 0);
    assert_eq!(model.world().kafka.running, [0, 1].into());
    model.edit("suspend: false");
    model.settle();
}

#[test]
fn replaced_broker_leads_only_after_client_caches_expire() {
    let mut model = start(&format!("{}, rollout: {{clientDnsCacheSeconds: 100}}", pool(3)));
    (0..10).for_each(|_| model.step(None));
    model.edit(ROLL);
    model.until("the roll ends", |model| {
        let world = model.world();
        for id in world
            .kafka
            .partitions
            .iter()
            .filter(|it| it.replicas.len() > 1)
            .filter_map(|it| it.leader)
        {
            let created = world.pod(id).unwrap()["metadata"]["creationTimestamp"].as_str().unwrap();
            assert!(
                world.api.now.duration_since(created.parse().unwrap()).as_secs() >= 100,
                "{id} leads"
            );
        }
        model.is_settled()
    });
    assert_eq!(restarts(&model), [0, 1, 2]);
}

#[test]
fn new_listener_restarts_no_dedicated_controller() {
    let mut model = start(
        "nodePools: [{name: a, roles: [broker], replicas: 3}, \
         {name: c, roles: [controller], firstNodeId: 9}]",
    );
    let before = model.typed();
    model.edit("listeners: [{name: clients, port: 9092}, {name: more, port: 9094}]");
    let predicted = predict(Some(&before), &model.typed());
    model.settle();
    assert_eq!(restarts(&model), [0, 1, 2]);
    assert!(predicted.into_iter().flat_map(|it| it.nodes).eq([0, 1, 2]));
}

#[test]
fn preview_matches_operator() {
    let pools = |a: &str, b: &str| {
        format!("nodePools: [{{name: a, {a}}}, {{name: b, roles: [broker], firstNodeId: 9, {b}}}]")
    };
    let brokers = |fields: &str| pools("replicas: 3", fields);
    let start = start(&brokers(""));
    for edit in [
        ROLL,
        "image: 'broker:1.0.1'",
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
        "tieredStorage: {url: 's3://b/p', workloadIdentity: {}}",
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
        &brokers("config: {log.segment.bytes: 10000000}"),
        &format!("{}, balancing: {{mode: Auto}}", brokers("replicas: 3")),
        &pools("replicas: 4", ""),
        &pools("replicas: 5", ""),
        &pool(3),
        &format!("{}, {ROLL}", pool(3)),
        &format!("{}, {ROLL}", brokers("replicas: 0")),
    ] {
        println!("{edit}");
        let mut model = start.fork();
        model.edit(edit);
        let predicted = predict(Some(&start.typed()), &model.typed());
        model.settle();
        let nodes = |type_: ActionType| -> Vec<i32> {
            predicted
                .iter()
                .filter(|it| it.type_ == type_)
                .flat_map(|it| it.nodes.clone())
                .collect()
        };
        let (before, after) =
            (start.world().kafka.running.clone(), model.world().kafka.running.clone());
        assert_eq!(nodes(ActionType::Restart), restarts(&model));
        assert_eq!(nodes(ActionType::AddNodes), Vec::from_iter(&after - &before));
        assert_eq!(nodes(ActionType::RemoveNodes), Vec::from_iter(&before - &after));
        let types = predicted.iter().map(|it| it.type_).filter(|it| *it != ActionType::AddNodes);
        assert_eq!(types.collect::<BTreeSet<_>>(), model.planned);
    }
}
