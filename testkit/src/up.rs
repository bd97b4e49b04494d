//! `make up` and `make down`: deploys the operator and the samples, and verifies a round trip.

pub mod checks;
pub mod command;
mod loader;
mod rollout;
mod teardown;

use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use self::loader::Loader;
use crate::artifacts::{self, Binaries};
use crate::deployment::{ImageNames, images, load_images};
use crate::error::{Context, Result};
use crate::kafka::{self, Connection};
use crate::kubernetes::{Kubernetes, condition};
use crate::progress::step;
use crate::test_cluster::{self, LocalCluster, binaries, packages};
use crate::usage::{self, Stopwatch};
use crate::user_secret::UserFiles;
use crate::{cache, ensure, process, repository};

/// The samples' namespace.
const NAMESPACE: &str = "kafka";
/// The KafkaUser of the samples.
const USER: &str = "orders-app";
/// The heading of the suggested commands that modify the samples.
const CHANGES_HEADING: &str = "Try next:";
const READY_TIMEOUT: Duration = Duration::from_secs(120);
/// The KafkaUser needs longer: enabling security on a cluster from earlier samples takes several
/// restarts.
const USER_READY_TIMEOUT: Duration = Duration::from_secs(420);

/// The Kubernetes cluster to deploy to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Target {
    /// A test cluster on this host.
    Local,
    /// The current `KUBECONFIG` context. Images are loaded automatically for kind and minikube.
    Current,
}

/// Deploys the operator and the samples, and sends a file through the topic.
///
/// # Errors
///
/// Fails if a deployment step or the round trip fails.
fn up(target: Target) -> Result<()> {
    let started = std::env::var("MAKE_STARTED_S").ok();
    let before = elapsed_since(started.as_deref(), SystemTime::now());
    let stopwatch = Stopwatch::start();
    process::require(&[("cargo", "Rust")])?;
    let suggested = match target {
        Target::Local => {
            describe_build() + &build_and_start(&cluster_name(), Binaries::build_unoptimized)?
        }
        Target::Current => start_current()?,
    };
    let total = usage::format_duration(before + stopwatch.elapsed().wall);
    println!("\nBarnabas is up after {total}.\n\n{suggested}");
    Ok(())
}

fn describe_build() -> String {
    let text = if artifacts::wants_release() {
        "This is a release build."
    } else if Binaries::from_env().is_some() {
        "The binaries are those of BARNABAS_BROKER and BARNABAS_OPERATOR."
    } else {
        "This is an unoptimized build: quick to compile, but too slow for measurements.\n\
         For a release build, repeat the command with PROFILE=release."
    };
    format!("{text}\n\n")
}

/// Time since `make` started, given in Unix seconds; zero if this binary runs without `make`.
fn elapsed_since(started_s: Option<&str>, now: SystemTime) -> Duration {
    let started = started_s.and_then(|text| text.parse().ok()).map(Duration::from_secs);
    let now = now.duration_since(UNIX_EPOCH).unwrap_or_default();
    started.map_or(Duration::ZERO, |started| now.saturating_sub(started))
}

/// Starts the named test cluster while `build` runs, and deploys to it. Returns the suggested next
/// steps.
fn build_and_start(name: &str, build: fn() -> Result<Binaries>) -> Result<String> {
    // Fail before the long build.
    binaries::check()?;
    test_cluster::ensure_root()?;
    let building = thread::spawn(build);
    let started = start_cluster(name);
    if let Err(error) = &started
        && !building.is_finished()
    {
        println!("error: {error}\nFinishing the build for the next run. Press Ctrl-C to stop it.");
    }
    let built = building.join().ok().context("the build thread panicked")?;
    started?;
    start_local(name, &built.context("Kubernetes runs until `make down`, but the build failed")?)
}

fn start_cluster(name: &str) -> Result<LocalCluster> {
    // The suggested commands use kcat.
    packages::ensure(&[("kcat", "kcat")])?;
    LocalCluster::up(name)
}

