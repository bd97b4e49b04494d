//! Broker connections with pipelining, timeouts and reconnect backoff, like Kafka's
//! `NetworkClient`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream, Reauthentication};
use barnabas_wire::{Decoder, Message, Request, ResponseHeader};
use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::{RwLock, mpsc, oneshot};
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::Timeouts;
use crate::kafka;

/// The connection failed or the request timed out. The request may still have taken effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct NoResponse;

/// The connections to all brokers.
pub(super) struct ConnectionPool {
    links: Mutex<BTreeMap<String, PooledConnection>>,
    timeouts: Timeouts,
    /// Each in-flight request holds a read lock.
    dialer: RwLock<Arc<dyn Dialer>>,
}

struct PooledConnection {
    calls: mpsc::UnboundedSender<Call>,
    state: Arc<State>,
    opened: Instant,
    failures: u32,
}

#[derive(Default)]
struct State {
    is_connected: AtomicBool,
    in_flight: AtomicUsize,
}

struct Call {
    frame: Bytes,
    deadline: Instant,
    reply: oneshot::Sender<Bytes>,
}

impl ConnectionPool {
    pub(super) fn new(timeouts: Timeouts, dialer: Arc<dyn Dialer>) -> Self {
        Self { links: Mutex::default(), timeouts, dialer: RwLock::new(dialer) }
    }

    /// Waits for in-flight requests, closes all connections and switches to `dialer`.
    pub(super) fn reopen(&self, dialer: Arc<dyn Dialer>) {
        let mut current = self.dialer.blocking_write();
        self.links.lock().unpoisoned().clear();
        *current = dialer;
    }

    /// Sends a request to the broker at an address and waits for the response.
    ///
    /// # Errors
    ///
    /// Fails if the connection fails or the request times out.
    pub(super) async fn call<R: Request>(
        &self,
        address: &str,
        request: &R,
        version: i16,
    ) -> Result<R::Response, NoResponse> {
        let frame = kafka::frame(request, version).map_err(|_| NoResponse)?;
        let (reply, response) = oneshot::channel();
        let dialer = self.dialer.read().await;
        let deadline = Instant::now() + self.timeouts.request;
        let state = self.send(address, &dialer, Call { frame, deadline, reply })?;
        let _guard = InFlightGuard::new(&state);
        let mut decoder = Decoder::new(response.await.map_err(|_| NoResponse)?);
        ResponseHeader::decode(&mut decoder, R::KEY, version).map_err(|_| NoResponse)?;
        R::Response::decode(&mut decoder, version).map_err(|_| NoResponse)
    }

    /// The number of in-flight requests to an address. Closed connections rank last.
    pub(super) fn load_of(&self, address: &str) -> usize {
        let links = self.links.lock().unpoisoned();
        match links.get(address) {
            None => 0,
            Some(link) if link.calls.is_closed() => usize::MAX,
            Some(link) => link.state.in_flight.load(Ordering::Relaxed),
        }
    }

    fn send(
        &self,
        address: &str,
        dialer: &Arc<dyn Dialer>,
        call: Call,
    ) -> Result<Arc<State>, NoResponse> {
        let mut links = self.links.lock().unpoisoned();
        let now = Instant::now();
        let mut failures = 0;
        if let Some(link) = links.get(address) {
            if !link.calls.is_closed() {
                link.calls.send(call).map_err(|_| NoResponse)?;
                return Ok(Arc::clone(&link.state));
            }
            if !link.state.is_connected.load(Ordering::Relaxed) {
                failures = link.failures + 1;
            }
            if now < link.opened + self.timeouts.reconnect.delay(failures) {
                return Err(NoResponse);
            }
        }
        let (calls, queue) = mpsc::unbounded_channel();
        let state = Arc::new(State::default());
        let (host, port) = address.rsplit_once(':').ok_or(NoResponse)?;
        let (host, port) = (host.to_owned(), port.parse().map_err(|_| NoResponse)?);
        let (dialer, task_state, limit) =
            (Arc::clone(dialer), Arc::clone(&state), self.timeouts.connect);
        tokio::spawn(async move {
            if let Ok(Ok(stream)) = timeout(limit, dialer.dial(&host, port)).await {
                task_state.is_connected.store(true, Ordering::Relaxed);
                run(stream, queue, limit).await;
            }
        });
        calls.send(call).map_err(|_| NoResponse)?;
        let link = PooledConnection { calls, state: Arc::clone(&state), opened: now, failures };
        links.insert(address.to_owned(), link);
        Ok(state)
    }
}

