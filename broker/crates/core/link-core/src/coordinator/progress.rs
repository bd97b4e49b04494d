//! How far a topic's copy has followed the source, and whether it can be promoted.

use std::collections::BTreeMap;

use barnabas_metadata::link::{Problem, Reason};
use barnabas_wire::Uuid;

use super::observation::{Observation, SourceTopic};
use super::round::{Round, TopicCopy, problem};

/// A first copy that reaches older ends than these has not caught up: the source has moved on.
const FIRST_COPY_LAG_MS: i64 = 30_000;

/// Measurements of one topic. Times are monotonic unless stated otherwise.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// The last known source end of each partition.
    ends: Vec<Option<i64>>,
    changed_ms: i64,
    /// A wall-clock time, and ends that were read after it.
    mark: Option<(i64, Vec<i64>)>,
    /// The copy has everything that the source had at this wall-clock time.
    pub caught_up_ms: Option<i64>,
    /// Since when every observation has shown another topic under this name.
    pub replaced_ms: Option<i64>,
}

/// By local topic id.
pub(super) type ProgressByTopic = BTreeMap<Uuid, Progress>;

impl Progress {
    pub(super) fn update(
        &mut self,
        round: &Round<'_>,
        copy: &TopicCopy<'_>,
        source: Option<&Observation>,
    ) {
        let topic = source.and_then(|source| copy.source(source));
        // Under the pinned id, fewer partitions only mean that a broker has stale metadata.
        let listed = source.and_then(|source| source.topics.get(copy.name));
        let may_be_other =
            listed.is_some_and(|it| it.id.is_zero() || it.id != copy.linked.source_topic_id);
        let since_ms = self.replaced_ms.unwrap_or(round.now_ms);
        self.replaced_ms = (may_be_other && topic.is_none()).then_some(since_ms);
        let Some(topic) = topic else { return };
        self.ends.resize(topic.ends.len(), None);
        for (known, end) in self.ends.iter_mut().zip(&topic.ends) {
            if let Some(end) = end
                && known.replace(end.offset) != Some(end.offset)
            {
                self.changed_ms = round.now_ms;
            }
        }
        let ends: Option<Vec<i64>> = topic.ends.iter().map(|end| end.map(|it| it.offset)).collect();
        let latest = ends.map(|ends| (round.started_wall_ms(), ends));
        // A mark stays until it is reached, because under load the latest one may never be.
        for (at_ms, ends) in self.mark.take().into_iter().chain(latest) {
            if ends.iter().enumerate().all(|(index, end)| copy.verified_end(index) >= Some(*end)) {
                let is_first = self.caught_up_ms.is_none() && round.link.is_first_copy(copy.linked);
                let is_behind = is_first && round.started_wall_ms() - at_ms > FIRST_COPY_LAG_MS;
                (self.caught_up_ms, self.mark) = ((!is_behind).then_some(at_ms), None);
            } else if self.mark.is_none() {
                self.mark = Some((at_ms, ends));
            }
        }
    }

    /// The source end that the coordinator has last read.
    pub(super) fn observed_end(&self, partition: usize) -> Option<i64> {
        self.ends.get(partition).copied().flatten()
    }

    /// The highest source end that the coordinator or the partition's leader knows.
    pub(super) fn source_end(&self, copy: &TopicCopy<'_>, partition: usize) -> Option<i64> {
        let reported = copy.partitions.get(partition).and_then(|report| (*report)?.source_end);
        self.observed_end(partition).max(reported)
    }

    /// What keeps the topic from being promoted, with the first partition for each reason.
    pub(super) fn blockers(
        &self,
        round: &Round<'_>,
        copy: &TopicCopy<'_>,
        source: &SourceTopic,
    ) -> Vec<Problem> {
        let (name, quiet_ms) = (copy.name, round.link.definition.quiet_period_ms);
        let mut blockers = Vec::from_iter(copy.unavailability());
        if round.started_ms - self.changed_ms < quiet_ms {
            let message = format!(
                "The end offsets of {name} on the source have not been still for {quiet_ms} ms. \
                 Stop its producers, and wait."
            );
            blockers.push(problem(Reason::SourceActive, name, message));
        }
        let is_open = |index: &usize| {
            let report = copy.partitions.get(*index).copied().flatten();
            source.end(*index).is_some_and(|end| end.stable < end.offset)
                || report.is_some_and(|report| report.has_open_transaction)
        };
        if let Some(index) = (0..source.ends.len()).find(is_open) {
            let message = format!(
                "A transaction is open in {name}-{index}. Wait until it ends, or abort it on the \
                 source."
            );
            blockers.push(problem(Reason::OpenTransactions, name, message));
        }
        blockers.extend((0..source.ends.len()).find_map(|index| difference(copy, source, index)));
        blockers
    }
}

/// `None` only if the copy of the partition is known to end where the source does.
fn difference(copy: &TopicCopy<'_>, source: &SourceTopic, index: usize) -> Option<Problem> {
    let name = copy.name;
    let report = copy.partitions.get(index).copied().flatten();
    let seen = report.and_then(|report| report.source_end.max(Some(report.log_end)));
    let source_end = source.end(index).map(|it| it.offset);
    let (reason, mut message) = match (source_end, report.map(|it| it.committed)) {
        (None, _) => (
            Reason::SourceUnreachable,
            format!("The end of {name}-{index} is unknown. Check its leader on the source."),
        ),
        (Some(end), Some(copied)) if copied < end => (
            Reason::Lagging,
            format!("{name}-{index} is copied up to offset {copied} of {end}. Wait for the rest."),
        ),
        _ if copy.verified_end(index).is_none() => (
            Reason::Lagging,
            format!("The copy of {name}-{index} is not verified yet. Wait for its next fetch."),
        ),
        (end, _) if seen > end => (
            Reason::SourceActive,
            format!("{name}-{index} is still written on the source. Stop its producers."),
        ),
        _ => return None,
    };
    // An empty fetch response does not prove a gap, so the copier cannot skip to the source's end.
    let policy = copy.linked.configs.get("cleanup.policy");
    if reason == Reason::Lagging && report.is_some_and(|it| it.is_throttled) {
        message.push_str(
            " A quota of the source delays the copy: raise consumer_byte_rate or \
             request_percentage of the link's user.",
        );
    } else if reason == Reason::Lagging && policy.is_some_and(|it| it.contains("compact")) {
        message.push_str(
            " If the copy does not advance, compaction may have removed the source's last batch: \
             produce a record, such as a tombstone for an unused key, to that source partition.",
        );
    }
    Some(problem(reason, name, message))
}
