//! `barnabas top`: ranks topics by throughput, groups by lag, and tenants by usage.

mod tenants;
mod topics;

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{GroupLag, is_consuming};
use barnabas_wire::api::list_groups::ListedGroup;
use clap::{Args, Subcommand};
use futures::FutureExt;
use futures::future::try_join_all;
use serde_json::json;
use tokio::time::{Instant, sleep};

use self::tenants::Tenants;
use crate::cluster::{Cluster, Partition};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::group;
use crate::output::{Format, Report, Table};
use crate::watch::Watch;

/// Maximum number of groups queried concurrently.
const MAX_CONCURRENCY: usize = 50;
/// `status` skips consumer lag above this many groups, because each group costs a request.
const STATUS_GROUPS_MAX: usize = 500;

/// Offsets by partition.
type Offsets = BTreeMap<Partition, i64>;
/// A group with its coordinator.
type Listed = (PeerAddress, ListedGroup);

#[derive(Debug, Subcommand)]
pub(crate) enum TopCommand {
    /// List topics by produce rate, highest first.
    Topics(Sampling),
    /// List groups by lag, highest first.
    Groups(Sampling),
    /// List tenants by usage relative to their limits, highest first.
    ///
    /// Reads KafkaTenants, unless --bootstrap, --properties or --profile selects the cluster.
    Tenants(Tenants),
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Sampling {
    /// Sampling interval in seconds.
    #[arg(long, default_value_t = 2)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=3600))]
    seconds: u32,
    /// Maximum number of rows.
    #[arg(short, long, value_name = "COUNT", default_value_t = 10)]
    max: usize,
    #[command(flatten)]
    watch: Watch,
}

impl Sampling {
    /// Takes two samples and returns them with the elapsed time, which includes sampling time.
    async fn sample_twice<T>(
        self,
        measure: impl AsyncFn() -> Result<T>,
    ) -> Result<(T, T, Duration)> {
        let before = measure().await?;
        let started = Instant::now();
        sleep(Duration::from_secs(self.seconds.into())).await;
        let after = measure().await?;
        Ok((before, after, started.elapsed()))
    }
}

fn per_second(count: i64, time: Duration) -> i64 {
    (count as f64 / time.as_secs_f64()) as i64
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    command: &TopCommand,
    output: Format,
) -> Result<Report> {
    match command {
        TopCommand::Topics(sampling) => {
            let cluster = connection.cluster().await?;
            sampling.watch.repeat(output, &|| topics::run(&cluster, *sampling).boxed_local()).await
        }
        TopCommand::Groups(sampling) => {
            let cluster = connection.cluster().await?;
            sampling.watch.repeat(output, &|| groups(&cluster, *sampling).boxed_local()).await
        }
        TopCommand::Tenants(tenants) => Box::pin(tenants::run(connection, *tenants, output)).await,
    }
}

/// Reports the lag of all groups.
pub(crate) async fn lags(cluster: &Cluster) -> Result<Report> {
    groups(cluster, Sampling { seconds: 1, max: usize::MAX, watch: Watch::default() }).await
}

/// Lists the groups with the highest nonzero lag. Fails above [`STATUS_GROUPS_MAX`] groups.
pub(crate) async fn most_lagging_groups(cluster: &Cluster, max: usize) -> Result<Table> {
    let all_groups = group::list_all(cluster).await?;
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

async fn groups(cluster: &Cluster, sampling: Sampling) -> Result<Report> {
    let all_groups = group::list_all(cluster).await?;
    let listed = as_pairs(&all_groups);
    let (before, after, time) =
        sampling.sample_twice(async || committed(cluster, &listed).await).await?;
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
    table.keep_largest("lag", sampling.max);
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

/// Returns how far an offset advanced since `before`, or 0 without an earlier sample.
fn progress(before: &Offsets, partition: &Partition, offset: i64) -> i64 {
    let before = before.get(partition).copied().unwrap_or(offset);
    offset.saturating_sub(before).max(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offsets(all: &[(i32, i64)]) -> Offsets {
        all.iter().map(|(index, offset)| (("orders".to_owned(), *index), *offset)).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn rate_accounts_for_sampling_time() {
        let sampling = Sampling { seconds: 2, max: 1, watch: Watch::default() };
        let started = Instant::now();
        let found = sampling.sample_twice(async || {
            let written = started.elapsed().as_millis() as i64;
            sleep(Duration::from_secs(3)).await;
            Ok(written)
        });
        let (before, after, time) = found.await.unwrap();
        let rate = per_second(after - before, time);
        assert!((990..=1010).contains(&rate), "expected 1000, got {rate}");
    }

    #[test]
    fn progress_ignores_rewinds_and_new_partitions() {
        let before = offsets(&[(0, 10)]);
        let progress = |index, offset| progress(&before, &("orders".to_owned(), index), offset);
        assert_eq!([progress(0, 15), progress(0, 3), progress(1, 7)], [5, 0, 0]);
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
