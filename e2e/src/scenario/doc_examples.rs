//! Runs the Kubernetes documentation's commands verbatim: create the samples, connect to them and
//! manage the brokers.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::image::{Entry, Image};
use barnabas_testkit::release::{self, samples};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::user_secret::UserFiles;
use barnabas_testkit::{artifacts, ensure, ports, repository};
use tempfile::TempDir;

use crate::docs::{Block, DocTest, Page, Shell};
use crate::scenario::context::{Fixture, READY_TIMEOUT};

/// The cluster of the samples, and the broker that gets a new disk and is restarted.
const CLUSTER: &str = "events";
const BROKER: &str = "events-brokers-1";
/// The documentation's `cluster.yaml`, without its node pools.
const LISTENERS: &str = "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaCluster
metadata: {name: events}
spec:
  schemaRegistry: {}
  restProxy: {}
  console: {listener: secure, actions: [produce, resend, reset-offsets, create-topic]}
  listeners:
  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}
";
/// Timeout for a restart. The active controller restarts last.
const ROLLOUT_TIMEOUT: Duration = Duration::from_secs(360);
/// Sample record values.
const TYPED: &str = "typed by hand";
const LATER: &str = "sent later";

/// The environment in which the examples run.
struct Walkthrough<'a> {
    fixture: &'a Fixture<'a>,
    dir: &'a Path,
    shell: Shell,
    /// The local port of `forward`.
    port: u16,
}

/// Follows the pages for Kubernetes.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    // The first example creates the namespace.
    fixture.kubernetes.kubectl(&["delete", "namespace", &fixture.namespace])?;
    let dir = TempDir::with_prefix("barnabas-manual-")?;
    let walkthrough = Walkthrough::new(fixture, dir.path())?;
    walkthrough.create_first_cluster()?;
    let mut page = Page::open("docs/applications/connect.md", DocTest::Kubernetes)?;
    walkthrough.check_forward(&mut page)?;
    walkthrough.use_client_pod(&mut page)?;
    page.finish()?;
    walkthrough.use_admin_tools()?;
    walkthrough.grant_team_access()?;
    walkthrough.scale_up()?;
    let drain = walkthrough.reassign_partitions()?;
    walkthrough.replace_volume()?;
    walkthrough.restart_brokers()?;
    walkthrough.show_status()?;
    walkthrough.annotate_cluster(&drain)?;
    walkthrough.replace_cas()
}

impl<'a> Walkthrough<'a> {
    fn new(fixture: &'a Fixture<'a>, dir: &'a Path) -> Result<Self> {
        packages::ensure(&[("kcat", "kcat"), ("curl", "curl")])?;
        let [port] = ports::free()?;
        let (place, namespace) = (dir.display(), &fixture.namespace);
        let substitutions = vec![
            // Must be first, because later replacements may contain `/tmp/`.
            ("/tmp/", format!("{place}/")),
            ("8082:8082", format!("{port}:8082")),
            ("127.0.0.1:8082", format!("127.0.0.1:{port}")),
            ("/user", format!("{place}/user")),
            ("~/.cargo/bin", place.to_string()),
            ("$SERVERS", format!("$(cat {place}/user/bootstrap.servers)")),
            ("-n kafka", format!("-n {namespace}")),
            ("namespace kafka", format!("namespace {namespace}")),
            ("orders-app forward", format!("orders-app forward --port {port}")),
            ("./kafka-console-producer.sh", format!("echo {TYPED} | ./kafka-console-producer.sh")),
        ];
        let shell = Shell::new(dir, substitutions);
        shell.install_for(fixture.local_cluster, "kubectl")?;
        // The operator and the samples are there already.
        shell.install("make", &Command::new("true"))?;
        shell.install("kcat", &fixture.local_cluster.command_in_namespace("kcat"))?;
        shell.install_kafka_tools_in(fixture.local_cluster)?;
        shell.link("barnabas", &artifacts::cli()?)?;
        shell.link("manifests", &repository().join("manifests"))?;
        shell.write(&release::samples_file(), &samples::manifest()?)?;
        Ok(Self { fixture, dir, shell, port })
    }

