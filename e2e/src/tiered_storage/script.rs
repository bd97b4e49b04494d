//! Admin calls and reads whose results must be the same on Barnabas and Apache Kafka.

use std::fmt::Debug;
use std::ops::Range;

use barnabas_records::{BatchBuilder, BatchOptions, Batches, ProducerFields};
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kafka::{self, Connection, PRODUCE_VERSION};
use barnabas_testkit::system::System;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::end_txn::EndTxnRequest;

use super::requests::{
    self, EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, RECORD_BYTES, TIERED, TIMEOUT,
};

/// Each call with its result.
pub(super) type Transcript = Vec<(String, String)>;

/// The record at offset `n` has the timestamp `start_ms + 10 * n`.
pub(super) fn run(broker: Connection, system: &System, start_ms: i64) -> Result<Transcript> {
    let is_reference = !system.is_barnabas();
    let mut script = Script { broker, is_reference, start_ms, topic: "", transcript: Vec::new() };
    script.validation()?;
    script.reads()?;
    script.retention()?;
    script.enabling_and_disabling()?;
    script.transactions()?;
    Ok(script.transcript)
}

struct Script {
    broker: Connection,
    is_reference: bool,
    start_ms: i64,
    topic: &'static str,
    transcript: Transcript,
}

impl Script {
    fn validation(&mut self) -> Result<()> {
        self.topic = "validation";
        let cases = [
            "cleanup.policy=compact",
            "cleanup.policy=compact,delete",
            "retention.ms=1000 local.retention.ms=2000",
            "retention.ms=1000 local.retention.ms=-1",
            "retention.ms=-1 local.retention.ms=2000",
            "retention.bytes=1000 local.retention.bytes=2000",
            "retention.bytes=1000 local.retention.bytes=-1",
            "local.retention.bytes=-3",
            "remote.log.copy.disable=true",
            "remote.log.copy.disable=true local.retention.ms=1000",
            "remote.log.copy.disable=true local.retention.bytes=1000",
            "remote.log.copy.disable=true retention.bytes=2000 local.retention.bytes=1000",
            "local.retention.ms=1000 remote.copy.lag.ms=2000",
            "local.retention.ms=1000 remote.copy.lag.ms=-1",
            "local.retention.bytes=1000 remote.copy.lag.bytes=2000",
        ];
        for (index, case) in cases.iter().enumerate() {
            for enable in [true, false] {
                let configs = format!("remote.storage.enable={enable} {case}");
                let code =
                    requests::create(&mut self.broker, &format!("{enable}{index}"), &configs)?;
                self.record(&format!("create with {configs}"), &code);
            }
        }
        Ok(())
    }

    fn reads(&mut self) -> Result<()> {
        self.create("history", TIERED)?;
        self.observe("empty", &[1])?;
        self.produce(0..13)?;
        self.wait(EARLIEST_LOCAL, 12)?;
        self.observe("uploaded", &[0, 2, 3, 11, 12, 13, 14])?;
        for offset in [4, 2, 99] {
            let result = requests::delete_records(&mut self.broker, self.topic, offset)?;
            self.record(&format!("delete records before {offset}"), &result);
        }
        self.observe("records deleted", &[0, 3, 4])
    }

    /// No whole segment may be below the log start. Until Kafka has deleted such a segment, it
    /// counts toward `retention.bytes`, but its deletion does not, so one more segment expires.
    fn retention(&mut self) -> Result<()> {
        self.create("retention", TIERED)?;
        self.produce(0..13)?;
        self.wait(EARLIEST_LOCAL, 12)?;
        let result = requests::delete_records(&mut self.broker, self.topic, 1)?;
        self.record("delete records before 1", &result);
        self.alter("retention.bytes=1000000")?;
        self.wait(EARLIEST, 9)?;
        self.observe("size limited", &[8, 9])?;
        self.alter("retention.ms=1")?;
        self.wait(EARLIEST, 13)?;
        self.observe("expired", &[12, 13])
    }

    fn enabling_and_disabling(&mut self) -> Result<()> {
        self.create("switched", "segment.bytes=1048576")?;
        self.produce(0..7)?;
        self.observe("local", &[0])?;
        self.alter("remote.storage.enable=true")?;
        self.wait(LATEST_TIERED, 5)?;
        self.observe("in both tiers", &[0])?;
        self.alter("local.retention.bytes=1")?;
        self.wait(EARLIEST_LOCAL, 6)?;
        self.alter("cleanup.policy=compact")?;
        self.alter("remote.storage.enable=false")?;
        self.alter("remote.log.copy.disable=true local.retention.bytes=-2")?;
        // The fetch at the log end waits, which lets the broker apply the change.
        self.observe("copying disabled", &[0, 7])?;
        self.produce(7..10)?;
        self.observe("not copied", &[10, 0, 6])?;
        self.alter("remote.log.copy.disable=false local.retention.bytes=1")?;
        self.wait(EARLIEST_LOCAL, 9)?;
        self.observe("copying resumed", &[0, 6])?;
        self.alter("remote.storage.enable=false remote.log.delete.on.disable=true")?;
        self.wait(EARLIEST, 9)?;
        self.observe("disabled", &[0, 9])
    }

