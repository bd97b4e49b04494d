//! `barnabas produce`.

mod encoder;
mod input_options;
mod lines;
mod separator;

use std::collections::BTreeMap;
use std::path::PathBuf;

use barnabas_client::cluster::Partitioner;
use barnabas_records::{BatchBuilder, BatchOptions, Codec};
use barnabas_registry_client::RegistryClient;
use barnabas_runtime::machine;
use clap::{ArgGroup, Args};
use futures::future::try_join_all;
use jiff::Timestamp;
use serde_json::json;
use tokio::sync::mpsc::Receiver;

use self::encoder::EncodeArguments;
use self::input_options::{InputOptions, Partitions};
use self::lines::Line;
use self::separator::Separator;
use crate::cluster::{ACKS_ALL, BATCH_BYTES, Cluster};
use crate::envelope::Entry;
use crate::error::{Error, Result};
use crate::input::assignment;
use crate::output::{Report, Table};
use crate::registry::Part;
use crate::text::records;

/// Flags that conflict with `--json`. clap does not enforce `requires = "json"` if one is set.
const NOT_JSON: [&str; 3] = ["key", "key_separator", "file"];

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("keys").args(["key", "key_separator", "json"]).multiple(true))]
pub(crate) struct Produce {
    /// Topic to produce to.
    topic: String,
    /// Key for all records.
    #[arg(short, long)]
    key: Option<String>,
    /// Split each line into key and value at this separator. Supports escapes such as \t and \x1f.
    /// Blank lines are skipped.
    #[arg(short = 'K', long, value_name = "TEXT", conflicts_with = "key")]
    #[arg(value_parser = Separator::parse)]
    key_separator: Option<Separator>,
    /// For `parse.headers`, in order: the text after the headers, between them, and after a name.
    #[arg(long, hide = true, value_parser = Separator::parse)]
    header_separator: Vec<Separator>,
    /// Header to add to every record (repeatable).
    #[arg(short = 'H', long = "header", value_name = "NAME=VALUE")]
    #[arg(value_parser = assignment::parse)]
    headers: Vec<(String, String)>,
    /// Partition to produce to. By default, records are partitioned by key like the Java client.
    #[arg(short, long, value_name = "NUMBER")]
    partition: Option<i32>,
    /// Compression codec: none, gzip, snappy, lz4 or zstd.
    #[arg(short = 'z', long, value_name = "CODEC", value_parser = codec, default_value = "none")]
    compression: Codec,
    /// Parse lines as JSON in the format of `consume --output json`. The value is required; use
    /// null for a tombstone. Blank lines are skipped.
    #[arg(long, conflicts_with_all = ["key", "key_separator"])]
    json: bool,
    /// Use each JSON line's timestamp instead of the current time. This affects retention.
    #[arg(long, requires = "json", conflicts_with_all = NOT_JSON)]
    keep_timestamps: bool,
    /// Use each JSON line's partition instead of partitioning by key.
    #[arg(long, requires = "json", conflicts_with = "partition", conflicts_with_all = NOT_JSON)]
    keep_partitions: bool,
    /// Keep trailing carriage returns as part of the value.
    #[arg(long, conflicts_with = "file")]
    keep_cr: bool,
    /// Skip this many input lines, e.g. to skip a CSV header or resume after an error.
    #[arg(long, value_name = "COUNT", conflicts_with = "file")]
    skip_lines: Option<u64>,
    /// Produce this file as a single record instead of reading stdin.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["json", "key_separator"])]
    file: Option<PathBuf>,
    /// Parse and count the records without producing them.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    pub encoding: EncodeArguments,
}

impl Produce {
    /// `count` is the topic's partition count.
    fn input_options(&self, count: i32) -> InputOptions {
        let header = |(name, value): &(String, String)| {
            (name.clone().into_bytes(), Some(value.clone().into_bytes()))
        };
        let partitions = match self.partition {
            Some(_) => Partitions::Fixed,
            None if self.keep_partitions => Partitions::Kept(count),
            None => Partitions::ByKey,
        };
        InputOptions {
            key: self.key.clone().map(String::into_bytes),
            separator: self.key_separator.clone(),
            headers: self.headers.iter().map(header).collect(),
            header_separators: self.header_separator.clone(),
            is_json: self.json,
            keeps_cr: self.keep_cr,
            keeps_timestamps: self.keep_timestamps,
            partitions,
            skipped_lines: self.skip_lines.unwrap_or_default(),
            ..InputOptions::default()
        }
    }
}

