//! `barnabas link`: cluster links, which copy topics at the same offsets.

mod access;
mod cutover;
mod definition;
mod edit;
mod session;
mod tables;
mod verify;

use barnabas_metadata::link::DesiredState;
use clap::{Args, Subcommand};
use futures::FutureExt;

use self::cutover::{Failover, Promote};
use self::definition::{Create, Update};
use self::session::LinkApi;
use self::verify::Verify;
use crate::admin::managed::{Edit, link_note};
use crate::cluster::Cluster;
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::output::watch::Watch;
use crate::output::{Format, Report};

#[derive(Debug, Subcommand)]
pub(crate) enum LinkCommand {
    /// Start copying topics and group offsets from another cluster. The copies are read-only.
    ///
    /// The first link raises `barnabas.extensions.version`. Lower it again before you run Apache
    /// Kafka in the cluster.
    Create(Box<Create>),
    /// List links with their state and lag.
    List {
        #[command(flatten)]
        watch: Watch,
    },
    /// Show a link's settings, lag and problems, and what would block a promotion.
    Describe {
        /// Link name.
        #[arg(value_name = "LINK")]
        name: String,
        /// Also show the offsets of each partition.
        #[arg(long)]
        partitions: bool,
        #[command(flatten)]
        watch: Watch,
    },
    /// Change a link's selection or settings, or approve a config change of the source.
    ///
    /// Repeatable options add to the current values, after --clear and the removals are applied.
    Update(Box<Update>),
    /// Stop copying. The topics stay read-only.
    Pause(NamedLink),
    /// Continue copying after a pause or a restore from a backup.
    Resume(NamedLink),
    /// Compare the topics, records and group offsets of both clusters.
    ///
    /// Reads every committed record, changes nothing, and exits with 3 on a difference. After a
    /// promotion or failover, lists the records that only the source has.
    Verify(Verify),
    /// Make the topics writable once the source is idle and fully copied. Stop the clients first.
    ///
    /// A timeout or Ctrl-C cancels the promotion, unless the cut-over has begun. Exits with 3 if
    /// the promotion stayed blocked and was cancelled.
    Promote(Promote),
    /// Make the topics writable now, without the source. Records that are not copied are lost.
    ///
    /// Also works for a deleted link. Asks for confirmation, and cannot be undone.
    Failover(Failover),
    /// Delete a link. Topics that were not promoted or failed over stay read-only.
    Delete(NamedLink),
}

#[derive(Debug, Args)]
pub(crate) struct NamedLink {
    /// Link name.
    #[arg(value_name = "LINK")]
    name: String,
    /// Print the change without applying it.
    #[arg(long)]
    dry_run: bool,
}

impl LinkCommand {
    /// A failover is exempt, because the operator cannot revert a cut-over.
    pub(crate) fn edit(&self) -> Option<Edit> {
        let (name, state) = match self {
            Self::Update(it) => (&it.name, None),
            Self::Delete(it) => (&it.name, None),
            Self::Pause(it) => (&it.name, Some(DesiredState::Paused)),
            Self::Resume(it) => (&it.name, Some(DesiredState::Mirroring)),
            Self::Promote(it) => return it.edit(),
            _ => return None,
        };
        Some(Edit::Link(name.clone(), state))
    }
}

pub(crate) async fn run(
    connection: &ConnectionArguments,
    command: &LinkCommand,
    output: Format,
) -> Result<Report> {
    let target = if let LinkCommand::Verify(it) = command { it.target() } else { None };
    let cluster = &Box::pin(target.as_ref().unwrap_or(connection).cluster()).await?;
    match command {
        LinkCommand::Create(it) => Box::pin(edit::create(cluster, it)).await,
        LinkCommand::List { watch } => watch.repeat(output, &|| list(cluster).boxed_local()).await,
        LinkCommand::Describe { name, partitions, watch } => {
            watch.repeat(output, &|| describe(cluster, name, *partitions).boxed_local()).await
        }
        LinkCommand::Update(it) => Box::pin(edit::update(cluster, it)).await,
        LinkCommand::Pause(it) => {
            Box::pin(edit::set_state(cluster, &it.name, DesiredState::Paused, it.dry_run)).await
        }
        LinkCommand::Resume(it) => {
            Box::pin(edit::set_state(cluster, &it.name, DesiredState::Mirroring, it.dry_run)).await
        }
        LinkCommand::Verify(it) => Box::pin(verify::run(connection, cluster, it)).await,
        LinkCommand::Promote(it) => Box::pin(cutover::promote(cluster, it)).await,
        LinkCommand::Failover(it) => Box::pin(cutover::fail_over(cluster, it)).await,
        LinkCommand::Delete(it) => Box::pin(edit::delete(cluster, &it.name, it.dry_run)).await,
    }
}

async fn list(cluster: &Cluster) -> Result<Report> {
    let mut all = Vec::new();
    for link in Box::pin(cluster.links()).await? {
        match cluster.status(&link.name, false).await {
            Err(Error::NotFound(_)) => {}
            status => all.push(status?),
        }
    }
    let mut report = Report::from_table("links", tables::summary(&all));
    if all.is_empty() {
        report.warnings.push("the cluster has no links: use `barnabas link create`".to_owned());
    }
    Ok(report)
}

async fn describe(cluster: &Cluster, name: &str, with_partitions: bool) -> Result<Report> {
    let status = cluster.status(name, true).await?;
    let mut report = tables::overview(&status)
        .with_table("settings", tables::settings(&status.link))
        .with_table("topics", tables::topics(&status));
    if with_partitions {
        report = report.with_table("partitions", tables::partitions(&status, |_| true));
    }
    report.warnings.extend(link_note(&status.link));
    Ok(report)
}
