//! `barnabas produce`.

mod lines;
mod partitioner;

use std::collections::BTreeMap;
use std::path::PathBuf;

use barnabas_records::{BatchBuilder, BatchOptions, Codec};
use barnabas_runtime::machine;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::ProduceRequest;
use barnabas_wire::api::produce::{PartitionProduceData, TopicProduceData};
use bytes::Bytes;
use clap::Args;
use futures::future::try_join_all;
use jiff::Timestamp;
use serde_json::json;
use tokio::sync::mpsc::Receiver;

use self::partitioner::Partitioner;
use crate::assignment;
use crate::cluster::{CHANGE_MS, Cluster, Metadata, settle};
use crate::envelope::Entry;
use crate::error::{Error, Refusal, Result};
use crate::output::{Report, Table};
use crate::text::records;

/// Records are sent together up to so many bytes, or until no more are there at the moment. A
/// larger one goes alone: brokers take 1 MiB by default, for a whole batch.
pub(crate) const BATCH_BYTES: usize = 512 << 10;
/// `acks=all`.
pub(crate) const ALL_IN_SYNC: i16 = -1;

#[derive(Debug, Args)]
pub(crate) struct Produce {
    /// The topic.
    topic: String,
    /// The key of each record.
    #[arg(short, long)]
    key: Option<String>,
    /// What is before this text in a line is the key of its record.
    #[arg(short = 'K', long, value_name = "TEXT", conflicts_with = "key")]
    key_separator: Option<String>,
    /// A header of each record; can be repeated.
    #[arg(short = 'H', long = "header", value_name = "NAME=VALUE")]
    #[arg(value_parser = assignment::parse)]
    headers: Vec<(String, String)>,
    /// The partition; without it the key decides, as in Java clients.
    #[arg(short, long, value_name = "NUMBER")]
    partition: Option<i32>,
    /// Compresses the records: gzip, snappy, lz4 or zstd.
    #[arg(short = 'z', long, value_name = "CODEC", value_parser = codec, default_value = "none")]
    compression: Codec,
    /// Lines are JSON, as `consume --output json` prints them.
    #[arg(long, conflicts_with_all = ["key", "key_separator"])]
    json: bool,
    /// Sends this file as one record, instead of lines of the standard input.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["json", "key_separator"])]
    file: Option<PathBuf>,
    /// Only read the records, and count them.
    #[arg(long)]
    dry_run: bool,
}

fn codec(name: &str) -> std::result::Result<Codec, String> {
    Codec::from_name(name).ok_or_else(|| "expected none, gzip, snappy, lz4 or zstd".to_owned())
}

/// Records that go out together.
struct Batches {
    options: BatchOptions,
    by_partition: BTreeMap<i32, BatchBuilder>,
    bytes: usize,
    records: u64,
}

impl Batches {
    fn new(codec: Codec) -> Self {
        let options = BatchOptions { codec, ..BatchOptions::default() };
        Self { options, by_partition: BTreeMap::new(), bytes: 0, records: 0 }
    }

    fn add(&mut self, partition: i32, now_ms: i64, entry: &Entry) {
        let headers: Vec<(&[u8], Option<&[u8]>)> =
            entry.headers.iter().map(|(name, value)| (name.as_slice(), value.as_deref())).collect();
        let options = self.options;
        let batch =
            self.by_partition.entry(partition).or_insert_with(|| BatchBuilder::new(options));
        batch.append_with_headers(now_ms, entry.key.as_deref(), entry.value.as_deref(), &headers);
        self.bytes += entry.size();
        self.records += 1;
    }
}

pub(crate) async fn run(cluster: &Cluster, produce: &Produce) -> Result<Report> {
    let topic = &produce.topic;
    let metadata = cluster.metadata(Some(std::slice::from_ref(topic))).await?;
    let partitions = i32::try_from(metadata.topic(topic)?.partitions.len()).unwrap_or(i32::MAX);
    if let Some(partition) = produce.partition {
        metadata.leader(topic, partition)?;
    }
    let mut partitioner = Partitioner::new(partitions, machine::random());
    let mut entries = lines::entries(produce)?;
    let mut sent = 0;
    let stopped =
        |sent: u64, error: Error| if produce.dry_run { error } else { after(sent, &error) };
    let mut next = entries.recv().await;
    while let Some(first) = next {
        let first = first.map_err(|error| stopped(sent, error))?;
        let mut batches = Batches::new(produce.compression);
        let left = fill(&mut batches, first, &mut entries, |entry| {
            produce.partition.unwrap_or_else(|| partitioner.choose(entry.key.as_deref()))
        });
        let count = batches.records;
        if !produce.dry_run {
            send(cluster, &metadata, topic, batches).await.map_err(|error| after(sent, &error))?;
        }
        sent += count;
        partitioner.next_batch();
        next = if left.is_some() { left } else { entries.recv().await };
    }
    let mut table = Table::new(&["name", "records"]);
    table.push([json!(topic), json!(sent)]);
    let would = if produce.dry_run { "would be " } else { "" };
    Ok(Report::of("topics", table).saying(format!("{} {would}sent\n", records(sent))))
}

