//! Syncs a series of commits with the engines of Argo CD and Flux, and the shipped health checks.

use std::path::PathBuf;
use std::process::Command;
use std::{fs, thread};

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kubernetes::condition;
use barnabas_testkit::{cache, ensure, process, progress, repository};
use serde_json::{Value, json};

use crate::scenario::context::{Fixture, READY_TIMEOUT, scram_cluster};
use crate::scenario::user::User;

/// Each engine has a Go module in `crds/tests` and health checks in `manifests`, with this name.
pub(super) const ARGO_CD: &str = "argo-cd";
pub(super) const FLUX: &str = "flux";

const CLUSTER: &str = "synced";
const TOPIC: &str = "kafkatopic/orders";
const WAVE: &str = "argocd.argoproj.io/sync-wave";

pub(super) fn run(fixture: &Fixture<'_>, name: &str) -> Result<()> {
    let engine = Engine::new(fixture, name)?;
    let first = first_commit(&fixture.namespace)?;
    sync_cluster_last(&engine, &first)?;
    revoke_during_hold(&engine, &first)?;

    let mut broken = first.clone();
    broken[1]["spec"]["replicas"] = json!(3);
    let outcome = engine.sync(&first, &broken).map_err(|error| error.to_string());
    ensure!(outcome.as_ref().is_err_and(|it| it.contains("Failed")), "no failure: {outcome:?}");
    condition(&fixture.get(TOPIC)?, "Stalled")?;
    engine.sync(&broken, &first)?;

    for (field, reason) in [("suspend", "Suspended"), ("hibernate", "Hibernated")] {
        let mut resting = first.clone();
        resting[0]["spec"]["maintenance"]["approval"] = json!("Automatic");
        resting[0]["spec"][field] = json!(true);
        engine.sync(&first, &resting)?;
        let cluster = fixture.get(&format!("kafkacluster/{CLUSTER}"))?;
        let conditions = cluster["status"]["conditions"].to_string();
        ensure!(conditions.contains(reason), "healthy before it was {reason}: {conditions}");
        engine.sync(&resting, &resting[..resting.len() - 1])?;
        await_deletion(fixture, "kafkauser/leaving")?;
        engine.sync(&resting, &first)?;
    }
    prune_crds(&engine)
}

pub(super) struct Engine<'a> {
    fixture: &'a Fixture<'a>,
    name: &'a str,
    program: PathBuf,
}

impl<'a> Engine<'a> {
    pub(super) fn new(fixture: &'a Fixture<'a>, name: &'a str) -> Result<Self> {
        Ok(Self { fixture, name, program: build(name)? })
    }

    /// Applies `current`, prunes the rest of `previous`, and waits until `current` is healthy.
    pub(super) fn sync(&self, previous: &[Value], current: &[Value]) -> Result<()> {
        let dir = tempfile::tempdir()?;
        let mut command = Command::new(&self.program);
        command.arg(self.fixture.local_cluster.kubeconfig());
        command.arg(repository().join(format!("manifests/{}.yaml", self.name)));
        for (file, objects) in [("previous", previous), ("current", current)] {
            let documents: Vec<String> = objects.iter().map(|it| format!("---\n{it}\n")).collect();
            let path = dir.path().join(file);
            fs::write(&path, documents.concat())?;
            command.arg(path);
        }
        process::output(&mut command).map(drop)
    }
}

/// A cluster, a topic, an application's ConfigMap and two users, in this order.
fn first_commit(namespace: &str) -> Result<Vec<Value>> {
    let metadata = |name: &str, wave: &str| {
        let annotations = json!({WAVE: wave});
        json!({"name": name, "namespace": namespace, "annotations": annotations})
    };
    let dependent = |kind: &str, name: &str, mut spec: Value| {
        spec["clusterRef"] = json!({"name": CLUSTER});
        let version = "kafka.barnabas.dev/v1alpha1";
        json!({"apiVersion": version, "kind": kind, "metadata": metadata(name, "1"), "spec": spec})
    };
    let mut cluster: Value = serde_yaml::from_str(&scram_cluster(CLUSTER))?;
    cluster["metadata"] = metadata(CLUSTER, "0");
    cluster["spec"]["maintenance"] = json!({"approval": "Manual"});
    let user = json!({"authentication": {"type": "scram-sha-512"}});
    Ok(vec![
        cluster,
        dependent("KafkaTopic", "orders", json!({"partitions": 1, "replicas": 1})),
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata("app", "2")}),
        dependent("KafkaUser", "staying", user.clone()),
        dependent("KafkaUser", "leaving", user),
    ])
}

