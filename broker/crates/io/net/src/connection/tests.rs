//! Tests for accounting, throttling and the end of a connection.

mod unread;

use std::fmt::Display;
use std::io::IoSlice;
use std::net::SocketAddr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use barnabas_runtime::network::FileSlice;
use barnabas_security::Principal;
use barnabas_wire::Frame;
use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, DuplexStream, ReadBuf};

use super::*;
use crate::{
    AddressLimits, BadRequest, BusyTime, Closer, ConnectionLimits, ListenerRole, Outgoing,
};

/// Minimum duration of each read and write on a [`SlowStream`].
const TRANSFER: Duration = Duration::from_millis(10);
/// Idle wait in each request.
const WAIT: Duration = Duration::from_millis(30);

/// A stream that blocks the thread on each transfer, to simulate the CPU cost of TLS.
struct SlowStream(DuplexStream);

fn slowly<T>(polled: Poll<T>) -> Poll<T> {
    if polled.is_ready() {
        thread::sleep(TRANSFER);
    }
    polled
}

impl AsyncRead for SlowStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        slowly(Pin::new(&mut self.0).poll_read(cx, buf))
    }
}

impl AsyncWrite for SlowStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        slowly(Pin::new(&mut self.0).poll_write(cx, bytes))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    /// Also fails, as TLS does after a reset.
    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx).map(|_| Err(io::ErrorKind::BrokenPipe.into()))
    }
}

impl Stream for SlowStream {
    fn poll_send_file(
        &mut self,
        cx: &mut Context<'_>,
        slice: &FileSlice,
        skip: usize,
    ) -> Poll<io::Result<Option<usize>>> {
        self.0.poll_send_file(cx, slice, skip)
    }

    fn poll_write_more(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        slowly(self.0.poll_write_more(cx, slices))
    }
}

/// Responds to each request with the nanoseconds charged to it.
#[derive(Debug, Default)]
struct ChargingService(BusyTime);

impl Service for ChargingService {
    fn connect(&self, connection: ConnectionContext) -> Box<dyn Session> {
        Box::new(Self(connection.busy))
    }

    fn handshake_failed(&self, _: &ConnectionContext, _: &dyn Display) {}
}

impl Session for ChargingService {
    fn start(&self, _: Bytes) -> Result<Pending, BadRequest> {
        let busy = self.0.clone();
        Ok(Box::pin(async move {
            // The test has one thread, so the connection cannot work during this wait.
            tokio::spawn(async { thread::sleep(WAIT) }).await?;
            let nanos = u64::try_from(busy.take().as_nanos())?;
            let frame = Frame { bytes: nanos.to_be_bytes().to_vec().into(), gaps: Vec::new() };
            let outgoing = Some(Outgoing { frame, files: Vec::new() });
            Ok(CompletedRequest { outgoing, throttle: Duration::ZERO, close_connection: false })
        }))
    }

    fn order(&self, _: &[u8]) -> RequestOrder {
        RequestOrder::Concurrent
    }

    fn outlives_connection(&self, _: &[u8]) -> bool {
        false
    }
}

/// Counts requests that expect no response, and throttles each for half of the idle time.
#[derive(Clone, Debug, Default)]
struct ThrottlingService(Arc<AtomicUsize>);

impl Service for ThrottlingService {
    fn connect(&self, _: ConnectionContext) -> Box<dyn Session> {
        Box::new(self.clone())
    }

    fn handshake_failed(&self, _: &ConnectionContext, _: &dyn Display) {}
}

impl Session for ThrottlingService {
    fn start(&self, _: Bytes) -> Result<Pending, BadRequest> {
        self.0.fetch_add(1, Ordering::Relaxed);
        let throttle = Limits::default().max_idle / 2;
        Ok(Box::pin(async move {
            Ok(CompletedRequest { outgoing: None, throttle, close_connection: false })
        }))
    }

