//! Uses only release artifacts to install the operator with and without Helm, run a cluster and
//! reach it with `kubectl barnabas`. Then publishes them, installs from the registry and imports a
//! Strimzi cluster.

mod registry;
mod strimzi;

use std::fs;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use barnabas_testkit::artifacts::{self, Architecture, Binaries};
use barnabas_testkit::cluster::until;
use barnabas_testkit::deployment::{self, OPERATOR_NAMESPACE};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::release::{self, ReleaseBinaries};
use barnabas_testkit::test_cluster::{LocalCluster, packages};
use barnabas_testkit::{ensure, ports, process};

use crate::docs::{DocTest, Page, Shell};
use crate::quickstart::{Budget, format_with_budget};
use crate::scenario::brokers::{Brokers, THREE_NODE_POOL};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with, topic_manifest};
use crate::scenario::{await_removal, clean_up, release_files};
use registry::Registry;

/// A prefix that no other image uses.
const REGISTRY: &str = "localhost/release";
const CLUSTER: &str = "released";
const LISTENER: &str =
    "  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}\n";
/// The only user, which the CLI selects automatically.
const USER: &str = "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: admin}
spec:
  clusterRef: {name: released}
  authentication: {type: scram-sha-512}
  acls:
  - {topics: ['*'], groups: ['*'], operations: [All]}
  - {resource: {type: Cluster}, operations: [All]}
";
const LINE: &str = "outlives its operator\n";
/// Waits for a newly installed operator, then uninstalls it. Only the last uninstall needs the
/// hooks that remove finalizers.
const REPLACE: &str = "kubectl rollout status deployment/barnabas-operator -n barnabas-system \
     --timeout=120s
helm uninstall barnabas-operator -n barnabas-system --no-hooks --wait";
/// Prints the image of a sample broker.
const IMAGE: &str =
    "kubectl get pod events-brokers-0 -n kafka -o jsonpath='{.spec.containers[0].image}'";

const CLUSTER_READY: Budget = ("three brokers with TLS are Ready", 60);
const USER_READY: Budget = ("a user has the settings of its client", 10);
const RECORD_READ: Budget = ("a topic is created, a record sent and read", 10);
const STATUS_SHOWN: Budget = ("the status is shown", 1);
const RECORD_FORWARDED: Budget = ("kcat reads the record through `forward`", 5);

/// Installs the manifest, then replaces it with the chart without restarting brokers.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let dir = match release_files::prebuilt_dir() {
        Some(given) => given,
        None => package_release(temporary.path())?,
    };
    deployment::uninstall(&fixture.kubernetes)?;
    release_files::load(fixture.local_cluster, &dir)?;
    let manifest = dir.join(release::manifest_file()).display().to_string();
    // Another release may have left its custom resources.
    let server_side = ["apply", "--server-side", "--force-conflicts", "-f", &manifest];
    fixture.kubernetes.kubectl(&server_side)?;
    let operator = "deployment/barnabas-operator";
    fixture.kubernetes.kubectl(&[
        "rollout",
        "status",
        operator,
        "-n",
        OPERATOR_NAMESPACE,
        "--timeout=120s",
    ])?;
    timed(fixture, CLUSTER_READY, || {
        fixture.apply(&cluster_with(CLUSTER, LISTENER, THREE_NODE_POOL))?;
        fixture.await_ready(&format!("kafkacluster/{CLUSTER}"))
    })?;
    let brokers = Brokers::new(fixture, CLUSTER);
    let before = brokers.list()?;
    for broker in &before {
        check_release_image(fixture, &broker.pod, &dir)?;
    }
    let cli = Cli::new(fixture, &dir, temporary.path())?;
    cli.run_quickstart()?;

    // The custom resources have no such label, and stay.
    let labelled = ["delete", "-f", &manifest, "-l", "app.kubernetes.io/name=barnabas-operator"];
    fixture.kubernetes.kubectl(&labelled)?;
    let chart = dir.join(release::chart_file());
    deployment::install_chart(&fixture.kubernetes, &chart, &[])?;
    fixture.apply(&topic_manifest(CLUSTER, "kept", "  partitions: 2\n"))?;
    fixture.await_ready("kafkatopic/kept")?;
    ensure!(brokers.list()? == before, "the chart restarted a broker of the manifest");
    let read = cli.run("consume kept --exit")?;
    ensure!(read == LINE, "read {read:?}");

    deployment::uninstall(&fixture.kubernetes)?;
    ensure!(brokers.list()? == before, "the removal of the operator touched a broker");
    run_doc_examples(fixture, &dir)?;
    // Later scenarios expect the operator built from the checkout.
    deployment::install(&fixture.kubernetes, &[])
}

