//! Ranks groups by lag.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{GroupLag, is_consuming};
use barnabas_wire::api::list_groups::ListedGroup;
use futures::future::try_join_all;
use serde_json::json;

use crate::admin::groups;
use crate::admin::rates::{Offsets, per_second, progress, sample_twice};
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::output::{Report, Table};

/// Maximum number of groups queried concurrently.
const MAX_CONCURRENCY: usize = 50;
/// `status` skips consumer lag above this many groups, because each group costs a request.
const STATUS_GROUPS_MAX: usize = 500;

/// A group with its coordinator.
type Listed = (PeerAddress, ListedGroup);

/// Lists the groups with the highest nonzero lag. Fails above [`STATUS_GROUPS_MAX`] groups.
pub(crate) async fn most_lagging_groups(cluster: &Cluster, max: usize) -> Result<Table> {
    let all_groups = groups::list_all(cluster).await?;
    if all_groups.len() > STATUS_GROUPS_MAX {
        let text = format!("too many groups ({}): use `barnabas top groups`", all_groups.len());
        return Err(Error::Failed(text));
    }
    let listed = as_pairs(&all_groups);
    let committed = committed(cluster, &listed).await?;
    let all = Box::pin(group_lags(cluster, &listed, &committed)).await?;
    let lags = listed.into_iter().zip(all).filter_map(|((name, (_, group)), lag)| {
        let is_shown = lag.has_partitions || is_consuming(group);
        is_shown.then_some((name, group.group_state.as_str(), lag.records))
    });
    Ok(highest_lag(lags.collect(), max))
}

/// Reports the `max` groups with the highest lag, and their commit rates over `interval`.
pub(crate) async fn ranking(cluster: &Cluster, interval: Duration, max: usize) -> Result<Report> {
    let all_groups = groups::list_all(cluster).await?;
    let listed = as_pairs(&all_groups);
    let (before, after, time) =
        sample_twice(interval, async || committed(cluster, &listed).await).await?;
    let all = Box::pin(group_lags(cluster, &listed, &after)).await?;
    let mut table = Table::new(&["name", "state", "lag", "perSecond"]);
    let mut incomplete = 0_usize;
    for ((name, (_, group)), lag) in all_groups.iter().zip(all) {
        let (before, after) = (before.get(name.as_str()), after.get(name.as_str()));
        let rate = before.zip(after).and_then(|(before, after)| commit_rate(before, after, time));
        incomplete +=
            usize::from(lag.is_incomplete || (!lag.has_partitions && is_consuming(group)));
        table.push([json!(name), json!(group.group_state), json!(lag.records), json!(rate)]);
    }
    table.keep_largest("lag", max);
    let mut report = cluster.groups_report(table).await?;
    if incomplete > 0 {
        report.warnings.push(format!(
            "groups whose lag is unknown in some partitions: {incomplete}; see `barnabas group \
             describe`"
        ));
    }
    Ok(report)
}

/// Builds a table of the `max` groups with the highest nonzero lag. Unknown lag comes last.
fn highest_lag(lags: Vec<(&str, &str, Option<i64>)>, max: usize) -> Table {
    let mut table = Table::new(&["group", "state", "lag"]);
    for (name, state, lag) in lags.into_iter().filter(|(_, _, lag)| *lag != Some(0)) {
        table.push([json!(name), json!(state), json!(lag)]);
    }
    table.keep_largest("lag", max);
    table
}

fn as_pairs(all_groups: &BTreeMap<String, Listed>) -> Vec<(&str, &Listed)> {
    all_groups.iter().map(|(name, listed)| (name.as_str(), listed)).collect()
}

/// What the ranking needs of a [`GroupLag`].
#[derive(Default)]
struct TotalLag {
    records: Option<i64>,
    has_partitions: bool,
    is_incomplete: bool,
}

/// Returns the lag of each group, in the order of `groups`.
async fn group_lags(
    cluster: &Cluster,
    groups: &[(&str, &Listed)],
    committed: &BTreeMap<&str, Offsets>,
) -> Result<Vec<TotalLag>> {
    let mut assigned: Vec<Vec<String>> = Vec::new();
    for chunk in groups.chunks(MAX_CONCURRENCY) {
        let queries = chunk.iter().map(|(_, it)| cluster.assigned_topics(&it.0, &it.1));
        assigned.extend(try_join_all(queries).await?.into_iter().map(Option::unwrap_or_default));
    }
    let topics = committed.values().flat_map(BTreeMap::keys).map(|it| &it.0);
    let ends = cluster.topic_ends(topics.chain(assigned.iter().flatten()).collect()).await?;
    let lags = groups.iter().zip(&assigned).map(|((name, _), topics)| {
        let Some(offsets) = committed.get(*name) else { return TotalLag::default() };
        let lag = GroupLag::with_ends(offsets, topics, &ends);
        TotalLag {
            records: lag.records(),
            has_partitions: !lag.is_empty(),
            is_incomplete: lag.unknown_partitions() > 0,
        }
    });
    Ok(lags.collect())
}

/// Returns the committed offsets of each group that the user may describe.
async fn committed<'a>(
    cluster: &Cluster,
    groups: &[(&'a str, &Listed)],
) -> Result<BTreeMap<&'a str, Offsets>> {
    let mut found = BTreeMap::new();
    for chunk in groups.chunks(MAX_CONCURRENCY) {
        let responses = chunk.iter().map(|(name, listed)| group_offsets(cluster, listed, name));
        let names = chunk.iter().map(|(name, _)| *name);
        let responses = names.zip(try_join_all(responses).await?);
        found.extend(responses.filter_map(|(name, offsets)| Some((name, offsets?))));
    }
    Ok(found)
}

/// Returns a group's offsets: empty if the group was deleted, `None` if access is denied.
async fn group_offsets(cluster: &Cluster, listed: &Listed, name: &str) -> Result<Option<Offsets>> {
    let (coordinator, group) = listed;
    match cluster.consumed_offsets(coordinator, name, &group.group_type).await.map_err(Error::from)
    {
        Err(Error::Rejected(rejection)) if rejection.is_unauthorized() => Ok(None),
        Err(error) if error.exit_code() == 3 => Ok(Some(Offsets::new())),
        found => found.map(Some),
    }
}

/// Unknown without offsets: ACLs may hide them, or the group may consume without committing.
fn commit_rate(before: &Offsets, after: &Offsets, time: Duration) -> Option<i64> {
    let count = after.iter().map(|(at, offset)| progress(before, at, *offset)).sum();
    (!after.is_empty()).then(|| per_second(count, time))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::Format;

    fn offsets(all: &[(i32, i64)]) -> Offsets {
        all.iter().map(|(index, offset)| (("orders".to_owned(), *index), *offset)).collect()
    }

    #[test]
    fn rate_is_unknown_without_offsets() {
        let rate = |it: &Offsets| commit_rate(it, it, Duration::from_secs(1));
        assert_eq!([rate(&offsets(&[])), rate(&offsets(&[(0, 1)]))], [None, Some(0)]);
    }

    #[test]
    fn omits_groups_without_lag() {
        let lags = [("a", 0), ("b", 2), ("c", 9), ("d", 5)];
        let lags = lags.map(|(name, lag)| (name, "Stable", Some(lag))).into();
        let shown = Report::from_table("groups", highest_lag(lags, 2)).render(Format::Name);
        assert_eq!(shown, "c\nd\n");
    }
}
