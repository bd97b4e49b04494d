//! Connection state machine. Requests run concurrently, and responses are sent in request order.

mod close_reason;
mod slot;

use std::collections::VecDeque;
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use barnabas_runtime::backpressure;
use barnabas_runtime::network::Stream;
use barnabas_wire::FrameBuffer;
use tokio::io::{AsyncReadExt, AsyncWrite};
use tokio::sync::watch;
use tokio::time::{Instant, Sleep, sleep, sleep_until, timeout};

use self::close_reason::CloseReason;
use self::slot::{RequestSlot, poll_request};
use crate::backlog::{Backlog, Unsent};
use crate::memory::{MemoryGrant, UNRESERVED_MAX};
use crate::outbox::Outbox;
use crate::pace::{ReadProgress, contended_timeout};
use crate::sockets::Socket;
use crate::tenant_shares::{TENANT_SLICE, TenantShare, TenantShares};
use crate::wake_filter::WakeFilter;
use crate::{
    BusyTime, Closer, CompletedRequest, ConnectionContext, Connections, Limits, Pending,
    RequestMemory, RequestOrder, Service, Session,
};

/// How long requests keep running after their connection has closed: twice the time for which a
/// broker retries a forwarded request.
const ORPHANS_MAX: Duration = Duration::from_secs(60);
/// How long a connection starts pipelined requests before it lets other tasks run.
const TIME_SLICE: Duration = Duration::from_millis(2);
/// The first interval of [`Connection::try_overtake`].
const RECHECK_MIN: Duration = Duration::from_millis(1);
/// A request of which this much arrives this soon is on a fast link. Its rest may not fit into the
/// socket buffer.
const FAST_BYTES: usize = 48 << 10;
const FAST_TIME: Duration = Duration::from_millis(10);
/// How long a recalled client has to read its last responses.
const LINGER_MAX: Duration = Duration::from_secs(5);

/// Serves a connection until either side closes it.
///
/// When `stop` becomes true, reading stops and in-flight requests still get their responses.
///
/// As in Kafka, a disconnect does not cancel a running request. This returns once such requests
/// have completed, so the connection limits also bound their number.
pub async fn serve(
    stream: Box<dyn Stream>,
    context: ConnectionContext,
    connections: &Connections,
    service: &dyn Service,
    mut stop: watch::Receiver<bool>,
) {
    let (peer, busy, closer) = (context.peer, context.busy.clone(), context.closer.clone());
    let mut connection = Connection::new(stream, context, connections, service);
    let end = match connection.admit() {
        Err(end) => end,
        Ok(()) => tokio::select! {
            biased;
            end = connection.run(&busy) => end,
            () = stopped(&mut stop) => {
                connection.draining = Some(Drain::Stop);
                connection.run(&busy).await
            }
        },
    };
    if matches!(end, CloseReason::Recalled) {
        tokio::select! {
            biased;
            () = stopped(&mut stop) => {}
            // The client may be gone already.
            _ = Box::pin(timeout(LINGER_MAX, connection.socket.linger())) => {}
        }
    }
    if matches!(end, CloseReason::Unread) {
        connection.socket.discard_on_close();
    }
    end.log(peer, connections);
    // Drop the session last: its requests may still need its resources.
    let (_session, mut orphans) = connection.close();
    tokio::select! {
        biased;
        () = closer.closed() => {}
        () = poll_fn(|cx| poll_orphans(&mut orphans, cx)) => {}
        () = stopped(&mut stop) => {}
        () = sleep(ORPHANS_MAX) => {
            tracing::warn!(%peer, "cancelled unfinished requests of a closed connection");
        }
    }
}

/// Runs requests whose responses are discarded. Ready when none is left.
fn poll_orphans(orphans: &mut Vec<Pending>, cx: &mut Context<'_>) -> Poll<()> {
    orphans.retain_mut(|pending| pending.as_mut().poll(cx).is_pending());
    if orphans.is_empty() { Poll::Ready(()) } else { Poll::Pending }
}

