//! Bidirectional MirrorMaker 2 between Apache Kafka and the brokers under test. Checks
//! completeness, per-partition order and group offset translation.

use std::fs;
use std::path::Path;

use barnabas_testkit::cluster::{Cluster, until};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::system::System;
use tempfile::TempDir;

use super::jvm::Jvm;
use super::reader::{END, Reader};
use super::{TIMEOUT, start_single_broker, write};
use crate::faults::RunOptions;

const PARTITIONS: i32 = 2;
/// How many records each partition gets before the mirror starts, and again while it runs.
const RECORDS: usize = 2_000;
const GROUP: &str = "readers";

/// A replication flow: the source cluster, its alias and the mirrored topic.
#[derive(Clone, Copy)]
struct Flow<'a> {
    alias: &'a str,
    from: &'a Cluster,
    to: &'a Cluster,
    topic: &'a str,
}

impl Flow<'_> {
    /// The topic name in the target cluster.
    fn remote_topic(&self) -> String {
        format!("{}.{}", self.alias, self.topic)
    }
}

/// Apache Kafka is always one side.
pub(super) fn run(options: RunOptions<'_>) -> Result<()> {
    let (apache, tested) =
        (start_single_broker(&System::Apache)?, start_single_broker(options.system)?);
    let forward = Flow { alias: "apache", from: &apache, to: &tested, topic: "orders" };
    let reverse = Flow { alias: "tested", from: &tested, to: &apache, topic: "invoices" };
    mirror([forward, reverse])
        .map_err(|error| apache.with_log_tails(&tested.with_log_tails(&error)))
}

fn mirror(flows: [Flow<'_>; 2]) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-mirror-")?;
    for flow in flows {
        flow.from.create_topic(flow.topic, PARTITIONS, &[])?;
        fill(flow, 0)?;
        let half = i64::try_from(RECORDS)?;
        flow.from.query(|connection| connection.commit(GROUP, flow.topic, 0, half))?;
    }
    let settings = dir.path().join("mirror.properties");
    fs::write(&settings, properties(flows))?;
    let settings = settings.display().to_string();
    let class = "org.apache.kafka.connect.mirror.MirrorMaker";
    let mut maker = Jvm::start_worker(dir.path(), "mirror-maker", class, &settings)?;
    for flow in flows {
        follow(flow, &mut maker, dir.path())?;
    }
    maker.terminate()
}

/// Writes the second half while it is mirrored, and compares.
fn follow(flow: Flow<'_>, maker: &mut Jvm, dir: &Path) -> Result<()> {
    let name = flow.remote_topic();
    let created = until(&format!("{name} exists"), TIMEOUT, || {
        flow.to.topic(&name)?;
        Ok(None)
    });
    maker.ensure_alive()?;
    created?;
    let reader = Reader::start(flow.to, dir, &name)?;
    fill(flow, RECORDS)?;
    for partition in 0..PARTITIONS {
        write(flow.from, flow.topic, partition, &[END.to_owned()])?;
    }
    let all = 2 * RECORDS;
    let read = reader.records();
    maker.ensure_alive()?;
    let records = read.map_err(|error| Failure::new(format!("{error}\n{}", maker.tail())))?;
    for partition in 0..PARTITIONS {
        let partition_records = records.iter().filter(|record| record.partition == partition);
        let is_equal = partition_records.map(|record| record.value.clone()).eq((0..all).map(value));
        ensure!(is_equal, "{name}-{partition} is not what was written");
    }
    let offset = follow_group(flow, &name)?;
    println!("    {name}: {} records, {GROUP} at {offset} of {RECORDS}", records.len());
    Ok(())
}

/// Checks that the translated offset lies between the log start and the source offset.
fn follow_group(flow: Flow<'_>, name: &str) -> Result<i64> {
    let mut offset = -1;
    until(&format!("the offset of {GROUP} in {name} is synced"), TIMEOUT, || {
        offset = flow.to.query(|connection| connection.committed(GROUP, name, 0))?;
        Ok((offset <= 0).then(|| format!("the committed offset is {offset}")))
    })?;
    ensure!(offset <= i64::try_from(RECORDS)?, "{GROUP} skips records of {name}: {offset}");
    Ok(offset)
}

fn fill(flow: Flow<'_>, from: usize) -> Result<()> {
    let values: Vec<String> = (from..from + RECORDS).map(value).collect();
    (0..PARTITIONS).try_for_each(|partition| write(flow.from, flow.topic, partition, &values))
}

fn value(number: usize) -> String {
    format!("record {number}")
}

fn properties(flows: [Flow<'_>; 2]) -> String {
    let [forward, reverse] = flows;
    let mut lines = vec![format!("clusters={},{}", forward.alias, reverse.alias)];
    for (flow, target) in [(forward, reverse.alias), (reverse, forward.alias)] {
        let alias = flow.alias;
        lines.push(format!("{alias}.bootstrap.servers={}", flow.from.bootstrap().join(",")));
        lines.push(format!("{alias}.plugin.discovery=service_load"));
        lines.push(format!("{alias}->{target}.enabled=true"));
        lines.push(format!("{alias}->{target}.topics={}", flow.topic));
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
