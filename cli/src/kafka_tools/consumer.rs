//! `kafka-console-consumer.sh`.

mod formatter;

use std::collections::BTreeSet;
use std::io::{self, IsTerminal, Write};
use std::ops::ControlFlow;
use std::rc::Rc;
use std::time::Duration;

use barnabas_client::cluster::Sink;
use barnabas_records::{Codec, Record};
use clap::Args;
use regex::Regex;
use tokio::sync::Notify;
use tokio::time::timeout;

use self::formatter::Formatter;
use super::session::{Connection, auto_create};
use crate::cluster::position::Position;
use crate::cluster::{Cluster, Isolation, Resource, ResourceKind};
use crate::commands::consume::{self, Group, Output, Selection};
use crate::error::{Error, Result};
use crate::input::assignment;
use crate::input::interrupt::Interrupts;
use crate::output::Report;
use crate::properties::Properties;
use crate::text::print_note;

const FORMATTERS: [&str; 2] = [
    "org.apache.kafka.tools.consumer.DefaultMessageFormatter",
    "kafka.tools.DefaultMessageFormatter",
];

#[derive(Debug, Args)]
pub(super) struct Consumer {
    #[command(flatten)]
    connection: Connection,
    /// Topic to consume from.
    #[arg(long, required_unless_present = "include")]
    topic: Option<String>,
    /// Consume the existing topics whose whole name matches this regular expression.
    #[arg(long, alias = "whitelist", value_name = "REGEX", value_parser = whole_name)]
    #[arg(conflicts_with_all = ["topic", "partition", "offset"])]
    include: Option<Regex>,
    /// Join this consumer group and commit offsets.
    #[arg(long, conflicts_with_all = ["partition", "offset"])]
    group: Option<String>,
    /// Consume only this partition.
    #[arg(long)]
    partition: Option<i32>,
    /// Start of --partition: an offset, earliest or latest.
    #[arg(long, requires = "partition", conflicts_with = "from_beginning")]
    #[arg(value_parser = Position::parse)]
    offset: Option<Position>,
    /// Set a client config (repeatable). Tuning settings are ignored.
    #[arg(long, visible_alias = "command-property", value_name = "NAME=VALUE")]
    #[arg(value_parser = assignment::parse)]
    consumer_property: Vec<(String, String)>,
    /// Only the default formatter is available.
    #[arg(long = "formatter", value_name = "CLASS", value_parser = FORMATTERS)]
    _formatter: Option<String>,
    /// Kafka's String, Short, Integer or Long deserializer for keys.
    #[arg(long, value_name = "CLASS")]
    key_deserializer: Option<String>,
    /// Like --key-deserializer, for values.
    #[arg(long, value_name = "CLASS")]
    value_deserializer: Option<String>,
    /// Start at the earliest record instead of the end.
    #[arg(long)]
    from_beginning: bool,
    /// Exit after this many records.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    max_messages: Option<u64>,
    /// Exit when no record arrives for this many milliseconds.
    #[arg(long, value_name = "MS")]
    timeout_ms: Option<u64>,
    /// Whether to include records of open and aborted transactions, as is the default.
    #[arg(long, value_parser = ["read_uncommitted", "read_committed"])]
    isolation_level: Option<String>,
    /// Set print.timestamp, print.partition, print.offset, print.headers, print.key, print.value,
    /// key.separator, line.separator, headers.separator, null.literal, key.deserializer or
    /// value.deserializer (repeatable).
    #[arg(long, visible_alias = "formatter-property", value_name = "NAME=VALUE")]
    #[arg(value_parser = assignment::parse)]
    property: Vec<(String, String)>,
}

struct Printer {
    formatter: Formatter,
    append_time_topics: BTreeSet<String>,
    printed: u64,
    max: Option<u64>,
    /// Notified for each record.
    activity: Rc<Notify>,
}

impl Consumer {
    pub(super) async fn run(&self) -> Result<Report> {
        let formatter = self.formatter()?;
        let (cluster, configs) =
            self.connection.client_with_configs(&self.consumer_property).await?;
        let group = self.group(&configs)?;
        let (position, isolation) = self.selection(&configs)?;
        let cluster = self.connection.await_broker(cluster).await?;
        let topics = self.topics(&cluster).await?;
        let mut append_time_topics = BTreeSet::new();
        for topic in &topics {
            if formatter.has_timestamp && is_append_time(&cluster, topic).await {
                append_time_topics.insert(topic.clone());
            }
        }
        let selection = Selection {
            topics: &topics,
            partitions: self.partition.as_slice(),
            from: self.offset.unwrap_or(position),
            until: None,
            isolation,
            transaction_wait: Duration::ZERO,
        };
        let mut printer = Printer {
            formatter,
            append_time_topics,
            printed: 0,
            max: self.max_messages,
            activity: Rc::default(),
        };
        let activity = Rc::clone(&printer.activity);
        let idle_timeout = self.timeout_ms.map_or(Duration::MAX, Duration::from_millis);
        let idle = async { while timeout(idle_timeout, activity.notified()).await.is_ok() {} };
        let mut interrupts = Interrupts::all()?;
        let stop = async {
            tokio::select! {
                () = idle => {}
                () = interrupts.next() => {}
            }
        };
        let outcome = Box::pin(consume::read(&cluster, selection, group, &mut printer, stop)).await;
        let _ = writeln!(io::stderr(), "Processed a total of {} messages", printer.printed);
        outcome.map(|()| Report::default())
    }

