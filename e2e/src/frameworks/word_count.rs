//! A word count of Kafka Streams, exactly once. It is killed while it counts, and with one of the
//! group protocols a broker, too. At last a second instance helps it and goes on alone. Each word
//! has to get each count once, in order: a line that is counted twice or not at all shows.

use std::collections::BTreeMap;
use std::path::Path;
use std::slice::from_mut;

use barnabas_testkit::cluster::{Cluster, until};
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use tempfile::TempDir;

use super::jvm::Jvm;
use super::reader::{Reader, Record};
use super::{PATIENCE, alone, three, write};
use crate::faults::Setting;

/// The topics of `WordCount.java`.
const INPUT: &str = "lines";
const OUTPUT: &str = "counts";
const PARTITIONS: i32 = 2;
/// How many lines are counted between two kills, and words a line.
const LINES: usize = 4_000;
const WORDS: usize = 3;
/// The program is killed when it has written so many counts since it got more lines, and a broker
/// when there are as many again.
const BEGUN: usize = 200;
/// What an instance prints when it has joined the others.
const RUNNING: &str = "RUNNING";
/// The class of `kafka-streams-groups.sh`, what it prints before the standby tasks of a member, and
/// in the end.
const TOOL: &str = "org.apache.kafka.tools.streams.StreamsGroupCommand";
const STANDBY: &str = "STANDBY:";
const TOPICS_DELETED: &str = "Deletion of associated internal topics";

/// `group.protocol` of the program.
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

/// The instances share their tasks themselves.
pub(super) fn run_classic(setting: Setting<'_>) -> Result<()> {
    run(setting, Protocol::Classic)
}

/// A broker shares the tasks (KIP-1071). One of three is killed, too.
pub(super) fn run_streams(setting: Setting<'_>) -> Result<()> {
    run(setting, Protocol::Streams)
}

/// One round of kills, or four.
fn run(setting: Setting<'_>, protocol: Protocol) -> Result<()> {
    let kills = if setting.is_short { 1 } else { 4 };
    let mut cluster = match protocol {
        Protocol::Classic => alone(setting.system)?,
        Protocol::Streams => three(setting.system)?,
    };
    let outcome = count(&mut cluster, protocol, kills);
    outcome.map_err(|error| cluster.explain(&error))
}

fn count(cluster: &mut Cluster, protocol: Protocol, kills: usize) -> Result<()> {
    let folder = TempDir::with_prefix("barnabas-streams-")?;
    cluster.create(INPUT, PARTITIONS, &[])?;
    cluster.create(OUTPUT, PARTITIONS, &[])?;
    let bootstrap = cluster.bootstrap().join(",");
    let start = |name: &str| {
        let state = folder.path().join(format!("state-of-{name}")).display().to_string();
        let arguments = [bootstrap.as_str(), &state, protocol.name()];
        Jvm::start(folder.path(), name, "WordCount", &arguments)
    };
    let mut program = start("word-count")?;
    let mut reader = Reader::start(cluster, folder.path(), OUTPUT)?;
    let mut lines = Vec::new();
    for broker in cluster.brokers().into_iter().cycle().take(kills) {
        let before = lines.len() * WORDS;
        write_more(cluster, &mut lines)?;
        reader.await_count(before + BEGUN, from_mut(&mut program))?;
        program.kill();
        println!("    killed after {} of {} words", reader.count()?, lines.len() * WORDS);
        program.restart()?;
        if cluster.brokers().len() > 1 {
            lose_broker(cluster, broker, &mut program, &mut reader, lines.len() * WORDS)?;
        }
    }
    let mut programs = [program, start("second-word-count")?];
    until("the second instance counts", PATIENCE, || {
        programs.iter_mut().try_for_each(Jvm::must_be_alive)?;
        let states = programs[1].printed()?;
        Ok(if states.contains(RUNNING) { None } else { Some(format!("its states: {states}")) })
    })?;
    write_more(cluster, &mut lines)?;
    reader.await_count(lines.len() * WORDS, &mut programs)?;
    if matches!(protocol, Protocol::Streams) {
        let shown = show_group(cluster, folder.path(), &["--describe"])?;
        ensure!(shown.contains(INPUT), "the group reads nothing: {shown}");
        // Each instance has copies of the counts of the other.
        await_shown(cluster, folder.path(), &["--describe", "--members"], STANDBY)?;
    }
    let [mut program, mut second] = programs;
    program.terminate()?;
    write_more(cluster, &mut lines)?;
    reader.await_count(lines.len() * WORDS, from_mut(&mut second))?;
    second.terminate()?;
    if matches!(protocol, Protocol::Streams) {
        let arguments = ["--delete", "--delete-all-internal-topics"];
        await_shown(cluster, folder.path(), &arguments, TOPICS_DELETED)?;
    }
    judge(&lines, &reader.end(cluster)?)
}