fn codec(name: &str) -> std::result::Result<Codec, String> {
    let codec = Codec::from_name(&name.to_ascii_lowercase());
    codec.ok_or_else(|| "expected none, gzip, snappy, lz4 or zstd".to_owned())
}

/// A record count and the input position reached.
#[derive(Clone, Copy, Debug, Default)]
struct InputProgress {
    records: u64,
    /// The line of the last record.
    last_line: u64,
}

impl InputProgress {
    /// Appends the number of records sent and how to resume without duplicates to an error.
    /// `in_flight` is the last line of the failed batch.
    fn explain(self, error: &Error, in_flight: Option<u64>) -> Error {
        let Self { records: count, last_line } = self;
        let mut text = format!("{error}\nSent {} before the error.", records(count));
        if count > 0 {
            text.push_str(&format!(
                " To resume after line {last_line}, repeat the command with --skip-lines \
                 {last_line}."
            ));
        }
        if let Some(line) = in_flight {
            text.push_str(&format!(" Further records up to line {line} may have been stored."));
        }
        Error::Failed(text)
    }
}

/// Per-partition batches that are sent together.
struct Batches {
    options: BatchOptions,
    by_partition: BTreeMap<i32, BatchBuilder>,
    bytes: usize,
    content: InputProgress,
}

impl Batches {
    fn new(codec: Codec) -> Self {
        let options = BatchOptions { codec, ..BatchOptions::default() };
        Self { options, by_partition: BTreeMap::new(), bytes: 0, content: InputProgress::default() }
    }

    fn add(&mut self, partition: i32, now_ms: i64, line: &Line) {
        let entry = &line.entry;
        let time_ms = entry.timestamp_ms.unwrap_or(now_ms);
        let headers: Vec<(&[u8], Option<&[u8]>)> =
            entry.headers.iter().map(|(name, value)| (name.as_slice(), value.as_deref())).collect();
        let options = self.options;
        let batch =
            self.by_partition.entry(partition).or_insert_with(|| BatchBuilder::new(options));
        batch.append_with_headers(time_ms, entry.key.as_deref(), entry.value.as_deref(), &headers);
        self.bytes += entry.size();
        self.content = InputProgress { records: self.content.records + 1, last_line: line.number };
    }
}

/// `registry` is set if records are encoded.
pub(crate) async fn run(
    cluster: &Cluster,
    registry: Option<RegistryClient>,
    produce: &Produce,
) -> Result<Report> {
    let topic = &produce.topic;
    let metadata = cluster.metadata(Some(std::slice::from_ref(topic))).await?;
    let partitions = i32::try_from(metadata.topic(topic)?.partitions.len()).unwrap_or(i32::MAX);
    if let Some(partition) = produce.partition {
        metadata.leader(topic, partition)?;
    }
    let mut partitioner = Partitioner::new(partitions, machine::random());
    let mut input_options = produce.input_options(partitions);
    if let Some(client) = &registry {
        input_options.key_encoder = produce.encoding.encoder(client, topic, Part::Key).await?;
        input_options.value_encoder = produce.encoding.encoder(client, topic, Part::Value).await?;
    }
    let mut input = match &produce.file {
        Some(path) => lines::from_file(path, &input_options)?,
        None => lines::from_stdin(input_options, !produce.dry_run),
    };
    let mut sent = InputProgress::default();
    let mut next = input.recv().await;
    while let Some(first) = next {
        let first = match first {
            Ok(line) => line,
            Err(error) if produce.dry_run => return Err(error),
            Err(error) => return Err(sent.explain(&error, None)),
        };
        let mut batches = Batches::new(produce.compression);
        let leftover = fill(&mut batches, first, &mut input, |entry| {
            let chosen = produce.partition.or(entry.partition);
            chosen.unwrap_or_else(|| partitioner.choose(entry.key.as_deref()))
        });
        let (content, is_single) = (batches.content, batches.by_partition.len() == 1);
        if !produce.dry_run
            && let Err(error) = send(cluster, topic, batches).await
        {
            let in_flight = (!is_single || may_be_stored(&error)).then_some(content.last_line);
            return Err(sent.explain(&error, in_flight));
        }
        sent = InputProgress { records: sent.records + content.records, ..content };
        partitioner.next_batch();
        next = if leftover.is_some() { leftover } else { input.recv().await };
    }
    let mut table = Table::new(&["name", "records"]);
    table.push([json!(topic), json!(sent.records)]);
    let would = if produce.dry_run { "would be " } else { "" };
    Ok(Report::from_table("topics", table)
        .with_text(format!("{} {would}sent\n", records(sent.records))))
}