    /// Applies the client configs that select records. Options take precedence.
    fn selection(&self, configs: &Properties) -> Result<(Position, Isolation)> {
        let unsupported = |name: &str, value: &str| {
            Error::Usage(format!("{name}={value} is not supported: remove it from the configs"))
        };
        let reset = self.from_beginning.then_some("earliest");
        let position = match reset.or_else(|| configs.get("auto.offset.reset")) {
            Some("earliest") => Position::Start,
            Some("latest") | None => Position::End,
            Some(other) => return Err(unsupported("auto.offset.reset", other)),
        };
        match self.isolation_level.as_deref().or_else(|| configs.get("isolation.level")) {
            Some("read_committed") => Ok((position, Isolation::Committed)),
            Some("read_uncommitted") | None => Ok((position, Isolation::Uncommitted)),
            Some(other) => Err(unsupported("isolation.level", other)),
        }
    }

    fn group<'a>(&'a self, configs: &'a Properties) -> Result<Option<Group<'a>>> {
        let configured = configs.get("group.id");
        let Some(name) = self.group.as_deref().or(configured) else { return Ok(None) };
        if self.partition.is_some() || configured.is_some_and(|other| other != name) {
            let text = "group.id conflicts with --group or --partition: remove one of them";
            return Err(Error::Usage(text.to_owned()));
        }
        let commits =
            configs.get("enable.auto.commit").is_none_or(|it| it.eq_ignore_ascii_case("true"));
        Ok(Some(Group { name, commits }))
    }

    fn formatter(&self) -> Result<Formatter> {
        let mut formatter = Formatter::new(io::stdout().is_terminal());
        let options = [
            ("key.deserializer", &self.key_deserializer),
            ("value.deserializer", &self.value_deserializer),
        ];
        let options = options.into_iter().filter_map(|(name, class)| Some((name, class.as_ref()?)));
        for (name, value) in self.property.iter().map(|it| (it.0.as_str(), &it.1)).chain(options) {
            formatter.set(name, value)?;
        }
        Ok(formatter)
    }

    async fn topics(&self, cluster: &Cluster) -> Result<Vec<String>> {
        let Some(pattern) = &self.include else {
            let topic = self.topic.clone().unwrap_or_default();
            auto_create(cluster, &topic).await?;
            return Ok(vec![topic]);
        };
        let mut topics = cluster.metadata(None).await?.topics;
        topics.retain(|name, topic| !topic.is_internal && pattern.is_match(name));
        if topics.is_empty() {
            let text = "no topic matches --include: see `kafka-topics.sh --list`";
            return Err(Error::NotFound(text.to_owned()));
        }
        print_note("--include does not read topics that are created from now on");
        Ok(topics.into_keys().collect())
    }
}

fn whole_name(pattern: &str) -> std::result::Result<Regex, regex::Error> {
    Regex::new(&format!("^(?:{pattern})$"))
}

/// Assumes the default if the topic's configs are not readable.
async fn is_append_time(cluster: &Cluster, topic: &str) -> bool {
    let topic = Resource { kind: ResourceKind::Topic, name: topic.to_owned() };
    let configs = cluster.configs(&topic).await.unwrap_or_default();
    let found = configs.iter().find(|it| it.name == "message.timestamp.type");
    found.is_some_and(|it| it.value.as_deref() == Some("LogAppendTime"))
}

impl Output for Printer {
    fn is_full(&self) -> bool {
        self.max.is_some_and(|max| self.printed >= max)
    }
}

impl Sink for Printer {
    type Error = Error;

    fn on_record(
        &mut self,
        topic: &str,
        partition: i32,
        _: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        self.formatter.is_append_time = self.append_time_topics.contains(topic);
        io::stdout().write_all(&self.formatter.line(partition, record)?)?;
        self.activity.notify_one();
        self.printed += 1;
        Ok(if self.is_full() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    async fn flush(&mut self) -> Result<()> {
        Ok(io::stdout().flush()?)
    }
}
