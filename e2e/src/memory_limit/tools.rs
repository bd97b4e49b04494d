//! Lists and describes everything with Apache Kafka's tools and the CLI, and checks each entry.

use std::path::Path;
use std::process::Command;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, process, system};
use serde_json::Value;

use super::state::{COUNT, OTHER_TOPICS, iterations, retention_ms};

/// The time limit of a tool, in the syntax of `timeout`.
const TIMEOUT: &str = "10m";
const TOPICS: Program = Program::Kafka("org.apache.kafka.tools.TopicCommand");
const GROUPS: Program =
    Program::Kafka("org.apache.kafka.tools.consumer.group.ConsumerGroupCommand");
const CONFIGS: Program = Program::Kafka("org.apache.kafka.tools.ConfigCommand");

/// A command, and the output that it must print.
pub(super) struct Tool {
    /// The command line.
    pub name: &'static str,
    program: Program,
    /// Reduces the output to rows that start with the name of a topic, group or user.
    rows: fn(&str) -> Result<Vec<String>>,
    /// The rows of the topic, group or user with this number.
    expected: fn(i32) -> Vec<String>,
}

enum Program {
    /// A main class.
    Kafka(&'static str),
    /// With a prefix, all names that have it follow the arguments.
    Cli(Option<char>),
}

pub(super) const TOOLS: [Tool; 10] = [
    Tool {
        name: "kafka-topics --list",
        program: TOPICS,
        rows: |text| Ok(columns(text, 1)),
        expected: |n| vec![format!("t{n}")],
    },
    Tool {
        name: "kafka-topics --describe",
        program: TOPICS,
        rows: |text| Ok(text.lines().filter_map(described_topic).collect()),
        expected: |n| {
            let config = retention_ms(n).map(|ms| format!("t{n} retention.ms={ms}"));
            let partition = format!("t{n} Partition: 0 Leader: 0 Replicas: 0 Isr: 0");
            config.into_iter().chain([partition]).collect()
        },
    },
    Tool {
        name: "kafka-consumer-groups --list",
        program: GROUPS,
        rows: |text| Ok(columns(text, 1)),
        expected: |n| vec![format!("g{n}")],
    },
    Tool {
        name: "kafka-consumer-groups --describe --all-groups",
        program: GROUPS,
        rows: |text| Ok(columns(text, 5).into_iter().filter(|it| it.starts_with('g')).collect()),
        expected: |n| vec![format!("g{n} t{n} 0 {n} 0")],
    },
    Tool {
        name: "kafka-configs --describe --entity-type users",
        program: CONFIGS,
        rows: |text| {
            let users = text.lines().filter_map(|line| line.split_once("user-principal '"));
            Ok(users.map(|(_, rest)| rest.replace("' are", "")).collect())
        },
        expected: |n| vec![format!("u{n} SCRAM-SHA-512=iterations={}", iterations(n))],
    },
    Tool {
        name: "barnabas topic list",
        program: Program::Cli(None),
        rows: |text| fields(text, &[("", "name partitions replicas underReplicated")]),
        expected: |n| vec![format!("t{n} 1 1 0")],
    },
    Tool {
        name: "barnabas topic describe",
        program: Program::Cli(Some('t')),
        rows: |text| {
            let partitions = ("/partitions", "topic partition leader inSync end");
            fields(text, &[("/configs", "topic config value"), partitions])
        },
        expected: |n| {
            let config = retention_ms(n).map(|ms| format!("t{n} retention.ms {ms}"));
            config.into_iter().chain([format!("t{n} 0 0 [0] 0")]).collect()
        },
    },
    Tool {
        name: "barnabas group list",
        program: Program::Cli(None),
        rows: |text| fields(text, &[("", "name state")]),
        expected: |n| vec![format!("g{n} Empty")],
    },
    Tool {
        name: "barnabas group describe",
        program: Program::Cli(Some('g')),
        rows: |text| {
            let offsets = ("/offsets", "group topic partition committed end");
            fields(text, &[("/groups", "group state members"), offsets])
        },
        expected: |n| vec![format!("g{n} Empty 0"), format!("g{n} t{n} 0 {n} 0")],
    },
    Tool {
        name: "barnabas user list",
        program: Program::Cli(None),
        rows: |text| fields(text, &[("", "name mechanisms")]),
        expected: |n| vec![format!("u{n} [SCRAM-SHA-512]")],
    },
];

impl Tool {
    /// Fails unless the output has exactly the expected rows, besides those of other topics.
    pub(super) fn check(&self, cli: &Path, address: &str) -> Result<()> {
        let mut command = Command::new("timeout");
        command.arg(TIMEOUT);
        let arguments = self.name.split(' ').skip(1);
        match self.program {
            Program::Kafka(class) => {
                command.args(["java", "-XX:TieredStopAtLevel=1"]).args(system::java()?.get_args());
                command.args(["-Dorg.slf4j.simpleLogger.defaultLogLevel=off", class]);
                command.args(["--bootstrap-server", address]).args(arguments);
            }
            Program::Cli(prefix) => {
                command.arg(cli).args(["--bootstrap", address, "--output", "json"]).args(arguments);
                command.args((0..COUNT).filter_map(|n| Some(format!("{}{n}", prefix?))));
            }
        }
        let mut rows = (self.rows)(&process::output(&mut command)?)?;
        rows.retain(|row| !OTHER_TOPICS.contains(&row.split(' ').next().unwrap_or_default()));
        let mut expected = Vec::from_iter((0..COUNT).flat_map(self.expected));
        rows.sort_unstable();
        expected.sort_unstable();
        let difference = rows.iter().zip(&expected).find(|(row, expected)| row != expected);
        ensure!(
            rows == expected,
            "{} rows, of {} expected; first difference: {difference:?}",
            rows.len(),
            expected.len()
        );
        Ok(())
    }
}

/// The first `count` words of each line.
fn columns(text: &str, count: usize) -> Vec<String> {
    let row = |line: &str| Vec::from_iter(line.split_whitespace().take(count)).join(" ");
    text.lines().map(row).collect()
}

/// Reduces a partition's line to its state, and a topic's line to its `retention.ms`, if any.
fn described_topic(line: &str) -> Option<String> {
    let (topic, rest) = line.trim_start().strip_prefix("Topic: ")?.split_once('\t')?;
    if rest.starts_with("Partition: ") {
        return Some(format!("{topic} {}", columns(rest, 8).concat()));
    }
    let config = rest.split([' ', ',']).find(|word| word.starts_with("retention.ms="))?;
    Some(format!("{topic} {config}"))
}

/// A row for each object in JSON arrays, given as a pointer and the names of the fields.
fn fields(text: &str, arrays: &[(&str, &str)]) -> Result<Vec<String>> {
    let (json, mut rows) = (serde_json::from_str::<Value>(text)?, Vec::new());
    for (pointer, names) in arrays {
        let array = json.pointer(pointer).and_then(Value::as_array);
        for object in array.context(format!("no array at `{pointer}`"))? {
            let values = names.split(' ').map(|name| object[name].to_string().replace('"', ""));
            rows.push(Vec::from_iter(values).join(" "));
        }
    }
    Ok(rows)
}