    fn create_first_cluster(&self) -> Result<()> {
        let mut page = Page::open("docs/start/install.md", DocTest::Kubernetes)?;
        page.run(&self.shell, "barnabas-samples")?;
        self.install_plugin()?;
        page.run(&self.shell, "produce orders")?;
        let read = page.run_last(&self.shell, "consume orders")?;
        ensure!(read == "hello\n", "consumed {read:?}");
        let mut page = Page::open("docs/applications/http.md", DocTest::Kubernetes)?;
        let forward = page.start(&self.shell, "port-forward")?;
        forward.await_output("Forwarding from")?;
        let sent = page.run_last(&self.shell, "value_schema_id")?;
        ensure!(sent.contains(r#""error_code":null"#), "the REST proxy returned {sent:?}");
        Ok(())
    }

    fn install_plugin(&self) -> Result<()> {
        let page = Page::section(
            "docs/cli/connect.md",
            "Install the kubectl plugin",
            DocTest::Kubernetes,
        )?;
        let topics = page.run_last(&self.shell, "ln -s")?;
        ensure!(topics.contains("orders"), "the topics are {topics:?}");
        let page = Page::section(
            "docs/cli/connect.md",
            "Print a client configuration",
            DocTest::Kubernetes,
        )?;
        let settings = page.run_last(&self.shell, "user config")?;
        ensure!(settings.contains("spring.kafka."), "the settings are {settings:?}");
        Ok(())
    }

    /// Runs the `forward` examples of two pages.
    fn check_forward(&self, page: &mut Page) -> Result<()> {
        let list = format!("barnabas --bootstrap 127.0.0.1:{} topic list", self.port);
        let forward = page.start(&self.shell, "--user orders-app forward")?;
        forward.await_port(self.port)?;
        let topics = self.shell.run(&list)?;
        ensure!(topics.contains("orders"), "forwarded, the topics are {topics:?}");
        drop(forward);
        let mut page = Page::open("docs/applications/laptop.md", DocTest::Kubernetes)?;
        page.start(&self.shell, "kubectl barnabas")?.await_output(&self.port.to_string())?;
        page.finish()
    }

    /// Runs the in-pod commands on the host, with the files that the pod mounts.
    fn use_client_pod(&self, page: &mut Page) -> Result<()> {
        self.load_shell_image()?;
        page.run(&self.shell, "manifests/client.yaml")?;
        self.mount_secret("orders-app")?;
        let mut quickstart = Page::open("CONTRIBUTING.md", DocTest::Kubernetes)?;
        let shown = quickstart.run(&self.shell, "make up")?;
        ensure!(
            shown.contains("kafkauser.kafka.barnabas.dev/orders-app"),
            "unexpected output: {shown}"
        );
        quickstart.start(&self.shell, "kafka-console-producer.sh")?.await_output(TYPED)?;
        quickstart.finish()?;
        let produce = "kubectl barnabas -n kafka --user orders-app produce orders";
        self.shell.run(&format!("echo {LATER} | {produce}"))?;
        page.start(&self.shell, "kafka-console-consumer.sh")?.await_output(LATER)?;
        let read = page.run(&self.shell, "kcat -F")?;
        ensure!(read.contains(TYPED) && read.contains(LATER), "kcat reads {read:?}");
        Ok(())
    }

    /// Substitutes a shell-only image for the Kafka tools image, which needs internet access.
    fn load_shell_image(&self) -> Result<()> {
        let manifest = fs::read_to_string(repository().join("manifests/client.yaml"))?;
        let mut lines = manifest.lines();
        let name =
            lines.find_map(|line| line.trim().strip_prefix("image: ")).context("no image")?;
        let script = self.dir.join("shell");
        fs::write(&script, "#!/bin/sh\nexec /bin/sh \"$@\"\n")?;
        let busybox = PathBuf::from("/bin/busybox");
        let files = [("bin/sh", &busybox), ("bin/sleep", &busybox), ("bin/bash", &script)];
        let entry =
            |(path, from): (&str, &PathBuf)| Entry { path: path.to_owned(), from: from.clone() };
        let mut image = Image::busybox();
        image.name = name.to_owned();
        image.entries = files.map(entry).into();
        image.dirs = vec!["opt/kafka/bin".to_owned()];
        let archive = self.dir.join("image.tar");
        image.write(&archive)?;
        self.fixture.local_cluster.load_archive(&archive)
    }

    /// The Secret of a user, as a pod mounts it at `/user`.
    fn mount_secret(&self, user: &str) -> Result<()> {
        let dir = self.dir.join("user");
        fs::create_dir_all(&dir)?;
        UserFiles::write(&self.fixture.get(&format!("secret/{user}"))?, &dir).map(|_| ())
    }

    fn use_admin_tools(&self) -> Result<()> {
        let mut page =
            Page::section("docs/cli/connect.md", "Run Kafka's own tools", DocTest::Kubernetes)?;
        page.run(&self.shell, "metadata: {name: admin}")?;
        self.mount_secret("admin")?;
        let topics = page.run_last(&self.shell, "kafka-topics.sh")?;
        ensure!(topics.contains("Topic: orders"), "the administrator sees {topics:?}");
        Ok(())
    }

    fn scale_up(&self) -> Result<()> {
        let mut page = Page::section("docs/operations/scale.md", "Scale up", DocTest::Kubernetes)?;
        let pools = page.configuration("replicas: 5")?;
        self.shell.write("cluster.yaml", &format!("{LISTENERS}{pools}"))?;
        page.run(&self.shell, "-f cluster.yaml")?;
        page.finish()
    }

    /// Moves replicas. Returns the drain annotation example to run later, because that drain is
    /// never undone and would compete with the manual reassignment.
    fn reassign_partitions(&self) -> Result<Block> {
        let mut page =
            Page::section("docs/operations/scale.md", "Drain a broker", DocTest::Kubernetes)?;
        page.run(&self.shell, "drain 2")?;
        let drain = page.take("drain-2=true")?;
        page.finish()?;
        // The scale-up may still be restarting brokers, and the tool rejects one that is down.
        self.fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
        let page = Page::section(
            "docs/operations/scale.md",
            "Move partitions by hand",
            DocTest::Kubernetes,
        )?;
        let moved = page.run_last(&self.shell, "kafka-reassign-partitions.sh")?;
        ensure!(moved.contains("orders-0"), "unexpected output: {moved:?}");
        Ok(drain)
    }

    /// Checks that owners can create KafkaTenants and namespace editors can create KafkaUsers.
    fn grant_team_access(&self) -> Result<()> {
        let page = Page::open("docs/reference/rbac.md", DocTest::Kubernetes)?;
        page.run_last(&self.shell, "create rolebinding")?;
        let edit = "kubectl create rolebinding team -n kafka --group=TEAM --clusterrole=edit";
        self.shell.run(edit)?;
        for (group, resource) in [("GROUP", "kafkatenants"), ("TEAM", "kafkausers")] {
            let subject = format!("--as=somebody --as-group={group}");
            self.shell.run(&format!("kubectl auth can-i create {resource} -n kafka {subject}"))?;
        }
        let tenants = "kubectl auth can-i create kafkatenants -n kafka --as=somebody";
        let allowed = self.shell.run(&format!("{tenants} --as-group=TEAM || true"))?;
        ensure!(allowed.trim() == "no", "a team can create KafkaTenants: {allowed}");
        Ok(())
    }

    fn replace_volume(&self) -> Result<()> {
        let mut page = Page::open("docs/operations/storage.md", DocTest::Kubernetes)?;
        self.fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
        let disk = format!("pvc/data-{BROKER}");
        let before = self.fixture.uid(&disk)?;
        let watch = page.start(&self.shell, "delete pvc")?;
        self.fixture.await_recreated(&disk, &before, READY_TIMEOUT)?;
        self.fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
        drop(watch);
        page.finish()
    }

    fn restart_brokers(&self) -> Result<()> {
        let mut page = Page::open("docs/operations/rollouts.md", DocTest::Kubernetes)?;
        let pod = format!("pod/{BROKER}");
        for commands in ["restart 1", "rollout restart"] {
            self.fixture.await_ready(&pod)?;
            let before = self.fixture.uid(&pod)?;
            page.run(&self.shell, commands)?;
            self.fixture.await_recreated(&pod, &before, ROLLOUT_TIMEOUT)?;
        }
        page.finish()
    }

    fn show_status(&self) -> Result<()> {
        let page = Page::open("docs/reference/conditions.md", DocTest::Kubernetes)?;
        let shown = page.run_last(&self.shell, "get kafkacluster events")?;
        ensure!(shown.contains("kind: KafkaCluster"), "unexpected output: {shown}");
        Ok(())
    }

    fn annotate_cluster(&self, drain: &Block) -> Result<()> {
        let printed = self.shell.run(&drain.text)?;
        ensure!(printed.contains("annotated"), "drain-2: {printed:?}");
        Ok(())
    }

    fn replace_cas(&self) -> Result<()> {
        let page = Page::section(
            "docs/security/tls.md",
            "Enable TLS and authentication",
            DocTest::Kubernetes,
        )?;
        page.run_last(&self.shell, "get secret events-tls")?;
        let ca = self.shell.run("cat ca.crt")?;
        ensure!(ca.contains("BEGIN CERTIFICATE"), "ca.crt contains {ca:?}");
        let mut page =
            Page::section("docs/security/tls.md", "Replace the CAs", DocTest::Kubernetes)?;
        page.run(&self.shell, "replace=true")?;
        self.fixture.kubernetes.until("clients trust a second CA", READY_TIMEOUT, || {
            self.mount_secret("orders-app")?;
            let ca_bundle = fs::read_to_string(self.dir.join("user/ca.crt"))?;
            Ok(ca_bundle.matches("BEGIN CERTIFICATE").count() == 2)
        })?;
        page.finish()
    }
}
