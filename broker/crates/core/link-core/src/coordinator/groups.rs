//! The group offset sync: which topics it waits for, and what became of the last write.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::link::{GroupOffsets, Problem, Reason, SyncOutcome};

use super::observation::Observation;
use super::offsets::Snapshot;
use super::progress::ProgressByTopic;
use super::round::{Copies, Round, TopicCopy, problem};
use super::topics::stop_cause;

/// A topic that cannot be copied for this long no longer holds back the offsets in other topics.
/// Neither does the first copy of a topic that is added to a link that has caught up.
const STALLED_MS: i64 = 60_000;

#[derive(Debug, Default)]
pub(super) struct GroupSync {
    pub snapshot: Option<Snapshot>,
    /// When `snapshot` was read, unless its survey had problems. A wall-clock time.
    read_at_ms: Option<i64>,
    /// When the last snapshot was read that is stored for all groups. A wall-clock time.
    pub synced_at_ms: Option<i64>,
    /// Since when each topic has been stalled while the source was reachable.
    pub stalled_ms: BTreeMap<String, i64>,
    pub problems: Vec<Problem>,
    /// The groups in use that a promotion would leave at outdated offsets.
    pub blockers: Vec<Problem>,
}

impl GroupSync {
    /// Returns the offsets to store now. `problems` are those of this round.
    pub(super) fn advance(
        &mut self,
        round: &Round<'_>,
        copies: &Copies<'_>,
        progress: &ProgressByTopic,
        source: &Observation,
        problems: &[Problem],
    ) -> Option<Vec<GroupOffsets>> {
        let awaited = self.awaited(round, copies, progress, source, problems);
        self.snapshot = self.snapshot.take().filter(|it| !it.is_beyond(source));
        if let (None, Some(survey)) = (&self.snapshot, &source.survey) {
            self.snapshot = Some(Snapshot::new(survey.groups.clone(), &awaited, round.now_ms));
            self.read_at_ms = survey.problems.is_empty().then(|| round.started_wall_ms());
        }
        let offsets =
            self.snapshot.as_mut()?.advance(source, copies, &awaited, round.started_ms)?;
        self.snapshot = None;
        Some(offsets)
    }

    pub(super) fn record(&mut self, groups: &[String], outcomes: &[SyncOutcome]) {
        let problems = groups.iter().enumerate().filter_map(|(index, group)| {
            let cause = match outcomes.get(index) {
                Some(SyncOutcome::Stored) => return None,
                Some(SyncOutcome::InUse | SyncOutcome::Behind) => {
                    let message = format!(
                        "Group {group} is in use in this cluster, so its offsets are not copied. \
                         To copy them, stop its consumers here and delete the group."
                    );
                    return Some(problem(Reason::GroupInUse, group, message));
                }
                Some(SyncOutcome::Failed(cause)) => cause.trim_end_matches('.'),
                None => "no response",
            };
            let message = format!(
                "Cannot store the offsets of group {group}: {cause}. If this persists, check the \
                 group in this cluster, or exclude it from the link."
            );
            Some(problem(Reason::GroupSyncFailed, group, message))
        });
        self.problems = problems.collect();
        if !self.has_failed() {
            self.synced_at_ms = self.read_at_ms.or(self.synced_at_ms);
        }
        let behind = groups.iter().zip(outcomes).filter(|(_, it)| **it == SyncOutcome::Behind);
        let blockers = behind.map(|(group, _)| {
            let message = format!(
                "Group {group} is in use in this cluster, and has not reached its offsets on the \
                 source. Let it catch up, stop and delete it here, or exclude it from the link."
            );
            problem(Reason::GroupInUse, group, message)
        });
        self.blockers = blockers.collect();
    }

    pub(super) fn has_failed(&self) -> bool {
        self.problems.iter().any(|it| it.reason == Reason::GroupSyncFailed)
    }

    /// The topics that are being copied, or may be soon.
    fn awaited<'a>(
        &mut self,
        round: &Round<'_>,
        copies: &Copies<'a>,
        progress: &ProgressByTopic,
        source: &'a Observation,
        problems: &[Problem],
    ) -> BTreeSet<&'a str> {
        let subjects = |matches: fn(Reason) -> bool| {
            let matching = problems.iter().filter(|it| matches(it.reason));
            matching.map(|it| it.subject.as_str()).collect::<BTreeSet<&str>>()
        };
        let conflicts = subjects(|reason| reason == Reason::TopicConflict);
        // Copying continues while these await an approval.
        let failing = subjects(|reason| {
            !matches!(reason, Reason::ConfigApprovalRequired | Reason::CompactionMissed)
        });
        // A promotion may start before the mark is cleared, and needs the topic's offsets.
        let is_late = |copy: &TopicCopy<'_>| {
            round.link.synced_at_ms.is_some()
                && round.link.is_first_copy(copy.linked)
                && progress.get(&copy.linked.topic_id).is_none_or(|it| it.caught_up_ms.is_none())
        };
        let before = std::mem::take(&mut self.stalled_ms);
        let observed = source.topics.keys().map(String::as_str);
        let mut names: BTreeSet<&str> = observed.chain(copies.keys().copied()).collect();
        names.retain(|&name| {
            match copies.get(name) {
                None if conflicts.contains(name) => return false,
                Some(copy) if !copy.linked.is_read_only() || stop_cause(round, copy).is_some() => {
                    return false;
                }
                Some(copy) if is_late(copy) => {}
                Some(copy) if copy.is_verified(source) && !failing.contains(name) => return true,
                _ => {}
            }
            let since_ms = before.get(name).copied().unwrap_or(round.now_ms);
            self.stalled_ms.insert(name.to_owned(), since_ms);
            round.now_ms - since_ms < STALLED_MS
        });
        names
    }
}