/// Counts a request as in flight until dropped.
struct InFlightGuard<'a>(&'a State);

impl<'a> InFlightGuard<'a> {
    fn new(state: &'a State) -> Self {
        state.in_flight.fetch_add(1, Ordering::Relaxed);
        Self(state)
    }
}

impl Drop for InFlightGuard<'_> {
    fn drop(&mut self) {
        self.0.in_flight.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Drives a connection. On return, all pending calls fail. `limit` bounds each SASL
/// reauthentication request.
async fn run(
    mut stream: Box<dyn PeerStream>,
    calls: mpsc::UnboundedReceiver<Call>,
    limit: Duration,
) {
    let renewal = stream.reauthentication();
    let (reader, writer) = tokio::io::split(stream);
    let (sent, expected) = mpsc::unbounded_channel();
    let sender = Sender { writer, sent };
    tokio::select! {
        biased;
        () = receive(reader, expected) => {}
        _broken = transmit(sender, calls, renewal, limit) => {}
    }
}

/// Writes requests until the connection closes, then returns `None`.
async fn transmit(
    mut sender: Sender,
    mut calls: mpsc::UnboundedReceiver<Call>,
    mut renewal: Option<Box<dyn Reauthentication>>,
    limit: Duration,
) -> Option<()> {
    loop {
        let due = renewal.as_ref().and_then(|renewal| renewal.due());
        tokio::select! {
            biased;
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                reauthenticate(&mut sender, renewal.as_mut()?.as_mut(), limit).await?;
            }
            call = calls.recv() => sender.send(call?).await?,
        }
    }
}

/// Reauthenticates between two calls.
async fn reauthenticate(
    sender: &mut Sender,
    renewal: &mut dyn Reauthentication,
    limit: Duration,
) -> Option<()> {
    let mut response = None;
    while let Some(frame) = renewal.next(0, response.take()).ok()? {
        let (reply, next) = oneshot::channel();
        sender.send(Call { frame, deadline: Instant::now() + limit, reply }).await?;
        response = Some(next.await.ok()?);
    }
    Some(())
}

struct Sender {
    writer: WriteHalf<Box<dyn PeerStream>>,
    sent: mpsc::UnboundedSender<(Instant, oneshot::Sender<Bytes>)>,
}

impl Sender {
    async fn send(&mut self, call: Call) -> Option<()> {
        // Register before writing, so that the deadline also covers the write.
        self.sent.send((call.deadline, call.reply)).ok()?;
        self.writer.write_all(&call.frame).await.ok()?;
        self.writer.flush().await.ok()
    }
}

async fn receive(
    mut reader: ReadHalf<Box<dyn PeerStream>>,
    mut expected: mpsc::UnboundedReceiver<(Instant, oneshot::Sender<Bytes>)>,
) {
    let mut buffer = BytesMut::new();
    while let Some((deadline, reply)) = expected.recv().await {
        match timeout_at(deadline, read_response(&mut reader, &mut buffer)).await {
            // The caller may have been cancelled.
            Ok(Some(body)) => drop(reply.send(body)),
            _ => return,
        }
    }
}

async fn read_response(
    reader: &mut ReadHalf<Box<dyn PeerStream>>,
    buffer: &mut BytesMut,
) -> Option<Bytes> {
    loop {
        if let Some(size) = buffer.first_chunk::<4>() {
            let size = usize::try_from(i32::from_be_bytes(*size)).ok()?;
            if let Some(frame_len) =
                size.checked_add(4).filter(|frame_len| buffer.len() >= *frame_len)
            {
                let frame = buffer.split_to(frame_len).freeze();
                return Some(frame.slice(4..));
            }
        }
        if reader.read_buf(buffer).await.ok()? == 0 {
            return None;
        }
    }
}