    fn order(&self, _: &[u8]) -> RequestOrder {
        RequestOrder::Concurrent
    }

    fn outlives_connection(&self, _: &[u8]) -> bool {
        false
    }
}

/// Serves requests that wait and then act. A request is three bytes: the seconds that it waits,
/// whether it outlives its connection, and its outcome. The second field is the tenant.
#[derive(Clone, Debug, Default)]
struct DelayedService(Arc<AtomicUsize>, Option<Arc<str>>);

const SUCCEEDS: u8 = 0;
const FAILS: u8 = 1;
const HANGS_UP: u8 = 2;
const WAITS_FOR_DISK: u8 = 3;
const RUNS_ALONE: u8 = 4;
const COMPUTES: u8 = 5;
const WAITS_AND_THROTTLES: u8 = 6;

impl Service for DelayedService {
    fn connect(&self, _: ConnectionContext) -> Box<dyn Session> {
        Box::new(self.clone())
    }

    fn handshake_failed(&self, _: &ConnectionContext, _: &dyn Display) {}
}

impl Session for DelayedService {
    fn start(&self, frame: Bytes) -> Result<Pending, BadRequest> {
        let acted = Arc::clone(&self.0);
        Ok(Box::pin(async move {
            let wait = sleep(Duration::from_secs(frame[0].into()));
            if matches!(frame[2], WAITS_FOR_DISK | WAITS_AND_THROTTLES) {
                backpressure::apply(wait).await;
            } else if frame[2] == COMPUTES {
                thread::sleep(TIME_SLICE);
            } else {
                wait.await;
            }
            if frame[2] == FAILS {
                return Err("failed".into());
            }
            acted.fetch_add(1, Ordering::Relaxed);
            Ok(CompletedRequest {
                outgoing: None,
                throttle: Duration::from_secs(10) * u32::from(frame[2] == WAITS_AND_THROTTLES),
                close_connection: frame[2] == HANGS_UP,
            })
        }))
    }

    fn order(&self, frame: &[u8]) -> RequestOrder {
        if frame[2] == RUNS_ALONE { RequestOrder::Exclusive } else { RequestOrder::Concurrent }
    }

    fn outlives_connection(&self, frame: &[u8]) -> bool {
        frame[1] == 1
    }

    fn tenant(&self) -> Option<Arc<str>> {
        self.1.clone()
    }

    fn half_closes(&self) -> bool {
        self.1.as_deref() == Some("rejected")
    }

    fn is_recalled(&self) -> bool {
        // The test, the service and the session have one each, and so does each request.
        self.1.as_deref() == Some("recalled") && Arc::strong_count(&self.0) > 4
    }

    fn inherited_throttle(&self) -> Duration {
        Duration::from_secs(u64::from(self.1.as_deref() == Some("throttled")))
    }
}

fn context() -> ConnectionContext {
    ConnectionContext {
        listener: "PLAINTEXT".into(),
        role: ListenerRole::Broker,
        is_internal: false,
        address_limits: AddressLimits::default(),
        peer: SocketAddr::from(([127, 0, 0, 1], 4711)),
        is_encrypted: false,
        principal: Principal::anonymous(),
        certificate: None,
        closer: Closer::default(),
        software: OnceLock::new(),
        busy: BusyTime::default(),
    }
}

fn connect(service: impl Service + 'static) -> DuplexStream {
    let connections = Connections::new(Limits::default(), ConnectionLimits::default());
    let (client, server) = tokio::io::duplex(1024);
    tokio::spawn(async move {
        let (_running, stop) = watch::channel(false);
        serve(Box::new(SlowStream(server)), context(), &connections, &service, stop).await;
    });
    client
}

fn request() -> Vec<u8> {
    [&16_u32.to_be_bytes()[..], &[0; 16]].concat()
}

/// Sends a request and returns the thread time charged to it.
async fn send(client: &mut DuplexStream) -> Duration {
    client.write_all(&request()).await.unwrap();
    Duration::from_nanos(client.read_u64().await.unwrap())
}

