//! Consumer group lag.

use std::sync::Arc;

use barnabas_metrics::{GroupLag, TopicLag};
use serde::Serialize;

use crate::source::PageSource;

/// Maximum number of groups to measure.
const GROUPS_MAX: usize = 200;
/// Maximum number of rows. There is one row per group and topic.
const ROWS_MAX: usize = 500;

/// Groups that this broker coordinates.
#[derive(Debug, Serialize)]
pub(super) struct Groups {
    groups: Vec<LagRow>,
    /// Whether the list was truncated.
    is_partial: bool,
}

/// A group and a topic that it reads.
#[derive(Debug, Serialize)]
struct LagRow {
    group: String,
    members: usize,
    /// Absent if the group has no offsets.
    topic: Option<String>,
    /// Total lag of all partitions. `None` if it is unknown.
    lag: Option<i64>,
}

pub(super) async fn list(node: &Arc<dyn PageSource>) -> Groups {
    let mut measured = Arc::clone(node).group_lags(GROUPS_MAX + 1).await;
    let is_truncated = measured.len() > GROUPS_MAX;
    measured.truncate(GROUPS_MAX);
    let mut rows = measured.iter().flat_map(rows);
    let groups = rows.by_ref().take(ROWS_MAX).collect();
    Groups { groups, is_partial: is_truncated || rows.next().is_some() }
}

fn rows(measured: &GroupLag) -> Vec<LagRow> {
    let GroupLag { group, members, topics, uncommitted, .. } = measured;
    let row = |topic, lag| LagRow { group: group.clone(), members: *members, topic, lag };
    if topics.is_empty() {
        return vec![row(None, None)];
    }
    let lag = |topic: &TopicLag| {
        let is_committed = uncommitted.get(&topic.topic).is_none_or(|count| *count == Some(0));
        let sum: Option<i64> = topic.partitions.iter().map(|it| it.lag).sum();
        sum.filter(|sum| *sum > 0 || is_committed)
    };
    topics.iter().map(|it| row(Some(it.topic.clone()), lag(it))).collect()
}
