//! One connection's part in the [response memory](crate::ResponseMemory).

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use barnabas_runtime::network::{SendBuffer, Stream};
use tokio::time::Instant;

use crate::response_ledger::Holder;
use crate::response_memory::{PoolEntry, ResponsePool, ResponsePools};
use crate::{ResponseMemory, Session};

/// Bytes written after which the send buffer is checked, which costs a system call.
const UNCHECKED_MAX: u64 = 32 << 10;
/// A client that makes progress after its connection was blocked for this long is reading. Earlier
/// progress may only fill its receive buffer.
const READING_AFTER: Duration = Duration::from_secs(1);
/// Response bytes expected for each byte of a query, as for a topic's configs with their
/// documentation.
const QUERY_GROWTH: usize = 256;

/// What a connection's last write has left.
pub(super) struct Unsent {
    /// Whether all queued responses went into the socket.
    pub(super) is_written: bool,
    /// Whether the write waits for the disk, and not for the client.
    pub(super) waits_for_disk: bool,
    /// Total bytes sent on the connection.
    pub(super) sent: u64,
}

/// Charges the responses that a client has not read, and holds back its new ones.
pub(super) struct Backlog {
    pools: Option<ResponsePools>,
    /// [`Unsent::sent`] when the send buffer was last known to be drained.
    drained: u64,
    /// The capacity of the send buffer, once it was needed.
    buffer_bytes: Option<usize>,
    blocked: Option<Box<Blocked>>,
    is_slow_reader: bool,
    /// Whether the unread responses include that of a large query.
    has_query: bool,
    /// Whether the response to the last large query did not block. A tool that sends thousands of
    /// queries would otherwise queue behind the stalled clients for each one.
    may_overtake: bool,
    /// Places in the queues of the two pools.
    waiting_query: Option<PoolEntry>,
    waiting_records: Option<PoolEntry>,
    /// Turns that end once their response is charged. A query's comes with the number of responses
    /// that are due up to and including its own.
    query_turn: Option<(PoolEntry, usize)>,
    records_turn: Option<PoolEntry>,
}

struct Blocked {
    /// `None` for a node.
    entry: Option<PoolEntry>,
    since: Instant,
    progressed_at: Instant,
    /// Bytes sent, and those of them that the stream still buffered, at `progressed_at`.
    position: (u64, usize),
}

impl Backlog {
    pub(super) fn new(memory: &ResponseMemory) -> Self {
        Self {
            pools: memory.pools.clone(),
            drained: 0,
            buffer_bytes: None,
            blocked: None,
            is_slow_reader: false,
            has_query: false,
            may_overtake: false,
            waiting_query: None,
            waiting_records: None,
            query_turn: None,
            records_turn: None,
        }
    }

    /// Whether a response is held back.
    pub(super) fn is_waiting(&self) -> bool {
        self.waiting_query.is_some() || self.waiting_records.is_some()
    }

    /// Whether a large query may start behind `earlier` requests. If not, wakes the task later.
    pub(super) fn admits_query(
        &mut self,
        cx: &Context<'_>,
        session: &dyn Session,
        frame_bytes: usize,
        earlier: usize,
    ) -> bool {
        let Some(ResponsePools { queries, .. }) = &self.pools else { return true };
        self.query_turn = None;
        let bytes = frame_bytes.saturating_mul(QUERY_GROWTH);
        let turn =
            poll_turn(cx, queries, &mut self.waiting_query, session, bytes, self.may_overtake);
        turn.map(|turn| self.query_turn = turn.map(|it| (it, earlier + 1))).is_ready()
    }

    /// Leaves the queue while the query could not start anyway.
    pub(super) fn cancel_query(&mut self) {
        self.waiting_query = None;
    }

    /// Whether file ranges may be written, which take no memory before. If not, wakes the task
    /// later.
    pub(super) fn admits_records(&mut self, cx: &Context<'_>, session: &dyn Session) -> bool {
        let Some(ResponsePools { records, .. }) = &self.pools else { return true };
        if self.waiting_records.is_none() && records.short_share().is_none() {
            return true;
        }
        self.records_turn = None;
        let turn = poll_turn(cx, records, &mut self.waiting_records, session, 0, false);
        turn.map(|turn| self.records_turn = turn).is_ready()
    }