/// Returns when shutdown starts or the sender is dropped.
pub async fn stopped(stop: &mut watch::Receiver<bool>) {
    // Each poll of the receiver takes a lock that connections share.
    let mut filter = WakeFilter::default();
    let mut stopping = pin!(stop.wait_for(|stop| *stop));
    poll_fn(|cx| filter.poll(stopping.as_mut(), cx).map(drop)).await;
}

struct Connection {
    socket: Socket,
    closer: Closer,
    session: Box<dyn Session>,
    limits: Limits,
    input: FrameBuffer,
    /// Memory for the request that is arriving.
    grant: MemoryGrant,
    /// Whether requests use one of the next two pools.
    is_authenticated: bool,
    client_memory: Arc<RequestMemory>,
    node_memory: Arc<RequestMemory>,
    tenants: Arc<TenantShares>,
    /// `None` unless the client belongs to a tenant.
    share: Option<TenantShare>,
    /// Progress of the partial request while waiting for the peer.
    progress: Option<ReadProgress>,
    /// Requests in arrival order, which is also the response order.
    requests: VecDeque<RequestSlot>,
    /// Running requests whose responses will be discarded.
    orphans: Vec<Pending>,
    outbox: Outbox,
    backlog: Backlog,
    /// Memory of the query that waits for its turn.
    query_grant: Option<MemoryGrant>,
    timer: Pin<Box<Sleep>>,
    /// Time of the last read, write or unmute.
    active: Instant,
    /// When [`Connection::timer`] fires.
    armed: Instant,
    /// Reading is suspended until this time because of a quota violation.
    muted_until: Option<Instant>,
    /// When to repeat [`Connection::try_overtake`].
    recheck: Option<Instant>,
    /// A request waits for a disk or for CPU time, so no further request is read or started.
    is_paused: bool,
    /// Memory of the request that paused the connection.
    paused_grant: Option<MemoryGrant>,
    /// The order of the latest request.
    last_order: RequestOrder,
    /// The time slice is used up, so no request starts until the task has yielded.
    must_yield: bool,
    end_of_input: bool,
    draining: Option<Drain>,
    /// A request that expects no response has failed, so later requests get no response.
    is_closing: bool,
    output: Output,
}

/// Why a connection starts no more requests, and closes after the last response.
#[derive(Clone, Copy)]
enum Drain {
    Stop,
    /// See [`Session::is_recalled`].
    Recall,
}

/// The sending half of a connection. See [`Session::half_closes`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum Output {
    Open,
    /// Closes once the outbox is empty. Later responses are discarded.
    Closing,
    Closed,
}

impl Connection {
    fn new(
        stream: Box<dyn Stream>,
        context: ConnectionContext,
        connections: &Connections,
        service: &dyn Service,
    ) -> Self {
        let active = Instant::now();
        let limits = connections.limits;
        let armed = active + limits.max_idle;
        let memory = &connections.client_memory;
        let socket = connections.sockets.add(stream, context.role);
        let closer = context.closer.clone();
        let session = service.connect(context);
        let mut input = FrameBuffer::for_requests(limits.max_frame_bytes, memory.is_bounded());
        input.set_max_frame(limits.max_frame_bytes.min(session.max_frame_bytes()));
        let is_authenticated = !session.is_unauthenticated();
        let memory = if is_authenticated { memory } else { &connections.unauthenticated_memory };
        Self {
            socket,
            closer,
            session,
            limits,
            input,
            grant: MemoryGrant::new(Arc::clone(memory)),
            is_authenticated,
            client_memory: Arc::clone(&connections.client_memory),
            node_memory: Arc::clone(&connections.internal_memory),
            tenants: Arc::clone(&connections.tenants),
            share: None,
            progress: None,
            requests: VecDeque::new(),
            orphans: Vec::new(),
            outbox: Outbox::default(),
            backlog: Backlog::new(&connections.response_memory),
            query_grant: None,
            timer: Box::pin(sleep_until(armed)),
            active,
            armed,
            muted_until: None,
            recheck: None,
            is_paused: false,
            paused_grant: None,
            last_order: RequestOrder::Concurrent,
            must_yield: false,
            end_of_input: false,
            draining: None,
            is_closing: false,
            output: Output::Open,
        }
    }

