//! One connection: requests are processed side by side and answered in the order they came.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use barnabas_runtime::network::Stream;
use barnabas_wire::{FrameBuffer, FrameError};
use tokio::io::AsyncReadExt;
use tokio::sync::watch;
use tokio::time::{Instant, Sleep, sleep, sleep_until};

use crate::memory::{FREE_MAX, Grant};
use crate::outbox::Outbox;
use crate::pace::{Pace, patience_if_wanted};
use crate::{
    Answered, BadRequest, ConnectionContext, Connections, Limits, Pending, RequestMemory, Service,
    Session,
};

/// How long requests keep running after their connection has closed: twice the time for which a
/// broker retries a forwarded request.
const ORPHANS_MAX: Duration = Duration::from_secs(60);

/// Why a connection ended.
#[derive(Debug, thiserror::Error)]
enum End {
    #[error("closed by the client")]
    Closed,
    #[error("nothing was sent for too long")]
    Idle,
    #[error("a request made no progress for too long")]
    Stalled,
    #[error("a request arrives too slowly")]
    Slow,
    #[error("the broker is shutting down")]
    Stopped,
    #[error("a request failed after which nothing can be answered")]
    Unanswerable,
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error(transparent)]
    Request(#[from] BadRequest),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Serves a connection until either side ends it.
///
/// When `stop` turns true, requests that were read are still answered, and no more are read.
///
/// As in Kafka, a disconnect does not cancel a request that has begun. This returns when such
/// requests have ended, so the connection limits also bound their number.
pub(super) async fn serve<S: Stream>(
    stream: S,
    context: ConnectionContext,
    connections: &Connections,
    service: &dyn Service,
    mut stop: watch::Receiver<bool>,
) {
    let (peer, busy) = (context.peer, context.busy.clone());
    let mut connection = Connection::new(stream, context, connections, service);
    let end = tokio::select! {
        biased;
        end = poll_fn(|cx| busy.measure(|| connection.poll(cx))) => end,
        () = stopped(&mut stop) => {
            connection.draining = true;
            poll_fn(|cx| busy.measure(|| connection.poll(cx))).await
        }
    };
    match end {
        End::Closed | End::Idle | End::Stopped | End::Io(_) => {
            tracing::debug!(%peer, reason = %end, "connection closed");
        }
        End::Stalled | End::Slow | End::Unanswerable | End::Frame(_) | End::Request(_) => {
            tracing::info!(%peer, reason = %end, "connection closed");
        }
    }
    // The session ends last: that releases what its requests may still need.
    let (_session, mut orphans) = connection.close();
    tokio::select! {
        biased;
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

/// Returns when the broker begins to stop, or has forgotten how to.
pub(super) async fn stopped(stop: &mut watch::Receiver<bool>) {
    let _ = stop.wait_for(|stop| *stop).await;
}

struct Connection<S> {
    stream: S,
    session: Box<dyn Session>,
    limits: Limits,
    input: FrameBuffer,
    /// Memory for the request that is arriving.
    grant: Grant,
    /// Where its memory comes from once the client has authenticated; none if it has.
    memory_when_known: Option<Arc<RequestMemory>>,
    /// Of the request that is arriving, as long as the peer delays it.
    pace: Option<Pace>,
    /// Requests in the order they came; the responses leave in this order.
    requests: VecDeque<Slot>,
    /// Requests that have begun and will get no response.
    orphans: Vec<Pending>,
    outbox: Outbox,
    timer: Pin<Box<Sleep>>,
    /// When bytes last came in or went out, or a mute ended.
    active: Instant,
    /// When [`Connection::timer`] fires.
    armed: Instant,
    /// Until when nothing is read, because a quota was exceeded.
    muted_until: Option<Instant>,
    end_of_input: bool,
    draining: bool,
    /// A request failed that expects no response: what came after it is not answered.
    hangs_up: bool,
}

enum Slot {
    /// Not begun before it is the first in line. It holds its frame of so many bytes.
    Deferred(Pending, usize),
    /// With whether it [outlives the connection](Session::outlives_connection).
    Running(Pending, bool),
    Done(Answered),
}

impl Slot {
    fn begin(
        mut pending: Pending,
        outlives: bool,
        cx: &mut Context<'_>,
    ) -> Result<Self, BadRequest> {
        Ok(match pending.as_mut().poll(cx) {
            Poll::Ready(answered) => Self::Done(answered?),
            Poll::Pending => Self::Running(pending, outlives),
        })
    }

    /// Bytes that it holds.
    fn memory(&self) -> usize {
        match self {
            Self::Deferred(_, frame_bytes) => *frame_bytes,
            Self::Running(..) => 0,
            Self::Done(answered) => answered.memory(),
        }
    }
}

impl<S: Stream> Connection<S> {
    fn new(
        stream: S,
        context: ConnectionContext,
        connections: &Connections,
        service: &dyn Service,
    ) -> Self {
        let active = Instant::now();
        let limits = connections.limits;
        let armed = active + limits.max_idle;
        let memory = connections.request_memory(context.is_internal);
        let session = service.connect(context);
        let mut input = FrameBuffer::of_requests(limits.max_frame_bytes, memory.is_bounded());
        input.set_max_frame(limits.max_frame_bytes.min(session.max_frame_bytes()));
        let (memory, memory_when_known) = if session.is_stranger() {
            (&connections.stranger_memory, Some(Arc::clone(memory)))
        } else {
            (memory, None)
        };
        Self {
            stream,
            session,
            limits,
            input,
            grant: Grant::new(Arc::clone(memory)),
            memory_when_known,
            pace: None,
            requests: VecDeque::new(),
            orphans: Vec::new(),
            outbox: Outbox::default(),
            timer: Box::pin(sleep_until(armed)),
            active,
            armed,
            muted_until: None,
            end_of_input: false,
            draining: false,
            hangs_up: false,
        }
    }

    /// Closes the socket and frees the buffers. Returns the requests that have to finish.
    fn close(mut self) -> (Box<dyn Session>, Vec<Pending>) {
        self.abandon_requests();
        (self.session, self.orphans)
    }

    /// Gives up all responses, and cancels the requests that have no other effect.
    fn abandon_requests(&mut self) {
        for slot in self.requests.drain(..) {
            if let Slot::Running(pending, true) = slot {
                self.orphans.push(pending);
            }
        }
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<End> {
        match self.advance(cx) {
            Err(end) => Poll::Ready(end),
            Ok(()) => self.poll_timer(cx),
        }
    }

    /// Does everything that can be done now.
    fn advance(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        self.poll_requests(cx)?;
        loop {
            self.start_requests(cx)?;
            self.collect_answers(cx)?;
            let before = self.outbox.sent();
            if let Poll::Ready(result) = self.outbox.poll_write(cx, &mut self.stream) {
                result?;
            }
            if before != self.outbox.sent() {
                self.active = Instant::now();
            }
            let is_due = matches!(self.requests.front(), Some(Slot::Deferred(..)));
            if (is_due && self.may_answer()) || (self.may_start() && self.input.has_frame()) {
                // What was written has made room for more of what is buffered.
                continue;
            }
            if self.hangs_up && self.outbox.is_empty() {
                return Err(End::Unanswerable);
            }
            if self.finished() {
                return Err(if self.draining { End::Stopped } else { End::Closed });
            }
            if !self.may_read() {
                self.grant.stand_back();
                self.note_pace();
                return Ok(());
            }
            if self.poll_memory(cx).is_pending() {
                self.note_pace();
                return Ok(());
            }
            match self.poll_read(cx) {
                Poll::Pending => {
                    self.note_pace();
                    return Ok(());
                }
                Poll::Ready(Ok(0)) => {
                    // What is there of another request will never be whole.
                    self.grant.give_back();
                    self.end_of_input = true;
                }
                Poll::Ready(Ok(_)) => self.active = Instant::now(),
                Poll::Ready(Err(error)) => return Err(error.into()),
            }
        }
    }

    /// Waits until there is memory for the rest of the request that is arriving.
    fn poll_memory(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let Some(size) = self.input.frame_size() else { return Poll::Ready(()) };
        let waited = self.grant.is_waiting();
        ready!(self.grant.poll_take(cx, size));
        if waited {
            // From now on the peer is waited for.
            self.active = Instant::now();
        }
        Poll::Ready(())
    }

    /// Reads what there is. `Ready(0)` means that the peer will send no more.
    fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<usize>> {
        let mut room = self.input.room();
        let read = pin!(self.stream.read_buf(&mut room));
        read.poll(cx)
    }

    /// Remembers since when the peer delays its request: it does not send the rest.
    fn note_pace(&mut self) {
        let delays = self.may_read() && !self.grant.is_waiting();
        if !delays || !self.input.is_partial() {
            self.pace = None;
        } else if self.pace.is_none() {
            self.pace = Some(Pace { since: self.active, before: self.input.arrived() });
        }
    }

    fn poll_requests(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        let _ = poll_orphans(&mut self.orphans, cx);
        for slot in &mut self.requests {
            if let Slot::Running(pending, outlives) = slot
                && let Poll::Ready(answered) = pending.as_mut().poll(cx)
            {
                // A future that has failed must not be polled again.
                *outlives = false;
                *slot = Slot::Done(answered?);
            }
        }
        Ok(())
    }

    /// Starts the requests that arrived whole. Each runs until it has to wait, before the next
    /// one is looked at: what a client sends first also happens first. Only a request that
    /// [waits for earlier ones](Session::waits_for_earlier) is passed by later ones.
    fn start_requests(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        while self.may_start() {
            let Some(frame) = self.input.next_frame()? else { break };
            self.grant.give_back();
            self.pace = None;
            if frame.len() > FREE_MAX {
                // The connection would keep as much for its next request.
                self.input.release();
            }
            let frame_bytes = frame.len();
            let is_deferred = self.is_busy() && self.session.waits_for_earlier(&frame);
            let outlives = self.session.outlives_connection(&frame);
            let pending = self.session.start(frame)?;
            let max_frame = self.limits.max_frame_bytes.min(self.session.max_frame_bytes());
            self.input.set_max_frame(max_frame);
            let memory = self.memory_when_known.take_if(|_| !self.session.is_stranger());
            if let Some(memory) = memory {
                self.grant = Grant::new(memory);
            }
            let slot = if is_deferred {
                Slot::Deferred(pending, frame_bytes)
            } else {
                Slot::begin(pending, outlives, cx)?
            };
            if let Slot::Done(answered) = &slot {
                // Otherwise a client would get many requests for one wait by sending them at once.
                self.mute(answered.throttle);
            }
            self.requests.push_back(slot);
        }
        Ok(())
    }

    fn is_busy(&self) -> bool {
        self.requests.iter().any(|slot| !matches!(slot, Slot::Done(_)))
    }

    /// Moves the responses whose turn it is to the outbox, and begins what has waited for them.
    fn collect_answers(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        while let Some(slot) = self.requests.pop_front() {
            match slot {
                Slot::Done(answered) => self.send(answered)?,
                Slot::Deferred(pending, _) if self.may_answer() => {
                    self.requests.push_front(Slot::begin(pending, false, cx)?);
                }
                Slot::Deferred(..) | Slot::Running(..) => {
                    self.requests.push_front(slot);
                    break;
                }
            }
        }
        Ok(())
    }

    fn send(&mut self, answered: Answered) -> io::Result<()> {
        if let Some(outgoing) = answered.outgoing {
            self.outbox.push(outgoing)?;
        }
        self.mute(answered.throttle);
        if answered.hang_up {
            self.hangs_up = true;
            self.abandon_requests();
        }
        Ok(())
    }

    fn mute(&mut self, throttle: Duration) {
        if throttle > Duration::ZERO {
            self.muted_until = self.muted_until.max(Some(Instant::now() + throttle));
        }
    }

    /// Whether a deferred request may begin: its answer can be many times as large as it is.
    fn may_answer(&self) -> bool {
        self.outbox.memory() < self.limits.max_unsent_bytes
    }

    fn is_open(&self) -> bool {
        !self.draining && !self.hangs_up && self.muted_until.is_none()
    }

    fn may_start(&self) -> bool {
        // A request that has its memory comes whole and is begun, whatever the peer has not taken
        // meanwhile: others may wait for that memory.
        self.is_open()
            && self.requests.len() < self.limits.max_in_flight
            && (self.unsent() < self.limits.max_unsent_bytes || self.grant.is_held())
    }

    /// Bytes in memory that the peer has not taken: responses, also those whose turn has not come,
    /// and deferred requests.
    fn unsent(&self) -> usize {
        self.outbox.memory() + self.requests.iter().map(Slot::memory).sum::<usize>()
    }

    fn may_read(&self) -> bool {
        !self.end_of_input && self.may_start()
    }

    /// Whether there is nothing left to do: the broker stops and all is answered, or the client
    /// has hung up (as in Kafka, one that closes its half does not wait for answers) and all that
    /// it sent was begun, deferred requests apart.
    fn finished(&self) -> bool {
        let answered = self.requests.is_empty() && self.outbox.is_empty();
        let hung_up = self.end_of_input && !self.input.has_frame();
        (self.draining && answered) || (hung_up && self.outbox.is_empty())
    }

    fn poll_timer(&mut self, cx: &mut Context<'_>) -> Poll<End> {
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
            let limits = &self.limits;
            let still = now.duration_since(self.active);
            if self.is_sending() && still >= limits.max_stall {
                return Poll::Ready(End::Stalled);
            }
            if self.is_too_slow(now) {
                return Poll::Ready(End::Slow);
            }
            // Whether the peer is still there is noticed only while it is read.
            if (self.requests.is_empty() || !self.may_read()) && still >= limits.max_idle {
                return Poll::Ready(End::Idle);
            }
            self.input.release();
            let mut next = self.next_check();
            if next <= now {
                next = now + self.patience().max(Duration::from_millis(1));
            }
            self.arm(next);
        }
        Poll::Pending
    }

    /// Whether the peer has to finish its request. With a response it may take its time, as long as
    /// the connection may be idle: a consumer reads on when it has processed what it has.
    fn is_sending(&self) -> bool {
        self.input.is_partial() && self.may_read() && !self.grant.is_waiting()
    }

    fn is_too_slow(&self, now: Instant) -> bool {
        let (arrived, wanted) = (self.input.arrived(), self.grant.wanted());
        let max_stall = self.limits.max_stall;
        self.pace.is_some_and(|pace| pace.is_too_slow(now, arrived, wanted, max_stall))
    }

    fn next_check(&self) -> Instant {
        let due = self.active + self.patience();
        self.muted_until.map_or(due, |until| until.min(due))
    }

    /// How long nothing may happen until it is looked at why.
    fn patience(&self) -> Duration {
        let limits = &self.limits;
        let patience = match self.is_sending() {
            true if self.grant.is_held() => patience_if_wanted(limits.max_stall),
            true => limits.max_stall,
            false => limits.max_idle,
        };
        patience.min(limits.max_idle)
    }

    fn arm(&mut self, at: Instant) {
        self.armed = at;
        self.timer.as_mut().reset(at);
    }
}

#[cfg(test)]
mod tests;
