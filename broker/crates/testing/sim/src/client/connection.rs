//! A connection with requests in flight.

use std::collections::VecDeque;
use std::marker::PhantomData;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_security::sasl::SaslCredentials;
use barnabas_wire::api::{ApiVersionsRequest, SaslAuthenticateRequest, SaslHandshakeRequest};
use barnabas_wire::{
    Decoder, ErrorCode, Message, Request, ResponseHeader, SecretBytes, encode_request,
};
use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf, split};
use tokio::sync::oneshot;
use tokio::task::AbortHandle;

use crate::network::{HostNetwork, SimStream};

/// Connection timeout.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout of each request that sets up the connection.
const SETUP_TIMEOUT: Duration = Duration::from_secs(5);
const HANDSHAKE_VERSION: i16 = 1;
const AUTHENTICATE_VERSION: i16 = 2;
/// Maximum size of a valid response frame.
const FRAME_MAX: usize = 64 << 20;

thread_local! {
    /// Each task that reads a connection holds a clone. A simulation runs on one thread.
    static READERS: Arc<()> = Arc::default();
}

/// The number of tasks that read client connections. Each runs until the broker's close arrives,
/// which the network can delay beyond the broker's stop.
pub(crate) fn reader_tasks() -> usize {
    READERS.with(Arc::strong_count) - 1
}

/// The connection closed or the request timed out, so the outcome is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the connection was lost")]
pub struct NoResponse;

/// A connection to a broker, shared by clones. Responses arrive in request order.
#[derive(Clone, Debug)]
pub(super) struct Connection {
    shared: Arc<Shared>,
    writer: Arc<tokio::sync::Mutex<WriteHalf<SimStream>>>,
}

#[derive(Debug)]
struct Shared {
    pending: Mutex<VecDeque<(i32, oneshot::Sender<Bytes>)>>,
    next: AtomicI32,
    closed: AtomicBool,
    reader: Mutex<Option<AbortHandle>>,
}

#[derive(Debug)]
pub(super) struct PendingResponse<R> {
    connection: Connection,
    version: i16,
    frame: oneshot::Receiver<Bytes>,
    request: PhantomData<fn() -> R>,
}

impl Connection {
    pub(super) async fn open(network: &HostNetwork, to: SocketAddr) -> Result<Self, NoResponse> {
        let opened = tokio::time::timeout(CONNECT_TIMEOUT, network.connect(to)).await;
        let stream = opened.map_err(|_| NoResponse)?.map_err(|_| NoResponse)?;
        let (reader, writer) = split(stream);
        let shared = Arc::new(Shared {
            pending: Mutex::default(),
            next: AtomicI32::new(1),
            closed: AtomicBool::new(false),
            reader: Mutex::default(),
        });
        let task = tokio::spawn(receive(reader, Arc::clone(&shared), READERS.with(Arc::clone)));
        *lock(&shared.reader) = Some(task.abort_handle());
        Ok(Self { shared, writer: Arc::new(tokio::sync::Mutex::new(writer)) })
    }

    /// Authenticates with SASL. Returns whether the broker accepted the credentials.
    pub(super) async fn authenticate(
        &self,
        login: &SaslCredentials,
        nonce: String,
    ) -> Result<bool, NoResponse> {
        let mechanism = login.mechanism.name().to_owned();
        let request = SaslHandshakeRequest { mechanism };
        let handshake = self.call(HANDSHAKE_VERSION, &request, SETUP_TIMEOUT).await?;
        if handshake.error_code != ErrorCode::NONE {
            return Err(NoResponse);
        }
        let (mut message, mut proof) = login.begin(nonce);
        loop {
            let request = SaslAuthenticateRequest { auth_bytes: SecretBytes(message.into()) };
            let response = self.call(AUTHENTICATE_VERSION, &request, SETUP_TIMEOUT).await?;
            match response.error_code {
                ErrorCode::NONE => {}
                ErrorCode::SASL_AUTHENTICATION_FAILED => return Ok(false),
                _ => return Err(NoResponse),
            }
            match proof.next(&response.auth_bytes.0).map_err(|_| NoResponse)? {
                Some(next) => message = next,
                None => return Ok(true),
            }
        }
    }