/// Runs `work` and prints its duration and budget.
fn timed<T>(fixture: &Fixture<'_>, budget: Budget, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let started_at = Instant::now();
    let done = work()?;
    fixture.log(&format_with_budget(started_at.elapsed(), budget));
    Ok(done)
}

/// Packages the binaries under test as a release.
fn package_release(parent: &Path) -> Result<PathBuf> {
    let Binaries { broker, operator } = Binaries::build()?;
    let command_line = artifacts::cli()?;
    let programs = ReleaseBinaries {
        architecture: Architecture::Amd64,
        broker: stripped(&broker, &parent.join("barnabas-broker"))?,
        operator: stripped(&operator, &parent.join("barnabas-operator"))?,
        cli: stripped(&command_line, &parent.join("barnabas-cli"))?,
        macos_cli: None,
    };
    let dir = parent.join("release");
    release::write(&dir, REGISTRY, &[programs])?;
    Ok(dir)
}

/// Strips debug info, which is over half of a binary, as a release does.
fn stripped(binary: &Path, target: &Path) -> Result<PathBuf> {
    process::output(Command::new("strip").arg("--strip-debug").arg("-o").arg(target).arg(binary))?;
    Ok(target.to_owned())
}

fn check_release_image(fixture: &Fixture<'_>, pod: &str, dir: &Path) -> Result<()> {
    let images = release_files::images(dir)?;
    let path = "jsonpath={.spec.containers[0].image}";
    let image = fixture.kubectl(&["get", "pod", pod, "-o", path])?;
    ensure!(images.contains(&image), "{image} is not of the release: {images:?}");
    Ok(())
}

/// Installs the release's CLI as a kubectl plugin.
fn unpack_plugin(dir: &Path, programs: &Path) -> Result<()> {
    let mut unpack = Command::new("tar");
    unpack.arg("-xzf").arg(dir.join(release::cli_file(Architecture::Amd64)));
    process::output(unpack.arg("-C").arg(programs))?;
    Ok(fs::rename(programs.join("barnabas"), programs.join("kubectl-barnabas"))?)
}

/// Runs the documentation's release examples in new namespaces.
fn run_doc_examples(fixture: &Fixture<'_>, dir: &Path) -> Result<()> {
    let (work_dir, stored) = (tempfile::tempdir()?, tempfile::tempdir()?);
    let registry = Registry::start(fixture.local_cluster, stored.path())?;
    let fixtures = ["manual", "moved"].map(|name| fixture.sibling(name));
    let shell = shell(&fixtures, work_dir.path(), &std::path::absolute(dir)?, &registry)?;
    let result = run_pages(&shell, &registry);
    let cleaned = fixtures.each_ref().map(clean_up);
    result?;
    for (fixture, cleaned) in fixtures.iter().zip(cleaned) {
        cleaned?;
        await_removal(&fixture.kubernetes, &fixture.namespace)?;
    }
    Ok(())
}

