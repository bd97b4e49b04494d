//! One session: its partitions in the order in which they are read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{LinePlace, SessionRequest, SessionWatch};
use crate::partition::UNKNOWN_OFFSET;

/// A partition may become idle after so many answers without it. That costs about as much as these
/// reads did, so a partition with rare records costs at most twice as much as it has to.
const QUIET_ANSWERS: u8 = 3;

/// A partition as a Fetch request names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchPartition {
    /// `fetch_offset`.
    pub fetch_offset: i64,
    /// `partition_max_bytes`.
    pub max_bytes: i32,
    /// `current_leader_epoch`, -1 when not given.
    pub current_leader_epoch: i32,
    /// `last_fetched_epoch`, -1 when not given.
    pub last_fetched_epoch: i32,
    /// `log_start_offset` of a follower, else -1.
    pub log_start_offset: i64,
    /// `high_watermark` of a follower that wants to hear at once when it moves, else `i64::MAX`.
    pub high_watermark: i64,
    /// `cleaned_offset` of a follower, else -1.
    pub cleaned_offset: i64,
}

/// What was found out for a partition, as far as sessions care.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Answered {
    /// The high watermark for the response.
    pub high_watermark: i64,
    /// The log start offset for the response.
    pub log_start_offset: i64,
    /// The removal bound for the response; -1 for consumers.
    pub removal_bound: i64,
    /// Whether there are records.
    pub has_records: bool,
    /// Whether there is an error.
    pub has_error: bool,
    /// Whether there is a diverging epoch or a preferred read replica to return.
    pub redirects: bool,
}

#[derive(Debug)]
pub(super) struct Session<K, W> {
    pub(super) epoch: i32,
    pub(super) follower: bool,
    pub(super) uses_topic_ids: bool,
    pub(super) created_ms: i64,
    pub(super) last_used_ms: i64,
    pub(super) watch: Arc<W>,
    /// How often access rights had changed when all partitions were last read.
    pub(super) rights: u64,
    /// Partitions by place in line; one that had records goes to the end (fairness of KIP-227).
    line: BTreeMap<LinePlace, Cached<K>>,
    places: BTreeMap<K, LinePlace>,
    /// The partitions that are read: all but the idle ones.
    active: BTreeSet<LinePlace>,
    next_place: u64,
}

#[derive(Debug)]
struct Cached<K> {
    key: K,
    request: FetchPartition,
    sent_high_watermark: i64,
    sent_log_start_offset: i64,
    sent_removal_bound: i64,
    /// Answers in a row that did not include it.
    quiet_answers: u8,
    /// Whether it was idle, so that it may know the watch. A report of a change does not prove
    /// the opposite: it may be from an earlier time of being idle.
    was_idle: bool,
}

/// What an answer does with a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Noted {
    Included,
    LeftOut,
    /// Left out so often that it may become idle.
    Quiet(LinePlace),
}

impl<K: Clone + Ord, W: SessionWatch> Session<K, W> {
    pub(super) fn new(follower: bool, uses_topic_ids: bool, rights: u64, now_ms: i64) -> Self {
        Self {
            epoch: 1,
            follower,
            uses_topic_ids,
            created_ms: now_ms,
            last_used_ms: now_ms,
            watch: Arc::default(),
            rights,
            line: BTreeMap::new(),
            places: BTreeMap::new(),
            active: BTreeSet::new(),
            next_place: 0,
        }
    }

    pub(super) fn add(&mut self, key: &K, request: FetchPartition, answered: &Answered) {
        self.put(key.clone(), request);
        self.note_answer(key, answered);
    }

    pub(super) fn update(&mut self, request: &SessionRequest<K>) {
        for (key, partition) in &request.partitions {
            self.put(key.clone(), *partition);
        }
        let mut forgets_idle = false;
        for key in &request.forgotten {
            if let Some(place) = self.places.remove(key) {
                self.active.remove(&place);
                forgets_idle |= self.line.remove(&place).is_some_and(|cached| cached.was_idle);
            }
        }
        if forgets_idle && self.follower {
            // Further fetches must not count for that partition, which still knows the watch.
            self.watch = Arc::default();
            self.activate_all();
        }
    }

