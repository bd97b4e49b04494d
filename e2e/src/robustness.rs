//! Hostile input: invalid lengths, partial requests, slow readers and writers, and 1,000 idle
//! connections. The broker must keep serving a well-behaved client, bound its memory and leak no
//! secrets.

mod secrets;
mod stalled;

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::results::Tally;
use barnabas_testkit::{ensure, usage};
use barnabas_wire::api::api_versions::ApiVersionsRequest;
use barnabas_wire::api::metadata::MetadataRequest;
use barnabas_wire::{Request, encode_request};

/// Maximum growth of the broker's resident memory.
const GROWTH_MAX_MIB: f64 = 100.0;
/// The default depends on the machine's memory.
const REQUEST_MEMORY: &str = "queued.max.request.bytes=104857600";
/// Response timeout of the well-behaved client.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
const IDLE_CONNECTIONS: usize = 1_000;
const SLOW_READERS: usize = 50;
const HALF_REQUESTS: usize = 200;
/// Size in bytes and count of half-sent requests: small ones that are read immediately, typical
/// produce requests, and the maximum size.
const HALVES: [(usize, usize); 4] =
    [(64 << 10, 200), (1 << 20, 100), (20 << 20, 10), (100 << 20, 10)];
/// Write timeout for data that the broker does not read.
const UNREAD: Duration = Duration::from_millis(100);
const RANDOM_FRAMES: usize = 2_000;

/// A named attack, which returns the connections to hold open.
type Attack = (&'static str, fn(SocketAddr) -> Result<Vec<TcpStream>>);

const ATTACKS: &[Attack] = &[
    ("absurd lengths", absurd_lengths),
    ("announced requests", announced_requests),
    ("half requests", half_requests),
    ("random frames", random_frames),
    ("slow writers", slow_writers),
    ("slow readers", slow_readers),
    ("1,000 idle connections", idle_connections),
];

/// Runs each attack in turn against fresh brokers.
///
/// # Errors
///
/// Fails if the first broker does not start.
pub fn run(binary: &Path) -> Result<Tally> {
    let mut tally = Tally::default();
    attack(binary, &mut tally)?;
    stalled::run(binary, &mut tally);
    secrets::run(binary, &mut tally);
    Ok(tally)
}

fn attack(binary: &Path, tally: &mut Tally) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let mut broker = Broker::start(binary, dir.path(), &[REQUEST_MEMORY])?;
    let pid = broker.pid().context("the broker has exited")?;
    let probe = ProbeClient::start(broker.address());
    let before = usage::resident_mib(pid)?;
    for (name, attack) in ATTACKS {
        tally.check(name, || {
            let responses = probe.responses();
            // Hold the hostile connections open until the well-behaved client has been served.
            let _streams = attack(broker.address())?;
            probe.wait_for(responses + 20)?;
            let growth = usage::resident_mib(pid)? - before;
            println!("    {growth:+.0} MiB");
            ensure!(growth <= GROWTH_MAX_MIB, "grew by {growth:.0} MiB, not {GROWTH_MAX_MIB}");
            Ok(())
        });
    }
    tally.check("a concurrent well-behaved client", || {
        let slowest = probe.stop()?;
        println!("    slowest response: {slowest:?}");
        Ok(())
    });
    tally.check("clean shutdown", || broker.terminate());
    Ok(())
}

/// Sends frames with oversized, negative or overstated lengths, and arrays that claim two billion
/// elements.
fn absurd_lengths(address: SocketAddr) -> Result<Vec<TcpStream>> {
    let mut streams = Vec::new();
    for length in [i32::MAX, i32::MIN, -1, 0, 1, 200 << 20, 99 << 20] {
        for body in [&b""[..], &[0, 3, 0, 9, 0, 0, 0, 1, 255, 255, 0, 255, 255, 255, 255, 15]] {
            let mut stream = connect(address)?;
            // The broker may legitimately disconnect before the write completes.
            let _closed = stream.write_all(&length.to_be_bytes());
            let _closed = stream.write_all(body);
            streams.push(stream);
        }
    }
    Ok(streams)
}

/// Sends the first half of requests of each size.
fn half_requests(address: SocketAddr) -> Result<Vec<TcpStream>> {
    let mut streams = Vec::new();
    for (size, count) in HALVES {
        let half = vec![0; size / 2];
        for _ in 0..count {
            let mut stream = connect(address)?;
            stream.set_write_timeout(Some(UNREAD))?;
            stream.write_all(&i32::try_from(size)?.to_be_bytes())?;
            // Data beyond the broker's memory budget stays in the socket.
            let _unread = stream.write_all(&half);
            streams.push(stream);
        }
    }
    Ok(streams)
}

