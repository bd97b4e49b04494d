//! `make up` and `make down`: deploys the operator and the samples, and verifies a round trip.

use std::process::Command;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use barnabas_testkit::artifacts::Binaries;
use barnabas_testkit::deployment::{
    BROKER_IMAGE, OPERATOR_IMAGE, images, install, load_into_bed, uninstall,
};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::kubernetes::Kubernetes;
use barnabas_testkit::progress::step;
use barnabas_testkit::test_cluster::{self, Bed, binaries, packages};
use barnabas_testkit::usage::{self, Stopwatch};
use barnabas_testkit::user_secret::UserFiles;
use barnabas_testkit::{cache, ensure, fail, process, repository};

/// Where the samples live.
const NAMESPACE: &str = "kafka";
/// The KafkaUser of the samples.
const USER: &str = "orders-app";
/// What follows it changes the samples.
const CHANGES: &str = "Try next:";
/// Seconds that the commands before it may take.
const TRIED_MAX: &str = "120";
/// How long the samples may take to be there.
const READY_MAX: Duration = Duration::from_secs(120);
/// How long the user may wait for them: a cluster that earlier samples left without security is
/// restarted several times.
const SECURED_MAX: Duration = Duration::from_secs(420);

/// Which Kubernetes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Target {
    /// A test cluster on this host.
    #[value(alias = "bed")]
    Local,
    /// The one of `KUBECONFIG`; images are loaded into kind and minikube.
    Current,
}

/// Brings up a Kubernetes with broker, operator and a topic, and sends a file through it.
///
/// # Errors
/// When any of it does not come up.
pub(crate) fn up(target: Target) -> Result<()> {
    let started = std::env::var("MAKE_STARTED_S").ok();
    let before = elapsed_since(started.as_deref(), SystemTime::now());
    let stopwatch = Stopwatch::start();
    let proposed = start(target, &bed_name())?;
    let total = usage::shown(before + stopwatch.spent().wall);
    println!("\nBarnabas is up after {total}.\n\n{proposed}");
    Ok(())
}

/// Time since `make` started, given in Unix seconds; zero if this program runs without `make`.
fn elapsed_since(started_s: Option<&str>, now: SystemTime) -> Duration {
    let started = started_s.and_then(|text| text.parse().ok()).map(Duration::from_secs);
    let now = now.duration_since(UNIX_EPOCH).unwrap_or_default();
    started.map_or(Duration::ZERO, |started| now.saturating_sub(started))
}

/// What `up` does, on a bed of this name if it is to be one. Returns what people can do next.
fn start(target: Target, name: &str) -> Result<String> {
    // Before minutes of building.
    process::require(&[("cargo", "Rust")])?;
    binaries::check()?;
    if target == Target::Local {
        test_cluster::ensure_root()?;
    }
    let binaries = Binaries::build()?;
    let (bed, kubernetes) = match target {
        Target::Local => {
            // For what is proposed in the end.
            packages::ensure(&[("kcat", "kcat")])?;
            let bed = Bed::up(name)?;
            let kubernetes = Kubernetes::of(&bed);
            (Some(bed), kubernetes)
        }
        Target::Current => (None, Kubernetes::current()?),
    };
    step("load the images", || match &bed {
        Some(bed) => load_into_bed(bed, &binaries),
        None => load_into_current(&kubernetes, &binaries),
    })?;
    step("install the operator", || install(&kubernetes, &[]))?;
    step("apply the sample cluster, topic and user", || {
        kubernetes.restricted_namespace(NAMESPACE)?;
        kubernetes.apply_path(NAMESPACE, &repository().join("manifests/samples"))?;
        kubernetes.wait(NAMESPACE, "kafkacluster/events", "Ready", READY_MAX)?;
        kubernetes.wait(NAMESPACE, "kafkatopic/orders", "Ready", READY_MAX)?;
        kubernetes.wait(NAMESPACE, &format!("kafkauser/{USER}"), "Ready", SECURED_MAX)
    })?;
    let temporary = tempfile::tempdir()?;
    let folder = match &bed {
        Some(bed) => bed.folder(USER)?,
        None => temporary.path().to_owned(),
    };
    let secret = kubernetes.get(NAMESPACE, &format!("secret/{USER}"))?;
    let user = UserFiles::write(&secret.context("the user has no Secret")?, &folder)?;
    let sent = step("send a text file with the user's Secret and read it back", || {
        round_trip(&kubernetes, &user, "orders")
    })?;
    println!("    {sent} bytes came back identical");
    proposals(bed.as_ref(), &user)
}

/// Ends what `up` has started.
///
/// # Errors
/// When the cluster cannot be reached.
pub(crate) fn down(target: Target) -> Result<()> {
    match target {
        Target::Local => end(&bed_name())?,
        Target::Current => {
            let kubernetes = Kubernetes::current()?;
            end_samples(&kubernetes)?;
            uninstall(&kubernetes)?;
            println!("operator, samples and their volumes are removed from the current cluster");
        }
    }
    Ok(())
}

/// Ends the bed of this name.
fn end(name: &str) -> Result<()> {
    match Bed::find(name)? {
        Some(bed) => {
            bed.down();
            println!("the test bed is down; what was built stays in {}", cache::root().display());
        }
        None => println!("nothing is up"),
    }
    Ok(())
}

