//! The client's side of an incremental fetch session (KIP-227).

use std::collections::BTreeMap;

use super::FetchPosition;

/// The session fields and partitions of a Fetch request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FetcherRequest<K> {
    /// `session_id`.
    pub session_id: i32,
    /// `session_epoch`: 0 closes `session_id` and requests a new session.
    pub session_epoch: i32,
    /// New and changed partitions; all of them in the first request of a session.
    pub partitions: Vec<(K, FetchPosition)>,
    /// Partitions that leave the session.
    pub forgotten: Vec<K>,
}

/// A request-level fetch failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SessionFailure {
    /// FETCH_SESSION_ID_NOT_FOUND.
    NotFound,
    /// Any other error code. The session state is unknown.
    Rejected,
    /// No response.
    Unreachable,
}

#[derive(Debug)]
pub(super) struct Session<K> {
    id: i32,
    /// 0 before the first response.
    epoch: i32,
    /// The last requested position of each partition in the session.
    requested: BTreeMap<K, FetchPosition>,
}

impl<K> Default for Session<K> {
    fn default() -> Self {
        Self { id: 0, epoch: 0, requested: BTreeMap::new() }
    }
}

impl<K: Copy + Ord> Session<K> {
    /// Whether the next request may be incremental.
    pub(super) fn is_open(&self) -> bool {
        self.epoch > 0
    }

    pub(super) fn requested(&self, key: &K) -> Option<FetchPosition> {
        self.requested.get(key).copied()
    }

    pub(super) fn full(
        &mut self,
        partitions: impl Iterator<Item = (K, FetchPosition)>,
    ) -> FetcherRequest<K> {
        self.requested = partitions.collect();
        FetcherRequest {
            session_id: self.id,
            session_epoch: 0,
            partitions: self.requested.iter().map(|(key, position)| (*key, *position)).collect(),
            forgotten: Vec::new(),
        }
    }

    /// `changed` holds the new positions, with `None` for partitions no longer fetched.
    pub(super) fn incremental(
        &mut self,
        changed: impl Iterator<Item = (K, Option<FetchPosition>)>,
    ) -> FetcherRequest<K> {
        let (mut partitions, mut forgotten) = (Vec::new(), Vec::new());
        for (key, now) in changed {
            match now {
                Some(position) if self.requested.insert(key, position) != Some(position) => {
                    partitions.push((key, position));
                }
                Some(_) => {}
                None => {
                    if self.requested.remove(&key).is_some() {
                        forgotten.push(key);
                    }
                }
            }
        }
        FetcherRequest { session_id: self.id, session_epoch: self.epoch, partitions, forgotten }
    }

    pub(super) fn on_response(&mut self, session_id: i32) {
        if session_id == 0 {
            // The leader has no free session slot, or closed the session.
            (self.id, self.epoch) = (0, 0);
        } else {
            self.id = session_id;
            self.epoch = if self.epoch == i32::MAX { 1 } else { self.epoch + 1 };
        }
    }

    /// Makes the next request close this session and open a new one.
    pub(super) fn abandon(&mut self) {
        self.epoch = 0;
    }

    /// Resets the state after the leader has dropped the session.
    pub(super) fn reset(&mut self) {
        (self.id, self.epoch) = (0, 0);
    }
}
