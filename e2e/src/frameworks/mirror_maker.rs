//! MirrorMaker 2 between Apache Kafka and the brokers under test, both ways at once: each topic
//! arrives whole, in the order of its partitions, and the offset of a group follows.

use std::fs;
use std::path::Path;

use barnabas_testkit::cluster::{Cluster, until};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::system::System;
use tempfile::TempDir;

use super::jvm::Jvm;
use super::reader::{END, Reader};
use super::{PATIENCE, alone, write};
use crate::faults::Setting;

const PARTITIONS: i32 = 2;
/// How many records each partition gets before the mirror starts, and again while it runs.
const RECORDS: usize = 2_000;
const GROUP: &str = "readers";

/// One way: a cluster with the alias that MirrorMaker gives it, and the topic that leaves it.
#[derive(Clone, Copy)]
struct Way<'a> {
    alias: &'a str,
    from: &'a Cluster,
    to: &'a Cluster,
    topic: &'a str,
}

impl Way<'_> {
    /// What the topic is called where it arrives.
    fn arrives_as(&self) -> String {
        format!("{}.{}", self.alias, self.topic)
    }
}

/// Apache Kafka is always one side.
pub(super) fn run(setting: Setting<'_>) -> Result<()> {
    let (apache, tested) = (alone(&System::Apache)?, alone(setting.system)?);
    let there = Way { alias: "apache", from: &apache, to: &tested, topic: "orders" };
    let back = Way { alias: "tested", from: &tested, to: &apache, topic: "invoices" };
    mirror([there, back]).map_err(|error| apache.explain(&tested.explain(&error)))
}

fn mirror(ways: [Way<'_>; 2]) -> Result<()> {
    let folder = TempDir::with_prefix("barnabas-mirror-")?;
    for way in ways {
        way.from.create(way.topic, PARTITIONS, &[])?;
        fill(way, 0)?;
        let half = i64::try_from(RECORDS)?;
        way.from.ask(|connection| connection.commit(GROUP, way.topic, 0, half))?;
    }
    let settings = folder.path().join("mirror.properties");
    fs::write(&settings, properties(ways))?;
    let settings = settings.display().to_string();
    let class = "org.apache.kafka.connect.mirror.MirrorMaker";
    let mut maker = Jvm::start(folder.path(), "mirror-maker", class, &[&settings])?;
    for way in ways {
        follow(way, &mut maker, folder.path())?;
    }
    maker.terminate()
}

/// Writes the second half while it is mirrored, and compares.
fn follow(way: Way<'_>, maker: &mut Jvm, folder: &Path) -> Result<()> {
    let name = way.arrives_as();
    let created = until(&format!("{name} is there"), PATIENCE, || {
        way.to.topic(&name)?;
        Ok(None)
    });
    maker.must_be_alive()?;
    created?;
    let reader = Reader::start(way.to, folder, &name)?;
    fill(way, RECORDS)?;
    for partition in 0..PARTITIONS {
        write(way.from, way.topic, partition, &[END.to_owned()])?;
    }
    let all = 2 * RECORDS;
    let read = reader.records();
    maker.must_be_alive()?;
    let records = read.map_err(|error| Failure::new(format!("{error}\n{}", maker.tail())))?;
    for partition in 0..PARTITIONS {
        let here = records.iter().filter(|record| record.partition == partition);
        let is_equal = here.map(|record| record.value.clone()).eq((0..all).map(value));
        ensure!(is_equal, "{name}-{partition} is not what was written");
    }
    let offset = follow_group(way, &name)?;
    println!("    {name}: {} records, {GROUP} at {offset} of {RECORDS}", records.len());
    Ok(())
}

/// `MirrorMaker` translates an offset to one that is not later, but no earlier than the beginning.
fn follow_group(way: Way<'_>, name: &str) -> Result<i64> {
    let mut offset = -1;
    until(&format!("the offset of {GROUP} in {name} is there"), PATIENCE, || {
        offset = way.to.ask(|connection| connection.committed(GROUP, name, 0))?;
        Ok((offset <= 0).then(|| format!("it is {offset}")))
    })?;
    ensure!(offset <= i64::try_from(RECORDS)?, "{GROUP} skips records of {name}: {offset}");
    Ok(offset)
}

fn fill(way: Way<'_>, from: usize) -> Result<()> {
    let values: Vec<String> = (from..from + RECORDS).map(value).collect();
    (0..PARTITIONS).try_for_each(|partition| write(way.from, way.topic, partition, &values))
}

fn value(number: usize) -> String {
    format!("record {number}")
}

fn properties(ways: [Way<'_>; 2]) -> String {
    let [there, back] = ways;
    let mut lines = vec![format!("clusters={},{}", there.alias, back.alias)];
    for (way, target) in [(there, back.alias), (back, there.alias)] {
        let alias = way.alias;
        lines.push(format!("{alias}.bootstrap.servers={}", way.from.bootstrap().join(",")));
        lines.push(format!("{alias}.plugin.discovery=service_load"));
        lines.push(format!("{alias}->{target}.enabled=true"));
        lines.push(format!("{alias}->{target}.topics={}", way.topic));
        lines.push(format!("{alias}->{target}.groups={GROUP}"));
    }
    let common = "replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
offset.storage.partitions=1
status.storage.partitions=1
emit.checkpoints.interval.seconds=1
sync.group.offsets.enabled=true
sync.group.offsets.interval.seconds=1
refresh.groups.interval.seconds=5
refresh.topics.interval.seconds=5
plugin.discovery=service_load
# Another topic to mirror would restart the tasks: they may repeat records then.
heartbeats.replication.enabled=false
";
    lines.join("\n") + "\n" + common
}
