//! Which partition runs its task next, and which partitions are stalled. No I/O.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use barnabas_metrics::RemoteLogSizes;
use barnabas_tiering::status::{
    BLOCKED_AFTER_MS, STALLED_AFTER_MS, STALLED_LISTED_MAX, StalledPartition, TieringStatus,
};
use barnabas_tiering::{PartitionId, RemoteSegment};

/// What a scan sees of a replica that has, or may have, a manifest.
#[derive(Clone, Debug, Default)]
pub(crate) struct Observation {
    pub(crate) topic: String,
    pub(crate) is_leader: bool,
    /// Whether a follower waits for a change of the manifest.
    pub(crate) awaits_manifest: bool,
    /// Whether a leader rejects clients until its task has run.
    pub(crate) is_urgent: bool,
    pub(crate) pending_bytes: u64,
    pub(crate) pending_segments: u64,
}

/// The result of one successful run of a partition's task.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StepOutcome {
    /// Whether a segment was committed, so that more may be due.
    pub(crate) has_uploaded: bool,
    pub(crate) blocker: Option<Blocker>,
    pub(crate) remote_bytes: u64,
    pub(crate) remote_segments: u64,
}

/// Why a task that has not failed cannot free the local disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Blocker {
    #[error(
        "the open transaction at offset {0} holds back uploads: end it, or abort it with \
         kafka-transactions.sh"
    )]
    Transaction(i64),
    #[error(
        "this follower finds no manifest of the current leader: check the leader's uploads, and \
         compare barnabas.bucket.url"
    )]
    Leader,
}

/// A round-robin queue of partitions, in which each is at most once. Urgent ones come first.
#[derive(Debug, Default)]
pub(crate) struct Schedule {
    partitions: BTreeMap<PartitionId, Entry>,
    urgent: VecDeque<PartitionId>,
    queue: VecDeque<PartitionId>,
    /// The partitions that are queued or running.
    active: BTreeSet<PartitionId>,
}

#[derive(Debug, Default)]
struct Entry {
    seen: Observation,
    outcome: StepOutcome,
    /// The monotonic time since which the partition has had work without completing a step.
    waiting_since_ms: Option<i64>,
    /// The monotonic time since which the outcome has had its blocker.
    blocked_since_ms: i64,
    error: Option<String>,
    /// The size and the number of the segments whose removal is not committed.
    expired: (u64, u64),
    /// Whether the next step applies retention inside the oldest segment.
    is_reclaiming: bool,
    /// The end offset of the segment to which a step has done so since the last scan.
    trimmed: Option<i64>,
}

impl Entry {
    /// The time without progress, if the partition is stalled.
    fn stalled_ms(&self, progress_ms: i64, now_ms: i64) -> Option<i64> {
        let since_ms = |ms: i64| if self.error.is_some() { ms } else { ms.max(progress_ms) };
        let waiting_ms = self.waiting_since_ms.map(|ms| now_ms - since_ms(ms));
        let blocked_ms = self.outcome.blocker.map(|_| now_ms - self.blocked_since_ms);
        waiting_ms
            .filter(|ms| *ms >= STALLED_AFTER_MS)
            .or(blocked_ms.filter(|ms| *ms >= BLOCKED_AFTER_MS))
    }
}

impl Schedule {
    /// Replaces the set of partitions, and queues those that may have work.
    pub(crate) fn observe(&mut self, observed: Vec<(PartitionId, Observation)>, now_ms: i64) {
        let mut previous = std::mem::take(&mut self.partitions);
        for (id, seen) in observed {
            let has_task = seen.is_leader || seen.awaits_manifest;
            let kept =
                previous.remove(&id).filter(|it| has_task && it.seen.is_leader == seen.is_leader);
            let mut entry = Entry { seen, trimmed: None, ..kept.unwrap_or_default() };
            let Observation { pending_segments, is_urgent, .. } = entry.seen;
            let is_waiting = pending_segments > 0 || is_urgent || entry.error.is_some();
            entry.waiting_since_ms = is_waiting.then(|| entry.waiting_since_ms.unwrap_or(now_ms));
            self.partitions.insert(id, entry);
            if has_task {
                self.enqueue(id);
            }
        }
        let is_urgent =
            |id: &PartitionId| self.partitions.get(id).is_some_and(|it| it.seen.is_urgent);
        let (urgent, others): (VecDeque<_>, _) = self.queue.drain(..).partition(is_urgent);
        self.urgent.extend(urgent);
        self.queue = others;
    }

    /// Takes the next partition. The caller must [`finish`](Self::finish) it.
    pub(crate) fn start_next(&mut self, only_urgent: bool) -> Option<PartitionId> {
        self.urgent.pop_front().or_else(|| self.queue.pop_front_if(|_| !only_urgent))
    }

