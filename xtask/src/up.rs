//! `make up` and `make down`: deploys the operator and the samples, and verifies a round trip.

use std::process::Command;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use barnabas_testkit::artifacts::Binaries;
use barnabas_testkit::deployment::{
    BROKER_IMAGE, OPERATOR_IMAGE, images, install, load_images, uninstall,
};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::kubernetes::Kubernetes;
use barnabas_testkit::progress::step;
use barnabas_testkit::test_cluster::{self, LocalCluster, binaries, packages};
use barnabas_testkit::usage::{self, Stopwatch};
use barnabas_testkit::user_secret::UserFiles;
use barnabas_testkit::{cache, ensure, fail, process, repository};

/// The samples' namespace.
const NAMESPACE: &str = "kafka";
/// The KafkaUser of the samples.
const USER: &str = "orders-app";
/// The heading of the suggested commands that modify the samples.
const CHANGES_HEADING: &str = "Try next:";
/// Timeout in seconds for the suggested commands above that heading.
const COMMANDS_TIMEOUT_S: &str = "120";
const READY_TIMEOUT: Duration = Duration::from_secs(120);
/// The KafkaUser needs longer: enabling security on a cluster from earlier samples takes several
/// restarts.
const USER_READY_TIMEOUT: Duration = Duration::from_secs(420);

/// The Kubernetes cluster to deploy to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Target {
    /// A test cluster on this host.
    #[value(alias = "bed")]
    Local,
    /// The current `KUBECONFIG` context. Images are loaded automatically for kind and minikube.
    Current,
}

/// Deploys the operator and the samples, and sends a file through the topic.
///
/// # Errors
///
/// Fails if a deployment step or the round trip fails.
pub(crate) fn up(target: Target) -> Result<()> {
    let started = std::env::var("MAKE_STARTED_S").ok();
    let before = elapsed_since(started.as_deref(), SystemTime::now());
    let stopwatch = Stopwatch::start();
    let suggested = start(target, &cluster_name())?;
    let total = usage::format_duration(before + stopwatch.elapsed().wall);
    println!("\nBarnabas is up after {total}.\n\n{suggested}");
    Ok(())
}

/// Time since `make` started, given in Unix seconds; zero if this binary runs without `make`.
fn elapsed_since(started_s: Option<&str>, now: SystemTime) -> Duration {
    let started = started_s.and_then(|text| text.parse().ok()).map(Duration::from_secs);
    let now = now.duration_since(UNIX_EPOCH).unwrap_or_default();
    started.map_or(Duration::ZERO, |started| now.saturating_sub(started))
}

/// Implements `up`, with `name` for a local test cluster. Returns the suggested next steps.
fn start(target: Target, name: &str) -> Result<String> {
    // Fail before the long build.
    process::require(&[("cargo", "Rust")])?;
    binaries::check()?;
    if target == Target::Local {
        test_cluster::ensure_root()?;
    }
    let binaries = Binaries::build()?;
    let (local, kubernetes) = match target {
        Target::Local => {
            // The suggested commands use kcat.
            packages::ensure(&[("kcat", "kcat")])?;
            let local = LocalCluster::up(name)?;
            let kubernetes = Kubernetes::for_local_cluster(&local);
            (Some(local), kubernetes)
        }
        Target::Current => (None, Kubernetes::current()?),
    };
    step("load the images", || match &local {
        Some(local) => load_images(local, &binaries),
        None => load_into_current(&kubernetes, &binaries),
    })?;
    step("install the operator", || install(&kubernetes, &[]))?;
    step("apply the sample cluster, topic and user", || {
        kubernetes.restricted_namespace(NAMESPACE)?;
        kubernetes.apply_path(NAMESPACE, &repository().join("manifests/samples"))?;
        kubernetes.wait(NAMESPACE, "kafkacluster/events", "Ready", READY_TIMEOUT)?;
        kubernetes.wait(NAMESPACE, "kafkatopic/orders", "Ready", READY_TIMEOUT)?;
        kubernetes.wait(NAMESPACE, &format!("kafkauser/{USER}"), "Ready", USER_READY_TIMEOUT)
    })?;
    let temporary = tempfile::tempdir()?;
    let dir = match &local {
        Some(local) => local.private_dir(USER)?,
        None => temporary.path().to_owned(),
    };
    let secret = kubernetes.get(NAMESPACE, &format!("secret/{USER}"))?;
    let user = UserFiles::write(&secret.context("the user has no Secret")?, &dir)?;
    let sent = step("send a text file with the user's Secret and read it back", || {
        round_trip(&kubernetes, &user, "orders")
    })?;
    println!("    {sent} bytes came back identical");
    next_steps(local.as_ref(), &user)
}

