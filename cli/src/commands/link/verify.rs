//! `barnabas link verify`: connects to the source, and runs the comparison of `mirror verify`.

use std::path::PathBuf;
use std::time::Duration;

use barnabas_metadata::link::{Link, LinkPhase};
use clap::Args;

use super::session::{LinkApi, wrong_state};
use super::tables;
use crate::cluster::Cluster;
use crate::connection::sides::{explicit, on_side};
use crate::connection::{ConnectionArguments, Connector};
use crate::error::{Error, Result};
use crate::input::duration::duration;
use crate::output::Report;
use crate::verification::compare_link;

#[derive(Debug, Args)]
pub(crate) struct Verify {
    /// Link name.
    #[arg(value_name = "LINK")]
    name: String,
    /// Wait up to this long, such as 90s or 2m, for topics, records and group offsets to be copied.
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    wait: Option<Duration>,
    /// Accept topics whose retention or cleanup policy keeps less in the target, or is unknown.
    #[arg(long)]
    allow_shorter_retention: bool,
    /// Profile of the source cluster (default: the link's address, and the Secrets of its
    /// KafkaClusterLink).
    #[arg(long, value_name = "NAME", conflicts_with = "source_properties")]
    source_profile: Option<String>,
    /// Java client properties file for the source cluster.
    #[arg(long, value_name = "PATH")]
    source_properties: Option<PathBuf>,
    /// Java client properties file for the link's own cluster (default: the global connection).
    #[arg(long, value_name = "PATH")]
    target_properties: Option<PathBuf>,
}

impl Verify {
    pub(super) fn target(&self) -> Option<ConnectionArguments> {
        explicit(&None, &self.target_properties)
    }
}

pub(super) async fn run(
    connection: &ConnectionArguments,
    target: &Cluster,
    verify: &Verify,
) -> Result<Report> {
    let status = target.status(&verify.name, true).await?;
    if matches!(status.link.phase, LinkPhase::Stopping(_)) {
        return Err(wrong_state(&status.link));
    }
    let source = Box::pin(connect(connection, &status.link, verify)).await;
    let source = source.map_err(|it| on_side("source", it))?;
    let wait = verify.wait.unwrap_or_default();
    let comparison = compare_link([&source, target], &status, wait, verify.allow_shorter_retention);
    let mut report = Box::pin(comparison).await?;
    // The brokers have inspected more groups meanwhile.
    let status = target.status(&verify.name, false).await.unwrap_or(status);
    if !status.is_observed || status.link.phase == LinkPhase::Mirroring && !status.link.is_copying()
    {
        let text = "unselected groups are unknown, because no broker is observing the source";
        report.warnings.push(text.to_owned());
    }
    Ok(report.with_table("warnings", tables::warnings(&status)))
}

async fn connect(
    connection: &ConnectionArguments,
    link: &Link,
    verify: &Verify,
) -> Result<Cluster> {
    let (definition, bootstrap) = (&link.definition, &link.definition.bootstrap);
    let kubernetes = connection.in_kubernetes().filter(|_| definition.owner.is_some());
    let connector = match (explicit(&verify.source_profile, &verify.source_properties), kubernetes)
    {
        (Some(arguments), _) => arguments.connector_or_at(bootstrap)?,
        (None, Some(it)) => {
            Connector::new(&Box::pin(it.link_source(&link.name, bootstrap)).await?)?
        }
        (None, None) if definition.credentials.is_none() => {
            ConnectionArguments::default().connector_or_at(bootstrap)?
        }
        (None, None) => {
            let text = "only brokers can read the link's credentials: pass --source-properties";
            return Err(Error::Usage(text.to_owned()));
        }
    };
    let source = connector.cluster()?;
    // The address can lead elsewhere from this host, even to the target.
    let found = source.id().await?;
    if let Some(expected) = link.source_cluster_id.as_ref().filter(|it| **it != found) {
        return Err(Error::Failed(format!(
            "its ID is {found}, but the link's source is {expected}"
        )));
    }
    Ok(source)
}
