//! `barnabas topic list`.

use clap::Args;
use serde_json::json;

use super::replicas;
use crate::cluster::Cluster;
use crate::error::Result;
use crate::output::{Report, Table};

const COLUMNS: &[&str] =
    &["name", "partitions", "replicas", "underReplicated", "bytes", "localBytes", "remoteBytes"];

#[derive(Debug, Args)]
pub(crate) struct List {
    /// Include internal topics.
    #[arg(long)]
    internal: bool,
    /// List only the topics that have no KafkaTopic, with the time of their newest record.
    ///
    /// Leaves out internal topics and those of the schema registry and of cluster links. Requires
    /// `list` of KafkaTopics in all namespaces.
    #[arg(long, conflicts_with = "internal")]
    pub unmanaged: bool,
}

pub(super) async fn run(cluster: &Cluster, list: &List) -> Result<Report> {
    let metadata = cluster.metadata(None).await?;
    let moves = cluster.moves(&metadata).await;
    let sizes = Box::pin(cluster.topic_sizes(&metadata)).await;
    let mut table = Table::new(COLUMNS);
    for (name, topic) in &metadata.topics {
        if list.internal || !topic.is_internal {
            let behind = topic.partitions.iter().filter(|it| moves.is_under_replicated(name, it));
            let size = sizes.topic(&metadata, name);
            table.push([
                json!(name),
                json!(topic.partitions.len()),
                json!(replicas(topic)),
                json!(behind.count()),
                json!(size.bytes),
                json!(size.local_bytes),
                json!(size.remote_bytes),
            ]);
        }
    }
    Ok(Report::from_table("topics", table))
}
