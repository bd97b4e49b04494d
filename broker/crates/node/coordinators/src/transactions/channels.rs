//! The connections that carry markers to leaders.
//!
//! Responses leave a connection in order, and a marker can wait for replicas for many seconds. So
//! each leader gets several connections, opened on demand, and a request takes an idle one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_runtime::Unpoisoned;

use crate::brokers::Brokers;

/// Connections to one leader.
const CONNECTIONS_MAX: usize = 8;

/// The sequence numbers of in-flight requests, by leader and connection.
type Pending = BTreeMap<(i32, usize), BTreeSet<i64>>;

#[derive(Debug)]
pub(super) struct Channels {
    connections: [Brokers; CONNECTIONS_MAX],
    pending: Mutex<Pending>,
}

/// Marks a connection as busy until dropped.
#[derive(Debug)]
pub(super) struct Channel<'a> {
    pub(super) brokers: &'a Brokers,
    pending: &'a Mutex<Pending>,
    key: (i32, usize),
    request: i64,
}

impl Channels {
    pub(super) fn new(brokers: impl Fn() -> Brokers) -> Self {
        Self { connections: std::array::from_fn(|_| brokers()), pending: Mutex::default() }
    }

    /// Chooses the connection for a request. Later requests have higher numbers.
    pub(super) fn take(&self, leader: i32, request: i64) -> Channel<'_> {
        let mut pending = self.pending.lock().unpoisoned();
        let index = if is_seeded(Bug::CreditLateMarkers) { 0 } else { choose(&pending, leader) };
        let key = (leader, index);
        pending.entry(key).or_default().insert(request);
        Channel { brokers: &self.connections[index], pending: &self.pending, key, request }
    }
}

impl Drop for Channel<'_> {
    fn drop(&mut self) {
        let mut pending = self.pending.lock().unpoisoned();
        let Some(requests) = pending.get_mut(&self.key) else { return };
        requests.remove(&self.request);
        if requests.is_empty() {
            pending.remove(&self.key);
        }
    }
}

/// The first idle connection, or else the one whose oldest request is the most recent.
fn choose(pending: &Pending, leader: i32) -> usize {
    let oldest = |index: &usize| pending.get(&(leader, *index)).and_then(BTreeSet::first);
    let idle = (0..CONNECTIONS_MAX).find(|index| oldest(index).is_none());
    idle.or_else(|| (0..CONNECTIONS_MAX).max_by_key(oldest)).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefers_idle_then_least_stalled_connection() {
        let mut pending = Pending::from([((2, 0), [1].into())]);
        assert_eq!((choose(&pending, 2), choose(&pending, 3)), (1, 0));
        pending.extend((1..CONNECTIONS_MAX).map(|index| ((2, index), [5, 20].into())));
        pending.insert((2, 3), [9].into());
        assert_eq!(choose(&pending, 2), 3);
    }
}
