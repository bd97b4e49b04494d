//! Which partition runs its task next, and which partitions are stalled. No I/O.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use barnabas_metrics::RemoteLogSizes;
use barnabas_tiering::PartitionId;
use barnabas_tiering::status::{
    STALLED_AFTER_MS, STALLED_LISTED_MAX, StalledPartition, TieringStatus,
};

/// What a scan sees of a replica that has, or may have, a manifest.
#[derive(Clone, Debug, Default)]
pub(crate) struct Observation {
    pub(crate) topic: String,
    pub(crate) is_leader: bool,
    /// Whether a follower waits for a change of the manifest.
    pub(crate) awaits_manifest: bool,
    pub(crate) pending_bytes: u64,
    pub(crate) pending_segments: u64,
}

/// The result of one successful run of a partition's task.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StepOutcome {
    /// Whether a segment was committed, so that more may be due.
    pub(crate) has_uploaded: bool,
    pub(crate) remote_bytes: u64,
    pub(crate) remote_segments: u64,
}

/// A round-robin queue of partitions, in which each is at most once.
#[derive(Debug, Default)]
pub(crate) struct Schedule {
    partitions: BTreeMap<PartitionId, Entry>,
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
    error: Option<String>,
}

impl Schedule {
    /// Replaces the set of partitions, and queues those that may have work.
    pub(crate) fn observe(&mut self, observed: Vec<(PartitionId, Observation)>, now_ms: i64) {
        let mut previous = std::mem::take(&mut self.partitions);
        for (id, seen) in observed {
            let has_task = seen.is_leader || seen.awaits_manifest;
            let kept =
                previous.remove(&id).filter(|it| has_task && it.seen.is_leader == seen.is_leader);
            let mut entry = Entry { seen, ..kept.unwrap_or_default() };
            let is_waiting = entry.seen.pending_segments > 0 || entry.error.is_some();
            entry.waiting_since_ms = is_waiting.then(|| entry.waiting_since_ms.unwrap_or(now_ms));
            self.partitions.insert(id, entry);
            if has_task {
                self.enqueue(id);
            }
        }
    }

    /// Takes the next partition. The caller must [`finish`](Self::finish) it.
    pub(crate) fn start_next(&mut self) -> Option<PartitionId> {
        self.queue.pop_front()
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
                (entry.outcome, entry.error) = (outcome, None);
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
            let sizes =
                RemoteLogSizes { remote_bytes, remote_segments, pending_bytes, pending_segments };
            (entry.seen.topic.as_str(), sizes)
        })
    }

    /// The partitions' part of the status. `progress_ms` is when any upload last made progress: a
    /// partition that only waits for its turn is not stalled.
    pub(crate) fn status(&self, progress_ms: i64, now_ms: i64) -> TieringStatus {
        let waiting = self.partitions.iter().filter_map(|(id, entry)| {
            let since_ms = entry.waiting_since_ms?;
            let since_ms = if entry.error.is_some() { since_ms } else { since_ms.max(progress_ms) };
            Some((now_ms - since_ms, id, entry))
        });
        let mut stalled: Vec<_> = waiting.filter(|(ms, ..)| *ms >= STALLED_AFTER_MS).collect();
        stalled.sort_by_key(|(ms, ..)| Reverse(*ms));
        let listed =
            stalled.iter().take(STALLED_LISTED_MAX).map(|(ms, id, entry)| StalledPartition {
                topic: entry.seen.topic.clone(),
                partition: id.partition,
                stalled_ms: *ms,
                pending_bytes: entry.seen.pending_bytes,
                error: entry.error.clone(),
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