    /// The partitions that are read, in order.
    pub(super) fn plan(&self) -> Vec<(K, FetchPartition)> {
        let active = self.active.iter().filter_map(|place| self.line.get(place));
        active.map(|cached| (cached.key.clone(), cached.request)).collect()
    }

    /// Makes the idle partitions active that have changed, and returns them.
    pub(super) fn activate_changed(&mut self) -> Vec<(K, FetchPartition)> {
        let mut activated = Vec::new();
        for place in self.watch.take_changed() {
            // The partition may have left its place since, or be active for another reason.
            let Some(cached) = self.line.get(&place) else { continue };
            if self.active.insert(place) {
                activated.push((cached.key.clone(), cached.request));
            }
        }
        activated
    }

    pub(super) fn activate_all(&mut self) {
        self.active = self.line.keys().copied().collect();
    }

    pub(super) fn set_idle(&mut self, place: LinePlace) {
        if let Some(cached) = self.line.get_mut(&place) {
            cached.was_idle = true;
            self.active.remove(&place);
        }
    }

    pub(super) fn note_answer(&mut self, key: &K, answered: &Answered) -> Noted {
        let Some(place) = self.places.get(key).copied() else { return Noted::LeftOut };
        let Some(cached) = self.line.get_mut(&place) else { return Noted::LeftOut };
        let news = cached.sent_high_watermark != answered.high_watermark
            || cached.sent_log_start_offset != answered.log_start_offset
            || cached.sent_removal_bound != answered.removal_bound;
        cached.sent_removal_bound = answered.removal_bound;
        cached.sent_log_start_offset = answered.log_start_offset;
        // After an error the next good answer has to be sent even if nothing else is new.
        cached.sent_high_watermark = if answered.has_error { -1 } else { answered.high_watermark };
        if !(news || answered.has_records || answered.has_error || answered.redirects) {
            cached.quiet_answers = cached.quiet_answers.saturating_add(1);
            let is_quiet = cached.quiet_answers >= QUIET_ANSWERS;
            return if is_quiet { Noted::Quiet(place) } else { Noted::LeftOut };
        }
        cached.quiet_answers = 0;
        if answered.has_records {
            self.move_to_end(place);
        }
        Noted::Included
    }

    pub(super) fn len(&self) -> usize {
        self.line.len()
    }

    pub(super) fn idle_len(&self) -> usize {
        self.line.len() - self.active.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.line.is_empty()
    }

    fn put(&mut self, key: K, request: FetchPartition) {
        if let Some(place) = self.places.get(&key)
            && let Some(cached) = self.line.get_mut(place)
        {
            if cached.request.current_leader_epoch != request.current_leader_epoch {
                // A follower forgets the bound with each leader epoch.
                cached.sent_removal_bound = UNKNOWN_OFFSET;
            }
            cached.request = request;
            self.active.insert(*place);
            return;
        }
        let place = self.last_place();
        self.places.insert(key.clone(), place);
        let (sent_high_watermark, sent_log_start_offset) = (-1, -1);
        let cached = Cached {
            key,
            request,
            sent_high_watermark,
            sent_log_start_offset,
            sent_removal_bound: UNKNOWN_OFFSET,
            quiet_answers: 0,
            was_idle: false,
        };
        self.line.insert(place, cached);
    }

    fn move_to_end(&mut self, place: LinePlace) {
        let Some(cached) = self.line.remove(&place) else { return };
        self.active.remove(&place);
        let last = self.last_place();
        if let Some(known) = self.places.get_mut(&cached.key) {
            *known = last;
        }
        self.line.insert(last, cached);
    }

    /// A new place at the end of the line, for an active partition.
    fn last_place(&mut self) -> LinePlace {
        let place = LinePlace(self.next_place);
        self.next_place += 1;
        self.active.insert(place);
        place
    }
}
