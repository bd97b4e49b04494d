//! A KafkaConnect: its pods, its REST API and the status of the resources in its namespace.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use barnabas_crds::connect::{ConnectNames, REST_PORT};
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kubernetes::condition;
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::user_secret::UserFiles;
use barnabas_testkit::{ensure, process};
use serde_json::{Value, json};

use crate::scenario::context::Fixture;

/// Generous, because JVMs start and rebalance slowly on a small machine.
pub(super) const TIMEOUT: Duration = Duration::from_secs(180);
/// Lines per listing or log in a failure's diagnostics.
const LINES_SHOWN: usize = 25;

/// The workers of one KafkaConnect.
pub(super) struct Workers<'a> {
    pub fixture: &'a Fixture<'a>,
    pub names: ConnectNames,
}

/// An independent part of a scenario.
pub(super) type Check<'a> = (&'a str, &'a dyn Fn() -> Result<()>);

impl<'a> Workers<'a> {
    pub(super) fn new(fixture: &'a Fixture<'a>, name: &str) -> Self {
        let names = ConnectNames { namespace: fixture.namespace.clone(), name: name.to_owned() };
        Self { fixture, names }
    }

    /// Applies a manifest in the workers' namespace.
    pub(super) fn apply(&self, manifest: &Value) -> Result<()> {
        self.fixture.apply(&manifest.to_string())
    }

    /// Changes the spec of an object such as `kafkaconnector/orders` by a JSON merge patch.
    pub(super) fn patch(&self, object: &str, spec: &Value) -> Result<()> {
        let patch = json!({"spec": spec}).to_string();
        self.fixture.kubectl(&["patch", object, "--type=merge", "-p", &patch]).map(drop)
    }

    /// Waits until an object's latest generation satisfies `predicate`, and returns the object.
    pub(super) fn await_object(
        &self,
        object: &str,
        what: &str,
        predicate: impl Fn(&Value) -> bool,
    ) -> Result<Value> {
        let (what, mut found) = (format!("{object} {what}"), Value::Null);
        let namespace = &self.fixture.namespace;
        self.fixture.kubernetes.until_object(namespace, object, &what, TIMEOUT, |state| {
            let status = &state["status"];
            let is_current = status["observedGeneration"] == state["metadata"]["generation"];
            ensure!(is_current && predicate(state), "its status is {status}");
            found = state.clone();
            Ok(true)
        })?;
        Ok(found)
    }

    /// Waits until a condition of an object is true for `reason`, and returns the object.
    pub(super) fn await_reason(&self, object: &str, kind: &str, reason: &str) -> Result<Value> {
        self.await_object(object, &format!("is {kind}: {reason}"), |state| {
            condition(state, kind).is_ok_and(|it| it["status"] == "True" && it["reason"] == reason)
        })
    }

    /// Waits until an object is `Ready` and running.
    pub(super) fn await_running(&self, object: &str) -> Result<Value> {
        self.await_reason(object, "Ready", "Running")
    }

    /// Waits until all workers are ready and run the latest spec.
    pub(super) fn await_rolled_out(&self) -> Result<()> {
        let object = format!("kafkaconnect/{}", self.names.name);
        let is_rolled_out = |state: &Value| {
            let (status, replicas) = (&state["status"], &state["spec"]["replicas"]);
            status["readyReplicas"] == *replicas
                && status["updatedReplicas"] == *replicas
                && condition(state, "Ready").is_ok_and(|ready| ready["status"] == "True")
                && condition(state, "Reconciling").is_err()
        };
        self.await_object(&object, "is rolled out", is_rolled_out).map(drop)
    }

    /// Polls `check` until it succeeds, and returns how long that took.
    pub(super) fn until(&self, what: &str, check: impl Fn() -> Result<()>) -> Result<Duration> {
        self.fixture.kubernetes.until(what, TIMEOUT, || check().map(|()| true))
    }

    /// The workers' pods, as `pod/NAME`.
    pub(super) fn pods(&self) -> Result<Vec<String>> {
        let listed = self.fixture.kubectl(&["get", "pods", "-l", &self.names.selector(), "-oname"]);
        Ok(listed?.lines().map(str::to_owned).collect())
    }

    /// The process IDs of the workers' JVMs, in the order of their pods.
    pub(super) fn pids(&self) -> Result<Vec<u32>> {
        let uids: Result<Vec<_>> = self.pods()?.iter().map(|pod| self.fixture.uid(pod)).collect();
        self.fixture.local_cluster.processes_in_pods("java", &uids?)
    }

