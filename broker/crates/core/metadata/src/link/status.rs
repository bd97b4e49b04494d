//! The status of a link, for the CLI, the operator and metrics.

pub use crate::link_state::LinkState;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::selection::COMPACTION_VERIFIED;
use crate::image::{Image, TopicImage};
use crate::link_state::{Cutover, Link, LinkedTopic, Problem, Reason, TopicAccess};

/// Maximum faults of one reason in a stored status.
const FAULTS_PER_REASON_MAX: usize = 10;
const WARNINGS_PER_REASON_MAX: usize = 50;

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
    /// The number of selected groups that belong to the link.
    pub group_count: usize,
    /// When the copied group offsets were read from the source.
    #[serde(default)]
    pub offsets_synced_at_ms: Option<i64>,
    /// What needs attention. Bounded per reason.
    pub problems: Vec<Problem>,
    /// What a promotion waits for, or would wait for. Bounded per reason.
    pub blockers: Vec<Problem>,
    /// What a cut-over leaves behind. Bounded per reason.
    #[serde(default)]
    pub warnings: Vec<LinkWarning>,
    /// The offsets that the source has written since the cut-over.
    pub late_records: i64,
    /// The offsets that the copy was known to lack at the cut-over.
    pub missing_records: Option<i64>,
    /// In name order. Empty unless requested.
    pub topics: Vec<TopicStatus>,
}

/// A finding that blocks nothing by itself. Unlike a [`Problem`], it can have a reason that its
/// reader does not know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LinkWarning {
    /// A name in CamelCase, such as the constants of this type.
    pub reason: String,
    /// A topic or a group. Empty for the whole link.
    pub subject: String,
    /// Complete sentences with the cause and the next step.
    pub message: String,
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

impl LinkWarning {
    /// A topic has never caught up, although its link has.
    pub const FIRST_COPY: &str = "FirstCopyIncomplete";
    /// A first copy has skipped records that the source had deleted.
    pub const RECORDS_SKIPPED: &str = "RecordsSkipped";
    /// A group belongs to the link, but is not selected.
    pub const GROUP_NOT_SELECTED: &str = "GroupNotSelected";
    /// The copy has deleted records that a group can still read in the source.
    pub const POSITION_TRIMMED: &str = "PositionTrimmed";
    /// The source may have groups that the link cannot see.
    pub const GROUPS_HIDDEN: &str = "GroupsHidden";
    /// A share group may get acknowledged records again.
    pub const SHARE_GROUP_LAG: &str = "ShareGroupLag";

    /// The first few of `findings`, which are subjects and messages, and a count of the others.
    #[must_use]
    pub fn list<'a>(
        reason: &str,
        findings: impl IntoIterator<Item = (&'a str, String)>,
    ) -> Vec<Self> {
        let warning = |(subject, message): (&str, String)| Self {
            reason: reason.to_owned(),
            subject: subject.to_owned(),
            message,
        };
        let mut findings = findings.into_iter();
        let mut listed: Vec<Self> =
            findings.by_ref().take(WARNINGS_PER_REASON_MAX).map(warning).collect();
        if let omitted @ 1.. = findings.count() {
            listed.push(warning(("", format!("And {omitted} more with this reason."))));
        }
        listed
    }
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
        // A backup's metadata is newer than its offsets.
        status.offsets_synced_at_ms = link.offsets_synced_at_ms.filter(|_| !link.is_restored);
        status.warnings = topic_warnings(image, link);
        let mut missing = Some(0_i64);
        for linked in image.links.topics_of(&link.name) {
            let Some(topic) = image.topics.by_id(linked.topic_id) else { continue };
            status.topic_count += 1;
            status.partition_count += topic.partitions.len();
            let is_unverified =
                linked.is_read_only() && link.definition.awaits_verification(&topic.name, linked);
            let unverified = is_unverified.then(|| Problem {
                reason: Reason::CompactionMissed,
                subject: topic.name.to_string(),
                message: format!(
                    "{} Copying continues. Run `barnabas link verify` once the topic has caught \
                     up. If it passes, add `{}:{COMPACTION_VERIFIED}` to the link's approvals. \
                     Otherwise raise that config, and delete the copy.",
                    missed_removals(&topic.name),
                    topic.name
                ),
            });
            if let Some(fault) = linked.fault.as_ref().or(unverified.as_ref()) {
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

fn topic_warnings(image: &Image, link: &Link) -> Vec<LinkWarning> {
    let names = |matches: &dyn Fn(&str, &LinkedTopic) -> bool| {
        let names = image.links.topics_of(&link.name).filter_map(|linked| {
            let name = &*image.topics.by_id(linked.topic_id)?.name;
            matches(name, linked).then_some(name)
        });
        names.collect::<BTreeSet<&str>>().into_iter()
    };
    let incomplete = names(&|_, it| link.synced_at_ms.is_some() && link.is_first_copy(it));
    let incomplete = incomplete.map(|name| {
        let message = format!(
            "The copy of {name} has never caught up. It can lack records of any age, and the \
             group offsets in this topic."
        );
        (name, message)
    });
    let skipped = names(&|_, it| it.gaps.has_skipped).map(|name| {
        let message = format!(
            "The source deleted records of {name} before the first copy reached them. The copy \
             skipped to the source's log start. The leaders' logs have the offsets."
        );
        (name, message)
    });
    // A failover ends the problem, but not the doubt. An approval may predate the copy.
    let unverified = names(&|name, it| {
        it.gaps.may_miss_removals
            && it.is_read_only() != link.definition.awaits_verification(name, it)
    });
    let unverified = unverified.map(|name| (name, missed_removals(name)));
    let mut warnings = LinkWarning::list(LinkWarning::FIRST_COPY, incomplete);
    warnings.extend(LinkWarning::list(LinkWarning::RECORDS_SKIPPED, skipped));
    warnings.extend(LinkWarning::list(Reason::CompactionMissed.as_str(), unverified));
    warnings
}

fn missed_removals(topic: &str) -> String {
    format!(
        "The first copy of {topic} took longer than the source's delete.retention.ms, so it may \
         lack tombstones or transaction markers."
    )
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
