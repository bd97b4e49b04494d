//! How far groups are behind.

use std::sync::Arc;

use barnabas_metrics::{GroupLag, PartitionLag};
use serde::Serialize;

use crate::source::PageSource;

/// Groups that are looked at.
const GROUPS_MAX: usize = 200;
/// Lines that are shown, one for each topic of a group.
const LINES_MAX: usize = 500;

/// Some groups of this broker.
#[derive(Debug, Serialize)]
pub(super) struct Groups {
    groups: Vec<Line>,
    /// Whether there are more.
    is_partial: bool,
}

/// A group and a topic that it reads.
#[derive(Debug, Serialize)]
struct Line {
    group: String,
    members: usize,
    /// Absent if the group has no offsets.
    topic: Option<String>,
    /// Records that it has not read, in all partitions; absent if the end of one is not known.
    lag: Option<i64>,
}

pub(super) async fn list(node: &Arc<dyn PageSource>) -> Groups {
    let mut measured = Arc::clone(node).group_lags(GROUPS_MAX + 1).await;
    let is_cut = measured.len() > GROUPS_MAX;
    measured.truncate(GROUPS_MAX);
    let mut lines = measured.iter().flat_map(lines);
    let groups = lines.by_ref().take(LINES_MAX).collect();
    Groups { groups, is_partial: is_cut || lines.next().is_some() }
}

fn lines(measured: &GroupLag) -> Vec<Line> {
    let GroupLag { group, members, topics, .. } = measured;
    let line = |topic, lag| Line { group: group.clone(), members: *members, topic, lag };
    if topics.is_empty() {
        return vec![line(None, None)];
    }
    let lag = |partitions: &[PartitionLag]| partitions.iter().map(|it| it.lag).sum::<Option<i64>>();
    topics.iter().map(|it| line(Some(it.topic.clone()), lag(&it.partitions))).collect()
}
