//! Follows the kind quickstart on real kind: install, produce and consume, deploy a change to the
//! broker, and remove everything. Also follows the Compose guide on Docker.

mod laptop;
mod rollout;

use std::collections::BTreeSet;
use std::fs;
use std::time::{Duration, SystemTime};

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kind::Engine;
use barnabas_testkit::results::Tally;
use barnabas_testkit::test_cluster::packages;
use tempfile::NamedTempFile;

use self::laptop::{KUBECTL, Laptop};
use crate::docs::{DocTest, Page};

const BROKERS: usize = 3;
const BROKER_PODS: &str = "pods --selector kafka.barnabas.dev/cluster=events";
const PARTITIONS: usize = 3;
const RECORDS_PER_PARTITION: usize = 100;
const KCAT: &str = "kcat -F .barnabas/kind/kcat.conf -m 60 -t orders";
const TIMEOUT: Duration = Duration::from_secs(120);

/// Runs the checks.
///
/// # Errors
///
/// Fails if the sandbox or its base images cannot be prepared.
pub fn run(engine: Engine) -> Result<Tally> {
    let mut page = Page::open("docs/start/quickstart.md", DocTest::Kind)?;
    packages::ensure(&[("kcat", "kcat")])?;
    let laptop = &Laptop::start(engine)?;
    let mut tally = Tally::default();
    if tally.check("make kind", || laptop.make(&page.take("make kind")?.text)).is_none() {
        return Ok(tally);
    }
    tally.check("one broker in each zone", || check_zones(laptop));
    tally.check("CLI in a pod", || round_trip(laptop, &page.take("deploy/cli")?.text, 1));
    tally.check("kcat on the host", || round_trip(laptop, &page.take("kcat")?.text, 2));
    tally.check("the README's first record", || {
        let mut readme = Page::open("README.md", DocTest::Kind)?;
        round_trip(laptop, &readme.take("deploy/cli")?.text, 3)?;
        readme.finish()
    });
    tally.check("unchanged sources restart nothing", || rerun_unchanged(laptop));
    if let Some(log) = tally.check("rolling upgrade keeps the records", || upgrade(laptop)) {
        tally.check("only the changed crate is compiled", || check_layer_reuse(&log));
    }
    tally.check("the user's kubeconfig is untouched", || laptop.check_user_kubeconfig());
    tally.check("make kind-down", || remove(laptop, engine, &page.take("make kind-down")?.text));
    if matches!(engine, Engine::Podman) {
        tally.check("the drop-in image builds and starts", || start_drop_in_image(laptop));
    }
    page.finish()?;
    Ok(tally)
}

/// Follows the Compose guide on Docker. `profile` replaces its release build; `dev` reuses the
/// image layers of `make kind`.
///
/// # Errors
///
/// Fails if the sandbox cannot be prepared, or the image does not build.
pub fn run_compose_guide(profile: Option<&str>) -> Result<Tally> {
    let mut page = Page::open("docs/start/local.md", DocTest::DropIn)?;
    packages::ensure(&[("kcat", "kcat")])?;
    let laptop = &Laptop::start(Engine::Docker)?;
    let export = profile.map_or_default(|it| format!("export PROFILE={it}; "));
    let make = |command: &str| laptop.make(&format!("{export}{command}"));
    make(&page.take("make image")?.text)?;
    let mut tally = Tally::ONE;
    tally.check("docker run", || {
        laptop.run(&page.take("docker run")?.text)?;
        check_container(laptop, Engine::Docker)?;
        laptop.run("docker stop kafka")
    });
    tally.check("Docker Compose", || {
        laptop.run(&page.take("create-topics")?.text)?;
        round_trip(laptop, &page.take("kafka-console-producer.sh")?.text, 1)?;
        laptop.run(&page.take("down")?.text)?;
        page.finish()
    });
    tally.check("compose.yaml with the minimal image", || {
        make("make image")?;
        laptop.run("docker compose up --detach")?;
        round_trip_from_host(laptop)?;
        laptop.run("docker compose down --volumes")
    });
    Ok(tally)
}

fn check_zones(laptop: &Laptop) -> Result<()> {
    let nodes = laptop.kubectl(&format!("get {BROKER_PODS} -o jsonpath={{..nodeName}}"))?;
    let zone = r"{..labels.topology\.kubernetes\.io/zone}";
    let zones = laptop.kubectl(&format!("get nodes {nodes} -o 'jsonpath={zone}'"))?;
    let zones: BTreeSet<&str> = zones.split_whitespace().collect();
    ensure!(zones.len() == BROKERS, "the brokers run on {nodes}, in the zones {zones:?}");
    Ok(())
}

/// Runs an example that produces `hello` and prints the topic, which then has `expected` of them.
fn round_trip(laptop: &Laptop, commands: &str, expected: usize) -> Result<()> {
    let printed = laptop.run(commands)?;
    let found = printed.lines().filter(|line| *line == "hello").count();
    ensure!(found == expected, "consumed `hello` {found} times instead of {expected}:\n{printed}");
    Ok(())
}

