//! One window of load from native producers and consumers.

use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kafka::Connection;
use bytes::Bytes;

use super::deployment::Deployment;
use super::session::Session;
use crate::cluster;
use crate::load::{self, BatchShape, Latencies, PARTITIONS, Position, Route};
use crate::measure::BULK;
use crate::measurements::{GB, as_f64};
use crate::report::{CPU, Metric, REQUEST_SIZE, Side};

/// The topic of the producers.
pub(super) const LIVE: &str = "live";
/// How long producers may catch up after a window. Bounds the turn of an overloaded broker.
const GRACE: Duration = Duration::from_secs(1);

/// A system sustains a rate if it achieves this part of it, within [`SUSTAINED_P99_MS`].
const SUSTAINED_SHARE: f64 = 0.97;
const SUSTAINED_P99_MS: f64 = 250.0;
/// The JVM is warm already, except for the code that syncs.
const SYNCED_WARM_UP: Duration = Duration::from_secs(30);

/// A position in the sending order, the connection to a leader, and the request to repeat.
pub(super) type Producer = (i32, Connection, Bytes);

/// A consumer with the Java client's fetch sizes. Its positions persist between windows.
pub(super) struct Consumer {
    connection: Connection,
    topic: &'static str,
    positions: Vec<Position>,
}

impl Consumer {
    /// Divides the partitions on a single broker among `count` consumers, starting at offset 0.
    pub(super) fn group(address: &str, topic: &'static str, count: usize) -> Result<Vec<Self>> {
        let member = |index| {
            let partitions = (0..PARTITIONS).skip(index).step_by(count);
            let start = |partition| Position { partition, offset: 0, end: i64::MAX };
            let connection = Connection::open(address)?;
            Ok(Self { connection, topic, positions: partitions.map(start).collect() })
        };
        (0..count).map(member).collect()
    }

    /// Follows partitions of one broker from their end.
    pub(super) fn at_end(
        mut connection: Connection,
        topic: &'static str,
        partitions: &[i32],
    ) -> Result<Self> {
        let mut positions = Vec::new();
        for &partition in partitions {
            let offset = connection.await_end_offset(topic, partition)?;
            positions.push(Position { partition, offset, end: i64::MAX });
        }
        Ok(Self { connection, topic, positions })
    }

    /// Fetches for `time`. Returns the bytes, and the time until the last of them arrived.
    fn consume(&mut self, time: Duration) -> Result<(u64, Duration)> {
        let started_at = Instant::now();
        let (mut total, mut active) = (0, time);
        while started_at.elapsed() < time {
            let bytes =
                load::fetch_round(&mut self.connection, self.topic, &mut self.positions, BULK)?;
            if bytes > 0 {
                total += bytes;
                active = started_at.elapsed();
            }
        }
        Ok((total, active))
    }
}

/// Open-loop load on [`LIVE`]. Each partition has its own producer connection, so the latencies
/// cover all network threads of a broker.
#[derive(Clone, Copy)]
pub(super) struct Traffic {
    pub shape: BatchShape,
    pub requests_per_second: f64,
    pub time: Duration,
}

/// The measurements of a window.
pub(super) struct Outcome {
    pub p50_ms: f64,
    pub p99_ms: f64,
    /// The acknowledged requests.
    pub requests: u64,
    pub requests_per_second: f64,
    /// The mean size of the Produce requests.
    pub request_bytes: f64,
    pub consumed_mb_per_second: f64,
    /// Per GB produced. It includes the work for the consumers.
    pub cpu_seconds_per_gb: f64,
}

impl Traffic {
    /// Produces while `consumers` fetch.
    pub(super) fn run(
        self,
        deployment: &Deployment,
        consumers: &mut [Consumer],
    ) -> Result<Outcome> {
        let producers = self.connect(&cluster::routes(&deployment.cluster, LIVE)?, LIVE)?;
        self.run_with(deployment, producers, consumers)
    }

