//! Upgrades three nodes of 0.5.0 at format level 0, rolls them back and upgrades them again.
//! Tiered storage, backups, the sweeper and KIP-848 groups run throughout.

use std::fs;
use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use barnabas_testkit::cluster::{Cluster, ClusterOptions, until};
use barnabas_testkit::earlier_release::{EarlierRelease, FORMAT_0_RELEASE};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{self, ChildGuard};
use barnabas_testkit::system::System;
use barnabas_testkit::{clients, ensure};
use serde_json::Value;
use tempfile::TempDir;

use super::requests::{self, EARLIEST_LOCAL, INTERVALS, RECORD_BYTES, TIERED, TIMEOUT};
use crate::object_store::{bucket_properties, cli_arguments, directory, restore_properties};

/// Each topic with the size of its records.
const TOPICS: [(&str, usize); 2] = [("tiered", RECORD_BYTES), ("local", 8)];
const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// Records per topic and step: more than a tiered segment holds.
const STEP_RECORDS: i64 = 4;
const PROPERTIES: &str = "barnabas.backup.enable=true barnabas.backup.interval.ms=3000 \
    barnabas.backup.generations=1000 barnabas.bucket.orphan.grace.ms=1000 \
    group.consumer.heartbeat.interval.ms=500 group.consumer.min.heartbeat.interval.ms=500 \
    offsets.topic.num.partitions=1";
const RESTORED_PROPERTIES: [(&str, &str); 3] = [
    ("barnabas.restore.brokers", "1"),
    ("auto.create.topics.enable", "false"),
    ("offsets.topic.num.partitions", "1"),
];
const RESTORED_CLUSTER_ID: &str = "cmVzdG9yZWQtY2x1c3Rlcg";
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Restores every generation, then lets most of them expire and restores the rest.
///
/// # Errors
///
/// Fails if a member loses its assignment, or a restore has wrong records or offsets.
pub fn run(cli: &Path, broker: &Path) -> Result<()> {
    let old = System::Barnabas(EarlierRelease::build()?.binaries().broker);
    let new = System::Barnabas(broker.to_owned());
    let bucket = TempDir::with_prefix("barnabas-bucket-")?;
    let mut properties = bucket_properties(&directory(bucket.path())?);
    properties.extend(PROPERTIES.split_whitespace().map(str::to_owned));
    let options = ClusterOptions::three_nodes(&old).with_properties(&INTERVALS);
    let cluster = Cluster::start_with(&options, |node| {
        node.set_release_version(FORMAT_0_RELEASE);
        node.append_configs(&properties)
    })?;
    let mut test = Upgrade { cli, members: Vec::new(), cluster, bucket, steps: Vec::new() };
    let outcome = test.check(&old, &new);
    outcome.map_err(|error| test.cluster.with_log_tails(&error))
}

struct Upgrade<'a> {
    cli: &'a Path,
    /// Each step starts a group, so that each release loads members that the other one stored.
    members: Vec<ChildGuard>,
    cluster: Cluster,
    bucket: TempDir,
    steps: Vec<Step>,
}

/// A generation in which all topics end, and all groups have committed, at the offset `end`.
#[derive(Clone, Copy)]
struct Step {
    generation: u64,
    end: i64,
}

