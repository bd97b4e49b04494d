//! A verifying open-loop load generator: an idempotent producer and a consumer with the Java
//! client's default timeouts. Checks that every acknowledged record is stored once, in key order,
//! and that no consumed record ever changes.

mod client;
mod connection;
mod consumer;
mod history;
mod producer;
mod record;
mod remote;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use backon::{BackoffBuilder, ExponentialBuilder};
use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, TcpDialer};
use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;

use crate::error::{Context, Failure, Result};
use crate::fail;
use client::Client;
use consumer::Reader;
use producer::{Due, PartitionProducer};

pub use history::{Ack, ConsistencyReport, History};
pub use remote::{Remote, serve};

/// Timeout for all acknowledged records to become readable.
const READ_TIMEOUT: Duration = Duration::from_secs(60);
const FIRST_ACK_TIMEOUT: Duration = Duration::from_secs(30);
/// Higher latencies are clamped to this value.
const LATENCY_MAX_MICROS: u64 = 600_000_000;

/// Exponential backoff with ±20% jitter, as in the Java client (KIP-580).
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    /// The delay after the first failure.
    pub initial: Duration,
    /// The maximum delay.
    pub max: Duration,
}

impl Backoff {
    fn delay(&self, failures: u32) -> Duration {
        let mut delays = ExponentialBuilder::new()
            .with_min_delay(self.initial)
            .with_max_delay(self.max)
            .without_max_times()
            .build();
        let delay = delays.nth(failures.min(16) as usize).unwrap_or(self.max);
        // backon's own jitter adds up to 100%, which would inflate the measured failover times.
        let nanos = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().subsec_nanos();
        let jitter = f64::from(nanos / 1_000 % 400) / 1_000.0 - 0.2;
        delay.mul_f64(1.0 + jitter)
    }
}

/// Client timeouts and backoffs.
#[derive(Clone, Copy, Debug)]
pub struct Timeouts {
    /// `request.timeout.ms`.
    pub request: Duration,
    /// `socket.connection.setup.timeout.ms`.
    pub connect: Duration,
    /// `delivery.timeout.ms`.
    pub delivery: Duration,
    /// `metadata.max.age.ms`.
    pub metadata_age: Duration,
    /// `retry.backoff.ms`, `retry.backoff.max.ms`.
    pub retry: Backoff,
    /// `reconnect.backoff.ms`, `reconnect.backoff.max.ms`.
    pub reconnect: Backoff,
}

impl Timeouts {
    /// The Java client's defaults.
    pub const DEFAULT: Self = Self {
        request: Duration::from_secs(30),
        connect: Duration::from_secs(10),
        delivery: Duration::from_secs(120),
        metadata_age: Duration::from_secs(300),
        retry: Backoff { initial: Duration::from_millis(100), max: Duration::from_secs(1) },
        reconnect: Backoff { initial: Duration::from_millis(50), max: Duration::from_secs(1) },
    };

    /// One-second timeouts, so that failover from a hung broker measures the cluster and not the
    /// client.
    pub const SHORT: Self = Self {
        request: Duration::from_secs(1),
        connect: Duration::from_secs(1),
        metadata_age: Duration::from_millis(500),
        ..Self::DEFAULT
    };
}

/// Load generator options.
#[derive(Clone, Debug)]
pub struct Options {
    /// The bootstrap servers.
    pub bootstrap: Vec<String>,
    /// The topic, which exists and is empty.
    pub topic: String,
    /// The topic's partition count.
    pub partitions: i32,
    /// Records per second.
    pub rate: f64,
    /// The value size in bytes.
    pub record_bytes: usize,
    /// The clients' timeouts.
    pub timeouts: Timeouts,
    /// Opens the clients' connections.
    pub dialer: Arc<dyn Dialer>,
}

impl Options {
    /// Creates options for 1,000 small records per second with default timeouts.
    pub fn new(bootstrap: &[String], topic: &str, partitions: i32) -> Self {
        Self {
            bootstrap: bootstrap.to_vec(),
            topic: topic.to_owned(),
            partitions,
            rate: 1_000.0,
            record_bytes: 100,
            timeouts: Timeouts::DEFAULT,
            dialer: Arc::new(TcpDialer),
        }
    }
}

/// `linger.ms`.
const LINGER: Duration = Duration::from_millis(5);
const KEYS_PER_PARTITION: u64 = 4;

