//! Measures and verifies the copying of one topic.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, Connection};

use crate::cases::deployment::Deployment;
use crate::cases::jit;
use crate::cases::traffic::{Producer, Traffic};
use crate::load::{self, Latencies, Position};
use crate::measure::BULK;
use crate::measurements::GB;

/// Allows for the start of MirrorMaker 2.
const COPY_TIMEOUT: Duration = Duration::from_secs(120);
const COMPARED_RECORDS: i64 = 16;

/// A topic that is copied under the same name, between two single brokers.
#[derive(Clone, Copy)]
pub(super) struct Flow<'a> {
    pub source: &'a Deployment,
    pub target: &'a Deployment,
    pub topic: &'a str,
    pub partitions: i32,
}

/// The target side's measurements, from the first write until the copy is complete.
pub(super) struct Cost {
    pub cpu_seconds_per_gb: f64,
    pub mb_per_second: f64,
    pub jit_percent: f64,
}

impl Flow<'_> {
    /// Runs without a consumer, whose fetches would count as the target's CPU time.
    pub(super) fn cost(self, traffic: Traffic) -> Result<Cost> {
        self.window(traffic, |producers| {
            let (cpu_before, started_at) = (self.target.cpu_seconds()?, Instant::now());
            let (sent, jit_percent) =
                jit::observe(&self.target.pids(), || traffic.produce(producers))?;
            self.await_copy()?;
            let bytes = traffic.shape.bytes(sent.batches);
            Ok(Cost {
                cpu_seconds_per_gb: (self.target.cpu_seconds()? - cpu_before) / (bytes / GB),
                mb_per_second: bytes / 1e6 / started_at.elapsed().as_secs_f64(),
                jit_percent,
            })
        })
    }

    /// The time from when each batch was due at the source until a consumer of the target has it.
    pub(super) fn lags(self, traffic: Traffic) -> Result<Latencies> {
        self.window(traffic, |producers| {
            let starts = self.await_copy()?;
            let at =
                |(partition, &offset): (i32, &i64)| Position { partition, offset, end: i64::MAX };
            let mut positions: Vec<_> = (0..).zip(&starts).map(at).collect();
            let mut consumer = Connection::open(&self.target.address()?)?;
            let mut arrivals = Arrivals::new(traffic, &starts)?;
            let total = AtomicU64::new(u64::MAX);
            let started_at = Instant::now();
            std::thread::scope(|scope| {
                let producing = scope.spawn(|| {
                    let sent = traffic.produce(producers);
                    total.store(sent.as_ref().map_or(0, |it| it.batches), Ordering::Relaxed);
                    sent
                });
                while arrivals.lags.batches < total.load(Ordering::Relaxed) {
                    load::fetch_round(&mut consumer, self.topic, &mut positions, BULK)?;
                    let elapsed = started_at.elapsed();
                    ensure!(elapsed < COPY_TIMEOUT, "the copy of {} lacks records", self.topic);
                    positions.iter().try_for_each(|it| arrivals.record(it, elapsed))?;
                }
                Latencies::merge(vec![producing])
            })?;
            Ok(arrivals.lags)
        })
    }

    /// Waits until every partition is copied, and compares its last records.
    pub(super) fn verify(self) -> Result<()> {
        let ends = self.await_copy()?;
        let (mut source, mut target) = self.connect()?;
        for (partition, end) in (0..).zip(ends) {
            let start = (end - COMPARED_RECORDS).max(0);
            let original = kafka::read_values(&mut source, self.topic, partition, start, end)?;
            let copy = kafka::read_values(&mut target, self.topic, partition, start, end)?;
            ensure!(copy == original, "{}-{partition} differs before offset {end}", self.topic);
        }
        Ok(())
    }

    fn window<T>(
        self,
        traffic: Traffic,
        measure: impl FnOnce(Vec<Producer>) -> Result<T>,
    ) -> Result<T> {
        let routes = load::plaintext_routes(&self.source.address()?);
        self.target.supervise(|| {
            let outcome = measure(traffic.connect(&routes, self.topic)?)?;
            self.verify()?;
            self.source.volume.flush()?;
            self.target.volume.flush()?;
            Ok(outcome)
        })
    }

    /// Returns the source's end offsets, once the target has reached them.
    fn await_copy(self) -> Result<Vec<i64>> {
        let (mut source, mut target) = self.connect()?;
        let mut ends = Vec::new();
        for partition in 0..self.partitions {
            let end = source.end_offset(self.topic, partition)?;
            until(&format!("{}-{partition} is copied", self.topic), COPY_TIMEOUT, || {
                let copied = target.end_offset(self.topic, partition)?;
                Ok((copied != end).then(|| format!("it ends at {copied} instead of {end}")))
            })?;
            ends.push(end);
        }
        Ok(ends)
    }

    fn connect(self) -> Result<(Connection, Connection)> {
        Ok((Connection::open(&self.source.address()?)?, Connection::open(&self.target.address()?)?))
    }
}

/// Maps consumed offsets to the producers' schedule. MirrorMaker 2 does not keep batch boundaries.
struct Arrivals {
    traffic: Traffic,
    /// Per partition, the next batch's index in the schedule and its base offset.
    awaited: Vec<(i32, i64)>,
    lags: Latencies,
}

impl Arrivals {
    fn new(traffic: Traffic, starts: &[i64]) -> Result<Self> {
        let awaited = (0..).zip(starts.iter().copied()).collect();
        Ok(Self { traffic, awaited, lags: Latencies::empty()? })
    }

    fn record(&mut self, position: &Position, elapsed: Duration) -> Result<()> {
        let records = i64::try_from(self.traffic.shape.batch_records)?;
        let partitions = i32::try_from(self.awaited.len())?;
        let (index, offset) = &mut self.awaited[usize::try_from(position.partition)?];
        while *offset + records <= position.offset {
            let lag = elapsed.saturating_sub(self.traffic.due(*index));
            self.lags.histogram.saturating_record(u64::try_from(lag.as_micros())?);
            self.lags.batches += 1;
            *index += partitions;
            *offset += records;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::PACED;

    #[test]
    fn lag_lasts_from_due_time_to_last_record_of_batch() {
        let traffic = Traffic { shape: PACED, requests_per_second: 1.0, time: Duration::ZERO };
        let mut arrivals = Arrivals::new(traffic, &[0, 100]).unwrap();
        // The batches of partition 1 are due after 1 s and 3 s.
        for (offset, seconds, batches) in [(115, 2, 0), (132, 5, 2), (132, 9, 2)] {
            let position = Position { partition: 1, offset, end: i64::MAX };
            arrivals.record(&position, Duration::from_secs(seconds)).unwrap();
            assert_eq!(arrivals.lags.batches, batches);
        }
        let counts = [2_000_000, 4_000_000].map(|micros| arrivals.lags.histogram.count_at(micros));
        assert_eq!(counts, [1, 1]);
    }
}
