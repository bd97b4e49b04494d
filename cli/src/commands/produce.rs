//! `barnabas produce`.

mod encoder;
mod input_options;
mod lines;
mod rounds;
mod separator;

use std::collections::BTreeMap;
use std::path::PathBuf;

use barnabas_client::cluster::{Delivery, Failure, Partitioner, Produced, Producer};
use barnabas_records::Codec;
use barnabas_registry_client::RegistryClient;
use barnabas_runtime::machine;
use barnabas_wire::ErrorCode;
use clap::{ArgGroup, Args};
use futures::FutureExt;
use futures::future::try_join;
use serde_json::json;
use tokio::sync::oneshot;

use self::encoder::EncodeArguments;
use self::input_options::{InputOptions, Partitions};
use self::rounds::{Round, Rounds};
use self::separator::Separator;
use crate::cluster::Cluster;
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
    /// The input is one record from `--file`, which has no `--skip-lines`.
    is_file: bool,
}

impl InputProgress {
    /// Appends the number of records sent and how to resume without duplicates to an error.
    /// `in_flight` is the last line that may be stored beyond this position.
    fn explain(self, error: &Error, in_flight: Option<u64>) -> Error {
        let Self { records: count, last_line, .. } = self;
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

    /// Advances over the `lines` of a round up to the first record that was not acknowledged, and
    /// fails with the error of that record's partition.
    fn advance(&mut self, lines: &[(u64, i32)], produced: &BTreeMap<i32, Produced>) -> Result<()> {
        let stored = |it: &Produced| it.appended.iter().map(|it| it.records).sum::<usize>();
        let counts =
            produced.iter().map(|(index, it)| (*index, (0_usize, stored(it), it.failure.as_ref())));
        let mut partitions: BTreeMap<_, _> = counts.collect();
        let (mut error, mut in_flight) = (None, None);
        for (number, partition) in lines {
            let Some((seen, stored, failure)) = partitions.get_mut(partition) else { continue };
            *seen += 1;
            let failure = failure.filter(|_| *seen > *stored);
            error = error.or_else(|| failure.map(|it| self.locate(it, *number)));
            if error.is_none() {
                *self = Self { records: self.records + 1, last_line: *number, ..*self };
            } else if failure
                .is_none_or(|it| it.error.may_be_appended() && *seen <= *stored + it.records)
            {
                in_flight = Some(*number);
            }
        }
        error.map_or(Ok(()), |error| Err(self.explain(&error, in_flight)))
    }

    /// The error of a batch that starts at `line`. Resuming at a record that is too large would
    /// fail again, and store the lines after it once more.
    fn locate(self, failure: &Failure, line: u64) -> Error {
        let error = Error::from(failure.error.clone());
        let is_too_large = failure.error.code() == Some(ErrorCode::MESSAGE_TOO_LARGE);
        if !is_too_large || failure.records > 1 || self.is_file {
            return error;
        }
        Error::Failed(format!(
            "{error}\nLine {line} is too large. Shorten it first, or leave it out with \
             --skip-lines {line}."
        ))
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
    let partitioner = Partitioner::new(partitions, machine::random());
    let mut input_options = produce.input_options(partitions);
    if let Some(client) = &registry {
        input_options.key_encoder = produce.encoding.encoder(client, topic, Part::Key).await?;
        input_options.value_encoder = produce.encoding.encoder(client, topic, Part::Value).await?;
    }
    let mut input = match &produce.file {
        Some(path) => lines::from_file(path, &input_options)?,
        None => lines::from_stdin(input_options, !produce.dry_run),
    };
    let mut sent = InputProgress { is_file: produce.file.is_some(), ..InputProgress::default() };
    if produce.dry_run {
        while let Some(chunk) = input.chunks.recv().await {
            sent.records += chunk?.len() as u64;
        }
    } else {
        let rounds = Rounds::new(input, produce.compression, produce.partition, partitioner);
        send(&cluster.producer(topic, Delivery::All), rounds, &mut sent).await?;
    }
    let mut table = Table::new(&["name", "records"]);
    table.push([json!(topic), json!(sent.records)]);
    let would = if produce.dry_run { "would be " } else { "" };
    Ok(Report::from_table("topics", table)
        .with_text(format!("{} {would}sent\n", records(sent.records))))
}

/// Sends one round at a time, which keeps the order, and fills the next one meanwhile.
async fn send(producer: &Producer<'_>, mut rounds: Rounds, sent: &mut InputProgress) -> Result<()> {
    let mut next = rounds.next(async {}).await;
    while let Some(Round { batches, lines }) = next.map_err(|error| sent.explain(&error, None))? {
        let (in_flight, acknowledged) = oneshot::channel::<()>();
        let sending = async {
            let produced = producer.send(batches).await;
            drop(in_flight);
            sent.advance(&lines, &produced)
        };
        // A failure must not wait for more input.
        ((), next) = try_join(sending, rounds.next(acknowledged.map(drop)).map(Ok)).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use barnabas_client::cluster::{Appended, Rejection};
    use clap::Parser;

    use super::*;
    use crate::arguments::Arguments;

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
        let sent = InputProgress { records: 5, last_line: 7, is_file: false };
        assert!(sent.explain(&error, None).to_string().ends_with("--skip-lines 7."));
        assert!(sent.explain(&error, Some(12)).to_string().contains("up to line 12 may"));
    }

    #[test]
    fn names_the_line_that_is_too_large() {
        let error = Rejection::check("t", ErrorCode::MESSAGE_TOO_LARGE, None).unwrap_err().into();
        let appended = vec![Appended { base_offset: 0, records: 1, log_append_time_ms: None }];
        let produced = Produced { appended, failure: Some(Failure { records: 1, error }) };
        let lines = [(1, 0), (3, 0), (4, 0)];
        let error = InputProgress::default().advance(&lines, &[(0, produced)].into()).unwrap_err();
        let text = error.to_string();
        let advice = "Line 3 is too large. Shorten it first, or leave it out with --skip-lines 3.";
        assert!(text.contains(advice) && text.ends_with("--skip-lines 1."), "{text}");
    }

    #[test]
    fn names_a_first_line_that_is_too_large_unless_it_is_a_file() {
        let error = Rejection::check("t", ErrorCode::MESSAGE_TOO_LARGE, None).unwrap_err().into();
        let failure = Failure { records: 1, error };
        for is_file in [false, true] {
            let sent = InputProgress { is_file, ..InputProgress::default() };
            let text = sent.locate(&failure, 1).to_string();
            assert_eq!(text.contains("--skip-lines 1"), !is_file, "{text}");
        }
    }

    #[test]
    fn resumes_before_the_first_record_that_is_not_stored() {
        let outcome = |stored, failure: Option<(usize, ErrorCode)>| Produced {
            appended: vec![Appended { base_offset: 0, records: stored, log_append_time_ms: None }],
            failure: failure.map(|(records, code)| Failure {
                records,
                error: Rejection::check("t", code, None).unwrap_err().into(),
            }),
        };
        let (rejected, unknown) = (ErrorCode::INVALID_RECORD, ErrorCode::REQUEST_TIMED_OUT);
        let lines = [(11, 0), (12, 1), (14, 0), (15, 1), (16, 0), (17, 0)];
        for (first, second, expected) in [
            (outcome(4, None), outcome(2, None), (16, 17, None)),
            (outcome(2, Some((1, rejected))), outcome(2, None), (14, 15, None)),
            (outcome(2, Some((1, unknown))), outcome(2, None), (14, 15, Some(16))),
            (outcome(0, Some((4, rejected))), outcome(2, None), (10, 10, Some(15))),
            (outcome(4, None), outcome(1, Some((1, rejected))), (13, 14, Some(17))),
            (outcome(1, Some((3, rejected))), outcome(0, Some((2, rejected))), (11, 11, None)),
        ] {
            let mut sent = InputProgress { records: 10, last_line: 10, is_file: false };
            let error = sent.advance(&lines, &BTreeMap::from([(0, first), (1, second)])).err();
            assert_eq!(error.is_some(), sent.records < 16);
            let text = error.map_or_default(|it| it.to_string());
            let further =
                text.split_once("up to line ").map(|(_, it)| it[..2].parse::<u64>().unwrap());
            assert_eq!((sent.records, sent.last_line, further), expected, "{text}");
        }
    }
}
