//! `kafka-get-offsets.sh`.

use clap::Args;

use super::session::Connection;
use super::topics::topic_name;
use crate::cluster::{EARLIEST, Isolation, LATEST};
use crate::commands::group::TopicPartitions;
use crate::error::Error;
use crate::output::Report;
use crate::text::printable;

#[derive(Debug, Args)]
pub(super) struct GetOffsets {
    #[command(flatten)]
    connection: Connection,
    /// Topic name (default: all topics).
    #[arg(long, value_parser = topic_name)]
    topic: Option<String>,
    /// Comma-separated partitions (default: all).
    #[arg(long, value_delimiter = ',')]
    partitions: Vec<i32>,
    /// Comma-separated topics, each with an optional partition, such as `a:0,b`.
    #[arg(long, value_delimiter = ',', value_parser = TopicPartitions::parse)]
    #[arg(conflicts_with_all = ["topic", "partitions"])]
    topic_partitions: Vec<TopicPartitions>,
    /// latest (-1), earliest (-2), or a Unix timestamp in milliseconds.
    #[arg(long, default_value = "latest", value_parser = time, allow_negative_numbers = true)]
    time: i64,
    /// Omit internal topics.
    #[arg(long)]
    exclude_internal_topics: bool,
}

impl GetOffsets {
    pub(super) async fn run(self) -> Result<Report, Error> {
        let cluster = self.connection.connect().await?;
        let metadata = cluster.metadata(None).await?;
        let mut selection = self.topic_partitions;
        selection.extend(self.topic.map(|topic| TopicPartitions { topic, partitions: Vec::new() }));
        selection.iter().try_for_each(|it| metadata.topic(&it.topic).map(drop))?;
        let mut all = Vec::new();
        for (name, topic) in &metadata.topics {
            if !(topic.is_internal && self.exclude_internal_topics) {
                all.extend(topic.partitions.iter().map(|it| (name.clone(), it.partition_index)));
            }
        }
        all.retain(|key| selection.is_empty() || selection.iter().any(|it| it.contains(key)));
        all.retain(|(_, index)| self.partitions.is_empty() || self.partitions.contains(index));
        if all.is_empty() {
            let text = "no partition matches: see `kafka-topics.sh --describe`";
            return Err(Error::NotFound(text.to_owned()));
        }
        let requested = all.into_iter().map(|partition| (partition, self.time)).collect();
        let offsets = cluster.offsets(&metadata, &requested, Isolation::Uncommitted).await?;
        let mut text = String::new();
        for ((topic, index), offset) in offsets.into_iter().filter(|(_, offset)| *offset >= 0) {
            text += &format!("{}:{index}:{offset}\n", printable(&topic));
        }
        Ok(Report::default().with_text(text))
    }
}

fn time(text: &str) -> Result<i64, &'static str> {
    match (text, text.parse::<i64>()) {
        ("latest", _) => Ok(LATEST),
        ("earliest", _) => Ok(EARLIEST),
        (_, Ok(time)) if time >= EARLIEST => Ok(time),
        _ => Err("expected latest, earliest or a timestamp in milliseconds"),
    }
}
