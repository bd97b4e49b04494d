//! `barnabas link verify`: connects to the source, and runs the comparison of `mirror verify`.

use std::path::PathBuf;
use std::time::Duration;

use barnabas_metadata::link::{Link, LinkPhase, LinkStatus, Reason};
use clap::Args;

use super::session::{LinkApi, OBSERVATION_TIMEOUT, Session, wrong_state};
use super::tables;
use crate::cluster::Cluster;
use crate::connection::sides::{explicit, on_side};
use crate::connection::{ConnectionArguments, Connector};
use crate::error::{Error, Result};
use crate::input::duration::duration;
use crate::output::Report;
use crate::verification::compare_link;

/// The blockers that a correct copy can have: they end once the clients have stopped, the other
/// links are promoted, or a verified first copy is approved.
const EXPECTED: [Reason; 6] = [
    Reason::Lagging,
    Reason::SourceActive,
    Reason::OpenTransactions,
    Reason::GroupsActive,
    Reason::OtherLinksActive,
    Reason::CompactionMissed,
];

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
    let mut session = Session { api: target, status };
    session.until(OBSERVATION_TIMEOUT, |it| obstacle(it).is_none()).await;
    let status = &session.status;
    report.failures.extend(obstacle(status).map(Error::Unhealthy));
    let report = report.with_table("blockers", tables::problems("blocker", &status.blockers));
    Ok(report.with_table("warnings", tables::warnings(status)))
}

/// What would block a promotion even after the clients have stopped.
fn obstacle(status: &LinkStatus) -> Option<String> {
    if status.link.phase != LinkPhase::Mirroring {
        return None;
    }
    if !status.is_observed || !status.link.is_copying() {
        let text = "what blocks a promotion is unknown, because no broker is observing the \
                    source: resume the link, or check `barnabas link describe`";
        return Some(text.to_owned());
    }
    let blocker = status.blockers.iter().find(|it| !EXPECTED.contains(&it.reason))?;
    Some(format!("a promotion would be blocked by {}", tables::problem_line(blocker)))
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

#[cfg(test)]
mod tests {
    use barnabas_metadata::link::Problem;

    use super::*;

    #[test]
    fn fails_for_unknown_and_lasting_blockers() {
        let mut status = LinkStatus::default();
        assert!(obstacle(&status).unwrap().contains("unknown"));
        status.is_observed = true;
        for (reason, fails) in
            [(Reason::GroupsActive, false), (Reason::ConfigApprovalRequired, true)]
        {
            status.blockers.push(Problem {
                reason,
                subject: String::new(),
                message: String::new(),
            });
            assert_eq!(obstacle(&status).is_some(), fails, "{reason}");
        }
    }
}
