//! Causes the incidents of the manual on a cluster with default settings, and ends them with its
//! commands. Flux's engine reapplies the manifests throughout.

mod git;

use std::fs;
use std::process::Command;
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kubernetes::condition;
use barnabas_testkit::seaweedfs::SECRET_KEY;
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{ensure, process, repository};
use serde_json::{Value, json};

use self::git::Git;
use crate::scenario::application::{Application, PROGRESS, THROTTLED};
use crate::scenario::brokers::Brokers;
use crate::scenario::console::{Browser, CLUSTER};
use crate::scenario::context::{Fixture, READY_TIMEOUT};
use crate::scenario::small_volumes::with_volumes;
use crate::scenario::store::{Store, apply_credentials};
use crate::scenario::user::User;

const PAGE: &str = "docs/troubleshooting/incidents.md";
const VOLUME_BYTES: u64 = 256 << 20;
/// Includes the time that a volume takes to fill.
const REPORT_TIMEOUT: Duration = Duration::from_secs(240);
/// The exit code of `status` during an outage.
const UNHEALTHY: i32 = 3;

pub(super) fn run(owner: &Fixture<'_>) -> Result<()> {
    packages::ensure(&[("curl", "curl")])?;
    let (store, page) = (Store::start(owner)?, fs::read_to_string(repository().join(PAGE))?);
    with_volumes(owner, VOLUME_BYTES, |_| {
        owner.in_sibling("shop", |shop| {
            git::reapply(owner, manifests(owner, shop, &store), |git| {
                let console = Browser { fixture: owner, user: User::load(owner, "admin")? };
                console.await_status("401")?;
                console.sign_in()?;
                let on_call = OnCall { owner, git, console, page: &page };
                let tracker = User::load(owner, "tracker")?;
                on_call.flood(&tracker).context("a flood")?;
                on_call.full_volume(&tracker).context("a full volume")?;
                on_call.full_tenant(&User::load(shop, "app")?).context("a full tenant")?;
                on_call.dead_broker().context("a dead broker")?;
                on_call.failing_bucket().context("a failing bucket")
            })
        })
    })
}

fn manifests(owner: &Fixture<'_>, shop: &Fixture<'_>, store: &Store) -> Vec<Value> {
    let object = |fixture: &Fixture<'_>, kind: &str, name: &str, mut spec: Value| {
        if kind != "KafkaCluster" {
            spec["clusterRef"] = json!({"name": CLUSTER});
        }
        if fixture.namespace != owner.namespace {
            spec["clusterRef"]["namespace"] = json!(owner.namespace);
        }
        let metadata = json!({"name": name, "namespace": fixture.namespace});
        let version = "kafka.barnabas.dev/v1alpha1";
        json!({"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec})
    };
    let scram = json!({"type": "scram-sha-512"});
    let cluster = json!({
        "nodePools": [{"name": "brokers", "replicas": 3, "storage": {"size": "256Mi"}}],
        "listeners": [{"name": "secure", "port": 9093, "tls": true, "authentication": scram}],
        "console": {"listener": "secure"},
        "tieredStorage": store.spec(CLUSTER, &json!({})),
    });
    let tenant = json!({
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": shop.namespace}},
        "topicPrefixes": ["shop."],
        "limits": {"storedBytes": "10Mi"},
    });
    let admin = json!({"authentication": scram, "acls": [
        {"topics": ["*"], "groups": ["*"], "operations": ["All"]},
        {"resource": {"type": "Cluster"}, "operations": ["All"]},
    ]});
    let writer = |topic: &str| {
        let acl = json!({"topics": [topic], "operations": ["Write"]});
        json!({"authentication": scram, "acls": [acl]})
    };
    vec![
        object(owner, "KafkaCluster", CLUSTER, cluster),
        object(owner, "KafkaTenant", "shop", tenant),
        object(owner, "KafkaUser", "admin", admin),
        object(owner, "KafkaUser", "tracker", writer("clicks")),
        object(owner, "KafkaTopic", "clicks", json!({"partitions": 1})),
        object(owner, "KafkaTopic", "cache", json!({"partitions": 3, "replicas": 1})),
        object(owner, "KafkaTopic", "audit", json!({"partitions": 3, "replicas": 2})),
        object(shop, "KafkaUser", "app", writer("shop.logs")),
        object(shop, "KafkaTopic", "shop.logs", json!({"partitions": 1})),
    ]
}

/// The owner of the cluster, with the page at hand.
struct OnCall<'a> {
    owner: &'a Fixture<'a>,
    git: &'a Git<'a>,
    console: Browser<'a>,
    page: &'a str,
}