/// Removes the resources that `up` created.
///
/// # Errors
///
/// Fails if the cluster cannot be reached.
pub(crate) fn down(target: Target) -> Result<()> {
    match target {
        Target::Local => remove_cluster(&cluster_name())?,
        Target::Current => {
            let kubernetes = Kubernetes::current()?;
            delete_samples(&kubernetes)?;
            uninstall(&kubernetes)?;
            println!("operator, samples and their volumes are removed from the current cluster");
        }
    }
    Ok(())
}

/// Removes the named test cluster.
fn remove_cluster(name: &str) -> Result<()> {
    match LocalCluster::find(name)? {
        Some(local) => {
            local.down();
            println!(
                "the test cluster is down; build output remains in {}",
                cache::root().display()
            );
        }
        None => println!("no test cluster is running"),
    }
    Ok(())
}

/// Tests `up` and `down` on the named test cluster. In between, runs the suggested commands that do
/// not modify the samples.
///
/// # Errors
///
/// Fails if any step fails.
pub(crate) fn smoke_test(name: &str) -> Result<()> {
    let outcome = start(Target::Local, name).and_then(|suggested| run_suggested(&suggested));
    let removed = remove_cluster(name);
    outcome?;
    removed
}

fn run_suggested(suggested: &str) -> Result<()> {
    let (harmless, _) = suggested
        .split_once(CHANGES_HEADING)
        .context("no heading for changes in the suggested commands")?;
    let commands = harmless.lines().filter_map(|line| line.strip_prefix("  "));
    let script = commands.collect::<Vec<_>>().join("\n");
    let printed =
        process::output(Command::new("timeout").args([COMMANDS_TIMEOUT_S, "sh", "-ec", &script]))?;
    ensure!(
        printed.lines().any(|line| line == "hello"),
        "unexpected output of the suggested commands:\n{printed}"
    );
    Ok(())
}

/// Deletes the pods before the namespace. Otherwise Kubernetes waits half a pod grace period before
/// rechecking whether the namespace is empty.
fn delete_samples(kubernetes: &Kubernetes) -> Result<()> {
    let scope = ["--all", "--timeout=60s", "-n", NAMESPACE];
    for command in [&["delete", "kafkaclusters"][..], &["wait", "pods", "--for=delete"]] {
        // Errors are ignored: the deletion of the namespace reports those that matter.
        let _ignored = kubernetes.kubectl(&[command, &scope].concat());
    }
    let delete_namespace = ["delete", "namespace", NAMESPACE, "--ignore-not-found"];
    kubernetes.kubectl(&delete_namespace).map(|_| ())
}

/// Sends a file using only the user's Secret. Connects through a port-forward, since this host may
/// be outside the pod network.
fn round_trip(kubernetes: &Kubernetes, user: &UserFiles, topic: &str) -> Result<usize> {
    let servers = user.text("bootstrap.servers")?;
    let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let (port, access) = (port.parse()?, user.access()?);
    let forward = kubernetes.forward(NAMESPACE, "service/events-bootstrap", port)?;
    let partitions =
        Connection::open_with_server_name(forward.address(), host, &access)?.topic_state(topic)?;
    let leader = partitions.first().context("the topic has no partition")?.leader;
    let forward = kubernetes.forward(NAMESPACE, &format!("pod/events-brokers-{leader}"), port)?;
    file_round_trip(
        &mut Connection::open_with_server_name(forward.address(), host, &access)?,
        topic,
    )
}

/// Round-trips over 10 MB of text through partition 0, one record per line.
///
/// # Errors
///
/// Fails if a request fails or the consumed data differs.
fn file_round_trip(connection: &mut Connection, topic: &str) -> Result<usize> {
    let text = sample_text();
    let start = connection.end_offset(topic, 0)?;
    let lines: Vec<&[u8]> = text.lines().map(str::as_bytes).collect();
    for lines in lines.chunks(2_000) {
        let batch = kafka::batch(kafka::now_ms(), lines.iter().copied());
        connection.produce(topic, 0, batch)?;
    }
    let end = connection.end_offset(topic, 0)?;
    ensure!(
        end - start == i64::try_from(lines.len())?,
        "offsets {start} to {end} do not match the line count"
    );
    let read = kafka::read_values(connection, topic, 0, start, end)?;
    ensure!(read == lines, "the consumed records differ from the produced records");
    Ok(text.len())
}

/// The name of this checkout's `make up` cluster.
fn cluster_name() -> String {
    format!("up-{}", cache::hash(&[repository().display().to_string().as_bytes()]))
}

