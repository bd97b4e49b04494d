//! `barnabas produce` and `barnabas consume` beside kcat, and `--encode` beside Python.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use barnabas_testkit::cluster::{Cluster, ClusterOptions, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::registry::RegistryConnection;
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{artifacts, ensure, slow_link, usage};

use super::orders::{Order, SCHEMA};
use super::{beside_peer, cpu_per_record, on_topic};
use crate::cases::deployment::Deployment;
use crate::cases::session::{Samples, Session};
use crate::cases::volume::IS_PRIVILEGED;
use crate::cases::{distant, librdkafka, watchdog};
use crate::report::{Metric, Side};

const ROUND_TRIP: Duration = Duration::from_millis(20);
const TIMEOUT: Duration = Duration::from_secs(120);
const SUBJECT: &str = "orders";

/// Whether the lines have keys, the number of partitions, and the codec.
type Load = (bool, i32, &'static str);

const KEYED: Load = (true, 12, "none");
const ZSTD: Load = (true, 100, "zstd");
const LOADS: [Load; 4] = [(false, 12, "none"), KEYED, (true, 100, "none"), ZSTD];

/// One broker, and the input of its clients.
#[derive(Clone, Copy)]
struct Target<'a> {
    cli: &'a Path,
    cluster: &'a Cluster,
    address: &'a str,
    orders: &'a [Order],
    dir: &'a Path,
}

pub(super) fn run(session: &mut Session, broker: &Deployment, orders: &[Order]) -> Result<()> {
    packages::ensure(&[("kcat", "kcat")])?;
    let (cli, dir, address) =
        (&artifacts::released_cli()?, tempfile::tempdir()?, &broker.address()?);
    let target = Target { cli, cluster: &broker.cluster, address, orders, dir: dir.path() };
    for load in LOADS {
        target.compare_produce(session, load, "");
    }
    let [registry, _] = broker.http_ports()?;
    let targets = [(Side::Candidate, target)];
    beside_peer(session, "consume --output json (kcat -J)", targets, Target::consume);
    beside_peer(session, "produce --encode (Python, fastavro)", targets, |target, is_peer| {
        target.encode(registry, is_peer)
    });
    if !*IS_PRIVILEGED {
        println!("  skipping the round trip of {ROUND_TRIP:?}, which needs root");
        return Ok(());
    }
    session.attempt(Side::Candidate, "start a distant broker", |session| {
        slow_link::run(ROUND_TRIP, || {
            let system = broker.cluster.system();
            let plan = ClusterOptions { brokers: 1, ..ClusterOptions::three_nodes(system) };
            let mut address = String::new();
            let cluster = &Cluster::start_with(&plan, |node| {
                distant::add_link_listener(node).map(|it| address = it)
            })?;
            let orders = &orders[..orders.len() / 5];
            let target = Target { cluster, address: &address, orders, ..target };
            for load in [KEYED, ZSTD] {
                target.compare_produce(session, load, ", 20 ms round trip");
            }
            Ok(())
        })
    });
    Ok(())
}

impl Target<'_> {
    fn compare_produce(self, session: &mut Session, load: Load, suffix: &str) {
        let (has_keys, partitions, codec) = load;
        let keys = if has_keys { "keys" } else { "no keys" };
        let name = if codec == "none" { "plain" } else { codec };
        let workload = format!("produce, {keys}, {partitions} partitions, {name}{suffix} (kcat)");
        beside_peer(session, &workload, [(Side::Candidate, self)], |target, is_peer| {
            on_topic(target.cluster, (partitions, &[]), target.orders.len(), |topic| {
                target.produce(topic, load, is_peer)
            })
        });
    }

    fn produce(self, topic: &str, (has_keys, _, codec): Load, is_peer: bool) -> Result<Samples> {
        let mut command = self.client(is_peer);
        if is_peer {
            command.args(["-P", "-X", "enable.idempotence=true", "-t", topic]);
        } else {
            command.args(["produce", topic]);
        }
        command.args(["-z", codec]).args(has_keys.then_some(["-K", "\t"]).into_iter().flatten());
        self.time(command.stdin(self.input(has_keys)?))
    }

    fn consume(self, is_peer: bool) -> Result<Samples> {
        on_topic(self.cluster, (KEYED.1, &[]), self.orders.len(), |topic| {
            self.produce(topic, KEYED, true)?;
            let mut command = self.client(is_peer);
            if is_peer {
                command.args(["-C", "-e", "-J", "-t", topic]);
            } else {
                command.args(["consume", topic, "--exit", "--output", "json"]);
            }
            let samples = self.time(command.stdin(Stdio::null()))?;
            let output = fs::read_to_string(self.output())?;
            let printed = output.lines().filter(|line| line.contains("Main Street")).count();
            ensure!(printed == self.orders.len(), "printed {printed} records");
            Ok(samples)
        })
    }

    fn encode(self, registry: u16, is_peer: bool) -> Result<Samples> {
        let mut id = 0;
        until("the schema is registered", TIMEOUT, || {
            id = RegistryConnection::open(registry)?.register(SUBJECT, "AVRO", SCHEMA)?;
            Ok(None)
        })?;
        on_topic(self.cluster, (KEYED.1, &[]), self.orders.len(), |topic| {
            let mut command;
            if is_peer {
                command = librdkafka::script("encode.py")?;
                command.args([self.address, topic, &id.to_string(), SCHEMA]);
            } else {
                command = self.client(false);
                command.arg(format!("--registry=http://127.0.0.1:{registry}"));
                command.args(["produce", topic, &format!("--encode={SUBJECT}")]);
            }
            self.time(command.stdin(self.input(false)?))
        })
    }

    fn client(self, is_peer: bool) -> Command {
        let mut command = Command::new(if is_peer { Path::new("kcat") } else { self.cli });
        command.args(["-b", self.address]).args(is_peer.then_some("-q"));
        command
    }

    /// A file with a line for each order.
    fn input(self, has_keys: bool) -> Result<File> {
        let path = self.dir.join(format!("input-{}-{has_keys}", self.orders.len()));
        if !path.exists() {
            let key = |it: &Order| if has_keys { format!("{}\t", it.key) } else { String::new() };
            let lines = self.orders.iter().map(|it| key(it) + &it.value + "\n");
            fs::write(&path, String::from_iter(lines))?;
        }
        Ok(File::open(path)?)
    }

    fn output(self) -> PathBuf {
        self.dir.join("output")
    }

    /// The elapsed time of `command`, and the CPU time of it and the broker.
    fn time(self, command: &mut Command) -> Result<Samples> {
        command.stdout(File::create(self.output())?).stderr(Stdio::piped());
        let cpu =
            || -> Result<f64> { Ok(usage::exited_cpu_seconds()? + self.cluster.cpu_seconds()?) };
        let (before, started_at) = (cpu()?, Instant::now());
        let mut child = ChildGuard(command.spawn().context(command.get_program().display())?);
        let errors = child.0.stderr.take().context("no pipe from the client")?;
        let read = || Ok(std::io::read_to_string(errors)?);
        let errors = watchdog::run_until(started_at + TIMEOUT, &[child.0.id()], read)?;
        let status = child.0.wait()?;
        ensure!(status.success(), "{status}: {errors}");
        let elapsed = (Metric::cost("elapsed", "s"), started_at.elapsed().as_secs_f64());
        Ok(vec![cpu_per_record(cpu()? - before, self.orders), elapsed])
    }
}