#[tokio::test]
async fn charges_io_time_but_not_wait_time() {
    let started = Instant::now();
    let mut client = connect(ChargingService::default());
    let (first, second) = (send(&mut client).await, send(&mut client).await);
    assert!(first >= TRANSFER, "{first:?} for reading a request");
    assert!(second >= TRANSFER * 2, "{second:?} for writing a response and reading a request");
    let took = started.elapsed();
    assert!(first + second + WAIT * 2 <= took, "{first:?} and {second:?} of {took:?}");
}

#[tokio::test(start_paused = true)]
async fn throttled_connection_does_not_time_out() {
    let service = ThrottlingService::default();
    let mut client = connect(service.clone());
    client.write_all(&request().repeat(5)).await.unwrap();
    assert!(client.read_u8().await.is_err(), "the idle timeout eventually expires");
    assert_eq!(service.0.load(Ordering::Relaxed), 5);
}

fn frames(requests: &[[u8; 3]]) -> Vec<u8> {
    let frame = |request: &[u8; 3]| [&16_u32.to_be_bytes()[..], request, &[0; 13]].concat();
    requests.iter().flat_map(frame).collect()
}

/// Sends requests to [`DelayedService`], and closes the connection or waits until the broker does.
/// Returns how many of them took effect.
async fn effects(requests: &[[u8; 3]], client_closes: bool) -> usize {
    let service = DelayedService::default();
    let mut client = connect(service.clone());
    client.write_all(&frames(requests)).await.unwrap();
    if !client_closes {
        assert!(client.read_u8().await.is_err());
    }
    drop(client);
    sleep(Duration::from_secs(300)).await;
    assert_eq!(Arc::strong_count(&service.0), 1, "connection state should be dropped");
    service.0.load(Ordering::Relaxed)
}

#[tokio::test(start_paused = true)]
async fn running_request_completes_after_client_disconnects() {
    assert_eq!(effects(&[[5, 1, SUCCEEDS], [2, 1, SUCCEEDS]], true).await, 2);
    assert_eq!(effects(&[[5, 0, SUCCEEDS]], true).await, 0, "a read-only request is cancelled");
    assert_eq!(effects(&[[200, 1, SUCCEEDS]], true).await, 0, "orphaned request should time out");
}

#[tokio::test(start_paused = true)]
async fn running_request_completes_after_another_closes_connection() {
    assert_eq!(effects(&[[1, 1, FAILS], [5, 1, SUCCEEDS]], false).await, 1);
    assert_eq!(effects(&[[1, 1, HANGS_UP], [5, 1, SUCCEEDS]], false).await, 2);
}

#[tokio::test(start_paused = true)]
async fn request_that_waits_for_disk_pauses_only_its_connection() {
    let service = DelayedService::default();
    let (mut paused, mut other) = (connect(service.clone()), connect(service.clone()));
    let (waiting, quick) = (frames(&[[100, 1, WAITS_FOR_DISK]]), frames(&[[0, 1, SUCCEEDS]]));
    paused.write_all(&[waiting, quick.clone()].concat()).await.unwrap();
    other.write_all(&quick).await.unwrap();
    sleep(Duration::from_secs(99)).await;
    assert_eq!(service.0.load(Ordering::Relaxed), 1);
    sleep(Duration::from_secs(2)).await;
    assert_eq!(service.0.load(Ordering::Relaxed), 3);
}

#[tokio::test(start_paused = true)]
async fn pause_outlasts_wake_up_of_earlier_request() {
    let service = DelayedService::default();
    let mut client = connect(service.clone());
    let requests = frames(&[[1, 1, SUCCEEDS], [100, 1, WAITS_FOR_DISK], [0, 1, SUCCEEDS]]);
    client.write_all(&requests).await.unwrap();
    sleep(Duration::from_secs(99)).await;
    assert_eq!(service.0.load(Ordering::Relaxed), 1);
    sleep(Duration::from_secs(2)).await;
    assert_eq!(service.0.load(Ordering::Relaxed), 3);
}

