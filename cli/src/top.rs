//! `barnabas top`: which topics grow fastest, which groups are furthest behind, and which tenants
//! are closest to their limits.

mod tenants;
mod topics;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_client::PeerAddress;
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

/// Groups that are asked for at the same time.
const AT_ONCE: usize = 50;
/// Most groups that are measured for whoever did not ask for groups: each is a request.
const BESIDES_MAX: usize = 500;

/// Offsets by partition.
type Offsets = BTreeMap<Partition, i64>;
/// A group with its coordinator.
type Listed = (PeerAddress, ListedGroup);

#[derive(Debug, Subcommand)]
pub(crate) enum TopCommand {
    /// Topics, the one that gets most records first.
    Topics(Look),
    /// Groups, the one with most records to read first.
    Groups(Look),
    /// Namespaces that KafkaTenants let in, the one closest to a limit first.
    Tenants(Tenants),
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Look {
    /// For how many seconds it measures.
    #[arg(long, default_value_t = 2)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=3600))]
    seconds: u32,
    /// How many are shown.
    #[arg(short, long, value_name = "COUNT", default_value_t = 10)]
    max: usize,
    #[command(flatten)]
    watch: Watch,
}

impl Look {
    /// Measures twice, and says how much time lies in between. That is more than the pause: to
    /// measure takes time, too.
    async fn twice<T>(self, measure: impl AsyncFn() -> Result<T>) -> Result<(T, T, Duration)> {
        let before = measure().await?;
        let begun = Instant::now();
        sleep(Duration::from_secs(self.seconds.into())).await;
        let after = measure().await?;
        Ok((before, after, begun.elapsed()))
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
        TopCommand::Topics(look) => {
            let cluster = connection.cluster().await?;
            look.watch.repeat(output, &|| topics::run(&cluster, *look).boxed_local()).await
        }
        TopCommand::Groups(look) => {
            let cluster = connection.cluster().await?;
            look.watch.repeat(output, &|| groups(&cluster, *look).boxed_local()).await
        }
        TopCommand::Tenants(tenants) => {
            let kubernetes = connection.kubernetes()?;
            let source = || tenants::run(kubernetes, *tenants).boxed_local();
            tenants.watch.repeat(output, &source).await
        }
    }
}

/// All groups with what they have left to read.
pub(crate) async fn lags(cluster: &Cluster) -> Result<Report> {
    groups(cluster, Look { seconds: 1, max: usize::MAX, watch: Watch::default() }).await
}

/// The groups with most records to read, without those that have read all. Too many groups are not
/// measured.
pub(crate) async fn behind(cluster: &Cluster, max: usize) -> Result<Table> {
    let known = group::all(cluster).await?;
    if known.len() > BESIDES_MAX {
        let text = format!("there are {} groups: `barnabas top groups` measures them", known.len());
        return Err(Error::Failed(text));
    }
    let listed = named(&known);
    let committed = committed(cluster, &listed).await?;
    let ends = ends_of(cluster, &committed).await?;
    let lags = listed.into_iter().filter_map(|(name, (_, group))| {
        Some((name, group.group_state.as_str(), lag(committed.get(name)?, &ends)))
    });
    Ok(furthest(lags.collect(), max))
}

async fn groups(cluster: &Cluster, look: Look) -> Result<Report> {
    let known = group::all(cluster).await?;
    let listed = named(&known);
    let (before, after, time) = look.twice(async || committed(cluster, &listed).await).await?;
    let ends = ends_of(cluster, &after).await?;
    let mut table = Table::new(&["name", "state", "lag", "perSecond"]);
    for (name, (_, group)) in &known {
        let Some((before, after)) = before.get(name.as_str()).zip(after.get(name.as_str())) else {
            continue;
        };
        let read: i64 = after.iter().map(|(at, offset)| progress(before, at, *offset)).sum();
        let (lag, read) = (json!(lag(after, &ends)), json!(per_second(read, time)));
        table.push([json!(name), json!(group.group_state), lag, read]);
    }
    table.keep_largest("lag", look.max);
    Ok(Report::of("groups", table))
}

/// Groups with their state and what they have left to read.
fn furthest(lags: Vec<(&str, &str, i64)>, max: usize) -> Table {
    let mut table = Table::new(&["group", "state", "lag"]);
    for (name, state, lag) in lags.into_iter().filter(|(_, _, lag)| *lag > 0) {
        table.push([json!(name), json!(state), json!(lag)]);
    }
    table.keep_largest("lag", max);
    table
}

fn named(known: &BTreeMap<String, Listed>) -> Vec<(&str, &Listed)> {
    known.iter().map(|(name, listed)| (name.as_str(), listed)).collect()
}

/// Where the partitions end that groups have committed offsets of.
async fn ends_of(cluster: &Cluster, committed: &BTreeMap<&str, Offsets>) -> Result<Offsets> {
    let partitions: BTreeSet<&Partition> = committed.values().flat_map(BTreeMap::keys).collect();
    group::ends(cluster, &partitions).await
}

/// What groups have committed, by name, without those that the user may not describe.
async fn committed<'a>(
    cluster: &Cluster,
    groups: &[(&'a str, &Listed)],
) -> Result<BTreeMap<&'a str, Offsets>> {
    let mut found = BTreeMap::new();
    for some in groups.chunks(AT_ONCE) {
        let answers = some.iter().map(|(name, listed)| of_group(cluster, listed, name));
        let names = some.iter().map(|(name, _)| *name);
        let answers = names.zip(try_join_all(answers).await?);
        found.extend(answers.filter_map(|(name, offsets)| Some((name, offsets?))));
    }
    Ok(found)
}

/// A group that is gone meanwhile has nothing. What the user may not see is not known.
async fn of_group(cluster: &Cluster, listed: &Listed, name: &str) -> Result<Option<Offsets>> {
    let (coordinator, group) = listed;
    match cluster.progress(coordinator, name, &group.group_type).await {
        Err(Error::Refused(refusal)) if refusal.is_unauthorized() => Ok(None),
        Err(error) if error.exit_code() == 3 => Ok(Some(Offsets::new())),
        found => found.map(Some),
    }
}

/// How many records lie between an earlier offset and this one; none, if there was none.
fn progress(before: &Offsets, partition: &Partition, offset: i64) -> i64 {
    let before = before.get(partition).copied().unwrap_or(offset);
    offset.saturating_sub(before).max(0)
}

/// How many records are left to read, as far as the ends are known.
fn lag(committed: &Offsets, ends: &Offsets) -> i64 {
    let left = committed.iter().filter_map(|(partition, at)| Some(ends.get(partition)? - at));
    left.map(|left| left.max(0)).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offsets(all: &[(i32, i64)]) -> Offsets {
        all.iter().map(|(index, offset)| (("orders".to_owned(), *index), *offset)).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn a_rate_is_right_however_long_it_takes_to_measure() {
        let look = Look { seconds: 2, max: 1, watch: Watch::default() };
        let begun = Instant::now();
        let found = look.twice(async || {
            let written = begun.elapsed().as_millis() as i64;
            sleep(Duration::from_secs(3)).await;
            Ok(written)
        });
        let (before, after, time) = found.await.unwrap();
        let rate = per_second(after - before, time);
        assert!((990..=1010).contains(&rate), "{rate} in place of 1000");
    }

    #[test]
    fn only_what_moved_forward_counts() {
        let before = offsets(&[(0, 10)]);
        let progress = |index, offset| progress(&before, &("orders".to_owned(), index), offset);
        assert_eq!([progress(0, 15), progress(0, 3), progress(1, 7)], [5, 0, 0]);
    }

    #[test]
    fn groups_that_have_read_all_are_not_behind() {
        let lags = [("a", 0), ("b", 2), ("c", 9), ("d", 5)];
        let lags = lags.map(|(name, lag)| (name, "Stable", lag)).into();
        let shown = Report::of("groups", furthest(lags, 2)).render(Format::Name);
        assert_eq!(shown, "c\nd\n");
    }

    #[test]
    fn what_is_left_is_known_of_partitions_with_an_end() {
        assert_eq!(lag(&offsets(&[(0, 4), (1, 9), (2, 1)]), &offsets(&[(0, 10), (1, 8)])), 6);
    }
}