/// Does what `up` and `down` do on a bed of this name. In between it types the proposed commands
/// that change nothing but records.
///
/// # Errors
/// When any of it fails.
pub(crate) fn rehearse(name: &str) -> Result<()> {
    let outcome = start(Target::Local, name).and_then(|proposed| try_out(&proposed));
    let ended = end(name);
    outcome?;
    ended
}

fn try_out(proposed: &str) -> Result<()> {
    let (harmless, _) = proposed.split_once(CHANGES).context("no changes are proposed")?;
    let commands = harmless.lines().filter_map(|line| line.strip_prefix("  "));
    let script = commands.collect::<Vec<_>>().join("\n");
    let printed = process::output(Command::new("timeout").args([TRIED_MAX, "sh", "-ec", &script]))?;
    ensure!(printed.lines().any(|line| line == "hello"), "the commands print\n{printed}");
    Ok(())
}

/// The pods go before their namespace does: Kubernetes looks only half a pod's grace period later
/// whether a namespace is empty.
fn end_samples(kubernetes: &Kubernetes) -> Result<()> {
    let of_samples = ["--all", "--timeout=60s", "-n", NAMESPACE];
    for quickly in [&["delete", "kafkaclusters"][..], &["wait", "pods", "--for=delete"]] {
        // Errors are ignored: the deletion of the namespace reports those that matter.
        let _ended = kubernetes.kubectl(&[quickly, &of_samples].concat());
    }
    let whole = ["delete", "namespace", NAMESPACE, "--ignore-not-found"];
    kubernetes.kubectl(&whole).map(|_| ())
}

/// Sends a file as a client that has nothing but the Secret of a user. kubectl carries its
/// connections: this host may be outside of the network of pods.
fn round_trip(kubernetes: &Kubernetes, user: &UserFiles, topic: &str) -> Result<usize> {
    let servers = user.text("bootstrap.servers")?;
    let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let (port, access) = (port.parse()?, user.access()?);
    let forward = kubernetes.forward(NAMESPACE, "service/events-bootstrap", port)?;
    let partitions = Connection::open_to(forward.address(), host, &access)?.topic_state(topic)?;
    let leader = partitions.first().context("the topic has no partition")?.leader;
    let forward = kubernetes.forward(NAMESPACE, &format!("pod/events-brokers-{leader}"), port)?;
    file_round_trip(&mut Connection::open_to(forward.address(), host, &access)?, topic)
}

/// More than 10 MB of text, one record a line, through partition 0 of a topic and back.
///
/// # Errors
/// When the broker refuses it, or something else comes back.
fn file_round_trip(connection: &mut Connection, topic: &str) -> Result<usize> {
    let text = sample_text();
    let start = connection.end_offset(topic, 0)?;
    let lines: Vec<&[u8]> = text.lines().map(str::as_bytes).collect();
    for lines in lines.chunks(2_000) {
        let batch = kafka::batch(kafka::now_ms(), lines.iter().copied());
        connection.produce(topic, 0, batch)?;
    }
    let end = connection.end_offset(topic, 0)?;
    ensure!(end - start == i64::try_from(lines.len())?, "{start} to {end} is not every line");
    let read = kafka::read_values(connection, topic, 0, start, end)?;
    ensure!(read == lines, "what is read back differs from what was sent");
    Ok(text.len())
}

/// The name of the bed of `make up`.
fn bed_name() -> String {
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
    let folder = tempfile::tempdir()?;
    for image in images(binaries) {
        let archive = folder.path().join("image.tar");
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

/// Whether every node says that it has both images.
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

/// What people can do next. Commands are indented.
fn proposals(bed: Option<&Bed>, user: &UserFiles) -> Result<String> {
    let first = match bed {
        Some(bed) => proposals_for_bed(bed, user)?,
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
    let target = if bed.is_some() { "" } else { " TARGET=current" };
    Ok(format!(
        "{first}

{CHANGES}
  kubectl -n {NAMESPACE} patch kafkatopic orders --type merge -p '{{\"spec\":{{\"partitions\":6}}}}'
  kubectl -n {NAMESPACE} delete pod events-brokers-1
  kubectl -n {NAMESPACE} patch kafkacluster events --type merge \\
    -p '{{\"spec\":{{\"config\":{{\"num.partitions\":3}}}}}}'
  kubectl -n {NAMESPACE} get kafkacluster events -o yaml

Stop: make down{target}"
    ))
}

fn proposals_for_bed(bed: &Bed, user: &UserFiles) -> Result<String> {
    Ok(format!(
        "\
Look around:
  export KUBECONFIG={kubeconfig} PATH={programs}:$PATH
  kubectl get kafkaclusters,kafkatopics,kafkausers,pods -n {NAMESPACE}

Produce and consume as the KafkaUser {USER}, with Debian's kcat inside of the bed's network:
  kcat='ip netns exec {namespace} kcat -F {configuration}'
  $kcat -L
  echo hello | $kcat -P -t orders
  $kcat -C -t orders -o -5 -e",
        kubeconfig = bed.kubeconfig().display(),
        programs = bed.programs().display(),
        namespace = bed.slot().namespace(),
        configuration = user.kcat()?.display(),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_build_before_this_program_counts() {
        let now = UNIX_EPOCH + Duration::from_secs(1_000);
        assert_eq!(elapsed_since(Some("768"), now), Duration::from_secs(232));
        for unknown in [None, Some(""), Some("2000")] {
            assert_eq!(elapsed_since(unknown, now), Duration::ZERO);
        }
    }
}