/// kind and minikube take an archive; any other cluster has the images on its nodes already, or
/// pulls them from its registry.
fn load_into_current(kubernetes: &Kubernetes, binaries: &Binaries) -> Result<()> {
    let context = kubernetes.context()?;
    let is_local = context.starts_with("kind-") || context.starts_with("minikube");
    if !is_local && nodes_have_images(kubernetes)? {
        return Ok(());
    }
    let dir = tempfile::tempdir()?;
    for image in images(binaries) {
        let archive = dir.path().join("image.tar");
        image.write(&archive)?;
        let mut load = if let Some(name) = context.strip_prefix("kind-") {
            let mut kind = Command::new("kind");
            kind.args(["load", "image-archive", "--name", name]).arg(&archive);
            kind
        } else if context.starts_with("minikube") {
            let mut minikube = Command::new("minikube");
            minikube.args(["--profile", &context, "image", "load"]).arg(&archive);
            minikube
        } else {
            fail!(
                "{context} is neither kind nor minikube, and its nodes do not have the images: \
                 import {BROKER_IMAGE} and {OPERATOR_IMAGE} into them, or push both to a registry \
                 that they reach and install the chart with their names"
            );
        };
        process::output(&mut load).context(&image.name)?;
    }
    Ok(())
}

/// Whether every node reports both images.
fn nodes_have_images(kubernetes: &Kubernetes) -> Result<bool> {
    let path = "jsonpath={range .items[*]}{.status.images[*].names}{\"\\n\"}{end}";
    let listed = kubernetes.kubectl(&["get", "nodes", "-o", path])?;
    let has_both = |images: &str| images.contains(BROKER_IMAGE) && images.contains(OPERATOR_IMAGE);
    Ok(!listed.trim().is_empty() && listed.lines().all(has_both))
}

/// About 11 MB of lines that all differ.
fn sample_text() -> String {
    let mut text = String::with_capacity(12_000_000);
    for number in 0..200_000_u32 {
        let mixed = number.wrapping_mul(2_654_435_761);
        text.push_str(&format!("order {number:06}: customer {mixed:010}, {} items\n", mixed % 97));
        text.push_str("thank you for your order\n");
    }
    text
}

/// The suggested next steps. Commands are indented.
fn next_steps(local: Option<&LocalCluster>, user: &UserFiles) -> Result<String> {
    let first = match local {
        Some(local) => local_next_steps(local, user)?,
        None => format!(
            "\
Look around:
  kubectl get kafkaclusters,kafkatopics,kafkausers,pods -n {NAMESPACE}

Produce and consume as the KafkaUser {USER}, in a pod with its Secret and Kafka's tools:
  kubectl apply -n {NAMESPACE} -f manifests/client.yaml
  kubectl wait -n {NAMESPACE} pod/client --for=condition=Ready --timeout=5m
  kubectl exec -n {NAMESPACE} -it client -- bash
  ./kafka-console-producer.sh --bootstrap-server $SERVERS \\
    --producer.config /user/client.properties --topic orders
  ./kafka-console-consumer.sh --bootstrap-server $SERVERS --group {USER} \\
    --consumer.config /user/client.properties --topic orders --from-beginning"
        ),
    };
    let target = if local.is_some() { "" } else { " TARGET=current" };
    Ok(format!(
        "{first}

{CHANGES_HEADING}
  kubectl -n {NAMESPACE} patch kafkatopic orders --type merge -p '{{\"spec\":{{\"partitions\":6}}}}'
  kubectl -n {NAMESPACE} delete pod events-brokers-1
  kubectl -n {NAMESPACE} patch kafkacluster events --type merge \\
    -p '{{\"spec\":{{\"config\":{{\"num.partitions\":3}}}}}}'
  kubectl -n {NAMESPACE} get kafkacluster events -o yaml

Stop: make down{target}"
    ))
}

fn local_next_steps(local: &LocalCluster, user: &UserFiles) -> Result<String> {
    Ok(format!(
        "\
Look around:
  export KUBECONFIG={kubeconfig} PATH={programs}:$PATH
  kubectl get kafkaclusters,kafkatopics,kafkausers,pods -n {NAMESPACE}

Produce and consume as the KafkaUser {USER}, with Debian's kcat in the cluster's network:
  kcat='ip netns exec {namespace} kcat -F {configuration}'
  $kcat -L
  echo hello | $kcat -P -t orders
  $kcat -C -t orders -o -5 -e",
        kubeconfig = local.kubeconfig().display(),
        programs = local.bin_dir().display(),
        namespace = local.slot().namespace(),
        configuration = user.kcat()?.display(),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elapsed_time_includes_initial_build() {
        let now = UNIX_EPOCH + Duration::from_secs(1_000);
        assert_eq!(elapsed_since(Some("768"), now), Duration::from_secs(232));
        for unknown in [None, Some(""), Some("2000")] {
            assert_eq!(elapsed_since(unknown, now), Duration::ZERO);
        }
    }
}
