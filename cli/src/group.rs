//! `barnabas group`.

mod describe;
mod find;
mod members;
mod offsets;
mod share;
mod streams;

use std::collections::{BTreeMap, BTreeSet};

use barnabas_client::PeerAddress;
use barnabas_wire::api::list_groups::ListedGroup;
use barnabas_wire::api::{DeleteGroupsRequest, ListGroupsRequest};
use clap::{Args, Subcommand};
use futures::FutureExt;
use futures::future::try_join_all;
use serde_json::json;

use self::describe::{describe, list};
use self::members::Group;
use crate::changes::Changes;
use crate::cluster::{Cluster, Isolation, LATEST, Partition, retry};
use crate::error::{Error, Rejection, Result};
use crate::output::{Format, Report, Table};
use crate::position::{Position, locate};
use crate::watch::Watch;

#[derive(Debug, Subcommand)]
pub(crate) enum GroupCommand {
    /// List groups.
    List {
        #[command(flatten)]
        watch: Watch,
    },
    /// Show the offsets, lag and members of groups.
    Describe {
        /// Groups to describe.
        #[arg(value_name = "GROUP", required = true)]
        groups: Vec<String>,
        #[command(flatten)]
        watch: Watch,
    },
    /// Reset the offsets of an empty group.
    #[command(visible_alias = "seek")]
    Reset(Reset),
    /// Delete empty groups and their offsets.
    Delete {
        /// Groups to delete.
        #[arg(value_name = "GROUP", required = true)]
        groups: Vec<String>,
        /// Print the groups that would be deleted, without deleting them.
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Reset {
    /// Group to reset.
    group: String,
    /// New position: start, end, an offset, -10 (last 10 records of each partition), or a time such
    /// as @-5m or @2026-12-31T23:59:59Z.
    #[arg(long, value_name = "POSITION", value_parser = Position::parse)]
    #[arg(allow_hyphen_values = true)]
    to: Position,
    /// Topic to reset (repeatable). Defaults to all topics with committed offsets.
    #[arg(long = "topic", value_name = "TOPIC")]
    topics: Vec<String>,
    /// Print the current and new offsets without committing.
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(
    cluster: &Cluster,
    command: &GroupCommand,
    output: Format,
) -> Result<Report> {
    match command {
        GroupCommand::List { watch } => watch.repeat(output, &|| list(cluster).boxed_local()).await,
        GroupCommand::Describe { groups, watch } => {
            watch.repeat(output, &|| describe(cluster, groups).boxed_local()).await
        }
        GroupCommand::Reset(reset) => reset_offsets(cluster, reset).await,
        GroupCommand::Delete { groups, dry_run } => delete(cluster, groups, *dry_run).await,
    }
}

/// All groups by name, each with its coordinator.
pub(crate) async fn list_all(
    cluster: &Cluster,
) -> Result<BTreeMap<String, (PeerAddress, ListedGroup)>> {
    let metadata = cluster.metadata(Some(&[])).await?;
    let responses = metadata.brokers.values().map(|broker| coordinated_by(cluster, broker));
    let responses = try_join_all(responses).await?;
    let mut all = BTreeMap::new();
    for (broker, groups) in metadata.brokers.values().zip(responses) {
        let by_name = groups.into_iter().map(|group| (group.group_id.clone(), group));
        all.extend(by_name.map(|(name, group)| (name, (broker.clone(), group))));
    }
    Ok(all)
}

/// Lists the groups that `broker` coordinates, retrying while it loads them.
async fn coordinated_by(cluster: &Cluster, broker: &PeerAddress) -> Result<Vec<ListedGroup>> {
    retry(|| async {
        let response = cluster.send(broker, ListGroupsRequest::default()).await?;
        Rejection::check("failed to list groups", response.error_code, None)?;
        Ok(response.groups)
    })
    .await
}

/// Returns the end offsets of the partitions that exist and have a leader.
pub(crate) async fn end_offsets(
    cluster: &Cluster,
    partitions: &BTreeSet<&Partition>,
) -> Result<BTreeMap<Partition, i64>> {
    let metadata = cluster.metadata(Some(&topics(partitions.iter().copied()))).await?;
    let has_leader = |it: &&&Partition| metadata.leader(&it.0, it.1).is_ok();
    let present = partitions.iter().filter(has_leader);
    let requested = present.map(|partition| ((*partition).clone(), LATEST)).collect();
    Ok(cluster.offsets(&metadata, &requested, Isolation::Uncommitted).await?)
}

fn topics<'a>(partitions: impl Iterator<Item = &'a Partition>) -> Vec<String> {
    let names: BTreeSet<&String> = partitions.map(|(topic, _)| topic).collect();
    names.into_iter().cloned().collect()
}

async fn reset_offsets(cluster: &Cluster, reset: &Reset) -> Result<Report> {
    let name = &reset.group;
    let coordinator = cluster.coordinator(name).await?;
    match cluster.group(&coordinator, name).await {
        Ok(group) if group.kind == share::KIND => {
            let text =
                format!("{name} is a share group: use `kafka-share-groups.sh --reset-offsets`");
            return Err(Error::Failed(text));
        }
        Ok(group) => ensure_empty(name, &group)?,
        // Offsets can be committed before the group exists.
        Err(error) if error.exit_code() == 3 && !reset.topics.is_empty() => {}
        Err(error) => return Err(error),
    }
    let committed = cluster.committed(&coordinator, name).await?;
    let names =
        if reset.topics.is_empty() { topics(committed.keys()) } else { reset.topics.clone() };
    if names.is_empty() {
        let text = format!("{name} has no committed offsets: specify --topic");
        return Err(Error::NotFound(text));
    }
    let metadata = cluster.metadata(Some(&names)).await?;
    let mut partitions = Vec::new();
    for name in &names {
        partitions.extend(metadata.partitions(name)?);
    }
    let ranges = locate(cluster, &metadata, &partitions, reset.to, Isolation::Uncommitted).await?;
    let targets: BTreeMap<Partition, i64> =
        ranges.into_iter().map(|(partition, range)| (partition, range.start)).collect();
    if !reset.dry_run {
        cluster.commit(&coordinator, name, &targets).await?;
    }
    let mut table = Table::new(&["topic", "partition", "before", "after"]);
    for (partition, after) in &targets {
        let before = json!(committed.get(partition));
        table.push([json!(partition.0), json!(partition.1), before, json!(after)]);
    }
    Ok(Report::from_table("offsets", table))
}

/// Fails if the group has members, which would keep consuming from their own positions.
fn ensure_empty(name: &str, group: &Group) -> Result<()> {
    let text = match group.members {
        0 => return Ok(()),
        1 => format!("{name} has a member: stop it first"),
        members => format!("{name} has {members} members: stop them first"),
    };
    Err(Error::Failed(text))
}

async fn delete(cluster: &Cluster, names: &[String], dry_run: bool) -> Result<Report> {
    let mut changes = Changes::new("deleted", dry_run);
    for name in names {
        changes.record(name, delete_one(cluster, name, dry_run).await);
    }
    Ok(changes.report())
}

async fn delete_one(cluster: &Cluster, name: &str, dry_run: bool) -> Result<()> {
    let coordinator = cluster.coordinator(name).await?;
    if dry_run {
        return ensure_empty(name, &cluster.group(&coordinator, name).await?);
    }
    let request = DeleteGroupsRequest { groups_names: vec![name.to_owned()] };
    retry(|| async {
        for result in cluster.send(&coordinator, request.clone()).await?.results {
            Rejection::check(name, result.error_code, None)?;
        }
        Ok(())
    })
    .await
}
