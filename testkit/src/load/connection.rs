//! Connections to brokers with pipelined requests, time limits and a backoff before they are
//! opened again: what Kafka's `NetworkClient` does.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream, Renewal};
use barnabas_wire::{Decoder, Message, Request, ResponseHeader};
use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::{RwLock, mpsc, oneshot};
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::Patience;
use crate::kafka;

/// There was no answer: the connection ended, could not be opened, or the time was over. The
/// request may have had its effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct NoAnswer;

/// The connections to all brokers.
pub(super) struct Links {
    links: Mutex<BTreeMap<String, Link>>,
    patience: Patience,
    /// How they are opened. Whoever waits for an answer reads it.
    dialer: RwLock<Arc<dyn Dialer>>,
}

struct Link {
    calls: mpsc::UnboundedSender<Call>,
    state: Arc<State>,
    opened: Instant,
    failures: u32,
}

#[derive(Default)]
struct State {
    is_connected: AtomicBool,
    under_way: AtomicUsize,
}

struct Call {
    frame: Bytes,
    deadline: Instant,
    reply: oneshot::Sender<Bytes>,
}

impl Links {
    /// No connection yet.
    pub(super) fn new(patience: Patience, dialer: Arc<dyn Dialer>) -> Self {
        Self { links: Mutex::default(), patience, dialer: RwLock::new(dialer) }
    }

    /// Waits until all that was asked is answered, closes all connections, and opens them in
    /// another way from now on.
    pub(super) fn reopen(&self, dialer: Arc<dyn Dialer>) {
        let mut current = self.dialer.blocking_write();
        self.links.lock().unpoisoned().clear();
        *current = dialer;
    }

    /// Sends a request to the broker at an address and waits for the response.
    ///
    /// # Errors
    /// When there is none within the limit.
    pub(super) async fn call<R: Request>(
        &self,
        address: &str,
        request: &R,
        version: i16,
    ) -> Result<R::Response, NoAnswer> {
        let frame = kafka::frame(request, version).map_err(|_| NoAnswer)?;
        let (reply, answer) = oneshot::channel();
        let dialer = self.dialer.read().await;
        let deadline = Instant::now() + self.patience.request;
        let state = self.send(address, &dialer, Call { frame, deadline, reply })?;
        let _counted = Counted::new(&state);
        let mut decoder = Decoder::new(answer.await.map_err(|_| NoAnswer)?);
        ResponseHeader::decode(&mut decoder, R::KEY, version).map_err(|_| NoAnswer)?;
        R::Response::decode(&mut decoder, version).map_err(|_| NoAnswer)
    }

    /// How busy the connection to an address is: those that may be opened only later come last.
    pub(super) fn load_of(&self, address: &str) -> usize {
        let links = self.links.lock().unpoisoned();
        match links.get(address) {
            None => 0,
            Some(link) if link.calls.is_closed() => usize::MAX,
            Some(link) => link.state.under_way.load(Ordering::Relaxed),
        }
    }

    fn send(
        &self,
        address: &str,
        dialer: &Arc<dyn Dialer>,
        call: Call,
    ) -> Result<Arc<State>, NoAnswer> {
        let mut links = self.links.lock().unpoisoned();
        let now = Instant::now();
        let mut failures = 0;
        if let Some(link) = links.get(address) {
            if !link.calls.is_closed() {
                link.calls.send(call).map_err(|_| NoAnswer)?;
                return Ok(Arc::clone(&link.state));
            }
            if !link.state.is_connected.load(Ordering::Relaxed) {
                failures = link.failures + 1;
            }
            if now < link.opened + self.patience.reconnect.after(failures) {
                return Err(NoAnswer);
            }
        }
        let (calls, queue) = mpsc::unbounded_channel();
        let state = Arc::new(State::default());
        let (host, port) = address.rsplit_once(':').ok_or(NoAnswer)?;
        let (host, port) = (host.to_owned(), port.parse().map_err(|_| NoAnswer)?);
        let (dialer, shown, limit) =
            (Arc::clone(dialer), Arc::clone(&state), self.patience.connect);
        tokio::spawn(async move {
            if let Ok(Ok(stream)) = timeout(limit, dialer.dial(&host, port)).await {
                shown.is_connected.store(true, Ordering::Relaxed);
                run(stream, queue, limit).await;
            }
        });
        calls.send(call).map_err(|_| NoAnswer)?;
        let link = Link { calls, state: Arc::clone(&state), opened: now, failures };
        links.insert(address.to_owned(), link);
        Ok(state)
    }
}

/// Counts a request while it lives.
struct Counted<'a>(&'a State);

impl<'a> Counted<'a> {
    fn new(state: &'a State) -> Self {
        state.under_way.fetch_add(1, Ordering::Relaxed);
        Self(state)
    }
}

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        self.0.under_way.fetch_sub(1, Ordering::Relaxed);
    }
}

/// When it returns, every call that has no response fails. A broker that wants to hear again who
/// the client is has to answer within the limit.
async fn run(
    mut stream: Box<dyn PeerStream>,
    calls: mpsc::UnboundedReceiver<Call>,
    limit: Duration,
) {
    let renewal = stream.renewal();
    let (reader, writer) = tokio::io::split(stream);
    let (sent, expected) = mpsc::unbounded_channel();
    let sender = Sender { writer, sent };
    tokio::select! {
        biased;
        () = receive(reader, expected) => {}
        _broken = transmit(sender, calls, renewal, limit) => {}
    }
}

/// Nothing, when the connection is over.
async fn transmit(
    mut sender: Sender,
    mut calls: mpsc::UnboundedReceiver<Call>,
    mut renewal: Option<Box<dyn Renewal>>,
    limit: Duration,
) -> Option<()> {
    loop {
        let due = renewal.as_ref().and_then(|renewal| renewal.due());
        tokio::select! {
            biased;
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                renew(&mut sender, renewal.as_mut()?.as_mut(), limit).await?;
            }
            call = calls.recv() => sender.send(call?).await?,
        }
    }
}

/// Between two calls.
async fn renew(sender: &mut Sender, renewal: &mut dyn Renewal, limit: Duration) -> Option<()> {
    let mut answer = None;
    while let Some(frame) = renewal.next(0, answer.take()).ok()? {
        let (reply, next) = oneshot::channel();
        sender.send(Call { frame, deadline: Instant::now() + limit, reply }).await?;
        answer = Some(next.await.ok()?);
    }
    Some(())
}

struct Sender {
    writer: WriteHalf<Box<dyn PeerStream>>,
    sent: mpsc::UnboundedSender<(Instant, oneshot::Sender<Bytes>)>,
}

impl Sender {
    async fn send(&mut self, call: Call) -> Option<()> {
        // The response is expected before the request is out: its time runs from the call.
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
        match timeout_at(deadline, response(&mut reader, &mut buffer)).await {
            // Who asked may have given up.
            Ok(Some(body)) => drop(reply.send(body)),
            _ => return,
        }
    }
}

async fn response(
    reader: &mut ReadHalf<Box<dyn PeerStream>>,
    buffer: &mut BytesMut,
) -> Option<Bytes> {
    loop {
        if let Some(size) = buffer.first_chunk::<4>() {
            let size = usize::try_from(i32::from_be_bytes(*size)).ok()?;
            if let Some(whole) = size.checked_add(4).filter(|whole| buffer.len() >= *whole) {
                let frame = buffer.split_to(whole).freeze();
                return Some(frame.slice(4..));
            }
        }
        if reader.read_buf(buffer).await.ok()? == 0 {
            return None;
        }
    }
}
