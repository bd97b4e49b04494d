//! Lists partitions. Every count uses the same predicates as the list to which it links.

use barnabas_client::cluster::problems::Kind;
use serde::{Deserialize, Serialize};

use crate::rates::Window;
use crate::snapshot::Partition;
use crate::source::SourceError;

/// Equals the constant in `web/table.js`.
const PAGE_ROWS: usize = 50;

/// A problem that a partition can have.
#[derive(Clone, Copy, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) enum Condition {
    Offline,
    UnderMinIsr,
    Lost,
    Damaged,
    UnderReplicated,
}

/// What a broker is to a partition.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Role {
    #[default]
    Replica,
    Leader,
    OutOfSync,
    Damaged,
}

/// Selects a page of the partitions that meet all criteria, including those of internal topics.
#[derive(Default)]
pub(crate) struct Selection<'a> {
    pub topic: Option<&'a str>,
    pub condition: Option<Condition>,
    pub broker: Option<i32>,
    pub role: Role,
    /// From 0. A page beyond the end selects the last one.
    pub page: usize,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "PartitionPage"))]
pub(crate) struct Page<'a> {
    rows: Vec<PartitionRow<'a>>,
    page: usize,
    total: usize,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Partition"))]
pub(crate) struct PartitionRow<'a> {
    topic: &'a str,
    index: i32,
    #[serde(flatten)]
    partition: &'a Partition,
    /// The most urgent one.
    condition: Option<Condition>,
    bytes: Option<u64>,
    local_bytes: Option<u64>,
    remote_bytes: Option<u64>,
    record_rate: Option<f64>,
}

impl Condition {
    /// Most urgent first.
    const ALL: [Self; 5] =
        [Self::Offline, Self::UnderMinIsr, Self::Lost, Self::Damaged, Self::UnderReplicated];

    pub(crate) fn holds(self, partition: &Partition) -> bool {
        partition.has_problem(match self {
            Self::Offline => Kind::PartitionsOffline,
            Self::UnderMinIsr => Kind::PartitionsUnderMinIsr,
            Self::Lost => Kind::RecordsLost,
            Self::Damaged => Kind::ReplicasDamaged,
            Self::UnderReplicated => Kind::PartitionsUnderReplicated,
        })
    }
}

impl Role {
    pub(crate) fn holds(self, broker: i32, partition: &Partition) -> bool {
        let mut damage = partition.damage.iter();
        partition.replicas.contains(&broker)
            && match self {
                Self::Replica => true,
                Self::Leader => partition.leader == Some(broker),
                Self::OutOfSync => partition.is_lagging(broker),
                Self::Damaged => damage.any(|it| it.broker == broker && it.is_damaged),
            }
    }
}

impl Selection<'_> {
    fn includes(&self, topic: &str, partition: &Partition) -> bool {
        self.topic.is_none_or(|it| it == topic)
            && self.condition.is_none_or(|it| it.holds(partition))
            && self.broker.is_none_or(|id| self.role.holds(id, partition))
    }
}

pub(crate) fn page<'a>(
    window: &'a Window,
    selection: &Selection<'_>,
) -> Result<Page<'a>, SourceError> {
    if selection.topic.is_some_and(|name| !window.current.topics.contains_key(name)) {
        return Err(SourceError::not_found("Topic"));
    }
    let selected = || window.current.partitions().filter(|it| selection.includes(it.0, it.2));
    let total = selected().count();
    let page = selection.page.min(total.saturating_sub(1) / PAGE_ROWS);
    let shown = selected().skip(page * PAGE_ROWS).take(PAGE_ROWS);
    let rows = shown.map(|(topic, index, it)| row(window, topic, index, it)).collect();
    Ok(Page { rows, page, total })
}

pub(crate) fn of_topic<'a>(
    window: &'a Window,
    name: &'a str,
) -> Result<Vec<PartitionRow<'a>>, SourceError> {
    let topic = window.current.topics.get(name).ok_or_else(|| SourceError::not_found("Topic"))?;
    Ok(topic.partitions.iter().map(|(index, it)| row(window, name, *index, it)).collect())
}

fn row<'a>(
    window: &Window,
    topic: &'a str,
    index: i32,
    partition: &'a Partition,
) -> PartitionRow<'a> {
    PartitionRow {
        topic,
        index,
        partition,
        condition: Condition::ALL.into_iter().find(|it| it.holds(partition)),
        bytes: partition.size.bytes,
        local_bytes: partition.size.local_bytes,
        remote_bytes: partition.size.remote_bytes,
        record_rate: window.record_rate(topic, index, partition),
    }
}
