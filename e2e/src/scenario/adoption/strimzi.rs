//! A Strimzi cluster. Strimzi's operators run it if they are installed, and else the stand-in.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use barnabas_testkit::error::Result;
use serde_json::{Value, json};

use super::stand_in::{self, Resources};
use super::{CLUSTER, TIMEOUT, documents, list, text};
use crate::scenario::context::Fixture;
use crate::scenario::external_access::{add_address, assign_address};

const KINDS: &str = "kafkas.kafka.strimzi.io,kafkanodepools.kafka.strimzi.io,\
                     kafkatopics.kafka.strimzi.io,kafkausers.kafka.strimzi.io";
/// The load balancers of `open.yaml`.
const LOAD_BALANCERS: [&str; 3] =
    ["shop-brokers-0", "shop-brokers-1", "shop-kafka-external-bootstrap"];

pub(super) struct Strimzi<'a> {
    fixture: &'a Fixture<'a>,
    is_real: bool,
}

impl<'a> Strimzi<'a> {
    /// Runs `work` once the resources of `manifest` are ready.
    pub(super) fn run<T>(
        fixture: &'a Fixture<'a>,
        manifest: &str,
        work: impl FnOnce(&Self) -> Result<T>,
    ) -> Result<T> {
        let operators = ["get", "deployments", "-A", "-l", "app=strimzi", "-o", "name"];
        let is_real = !fixture.kubernetes.kubectl(&operators)?.trim().is_empty();
        let strimzi = Self { fixture, is_real };
        let is_done = AtomicBool::new(is_real);
        thread::scope(|scope| {
            scope.spawn(|| {
                while !is_done.load(Ordering::Relaxed) {
                    // The next round repeats what failed.
                    let _outcome = stand_in::reconcile_pods(fixture);
                    thread::sleep(Duration::from_secs(1));
                }
            });
            let outcome = strimzi.start(manifest).and_then(|()| work(&strimzi));
            is_done.store(true, Ordering::Relaxed);
            if outcome.is_err() {
                // The topics' finalizers would keep the namespace.
                let _outcome = strimzi.release();
            }
            outcome
        })
    }

    fn start(&self, manifest: &str) -> Result<()> {
        let fixture = self.fixture;
        let assign = || match manifest.contains("loadbalancer") {
            true => self.assign_load_balancers(),
            false => Ok(()),
        };
        if !self.is_real {
            return stand_in::start(fixture, &Resources(documents(manifest)?), assign);
        }
        fixture.log("using Strimzi's operators");
        fixture.apply(manifest)?;
        assign()?;
        let is_ready = |it: &Value| {
            let mut conditions = it["status"]["conditions"].as_array().into_iter().flatten();
            it["kind"] == "KafkaNodePool" || conditions.any(|it| it["type"] == "Ready")
        };
        let are_ready = || Ok(list(fixture, KINDS)?.iter().all(is_ready));
        fixture.kubernetes.until("Strimzi's resources are ready", TIMEOUT, are_ready).map(drop)
    }

    pub(super) fn assign_load_balancers(&self) -> Result<()> {
        for (number, service) in (1..).zip(LOAD_BALANCERS) {
            assign_address(self.fixture, service, add_address(self.fixture, number)?)?;
        }
        Ok(())
    }

    pub(super) fn pause(&self) -> Result<()> {
        let (fixture, kafka) = (self.fixture, format!("kafkas.kafka.strimzi.io/{CLUSTER}"));
        fixture.kubectl(&["annotate", &kafka, "strimzi.io/pause-reconciliation=true"])?;
        if !self.is_real {
            let paused = json!({"type": "ReconciliationPaused", "status": "True"});
            let patch =
                json!({"status": {"conditions": [paused], "observedGeneration": null}}).to_string();
            fixture.kubectl(&["patch", &kafka, "--type=merge", "-p", &patch])?;
        }
        let condition = "--for=condition=ReconciliationPaused";
        fixture.kubectl(&["wait", &kafka, condition, "--timeout=600s"]).map(drop)
    }

    /// Keeps the CAs, the users' Secrets and the topics from being deleted with the resources.
    pub(super) fn release(&self) -> Result<()> {
        let fixture = self.fixture;
        fixture.kubectl(&[
            "delete",
            "deployment",
            "shop-entity-operator",
            "--cascade=foreground",
            "--ignore-not-found",
        ])?;
        let patch = r#"--patch={"metadata": {"ownerReferences": null, "finalizers": null}}"#;
        for object in
            fixture.kubectl(&["get", "secrets,kafkatopics.kafka.strimzi.io", "-oname"])?.lines()
        {
            fixture.kubectl(&["patch", object, "--type=merge", patch])?;
        }
        Ok(())
    }

    /// Deletes the resources, and waits for the garbage collector.
    pub(super) fn delete(&self) -> Result<()> {
        let fixture = self.fixture;
        fixture.kubectl(&["delete", KINDS, "--all", "--timeout=600s"])?;
        let is_orphan =
            |it: &Value| text(it, "/metadata/ownerReferences/0/apiVersion").contains("strimzi");
        let are_gone = || Ok(!list(fixture, "pods,pvc,services,secrets")?.iter().any(is_orphan));
        fixture.kubernetes.until("Strimzi's objects are gone", TIMEOUT, are_gone).map(drop)
    }
}