/// Whether the leader may have appended a batch that failed with this error.
fn may_be_stored(error: &Error) -> bool {
    match error {
        Error::Rejected(rejection) => rejection.may_be_appended(),
        _ => true,
    }
}

/// Adds ready records until the size limit. Returns the record that did not fit, or an input error.
fn fill(
    batches: &mut Batches,
    first: Line,
    input: &mut Receiver<Result<Line>>,
    mut partition: impl FnMut(&Entry) -> i32,
) -> Option<Result<Line>> {
    let now_ms = Timestamp::now().as_millisecond();
    let mut line = first;
    loop {
        batches.add(partition(&line.entry), now_ms, &line);
        match input.try_recv().ok()? {
            Ok(next) if batches.bytes + next.entry.size() <= BATCH_BYTES => line = next,
            leftover => return Some(leftover),
        }
    }
}

async fn send(cluster: &Cluster, topic: &str, batches: Batches) -> Result<()> {
    let stores = batches.by_partition.into_iter().map(|(partition, batch)| {
        cluster.produce(topic, partition, batch.build().to_bytes(), ACKS_ALL)
    });
    try_join_all(stores).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use tokio::sync::mpsc;

    use super::*;
    use crate::arguments::Arguments;

    fn entry(value: &str) -> Line {
        let entry = Entry { value: Some(value.as_bytes().to_vec()), ..Entry::default() };
        Line { number: 1, entry }
    }

    #[test]
    fn keep_flags_require_json() {
        let parses = |options: &str| {
            let line = format!("barnabas produce t {options}");
            Arguments::try_parse_from(line.split(' ')).is_ok()
        };
        for option in ["--keep-timestamps", "--keep-partitions"] {
            assert!(parses(&format!("{option} --json")), "{option}");
            for other in ["--dry-run", "-k a", "-K ,", "--file a"] {
                assert!(!parses(&format!("{option} {other}")), "{option} {other}");
            }
        }
    }

    #[test]
    fn error_includes_resume_position() {
        let error = Error::Failed("line 9: bad".to_owned());
        let text = InputProgress::default().explain(&error, None).to_string();
        assert_eq!(text, "line 9: bad\nSent 0 records before the error.");
        let sent = InputProgress { records: 5, last_line: 7 };
        assert!(sent.explain(&error, None).to_string().ends_with("--skip-lines 7."));
        assert!(sent.explain(&error, Some(12)).to_string().contains("up to line 12 may"));
    }

    #[test]
    fn sends_records_preceding_an_input_error() {
        let (sender, mut entries) = mpsc::channel(8);
        sender.try_send(Ok(entry("b"))).unwrap();
        sender.try_send(Err(Error::Failed("line 3".to_owned()))).unwrap();
        sender.try_send(Ok(entry("d"))).unwrap();
        let mut batches = Batches::new(Codec::None);
        let leftover = fill(&mut batches, entry("a"), &mut entries, |_| 1);
        assert_eq!(leftover.unwrap().unwrap_err().to_string(), "line 3");
        assert_eq!((batches.content.records, batches.by_partition[&1].count()), (2, 2));
    }

    #[test]
    fn batch_respects_size_limit() {
        let (sender, mut entries) = mpsc::channel(8);
        let large = entry(&"b".repeat(BATCH_BYTES));
        sender.try_send(Ok(large.clone())).unwrap();
        let mut batches = Batches::new(Codec::None);
        let leftover = fill(&mut batches, entry("a"), &mut entries, |_| 0);
        assert_eq!((batches.content.records, leftover.unwrap().unwrap()), (1, large));
    }

    #[test]
    fn empty_records_count_toward_batch_size() {
        let count = BATCH_BYTES / 10;
        let (sender, mut entries) = mpsc::channel(count);
        for _ in 0..count {
            sender.try_send(Ok(entry(""))).unwrap();
        }
        let mut batches = Batches::new(Codec::None);
        assert!(fill(&mut batches, entry(""), &mut entries, |_| 0).is_some());
    }
}