/// Builds a shell with the release artifacts and a registry account. `inner` and `moved` replace
/// the namespaces `kafka` and `events`.
fn shell(
    [inner, moved]: &[Fixture<'_>; 2],
    work_dir: &Path,
    dir: &Path,
    registry: &Registry,
) -> Result<Shell> {
    let images = release_files::images(dir)?;
    let path = image_path(images.first().context("the release names no image")?);
    let Registry { writers, readers, .. } = registry;
    let account = Registry::account();
    let values = format!("global.imageRegistry={readers},image.useGlobalRegistry=true");
    let substitutions = vec![
        ("-n kafka", format!("-n {}", inner.namespace)),
        ("namespace kafka", format!("namespace {}", inner.namespace)),
        ("-n events", format!("-n {}", moved.namespace)),
        ("namespace events", format!("namespace {}", moved.namespace)),
        // This registry has no TLS.
        ("skopeo login", format!("skopeo login --tls-verify=false {account}")),
        ("skopeo copy", "skopeo copy --dest-tls-verify=false".to_owned()),
        ("helm registry login", format!("helm registry login --plain-http {account}")),
        ("oci://", "--plain-http oci://".to_owned()),
        // The images are named for a different registry.
        ("--create-namespace", format!("--create-namespace --set {values}")),
        ("REGISTRY", format!("{writers}/{path}")),
        ("HOST", writers.clone()),
        ("VERSION", release::VERSION.to_owned()),
        ("FOLDER", dir.display().to_string()),
    ];
    let shell = Shell::new(work_dir, substitutions);
    for name in [release::image_file("broker"), release::image_file("operator")] {
        shell.link(&name, &dir.join(&name))?;
    }
    shell.link(&release::chart_file(), &dir.join(release::chart_file()))?;
    shell.install_for(inner.local_cluster, "kubectl")?;
    install_publishers(&shell, inner.local_cluster, work_dir)?;
    unpack_plugin(dir, work_dir)?;
    shell.link("barnabas", &work_dir.join("kubectl-barnabas"))?;
    Ok(shell)
}

/// Installs skopeo and helm, with their registry credentials stored in `work_dir`.
fn install_publishers(shell: &Shell, local_cluster: &LocalCluster, work_dir: &Path) -> Result<()> {
    packages::ensure(&[("skopeo", "skopeo")])?;
    let mut skopeo = local_cluster.command_in_namespace("env");
    skopeo.arg(format!("REGISTRY_AUTH_FILE={}", work_dir.join("skopeo.json").display()));
    // Ignore the host's signature policy.
    shell.install("skopeo", skopeo.args(["skopeo", "--insecure-policy"]))?;
    let mut helm = local_cluster.command_in_namespace("env");
    helm.arg(format!("KUBECONFIG={}", local_cluster.kubeconfig().display()));
    helm.arg(format!("HELM_REGISTRY_CONFIG={}", work_dir.join("helm.json").display()));
    shell.install("helm", helm.arg(local_cluster.bin_dir().join("helm")))
}

/// Returns an image's path below the registry host, which the chart keeps for other registries.
fn image_path(image: &str) -> &str {
    let is_host = |part: &str| part == "localhost" || part.contains(['.', ':']);
    let below = image.split_once('/').filter(|(first, _)| is_host(first));
    let path = below.map_or(image, |(_, path)| path);
    path.rsplit_once('/').map_or("", |(path, _)| path)
}

fn run_pages(shell: &Shell, registry: &Registry) -> Result<()> {
    let mut releases = Page::open("docs/internals/releases.md", DocTest::Release)?;
    releases.run(shell, "helm push")?;
    releases.run(shell, "helm install")?;
    releases.finish()?;
    shell.run(REPLACE)?;
    let mut install = Page::open("docs/start/install.md", DocTest::Release)?;
    // The first example runs last, because the remaining pages need its operator and samples.
    let with_samples = install.take("helm install")?;
    install.run_last(shell, "skopeo copy")?;
    shell.run(REPLACE)?;

    let printed = shell.run(&with_samples.text)?;
    let topic = printed.lines().last().unwrap_or_default();
    ensure!(topic.starts_with("orders "), "the user sees {topic:?}");
    let image = shell.run(IMAGE)?;
    ensure!(image.starts_with(&registry.readers), "a broker runs {image}");
    let plugin = Page::open("docs/cli/recipes.md", DocTest::Release)?;
    let applied = plugin.run_last(shell, "topic create orders")?;
    ensure!(
        applied.contains("kafkatopic.kafka.barnabas.dev/orders"),
        "unexpected output: {applied:?}"
    );
    strimzi::import(shell)?;

    let mut upgrade =
        Page::section("docs/operations/upgrade.md", "Upgrade on Kubernetes", DocTest::Release)?;
    upgrade.start(shell, "helm upgrade")?.await_output("events")?;
    upgrade.finish()?;
    let mut uninstall = Page::section("docs/operations/upgrade.md", "Uninstall", DocTest::Release)?;
    uninstall.run(shell, "helm uninstall")?;
    let released = uninstall.run(shell, "finalizers")?;
    ensure!(released.contains("kafkauser.kafka.barnabas.dev/orders-app"), "{released:?}");
    uninstall.finish()
}

/// Runs the release's CLI as a kubectl plugin, from outside the pod network.
struct Cli<'a> {
    fixture: &'a Fixture<'a>,
    /// A `PATH` that includes the plugin.
    path: String,
}