    fn admit(&mut self) -> Result<(), CloseReason> {
        self.session.admit()?;
        self.follow_identity()
    }

    /// Closes the socket and frees the buffers. Returns the requests that have to finish.
    fn close(mut self) -> (Box<dyn Session>, Vec<Pending>) {
        self.abandon_requests();
        (self.session, self.orphans)
    }

    /// Discards all responses and cancels requests without side effects.
    fn abandon_requests(&mut self) {
        self.query_grant = None;
        for slot in self.requests.drain(..) {
            if let RequestSlot::Running(pending, true, _) = slot {
                self.orphans.push(pending);
            }
        }
    }

    async fn run(&mut self, busy: &BusyTime) -> CloseReason {
        let mut has_turn = false;
        loop {
            self.must_yield = false;
            let polled = poll_fn(|cx| self.poll_in_turn(cx, busy, std::mem::take(&mut has_turn)));
            if let Some(end) = polled.await {
                return end;
            }
            if self.must_yield {
                tokio::task::yield_now().await;
            } else if let Some(share) = &self.share {
                share.time.turn().await;
                has_turn = true;
            }
        }
    }

    /// Also returns `None` if the connection has to wait for its tenant's turn.
    fn poll_in_turn(
        &mut self,
        cx: &mut Context<'_>,
        busy: &BusyTime,
        has_turn: bool,
    ) -> Poll<Option<CloseReason>> {
        if self.closer.poll(cx).is_ready() {
            return Poll::Ready(Some(CloseReason::Revoked));
        }
        let Some(share) = &self.share else { return busy.measure(|| self.poll(cx)) };
        if !has_turn && share.time.must_wait() {
            return Poll::Ready(None);
        }
        let started = Instant::now();
        let polled = busy.measure(|| self.poll(cx));
        if let Some(share) = &self.share {
            share.time.charge(started.elapsed());
        }
        polled
    }

    /// Returns `None` at the end of a time slice.
    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Option<CloseReason>> {
        match self.advance(cx) {
            Err(end) => Poll::Ready(Some(end)),
            Ok(()) if self.must_yield => Poll::Ready(None),
            Ok(()) => self.poll_timer(cx).map(Some),
        }
    }

    /// Makes as much progress as possible without waiting.
    fn advance(&mut self, cx: &mut Context<'_>) -> Result<(), CloseReason> {
        let (polled, is_paused) = backpressure::detect(|| self.poll_requests(cx));
        polled?;
        if std::mem::replace(&mut self.is_paused, is_paused) && !is_paused {
            self.paused_grant = None;
            // Restart the stall timer: the delay was not caused by the peer.
            self.active = Instant::now();
        }
        let slice = if self.share.is_some() { TENANT_SLICE } else { TIME_SLICE };
        let mut slice_end = None;
        loop {
            self.start_requests(cx, slice, &mut slice_end)?;
            self.collect_responses(cx)?;
            self.write(cx)?;
            self.close_output(cx);
            let is_due = matches!(self.requests.front(), Some(RequestSlot::Deferred { .. }))
                && !self.backlog.is_waiting();
            if (is_due && self.may_start_deferred()) || (self.may_start() && self.input.has_frame())
            {
                // The write freed capacity for more buffered requests.
                continue;
            }
            if self.is_closing && self.outbox.is_empty() {
                return Err(CloseReason::FatalRequest);
            }
            if self.finished() {
                return Err(match self.draining {
                    Some(Drain::Stop) => CloseReason::Stopped,
                    Some(Drain::Recall) => CloseReason::Recalled,
                    None => CloseReason::Closed,
                });
            }
            if !self.may_read() {
                self.grant.cancel_wait();
                self.track_progress();
                return Ok(());
            }
            if self.poll_memory(cx)?.is_pending() {
                self.track_progress();
                return Ok(());
            }
            match self.poll_read(cx) {
                Poll::Pending => {
                    self.track_progress();
                    return Ok(());
                }
                Poll::Ready(Ok(0)) => {
                    // A partial request can no longer be completed.
                    self.grant.release();
                    self.end_of_input = true;
                }
                Poll::Ready(Ok(_)) => self.active = Instant::now(),
                Poll::Ready(Err(error)) => return Err(error.into()),
            }
        }
    }

