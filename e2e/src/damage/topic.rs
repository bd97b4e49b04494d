//! A topic with one partition, and the records that its readers must get.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use barnabas_records::{MAX_COMPACTED_BYTES, RecordBatch};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, fail};

use super::Random;
use super::client::Client;

/// About ten writes fill a segment.
const SEGMENT_BYTES: (&str, &str) = ("internal.segment.bytes", "32768");
const RECORDS_PER_WRITE: u64 = 10;
const VALUE_BYTES: usize = 300;
const KEYS: u64 = 200;
const TOMBSTONE_ONE_IN: u64 = 10;
/// The value that stands for a tombstone in the clients' commands and responses.
const NULL: &str = "null";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Plain,
    Compacted,
    Transactional,
    Tiered,
    /// A plain topic with one replica.
    Sole,
    /// A tiered topic with one replica, which keeps its local segments.
    Uploaded,
}

struct Written {
    offset: i64,
    key: u64,
    /// `OFFSET KEY=VALUE`, as the clients print it.
    line: String,
    is_aborted: bool,
}

pub(super) struct Topic {
    pub(super) kind: Kind,
    /// The step counts the records.
    random: Random,
    written: Vec<Written>,
}

impl Topic {
    pub(super) fn new(kind: Kind, seed: u64) -> Self {
        Self { kind, random: Random { seed, step: 0 }, written: Vec::new() }
    }

    pub(super) fn name(&self) -> &'static str {
        match self.kind {
            Kind::Plain => "plain",
            Kind::Compacted => "compacted",
            Kind::Transactional => "transactional",
            Kind::Tiered => "tiered",
            Kind::Sole => "sole",
            Kind::Uploaded => "uploaded",
        }
    }

    pub(super) fn configs(&self) -> Vec<(&'static str, &'static str)> {
        let own: &[_] = match self.kind {
            Kind::Plain | Kind::Transactional => &[],
            Kind::Compacted => {
                &[("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0.1")]
            }
            Kind::Tiered => {
                &[("remote.storage.enable", "true"), ("local.retention.bytes", "65536")]
            }
            Kind::Sole => &[("min.insync.replicas", "1")],
            Kind::Uploaded => &[("min.insync.replicas", "1"), ("remote.storage.enable", "true")],
        };
        [own, &[SEGMENT_BYTES]].concat()
    }

    /// The offset of the last record, which is never aborted; -1 without records.
    pub(super) fn last_offset(&self) -> i64 {
        self.written.last().map_or(-1, |it| it.offset)
    }

    /// Appends records. Fails if the broker reuses an offset.
    pub(super) fn produce(&mut self, java: &mut Client) -> Result<()> {
        if self.kind != Kind::Transactional {
            return self.write(java, "send");
        }
        if self.random.below("abort", 2) == 0 {
            self.write(java, "abort")?;
        }
        self.write(java, "commit")
    }

    pub(super) fn forget(&mut self, offsets: &RangeInclusive<i64>) {
        self.written.retain(|it| !offsets.contains(&it.offset));
    }

    /// Compares a reader's lines with the records from `start` on. A compacted topic may lack a
    /// record only if its key has a later one.
    pub(super) fn compare(&self, lines: &[String], start: i64, has_aborted: bool) -> Result<()> {
        let latest: BTreeMap<u64, i64> =
            self.written.iter().map(|it| (it.key, it.offset)).collect();
        let read: BTreeSet<&String> = lines.iter().collect();
        let is_cleaned = |it: &Written| {
            self.kind == Kind::Compacted && latest[&it.key] != it.offset && !read.contains(&it.line)
        };
        let visible = self.written.iter().filter(|it| has_aborted || !it.is_aborted);
        let mut expected = visible.filter(|it| it.offset >= start && !is_cleaned(it));
        let mut lines = lines.iter();
        loop {
            match (expected.next().map(|it| &it.line), lines.next()) {
                (None, None) => return Ok(()),
                (expected, got) if expected != got => fail!("expected {expected:?}, got {got:?}"),
                _ => {}
            }
        }
    }

    fn write(&mut self, java: &mut Client, command: &str) -> Result<()> {
        let records: Vec<_> = (0..RECORDS_PER_WRITE).map(|_| self.next_record()).collect();
        let words: Vec<&str> = records.iter().map(|(_, text)| text.as_str()).collect();
        java.send(&format!("{command} {} {}", self.name(), words.join(" ")))?;
        let offsets = java.receive()?;
        ensure!(offsets.len() == records.len(), "the producer printed {offsets:?}");
        for (offset, (key, text)) in offsets.iter().zip(records) {
            let (offset, last) = (offset.parse::<i64>().context(offset)?, self.last_offset());
            ensure!(offset > last, "a new record got offset {offset}, after offset {last}");
            let (line, is_aborted) = (format!("{offset} {text}"), command == "abort");
            self.written.push(Written { offset, key, line, is_aborted });
        }
        Ok(())
    }

    /// A key, and `KEY=VALUE`.
    fn next_record(&mut self) -> (u64, String) {
        self.random.step += 1;
        let key = self.random.below("key", KEYS);
        if self.random.below("tombstone", TOMBSTONE_ONE_IN) == 0 {
            return (key, format!("{key}={NULL}"));
        }
        (key, format!("{key}={:x<VALUE_BYTES$}", self.random.step))
    }
}

/// The records of `batches`, as the clients print them.
pub(super) fn lines_of(batches: &[RecordBatch]) -> Result<Vec<String>> {
    let text = |field: Option<&[u8]>| field.map_or(NULL.into(), |it| it.escape_ascii().to_string());
    let mut lines = Vec::new();
    for batch in batches.iter().filter(|batch| !batch.header.is_control()) {
        let payload = batch.decompress(MAX_COMPACTED_BYTES)?;
        for record in batch.records(&payload) {
            let record = record?;
            lines.push(format!("{} {}={}", record.offset, text(record.key), text(record.value)));
        }
    }
    Ok(lines)
}