impl<'a> Cli<'a> {
    fn new(fixture: &'a Fixture<'a>, dir: &Path, home: &Path) -> Result<Self> {
        let programs = home.join("bin");
        fs::create_dir(&programs)?;
        unpack_plugin(dir, &programs)?;
        let others = std::env::var("PATH").unwrap_or_default();
        Ok(Self { fixture, path: format!("{}:{others}", programs.display()) })
    }

    /// Runs the quickstart steps.
    fn run_quickstart(&self) -> Result<()> {
        let settings = timed(self.fixture, USER_READY, || {
            self.fixture.apply(USER)?;
            self.fixture.await_ready("kafkauser/admin")?;
            self.run("user config")
        })?;
        ensure!(settings.contains("sasl.jaas.config="), "the settings have no password");
        let read = timed(self.fixture, RECORD_READ, || {
            self.run("topic create kept")?;
            process::output_with_input(&mut self.command("produce kept"), LINE.as_bytes())?;
            self.run("consume kept --exit")
        })?;
        ensure!(read == LINE, "read {read:?}");
        let shown = timed(self.fixture, STATUS_SHOWN, || self.run("status --wait 60"))?;
        ensure!(shown.contains("DAYS-LEFT"), "no certificate is shown: {shown}");
        let listed = self.run("topic list --output name")?;
        ensure!(listed == "kept\n", "unexpected topics: {listed:?}");
        self.run("group reset readers --topic kept --to start")?;
        let listed = self.run("group list --output name")?;
        ensure!(listed == "readers\n", "unexpected groups: {listed:?}");
        packages::ensure(&[("kcat", "kcat")])?;
        timed(self.fixture, RECORD_FORWARDED, || self.forwards())
    }

    /// Checks that plain kcat can read through `forward`.
    fn forwards(&self) -> Result<()> {
        let [port] = ports::free()?;
        let mut forward = self.command(&format!("forward --port {port}"));
        forward.stdin(Stdio::null()).stdout(Stdio::null());
        let _forward = ChildGuard(forward.spawn().context("forward")?);
        let address = format!("127.0.0.1:{port}");
        until("the port is open", READY_TIMEOUT, || {
            Ok(TcpStream::connect(&address).err().map(|error| error.to_string()))
        })?;
        let mut kcat = Command::new("kcat");
        let read = process::output(kcat.args(["-b", &address, "-C", "-q", "-e", "-t", "kept"]))?;
        ensure!(read == LINE, "kcat reads {read:?}");
        Ok(())
    }

    fn command(&self, line: &str) -> Command {
        let mut kubectl = Command::new(self.fixture.local_cluster.bin_dir().join("kubectl"));
        kubectl.env("KUBECONFIG", self.fixture.local_cluster.kubeconfig()).env("PATH", &self.path);
        kubectl.args(["barnabas", "-n", &self.fixture.namespace, "-c", CLUSTER]);
        kubectl.args(line.split(' '));
        kubectl
    }

    /// Runs a command and prints its duration.
    fn run(&self, line: &str) -> Result<String> {
        let started_at = Instant::now();
        let printed = process::output(&mut self.command(line))?;
        let seconds = started_at.elapsed().as_secs_f64();
        self.fixture.log(&format!("kubectl barnabas {line}: {seconds:.2} s"));
        Ok(printed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extracts_image_path() {
        for (image, path) in [
            ("localhost/release/broker:1", "release"),
            ("ghcr.io/acme/barnabas/broker:1", "acme/barnabas"),
            ("10.0.0.1:5000/a/broker:1", "a"),
            ("acme/barnabas/broker:1", "acme/barnabas"),
        ] {
            assert_eq!(image_path(image), path);
        }
    }
}
