//! Idle partitions of a consumer without a fetch session, such as librdkafka.
//!
//! Such a consumer lists all its partitions in every request, and gets all in every response. Its
//! connection watches those that were read to their end, and repeats their last result until the
//! partition or the requested position changes.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use barnabas_partitions::{ReadResult, Replica, Watch};
use barnabas_replication::{FetchPartition, SESSION_PARTITIONS_MAX, SessionPosition, SessionWatch};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::{SessionKey, SessionPlan, TopicRef, UNTRACKED};

/// Smaller requests gain too little to be worth a permit.
const PARTITIONS_MIN: usize = 8;
/// A session is rebuilt when it has this many times the partitions of a request.
const SHRINK_FACTOR: usize = 4;

/// The partitions that one connection has read to their end.
#[derive(Debug)]
pub(crate) struct ImplicitSession {
    _permit: OwnedSemaphorePermit,
    /// The Fetch version. It decides whether followers serve, and how topics are named: a replica
    /// reports to only one slot, so it must not have one by name and one by id.
    version: i16,
    watch: Arc<Watch>,
    /// Indexed by the positions that `watch` reports.
    slots: Vec<Slot>,
    positions: BTreeMap<SessionKey, usize>,
    /// The partitions of the current request, in order.
    listed: Vec<Source>,
}

#[derive(Debug)]
struct Slot {
    key: SessionKey,
    requested: FetchPartition,
    idle: Option<IdlePartition>,
    /// The slot that last followed this one. Saves a search, even if the client rotates its list.
    next: usize,
    /// The index in `listed`, if the entry there refers back to this slot.
    listed_at: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Source {
    Plan(usize),
    Slot(usize),
}

/// The last result of an idle partition.
#[derive(Debug)]
pub(crate) struct IdlePartition {
    pub(crate) replica: Weak<Replica>,
    /// The high watermark and the last stable offset.
    pub(crate) end_offset: i64,
    pub(crate) log_start_offset: i64,
}

/// A partition of a response.
pub(crate) enum Listed<'a> {
    /// Read, with this index in the plan.
    Active(usize),
    Idle(&'a SessionKey, &'a IdlePartition),
}

impl ImplicitSession {
    /// The connection's session for a request of `partitions`, unless it has or needs no permit.
    pub(crate) fn open<'a>(
        current: &'a mut Option<Box<Self>>,
        permits: &Arc<Semaphore>,
        partitions: usize,
        version: i16,
    ) -> Option<&'a mut Self> {
        if !(PARTITIONS_MIN..=SESSION_PARTITIONS_MAX).contains(&partitions) {
            return None;
        }
        let slots_max = partitions * SHRINK_FACTOR;
        current.take_if(|it| it.version != version || it.slots.len() > slots_max);
        if current.is_none() {
            *current = Some(Box::new(Self {
                _permit: Arc::clone(permits).try_acquire_owned().ok()?,
                version,
                watch: Arc::default(),
                slots: Vec::new(),
                positions: BTreeMap::new(),
                listed: Vec::new(),
            }));
        }
        current.as_deref_mut()
    }

    /// Starts a request: removes the idle partitions of authorized topics from its plan.
    pub(crate) fn skip_idle(
        &mut self,
        plan: &mut SessionPlan,
        is_authorized: impl Fn(&TopicRef) -> bool,
    ) {
        self.listed.clear();
        self.extend(plan);
        let (requested, mut previous) = (std::mem::take(&mut plan.partitions), 0);
        for partitions in requested.chunk_by(|a, b| a.0.topic == b.0.topic) {
            let mut authorized = None;
            for (key, requested) in partitions {
                let found = self.find(key, previous);
                previous = found.unwrap_or(previous);
                // A repeated entry is read, because a change activates only one.
                let found = found.filter(|position| !self.is_skipped(*position));
                if let Some(position) = found {
                    let slot = &mut self.slots[position];
                    if slot.idle.is_some()
                        && slot.requested == *requested
                        && *authorized.get_or_insert_with(|| is_authorized(&key.topic))
                    {
                        slot.listed_at = self.listed.len();
                        self.listed.push(Source::Slot(position));
                        continue;
                    }
                }
                self.listed.push(Source::Plan(plan.partitions.len()));
                plan.partitions.push((key.clone(), *requested));
                plan.positions.push(found.map_or(UNTRACKED, |it| SessionPosition(it as u64)));
            }
        }
        plan.watch = Some(Arc::clone(&self.watch));
        plan.has_idle = plan.partitions.len() < self.listed.len();
    }

    /// Appends the request's idle partitions that have changed to `plan`.
    pub(crate) fn extend(&mut self, plan: &mut SessionPlan) {
        for position in self.watch.take_changed().into_iter().filter(|it| *it != UNTRACKED) {
            let is_skipped = self.is_skipped(position.0 as usize);
            let slot = &mut self.slots[position.0 as usize];
            slot.idle = None;
            if is_skipped {
                self.listed[slot.listed_at] = Source::Plan(plan.partitions.len());
                plan.partitions.push((slot.key.clone(), slot.requested));
                plan.positions.push(position);
            }
        }
        plan.has_idle = plan.partitions.len() < self.listed.len();
    }

    /// Records a partition's result. A new partition can be idle from its next request on.
    pub(crate) fn record(
        &mut self,
        (key, requested): &(SessionKey, FetchPartition),
        replica: &Arc<Replica>,
        read: &ReadResult,
        is_idle: bool,
    ) {
        // Any change that made records readable at an idle offset is reported to the watch.
        if read.range.is_some() {
            return;
        }
        let Some(position) = self.find_or_add(key, requested) else { return };
        if !self.is_skipped(position) {
            let slot = &mut self.slots[position];
            slot.requested = *requested;
            // A lower last stable offset can advance without a report to the watch.
            let is_idle = is_idle && read.last_stable_offset == read.high_watermark;
            slot.idle = is_idle.then(|| IdlePartition {
                replica: Arc::downgrade(replica),
                end_offset: read.high_watermark,
                log_start_offset: read.log_start_offset,
            });
        }
    }

    /// The partitions of the current request, in order.
    pub(crate) fn listed(&self) -> impl Iterator<Item = Listed<'_>> {
        self.listed.iter().filter_map(|source| match *source {
            Source::Plan(index) => Some(Listed::Active(index)),
            Source::Slot(position) => {
                let slot = &self.slots[position];
                Some(Listed::Idle(&slot.key, slot.idle.as_ref()?))
            }
        })
    }

    /// Whether the current request lists a slot without reading it.
    fn is_skipped(&self, position: usize) -> bool {
        self.listed.get(self.slots[position].listed_at) == Some(&Source::Slot(position))
    }

    fn find(&mut self, key: &SessionKey, previous: usize) -> Option<usize> {
        let guess = self.slots.get(previous)?.next;
        if self.slots.get(guess).is_some_and(|slot| slot.key == *key) {
            return Some(guess);
        }
        let position = *self.positions.get(key)?;
        self.slots[previous].next = position;
        Some(position)
    }

    fn find_or_add(&mut self, key: &SessionKey, requested: &FetchPartition) -> Option<usize> {
        let (found, position) = (self.positions.get(key).copied(), self.slots.len());
        if found.is_some() || position >= SESSION_PARTITIONS_MAX {
            return found;
        }
        self.positions.insert(key.clone(), position);
        self.slots.push(Slot {
            key: key.clone(),
            requested: *requested,
            idle: None,
            next: position + 1,
            listed_at: 0,
        });
        Some(position)
    }
}
