//! Reads the topics and group offsets of both clusters.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_crds::mirror::NameFilter;
use barnabas_wire::ErrorCode;
use futures::{StreamExt, TryStreamExt, stream};
use tokio::time::Instant;

use super::comparison::{GroupPosition, SOURCE, TARGET};
use crate::admin::groups::list_all;
use crate::cluster::health::ensure_coordinators;
use crate::cluster::position::{OffsetRange, Position, await_stable, locate};
use crate::cluster::{Cluster, Isolation, Metadata, Partition};
use crate::connection::sides::on_side;
use crate::error::{Error, Result};

pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Groups that are queried concurrently.
const GROUP_QUERIES: usize = 8;
/// The least time that transactions get to end, so that their producers can keep running.
const TRANSACTION_GRACE: Duration = Duration::from_secs(5);

/// The selected part of the source when the command started.
pub(super) struct Selection {
    pub metadata: Metadata,
    /// The ranges end at the high watermarks.
    pub logs: BTreeMap<Partition, OffsetRange>,
    groups: Vec<String>,
}

/// What the mirror has created in the target.
pub(super) struct Survey {
    pub metadata: Metadata,
    /// The groups that have an offset in the source, in name order.
    pub groups: BTreeMap<Partition, Vec<GroupPosition>>,
}

/// Attributes an error to [`SOURCE`] or [`TARGET`].
pub(super) fn on<E: Into<Error>>(side: usize) -> impl Fn(E) -> Error {
    move |error| on_side(if side == SOURCE { "source" } else { "target" }, error.into())
}

impl Selection {
    pub(super) async fn read(
        source: &Cluster,
        patterns: &[String],
        selects: &dyn Fn(&str) -> bool,
        groups: &NameFilter,
    ) -> Result<Self> {
        let mut metadata = source.metadata(None).await?;
        metadata.topics.retain(|name, topic| !topic.is_internal && selects(name));
        // A listing omits topics that ACLs hide. A request by name shows the denial.
        let mut named = patterns.to_vec();
        named.retain(|it| !it.contains('*') && selects(it));
        for (name, topic) in Box::pin(source.metadata(Some(&named))).await?.topics {
            if topic.error_code == ErrorCode::TOPIC_AUTHORIZATION_FAILED {
                return Err(Error::Failed(format!("the ACLs hide topic {name}: allow Describe")));
            }
        }
        let mut partitions = Vec::new();
        for topic in metadata.topics.keys() {
            partitions.extend(metadata.partitions(topic)?);
        }
        let logs = locate(source, &metadata, &partitions, Position::Start, Isolation::Uncommitted);
        let logs = Box::pin(logs).await?;
        let mut names = Vec::new();
        if !groups.include.is_empty() {
            // ListGroups omits the groups that have no coordinator.
            ensure_coordinators(&Box::pin(source.metadata(None)).await?)?;
            names.extend(list_all(source).await?.into_keys().filter(|name| groups.selects(name)));
        }
        Ok(Self { metadata, logs, groups: names })
    }

    /// Waits for the transactions that were open at the start, which hide all later records.
    /// Returns the partitions in which one is still open.
    pub(super) async fn await_transactions(
        &self,
        source: &Cluster,
        deadline: Instant,
    ) -> Result<BTreeSet<Partition>> {
        let wait = deadline.saturating_duration_since(Instant::now()).max(TRANSACTION_GRACE);
        let wanted = self.logs.iter().map(|(it, log)| (it.clone(), log.end)).collect();
        let ends = await_stable(source, &self.metadata, &wanted, Isolation::Committed, wait);
        Ok(Box::pin(ends).await?.blocked.into_keys().collect())
    }

    /// Groups keep their goals from the `earlier` survey, so that commits cannot prolong a wait.
    pub(super) async fn survey(
        &self,
        clusters: [&Cluster; 2],
        earlier: Option<&Survey>,
    ) -> Result<Survey> {
        let metadata = clusters[TARGET].metadata(None).await.map_err(on(TARGET))?;
        let queries = self.groups.iter().map(|name| Box::pin(positions(clusters, name)));
        let all: Vec<_> = stream::iter(queries).buffered(GROUP_QUERIES).try_collect().await?;
        let mut groups: BTreeMap<Partition, Vec<GroupPosition>> = BTreeMap::new();
        for (partition, mut position) in all.into_iter().flatten() {
            if let Some(log) = self.logs.get(&partition) {
                let goal = earlier.and_then(|it| it.goal(&partition, &position.name));
                position.goal = position.goal.min(goal.unwrap_or(log.end));
                groups.entry(partition).or_default().push(position);
            }
        }
        Ok(Survey { metadata, groups })
    }

    /// Describes something that has yet to be copied, other than records.
    pub(super) fn awaited(&self, survey: &Survey, is_link: bool) -> Option<String> {
        self.logs.iter().find_map(|(partition, log)| {
            let (topic, index) = partition;
            if usize::try_from(*index).is_ok_and(|it| it >= survey.partitions(topic)) {
                return Some(format!("partition {topic}-{index}"));
            }
            let mut groups = survey.groups.get(partition)?.iter();
            let is_awaited = if is_link {
                !groups.all(GroupPosition::is_synced)
            } else {
                // MirrorMaker cannot translate an offset until it has copied a record.
                log.start < log.end && groups.any(|it| it.target_offset.is_none())
            };
            is_awaited.then(|| format!("group offsets of {topic}-{index}"))
        })
    }
}

impl Survey {
    /// The partition count in the target, or 0 if the topic is absent.
    pub(super) fn partitions(&self, topic: &str) -> usize {
        self.metadata.topic(topic).map_or(0, |it| it.partitions.len())
    }

    fn goal(&self, partition: &Partition, group: &str) -> Option<i64> {
        let groups = self.groups.get(partition)?;
        Some(groups[groups.binary_search_by(|it| it.name.as_str().cmp(group)).ok()?].goal)
    }
}

/// Reads the target first: an active group would otherwise seem to be ahead there.
async fn positions(clusters: [&Cluster; 2], name: &str) -> Result<Vec<(Partition, GroupPosition)>> {
    let target = match committed(clusters[TARGET], name).await {
        // Matters only if the group reads a selected topic, and is then reported as not copied.
        Err(Error::Rejected(rejection)) if rejection.is_unauthorized() => BTreeMap::new(),
        other => other.map_err(on(TARGET))?,
    };
    let source = committed(clusters[SOURCE], name).await.map_err(on(SOURCE))?;
    let position = |(partition, offset): (Partition, i64)| {
        let position = GroupPosition::new(name.to_owned(), offset, target.get(&partition).copied());
        (partition, position)
    };
    Ok(source.into_iter().map(position).collect())
}

async fn committed(cluster: &Cluster, group: &str) -> Result<BTreeMap<Partition, i64>> {
    let coordinator = cluster.coordinator(group).await?;
    match Box::pin(cluster.committed(&coordinator, group)).await.map_err(Error::from) {
        Err(Error::Rejected(rejection)) if rejection.code == ErrorCode::GROUP_ID_NOT_FOUND => {
            Ok(BTreeMap::new())
        }
        other => other,
    }
}