    /// Warms up with `window`, halves the rate until every system sustains it, and takes turns.
    /// Kafka with syncs gets the same rate, whether or not it sustains it.
    pub(super) fn compare(
        mut self,
        session: &mut Session,
        deployments: &mut [Deployment],
        workload: &str,
        warm_up: Duration,
        window: impl Fn(Self, &Deployment) -> Result<Outcome>,
    ) {
        session.warm_up_all(deployments, workload, warm_up, |deployment| {
            Ok(window(self, deployment)?.cpu_seconds_per_gb)
        });
        session.add_synced_kafka();
        for kafka in deployments.iter_mut().filter(|it| it.side == Side::Baseline) {
            session.attempt(Side::Synced, &format!("{workload}, warm-up"), |session| {
                kafka.switch_to(Side::Synced)?;
                let cost = || Ok(window(self, kafka)?.cpu_seconds_per_gb);
                session.warm_up(kafka, workload, SYNCED_WARM_UP, cost)
            });
            session.stop_syncing(kafka);
        }
        session.attempt_all(deployments, "find a sustained rate", |deployment| {
            for _ in 0..2 {
                let Outcome { requests_per_second, p99_ms, .. } = window(self, deployment)?;
                let share = requests_per_second / self.requests_per_second;
                if share >= SUSTAINED_SHARE && p99_ms <= SUSTAINED_P99_MS {
                    break;
                }
                self.requests_per_second /= 2.0;
            }
            Ok(())
        });
        session.take_turns(deployments, workload, 3, session.time_share(1), |deployment| {
            let (outcome, usages) = deployment.count_writes(|| window(self, deployment))?;
            let cpu = Metric::cost(CPU, "s/GB");
            let mut samples = vec![
                (cpu, outcome.cpu_seconds_per_gb),
                (Metric::cost("produce p50", "ms"), outcome.p50_ms),
                (Metric::cost("produce p99", "ms"), outcome.p99_ms),
                (Metric::check("achieved rate", "requests/s"), outcome.requests_per_second),
                (Metric::context(REQUEST_SIZE, "bytes"), outcome.request_bytes),
            ];
            if outcome.consumed_mb_per_second > 0.0 {
                samples.push((Metric::check("consumed", "MB/s"), outcome.consumed_mb_per_second));
            }
            // All brokers share the volume, and each stores every request.
            let copies = as_f64(outcome.requests * deployment.cluster.brokers().len() as u64);
            for usage in usages {
                samples.extend(usage.per_request("broker", copies, outcome.request_bytes));
            }
            Ok(samples)
        });
    }

    /// Like [`Traffic::run`], with other producers. The shape describes their mean request.
    pub(super) fn run_with(
        self,
        deployment: &Deployment,
        producers: Vec<Producer>,
        consumers: &mut [Consumer],
    ) -> Result<Outcome> {
        let cluster = &deployment.cluster;
        let frame_bytes: usize = producers.iter().map(|(_, _, frame)| frame.len()).sum();
        let request_bytes = frame_bytes as f64 / producers.len() as f64;
        let cpu_before = cluster.cpu_seconds()?;
        deployment.supervise(|| {
            thread::scope(|scope| {
                let consumers: Vec<_> = consumers
                    .iter_mut()
                    .map(|consumer| scope.spawn(move || consumer.consume(self.time)))
                    .collect();
                let started_at = Instant::now();
                let Latencies { histogram, batches } = self.produce(producers)?;
                let requests_per_second = as_f64(batches) / started_at.elapsed().as_secs_f64();
                let cpu = cluster.cpu_seconds()? - cpu_before;
                let (mut consumed, mut longest) = (0.0, Duration::from_nanos(1));
                for consumer in consumers {
                    let (bytes, time) =
                        consumer.join().map_err(|_| Failure::new("a consumer panicked"))??;
                    consumed += as_f64(bytes);
                    longest = longest.max(time);
                }
                let gigabytes = self.shape.bytes(batches) / GB;
                Ok(Outcome {
                    p50_ms: as_f64(histogram.value_at_quantile(0.5)) / 1e3,
                    p99_ms: as_f64(histogram.value_at_quantile(0.99)) / 1e3,
                    requests: batches,
                    requests_per_second,
                    request_bytes,
                    consumed_mb_per_second: consumed / 1e6 / longest.as_secs_f64(),
                    cpu_seconds_per_gb: cpu / gigabytes,
                })
            })
        })
    }