impl OnCall<'_> {
    fn flood(&self, user: &User<'_>) -> Result<()> {
        let mut flood = Application::workload(self.owner, user, "", "clicks ship 1 3000")?;
        flood.await_lines(PROGRESS, 1)?;
        let clients = self.rows("top clients")?;
        ensure!(clients[0]["user"] == "tracker", "the busiest clients are {clients}");
        self.follow("user throttle tracker --quota producer_byte_rate=1Mi")?;
        self.git.await_sync()?;
        let blocks = self.rows("user blocks")?;
        ensure!(blocks[0]["name"] == "tracker", "a sync left the blocks {blocks}");
        let count = flood.count(THROTTLED)? + 1;
        flood.await_lines(THROTTLED, count)?;
        drop(flood);
        self.follow("user unblock tracker")
    }

    fn full_volume(&self, user: &User<'_>) -> Result<()> {
        let producer = Application::workload(self.owner, user, "", "clicks ship 1 20000")?;
        self.await_cause("VolumeFull", "largest topics: clicks", UNHEALTHY)?;
        drop(producer);
        let topics = self.rows("top topics --by local")?;
        ensure!(topics[0]["name"] == "clicks", "the largest topics are {topics}");
        self.follow("topic pause clicks")?;
        self.follow("topic alter clicks --set retention.bytes=10000000")?;
        self.git.await_sync()?;
        let status = &self.owner.get("kafkatopic/clicks")?["status"];
        ensure!(status["paused"] == true, "a sync ended the pause: {status}");
        self.await_end(&["VolumeFull"])?;
        self.await_write(user, "clicks")?;
        self.git.commit("clicks", "config", json!({"retention.bytes": 10_000_000}))?;
        self.follow("topic resume clicks")
    }

    fn full_tenant(&self, user: &User<'_>) -> Result<()> {
        let mut producer = Application::workload(self.owner, user, "", "shop.logs ship 1 2000")?;
        producer.await_lines("POLICY_VIOLATION", 1)?;
        self.await_cause("TenantAtLimit", "shop at storedBytes", 0)?;
        let usage = self.rows("tenant usage")?;
        ensure!(usage.to_string().contains("\"reached\""), "no limit is reached: {usage}");
        self.follow("topic trim shop.logs --to -1000")?;
        self.await_end(&["TenantAtLimit"])?;
        self.await_write(user, "shop.logs")
    }

    /// The broker's volume ties its pod to a cordoned node.
    fn dead_broker(&self) -> Result<()> {
        let (owner, broker) = (self.owner, Brokers::new(self.owner, CLUSTER).by_id(2)?);
        let host =
            json!({"key": "kubernetes.io/hostname", "operator": "In", "values": [broker.node]});
        let terms = json!({"nodeSelectorTerms": [{"matchExpressions": [host]}]});
        let patch = json!({"spec": {"nodeAffinity": {"required": terms}}}).to_string();
        let volume = format!("pv/{}-{}", owner.namespace, broker.id);
        owner.kubectl(&["patch", &volume, "--type=merge", "-p", &patch])?;
        owner.kubectl(&["cordon", &broker.node])?;
        let reported = owner
            .kubectl(&["delete", "pod", &broker.pod, "--grace-period=0", "--force"])
            .and_then(|_| self.await_cause("PartitionsOffline", "(cache-", UNHEALTHY))
            .and_then(|()| self.await_cause("PartitionsUnderMinIsr", "(audit-", UNHEALTHY));
        owner.kubectl(&["uncordon", &broker.node])?;
        reported?;
        self.await_end(&["PartitionsOffline", "PartitionsUnderMinIsr"])
    }

    fn failing_bucket(&self) -> Result<()> {
        apply_credentials(self.owner, "expired")?;
        self.owner.refresh_files(CLUSTER)?;
        self.await_cause("BackupFailing", "backups are failing", 0)?;
        apply_credentials(self.owner, SECRET_KEY)?;
        self.owner.refresh_files(CLUSTER)?;
        self.await_end(&["BackupFailing"])?;
        self.git.await_sync()
    }

    /// Waits until every view has the problem `kind`, and `summary` in its text.
    fn await_cause(&self, kind: &str, summary: &str, exit_code: i32) -> Result<()> {
        let took = self.owner.kubernetes.until(kind, REPORT_TIMEOUT, || {
            self.check_views(exit_code, |text| text.contains(kind) && text.contains(summary))
        })?;
        self.owner.log(&format!("all views report {kind} after {took:.0?}"));
        Ok(())
    }

    fn await_end(&self, kinds: &[&str]) -> Result<()> {
        let took = self.owner.kubernetes.until("the incident ends", READY_TIMEOUT, || {
            self.check_views(0, |text| !kinds.iter().any(|kind| text.contains(kind)))
        })?;
        self.owner.log(&format!("the incident ended after {took:.0?}"));
        Ok(())
    }

    /// Fails unless the `Warning` condition, `status` and the console satisfy `is_expected`.
    fn check_views(&self, exit_code: i32, is_expected: impl Fn(&str) -> bool) -> Result<bool> {
        let cluster = self.owner.get(&format!("kafkacluster/{CLUSTER}"))?;
        let warning = condition(&cluster, "Warning").map_or_default(Value::to_string);
        ensure!(is_expected(&warning), "the conditions are {}", cluster["status"]["conditions"]);

        let output = self.cli("status --output json")?.output()?;
        let messages = String::from_utf8_lossy(&output.stderr);
        let report: Value = serde_json::from_slice(&output.stdout).context(&messages)?;
        // This note and the Events repeat the operator's reason, which would prove nothing.
        let own: Vec<&str> = messages.lines().filter(|it| !it.contains("warns of")).collect();
        let status = format!("{} {}", report["problems"], own.join("\n"));
        let is_right = output.status.code() == Some(exit_code) && is_expected(&status);
        ensure!(is_right, "status ended with {}: {status}", output.status);

        let problems = &self.console.get("/api/cluster")?["problems"];
        let is_right = problems.is_array() && is_expected(&problems.to_string());
        ensure!(is_right, "the console shows {problems}");
        Ok(true)
    }

    fn await_write(&self, user: &User<'_>, topic: &str) -> Result<()> {
        let write = || user.send(topic, "recovered\n").map(|()| true);
        self.owner.kubernetes.until("writes succeed", READY_TIMEOUT, write).map(drop)
    }

    fn follow(&self, line: &str) -> Result<()> {
        process::output(&mut self.documented(line)?).map(drop)
    }

    fn rows(&self, line: &str) -> Result<Value> {
        let printed = process::output(self.documented(line)?.args(["--output", "json"]))?;
        Ok(serde_json::from_str(&printed)?)
    }

    fn documented(&self, line: &str) -> Result<Command> {
        ensure!(self.page.contains(&format!("barnabas {line}")), "{PAGE} lacks `{line}`");
        self.cli(line)
    }

    fn cli(&self, line: &str) -> Result<Command> {
        let mut command = self.owner.barnabas()?;
        command.args(["--user", "admin"]).args(line.split(' '));
        Ok(command)
    }
}