    /// Names the client's software.
    pub(super) async fn announce(&self, name: &str, version: &str) -> Result<(), NoResponse> {
        let request = ApiVersionsRequest {
            client_software_name: name.to_owned(),
            client_software_version: version.to_owned(),
            ..ApiVersionsRequest::default()
        };
        self.call(3, &request, SETUP_TIMEOUT).await.map(drop)
    }

    pub(super) fn is_open(&self) -> bool {
        !self.shared.closed.load(Ordering::Relaxed)
    }

    pub(super) fn close(&self) {
        self.shared.close();
        if let Some(reader) = lock(&self.shared.reader).take() {
            reader.abort();
        }
    }

    /// Sends a request without waiting for the response.
    pub(super) async fn send<R: Request>(
        &self,
        version: i16,
        request: &R,
    ) -> Result<PendingResponse<R>, NoResponse> {
        let correlation = self.shared.next.fetch_add(1, Ordering::Relaxed);
        let frame =
            encode_request(version, correlation, Some("sim"), request).map_err(|_| NoResponse)?;
        let (sender, receiver) = oneshot::channel();
        let mut writer = self.writer.lock().await;
        if !self.is_open() {
            return Err(NoResponse);
        }
        lock(&self.shared.pending).push_back((correlation, sender));
        if writer.write_all(&frame.bytes).await.is_err() {
            self.close();
            return Err(NoResponse);
        }
        Ok(PendingResponse {
            connection: self.clone(),
            version,
            frame: receiver,
            request: PhantomData,
        })
    }

    /// Sends encoded requests in one write and disconnects without reading a response.
    pub(super) async fn send_and_close(&self, frames: &[u8]) -> Result<(), NoResponse> {
        let mut writer = self.writer.lock().await;
        let written = writer.write_all(frames).await;
        let closed = writer.shutdown().await;
        self.close();
        written.and(closed).map_err(|_| NoResponse)
    }

    pub(super) async fn call<R: Request>(
        &self,
        version: i16,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response, NoResponse> {
        let called = async { self.send(version, request).await?.receive(timeout).await };
        let Ok(response) = tokio::time::timeout(timeout, called).await else {
            self.close();
            return Err(NoResponse);
        };
        response
    }
}

impl<R: Request> PendingResponse<R> {
    /// Waits for the response. Closes the connection on timeout.
    pub(super) async fn receive(self, timeout: Duration) -> Result<R::Response, NoResponse> {
        let Ok(Ok(frame)) = tokio::time::timeout(timeout, self.frame).await else {
            self.connection.close();
            return Err(NoResponse);
        };
        let mut decoder = Decoder::new(frame);
        ResponseHeader::decode(&mut decoder, R::KEY, self.version).map_err(|_| NoResponse)?;
        R::Response::decode(&mut decoder, self.version).map_err(|_| NoResponse)
    }
}

impl Shared {
    fn close(&self) {
        self.closed.store(true, Ordering::Relaxed);
        // Dropped senders wake the waiters.
        lock(&self.pending).clear();
    }
}

async fn receive(mut reader: ReadHalf<SimStream>, shared: Arc<Shared>, _counted: Arc<()>) {
    while let Some((correlation, frame)) = next_frame(&mut reader).await {
        let waiting = lock(&shared.pending).pop_front();
        match waiting {
            Some((expected, sender)) if expected == correlation => {
                let _ = sender.send(frame);
            }
            _ => break,
        }
    }
    shared.close();
}

async fn next_frame(reader: &mut ReadHalf<SimStream>) -> Option<(i32, Bytes)> {
    let size = usize::try_from(reader.read_i32().await.ok()?).ok()?;
    if !(4..=FRAME_MAX).contains(&size) {
        return None;
    }
    let mut frame = vec![0; size];
    reader.read_exact(&mut frame).await.ok()?;
    let correlation = i32::from_be_bytes(*frame.first_chunk()?);
    Some((correlation, frame.into()))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unpoisoned()
}