#[tokio::test(start_paused = true)]
async fn throttle_of_waiting_request_delays_the_next() {
    let service = DelayedService::default();
    let mut client = connect(service.clone());
    client.write_all(&frames(&[[1, 1, WAITS_AND_THROTTLES], [0, 1, SUCCEEDS]])).await.unwrap();
    for completed in 1..=2 {
        sleep(Duration::from_secs(8)).await;
        assert_eq!(service.0.load(Ordering::Relaxed), completed);
    }
}

#[tokio::test(start_paused = true)]
async fn exclusive_request_runs_alone_even_after_disconnect() {
    let service = DelayedService::default();
    let requests = frames(&[[10, 1, SUCCEEDS], [10, 1, RUNS_ALONE], [10, 1, SUCCEEDS]]);
    connect(service.clone()).write_all(&requests).await.unwrap();
    for completed in 1..=3 {
        sleep(Duration::from_secs(11)).await;
        assert_eq!(service.0.load(Ordering::Relaxed), completed);
    }
}

#[tokio::test]
async fn yields_between_pipelined_requests() {
    let service = DelayedService::default();
    let mut client = connect(service.clone());
    client.write_all(&frames(&[[0, 1, COMPUTES]; 10])).await.unwrap();
    let mut saw_partial = false;
    while let completed @ ..10 = service.0.load(Ordering::Relaxed) {
        saw_partial |= completed > 0;
        tokio::task::yield_now().await;
    }
    assert!(saw_partial);
}

#[tokio::test]
async fn tenant_resumes_after_using_up_its_time() {
    let service = DelayedService(Arc::default(), Some("shop".into()));
    let mut client = connect(service.clone());
    client.write_all(&frames(&[[0, 1, COMPUTES]; 20])).await.unwrap();
    client.write_all(&frames(&[[0, 1, HANGS_UP]])).await.unwrap();
    assert!(client.read_u8().await.is_err());
    assert_eq!(service.0.load(Ordering::Relaxed), 21);
}

#[tokio::test(start_paused = true)]
async fn half_closed_connection_runs_requests_until_client_closes() {
    let service = DelayedService(Arc::default(), Some("rejected".into()));
    let mut client = connect(service.clone());
    client.write_all(&frames(&[[0, 1, HANGS_UP]])).await.unwrap();
    assert!(client.read_u8().await.is_err());
    client.write_all(&frames(&[[1, 1, HANGS_UP], [2, 1, SUCCEEDS]])).await.unwrap();
    drop(client);
    sleep(Duration::from_secs(5)).await;
    assert_eq!((service.0.load(Ordering::Relaxed), Arc::strong_count(&service.0)), (3, 1));
}

#[tokio::test(start_paused = true)]
async fn new_connection_inherits_throttle_of_tenant() {
    let service = DelayedService(Arc::default(), Some("throttled".into()));
    let (started, mut client) = (Instant::now(), connect(service.clone()));
    client.write_all(&frames(&[[0, 1, HANGS_UP]])).await.unwrap();
    assert!(client.read_u8().await.is_err());
    assert_eq!((started.elapsed().as_secs(), service.0.load(Ordering::Relaxed)), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn recall_completes_earlier_requests_and_runs_no_later_one() {
    let service = DelayedService(Arc::default(), Some("recalled".into()));
    let mut client = connect(service.clone());
    let requests = frames(&[[5, 0, SUCCEEDS], [0, 1, SUCCEEDS], [0, 1, SUCCEEDS]]);
    client.write_all(&requests).await.unwrap();
    let started = Instant::now();
    assert!(client.read_u8().await.is_err());
    assert_eq!((service.0.load(Ordering::Relaxed), started.elapsed().as_secs()), (1, 5));
}