impl Upgrade<'_> {
    fn check(&mut self, old: &System, new: &System) -> Result<()> {
        self.cluster.create_topic("tiered", 1, &requests::pairs(TIERED).collect::<Vec<_>>())?;
        self.cluster.create_topic("local", 1, &[])?;
        self.step("0.5.0")?;
        self.roll(new)?;
        let upgraded = self.step("upgraded")?;
        self.roll(old)?;
        self.step("rolled back")?;
        self.restore(old, upgraded).context("0.5.0")?;
        self.roll(new)?;
        self.step("upgraded again")?;
        let retained = self.restore_all(new)?;
        let has_all = self.steps.iter().all(|it| retained.contains(&it.generation));
        ensure!(has_all, "only the generations {retained:?} are left");

        // The remaining generations share objects with expired ones of the old format.
        for node in self.cluster.nodes() {
            node.append_configs(&["barnabas.backup.generations=3".to_owned()])?;
        }
        self.roll(new)?;
        self.step("old generations expired")?;
        self.members.clear();
        self.cluster.kill_all();
        let retained = self.restore_all(new)?;
        ensure!(retained.len() == 3, "the generations {retained:?} are left");
        Ok(())
    }

    fn roll(&mut self, system: &System) -> Result<()> {
        self.cluster.roll(system, &["tiered", "local", OFFSETS_TOPIC])
    }

    /// Adds a group and records. Waits for commits, uploads, a backup and a sweep, and returns the
    /// backup's generation.
    fn step(&mut self, name: &str) -> Result<u64> {
        println!("  {name}");
        let start = self.steps.last().map_or(0, |it| it.end);
        let end = start + STEP_RECORDS;
        let sources = barnabas_testkit::repository().join("e2e/clients");
        let mut member = clients::python(&sources, "member.py")?;
        member.arg(self.cluster.bootstrap().join(",")).arg(group(self.members.len()));
        self.members.push(ChildGuard(member.args(TOPICS.map(|it| it.0)).spawn()?));
        for (topic, bytes) in TOPICS {
            let mut produce = self.command(&self.cluster, &format!("produce {topic} -z none"));
            process::output_with_input(&mut produce, records(start..end, bytes).as_bytes())?;
            self.await_commits(topic, end)?;
        }
        poll("a new segment is only in the bucket", || {
            let found = requests::list_offset(
                &mut self.cluster.connect_to_leader("tiered")?,
                "tiered",
                EARLIEST_LOCAL,
            )?;
            ensure!(found.offset > start, "{found:?}");
            Ok(())
        })?;
        let generation = self.cluster.await_backup(TIMEOUT)?;
        self.steps.push(Step { generation, end });
        self.await_sweep(generation)?;
        for member in &mut self.members {
            ensure!(member.0.try_wait()?.is_none(), "a group member exited");
        }
        Ok(generation)
    }

    fn await_commits(&self, topic: &str, end: i64) -> Result<()> {
        poll(&format!("all groups have committed offset {end} of {topic}"), || {
            let mut coordinator = self.cluster.connect_to_leader(OFFSETS_TOPIC)?;
            for name in (0..self.members.len()).map(group) {
                let offset = coordinator.committed(&name, topic, 0)?;
                ensure!(offset == end, "{name} is at {offset}");
            }
            Ok(())
        })
    }

    /// Plants an orphan. By its deletion, the sweeper has judged all earlier objects too.
    fn await_sweep(&self, unique: u64) -> Result<()> {
        let probes = self.bucket.path().join("probes");
        let orphan = probes.join(format!("{unique:016x}"));
        fs::create_dir_all(probes)?;
        fs::write(&orphan, "")?;
        poll("the sweeper has deleted an orphan", || {
            let status = self.cluster.node(0)?.status("/backup")?;
            ensure!(!orphan.exists() && status["sweepError"].is_null(), "{status}");
            Ok(())
        })
    }

    /// Verifies and restores the retained generations, and returns their numbers.
    fn restore_all(&self, system: &System) -> Result<Vec<u64>> {
        let bucket = cli_arguments(&directory(self.bucket.path())?);
        let backup = |line: &str| {
            process::output(&mut self.command(&self.cluster, &format!("backup {line} {bucket}")))
        };
        let listed: Value = serde_json::from_str(&backup("list --output=json")?)?;
        ensure!(listed["partialBackups"][0].is_null(), "a backup is partial: {listed}");
        let rows = listed["backups"].as_array().into_iter().flatten();
        let generations: Vec<u64> = rows.filter_map(|it| it["generation"].as_u64()).collect();
        for &generation in &generations {
            backup(&format!("verify --generation={generation}"))?;
            self.restore(system, generation)?;
        }
        println!("  restored the generations {generations:?}");
        Ok(generations)
    }

    fn restore(&self, system: &System, generation: u64) -> Result<()> {
        let dir = TempDir::with_prefix("barnabas-restored-")?;
        let restored = self.start_restore(system, dir.path(), generation)?;
        let outcome = self.compare(&restored, generation);
        outcome
            .context(format!("generation {generation}"))
            .map_err(|it| restored.with_log_tails(&it))
    }

    fn start_restore(&self, system: &System, dir: &Path, generation: u64) -> Result<Cluster> {
        let mut properties = bucket_properties(&directory(&dir.join("bucket"))?);
        properties.extend(restore_properties(&directory(self.bucket.path())?));
        properties.push(format!("barnabas.restore.generation={generation}"));
        let settings = [INTERVALS, RESTORED_PROPERTIES].concat();
        let options = ClusterOptions { brokers: 1, ..ClusterOptions::three_nodes(system) };
        Cluster::launch(&options.with_properties(&settings), dir, |node| {
            node.set_cluster_id(RESTORED_CLUSTER_ID);
            node.append_configs(&properties)
        })
    }

    /// A generation has everything of the step before it, and nothing beyond the step after it.
    fn compare(&self, restored: &Cluster, generation: u64) -> Result<()> {
        poll("the restore is independent", || {
            let status = restored.node(0)?.status("/restore")?;
            ensure!(status["phase"] == "Independent", "{status}");
            Ok(())
        })?;
        restored.await_brokers(1, TIMEOUT)?;
        let done = self.steps.partition_point(|it| it.generation <= generation);
        let least = self.steps[..done].last().map_or(0, |it| it.end);
        let next = self.steps.iter().find(|it| it.generation >= generation);
        let most = next.map_or(least, |it| it.end);
        let mut broker = restored.connect(0)?;
        broker.set_read_timeout(TIMEOUT)?;
        for (topic, bytes) in TOPICS {
            if done == 0 && broker.partitions(topic)?.is_none() {
                continue;
            }
            let end = broker.await_end_offset(topic, 0)?;
            ensure!((least..=most).contains(&end), "{topic} ends at {end}, not {least} to {most}");
            let mut consume = self.command(restored, &format!("consume {topic} --exit"));
            let is_equal = process::output(&mut consume)? == records(0..end, bytes);
            ensure!(is_equal, "{topic} has wrong records");
            for name in (0..done).map(group) {
                let offset = broker.committed(&name, topic, 0)?;
                ensure!(
                    (least..=end).contains(&offset),
                    "{name} is at {offset} of {topic}, not {least} to {end}"
                );
            }
        }
        Ok(())
    }

    fn command(&self, cluster: &Cluster, line: &str) -> Command {
        let mut command = Command::new(self.cli);
        command.arg("--bootstrap").arg(cluster.bootstrap().join(",")).args(line.split(' '));
        command
    }
}

fn group(step: usize) -> String {
    format!("group-{step}")
}

/// One line of `bytes` characters per offset.
fn records(offsets: Range<i64>, bytes: usize) -> String {
    offsets.map(|offset| format!("{offset:08}").repeat(bytes / 8) + "\n").collect()
}

/// Retries `attempt` until it succeeds, slowly enough for attempts that start a process.
fn poll<T>(what: &str, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let mut result = None;
    until(what, TIMEOUT, || {
        result = Some(attempt().inspect_err(|_| std::thread::sleep(POLL_INTERVAL))?);
        Ok(None)
    })?;
    result.context(what)
}
