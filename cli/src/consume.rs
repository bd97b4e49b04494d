//! `barnabas consume`.

mod decoder;
mod printer;
mod tail;
mod template;

use std::io::{self, IsTerminal};

use barnabas_registry_client::RegistryClient;
use clap::Args;

use self::decoder::{DecodeArguments, Decoder};
use self::printer::{Printer, RecordFormat};
use self::template::Template;
use crate::cluster::{Cluster, Isolation, Partition};
use crate::error::{Error, Result};
use crate::output::{Format, Report};
use crate::position::{Position, locate};

#[derive(Debug, Args)]
pub(crate) struct Consume {
    /// Topic to consume from.
    topic: String,
    /// Start position: start, end, an offset, -10 (last 10 records of each partition), or a time
    /// such as @-5m or @2026-12-31T23:59:59Z.
    #[arg(short, long, value_name = "POSITION", value_parser = Position::parse)]
    #[arg(allow_hyphen_values = true, default_value = "start")]
    offset: Position,
    /// Comma-separated partitions to consume (default: all).
    #[arg(short, long = "partition", value_name = "NUMBER", value_delimiter = ',')]
    partitions: Vec<i32>,
    /// Exit after this many records.
    #[arg(short, long, value_name = "COUNT")]
    max: Option<u64>,
    /// Exit at the current end of the topic instead of waiting for new records.
    #[arg(short, long)]
    exit: bool,
    /// Record format: %t topic, %p partition, %o offset, %T timestamp in ms, %k key, %s value, %h
    /// headers, %K key length, %S value length. Supports \n, \t and \x00 escapes.
    #[arg(short, long, value_name = "TEXT", value_parser = Template::parse)]
    format: Option<Template>,
    /// Only print records whose key or value contains this text.
    #[arg(long, value_name = "TEXT")]
    grep: Option<String>,
    /// Include records from open and aborted transactions.
    #[arg(long)]
    uncommitted: bool,
    #[command(flatten)]
    pub decoding: DecodeArguments,
}

/// `registry` is set if records are decoded.
pub(crate) async fn run(
    cluster: &Cluster,
    registry: Option<RegistryClient>,
    consume: &Consume,
    output: Format,
) -> Result<Report> {
    let topic = &consume.topic;
    let isolation = if consume.uncommitted { Isolation::Uncommitted } else { Isolation::Committed };
    let metadata = cluster.metadata(Some(std::slice::from_ref(topic))).await?;
    let all = metadata.topic(topic)?.partitions.iter().map(|partition| partition.partition_index);
    let all: Vec<i32> = all.collect();
    if let Some(unknown) = consume.partitions.iter().find(|index| !all.contains(index)) {
        return Err(Error::NotFound(format!("{topic} has no partition {unknown}")));
    }
    let chosen = if consume.partitions.is_empty() { &all } else { &consume.partitions };
    let partitions: Vec<Partition> = chosen.iter().map(|index| (topic.clone(), *index)).collect();
    let ranges = match consume.offset {
        Position::BeforeEnd(count @ ..=tail::COUNTED_MAX) => {
            let chosen = (topic.as_str(), partitions.as_slice());
            Box::pin(tail::locate_last(cluster, &metadata, chosen, count, isolation)).await?
        }
        position => locate(cluster, &metadata, &partitions, position, isolation).await?,
    };
    let form = match (&consume.format, output) {
        (Some(template), _) => RecordFormat::Template(template.clone()),
        (None, Format::Json) => RecordFormat::Json,
        (None, Format::Yaml) => RecordFormat::Yaml,
        (None, Format::Table | Format::Name) => RecordFormat::Template(Template::value()),
    };
    let mut printer = Printer {
        out: Box::new(io::BufWriter::new(io::stdout().lock())),
        is_terminal: io::stdout().is_terminal(),
        form,
        grep: consume.grep.clone(),
        remaining: consume.max,
    };
    let mut reader = cluster.fetcher(topic, metadata, isolation);
    for ((_, index), range) in &ranges {
        reader.add(*index, range.start, consume.exit.then_some(range.end));
    }
    match registry {
        _ if consume.max == Some(0) => {}
        None => reader.run(&mut printer).await?,
        Some(client) => {
            let mut decoder = Decoder::new(consume.decoding, client, printer);
            loop {
                reader.run(&mut decoder).await?;
                let Some((index, offset)) = decoder.resume().await? else { break };
                let range = ranges.get(&(topic.clone(), index)).filter(|_| consume.exit);
                reader.add(index, offset, range.map(|range| range.end));
            }
        }
    }
    Ok(Report::default())
}
