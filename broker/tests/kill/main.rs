//! Acknowledged data survives `kill -9`.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

#[path = "../support/mod.rs"]
mod support;

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use barnabas_records::{BatchOptions, Batches};
use barnabas_wire::{ErrorCode, Uuid};
use bytes::Bytes;
use rustix::process::Signal;

use support::client::Client;
use support::process::{BINARY, Process};
use support::{now_ms, poll, requests};

const TOPIC: &str = "kept";
const ROUNDS: u64 = 4;
const PARTITIONS: i32 = 3;
/// Values are padded to this size, so that segments roll in a short test.
const VALUE_BYTES: usize = 1_500;
/// Records acknowledged before the first kill. Each round adds this many more.
const RECORDS: u64 = 100;
/// Offsets that are committed before a kill.
const OFFSETS: u64 = 10;
/// Generous enough for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A record that the broker acknowledged.
struct Acked {
    partition: i32,
    offset: i64,
    value: String,
}

impl Client {
    /// Produces a record with acks=all and returns its offset. Fails if the connection breaks.
    fn produce(
        &mut self,
        topic: &str,
        partition: i32,
        value: &str,
        options: BatchOptions,
    ) -> io::Result<Result<i64, ErrorCode>> {
        let padded = format!("{value:<VALUE_BYTES$}");
        let batch = requests::record(options, now_ms(), None, Some(padded.as_bytes()));
        let request = requests::produce(topic, Uuid::ZERO, partition, batch.to_bytes());
        let result = self.try_call(9, &request)?.responses.remove(0).partition_responses.remove(0);
        Ok(if result.error_code.is_none() {
            Ok(result.base_offset)
        } else {
            Err(result.error_code)
        })
    }

    /// Every record of a partition, by offset.
    fn read_all(&mut self, topic: &str, partition: i32) -> Vec<(i64, String)> {
        let (mut values, mut offset) = (Vec::new(), 0);
        loop {
            let request = requests::fetch(topic, Uuid::ZERO, &[(partition, offset)]);
            let data = poll(TIMEOUT, || {
                let data = self.call(11, &request).responses.remove(0).partitions.remove(0);
                data.error_code.is_none().then_some(data)
            });
            let bytes = data.records.as_ref().and_then(|records| records.bytes().cloned());
            collect(bytes.unwrap_or_default(), &mut offset, &mut values);
            if offset >= data.high_watermark {
                return values;
            }
        }
    }
}

#[test]
fn acknowledged_records_and_offsets_survive() {
    let dir = tempfile::tempdir().unwrap();
    let mut acked: Vec<Acked> = Vec::new();
    let mut committed = 0;
    for round in 0..ROUNDS {
        let broker = start(dir.path());
        let mut admin = broker.client();
        if round == 0 {
            admin.create_all([requests::topic(TOPIC, PARTITIONS, 1, &[])]);
            poll(TIMEOUT, || admin.coordinator("readers"));
        } else {
            check(&mut admin, &acked);
            let found = admin.committed("readers", TOPIC)[0];
            assert!(found >= committed, "round {round}: offset {found}, not {committed}");
        }
        // A recreated topic must not inherit any state.
        admin.create_all([requests::topic("fleeting", 1, 1, &[])]);
        write_until_killed(&broker, round, &mut acked, &mut committed);
    }
    let mut broker = start(dir.path());
    check(&mut broker.client(), &acked);
    assert_eq!(broker.terminate(), Some(0));
    let broker = start(dir.path());
    check(&mut broker.client(), &acked);
}

/// `BARNABAS_BROKER` names another binary, such as a release build to measure.
fn start(dir: &Path) -> Process {
    let binary = std::env::var("BARNABAS_BROKER").unwrap_or(BINARY.to_owned());
    let overrides = [
        "log.segment.bytes=1048576",
        "log.flush.offset.checkpoint.interval.ms=200",
        "log.retention.check.interval.ms=300",
        "num.partitions=3",
    ];
    Process::dev_as(&mut Command::new(binary), dir, &[], &overrides)
}

/// Kills the broker while producing to every partition and committing offsets.
fn write_until_killed(broker: &Process, round: u64, acked: &mut Vec<Acked>, committed: &mut i64) {
    let address = broker.kafka();
    let (records, offsets) = &(AtomicU64::new(0), AtomicU64::new(0));
    std::thread::scope(|scope| {
        let produce = |partition| move || produce(address, partition, round, records);
        let producers: Vec<_> = (0..PARTITIONS).map(|n| scope.spawn(produce(n))).collect();
        let from = *committed;
        let committer = scope.spawn(move || commit(address, from, offsets));
        let begin = Instant::now();
        while records.load(Relaxed) < RECORDS * (round + 1) || offsets.load(Relaxed) < OFFSETS {
            assert!(begin.elapsed() < TIMEOUT, "{records:?} records, {offsets:?} offsets");
            std::thread::sleep(Duration::from_millis(1));
        }
        assert_eq!(broker.client().delete(&["fleeting"]), ErrorCode::NONE);
        broker.send(Signal::KILL);
        for producer in producers {
            acked.extend(producer.join().unwrap());
        }
        *committed = committer.join().unwrap();
    });
}