    /// Reports that the oldest request has left the connection's queue.
    pub(super) fn responded(&mut self) {
        if let Some((_, due)) = &mut self.query_turn {
            *due = due.saturating_sub(1);
        }
    }

    /// Whether the client has yet to read responses. If so, wakes the task when that may change.
    pub(super) fn is_blocked(
        &mut self,
        cx: &mut Context<'_>,
        stream: &dyn Stream,
        unsent: &Unsent,
    ) -> bool {
        if self.pools.is_none() || !unsent.is_written {
            return self.pools.is_some();
        }
        if unsent.sent - self.drained < UNCHECKED_MAX {
            return false;
        }
        // The next read or write reports an error.
        let is_blocked = stream.send_buffer().is_some_and(|it| it.poll_drained(cx).is_pending());
        if !is_blocked {
            self.drained = unsent.sent;
        }
        is_blocked
    }

    /// Charges a blocked connection for `heap_bytes` and its buffers. Returns whether to close it.
    pub(super) fn charge(
        &mut self,
        cx: &Context<'_>,
        session: &dyn Session,
        stream: &mut dyn Stream,
        unsent: &Unsent,
        heap_bytes: usize,
    ) -> bool {
        let Some(pools) = &self.pools else { return false };
        // These end after the charge, or others could start in between.
        let turns = (self.query_turn.take_if(|(_, due)| *due == 0), self.records_turn.take());
        self.has_query |= turns.0.is_some();
        self.may_overtake &= !self.has_query;
        let pool = if self.has_query { &pools.queries } else { &pools.records };
        let (now, buffered) = (Instant::now(), stream.buffered_bytes());
        let position = (unsent.sent, buffered);
        let blocked = self.blocked.get_or_insert_with(|| {
            Box::new(Blocked { entry: None, since: now, progressed_at: now, position })
        });
        if blocked.entry.as_ref().is_none_or(|it| !Arc::ptr_eq(&it.pool, pool)) {
            blocked.entry = (!session.is_node()).then(|| pool.enter(session.tenant()));
        }
        let Some(entry) = &blocked.entry else { return false };
        if unsent.waits_for_disk {
            (blocked.since, blocked.progressed_at) = (now, now);
        } else if blocked.position != position {
            self.is_slow_reader |= now - blocked.since >= READING_AFTER;
            blocked.progressed_at = now;
        }
        blocked.position = position;
        let capacity = || stream.send_buffer().map_or(0, SendBuffer::capacity);
        let buffer_bytes = *self.buffer_bytes.get_or_insert_with(capacity);
        let written = usize::try_from(unsent.sent - self.drained).unwrap_or(usize::MAX);
        entry.hold(Holder {
            tenant: entry.tenant.clone(),
            bytes: heap_bytes + buffered + written.min(buffer_bytes),
            blocked_at: blocked.since,
            progressed_at: blocked.progressed_at,
            is_slow_reader: self.is_slow_reader,
            waker: cx.waker().clone(),
        })
    }

    /// Releases what a connection that is not blocked has held.
    pub(super) fn release(&mut self) {
        self.may_overtake |= self.query_turn.take_if(|(_, due)| *due == 0).is_some();
        (self.blocked, self.records_turn, self.has_query) = (None, None, false);
    }
}

/// Waits in `place` for a turn, which is `None` for a node.
fn poll_turn(
    cx: &Context<'_>,
    pool: &Arc<ResponsePool>,
    place: &mut Option<PoolEntry>,
    session: &dyn Session,
    bytes: usize,
    may_overtake: bool,
) -> Poll<Option<PoolEntry>> {
    if place.is_none() && session.is_node() {
        return Poll::Ready(None);
    }
    let entry = place.get_or_insert_with(|| pool.enter(session.tenant()));
    entry.poll_turn(cx, bytes, may_overtake).map(|()| place.take())
}
