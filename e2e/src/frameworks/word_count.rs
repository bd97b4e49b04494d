//! An exactly-once Kafka Streams word count. The application is killed mid-run (with the streams
//! protocol, a broker too), then a second instance joins and takes over. Each word's counts must be
//! consecutive, which exposes lost and duplicated lines.

use std::collections::BTreeMap;
use std::path::Path;
use std::slice::from_mut;

use barnabas_testkit::cluster::{Cluster, until};
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use tempfile::TempDir;

use super::jvm::Jvm;
use super::reader::{Reader, Record};
use super::{TIMEOUT, start_single_broker, start_three_brokers, write};
use crate::faults::RunOptions;

/// The topics of `WordCount.java`.
pub(crate) const INPUT: &str = "lines";
pub(crate) const OUTPUT: &str = "counts";
pub(crate) const PARTITIONS: i32 = 2;
/// Lines processed between kills.
const LINES: usize = 4_000;
pub(crate) const WORDS: usize = 3;
/// Number of new counts after which the application is killed, and again before a broker is.
const KILL_AFTER: usize = 200;
/// Printed by an instance once it has joined the group.
const RUNNING: &str = "RUNNING";
/// The class behind `kafka-streams-groups.sh`.
const TOOL: &str = "org.apache.kafka.tools.streams.StreamsGroupCommand";
const STANDBY: &str = "STANDBY:";
const TOPICS_DELETED: &str = "Deletion of associated internal topics";

/// The application's `group.protocol`.
#[derive(Clone, Copy, Debug)]
enum Protocol {
    Classic,
    Streams,
}

impl Protocol {
    fn name(self) -> &'static str {
        match self {
            Self::Classic => "classic",
            Self::Streams => "streams",
        }
    }
}

/// Uses client-side task assignment.
pub(super) fn run_classic(options: RunOptions<'_>) -> Result<()> {
    run(options, Protocol::Classic)
}

/// Uses broker-side task assignment (KIP-1071), and also kills one of three brokers.
pub(super) fn run_streams(options: RunOptions<'_>) -> Result<()> {
    run(options, Protocol::Streams)
}

/// Runs one round of kills in a short run, otherwise four.
fn run(options: RunOptions<'_>, protocol: Protocol) -> Result<()> {
    let kills = if options.is_short { 1 } else { 4 };
    let mut cluster = match protocol {
        Protocol::Classic => start_single_broker(options.system)?,
        Protocol::Streams => start_three_brokers(options.system)?,
    };
    let outcome = count(&mut cluster, protocol, kills);
    outcome.map_err(|error| cluster.with_log_tails(&error))
}

fn count(cluster: &mut Cluster, protocol: Protocol, kills: usize) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-streams-")?;
    cluster.create_topic(INPUT, PARTITIONS, &[])?;
    cluster.create_topic(OUTPUT, PARTITIONS, &[])?;
    let bootstrap = cluster.bootstrap().join(",");
    let start = |name: &str| {
        let state = dir.path().join(format!("state-of-{name}")).display().to_string();
        let arguments = [bootstrap.as_str(), &state, protocol.name()];
        Jvm::start(dir.path(), name, "WordCount", &arguments)
    };
    let mut app = start("word-count")?;
    let mut reader = Reader::start(cluster, dir.path(), OUTPUT)?;
    let mut lines = Vec::new();
    for broker in cluster.brokers().into_iter().cycle().take(kills) {
        let before = lines.len() * WORDS;
        write_more(cluster, &mut lines)?;
        reader.await_count(before + KILL_AFTER, from_mut(&mut app))?;
        app.kill();
        println!("    killed after {} of {} words", reader.count()?, lines.len() * WORDS);
        app.restart()?;
        if cluster.brokers().len() > 1 {
            lose_broker(cluster, broker, &mut app, &mut reader, lines.len() * WORDS)?;
        }
    }
    let mut apps = [app, start("second-word-count")?];
    until("the second instance is running", TIMEOUT, || {
        apps.iter_mut().try_for_each(Jvm::ensure_alive)?;
        let states = apps[1].printed()?;
        Ok(if states.contains(RUNNING) {
            None
        } else {
            Some(format!("state transitions: {states}"))
        })
    })?;
    write_more(cluster, &mut lines)?;
    reader.await_count(lines.len() * WORDS, &mut apps)?;
    if matches!(protocol, Protocol::Streams) {
        let shown = show_group(cluster, dir.path(), &["--describe"])?;
        ensure!(shown.contains(INPUT), "the group reads nothing: {shown}");
        // Each instance holds standby replicas of the other's state.
        await_shown(cluster, dir.path(), &["--describe", "--members"], STANDBY)?;
    }
    let [mut app, mut second] = apps;
    app.terminate()?;
    write_more(cluster, &mut lines)?;
    reader.await_count(lines.len() * WORDS, from_mut(&mut second))?;
    second.terminate()?;
    if matches!(protocol, Protocol::Streams) {
        let arguments = ["--delete", "--delete-all-internal-topics"];
        await_shown(cluster, dir.path(), &arguments, TOPICS_DELETED)?;
    }
    verify(&lines, &reader.end(cluster)?)
}