fn produce(address: SocketAddr, partition: i32, round: u64, records: &AtomicU64) -> Vec<Acked> {
    let mut client = Client::connect(address).unwrap();
    let mut acked = Vec::new();
    let id = 1_000 * i64::from(partition) + i64::try_from(round).unwrap();
    let mut sequence = 0;
    loop {
        let value = format!("round {round} partition {partition} number {sequence}");
        match client.produce(TOPIC, partition, &value, requests::idempotent(id, sequence)) {
            Ok(Ok(offset)) => {
                acked.push(Acked { partition, offset, value });
                sequence += 1;
                records.fetch_add(1, Relaxed);
            }
            Ok(Err(error)) => {
                let starting =
                    [ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::NOT_LEADER_OR_FOLLOWER];
                assert!(starting.contains(&error), "{error:?}");
                std::thread::sleep(Duration::from_millis(10));
            }
            Err(_) => return acked,
        }
    }
}

/// Commits one offset after the other; returns the last that was acknowledged.
fn commit(address: SocketAddr, mut offset: i64, offsets: &AtomicU64) -> i64 {
    let mut client = Client::connect(address).unwrap();
    loop {
        match client.commit("readers", TOPIC, offset + 1) {
            Ok(ErrorCode::NONE) => {
                offset += 1;
                offsets.fetch_add(1, Relaxed);
            }
            Ok(_) => std::thread::sleep(Duration::from_millis(10)),
            Err(_) => return offset,
        }
    }
}

fn check(client: &mut Client, acked: &[Acked]) {
    for partition in 0..PARTITIONS {
        let found = client.read_all(TOPIC, partition);
        let offsets: Vec<i64> = found.iter().map(|(offset, _)| *offset).collect();
        let end = i64::try_from(found.len()).unwrap();
        assert_eq!(offsets, (0..end).collect::<Vec<_>>(), "offsets should be contiguous");
        for record in acked.iter().filter(|record| record.partition == partition) {
            let at = usize::try_from(record.offset).unwrap();
            let value = found.get(at).map(|(_, value)| value.as_str());
            assert_eq!(value, Some(record.value.as_str()), "{partition} {}", record.offset);
        }
    }
}

/// Measures crash recovery time and idle memory with 1,000 partitions. The bounds allow for a debug
/// build on a busy machine. Prints the measurements.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "reads /proc")]
fn restarts_quickly_with_1000_partitions() {
    let dir = tempfile::tempdir().unwrap();
    let mut broker = start(dir.path());
    let empty = resident_kib(broker.child.id());
    let mut client = broker.client();
    let names: Vec<String> = (0..100).map(|number| format!("topic-{number}")).collect();
    let begin = Instant::now();
    client.create_all(Vec::from_iter(names.iter().map(|name| requests::topic(name, 10, 1, &[]))));
    let created_in = begin.elapsed();
    for name in &names {
        while client.produce(name, 3, "one", BatchOptions::default()).unwrap().is_err() {
            std::thread::sleep(Duration::from_millis(5));
        }
    }
    broker.stop_with_signal(Signal::KILL);
    let begin = Instant::now();
    let broker = start(dir.path());
    let started_in = begin.elapsed();
    let mut client = broker.client();
    let began = Instant::now();
    for name in &names {
        assert_eq!(client.read_all(name, 3).len(), 1);
    }
    let full = resident_kib(broker.child.id());
    println!(
        "1000 partitions: created in {created_in:?}, restarted in {:?} (all read {:?} later), \
         {full} KiB resident, {empty} KiB without",
        started_in,
        began.elapsed()
    );
    assert!(started_in < Duration::from_secs(10), "{started_in:?}");
    assert!(full < empty + 100_000, "{full} KiB after {empty} KiB");
}

fn collect(bytes: Bytes, offset: &mut i64, values: &mut Vec<(i64, String)>) {
    for batch in Batches::new(bytes) {
        let batch = batch.unwrap();
        batch.verify().unwrap();
        let records = batch.decompress(1 << 20).unwrap();
        for record in batch.records(&records) {
            let record = record.unwrap();
            let value = String::from_utf8(record.value.unwrap().to_vec()).unwrap();
            values.push((record.offset, value.trim_end().to_owned()));
        }
        *offset = batch.header.next_offset();
    }
}

fn resident_kib(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches(" kB").parse().unwrap()
}
