//! `barnabas group`.

mod describe;
mod reset;
mod selection;

use std::collections::BTreeSet;

use barnabas_ui::position::ensure_empty;
use barnabas_wire::api::DeleteGroupsRequest;
use clap::Subcommand;
use futures::FutureExt;

use self::describe::{describe, list};
use self::reset::{DeleteOffsets, Reset};
use crate::cluster::{Cluster, Partition, retry};
use crate::error::{Error, Rejection, Result};
use crate::output::changes::Changes;
use crate::output::undo::Undo;
use crate::output::watch::Watch;
use crate::output::{Format, Report};

pub(crate) use self::selection::TopicPartitions;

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
    /// Delete a group's offsets for topics that it no longer consumes.
    DeleteOffsets(DeleteOffsets),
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
        GroupCommand::Reset(reset) => Box::pin(reset.run(cluster)).await,
        GroupCommand::DeleteOffsets(delete) => Box::pin(delete.run(cluster)).await,
        GroupCommand::Delete { groups, dry_run } => delete(cluster, groups, *dry_run).await,
    }
}

fn topics<'a>(partitions: impl Iterator<Item = &'a Partition>) -> Vec<String> {
    let names: BTreeSet<&String> = partitions.map(|(topic, _)| topic).collect();
    names.into_iter().cloned().collect()
}

async fn delete(cluster: &Cluster, names: &[String], dry_run: bool) -> Result<Report> {
    let mut changes = Changes::new("deleted", dry_run);
    for name in names {
        let undo = Box::pin(undo_deletion(cluster, name)).await;
        let deleted = delete_one(cluster, name, dry_run).await;
        match undo {
            Ok(Some(undo)) if deleted.is_ok() => changes.undo(undo),
            Err(error) if deleted.is_ok() => {
                changes.note(format!("the offsets of {name} cannot be restored: {error}"));
            }
            _ => {}
        }
        changes.record(name, deleted);
    }
    Ok(changes.report())
}

async fn undo_deletion(cluster: &Cluster, name: &str) -> Result<Option<Undo>> {
    let offsets = cluster.committed(&cluster.coordinator(name).await?, name).await?;
    Ok(reset::restore(name, &offsets))
}

async fn delete_one(cluster: &Cluster, name: &str, dry_run: bool) -> Result<()> {
    let coordinator = cluster.coordinator(name).await?;
    if dry_run {
        return ensure_empty(name, &cluster.group(&coordinator, name).await?)
            .map_err(Error::Failed);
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