fn start_local(name: &str, binaries: &Binaries) -> Result<String> {
    let local = start_cluster(name)?;
    let names = ImageNames::by_content(binaries)?;
    step("load the images", || {
        load_images(&local, binaries)?;
        let versioned = ImageNames::by_version();
        local.tag(&versioned.broker, &names.broker)?;
        local.tag(&versioned.operator, &names.operator)
    })?;
    deploy(&Kubernetes::for_local_cluster(&local), Some(&local), &names)
}

fn start_current() -> Result<String> {
    let kubernetes = Kubernetes::current()?;
    let context = kubernetes.context().context("select a context, or run `make kind`")?;
    let loader = step(&format!("check the cluster of context {context}"), || {
        Loader::for_cluster(&kubernetes)
    })?;
    let Some(loader) = loader else {
        println!("    using the images on its nodes: changes in this checkout are not deployed");
        return deploy(&kubernetes, None, &ImageNames::by_version());
    };
    let binaries = Binaries::build_unoptimized()?;
    let names = ImageNames::by_content(&binaries)?;
    step("load the images", || {
        for (mut image, name) in images(&binaries).into_iter().zip([&names.broker, &names.operator])
        {
            loader.load(&image)?;
            image.name.clone_from(name);
            loader.load(&image)?;
        }
        Ok(())
    })?;
    ensure!(
        kubernetes.context()? == context,
        "the current context changed during the build: switch back to {context} and retry"
    );
    Ok(describe_build() + &deploy(&kubernetes, None, &names)?)
}

/// Deploys images that the nodes have. Returns the suggested next steps.
fn deploy(
    kubernetes: &Kubernetes,
    local: Option<&LocalCluster>,
    images: &ImageNames,
) -> Result<String> {
    step("install the operator", || images.install(kubernetes))?;
    step("apply the sample cluster, topic, user and schema", || apply_samples(kubernetes))?;
    step(&format!("wait until the brokers run {}", images.broker), || {
        rollout::wait(kubernetes, NAMESPACE, "events", &images.broker)?;
        kubernetes.wait(NAMESPACE, "kafkatopic/orders", "Ready", READY_TIMEOUT)?;
        kubernetes.wait(NAMESPACE, &format!("kafkauser/{USER}"), "Ready", USER_READY_TIMEOUT)
    })?;
    let schema_id = step("wait for the schema", || schema_id(kubernetes))?;
    let temporary = tempfile::tempdir()?;
    let dir = match local {
        Some(local) => local.private_dir(USER)?,
        None => temporary.path().to_owned(),
    };
    let secret = kubernetes.get(NAMESPACE, &format!("secret/{USER}"))?;
    let user = UserFiles::write(&secret.context("the user has no Secret")?, &dir)?;
    let sent = step("send a text file with the user's Secret and read it back", || {
        round_trip(kubernetes, &user, "orders")
    })?;
    println!("    {sent} bytes came back identical");
    let cluster = kubernetes.get(NAMESPACE, "kafkacluster/events")?;
    let has_console = cluster.is_some_and(|it| it["spec"]["console"]["listener"].is_string());
    next_steps(local, &user, schema_id, has_console)
}

/// The ID of the sample schema, or `None` if the user's edits keep it from being registered.
fn schema_id(kubernetes: &Kubernetes) -> Result<Option<i64>> {
    let mut id = None;
    let schema = "kafkaschema/orders-value";
    kubernetes.until_object(
        NAMESPACE,
        schema,
        "the schema is registered",
        READY_TIMEOUT,
        |it| {
            let status = &it["status"];
            if let Ok(stalled) = condition(it, "Stalled") {
                println!("    the sample schema is stalled: {}", stalled["message"]);
                return Ok(true);
            }
            id = status["id"].as_i64();
            ensure!(id.is_some(), "{}", status["conditions"]);
            Ok(true)
        },
    )?;
    Ok(id)
}

