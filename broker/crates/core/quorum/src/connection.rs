//! Requests in flight: one per peer, with a back-off after a failure.
//!
//! A request ID is never reused. A request is discarded when it times out or the role changes, so a
//! late response matches nothing and is dropped.

use std::collections::BTreeMap;

use crate::{LogPosition, NodeId, Timeouts};

/// The fetch size is halved at most this many times.
const HALVINGS_MAX: u32 = 6;

/// Identifies an outbound request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestId(pub u64);

/// The destination of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Peer {
    /// A node whose id is known.
    Node(NodeId),
    /// The n-th of `controller.quorum.bootstrap.servers`.
    Bootstrap(usize),
}

#[derive(Clone, Copy, Debug)]
struct InFlight {
    id: RequestId,
    sent_at_ms: u64,
    /// For a Fetch or FetchSnapshot: the end of the log when it was sent.
    fetch_from: Option<LogPosition>,
    /// More than half of the time for the response has passed.
    is_slow: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Connection {
    in_flight: Option<InFlight>,
    ready_at_ms: u64,
    /// Consecutive failed requests.
    failures: u32,
}

/// The state of the requests to all peers.
#[derive(Debug, Default)]
pub(crate) struct Connections {
    peers: BTreeMap<Peer, Connection>,
    next_id: u64,
    /// How often the configured fetch size is halved. On a narrow link, a response of the full size
    /// would time out on every attempt.
    halvings: u32,
}

impl Connections {
    /// Whether a request may be sent now.
    pub(crate) fn is_ready(&self, peer: Peer, now_ms: u64) -> bool {
        self.peers.get(&peer).is_none_or(|connection| {
            connection.in_flight.is_none() && connection.ready_at_ms <= now_ms
        })
    }

    /// Whether the peer is in backoff after a failure.
    pub(crate) fn is_backing_off(&self, peer: Peer, now_ms: u64) -> bool {
        self.peers.get(&peer).is_some_and(|connection| connection.ready_at_ms > now_ms)
    }

    /// The number of consecutive requests to the peer that failed.
    pub(crate) fn failures(&self, peer: Peer) -> u32 {
        self.peers.get(&peer).map_or(0, |connection| connection.failures)
    }

    /// Whether any matching peer has a request in flight.
    pub(crate) fn any_in_flight(&self, matches: impl Fn(Peer) -> bool) -> bool {
        self.peers.iter().any(|(peer, connection)| connection.in_flight.is_some() && matches(*peer))
    }

    /// Whether a Fetch or FetchSnapshot is in flight to any peer.
    pub(crate) fn is_fetching(&self) -> bool {
        self.in_flight().any(|request| request.fetch_from.is_some())
    }

    /// The end of the log when this request was sent, if it is a Fetch or FetchSnapshot in flight.
    pub(crate) fn fetch_from(&self, id: RequestId) -> Option<LogPosition> {
        self.in_flight().find(|request| request.id == id)?.fetch_from
    }

    /// The number of bytes to request in the next Fetch or FetchSnapshot.
    pub(crate) fn fetch_bytes(&self, configured: u32) -> i32 {
        i32::try_from((configured >> self.halvings).max(1)).unwrap_or(i32::MAX)
    }

    pub(crate) fn record_request(
        &mut self,
        peer: Peer,
        now_ms: u64,
        fetch_from: Option<LogPosition>,
    ) -> RequestId {
        self.next_id += 1;
        let id = RequestId(self.next_id);
        let request = InFlight { id, sent_at_ms: now_ms, fetch_from, is_slow: false };
        self.peers.entry(peer).or_default().in_flight = Some(request);
        id
    }

    /// Completes an in-flight request and returns its peer.
    pub(crate) fn finish(&mut self, id: RequestId) -> Option<Peer> {
        self.take(id).map(|(peer, _)| peer)
    }

    /// Like [`Connections::finish`], for a request that got a response.
    pub(crate) fn record_response(&mut self, id: RequestId) -> Option<Peer> {
        let (peer, request) = self.take(id)?;
        self.peers.entry(peer).or_default().failures = 0;
        if request.fetch_from.is_some() && !request.is_slow {
            self.halvings = self.halvings.saturating_sub(1);
        }
        Some(peer)
    }

    pub(crate) fn back_off(&mut self, peer: Peer, now_ms: u64, timeouts: &Timeouts) {
        self.peers.entry(peer).or_default().back_off(now_ms, timeouts);
    }

    /// Abandons requests that have timed out.
    pub(crate) fn expire(&mut self, now_ms: u64, timeouts: &Timeouts) {
        let slow_ms = timeouts.request_ms.min(timeouts.fetch_ms) / 2;
        for connection in self.peers.values_mut() {
            let Some(request) = &mut connection.in_flight else { continue };
            request.is_slow = request.sent_at_ms + slow_ms <= now_ms;
            if request.sent_at_ms + timeouts.request_ms <= now_ms {
                self.halvings = request.halvings_if_abandoned(self.halvings);
                connection.in_flight = None;
                connection.back_off(now_ms, timeouts);
            }
        }
    }

    /// Drops all in-flight requests, whose responses belong to a previous epoch or role.
    pub(crate) fn reset(&mut self) {
        for connection in self.peers.values_mut() {
            if let Some(request) = std::mem::take(connection).in_flight {
                self.halvings = request.halvings_if_abandoned(self.halvings);
            }
        }
    }

    /// The next request timeout or backoff expiry.
    pub(crate) fn deadline(&self, now_ms: u64, timeouts: &Timeouts) -> Option<u64> {
        self.peers
            .values()
            .filter_map(|connection| match connection.in_flight {
                Some(request) => Some(request.sent_at_ms + timeouts.request_ms),
                None => (connection.ready_at_ms > now_ms).then_some(connection.ready_at_ms),
            })
            .min()
    }

    fn in_flight(&self) -> impl Iterator<Item = InFlight> + '_ {
        self.peers.values().filter_map(|connection| connection.in_flight)
    }

    fn take(&mut self, id: RequestId) -> Option<(Peer, InFlight)> {
        self.peers.iter_mut().find_map(|(peer, connection)| {
            Some((*peer, connection.in_flight.take_if(|request| request.id == id)?))
        })
    }
}

impl Connection {
    fn back_off(&mut self, now_ms: u64, timeouts: &Timeouts) {
        self.ready_at_ms = now_ms + timeouts.retry_backoff_ms;
        self.failures = self.failures.saturating_add(1);
    }
}

impl InFlight {
    fn halvings_if_abandoned(&self, halvings: u32) -> u32 {
        let may_be_too_large = self.fetch_from.is_some() && self.is_slow;
        if may_be_too_large { (halvings + 2).min(HALVINGS_MAX) } else { halvings }
    }
}
