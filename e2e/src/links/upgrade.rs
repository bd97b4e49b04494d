//! Upgrades three nodes of 0.5.0, rolls them back and upgrades them again. They start at format
//! level 0 and extensions level 1, with a promoted link, an unfinished one and weekly backups.

use std::path::Path;

use barnabas_testkit::broker::CLUSTER_ID;
use barnabas_testkit::cluster::until;
use barnabas_testkit::earlier_release::{EarlierRelease, FORMAT_0_RELEASE};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::system::System;
use serde_json::Value;
use tempfile::TempDir;

use super::target::{TARGET_ID, TIMEOUT, Target, bucket};

/// Each topic has a link of its name.
const PROMOTED: &str = "promoted";
const UNFINISHED: &str = "unfinished";
const TOPICS: [&str; 2] = [PROMOTED, UNFINISHED];
const GROUP: &str = "billing";
/// The source has a record of each producer id below this. Each step uses one of them again.
const STEPS: i64 = 6;
const BACKUPS: [&str; 5] = [
    "barnabas.backup.enable=true",
    "barnabas.backup.interval.ms=2000",
    "barnabas.backup.generations=3",
    "barnabas.backup.weekly.generations=2",
    "barnabas.bucket.orphan.grace.ms=1000",
];
const RESTORED_CLUSTER_ID: &str = "bGluay1mcm9tLWJhY2t1cA";

/// Ends by promoting the unfinished link and restoring every retained generation.
///
/// # Errors
///
/// Fails if a record, an offset or the weekly backup is lost, or a link stops.
pub fn run(cli: &Path, broker: &Path) -> Result<()> {
    let old = EarlierRelease::build()?.binaries().broker;
    let dir = TempDir::with_prefix("barnabas-link-upgrade-")?;
    let url = bucket(&dir, "backups")?;
    let source = Target::start_as(cli, broker, CLUSTER_ID, &[])?;
    let target = Target::start_with(cli, &old, 3, &[("barnabas.bucket.url", &url)], |node| {
        node.set_cluster_id(TARGET_ID);
        node.set_release_version(FORMAT_0_RELEASE);
    })?;
    until("the extensions are enabled", TIMEOUT, || {
        target.cli("feature upgrade barnabas.extensions.version=1").map(|_| None)
    })?;
    let mut test = Upgrade { source, target, values: Default::default(), steps: Vec::new() };
    let outcome = test.check(&System::Barnabas(old), &System::Barnabas(broker.to_owned()));
    outcome.map_err(|error| test.target.explain(UNFINISHED, &error))?;

    test.target.cluster.kill_all();
    let listed = test.source.cli(&format!("backup list {url} --output=json"))?;
    let listed: Value = serde_json::from_str(&listed)?;
    let rows = listed["backups"].as_array().into_iter().flatten();
    let generations: Vec<u64> = rows.filter_map(|it| it["generation"].as_u64()).collect();
    ensure!(generations.contains(&1), "the weekly backup of 0.5.0 is gone: {listed}");
    for &generation in &generations {
        test.source.cli(&format!("backup verify {url} --generation={generation}"))?;
        let (own, number) = (bucket(&dir, &generation.to_string())?, generation.to_string());
        let configs = [
            ("barnabas.bucket.url", own.as_str()),
            ("barnabas.restore.url", url.as_str()),
            ("barnabas.restore.generation", number.as_str()),
            ("barnabas.restore.brokers", "1"),
        ];
        let restored = Target::start_as(cli, broker, RESTORED_CLUSTER_ID, &configs)?;
        let outcome = test.compare(&restored, generation).context(format!("generation {number}"));
        outcome.map_err(|error| restored.explain(UNFINISHED, &error))?;
    }
    println!("  restored the generations {generations:?}");
    Ok(())
}

struct Upgrade {
    source: Target,
    target: Target,
    /// The values of each of [`TOPICS`] in the target.
    values: [Vec<String>; 2],
    /// The generation that ended each step, and the number of values that each topic had then.
    steps: Vec<(u64, usize)>,
}