/// Separate clients, because a waiting fetch would block produce requests on a shared connection.
#[derive(Clone)]
struct Clients {
    producing: Arc<Client>,
    reading: Arc<Client>,
}

/// A running load generator.
pub struct Load {
    clients: Clients,
    history: Arc<Mutex<History>>,
    partitions: Vec<i32>,
    stop: oneshot::Sender<()>,
    thread: JoinHandle<Result<ConsistencyReport>>,
}

/// The result of a load run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LoadReport {
    /// The result of the consistency check.
    pub verdict: ConsistencyReport,
    /// Median latency from scheduled send to acknowledgement.
    pub p50_ms: f64,
    /// The 99th percentile of that latency.
    pub p99_ms: f64,
    /// The maximum of that latency.
    pub max_ms: f64,
}

impl LoadReport {
    /// Like [`Self::ensure_safe`], but also requires every send to be acknowledged.
    ///
    /// # Errors
    ///
    /// Fails if a send failed or a guarantee was violated.
    pub fn ensure_all_delivered(&self) -> Result<()> {
        self.ensure_safe()?;
        let failed = self.verdict.failed;
        if failed > 0 {
            fail!("{failed} sends failed");
        }
        Ok(())
    }

    /// Checks that no acknowledged record was lost, duplicated or reordered.
    ///
    /// # Errors
    ///
    /// Fails if a guarantee was violated.
    pub fn ensure_safe(&self) -> Result<()> {
        if !self.verdict.is_safe() {
            fail!("{:#?}", self.verdict);
        }
        Ok(())
    }
}

impl Load {
    /// Starts a load and waits until every partition has acknowledged a record.
    ///
    /// # Errors
    ///
    /// Fails if that takes more than 30 s.
    pub fn start(options: &Options) -> Result<Self> {
        let history = Arc::new(Mutex::new(History::default()));
        let (stop, stopped) = oneshot::channel();
        let client = || Arc::new(Client::new(options));
        let clients = Clients { producing: client(), reading: client() };
        let (thread_options, thread_clients, thread_history) =
            (options.clone(), clients.clone(), Arc::clone(&history));
        let thread = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(run(&thread_options, &thread_clients, &thread_history, stopped))
        });
        let partitions = (0..options.partitions).collect();
        let load = Self { clients, history, partitions, stop, thread };
        load.await_resumed(&load.partitions, Instant::now(), FIRST_ACK_TIMEOUT)?;
        Ok(load)
    }

    /// Reconnects the clients one at a time with `dialer`, without pausing the send schedule.
    ///
    /// # Errors
    ///
    /// Fails if records do not flow again within 30 s.
    pub fn reconnect(&self, dialer: &Arc<dyn Dialer>) -> Result<()> {
        for client in [&self.clients.producing, &self.clients.reading] {
            client.reconnect(Arc::clone(dialer));
            self.await_resumed(&self.partitions, Instant::now(), FIRST_ACK_TIMEOUT)?;
        }
        Ok(())
    }

    /// All partitions.
    pub fn partitions(&self) -> &[i32] {
        &self.partitions
    }

    /// Waits until each partition has acknowledged a record scheduled at or after `from`. Returns
    /// the time from `from` until the last partition did.
    ///
    /// # Errors
    ///
    /// Fails if `limit` elapses or the load stops.
    pub fn await_resumed(
        &self,
        partitions: &[i32],
        from: Instant,
        limit: Duration,
    ) -> Result<Duration> {
        loop {
            if let Some(time) = self.history().resumed(partitions, from) {
                return Ok(time);
            }
            if self.thread.is_finished() {
                fail!("the load generator stopped");
            }
            if from.elapsed() > limit {
                let violations = self.history().violations().join("; ");
                fail!(
                    "{partitions:?} do not all acknowledge a record within {limit:?}; {violations}"
                );
            }
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// The maximum latency of these partitions' records scheduled in `from..to`.
    pub fn longest_wait(&self, partitions: &[i32], from: Instant, to: Instant) -> Duration {
        let history = self.history();
        let acks = history.acks().iter().filter(|ack| partitions.contains(&ack.partition));
        let waits = acks.filter(|ack| ack.due >= from && ack.due < to).map(|ack| ack.at - ack.due);
        waits.max().unwrap_or_default()
    }

    /// Stops producing, waits for pending sends, then reads back and verifies the topic.
    ///
    /// # Errors
    ///
    /// Fails if the topic cannot be read.
    pub fn finish(self) -> Result<LoadReport> {
        // If the thread has already stopped, its result has the cause.
        let _ignored = self.stop.send(());
        let verdict = self.thread.join().map_err(|_| Failure::new("the load panicked"))??;
        let history = self.history.lock().unpoisoned();
        build_report(verdict, &history)
    }

    fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock().unpoisoned()
    }
}

