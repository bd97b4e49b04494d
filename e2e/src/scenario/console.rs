//! Enables the console on a running cluster, and follows a KafkaUser's session through a rolling
//! restart, a new session key and a new password.

use std::fs;
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{ensure, process};
use serde_json::{Value, json};

use super::context::{Fixture, READY_TIMEOUT, cluster_with};
use super::user::User;

pub(super) const CLUSTER: &str = "events";
const BROKERS: [&str; 3] = ["events-brokers-0", "events-brokers-1", "events-brokers-2"];
const ROLL_TIMEOUT: Duration = Duration::from_secs(360);
const KEY: &str = "console-session-key";

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    packages::ensure(&[("curl", "curl")])?;
    fixture.apply(&cluster_with(
        CLUSTER,
        "  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}\n",
        "  - {name: brokers, replicas: 3, storage: {size: 1Gi}}\n",
    ))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let console = json!({"listener": "secure", "actions": ["create-topic"]});
    fixture.patch_spec(CLUSTER, &json!({"console": console}))?;
    let status = &fixture.await_reconciled_cluster(CLUSTER, ROLL_TIMEOUT)?["status"];
    let url = format!("https://events-bootstrap.{}.svc:8083", fixture.namespace);
    ensure!(status["console"]["url"] == url, "no console in {status}");

    let user = User::create(fixture, CLUSTER, "app", "scram-sha-512", "orders")?;
    let mut browser = Browser { fixture, user };
    browser.await_status("401")?;
    browser.sign_in()?;
    survives_rolling_restart(&browser)?;
    applies_topic_manifest(&browser)?;
    replaces_key(&browser)?;
    replaces_password(&mut browser)
}

fn survives_rolling_restart(browser: &Browser<'_>) -> Result<()> {
    let (fixture, pods) = (browser.fixture, BROKERS.map(|name| format!("pod/{name}")));
    let before = pods.iter().map(|pod| fixture.uid(pod)).collect::<Result<Vec<_>>>()?;
    fixture.kubectl(&["rollout", "restart", "statefulset/events-brokers"])?;
    for (pod, uid) in pods.iter().zip(&before) {
        fixture.await_recreated(pod, uid, ROLL_TIMEOUT)?;
    }
    fixture.await_reconciled(CLUSTER, ROLL_TIMEOUT)?;
    browser.await_status("200")
}

fn applies_topic_manifest(browser: &Browser<'_>) -> Result<()> {
    let topic = json!({"name": "orders", "partitions": 2});
    let response = browser.post("/api/actions/create-topic", &topic)?;
    ensure!(browser.user.topics()?.is_empty(), "the console created the topic itself");
    browser.fixture.apply(response["yaml"].as_str().context(format!("no YAML in {response}"))?)?;
    browser.fixture.await_ready("kafkatopic/orders")?;
    let spec = &browser.fixture.get("kafkatopic/orders")?["spec"];
    ensure!(spec["partitions"] == 2, "the KafkaTopic has {spec}");
    Ok(())
}

fn replaces_key(browser: &Browser<'_>) -> Result<()> {
    let (fixture, patch) = (browser.fixture, json!({"data": {KEY: null}}).to_string());
    fixture.kubectl(&["patch", "secret/events-tls", "--type=merge", "-p", &patch])?;
    let has_key = || Ok(fixture.get("secret/events-tls")?["data"][KEY].is_string());
    fixture.kubernetes.until("there is a new key", ROLL_TIMEOUT, has_key)?;
    fixture.refresh_files(CLUSTER)?;
    browser.await_status("401")?;
    browser.sign_in()
}

fn replaces_password(browser: &mut Browser<'_>) -> Result<()> {
    let (fixture, before) = (browser.fixture, browser.fixture.uid("secret/app")?);
    fixture.kubectl(&["delete", "secret/app"])?;
    fixture.kubectl(&["annotate", "kafkauser/app", "touched=true"])?;
    fixture.await_recreated("secret/app", &before, READY_TIMEOUT)?;
    browser.await_status("401")?;
    browser.user.renew()?;
    browser.sign_in()
}

/// curl with a cookie jar. It opens `localhost`, as through a port-forward, and verifies that name.
pub(super) struct Browser<'a> {
    /// The namespace of [`CLUSTER`].
    pub fixture: &'a Fixture<'a>,
    pub user: User<'a>,
}

impl Browser<'_> {
    pub(super) fn sign_in(&self) -> Result<()> {
        let name = self.user.files.text("username")?;
        let password = self.user.files.text("password")?;
        let session = self.post("/auth/login", &json!({"username": name, "password": password}))?;
        ensure!(session["user"] == name, "signing in returned {session}");
        self.await_status("200")
    }

    /// Waits until each broker responds with `expected` to the cookie of the last sign-in.
    pub(super) fn await_status(&self, expected: &str) -> Result<()> {
        for broker in BROKERS {
            let host = format!("{broker}.events-brokers");
            let options = ["-o", "/dev/null", "-w", "%{http_code}"];
            let has_status = || Ok(self.curl(&host, "/api/features", &options)? == expected);
            let what = format!("{broker} responds with {expected}");
            self.fixture.kubernetes.until(&what, READY_TIMEOUT, has_status)?;
        }
        Ok(())
    }

    pub(super) fn get(&self, path: &str) -> Result<Value> {
        Ok(serde_json::from_str(&self.curl("events-bootstrap", path, &["--fail-with-body"])?)?)
    }

    fn post(&self, path: &str, body: &Value) -> Result<Value> {
        let [file, jar] = ["body", "cookies"].map(|name| self.user.files.path(name));
        fs::write(&file, body.to_string())?;
        let (data, jar) = (format!("@{}", file.display()), jar.display().to_string());
        let options = ["--fail-with-body", "-H", "x-barnabas-ui: 1", "--json", &data, "-c", &jar];
        Ok(serde_json::from_str(&self.curl("events-bootstrap", path, &options)?)?)
    }

    fn curl(&self, host: &str, path: &str, options: &[&str]) -> Result<String> {
        let mut curl = self.fixture.local_cluster.command_in_namespace("curl");
        curl.args(["--silent", "--show-error", "--noproxy", "*", "--max-time", "30"]).args(options);
        curl.arg("--cacert").arg(self.user.files.path("ca.crt"));
        curl.arg("-b").arg(self.user.files.path("cookies"));
        curl.arg("--connect-to").arg(format!("::{host}.{}.svc:", self.fixture.namespace));
        process::output(curl.arg(format!("https://localhost:8083{path}")))
    }
}