fn rerun_unchanged(laptop: &Laptop) -> Result<()> {
    let pods = || {
        let uids = "-o 'jsonpath={.items[*].metadata.uid}'";
        let operator = laptop.kubectl(&format!("get pods -n barnabas-system {uids}"))?;
        Result::Ok((operator, laptop.kubectl(&format!("get {BROKER_PODS} {uids}"))?))
    };
    let before = pods()?;
    let log = laptop.make("make kind")?;
    let compiled = compiled_crates(&log);
    ensure!(compiled.is_empty(), "compiled {compiled:?}");
    let after = pods()?;
    ensure!(before == after, "the pods {before:?} were replaced by {after:?}");
    Ok(())
}

/// Deploys a changed broker, and returns the output of `make kind`.
fn upgrade(laptop: &Laptop) -> Result<String> {
    for partition in 0..PARTITIONS {
        laptop.run(&format!("seq {RECORDS_PER_PARTITION} | {KCAT} -P -p {partition}"))?;
    }
    let before = records(laptop)?;
    ensure!(before.len() > PARTITIONS * RECORDS_PER_PARTITION, "only {} records", before.len());
    let marker = change_broker(laptop)?;

    let file = NamedTempFile::new()?;
    let watch = format!("{KUBECTL} get {BROKER_PODS} --watch -o '{}'", rollout::FORMAT);
    laptop.run_in_background(&watch, file.path())?;
    until("the watch lists the brokers", TIMEOUT, || {
        let events = fs::read_to_string(&file)?;
        Ok((events.lines().count() < BROKERS).then_some(events))
    })?;
    let log = laptop.make("make kind")?;
    // No waiting here: `make kind` must not return before the upgrade is complete.
    let events = fs::read_to_string(&file)?;
    rollout::check(&events, BROKERS).context(&events)?;

    for pod in laptop.kubectl(&format!("get {BROKER_PODS} -o name"))?.lines() {
        let printed = laptop.kubectl(&format!("logs {pod}"))?;
        ensure!(printed.contains(&marker), "{pod} does not run the changed code");
    }
    let lost = &before - &records(laptop)?;
    ensure!(lost.is_empty(), "lost records: {lost:?}");
    Ok(log)
}

/// The partition, offset and value of each record, read from the host.
fn records(laptop: &Laptop) -> Result<BTreeSet<String>> {
    let printed = laptop.run(&format!(r"{KCAT} -C -e -f '%p %o %s\n'"))?;
    Ok(printed.lines().map(str::to_owned).collect())
}

/// Makes the broker log a line at startup. The line is unique, so that no cached layer has it.
fn change_broker(laptop: &Laptop) -> Result<String> {
    let marker = format!("changed at {:?}", SystemTime::UNIX_EPOCH.elapsed()?);
    let path = laptop.checkout().join("broker/src/main.rs");
    let source = fs::read_to_string(&path)?;
    let main = "fn main() -> ExitCode {";
    ensure!(source.contains(main), "{} lacks `{main}`", path.display());
    fs::write(path, source.replace(main, &format!("{main} eprintln!({marker:?});")))?;
    Ok(marker)
}

/// Cargo also reports crates that sccache provides, so only a reused layer passes.
fn check_layer_reuse(log: &str) -> Result<()> {
    let compiled = compiled_crates(log);
    ensure!(compiled == ["barnabas-broker"], "compiled {compiled:?}");
    Ok(())
}

fn compiled_crates(log: &str) -> Vec<&str> {
    let lines = log.lines().filter_map(|line| Some(line.split_once("  Compiling ")?.1));
    lines.filter_map(|line| line.split(' ').next()).collect()
}

fn remove(laptop: &Laptop, engine: Engine, command: &str) -> Result<()> {
    // The second run finds nothing to remove, and must succeed too.
    for _ in 0..2 {
        laptop.make(command)?;
        for listing in [
            match engine {
                Engine::Docker => "docker ps --all --format '{{.Names}}'",
                Engine::Podman => "podman ps --all --external --format '{{.Names}}'",
            },
            &format!("{} volume ls --quiet", engine.program()),
            "ss --no-header --listening --tcp --numeric",
            "find . -path './.barnabas*'",
        ] {
            let left = laptop.run(listing)?;
            ensure!(left.trim().is_empty(), "`{listing}` still shows {left}");
        }
    }
    laptop.check_user_kubeconfig()
}

fn start_drop_in_image(laptop: &Laptop) -> Result<()> {
    laptop.make("make image IMAGE=kafka PROFILE=dev")?;
    let image = concat!("localhost/barnabas/kafka:", env!("CARGO_PKG_VERSION"));
    laptop.run(&format!("podman run --pull=never -d --name kafka -p 9092:9092 {image}"))?;
    check_container(laptop, Engine::Podman)
}

/// Sends a record through the container `kafka`, from the host.
fn check_container(laptop: &Laptop, engine: Engine) -> Result<()> {
    until("the container logs that it is ready", TIMEOUT, || {
        let log = laptop.run(&format!("{} logs kafka 2>&1", engine.program()))?;
        Ok((!log.contains("Kafka Server started")).then_some(log))
    })?;
    round_trip_from_host(laptop)
}

fn round_trip_from_host(laptop: &Laptop) -> Result<()> {
    let kcat = "kcat -b localhost:9092 -X broker.address.family=v4 -m 60 -t greetings";
    until("the broker responds", TIMEOUT, || {
        Ok(laptop.run(&format!("{kcat} -L")).err().map(|error| error.to_string()))
    })?;
    round_trip(laptop, &format!("echo hello | {kcat} -P; {kcat} -C -e"), 1)
}
