//! The status of cluster links.

use barnabas_client::cluster::{Client, ClientError};
use barnabas_metadata::link::{LinkStatus, TopicAccess};
use futures::future::try_join_all;
use serde_json::{Value, json};

use super::listing::{DESCRIBE_CONFIGS, Listing};
use crate::query::timed;
use crate::source::SourceError;

/// Returns all links without their topics, or the named one with its topics.
pub(crate) async fn list(
    client: &Client,
    name: Option<&str>,
) -> Result<Listing<Value>, SourceError> {
    match timed(statuses(client, name)).await {
        Ok(links) => Ok(Listing::new(links.iter().map(row))),
        Err(error) => Listing::failed(&error, DESCRIBE_CONFIGS),
    }
}

async fn statuses(client: &Client, name: Option<&str>) -> Result<Vec<LinkStatus>, ClientError> {
    if let Some(name) = name {
        return Ok(vec![client.link_status(name, true).await?]);
    }
    let links = client.links().await?;
    let queries: Vec<_> = links.iter().map(|link| client.link_status(&link.name, false)).collect();
    try_join_all(queries).await
}

fn row(status: &LinkStatus) -> Value {
    let topics = status
        .topics
        .iter()
        .map(|it| (&it.name, it.access == TopicAccess::Released, it.lag_records, it.lag_ms));
    json!({
        "name": status.link.name,
        "state": format!("{:?}", status.link.state()),
        "source": status.link.definition.bootstrap.join(", "),
        "is_known": status.is_observed || status.link.stopped_at_ms.is_some(),
        "topic_count": status.topic_count,
        "partition_count": status.partition_count,
        "lag_records": status.lag_records,
        "lag_ms": status.lag_ms,
        "late_records": status.late_records,
        "missing_records": status.missing_records,
        "problems": status.problems,
        "blockers": status.blockers,
        "topics": Listing::new(topics),
    })
}
