//! Verifies the copies of a cluster link.

use std::collections::BTreeSet;
use std::time::Duration;

use barnabas_crds::mirror::NameFilter;
use barnabas_metadata::link::{LinkPhase, LinkStatus, Selection};

use super::comparison::TARGET;
use super::outcome::{CopyKind, Tolerance};
use super::steps::Verification;
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::output::Report;

/// `clusters` are the source and the target. `status` must include the topics.
pub(crate) async fn compare_link(
    clusters: [&Cluster; 2],
    status: &LinkStatus,
    wait: Duration,
    allows_shorter_retention: bool,
) -> Result<Report> {
    let filter = |it: Selection| NameFilter { include: it.include, exclude: it.exclude };
    let definition = status.link.definition.clone().with_explicit_groups();
    let is_cut_over = status.link.phase != LinkPhase::Mirroring;
    let verification = Verification {
        clusters,
        kind: if is_cut_over { CopyKind::FinishedLink } else { CopyKind::Link },
        link: Some(status),
        topics: filter(definition.topics),
        // After the cut-over, groups advance on their own.
        groups: filter(if is_cut_over { Selection::default() } else { definition.groups }),
        wait,
        allows_shorter_retention,
    };
    let mut outcome = Box::pin(verification.run()).await?;
    let compared: BTreeSet<String> = outcome.topics.iter().map(|it| it.name.clone()).collect();
    let linked = status.topics.iter().map(|it| &it.name);
    let unseen: Vec<&String> = linked.filter(|name| !compared.contains(*name)).collect();
    let names: Vec<String> = compared.into_iter().collect();
    outcome.linked = Box::pin(clusters[TARGET].linked_topics(&names)).await?;
    // Records that neither cluster has any longer are known only to the brokers.
    let faults = outcome.linked.iter().filter_map(|(name, topic)| {
        let fault = topic.fault.as_ref()?;
        Some(Error::Unhealthy(format!("{} {name}: {}", fault.reason, fault.message)))
    });
    let faults: Vec<Error> = faults.collect();
    let mut report = outcome.report(Tolerance {
        duplicates: false,
        shorter_retention: allows_shorter_retention,
        more_partitions: is_cut_over,
    });
    report.failures.extend(unseen.first().map(|first| {
        Error::Unhealthy(format!(
            "linked topics that the source lacks or hides: {}, such as {first}: check that its \
             ACLs allow Describe",
            unseen.len()
        ))
    }));
    report.failures.extend(faults);
    Ok(report)
}
