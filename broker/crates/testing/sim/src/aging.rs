//! Gives logs the state that they would have after years of use.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;

use barnabas_records::{BatchBuilder, BatchOptions, emptied};
use barnabas_storage::directory::TopicPartition;
use barnabas_storage::{Disk, Log, OpenOptions, SimDisk};
use bytes::{BufMut, Bytes};

use crate::client::{LEDGER_PRODUCER_ID, append_keyed};
use crate::clock::EPOCH_MS;
use crate::history::{History, KeyedWrite, Partition, Value};
use crate::random::Random;
use crate::scenario::Scenario;
use crate::{compaction, sharing, transfers};

/// The offsets at which an `i32`, a `u32` and an `f64` stop being exact.
const LIMITS: [i64; 3] = [1 << 31, 1 << 32, 1 << 53];
/// The number of the first producer of keys that are never written again.
const FIRST_COLD: u32 = 35_000;

/// The content that replaces all replicas of a partition.
#[derive(Debug)]
pub(crate) struct AgedLog {
    start: i64,
    batches: Vec<Bytes>,
}

impl AgedLog {
    /// Replaces the log in `dir`. Its broker must be down.
    pub(crate) fn write(
        &self,
        disk: &SimDisk,
        dir: PathBuf,
        partition: &Partition,
    ) -> Result<(), Box<dyn Error>> {
        let disk: Arc<dyn Disk> = Arc::new(disk.for_next_process());
        let partition = TopicPartition::new(&partition.topic, partition.number);
        let log = Log::open(&disk, OpenOptions::new(dir, partition, EPOCH_MS))?;
        log.truncate_fully_and_start_at(self.start, EPOCH_MS)?;
        for batch in &self.batches {
            log.append_as_follower(batch, 0, EPOCH_MS)?;
        }
        Ok(log.close()?)
    }
}

/// Chooses the aged logs of a scenario, and records their content in the history.
pub(crate) fn logs(scenario: &Scenario, history: &History) -> BTreeMap<Partition, AgedLog> {
    let random = scenario.choice("aged logs");
    let mut logs = BTreeMap::new();
    let queue = (scenario.share_consumers > 0).then(|| sharing::topic(scenario));
    for topic in scenario.topics.iter().cloned().chain(transfers::topic(scenario)).chain(queue) {
        for partition in (0..topic.partitions).map(|number| Partition::new(&topic.name, number)) {
            let start = random.pick(&LIMITS) - margin(&random);
            history.set_origin(&partition, start);
            logs.insert(partition, AgedLog { start, batches: Vec::new() });
        }
    }
    if scenario.workload.compaction {
        let mut value = Value { producer: FIRST_COLD, number: 1 };
        let log = with_gaps(&random, |mut batch| {
            append_keyed(&mut batch, value);
            history.wrote_keys(&compaction::partition(), &[value], KeyedWrite::Acknowledged);
            value.producer += 1;
            batch.build().to_bytes()
        });
        logs.insert(compaction::partition(), log);
    }
    for number in 0..2 {
        let offsets = with_gaps(&random, |mut batch| {
            batch.append(EPOCH_MS, None, None);
            emptied(&batch.build().header()).to_bytes()
        });
        logs.insert(Partition::new("__consumer_offsets", number), offsets);
    }
    if scenario.workload.transactions {
        logs.extend((0..2).map(|number| transaction_log(number, &random)));
    }
    logs
}

/// A distance to a limit that clients cover during the faults.
fn margin(random: &Random) -> i64 {
    random.within(2..60) as i64
}

/// A compacted log with a gap that no segment can span. Its active segment is about to run out of
/// relative offsets.
fn with_gaps(random: &Random, mut fill: impl FnMut(BatchBuilder) -> Bytes) -> AgedLog {
    let base = random.pick(&LIMITS) + margin(random);
    let batch = |base_offset| {
        let options = BatchOptions { base_offset, partition_leader_epoch: 0, ..Default::default() };
        fill(BatchBuilder::new(options))
    };
    let offsets = [0, base, base + i64::from(i32::MAX) - margin(random)];
    AgedLog { start: 0, batches: offsets.into_iter().map(batch).collect() }
}

/// The coordinator's log of a transactional producer whose epochs are almost exhausted.
fn transaction_log(number: u32, random: &Random) -> (Partition, AgedLog) {
    let id = transfers::transactional_id(number);
    let (mut key, mut value) = (Vec::<u8>::new(), Vec::<u8>::new());
    key.put_i16(0); // record type
    key.put_i16(id.len() as i16);
    key.put_slice(id.as_bytes());
    value.put_i16(0); // version of TransactionLogValue
    value.put_i64(LEDGER_PRODUCER_ID + 1 + i64::from(number));
    value.put_i16(i16::MAX - random.within(1..30) as i16);
    value.put_i32(10_000); // timeout
    value.put_i8(0); // state Empty
    value.put_i32(-1); // no partitions
    value.put_i64(EPOCH_MS); // last update
    value.put_i64(-1); // no start time
    let log = with_gaps(random, |mut batch| {
        batch.append(EPOCH_MS, Some(key.as_slice()), Some(value.as_slice()));
        batch.build().to_bytes()
    });
    // There are two partitions, and Java's string hash has the parity of the sum of the bytes.
    let partition = id.bytes().map(i32::from).sum::<i32>() % 2;
    (Partition::new(transfers::STATE_TOPIC, partition), log)
}