/// Whoever reads it has to know where to go on.
fn after(sent: u64, error: &Error) -> Error {
    Error::Failed(format!("{error}\nSent before: {}.", records(sent)))
}

/// Takes what is there and fits, and returns what has to wait: the next record, or a mistake.
fn fill(
    batches: &mut Batches,
    first: Entry,
    entries: &mut Receiver<Result<Entry>>,
    mut partition: impl FnMut(&Entry) -> i32,
) -> Option<Result<Entry>> {
    let now_ms = Timestamp::now().as_millisecond();
    let mut entry = first;
    loop {
        batches.add(partition(&entry), now_ms, &entry);
        match entries.try_recv().ok()? {
            Ok(next) if batches.bytes + next.size() <= BATCH_BYTES => entry = next,
            left => return Some(left),
        }
    }
}

async fn send(cluster: &Cluster, known: &Metadata, topic: &str, batches: Batches) -> Result<()> {
    let stores = batches.by_partition.into_iter().map(|(partition, batch)| {
        store(cluster, known, topic, partition, batch.build().to_bytes(), ALL_IN_SYNC)
    });
    try_join_all(stores).await.map(|_| ())
}

/// Sends a batch and waits for its acknowledgement. It is sent again only when it surely was not
/// stored.
pub(crate) async fn store(
    cluster: &Cluster,
    known: &Metadata,
    topic: &str,
    index: i32,
    batch: Bytes,
    acks: i16,
) -> Result<()> {
    let data = PartitionProduceData { index, records: Some(batch) };
    let request = ProduceRequest {
        transactional_id: None,
        acks,
        timeout_ms: CHANGE_MS,
        topic_data: vec![TopicProduceData {
            name: topic.to_owned(),
            partition_data: vec![data],
            ..TopicProduceData::default()
        }],
    };
    let mut is_first = true;
    settle(async || {
        let leader = if std::mem::take(&mut is_first) {
            known.leader(topic, index)?.clone()
        } else {
            let metadata = cluster.metadata(Some(&[topic.to_owned()])).await?;
            metadata.leader(topic, index)?.clone()
        };
        // Later versions name topics by their ids.
        let response = cluster.ask_in(&leader, 3, 12, request.clone()).await;
        let response = response.map_err(|error| may_pass(topic, index, error))?;
        for partition in response.responses.into_iter().flat_map(|it| it.partition_responses) {
            let (code, message) = (partition.error_code, partition.error_message);
            let stored = Refusal::unless_none(format!("{topic}-{index}"), code, message);
            stored.map_err(Refusal::by_leader)?;
        }
        Ok(())
    })
    .await
}

/// A leader that cannot be reached was not asked anything, and another one follows it soon.
fn may_pass(topic: &str, partition: i32, error: Error) -> Error {
    let Error::Unreachable { address, reason } = error else { return error };
    let what = format!("{topic}-{partition}");
    let message = format!("cannot connect to {address}: {reason}");
    Refusal { what, code: ErrorCode::LEADER_NOT_AVAILABLE, message }.into()
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;

    use super::*;

    fn entry(value: &str) -> Entry {
        Entry { value: Some(value.as_bytes().to_vec()), ..Entry::default() }
    }

    #[test]
    fn what_came_before_a_mistake_is_sent() {
        let (sender, mut entries) = mpsc::channel(8);
        sender.try_send(Ok(entry("b"))).unwrap();
        sender.try_send(Err(Error::Failed("line 3".to_owned()))).unwrap();
        sender.try_send(Ok(entry("d"))).unwrap();
        let mut batches = Batches::new(Codec::None);
        let left = fill(&mut batches, entry("a"), &mut entries, |_| 1);
        assert_eq!(left.unwrap().unwrap_err().to_string(), "line 3");
        assert_eq!((batches.records, batches.by_partition[&1].count()), (2, 2));
    }

    #[test]
    fn records_wait_for_a_leader_but_are_not_sent_twice() {
        let (address, reason) = ("b:1".to_owned(), "refused".to_owned());
        let lost = Error::Unanswered { address: address.clone(), reason: reason.clone() };
        assert!(!may_pass("t", 0, lost).is_transient());
        let error = may_pass("t", 0, Error::Unreachable { address, reason });
        assert!(error.is_transient() && error.to_string().contains("b:1: refused"), "{error}");
    }

    #[test]
    fn a_batch_ends_before_it_is_too_large() {
        let (sender, mut entries) = mpsc::channel(8);
        let large = entry(&"b".repeat(BATCH_BYTES));
        sender.try_send(Ok(large.clone())).unwrap();
        let mut batches = Batches::new(Codec::None);
        let left = fill(&mut batches, entry("a"), &mut entries, |_| 0);
        assert_eq!((batches.records, left.unwrap().unwrap()), (1, large));
    }

    #[test]
    fn empty_records_fill_a_batch_too() {
        let count = BATCH_BYTES / 10;
        let (sender, mut entries) = mpsc::channel(count);
        for _ in 0..count {
            sender.try_send(Ok(entry(""))).unwrap();
        }
        let mut batches = Batches::new(Codec::None);
        assert!(fill(&mut batches, entry(""), &mut entries, |_| 0).is_some());
    }
}