    /// Precedes the window, so that encoding and connecting do not lower the achieved rate.
    pub(super) fn connect(self, routes: &[Route], topic: &str) -> Result<Vec<Producer>> {
        let mut producers = Vec::new();
        for route in routes {
            let frames = self.shape.frames(topic, &route.partitions)?;
            for (partition, frame) in route.partitions.iter().zip(frames) {
                let mut connection = Connection::open(&route.address)?;
                // Waits until the broker has accepted the connection.
                connection.brokers()?;
                producers.push((*partition, connection, frame));
            }
        }
        Ok(producers)
    }

    /// When a request is due, from the start of the window. The producers take turns.
    pub(super) fn due(self, index: i32) -> Duration {
        Duration::from_secs_f64(f64::from(index) / self.requests_per_second)
    }

    pub(super) fn produce(self, producers: Vec<Producer>) -> Result<Latencies> {
        let start = Instant::now();
        let (end, count) = (start + self.time, producers.len());
        let due = move |index: i32| start + self.due(index);
        thread::scope(|scope| {
            let workers = producers.into_iter().map(|(position, connection, frame)| {
                // The producers interleave, so that requests are evenly spaced.
                let indexes = (position..).step_by(count);
                let schedule = indexes.map(due).take_while(move |at| *at < end);
                scope.spawn(move || send_on_schedule(connection, &frame, schedule, end + GRACE))
            });
            Latencies::merge(workers.collect())
        })
    }
}

/// Sends `frame` at each time of `schedule`, with at most [`load::IN_FLIGHT`] requests in flight.
/// Requests that are still unsent at `cutoff` count with their delay so far, but not as batches.
fn send_on_schedule(
    mut writer: Connection,
    frame: &[u8],
    schedule: impl Iterator<Item = Instant>,
    cutoff: Instant,
) -> Result<Latencies> {
    let Ok(mut reader) = writer.try_clone() else {
        // Two threads cannot share a TLS session, so it has one request in flight.
        let mut latencies = Latencies::empty()?;
        for due in schedule {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            if Instant::now() < cutoff {
                writer.send(frame)?;
                load::expect_acknowledged(&mut writer)?;
                latencies.batches += 1;
            }
            latencies.histogram.saturating_record(u64::try_from(due.elapsed().as_micros())?);
        }
        return Ok(latencies);
    };
    thread::scope(|scope| {
        // The reading thread holds one more.
        let (queue, requests) = mpsc::sync_channel::<(Instant, bool)>(load::IN_FLIGHT - 1);
        let reading = scope.spawn(move || -> Result<Latencies> {
            let mut latencies = Latencies::empty()?;
            for (due, is_sent) in requests {
                if is_sent {
                    load::expect_acknowledged(&mut reader)?;
                    latencies.batches += 1;
                }
                latencies.histogram.saturating_record(u64::try_from(due.elapsed().as_micros())?);
            }
            Ok(latencies)
        });
        for due in schedule {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            let is_sent = Instant::now() < cutoff;
            if queue.send((due, is_sent)).is_err() {
                break;
            }
            if is_sent {
                writer.send(frame)?;
            }
        }
        drop(queue);
        reading.join().map_err(|_| Failure::new("the reading thread panicked"))?
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsent_requests_count_as_latency_but_not_as_throughput() {
        let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let connection = Connection::open(&silent.local_addr().unwrap().to_string()).unwrap();
        let now = Instant::now();
        let schedule = std::iter::repeat_n(now - Duration::from_secs(2), 20);
        let latencies = send_on_schedule(connection, b"frame", schedule, now).unwrap();
        assert_eq!((latencies.batches, latencies.histogram.len()), (0, 20));
        assert!(latencies.histogram.min() > 1_900_000);
    }
}
