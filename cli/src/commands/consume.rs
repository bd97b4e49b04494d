//! `barnabas consume`.

mod decoder;
mod filter;
mod member;
mod pipe;
mod printer;
mod proto;
mod reader;
pub(crate) mod tail;
mod template;

pub(crate) use self::member::Group;
pub(crate) use self::reader::{Output, Selection};

use std::future::pending;
use std::io::{self, IsTerminal};
use std::time::Duration;

use barnabas_registry_client::RegistryClient;
use clap::Args;
use jiff::Timestamp;

use self::decoder::{DecodeArguments, Decoder};
use self::filter::Filter;
use self::pipe::Pipe;
use self::printer::{Printer, RecordFormat};
use self::reader::Reader;
use self::template::Template;
use crate::cluster::position::Position;
use crate::cluster::{Cluster, Isolation};
use crate::error::{Error, Result};
use crate::output::{Format, Report};
use crate::text::print_note;

/// The capacity of a pipe on Linux.
const OUTPUT_BUFFER_BYTES: usize = 64 << 10;

#[derive(Debug, Args)]
pub(crate) struct Consume {
    /// Topics to consume from.
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    /// Join this consumer group, and commit the offsets of printed records. --offset then applies
    /// only to partitions without a committed offset.
    #[arg(short, long, conflicts_with_all = ["partitions", "grep", "headers"])]
    #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
    group: Option<String>,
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
    /// Stop each partition before this offset or time, e.g. @-1h. Implies --exit.
    #[arg(long, value_name = "POSITION", value_parser = Position::parse_strict)]
    #[arg(allow_hyphen_values = true)]
    until: Option<Position>,
    /// With --exit or --until, fail if an open transaction still hides records after this time.
    #[arg(long, value_name = "SECONDS", default_value_t = 10)]
    transaction_wait: u64,
    /// Record format: %t topic, %p partition, %o offset, %T timestamp in ms, %k key, %s value, %h
    /// headers, %K key length, %S value length. Supports \n, \t and \x00 escapes.
    #[arg(short, long, value_name = "TEXT", value_parser = Template::parse)]
    format: Option<Template>,
    #[command(flatten)]
    filter: Filter,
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
    if matches!(consume.until, Some(Position::Time(ms)) if ms > Timestamp::now().as_millisecond()) {
        print_note("--until is in the future: records that arrive from now on are not printed");
    }
    let selection = Selection {
        topics: &consume.topics,
        partitions: &consume.partitions,
        from: consume.offset,
        until: consume.until.or(consume.exit.then_some(Position::End)),
        isolation: if consume.uncommitted { Isolation::Uncommitted } else { Isolation::Committed },
        transaction_wait: Duration::from_secs(consume.transaction_wait),
    };
    let form = match (&consume.format, output) {
        (Some(template), _) => RecordFormat::Template(template.clone()),
        (None, Format::Json) => RecordFormat::Json,
        (None, Format::Yaml) => RecordFormat::Yaml,
        (None, Format::Table | Format::Name) => RecordFormat::Template(Template::value()),
    };
    let printer = Printer {
        out: Box::new(io::BufWriter::with_capacity(OUTPUT_BUFFER_BYTES, io::stdout().lock())),
        pipe: if consume.group.is_some() { Pipe::of(io::stdout())? } else { None },
        is_terminal: io::stdout().is_terminal(),
        form,
        filter: consume.filter.clone(),
        remaining: consume.max,
        text: Vec::new(),
    };
    let mut decoder = Decoder::new(&consume.decoding, registry, printer)?;
    let group = consume.group.as_deref().map(|name| Group { name, commits: true });
    let outcome = Box::pin(read(cluster, selection, group, &mut decoder, pending())).await;
    decoder.summarize();
    outcome.map(|()| Report::default())
}

/// Passes the selected records to `output`, until that is full or `stop` completes.
pub(crate) async fn read(
    cluster: &Cluster,
    selection: Selection<'_>,
    group: Option<Group<'_>>,
    output: &mut impl Output,
    stop: impl Future<Output = ()>,
) -> Result<()> {
    let reader = Box::pin(Reader::new(cluster, selection)).await?;
    match group {
        _ if output.is_full() => {}
        Some(group) => Box::pin(member::run(&reader, group, output, stop)).await?,
        None => tokio::select! {
            biased;
            outcome = Box::pin(reader.read(&reader.starts, output)) => outcome?,
            () = stop => {}
        },
    }
    match reader.ends.as_ref().and_then(|ends| ends.blocked.values().next_back()) {
        Some(reason) if !output.is_full() => Err(Error::Failed(format!(
            "the output is incomplete: {reason}\nRepeat the command after the transaction ends, \
             raise --transaction-wait, or use --uncommitted."
        ))),
        _ => Ok(()),
    }
}
