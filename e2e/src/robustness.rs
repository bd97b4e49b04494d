//! Hostile input: peers that send absurd lengths or half requests, that write or read slowly, and a
//! thousand idle connections. All the while an honest client goes on, and the broker's memory
//! stays in bounds. Nor may anybody come to know a password.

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

/// Growth of the broker's resident memory at most, in MiB.
const GROWTH_MAX_MIB: f64 = 100.0;
/// What the honest client waits for one answer at most.
const HONEST_MAX: Duration = Duration::from_secs(2);
const IDLE_CONNECTIONS: usize = 1_000;
const SLOW_READERS: usize = 50;
const HALF_REQUESTS: usize = 200;
/// Half requests by size in bytes, and how many of each: those that a broker reads without further
/// ado, those of a producer, and the largest that it allows.
const HALVES: [(usize, usize); 4] =
    [(64 << 10, 200), (1 << 20, 100), (20 << 20, 10), (100 << 20, 10)];
/// How long a peer tries to send what the broker does not read.
const UNREAD: Duration = Duration::from_millis(100);
const RANDOM_FRAMES: usize = 2_000;

/// An attack on a broker: its name, and what it does while the honest client goes on.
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

/// Attacks fresh brokers of this binary in every way, one after the other.
///
/// # Errors
/// When the first broker does not start.
pub fn run(binary: &Path) -> Result<Tally> {
    let mut tally = Tally::default();
    attack(binary, &mut tally)?;
    stalled::run(binary, &mut tally);
    secrets::run(binary, &mut tally);
    Ok(tally)
}

fn attack(binary: &Path, tally: &mut Tally) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let mut broker = Broker::start(binary, folder.path(), &[])?;
    let pid = broker.pid().context("the broker has ended")?;
    let honest = Honest::start(broker.address());
    let before = usage::resident_mib(pid)?;
    for (name, attack) in ATTACKS {
        tally.check(name, || {
            let answered = honest.answered();
            // The hostile connections stay open until the honest client was served beside them.
            let _held = attack(broker.address())?;
            honest.wait_for(answered + 20)?;
            let growth = usage::resident_mib(pid)? - before;
            println!("    {growth:+.0} MiB");
            ensure!(growth <= GROWTH_MAX_MIB, "grew by {growth:.0} MiB, not {GROWTH_MAX_MIB}");
            Ok(())
        });
    }
    tally.check("an honest client beside them", || {
        let slowest = honest.stop()?;
        println!("    its slowest answer took {slowest:?}");
        Ok(())
    });
    tally.check("the broker ends in order", || broker.terminate());
    Ok(())
}

/// Frames whose length is beyond any limit, negative or larger than what follows, each with arrays
/// that claim two thousand million elements.
fn absurd_lengths(address: SocketAddr) -> Result<Vec<TcpStream>> {
    let mut held = Vec::new();
    for length in [i32::MAX, i32::MIN, -1, 0, 1, 200 << 20, 99 << 20] {
        for body in [&b""[..], &[0, 3, 0, 9, 0, 0, 0, 1, 255, 255, 0, 255, 255, 255, 255, 15]] {
            let mut stream = connect(address)?;
            // The broker may hang up before everything is written: that is a fair answer.
            let _refused = stream.write_all(&length.to_be_bytes());
            let _refused = stream.write_all(body);
            held.push(stream);
        }
    }
    Ok(held)
}

/// Requests of which half is sent, of every size.
fn half_requests(address: SocketAddr) -> Result<Vec<TcpStream>> {
    let mut held = Vec::new();
    for (size, count) in HALVES {
        let half = vec![0; size / 2];
        for _ in 0..count {
            let mut stream = connect(address)?;
            stream.set_write_timeout(Some(UNREAD))?;
            stream.write_all(&i32::try_from(size)?.to_be_bytes())?;
            // What has no room in the broker's memory stays in the socket.
            let _unread = stream.write_all(&half);
            held.push(stream);
        }
    }
    Ok(held)
}

/// Large requests that end soon after they began.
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

/// Whole frames with random content behind every API's key.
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
        let _refused = stream.write_all(&body);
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

/// Peers that ask a lot and take nothing of the answers.
fn slow_readers(address: SocketAddr) -> Result<Vec<TcpStream>> {
    let frame = frame(1, &ApiVersionsRequest::default(), 3)?;
    (0..SLOW_READERS)
        .map(|_| {
            let mut stream = connect(address)?;
            stream.set_write_timeout(Some(Duration::from_millis(200)))?;
            let burst = frame.repeat(500);
            // The broker stops to read when its answers are not taken.
            while stream.write_all(&burst).is_ok() {}
            Ok(stream)
        })
        .collect()
}

fn idle_connections(address: SocketAddr) -> Result<Vec<TcpStream>> {
    (0..IDLE_CONNECTIONS).map(|_| connect(address)).collect()
}

/// A client that asks for metadata again and again, each time within [`HONEST_MAX`].
struct Honest {
    answered: Arc<AtomicUsize>,
    stop: Arc<AtomicBool>,
    thread: thread::JoinHandle<Result<Duration>>,
}

impl Honest {
    fn start(address: SocketAddr) -> Self {
        let answered = Arc::new(AtomicUsize::new(0));
        let stop = Arc::new(AtomicBool::new(false));
        let (count, ended) = (Arc::clone(&answered), Arc::clone(&stop));
        let thread = thread::spawn(move || {
            let mut stream = connect(address)?;
            let mut slowest = Duration::ZERO;
            while !ended.load(Ordering::Relaxed) {
                let asked = Instant::now();
                ask(&mut stream)?;
                // A new connection is served as well as an old one.
                ask(&mut connect(address)?)?;
                slowest = slowest.max(asked.elapsed());
                count.fetch_add(1, Ordering::Relaxed);
                thread::sleep(Duration::from_millis(10));
            }
            Ok(slowest)
        });
        Self { answered, stop, thread }
    }

    fn answered(&self) -> usize {
        self.answered.load(Ordering::Relaxed)
    }

    fn wait_for(&self, count: usize) -> Result<()> {
        let deadline = Instant::now() + Duration::from_secs(20);
        while self.answered() < count {
            if self.thread.is_finished() || Instant::now() > deadline {
                return Err(Failure::new("the honest client was not served"));
            }
            thread::sleep(Duration::from_millis(5));
        }
        Ok(())
    }

    fn stop(self) -> Result<Duration> {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().map_err(|_| Failure::new("the honest client panicked"))?
    }
}

fn ask(stream: &mut TcpStream) -> Result<()> {
    stream.write_all(&frame(7, &MetadataRequest::default(), 9)?)?;
    let mut size = [0; 4];
    stream.read_exact(&mut size)?;
    let mut body = vec![0; usize::try_from(i32::from_be_bytes(size))?];
    stream.read_exact(&mut body)?;
    if body.get(..4) == Some(&7_i32.to_be_bytes()) {
        return Ok(());
    }
    Err(Failure::new("the honest client got somebody else's answer"))
}

fn connect(address: SocketAddr) -> Result<TcpStream> {
    let stream = TcpStream::connect_timeout(&address, HONEST_MAX)?;
    stream.set_read_timeout(Some(HONEST_MAX))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

fn frame<R: Request>(correlation_id: i32, request: &R, version: i16) -> Result<Vec<u8>> {
    Ok(encode_request(version, correlation_id, Some("e2e"), request)?.bytes.to_vec())
}