    /// A transaction begins in the second segment, and is aborted in the fourth.
    fn transactions(&mut self) -> Result<()> {
        self.create("transactions", TIERED)?;
        self.produce(0..4)?;
        let (id, epoch) = self.broker.begin_transaction(self.topic, self.topic, 600_000)?;
        let mut batch = BatchBuilder::new(BatchOptions {
            producer: ProducerFields { id, epoch, base_sequence: 0 },
            transactional: true,
            ..BatchOptions::default()
        });
        batch.append(self.start_ms + 40, None, Some(&vec![0; RECORD_BYTES]));
        let mut request = kafka::produce_request(self.topic, 0, batch.build().to_bytes());
        request.transactional_id = Some(self.topic.to_owned());
        let response = self.broker.request(&request, PRODUCE_VERSION)?;
        self.record("produce in a transaction", &kafka::acknowledged(&response));
        self.produce(5..10)?;
        self.wait(EARLIEST_LOCAL, 3)?;
        self.observe("open", &[0, 3, 4])?;
        let request = EndTxnRequest {
            transactional_id: self.topic.to_owned(),
            producer_id: id,
            producer_epoch: epoch,
            committed: false,
        };
        let code = self.broker.request(&request, 3)?.error_code;
        self.record("abort", &code);
        self.wait(EARLIEST_LOCAL, 9)?;
        self.fetch("marker on disk", 4)?;
        self.produce(11..14)?;
        self.wait(EARLIEST_LOCAL, 13)?;
        [0, 4, 7, 11].into_iter().try_for_each(|offset| self.fetch("marker uploaded", offset))
    }

    fn create(&mut self, topic: &'static str, configs: &str) -> Result<()> {
        self.topic = topic;
        self.broker.create_topic(topic, 1, &requests::pairs(configs).collect::<Vec<_>>())?;
        // Kafka fails timestamp lookups until it has loaded the partition's remote metadata.
        until("the topic is served", TIMEOUT, || {
            let code = requests::list_offset(&mut self.broker, topic, 0)?.error_code;
            Ok((code != ErrorCode::NONE).then(|| format!("{code:?}")))
        })
        .map(drop)
    }

    fn alter(&mut self, configs: &str) -> Result<()> {
        let code = requests::alter(&mut self.broker, self.topic, configs)?;
        self.record(&format!("set {configs}"), &code);
        Ok(())
    }

    fn produce(&mut self, offsets: Range<u8>) -> Result<()> {
        for offset in offsets {
            let timestamp = self.start_ms + 10 * i64::from(offset);
            let batch = kafka::batch(timestamp, [vec![offset; RECORD_BYTES].as_slice()]);
            self.broker.produce(self.topic, 0, batch)?;
        }
        Ok(())
    }

    fn wait(&mut self, timestamp: i64, offset: i64) -> Result<()> {
        requests::await_offset(&mut self.broker, self.topic, timestamp, offset).map(drop)
    }

    /// Fetches `offsets`, and lists the offsets of all special and some real timestamps.
    fn observe(&mut self, state: &str, offsets: &[i64]) -> Result<()> {
        offsets.iter().try_for_each(|&offset| self.fetch(state, offset))?;
        for time in (-6..=0).chain([45, 120, 999]) {
            let timestamp = if time < 0 { time } else { self.start_ms + time };
            let mut it = requests::list_offset(&mut self.broker, self.topic, timestamp)?;
            // Kafka occasionally lets a remote lookup time out.
            if self.is_reference && it.error_code == ErrorCode::REQUEST_TIMED_OUT {
                it = requests::list_offset(&mut self.broker, self.topic, timestamp)?;
            }
            let result = (it.error_code, it.offset, it.leader_epoch, it.timestamp);
            self.record(&format!("{state}: list offset {time}"), &result);
        }
        Ok(())
    }

    /// Records only the first batch and the aborted transactions that span it, because brokers
    /// may return different amounts.
    fn fetch(&mut self, state: &str, offset: i64) -> Result<()> {
        let data = requests::fetch(&mut self.broker, self.topic, offset)?;
        let bytes = data.records.unwrap_or_default().bytes().cloned().unwrap_or_default();
        let batch = Batches::new(bytes).next().transpose();
        let batch = batch.map_err(|error| Failure::new(error.to_string()))?;
        if let Some(batch) = &batch {
            batch.verify()?;
        }
        let first = batch.map(|it| (it.header.last_offset(), it.header.max_timestamp));
        let aborted = data.aborted_transactions.iter().flatten().map(|it| it.first_offset);
        let aborted: Vec<i64> = aborted.filter(|it| *it <= offset).collect();
        let bounds = [data.log_start_offset, data.last_stable_offset, data.high_watermark];
        self.record(
            &format!("{state}: fetch {offset}"),
            &(data.error_code, bounds, first, aborted),
        );
        Ok(())
    }

    fn record(&mut self, call: &str, result: &dyn Debug) {
        self.transcript.push((format!("{}: {call}", self.topic), format!("{result:?}")));
    }
}