/// The sync of the cluster's dependents must wait, and succeed after another sync has created it.
fn sync_cluster_last(engine: &Engine<'_>, first: &[Value]) -> Result<()> {
    let fixture = engine.fixture;
    let (cluster, dependents) = first.split_at(1);
    thread::scope(|scope| -> Result<()> {
        let early = scope.spawn(|| engine.sync(&[], dependents));
        let waited = fixture.kubernetes.until("the dependents wait", READY_TIMEOUT, || {
            for object in [TOPIC, "kafkauser/leaving"] {
                condition(&fixture.get(object)?, "Reconciling")?;
            }
            Ok(!early.is_finished())
        });
        let created = waited.and_then(|_| engine.sync(&[], cluster));
        let synced = early.join().map_err(|_| Failure::new("the sync has panicked"))?;
        ensure!(
            created.is_ok() && synced.is_ok(),
            "the cluster: {created:?}; its dependents: {synced:?}"
        );
        Ok(())
    })?;
    let (topic, app) = (fixture.get(TOPIC)?, fixture.get("configmap/app")?);
    let ready = condition(&topic, "Ready")?;
    ensure!(ready["status"] == "True", "the sync ended before the topic was ready: {ready}");
    let ready_at = ready["lastTransitionTime"].as_str().context("no transition time")?;
    let created_at = app["metadata"]["creationTimestamp"].as_str().context("no creation time")?;
    // Flux has no waves.
    ensure!(engine.name == FLUX || created_at >= ready_at, "wave 2 did not wait for the topic");
    Ok(())
}

/// Commits an edit that needs approval, then deletes a user, then reverts both commits.
fn revoke_during_hold(engine: &Engine<'_>, first: &[Value]) -> Result<()> {
    let fixture = engine.fixture;
    let (staying, leaving) = (User::load(fixture, "staying")?, User::load(fixture, "leaving")?);
    let await_access = |user: &User<'_>, expected: bool| {
        let what = if expected { "the user authenticates" } else { "the user is rejected" };
        fixture.kubernetes.until(what, READY_TIMEOUT, || Ok(user.can_authenticate()? == expected))
    };
    let await_hold =
        || fixture.until_condition(CLUSTER, "Reconciling", "AwaitingApproval", READY_TIMEOUT);
    await_access(&leaving, true)?;
    let pod = fixture.pod_uid(CLUSTER)?;

    let mut held = first.to_vec();
    held[0]["spec"]["config"] = json!({"num.partitions": 2});
    engine.sync(first, &held)?;
    await_hold()?;
    let without_user = &held[..held.len() - 1];
    engine.sync(&held, without_user)?;
    await_deletion(fixture, "kafkauser/leaving")?;
    await_access(&leaving, false)?;
    await_access(&staying, true)?;
    await_hold()?;

    engine.sync(without_user, first)?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    await_access(&User::load(fixture, "leaving")?, true)?;
    ensure!(fixture.pod_uid(CLUSTER)? == pod, "the reverted edit restarted the broker");
    Ok(())
}

/// Prunes two unused CRDs: one with the annotations of an installed CRD, and a control without.
fn prune_crds(engine: &Engine<'_>) -> Result<()> {
    let fixture = engine.fixture;
    let group = format!("{}.example.com", fixture.namespace);
    let crd = |kind: &str, plural: &str, annotations: &Value| {
        let schema = json!({"openAPIV3Schema": {"type": "object"}});
        json!({
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": format!("{plural}.{group}"), "annotations": annotations},
            "spec": {
                "group": group,
                "scope": "Cluster",
                "names": {"kind": kind, "plural": plural},
                "versions": [{"name": "v1", "served": true, "storage": true, "schema": schema}],
            },
        })
    };
    let installed = fixture.get("crd/kafkaclusters.kafka.barnabas.dev")?;
    let both = [
        crd("Copy", "copies", &installed["metadata"]["annotations"]),
        crd("Control", "controls", &json!({})),
    ];
    engine.sync(&[], &both)?;
    engine.sync(&both, &[])?;
    await_deletion(fixture, &format!("crd/controls.{group}"))?;
    let copy = format!("crd/copies.{group}");
    ensure!(fixture.get(&copy)?["metadata"]["deletionTimestamp"].is_null(), "{copy} was pruned");
    fixture.kubectl(&["delete", &copy]).map(drop)
}

fn await_deletion(fixture: &Fixture<'_>, object: &str) -> Result<()> {
    let is_gone = || Ok(fixture.kubernetes.get(&fixture.namespace, object)?.is_none());
    fixture.kubernetes.until(&format!("{object} is pruned"), READY_TIMEOUT, is_gone).map(drop)
}

/// Lints and builds an engine's `sync` command.
fn build(engine: &str) -> Result<PathBuf> {
    let module = repository().join("crds/tests").join(engine);
    let read = |name| fs::read(module.join(name));
    let content = [read("go.mod")?, read("go.sum")?, read("sync/main.go")?].concat();
    let go = |arguments: &[&str]| {
        process::output(Command::new("go").current_dir(&module).args(arguments).arg("./sync"))
    };
    let dir = cache::get_or_create(&format!("{engine}-sync"), &[&content], |dir| {
        progress::step("build the sync engine", || {
            let diff = process::output(Command::new("gofmt").arg("-d").arg(&module))?;
            ensure!(diff.is_empty(), "run gofmt:\n{diff}");
            go(&["vet"])?;
            go(&["build", "-o", &dir.join("sync").to_string_lossy()]).map(drop)
        })
    })?;
    Ok(dir.join("sync"))
}