/// Kills a broker while the program goes on to count, and starts it when all words are counted.
fn lose_broker(
    cluster: &mut Cluster,
    broker: i32,
    program: &mut Jvm,
    reader: &mut Reader,
    words: usize,
) -> Result<()> {
    let begun = (reader.count()? + BEGUN).min(words);
    reader.await_count(begun, from_mut(program))?;
    cluster.node_mut(broker)?.kill();
    println!("    broker {broker} killed after {} of {words} words", reader.count()?);
    reader.await_count(words, from_mut(program))?;
    cluster.node_mut(broker)?.start()?;
    cluster.await_brokers(cluster.brokers().len(), PATIENCE)?;
    for topic in [INPUT, OUTPUT] {
        cluster.await_in_sync(topic, PATIENCE)?;
    }
    Ok(())
}

/// Runs `kafka-streams-groups.sh` until it has printed something.
fn await_shown(cluster: &Cluster, folder: &Path, arguments: &[&str], text: &str) -> Result<()> {
    until(&format!("the tool prints {text}"), PATIENCE, || {
        let shown = show_group(cluster, folder, arguments)?;
        Ok(if shown.contains(text) { None } else { Some(shown) })
    })
    .map(|_| ())
}

/// What `kafka-streams-groups.sh` has printed about the group so far.
fn show_group(cluster: &Cluster, folder: &Path, arguments: &[&str]) -> Result<String> {
    let bootstrap = cluster.bootstrap().join(",");
    let group = ["--bootstrap-server", &bootstrap, "--group", "word-count"];
    let arguments = [&group[..], arguments].concat();
    let mut tool = Jvm::start(folder, "kafka-streams-groups", TOOL, &arguments)?;
    tool.wait()?;
    tool.printed()
}

/// Gives the program more lines to count.
fn write_more(cluster: &Cluster, lines: &mut Vec<String>) -> Result<()> {
    let more: Vec<String> = (lines.len()..lines.len() + LINES).map(line).collect();
    for (partition, half) in (0..).zip(more.chunks(LINES.div_ceil(2))) {
        write(cluster, INPUT, partition, half)?;
    }
    lines.extend(more);
    Ok(())
}

/// A word of every line, one of many lines, and one of few.
fn line(number: usize) -> String {
    format!("all some{} few{}", number % 7, number % 101)
}

fn judge(lines: &[String], records: &[Record]) -> Result<()> {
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
    fn lost_and_doubled_words_are_noticed() {
        let lines = ["a b".to_owned(), "a".to_owned()];
        assert!(judge(&lines, &records(&[("a", "1"), ("b", "1"), ("a", "2")])).is_ok());
        assert!(judge(&lines, &records(&[("a", "1"), ("b", "1")])).is_err());
        assert!(judge(&lines, &records(&[("a", "1"), ("b", "1"), ("a", "1")])).is_err());
        let thrice = [("a", "1"), ("b", "1"), ("a", "2"), ("a", "3")];
        assert!(judge(&lines, &records(&thrice)).is_err());
    }
}