    /// Writes what the socket takes, and charges what the client has yet to read.
    fn write(&mut self, cx: &mut Context<'_>) -> Result<(), CloseReason> {
        let before = self.outbox.sent();
        let is_evicted = self.socket.poll(cx, |cx, stream| {
            let is_written = self.outbox.poll_write(cx, stream)?.is_ready();
            let (sent, waits_for_disk) = (self.outbox.sent(), self.outbox.waits_for_disk());
            let unsent = Unsent { is_written, waits_for_disk, sent };
            if !self.backlog.is_blocked(cx, &**stream, &unsent) {
                self.backlog.release();
                return Poll::Ready(Ok(false));
            }
            let queued: usize = self.requests.iter().map(RequestSlot::memory).sum();
            let heap_bytes = self.outbox.allocated() + queued;
            Poll::Ready(Ok(self.backlog.charge(cx, &*self.session, stream, &unsent, heap_bytes)))
        });
        if before != self.outbox.sent() {
            self.active = Instant::now();
            self.session.record_sent(self.outbox.sent() - before);
        }
        if is_evicted? == Poll::Ready(true) { Err(CloseReason::Unread) } else { Ok(()) }
    }

    /// Ignores errors, because requests may have arrived before the client reset the connection.
    fn close_output(&mut self, cx: &mut Context<'_>) {
        if self.output == Output::Closing
            && self.outbox.is_empty()
            && self.socket.poll(cx, |cx, stream| Pin::new(stream).poll_shutdown(cx)).is_ready()
        {
            self.output = Output::Closed;
        }
    }

    /// Waits until there is memory for the rest of the request that is arriving.
    fn poll_memory(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), CloseReason>> {
        let Some(size) = self.input.frame_size() else { return Poll::Ready(Ok(())) };
        let waited = self.grant.is_waiting();
        let will_reserve = size > UNRESERVED_MAX && !waited && !self.grant.is_held();
        if will_reserve && self.is_authenticated {
            let memory =
                if self.session.is_node() { &self.node_memory } else { &self.client_memory };
            let max = memory.request_bytes_max();
            if size > max {
                return Poll::Ready(Err(CloseReason::OverMemory { size, max }));
            }
            let is_query = self.session.is_query(self.input.frame_start());
            self.grant = MemoryGrant::new(Arc::clone(memory)).for_query(is_query);
        }
        if self.grant.poll_take(cx, size, || self.session.principal()).is_pending() {
            self.try_overtake(size);
            if self.grant.is_waiting() {
                return Poll::Pending;
            }
        }
        if waited {
            // Restart the stall timer: the delay was not caused by the peer.
            self.active = Instant::now();
        }
        Poll::Ready(Ok(()))
    }