fn build_report(verdict: ConsistencyReport, history: &History) -> Result<LoadReport> {
    let mut latencies = Histogram::<u64>::new_with_bounds(1, LATENCY_MAX_MICROS, 3)
        .map_err(|error| Failure::new(format!("{error:?}")))?;
    for ack in history.acks() {
        let micros = u64::try_from((ack.at - ack.due).as_micros()).unwrap_or(u64::MAX);
        latencies.saturating_record_n(micros.max(1), u64::from(ack.records));
    }
    #[expect(clippy::cast_precision_loss, reason = "far below 2^52")]
    let ms = |micros: u64| micros as f64 / 1e3;
    Ok(LoadReport {
        verdict,
        p50_ms: ms(latencies.value_at_quantile(0.5)),
        p99_ms: ms(latencies.value_at_quantile(0.99)),
        max_ms: ms(latencies.max()),
    })
}

async fn run(
    options: &Options,
    clients: &Clients,
    history: &Arc<Mutex<History>>,
    stopped: oneshot::Receiver<()>,
) -> Result<ConsistencyReport> {
    let Clients { producing, reading } = clients;
    for client in [producing, reading] {
        client.request_metadata();
        tokio::spawn(Arc::clone(client).refresh_metadata());
    }
    let producer = producing.producer_id().await;
    let (stop_consumers, consumers_stopped) = watch::channel(false);
    let (mut queues, mut producers, mut consumers) = (Vec::new(), JoinSet::new(), JoinSet::new());
    for partition in 0..options.partitions {
        let (due, records) = mpsc::unbounded_channel();
        let bytes = options.record_bytes;
        producers.spawn(
            PartitionProducer::new(producing, history, partition, bytes, producer, records).run(),
        );
        let reader = Reader::new(reading, partition);
        consumers.spawn(reader.follow(Arc::clone(history), consumers_stopped.clone()));
        queues.push(due);
    }
    generate(options, history, &queues, stopped).await;
    drop(queues);
    producers.join_all().await;
    stop_consumers.send(true).context("all consumers exited early")?;
    consumers.join_all().await;

    let mut logs = BTreeMap::new();
    for partition in 0..options.partitions {
        let end = history.lock().unpoisoned().end_seen(partition);
        let reader = Reader::new(reading, partition);
        logs.insert(partition, reader.read_all(end, READ_TIMEOUT).await?);
    }
    Ok(history.lock().unpoisoned().verify(&logs))
}

/// Queues each record on schedule, regardless of earlier acknowledgements.
async fn generate(
    options: &Options,
    history: &Arc<Mutex<History>>,
    queues: &[mpsc::UnboundedSender<Due>],
    mut stopped: oneshot::Receiver<()>,
) {
    let start = tokio::time::Instant::now();
    let partitions = queues.len() as u64;
    let mut next = 0_u64;
    loop {
        tokio::select! {
            biased;
            _ = &mut stopped => return,
            () = tokio::time::sleep(LINGER) => {}
        }
        let mut batches: BTreeMap<u64, Due> = BTreeMap::new();
        loop {
            #[expect(clippy::cast_precision_loss, reason = "far below 2^52")]
            let at = start + Duration::from_secs_f64(next as f64 / options.rate);
            if at > tokio::time::Instant::now() {
                break;
            }
            let partition = next % partitions;
            let key = partition + partitions * (next / partitions % KEYS_PER_PARTITION);
            let key = u32::try_from(key).unwrap_or(u32::MAX);
            let id = history.lock().unpoisoned().sent(key);
            let batch = batches.entry(partition).or_insert(Due { at, ids: Vec::new() });
            batch.ids.push(id);
            next += 1;
        }
        for (queue, due) in queues
            .iter()
            .zip(0..)
            .filter_map(|(queue, partition)| Some((queue, batches.remove(&partition)?)))
        {
            // Producers run until their channel closes, so this cannot fail.
            let _open = queue.send(due);
        }
    }
}
