//! The status of cluster links.

use barnabas_client::cluster::{Client, ClientError};
use barnabas_metadata::link::{LinkStatus, Problem, Reason, TopicAccess};
use futures::future::try_join_all;
use serde::Serialize;

use super::listing::{DESCRIBE_CONFIGS, Listing};
use crate::query::timed;
use crate::source::SourceError;

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ClusterLink {
    name: String,
    state: String,
    source: String,
    is_known: bool,
    topic_count: usize,
    partition_count: usize,
    lag_records: Option<i64>,
    lag_ms: Option<i64>,
    late_records: i64,
    missing_records: Option<i64>,
    problems: Vec<LinkProblem>,
    blockers: Vec<LinkProblem>,
    /// The name, whether it is writable, and the lag in records and milliseconds.
    topics: Listing<(String, bool, Option<i64>, Option<i64>)>,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct LinkProblem {
    #[cfg_attr(test, ts(type = "string"))]
    reason: Reason,
    subject: String,
    message: String,
}

/// Returns all links without their topics, or the named one with its topics.
pub(crate) async fn list(
    client: &Client,
    name: Option<&str>,
) -> Result<Listing<ClusterLink>, SourceError> {
    match timed(statuses(client, name)).await {
        Ok(links) => Ok(Listing::new(links.into_iter().map(row))),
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

fn row(status: LinkStatus) -> ClusterLink {
    let topics = status.topics.into_iter();
    let topics =
        topics.map(|it| (it.name, it.access == TopicAccess::Released, it.lag_records, it.lag_ms));
    let problem = |Problem { reason, subject, message }| LinkProblem { reason, subject, message };
    ClusterLink {
        state: format!("{:?}", status.link.state()),
        source: status.link.definition.bootstrap.join(", "),
        is_known: status.is_observed || status.link.stopped_at_ms.is_some(),
        name: status.link.name,
        topic_count: status.topic_count,
        partition_count: status.partition_count,
        lag_records: status.lag_records,
        lag_ms: status.lag_ms,
        late_records: status.late_records,
        missing_records: status.missing_records,
        problems: status.problems.into_iter().map(problem).collect(),
        blockers: status.blockers.into_iter().map(problem).collect(),
        topics: Listing::new(topics),
    }
}
