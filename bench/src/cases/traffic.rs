//! One window of load from native producers and consumers.

use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kafka::Connection;
use bytes::Bytes;

use super::deployment::Deployment;
use crate::cluster;
use crate::load::{self, BatchShape, FetchLimits, Latencies, PARTITIONS, Position, Route};
use crate::measurements::{GB, as_f64};

/// The topic of the producers.
pub(super) const LIVE: &str = "live";
/// How long producers may catch up after a window. Bounds the turn of an overloaded broker.
const GRACE: Duration = Duration::from_secs(1);

/// A partition, the connection to its leader, and the request to repeat.
type Producer = (i32, Connection, Bytes);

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

    /// Fetches for `time`. Returns the bytes, and the time until the last of them arrived.
    fn consume(&mut self, time: Duration) -> Result<(u64, Duration)> {
        let limits = FetchLimits { partitions: usize::MAX, bytes: 1 << 20 };
        let started_at = Instant::now();
        let (mut total, mut active) = (0, time);
        while started_at.elapsed() < time {
            let bytes =
                load::fetch_round(&mut self.connection, self.topic, &mut self.positions, limits)?;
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
    pub requests_per_second: f64,
    pub consumed_mb_per_second: f64,
    /// Per GB produced or consumed.
    pub cpu_seconds_per_gb: f64,
}

impl Traffic {
    /// Produces while `consumers` fetch.
    pub(super) fn run(
        self,
        deployment: &Deployment,
        consumers: &mut [Consumer],
    ) -> Result<Outcome> {
        let cluster = &deployment.cluster;
        let producers = self.connect(&cluster::routes(cluster, LIVE)?)?;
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
                let (mut consumed, mut longest) = (0.0, Duration::from_nanos(1));
                for consumer in consumers {
                    let (bytes, time) =
                        consumer.join().map_err(|_| Failure::new("a consumer panicked"))??;
                    consumed += as_f64(bytes);
                    longest = longest.max(time);
                }
                let gigabytes = (self.shape.bytes(batches) + consumed) / GB;
                Ok(Outcome {
                    p50_ms: as_f64(histogram.value_at_quantile(0.5)) / 1e3,
                    p99_ms: as_f64(histogram.value_at_quantile(0.99)) / 1e3,
                    requests_per_second,
                    consumed_mb_per_second: consumed / 1e6 / longest.as_secs_f64(),
                    cpu_seconds_per_gb: (cluster.cpu_seconds()? - cpu_before) / gigabytes,
                })
            })
        })
    }

    /// Precedes the window, so that encoding and connecting do not lower the achieved rate.
    fn connect(self, routes: &[Route]) -> Result<Vec<Producer>> {
        let mut producers = Vec::new();
        for route in routes {
            let frames = self.shape.frames(LIVE, &route.partitions)?;
            for (partition, frame) in route.partitions.iter().zip(frames) {
                let mut connection = Connection::open(&route.address)?;
                // Waits until the broker has accepted the connection.
                connection.brokers()?;
                producers.push((*partition, connection, frame));
            }
        }
        Ok(producers)
    }

    fn produce(self, producers: Vec<Producer>) -> Result<Latencies> {
        let start = Instant::now();
        let end = start + self.time;
        let due = move |index: i32| {
            start + Duration::from_secs_f64(f64::from(index) / self.requests_per_second)
        };
        thread::scope(|scope| {
            let workers = producers.into_iter().map(|(partition, connection, frame)| {
                // The producers interleave, so that requests are evenly spaced.
                let indexes = (partition..).step_by(PARTITIONS as usize);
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
    let mut reader = writer.try_clone()?;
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
        Latencies::merge(vec![reading])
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