/// Kills a broker mid-run and restarts it once all words are counted.
fn lose_broker(
    cluster: &mut Cluster,
    broker: i32,
    app: &mut Jvm,
    reader: &mut Reader,
    words: usize,
) -> Result<()> {
    let kill_at_count = (reader.count()? + KILL_AFTER).min(words);
    reader.await_count(kill_at_count, from_mut(app))?;
    cluster.node_mut(broker)?.kill();
    println!("    broker {broker} killed after {} of {words} words", reader.count()?);
    reader.await_count(words, from_mut(app))?;
    cluster.node_mut(broker)?.start()?;
    cluster.await_brokers(cluster.brokers().len(), TIMEOUT)?;
    for topic in [INPUT, OUTPUT] {
        cluster.await_in_sync(topic, TIMEOUT)?;
    }
    Ok(())
}

/// Runs `kafka-streams-groups.sh` until its output contains `text`.
fn await_shown(cluster: &Cluster, dir: &Path, arguments: &[&str], text: &str) -> Result<()> {
    until(&format!("the tool prints {text}"), TIMEOUT, || {
        let shown = show_group(cluster, dir, arguments)?;
        Ok(if shown.contains(text) { None } else { Some(shown) })
    })
    .map(|_| ())
}

/// Runs `kafka-streams-groups.sh` and returns its accumulated output.
fn show_group(cluster: &Cluster, dir: &Path, arguments: &[&str]) -> Result<String> {
    let bootstrap = cluster.bootstrap().join(",");
    let group = ["--bootstrap-server", &bootstrap, "--group", "word-count"];
    let arguments = [&group[..], arguments].concat();
    let mut tool = Jvm::start(dir, "kafka-streams-groups", TOOL, &arguments)?;
    tool.wait()?;
    tool.printed()
}

/// Produces more input lines.
pub(crate) fn write_more(cluster: &Cluster, lines: &mut Vec<String>) -> Result<()> {
    let more: Vec<String> = (lines.len()..lines.len() + LINES).map(line).collect();
    for (partition, half) in (0..).zip(more.chunks(LINES.div_ceil(2))) {
        write(cluster, INPUT, partition, half)?;
    }
    lines.extend(more);
    Ok(())
}

/// A line with one constant, one frequent and one rare word.
pub(crate) fn line(number: usize) -> String {
    format!("all some{} few{}", number % 7, number % 101)
}

pub(crate) fn verify(lines: &[String], records: &[Record]) -> Result<()> {
    let mut expected: BTreeMap<&str, usize> = BTreeMap::new();
    for word in lines.iter().flat_map(|line| line.split(' ')) {
        *expected.entry(word).or_default() += 1;
    }
    let mut found: BTreeMap<&str, usize> = BTreeMap::new();
    for Record { key, value, .. } in records {
        let count = found.entry(key).or_default();
        *count += 1;
        ensure!(*value == count.to_string(), "{key} is counted {value} instead of {count}");
    }
    ensure!(found == expected, "counted {found:?} instead of {expected:?}");
    println!("    {} words are counted once", records.len());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn records(counts: &[(&str, &str)]) -> Vec<Record> {
        let record = |(key, value): &(&str, &str)| Record {
            partition: 0,
            key: (*key).to_owned(),
            value: (*value).to_owned(),
        };
        counts.iter().map(record).collect()
    }

    #[test]
    fn detects_lost_and_duplicated_words() {
        let lines = ["a b".to_owned(), "a".to_owned()];
        assert!(verify(&lines, &records(&[("a", "1"), ("b", "1"), ("a", "2")])).is_ok());
        assert!(verify(&lines, &records(&[("a", "1"), ("b", "1")])).is_err());
        assert!(verify(&lines, &records(&[("a", "1"), ("b", "1"), ("a", "1")])).is_err());
        let thrice = [("a", "1"), ("b", "1"), ("a", "2"), ("a", "3")];
        assert!(verify(&lines, &records(&thrice)).is_err());
    }
}