/// Skips samples with conflicting edits. Some edits, such as added partitions, cannot be reverted.
fn apply_samples(kubernetes: &Kubernetes) -> Result<()> {
    kubernetes.restricted_namespace(NAMESPACE)?;
    for sample in ["cluster", "topic", "user", "schema"] {
        let path = repository().join(format!("manifests/samples/{sample}.yaml"));
        match kubernetes.apply_path(NAMESPACE, &path) {
            Ok(_) => {}
            Err(error) if error.to_string().contains("Apply failed with") => {
                println!("    keeping your changes to the sample {sample}");
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Removes the resources that `up` created.
///
/// # Errors
///
/// Fails if the cluster cannot be reached, or does not delete the volumes.
fn down(target: Target) -> Result<()> {
    match target {
        Target::Local => remove_cluster(&cluster_name()),
        Target::Current => teardown::run(&Kubernetes::current()?, NAMESPACE),
    }
}

/// Removes the named test cluster.
fn remove_cluster(name: &str) -> Result<()> {
    match LocalCluster::find(name)? {
        Some(local) => {
            test_cluster::ensure_root()?;
            local.down();
            println!(
                "the test cluster is down; build output remains in {} and downloads in {}",
                artifacts::target().display(),
                cache::root().display()
            );
        }
        None => println!("no test cluster is running"),
    }
    Ok(())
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
fn next_steps(
    local: Option<&LocalCluster>,
    user: &UserFiles,
    schema_id: Option<i64>,
    has_console: bool,
) -> Result<String> {
    let first = match local {
        Some(local) => {
            local_next_steps(local, user)?
                + &http_next_steps(local, user, schema_id).unwrap_or_default()
        }
        None => format!(
            "\
Look around:
  kubectl get kafkaclusters,kafkatopics,kafkausers,kafkaschemas,pods -n {NAMESPACE}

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
    let console = if has_console { console_next_steps() } else { String::new() };
    let target = if local.is_some() { "" } else { " TARGET=current" };
    Ok(format!(
        "{first}

{CHANGES_HEADING}
  kubectl -n {NAMESPACE} patch kafkatopic orders --type merge -p '{{\"spec\":{{\"partitions\":6}}}}'
  kubectl -n {NAMESPACE} delete pod events-brokers-1
  kubectl -n {NAMESPACE} patch kafkacluster events --type merge \\
    -p '{{\"spec\":{{\"config\":{{\"num.partitions\":3}}}}}}'
  kubectl -n {NAMESPACE} get kafkacluster events -o yaml

{console}Stop: make down{target}"
    ))
}

fn console_next_steps() -> String {
    format!(
        "\
Open the console. Show the password, and forward the port:
  kubectl -n {NAMESPACE} get secret {USER} \\
    -o go-template='{{{{.data.password | base64decode | println}}}}'
  kubectl -n {NAMESPACE} port-forward service/events-bootstrap 8083
Then go to https://localhost:8083, accept the cluster's own certificate and sign in as {USER}.

"
    )
}

fn local_next_steps(local: &LocalCluster, user: &UserFiles) -> Result<String> {
    Ok(format!(
        "\
Look around:
  export KUBECONFIG={kubeconfig} PATH={programs}:$PATH
  kubectl get kafkaclusters,kafkatopics,kafkausers,kafkaschemas,pods -n {NAMESPACE}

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

/// `None` if the user's edits have removed the schema or the REST proxy.
fn http_next_steps(local: &LocalCluster, user: &UserFiles, id: Option<i64>) -> Option<String> {
    Some(format!(
        r#"

Send an Avro record through the REST proxy:
  ip netns exec {namespace} curl -K {configuration} \
    {url}/topics/orders -w '\n' \
    -H 'Content-Type: application/vnd.kafka.avro.v2+json' \
    -d '{{"value_schema_id": {id}, "records": [{{"value": {{"item": "book", "quantity": 2}}}}]}}'"#,
        namespace = local.slot().namespace(),
        configuration = user.curl().ok()?.display(),
        url = user.text("rest.proxy.url").ok()?,
        id = id?,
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