    /// Queues a leader whose tenant runs out of storage, unless its task is failing.
    pub(crate) fn reclaim(&mut self, id: PartitionId) {
        let entry = self.partitions.get_mut(&id);
        if let Some(entry) = entry.filter(|it| it.seen.is_leader && it.error.is_none()) {
            entry.is_reclaiming = true;
            self.enqueue(id);
        }
    }

    /// Whether a running step should apply retention inside `oldest`. That downloads its index, so
    /// it happens once between two scans.
    pub(crate) fn take_trim(&mut self, id: PartitionId, oldest: &RemoteSegment) -> bool {
        let end = oldest.end_offset;
        self.partitions.get_mut(&id).is_some_and(|entry| {
            std::mem::take(&mut entry.is_reclaiming) && entry.trimmed.replace(end) != Some(end)
        })
    }

    /// Records the segments that a running step is about to remove.
    pub(crate) fn set_expired(&mut self, id: PartitionId, segments: &[RemoteSegment]) {
        if let Some(entry) = self.partitions.get_mut(&id) {
            entry.expired = (segments.iter().map(|it| it.log_bytes).sum(), segments.len() as u64);
        }
    }

    /// Records the result of a step. Returns whether the partition has started or stopped failing.
    pub(crate) fn finish(
        &mut self,
        id: PartitionId,
        result: Result<StepOutcome, String>,
        now_ms: i64,
    ) -> bool {
        self.active.remove(&id);
        let Some(entry) = self.partitions.get_mut(&id) else { return false };
        let has_changed = entry.error.is_some() != result.is_err();
        match result {
            Ok(outcome) => {
                if entry.outcome.blocker != outcome.blocker {
                    entry.blocked_since_ms = now_ms;
                }
                (entry.outcome, entry.error, entry.expired) = (outcome, None, (0, 0));
                entry.waiting_since_ms = outcome.has_uploaded.then_some(now_ms);
                if outcome.has_uploaded {
                    self.enqueue(id);
                } else {
                    (entry.seen.pending_bytes, entry.seen.pending_segments) = (0, 0);
                }
            }
            Err(error) => {
                entry.error = Some(error);
                entry.waiting_since_ms.get_or_insert(now_ms);
            }
        }
        has_changed
    }

    pub(crate) fn is_leader(&self, id: &PartitionId) -> bool {
        self.partitions.get(id).is_some_and(|entry| entry.seen.is_leader)
    }

    /// The topics and sizes of the partitions that this broker leads.
    pub(crate) fn sizes(&self) -> impl Iterator<Item = (&str, RemoteLogSizes)> {
        self.partitions.values().filter(|entry| entry.seen.is_leader).map(|entry| {
            let StepOutcome { remote_bytes, remote_segments, .. } = entry.outcome;
            let Observation { pending_bytes, pending_segments, .. } = entry.seen;
            let (expired_bytes, expired_segments) = entry.expired;
            let sizes = RemoteLogSizes {
                remote_bytes,
                remote_segments,
                pending_bytes,
                pending_segments,
                expired_bytes,
                expired_segments,
            };
            (entry.seen.topic.as_str(), sizes)
        })
    }

    /// The partitions' part of the status. `progress_ms` is when any upload last made progress: a
    /// partition that only waits for its turn is not stalled.
    pub(crate) fn status(&self, progress_ms: i64, now_ms: i64) -> TieringStatus {
        let stalled = self
            .partitions
            .iter()
            .filter_map(|(id, entry)| Some((entry.stalled_ms(progress_ms, now_ms)?, id, entry)));
        let mut stalled: Vec<_> = stalled.collect();
        stalled.sort_by_key(|(ms, ..)| Reverse(*ms));
        let listed =
            stalled.iter().take(STALLED_LISTED_MAX).map(|(ms, id, entry)| StalledPartition {
                topic: entry.seen.topic.clone(),
                partition: id.partition,
                stalled_ms: *ms,
                pending_bytes: entry.seen.pending_bytes,
                error: entry.error.clone().or(entry.outcome.blocker.map(|it| it.to_string())),
            });
        TieringStatus {
            remote_bytes: self.sizes().map(|(_, sizes)| sizes.remote_bytes).sum(),
            pending_bytes: self.sizes().map(|(_, sizes)| sizes.pending_bytes).sum(),
            stalled_partitions: stalled.len(),
            stalled: listed.collect(),
            ..TieringStatus::default()
        }
    }

    fn enqueue(&mut self, id: PartitionId) {
        if self.active.insert(id) {
            self.queue.push_back(id);
        }
    }
}
