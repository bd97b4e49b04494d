//! `barnabas consume`.

mod printer;
mod tail;
mod template;

use std::io::{self, IsTerminal};

use clap::Args;

use self::printer::{Form, Printer};
use self::template::Template;
use crate::cluster::{Cluster, Isolation, Partition};
use crate::error::{Error, Result};
use crate::output::{Format, Report};
use crate::position::{Position, locate};

#[derive(Debug, Args)]
pub(crate) struct Consume {
    /// The topic.
    topic: String,
    /// Where to begin: start, end, an offset, -10 for the last 10 records of each partition, @-5m
    /// or @2026-12-31T23:59:59Z for a time.
    #[arg(short, long, value_name = "POSITION", value_parser = Position::parse)]
    #[arg(allow_hyphen_values = true, default_value = "start")]
    offset: Position,
    /// Only these partitions.
    #[arg(short, long = "partition", value_name = "NUMBER", value_delimiter = ',')]
    partitions: Vec<i32>,
    /// Ends after so many records.
    #[arg(short, long, value_name = "COUNT")]
    max: Option<u64>,
    /// Ends where the topic ends now, instead of waiting for more.
    #[arg(short, long)]
    exit: bool,
    /// How to print a record: %t topic, %p partition, %o offset, %T time in ms, %k key, %s value,
    /// %h headers, %K and %S lengths; \n, \t and \x00 as usual.
    #[arg(short, long, value_name = "TEXT", value_parser = Template::parse)]
    format: Option<Template>,
    /// Only records whose key or value contains this text.
    #[arg(long, value_name = "TEXT")]
    grep: Option<String>,
    /// Also records of transactions that are open or were aborted.
    #[arg(long)]
    uncommitted: bool,
}

pub(crate) async fn run(cluster: &Cluster, consume: &Consume, output: Format) -> Result<Report> {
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
    let places = match consume.offset {
        Position::BeforeEnd(count @ ..=tail::COUNTED_MAX) => {
            let chosen = (topic.as_str(), partitions.as_slice());
            Box::pin(tail::locate_last(cluster, &metadata, chosen, count, isolation)).await?
        }
        position => locate(cluster, &metadata, &partitions, position, isolation).await?,
    };
    let form = match (&consume.format, output) {
        (Some(template), _) => Form::Template(template.clone()),
        (None, Format::Json) => Form::Json,
        (None, Format::Yaml) => Form::Yaml,
        (None, Format::Table | Format::Name) => Form::Template(Template::value()),
    };
    let mut printer = Printer {
        out: Box::new(io::BufWriter::new(io::stdout().lock())),
        is_terminal: io::stdout().is_terminal(),
        form,
        grep: consume.grep.clone(),
        left: consume.max,
    };
    let mut reader = cluster.fetcher(topic, metadata, isolation);
    for ((_, index), place) in places {
        reader.add(index, place.at, consume.exit.then_some(place.end));
    }
    if consume.max != Some(0) {
        reader.run(&mut printer).await?;
    }
    Ok(Report::default())
}
