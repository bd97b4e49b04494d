//! The status of a link, for the CLI, the operator and metrics.

pub use crate::link_state::LinkState;

use serde::{Deserialize, Serialize};

use crate::image::{Image, TopicImage};
use crate::link_state::{Cutover, Link, Problem, Reason, TopicAccess};

/// Maximum faults of one reason in a stored status.
const FAULTS_PER_REASON_MAX: usize = 10;

/// A link with its lag and problems.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LinkStatus {
    /// The stored state.
    pub link: Link,
    /// If false, the status has only stored state: lag and blockers are unknown.
    pub is_observed: bool,
    /// The sum over all partitions. `None` unless the source's current end offsets are known.
    pub lag_records: Option<i64>,
    /// The maximum over all partitions.
    pub lag_ms: Option<i64>,
    /// The number of linked topics.
    pub topic_count: usize,
    /// The number of their partitions.
    pub partition_count: usize,
    /// The number of selected groups.
    pub group_count: usize,
    /// What needs attention. Bounded per reason.
    pub problems: Vec<Problem>,
    /// What a promotion waits for, or would wait for. Bounded per reason.
    pub blockers: Vec<Problem>,
    /// The offsets that the source has written since the cut-over.
    pub late_records: i64,
    /// The offsets that the copy was known to lack at the cut-over.
    pub missing_records: Option<i64>,
    /// In name order. Empty unless requested.
    pub topics: Vec<TopicStatus>,
}

/// One topic of a [`LinkStatus`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TopicStatus {
    /// The name in both clusters.
    pub name: String,
    /// Who may write.
    pub access: TopicAccess,
    /// The sum over the partitions.
    pub lag_records: Option<i64>,
    /// The maximum over the partitions.
    pub lag_ms: Option<i64>,
    /// All partitions, ascending.
    pub partitions: Vec<PartitionStatus>,
}

/// One partition of a [`TopicStatus`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PartitionStatus {
    /// The index within the topic.
    pub partition: i32,
    /// The last known end offset of the source.
    pub source_end: Option<i64>,
    /// The end offset of the copied records.
    pub copied_end: Option<i64>,
    /// Set once the topic is released.
    pub cutover: Option<Cutover>,
}

impl LinkStatus {
    /// The status that follows from the metadata alone.
    #[must_use]
    pub fn stored(image: &Image, link: &Link, with_topics: bool) -> Self {
        let mut status = Self { link: link.clone(), ..Self::default() };
        if link.is_restored && !link.is_deleted {
            let message = "The link was restored from a backup and is paused. Fail it over, or \
                           pause and resume it to continue copying.";
            let (subject, message) = (String::new(), message.to_owned());
            status.problems.push(Problem { reason: Reason::Restored, subject, message });
        }
        if let count @ 1.. = link.late_records {
            let message = format!(
                "The source received up to {count} records after the cut-over. List them with \
                 `barnabas link verify`, then delete the link."
            );
            let subject = String::new();
            status.problems.push(Problem { reason: Reason::LateWrites, subject, message });
            status.late_records = count;
        }
        let mut missing = Some(0_i64);
        for linked in image.links.topics_of(&link.name) {
            let Some(topic) = image.topics.by_id(linked.topic_id) else { continue };
            status.topic_count += 1;
            status.partition_count += topic.partitions.len();
            if let Some(fault) = &linked.fault {
                let similar = status.problems.iter().filter(|it| it.reason == fault.reason);
                if similar.count() < FAULTS_PER_REASON_MAX {
                    status.problems.push(fault.clone());
                }
            }
            let cutovers = image.links.cutovers(topic.id);
            missing = missing
                .filter(|_| !linked.is_read_only())
                .and_then(|sum| cutovers.iter().try_fold(sum, add_missing));
            if with_topics {
                status.topics.push(topic_status(topic, linked.access, &cutovers));
            }
        }
        status.missing_records = missing.filter(|_| status.topic_count > 0);
        status.topics.sort_by(|a, b| a.name.cmp(&b.name));
        status
    }
}

fn add_missing(sum: i64, cutover: &Cutover) -> Option<i64> {
    Some(sum.saturating_add(cutover.source_end?.saturating_sub(cutover.offset).max(0)))
}

fn topic_status(topic: &TopicImage, access: TopicAccess, cutovers: &[Cutover]) -> TopicStatus {
    let partitions = topic.partitions.keys().enumerate().map(|(index, &partition)| {
        let cutover = cutovers.get(index).copied();
        let source_end = cutover.and_then(|it| it.source_end);
        PartitionStatus { partition, source_end, copied_end: cutover.map(|it| it.offset), cutover }
    });
    let (name, partitions) = (topic.name.to_string(), partitions.collect());
    TopicStatus { name, access, partitions, ..TopicStatus::default() }
}
