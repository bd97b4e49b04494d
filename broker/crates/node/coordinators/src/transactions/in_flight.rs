//! Tracks in-flight markers and running shard scans.
//!
//! A producer that keeps its epoch (EndTxn before version 5) has identical markers for all its
//! transactions. So a marker is claimed under the shard's lock when it is found, and released only
//! after its response is recorded or can no longer arrive. Its transaction cannot complete in
//! between, so the response cannot be attributed to a later transaction.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_runtime::Unpoisoned;
use barnabas_transactions::{Marker, TopicPartition};

/// The source shard and destination of a batch of markers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Route {
    pub(super) shard: i32,
    pub(super) destination: Destination,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Destination {
    Leader(i32),
    /// The partition has no leader at the moment.
    Offline,
    /// No marker is needed: the partition was deleted, or the transaction has no partitions.
    Nowhere,
}

#[derive(Debug, Default)]
pub(super) struct InFlight {
    /// Claimed markers by producer id and partition, regardless of leader.
    markers: Mutex<BTreeSet<(i64, TopicPartition)>>,
    /// Replaces `markers` under [`Bug::CreditLateMarkers`].
    routes: Mutex<BTreeSet<Route>>,
    /// For each shard being scanned, whether it has changed since the scan started.
    scans: Mutex<BTreeMap<i32, bool>>,
}

impl InFlight {
    /// Starts a scan. If a scan is already running, requests a rescan and returns false.
    pub(super) fn begin_scan(&self, shard: i32) -> bool {
        let mut scans = self.scans.lock().unpoisoned();
        !*scans.entry(shard).and_modify(|is_due| *is_due = true).or_insert(false)
    }

    /// Finishes a scan and returns whether a rescan is needed.
    pub(super) fn end_scan(&self, shard: i32) -> bool {
        self.scans.lock().unpoisoned().remove(&shard).unwrap_or(false)
    }

    /// Claims and returns the markers that are not in flight. The caller holds the shard's lock.
    pub(super) fn claim(&self, route: Route, mut markers: Vec<Marker>) -> Vec<Marker> {
        if is_seeded(Bug::CreditLateMarkers) {
            let is_free = self.routes.lock().unpoisoned().insert(route);
            return if is_free { markers } else { Vec::new() };
        }
        let mut claimed = self.markers.lock().unpoisoned();
        markers.retain_mut(|Marker { producer_id, partitions, .. }| {
            let needs_none = partitions.is_empty();
            partitions.retain(|partition| claimed.insert((*producer_id, partition.clone())));
            needs_none || !partitions.is_empty()
        });
        markers
    }

    /// Releases claimed markers, each exactly once.
    pub(super) fn release(&self, markers: &[Marker]) {
        let mut claimed = self.markers.lock().unpoisoned();
        for marker in markers {
            for partition in &marker.partitions {
                claimed.remove(&(marker.producer_id, partition.clone()));
            }
        }
    }

    /// Releases the last markers of a claim.
    pub(super) fn finish(&self, route: Route, rest: &[Marker]) {
        self.release(rest);
        if is_seeded(Bug::CreditLateMarkers) {
            self.routes.lock().unpoisoned().remove(&route);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marker(producer_id: i64, partitions: &[i32]) -> Marker {
        let partition = |number: &i32| TopicPartition { topic: "t".into(), partition: *number };
        Marker {
            transactional_id: producer_id.to_string(),
            producer_id,
            producer_epoch: 0,
            is_committed: true,
            decided_ms: 0,
            transaction_version: 1,
            partitions: partitions.iter().map(partition).collect(),
        }
    }

    fn route_to(leader: i32) -> Route {
        Route { shard: 1, destination: Destination::Leader(leader) }
    }

    #[test]
    fn change_during_scan_triggers_rescan() {
        let in_flight = InFlight::default();
        assert!(in_flight.begin_scan(1) && !in_flight.begin_scan(1) && in_flight.begin_scan(2));
        assert!(in_flight.end_scan(1));
        assert!(in_flight.begin_scan(1));
        assert!(!in_flight.end_scan(1));
    }

    #[test]
    fn does_not_resend_in_flight_marker_to_new_leader() {
        let in_flight = InFlight::default();
        let first = in_flight.claim(route_to(2), vec![marker(7, &[0])]);
        assert_eq!(first, [marker(7, &[0])]);
        assert_eq!(in_flight.claim(route_to(3), vec![marker(7, &[0, 1])]), [marker(7, &[1])]);
        in_flight.finish(route_to(2), &first);
        assert_eq!(in_flight.claim(route_to(3), vec![marker(7, &[0, 1])]), [marker(7, &[0])]);
    }

    #[test]
    fn claims_are_per_producer() {
        let in_flight = InFlight::default();
        in_flight.claim(route_to(2), vec![marker(7, &[0])]);
        let all = vec![marker(7, &[0]), marker(8, &[0]), marker(9, &[])];
        assert_eq!(in_flight.claim(route_to(2), all), [marker(8, &[0]), marker(9, &[])]);
    }
}