    /// The host's path to an absolute `path` in the first worker.
    pub(super) fn host_path(&self, path: &str) -> Result<PathBuf> {
        let pid = self.pids()?.first().copied().context("no worker runs")?;
        Ok(format!("/proc/{pid}/root{path}").into())
    }

    /// The logs of all workers, including those of killed containers.
    pub(super) fn logs(&self) -> Result<String> {
        let mut all = String::new();
        for pod in self.pods()? {
            all += &self.log(&pod)?;
        }
        Ok(all)
    }

    /// Sends a request with the client certificate, and returns the response's JSON or null.
    /// Retries, because Connect rejects requests during a rebalance.
    pub(super) fn request(&self, method: &str, path: &str, body: Option<&Value>) -> Result<Value> {
        let dir = tempfile::tempdir()?;
        let files = self.tls_files(dir.path())?;
        let mut curl = self.curl(&files, path)?;
        curl.arg("--cert").arg(files.path("tls.crt")).arg("--key").arg(files.path("tls.key"));
        curl.args(["--fail-with-body", "-X", method]);
        if let Some(body) = body {
            curl.args(["-H", "Content-Type: application/json", "-d", &body.to_string()]);
        }
        let mut response = String::new();
        self.fixture.kubernetes.until(&format!("{method} {path} succeeds"), TIMEOUT, || {
            response = process::output(&mut curl)?;
            Ok(true)
        })?;
        if response.is_empty() { Ok(Value::Null) } else { Ok(serde_json::from_str(&response)?) }
    }

    /// Writes the Secret of the REST API to `dir`.
    pub(super) fn tls_files(&self, dir: &Path) -> Result<UserFiles> {
        UserFiles::write(&self.fixture.get(&format!("secret/{}", self.names.tls_secret()))?, dir)
    }

    /// A request for `path` that trusts the workers' CA, without a client certificate.
    pub(super) fn curl(&self, files: &UserFiles, path: &str) -> Result<Command> {
        packages::ensure(&[("curl", "curl")])?;
        let mut curl = self.fixture.local_cluster.command_in_namespace("curl");
        curl.args(["--silent", "--show-error", "--noproxy", "*", "--max-time", "60", "--cacert"]);
        curl.arg(files.path("ca.crt"));
        curl.arg(format!("https://{}:{REST_PORT}{path}", self.names.api_host()));
        Ok(curl)
    }

    /// Runs all checks, also after one has failed, and reports each failure with diagnostics.
    pub(super) fn check_all(&self, checks: &[Check<'_>]) -> Result<()> {
        let mut failed = Vec::new();
        for (name, check) in checks {
            match self.explain(check()) {
                Ok(()) => self.fixture.log(&format!("ok: {name}")),
                Err(error) => {
                    self.fixture.log(&format!("FAILED: {name}: {error}"));
                    failed.push(*name);
                }
            }
        }
        ensure!(failed.is_empty(), "failed: {}", failed.join("; "));
        Ok(())
    }

    /// Adds the resources, the warning Events and the workers' logs to a failure.
    pub(super) fn explain<T>(&self, outcome: Result<T>) -> Result<T> {
        outcome.map_err(|error| {
            let mut text = error.to_string();
            for listing in [
                "get kafkaconnects,kafkamirrors,kafkausers,kafkatopics,pods -o wide",
                "get kafkaconnectors -o wide",
                "get events --field-selector=type=Warning --sort-by=.metadata.creationTimestamp",
            ] {
                let listed = self.fixture.kubectl(&listing.split(' ').collect::<Vec<_>>());
                text += &tail(listing, listed.unwrap_or_else(|error| error.to_string()).lines());
            }
            for pod in self.pods().unwrap_or_default() {
                let log = self.log(&pod).unwrap_or_else(|error| error.to_string());
                let is_error = |line: &&str| line.contains("ERROR") || line.contains("Exception:");
                text += &tail(&format!("errors of {pod}"), log.lines().filter(is_error));
                text += &tail(&format!("log of {pod}"), log.lines());
            }
            Failure::new(text)
        })
    }

    fn log(&self, pod: &str) -> Result<String> {
        let arguments = ["logs", pod, "-c", "connect", "--previous"];
        // Fails unless the container has restarted.
        let previous = self.fixture.kubectl(&arguments).unwrap_or_default();
        Ok(previous + &self.fixture.kubectl(&["logs", pod, "--all-containers"])?)
    }
}

fn tail<'a>(title: &str, lines: impl DoubleEndedIterator<Item = &'a str>) -> String {
    let last: Vec<&str> = lines.rev().take(LINES_SHOWN).collect();
    last.iter().rev().fold(format!("\n{title}:"), |text, line| format!("{text}\n  {line:.400}"))
}