impl Upgrade {
    fn check(&mut self, old: &System, new: &System) -> Result<()> {
        for (topic, values) in TOPICS.into_iter().zip(&mut self.values) {
            self.source.cluster.create_topic(topic, 1, &[])?;
            for id in 0..STEPS {
                let value = format!("source {id}");
                self.source.write_as(topic, id, 0, &value)?;
                values.push(value);
            }
            self.source.connect()?.commit(GROUP, topic, 0, 1)?;
            let settings = ["--topic", topic, "--group", "*", "--replicas", "3"];
            self.target.create(topic, &self.source.address(), &settings)?;
            self.target.await_end(topic, 0, STEPS)?;
        }
        self.target.link(&["promote", PROMOTED, "--wait", "2m"])?;
        // The first generation becomes the weekly one, so it must have the topics.
        self.steps.push((1, self.values[0].len()));
        for node in self.target.cluster.nodes() {
            node.append_configs(&BACKUPS.map(str::to_owned))?;
        }
        let steps =
            [("0.5.0", old), ("upgraded", new), ("rolled back", old), ("upgraded again", new)];
        for (name, system) in steps {
            self.target.cluster.roll(system, &TOPICS)?;
            self.step(name, false)?;
        }
        let levels: Value = serde_json::from_str(&self.target.cli("feature list --output=json")?)?;
        let levels = levels.as_array().into_iter().flatten();
        let own = levels.filter(|it| it["name"].as_str().is_some_and(|it| it.starts_with("barn")));
        let own: Vec<_> = own.map(|it| &it["level"]).collect();
        ensure!(own == [2, 1], "the levels of the extensions and the format are {own:?}");
        self.target.link(&["promote", UNFINISHED, "--wait", "2m"])?;
        self.target.await_end(UNFINISHED, 0, self.source.connect()?.end_offset(UNFINISHED, 0)?)?;
        self.step("promoted", true)
    }

    /// Adds a record to each topic, and waits for a backup.
    fn step(&mut self, name: &str, is_promoted: bool) -> Result<()> {
        println!("  {name}");
        let id = i64::try_from(self.steps.len())?;
        self.target.write_as(PROMOTED, id, 0, name)?;
        if is_promoted {
            self.target.write_as(UNFINISHED, id, 0, name)?;
        } else {
            let offset = self.source.write_as(UNFINISHED, STEPS + id, 0, name)?;
            self.source.connect()?.commit(GROUP, UNFINISHED, 0, offset)?;
            self.target.await_end(UNFINISHED, 0, offset + 1)?;
            until("the group's offset is synced", TIMEOUT, || {
                let synced = self.target.cluster.query(|it| it.committed(GROUP, UNFINISHED, 0))?;
                Ok((synced != offset).then(|| format!("it is {synced}")))
            })?;
        }
        for (topic, values) in TOPICS.into_iter().zip(&mut self.values) {
            values.push(name.to_owned());
            let read = self.target.values(topic)?;
            ensure!(read == *values, "{topic} has {read:?}");
        }
        self.steps.push((self.target.cluster.await_backup(TIMEOUT)?, self.values[0].len()));
        Ok(())
    }

    /// A generation has the records of all steps before it, and the promoted topic is writable.
    fn compare(&self, restored: &Target, generation: u64) -> Result<()> {
        until("the restore is independent", TIMEOUT, || {
            let status = restored.cluster.node(0)?.status("/restore")?;
            Ok((status["phase"] != "Independent").then(|| status.to_string()))
        })?;
        let (_, least) = self.steps.iter().rfind(|it| it.0 <= generation).context("no step")?;
        for (topic, values) in TOPICS.into_iter().zip(&self.values) {
            let read = restored.values(topic)?;
            ensure!(read.len() >= *least && values.starts_with(&read), "{topic} has {read:?}");
        }
        let offset = restored.connect()?.committed(GROUP, PROMOTED, 0)?;
        ensure!(offset == 1, "{GROUP} is at {offset}");
        let end = restored.connect()?.end_offset(PROMOTED, 0)?;
        let offset = restored.write_as(PROMOTED, 0, 0, "restored")?;
        ensure!(offset == end, "a producer with an id of the source got offset {offset}");
        Ok(())
    }
}
