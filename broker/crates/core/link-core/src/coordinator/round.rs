//! The state of the target in one round.

use std::collections::BTreeMap;

use barnabas_metadata::link::{
    BrokerReport, CopyGaps, Link, LinkedTopic, PartitionReport, Problem, Reason, TopicAccess,
    TopicChange, TopicStep,
};
use barnabas_metadata::{Image, LiveConfig};

use super::observation::{Observation, SourceTopic};

/// The local inputs of a round.
#[derive(Clone, Copy, Debug)]
pub struct Round<'a> {
    /// The current metadata.
    pub image: &'a Image,
    /// The link in `image`.
    pub link: &'a Link,
    /// Provides the target's topic defaults.
    pub config: &'a LiveConfig,
    /// Collected after the source was observed.
    pub reports: &'a [BrokerReport],
    /// Monotonic time before the source was observed.
    pub started_ms: i64,
    /// Monotonic time after the reports were collected.
    pub now_ms: i64,
    /// Wall-clock time at `now_ms`.
    pub wall_ms: i64,
}

/// A linked topic with the reports of its current leaders.
#[derive(Debug)]
pub(super) struct TopicCopy<'a> {
    pub name: &'a str,
    pub linked: &'a LinkedTopic,
    /// Stored or newly reported.
    pub fault: Option<&'a Problem>,
    pub needed_epoch: Option<i32>,
    /// Stored or newly reported.
    pub gaps: CopyGaps,
    /// By partition index.
    pub partitions: Vec<Option<&'a PartitionReport>>,
}

pub(super) type Copies<'a> = BTreeMap<&'a str, TopicCopy<'a>>;

/// Builds a problem of a topic or a group, or of the link if `subject` is empty.
#[must_use]
pub fn problem(reason: Reason, subject: &str, message: impl Into<String>) -> Problem {
    Problem { reason, subject: subject.to_owned(), message: message.into() }
}

impl<'a> Round<'a> {
    /// Wall-clock time at `started_ms`.
    pub(super) fn started_wall_ms(&self) -> i64 {
        self.wall_ms - (self.now_ms - self.started_ms)
    }

    pub(super) fn copies(&self) -> Copies<'a> {
        let mut copies = Copies::new();
        for linked in self.image.links.topics_of(&self.link.name) {
            let Some(topic) = self.image.topics.by_id(linked.topic_id) else { continue };
            let (name, fault, gaps) = (&*topic.name, linked.fault.as_ref(), linked.gaps);
            let partitions = vec![None; topic.partitions.len()];
            let copy = TopicCopy { name, linked, fault, needed_epoch: None, gaps, partitions };
            copies.insert(name, copy);
        }
        for report in self.reports.iter().flat_map(|report| &report.topics) {
            let Some(topic) = self.image.topics.by_id(report.topic_id) else { continue };
            let Some(copy) = copies.get_mut(&*topic.name) else { continue };
            let mut fault = report.fault.as_ref();
            copy.needed_epoch = copy.needed_epoch.max(report.needed_epoch);
            copy.gaps = copy.gaps.union(report.gaps);
            for partition in &report.partitions {
                let epoch = topic.partition(partition.partition).map(|it| it.leader_epoch);
                if epoch == Some(partition.leader_epoch)
                    && let Ok(index) = usize::try_from(partition.partition)
                    && let Some(slot) = copy.partitions.get_mut(index)
                {
                    *slot = Some(partition);
                } else {
                    // A former leader may have compared records that were never committed.
                    fault = None;
                }
            }
            copy.fault = copy.fault.or(fault);
        }
        copies
    }
}

impl TopicCopy<'_> {
    pub(super) fn change(&self, step: TopicStep) -> TopicChange {
        TopicChange { name: self.name.to_owned(), topic_id: self.linked.topic_id, step }
    }

    /// The observed topic, unless it is another topic with the same name.
    pub(super) fn source<'s>(&self, source: &'s Observation) -> Option<&'s SourceTopic> {
        source.topics.get(self.name).filter(|topic| {
            topic.matches_id(self.linked.source_topic_id)
                && topic.ends.len() >= self.partitions.len()
        })
    }

    /// The committed end of a partition that is known to be a prefix of the source.
    pub(super) fn verified_end(&self, partition: usize) -> Option<i64> {
        let report = (*self.partitions.get(partition)?)?;
        let is_copied = self.linked.access == TopicAccess::Mirroring && self.fault.is_none();
        (is_copied && report.is_verified).then_some(report.committed)
    }

    /// The copy's log start, if the source still has the records from `offset` on.
    pub(super) fn floor(&self, partition: usize, offset: i64) -> Option<i64> {
        let report = (*self.partitions.get(partition)?)?;
        let is_copied = self.linked.access == TopicAccess::Mirroring;
        (is_copied && offset >= report.source_start).then_some(report.log_start)
    }

    /// Whether every partition of the source has a known end and a verified copy.
    pub(super) fn is_verified(&self, source: &Observation) -> bool {
        self.source(source).is_some_and(|topic| {
            let mut ends = topic.ends.iter().enumerate();
            ends.all(|(index, end)| end.is_some() && self.verified_end(index).is_some())
        })
    }

    /// Names the first partition without a report.
    pub(super) fn unavailability(&self) -> Option<Problem> {
        let is_reported = self.linked.access != TopicAccess::Released;
        let index = self.partitions.iter().position(Option::is_none).filter(|_| is_reported)?;
        let message = format!(
            "No leader in this cluster reports on {}-{index}. If this persists, check the brokers \
             that host the partition.",
            self.name
        );
        Some(problem(Reason::CopyUnavailable, self.name, message))
    }
}