    /// Lets a request that has arrived in the socket buffer overtake slow uploads. More input does
    /// not wake a connection that is not reading, so this is repeated at doubling intervals.
    fn try_overtake(&mut self, size: usize) {
        if !self.grant.may_overtake(size) {
            return;
        }
        let arrived = self.input.buffered() + self.socket.readable_bytes();
        if arrived > size || (arrived >= FAST_BYTES && self.active.elapsed() <= FAST_TIME) {
            self.grant.take_arrived(size, arrived > size);
        }
        if self.grant.is_waiting() && self.recheck.is_none() {
            self.recheck = Some(Instant::now() + self.active.elapsed().max(RECHECK_MIN));
        }
    }

    /// Reads the available bytes. `Ready(0)` means EOF.
    fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        let mut spare = self.input.spare_capacity();
        self.socket.poll(cx, |cx, stream| pin!(stream.read_buf(&mut spare)).poll(cx))
    }

    /// Records when the connection started waiting for the rest of a request.
    fn track_progress(&mut self) {
        let delays = self.may_read() && !self.grant.is_waiting();
        if !delays || !self.input.is_partial() {
            self.progress = None;
        } else if self.progress.is_none() {
            self.progress =
                Some(ReadProgress { since: self.active, before: self.input.buffered() });
        }
    }

    fn poll_requests(&mut self, cx: &mut Context<'_>) -> Result<(), CloseReason> {
        let _ = poll_orphans(&mut self.orphans, cx);
        let mut throttle = Duration::ZERO;
        for slot in &mut self.requests {
            let RequestSlot::Running(pending, outlives, filter) = slot else { continue };
            if self.is_paused
                && let Some(filter) = filter.as_ref()
            {
                // A request renews its backpressure only when it is polled.
                filter.open();
            }
            if let Poll::Ready(completed) = poll_request(pending, filter.as_mut(), cx) {
                // A future that has failed must not be polled again.
                *outlives = false;
                let completed = completed?;
                throttle = throttle.max(completed.throttle);
                *slot = RequestSlot::Done(completed);
            }
        }
        // Mute before further requests start.
        self.mute(throttle);
        Ok(())
    }

    /// Starts all fully received requests. Each is polled once before the next starts, which
    /// preserves the client's order. Only [`RequestOrder::AfterEarlier`] can be overtaken.
    fn start_requests(
        &mut self,
        cx: &mut Context<'_>,
        slice: Duration,
        slice_end: &mut Option<Instant>,
    ) -> Result<(), CloseReason> {
        while self.may_start() {
            let Some(frame) = self.input.next_frame()? else { break };
            let slice_end = *slice_end.get_or_insert_with(|| Instant::now() + slice);
            let grant = self.grant.split_off();
            self.progress = None;
            if frame.len() > UNRESERVED_MAX {
                // Do not retain a large buffer for the next request.
                self.input.release();
            }
            let frame_bytes = frame.len();
            self.last_order = self.session.order(&frame);
            let is_deferred = self.last_order != RequestOrder::Concurrent && self.is_busy();
            let outlives = self.session.outlives_connection(&frame);
            let is_large = self.session.has_large_response(&frame);
            let pending = self.session.start(frame)?;
            if self.session.is_recalled() {
                self.draining = Some(Drain::Recall);
                break;
            }
            let max_frame = self.limits.max_frame_bytes.min(self.session.max_frame_bytes());
            self.input.set_max_frame(max_frame);
            self.follow_identity()?;
            let slot = if is_deferred {
                RequestSlot::Deferred { pending, outlives, frame_bytes, is_large }
            } else if is_large
                && !self.backlog.admits_query(cx, &*self.session, frame_bytes, self.requests.len())
            {
                self.query_grant = grant;
                RequestSlot::Deferred { pending, outlives, frame_bytes, is_large }
            } else {
                let filter = self.is_busy().then(WakeFilter::default);
                let (slot, is_paused) =
                    backpressure::detect(|| RequestSlot::start(pending, outlives, filter, cx));
                (self.is_paused, self.paused_grant) = (is_paused, grant.filter(|_| is_paused));
                slot?
            };
            if let RequestSlot::Done(completed) = &slot {
                // Mute now, or a client could bypass throttling by pipelining requests.
                self.mute(completed.throttle);
            }
            self.requests.push_back(slot);
            self.must_yield = Instant::now() >= slice_end;
        }
        Ok(())
    }

    /// Switches to the share and the memory of the client, which any request may have changed.
    fn follow_identity(&mut self) -> Result<(), CloseReason> {
        let tenant = self.session.tenant();
        if tenant.as_ref() != self.share.as_ref().map(|share| &share.tenant) {
            let joined = tenant.map(|it| self.tenants.join(it).ok_or(CloseReason::OverShare));
            self.share = joined.transpose()?;
            self.mute(self.session.inherited_throttle());
        }
        if !self.is_authenticated && !self.session.is_unauthenticated() {
            self.is_authenticated = true;
            self.grant = MemoryGrant::new(Arc::clone(&self.client_memory));
        }
        Ok(())
    }

    fn is_busy(&self) -> bool {
        self.requests.iter().any(|slot| !matches!(slot, RequestSlot::Done(_)))
    }

    /// Moves completed responses to the outbox in order, and starts the requests deferred behind
    /// them.
    fn collect_responses(&mut self, cx: &mut Context<'_>) -> Result<(), CloseReason> {
        while self.may_advance_queue(cx) {
            match self.requests.pop_front() {
                Some(RequestSlot::Done(completed)) => {
                    self.backlog.responded();
                    self.send(completed)?;
                }
                Some(RequestSlot::Deferred { pending, outlives, .. }) => {
                    let _grant = self.query_grant.take();
                    self.requests.push_front(RequestSlot::start(pending, outlives, None, cx)?);
                }
                _ => break,
            }
        }
        Ok(())
    }

    /// Whether the oldest request is done and may be sent, or is deferred and may start.
    fn may_advance_queue(&mut self, cx: &Context<'_>) -> bool {
        let waited = self.backlog.is_waiting();
        let may_advance = match self.requests.front() {
            None | Some(RequestSlot::Running(..)) => false,
            Some(RequestSlot::Done(completed)) => {
                !completed.has_files() || self.backlog.admits_records(cx, &*self.session)
            }
            Some(RequestSlot::Deferred { .. }) if !self.may_start_deferred() => {
                // A client that does not read must keep neither from others.
                self.backlog.cancel_query();
                self.query_grant = None;
                false
            }
            Some(RequestSlot::Deferred { is_large, frame_bytes, .. }) => {
                !is_large || self.backlog.admits_query(cx, &*self.session, *frame_bytes, 0)
            }
        };
        if waited && may_advance {
            // Restart the stall timer: the delay was not caused by the peer.
            self.active = Instant::now();
        }
        may_advance
    }

    fn send(&mut self, completed: CompletedRequest) -> io::Result<()> {
        self.mute(completed.throttle);
        if self.output != Output::Open {
            return Ok(());
        }
        if let Some(outgoing) = completed.outgoing {
            self.outbox.push(outgoing)?;
        }
        if completed.close_connection && self.session.half_closes() {
            // The client's disconnect is detected only while reading.
            (self.output, self.muted_until) = (Output::Closing, None);
        } else if completed.close_connection {
            self.is_closing = true;
            self.abandon_requests();
        }
        Ok(())
    }

    fn mute(&mut self, throttle: Duration) {
        if throttle > Duration::ZERO {
            self.muted_until = self.muted_until.max(Some(Instant::now() + throttle));
        }
    }

    /// Whether a deferred request may start. Its response can be far larger than the request.
    fn may_start_deferred(&self) -> bool {
        self.outbox.memory() < self.limits.max_unsent_bytes
    }

    fn is_open(&self) -> bool {
        let is_ending = self.draining.is_some() || self.is_closing || self.closer.is_closed();
        !is_ending && !self.is_paused && self.muted_until.is_none()
    }

    fn may_start(&self) -> bool {
        // A request that holds memory is read and started regardless of unsent responses, because
        // other connections may be waiting for that memory.
        self.is_open()
            && !self.must_yield
            && (self.last_order != RequestOrder::Exclusive || self.requests.is_empty())
            && self.requests.len() < self.limits.max_in_flight
            && (self.grant.is_held()
                || (self.unsent() < self.limits.max_unsent_bytes && !self.backlog.is_waiting()))
    }

    /// Bytes held by unsent responses, including queued ones, and by deferred requests.
    fn unsent(&self) -> usize {
        self.outbox.memory() + self.requests.iter().map(RequestSlot::memory).sum::<usize>()
    }

    fn may_read(&self) -> bool {
        !self.end_of_input && self.may_start()
    }

    /// Whether the connection can close: either it is draining and all responses are sent,
    /// or the client has disconnected and all its non-deferred requests have started. As in Kafka,
    /// a half-close is treated as a disconnect.
    fn finished(&self) -> bool {
        let completed = self.requests.is_empty() && self.outbox.is_empty();
        let hung_up = self.end_of_input && !self.input.has_frame();
        (self.draining.is_some() && completed) || (hung_up && self.outbox.is_empty())
    }

    fn poll_timer(&mut self, cx: &mut Context<'_>) -> Poll<CloseReason> {
        let due = self.next_check();
        if due < self.armed {
            self.arm(due);
        }
        while self.timer.as_mut().poll(cx).is_ready() {
            let now = Instant::now();
            if self.muted_until.is_some_and(|until| until <= now) {
                self.muted_until = None;
                // The peer was neither idle nor stalled: its requests had to wait in the buffer.
                self.active = now;
                cx.waker().wake_by_ref();
            }
            if self.recheck.take_if(|at| *at <= now).is_some() {
                cx.waker().wake_by_ref();
            }
            let limits = &self.limits;
            let inactive = now.duration_since(self.active);
            if self.is_sending() && inactive >= limits.max_stall {
                return Poll::Ready(CloseReason::Stalled);
            }
            if self.is_too_slow(now) {
                return Poll::Ready(CloseReason::Slow);
            }
            // A disconnect is detected only while reading.
            if (self.requests.is_empty() || !self.may_read()) && inactive >= limits.max_idle {
                return Poll::Ready(CloseReason::Idle);
            }
            self.input.release();
            let mut next = self.next_check();
            if next <= now {
                next = now + self.check_interval().max(Duration::from_millis(1));
            }
            self.arm(next);
        }
        Poll::Pending
    }

    /// Whether the connection is waiting for the rest of a request. While there is memory for
    /// them, responses are subject only to the idle timeout: a consumer may pause reading.
    fn is_sending(&self) -> bool {
        self.input.is_partial() && self.may_read() && !self.grant.is_waiting()
    }

    fn is_too_slow(&self, now: Instant) -> bool {
        let (arrived, contended_size) = (self.input.buffered(), self.grant.contended_size());
        let max_stall = self.limits.max_stall;
        self.progress
            .is_some_and(|progress| progress.is_too_slow(now, arrived, contended_size, max_stall))
    }

    fn next_check(&self) -> Instant {
        let due = self.active + self.check_interval();
        [self.muted_until, self.recheck].into_iter().flatten().fold(due, Instant::min)
    }

    /// Inactivity period after which the timeouts are checked.
    fn check_interval(&self) -> Duration {
        let limits = &self.limits;
        let check_interval = match self.is_sending() {
            true if self.grant.is_held() => contended_timeout(limits.max_stall),
            true => limits.max_stall,
            false => limits.max_idle,
        };
        check_interval.min(limits.max_idle)
    }

    fn arm(&mut self, at: Instant) {
        self.armed = at;
        self.timer.as_mut().reset(at);
    }
}

#[cfg(test)]
mod tests;
