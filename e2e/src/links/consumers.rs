//! Java and librdkafka consumers move from Apache Kafka with ZooKeeper. The source's leaders change
//! between writes, so that batches and committed offsets have various non-zero leader epochs.

use std::ops::Range;
use std::path::Path;

use barnabas_testkit::cluster::{Cluster, ClusterOptions, until};
use barnabas_testkit::error::Result;
use barnabas_testkit::system::System;
use barnabas_testkit::zookeeper::ZooKeeper;
use barnabas_testkit::{clients, ensure, kafka, process, repository};
use barnabas_wire::ErrorCode;

use super::target::{TIMEOUT, Target};

const LINK: &str = "old";
const TOPIC: &str = "shop.orders";
const PARTITIONS: i32 = 2;
/// The groups of the Java and the librdkafka consumer.
const GROUPS: [&str; 2] = ["shop.java", "shop.librdkafka"];
/// Records per partition and round.
const BATCH: i32 = 100;
/// The highest version of Kafka 2.8.
const PRODUCE_VERSION: i16 = 9;

/// Moves the consumers from the Kafka release in `e2e/clients/RELEASE`.
///
/// # Errors
///
/// Fails if the link cannot be promoted, or a consumer repeats or skips a record.
pub fn run(cli: &Path, broker: &Path, release: &str) -> Result<()> {
    let (zookeeper, system) = (ZooKeeper::start(release)?, System::Apache);
    let options = ClusterOptions { brokers: 2, ..ClusterOptions::three_nodes(&system) };
    let source = Cluster::launch(&options, &std::env::temp_dir(), |node| {
        node.set_jvm_options("-Xms256m -Xmx512m -XX:TieredStopAtLevel=1".to_owned());
        node.use_zookeeper(&zookeeper)
    })?;
    let target = Target::start(cli, broker, &[])?;
    migrate(&source, &target).map_err(|error| source.with_log_tails(&target.explain(LINK, &error)))
}

fn migrate(source: &Cluster, target: &Target) -> Result<()> {
    source.await_brokers(2, TIMEOUT)?;
    source.create_topic_with_replicas(TOPIC, PARTITIONS, 1, &[])?;
    let import =
        format!("import-kafka --dry-run --source-bootstrap {}", source.bootstrap().join(","));
    ensure!(target.cli(&import)?.contains(TOPIC), "import-kafka does not find {TOPIC}");
    let selection = ["--topic", "shop.*"];
    for round in 0..3 {
        move_leaders(source)?;
        write(source, round)?;
        match round {
            0 => target.create(LINK, &source.bootstrap().join(","), &selection)?,
            1 => consume(source, 0..2)?,
            _ => await_offsets(target, i64::from(2 * BATCH))?,
        }
        for partition in 0..PARTITIONS {
            target.await_end(TOPIC, partition, i64::from((round + 1) * BATCH))?;
        }
    }
    let code = produce(&target.cluster, 0, 0, &["too early".to_owned()])?;
    ensure!(code == ErrorCode::POLICY_VIOLATION, "a write to the copy returned {code:?}");
    target.link(&["verify", LINK, "--wait", "2m"])?;
    target.link(&["promote", LINK, "--wait", "2m"])?;
    write(&target.cluster, 3)?;
    consume(&target.cluster, 2..4)?;
    let epochs: Vec<i32> = source.topic(TOPIC)?.iter().map(|partition| partition.epoch).collect();
    println!("    both groups read each record once; the source's epochs reached {epochs:?}");
    Ok(())
}

/// Moves each partition to the other broker.
fn move_leaders(source: &Cluster) -> Result<()> {
    let before = source.topic(TOPIC)?;
    let moves: Vec<_> = before.iter().map(|it| (it.index, vec![1 - it.leader])).collect();
    source.query(|connection| connection.reassign(TOPIC, &moves))?;
    source.await_partitions(TOPIC, "the leaders have moved", TIMEOUT, |it| {
        it.epoch > 0 && it.replicas.len() == 1 && moves.contains(&(it.index, vec![it.leader]))
    })?;
    Ok(())
}

/// Appends a batch to each partition. Each value is the number of records written before it.
fn write(cluster: &Cluster, round: i32) -> Result<()> {
    for partition in cluster.topic(TOPIC)? {
        let first = (round * PARTITIONS + partition.index) * BATCH;
        let values: Vec<String> = (first..first + BATCH).map(|it| it.to_string()).collect();
        let code = produce(cluster, partition.leader, partition.index, &values)?;
        ensure!(code == ErrorCode::NONE, "producing to {partition:?}: {code:?}");
    }
    Ok(())
}

fn produce(cluster: &Cluster, leader: i32, partition: i32, values: &[String]) -> Result<ErrorCode> {
    let batch = kafka::batch(kafka::now_ms(), values.iter().map(String::as_bytes));
    let request = kafka::produce_request(TOPIC, partition, batch);
    let mut connection = cluster.connect(leader)?;
    connection.set_read_timeout(TIMEOUT)?;
    let response = connection.request(&request, PRODUCE_VERSION)?;
    Ok(kafka::acknowledged(&response).err().unwrap_or(ErrorCode::NONE))
}

/// Checks that each group's next records are exactly those of these rounds, and commits them.
fn consume(cluster: &Cluster, rounds: Range<i32>) -> Result<()> {
    let expected = rounds.start * PARTITIONS * BATCH..rounds.end * PARTITIONS * BATCH;
    let (bootstrap, count) = (cluster.bootstrap().join(","), expected.len().to_string());
    let sources = repository().join("e2e/clients");
    let mut java = clients::jvm(&sources, "org.apache.kafka.tools.consumer.ConsoleConsumer")?;
    java.args(["--bootstrap-server", &bootstrap, "--group", GROUPS[0], "--topic", TOPIC]);
    java.args(["--from-beginning", "--max-messages", &count, "--timeout-ms", "60000"]);
    let mut librdkafka = clients::python(&sources, "take.py")?;
    librdkafka.args([bootstrap.as_str(), GROUPS[1], TOPIC, &count]);
    for (group, mut consumer) in GROUPS.into_iter().zip([java, librdkafka]) {
        let printed = process::output(&mut consumer)?;
        // The console consumer also prints notices.
        let mut read: Vec<i32> = printed.lines().filter_map(|line| line.parse().ok()).collect();
        read.sort_unstable();
        let is_exact = read.iter().copied().eq(expected.clone());
        ensure!(is_exact, "{group} should read {expected:?}, but read {read:?}");
    }
    Ok(())
}

/// Waits until both groups have this offset in each partition of the copy.
fn await_offsets(target: &Target, offset: i64) -> Result<()> {
    for group in GROUPS {
        for partition in 0..PARTITIONS {
            until(&format!("{group} is at {offset} in {TOPIC}-{partition}"), TIMEOUT, || {
                let found = target.cluster.query(|it| it.committed(group, TOPIC, partition))?;
                Ok((found != offset).then(|| format!("it is at {found}")))
            })?;
        }
    }
    Ok(())
}