/// Announces large requests but sends only a few bytes.
fn announced_requests(address: SocketAddr) -> Result<Vec<TcpStream>> {
    (0..HALF_REQUESTS)
        .map(|at| {
            let mut stream = connect(address)?;
            stream.write_all(&(64_i32 << 20).to_be_bytes())?;
            stream.write_all(&vec![0; at % 64])?;
            Ok(stream)
        })
        .collect()
}

/// Sends complete frames with random bodies for every API key.
fn random_frames(address: SocketAddr) -> Result<Vec<TcpStream>> {
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut next = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state
    };
    for _ in 0..RANDOM_FRAMES {
        let length = usize::try_from(next() % 300)?;
        let mut body: Vec<u8> = (0..length).map(|_| next().to_le_bytes()[0]).collect();
        if let [first, second, third, fourth, ..] = body.as_mut_slice() {
            (*first, *second) = (0, next().to_le_bytes()[0] % 94);
            (*third, *fourth) = (0, next().to_le_bytes()[0] % 16);
        }
        let mut stream = connect(address)?;
        stream.write_all(&i32::try_from(length)?.to_be_bytes())?;
        let _closed = stream.write_all(&body);
    }
    Ok(Vec::new())
}

/// Peers that send a large request byte by byte: each wakes the broker for next to nothing.
fn slow_writers(address: SocketAddr) -> Result<Vec<TcpStream>> {
    let mut writers = announced_requests(address)?;
    for _ in 0..100 {
        for writer in &mut writers {
            writer.write_all(&[0])?;
        }
        thread::sleep(Duration::from_millis(10));
    }
    Ok(writers)
}

/// Peers that send many requests and never read the responses.
fn slow_readers(address: SocketAddr) -> Result<Vec<TcpStream>> {
    let frame = frame(1, &ApiVersionsRequest::default(), 3)?;
    (0..SLOW_READERS)
        .map(|_| {
            let mut stream = connect(address)?;
            stream.set_write_timeout(Some(Duration::from_millis(200)))?;
            let burst = frame.repeat(500);
            // The broker stops reading when its responses back up.
            while stream.write_all(&burst).is_ok() {}
            Ok(stream)
        })
        .collect()
}

fn idle_connections(address: SocketAddr) -> Result<Vec<TcpStream>> {
    (0..IDLE_CONNECTIONS).map(|_| connect(address)).collect()
}

/// A well-behaved client that polls metadata and expects responses within [`PROBE_TIMEOUT`].
struct ProbeClient {
    responses: Arc<AtomicUsize>,
    stop: Arc<AtomicBool>,
    thread: thread::JoinHandle<Result<Duration>>,
}

impl ProbeClient {
    fn start(address: SocketAddr) -> Self {
        let responses = Arc::new(AtomicUsize::new(0));
        let stop = Arc::new(AtomicBool::new(false));
        let (count, ended) = (Arc::clone(&responses), Arc::clone(&stop));
        let thread = thread::spawn(move || {
            let mut stream = connect(address)?;
            let mut slowest = Duration::ZERO;
            while !ended.load(Ordering::Relaxed) {
                let sent = Instant::now();
                request_metadata(&mut stream)?;
                // New connections must be served too.
                request_metadata(&mut connect(address)?)?;
                slowest = slowest.max(sent.elapsed());
                count.fetch_add(1, Ordering::Relaxed);
                thread::sleep(Duration::from_millis(10));
            }
            Ok(slowest)
        });
        Self { responses, stop, thread }
    }

    fn responses(&self) -> usize {
        self.responses.load(Ordering::Relaxed)
    }

    fn wait_for(&self, count: usize) -> Result<()> {
        let deadline = Instant::now() + Duration::from_secs(20);
        while self.responses() < count {
            if self.thread.is_finished() || Instant::now() > deadline {
                return Err(Failure::new("the well-behaved client was not served"));
            }
            thread::sleep(Duration::from_millis(5));
        }
        Ok(())
    }

    fn stop(self) -> Result<Duration> {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().map_err(|_| Failure::new("the well-behaved client panicked"))?
    }
}

fn request_metadata(stream: &mut TcpStream) -> Result<()> {
    stream.write_all(&frame(7, &MetadataRequest::default(), 9)?)?;
    let mut size = [0; 4];
    stream.read_exact(&mut size)?;
    let mut body = vec![0; usize::try_from(i32::from_be_bytes(size))?];
    stream.read_exact(&mut body)?;
    if body.get(..4) == Some(&7_i32.to_be_bytes()) {
        return Ok(());
    }
    Err(Failure::new("the response has the wrong correlation id"))
}

fn connect(address: SocketAddr) -> Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&address, PROBE_TIMEOUT)?;
    stream.set_read_timeout(Some(PROBE_TIMEOUT))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

fn frame<R: Request>(correlation_id: i32, request: &R, version: i16) -> Result<Vec<u8>> {
    Ok(encode_request(version, correlation_id, Some("e2e"), request)?.bytes.to_vec())
}
