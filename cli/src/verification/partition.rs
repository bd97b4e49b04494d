//! Reads one partition from both clusters into a [`Comparison`].

use std::hash::{BuildHasher, Hash, Hasher, RandomState};
use std::io;
use std::ops::ControlFlow;

use barnabas_client::cluster::Sink;
use barnabas_crds::mirror::configs::{TopicConfigs, expiry_ms};
use barnabas_records::{Codec, Record};
use jiff::Timestamp;
use tokio::time::{Instant, sleep};

use super::comparison::{
    Cleanup, Comparison, CopyEnd, Entry, GroupPosition, Limits, SOURCE, TARGET,
};
use super::outcome::PartitionOutcome;
use super::progress::Progress;
use super::survey::{POLL_INTERVAL, on};
use crate::cluster::position::{OffsetRange, Position, locate};
use crate::cluster::{Cluster, Isolation, Metadata, Partition};
use crate::error::{Error, Result};

const LIMITS: Limits = Limits { window: 200_000, keys: 1_000_000 };
/// Maximum number of records per read.
const CHUNK_RECORDS: usize = 50_000;
/// How far the clocks of the brokers may be ahead.
const CLOCK_SKEW_MS: i64 = 60_000;

/// A topic in one cluster.
pub(super) struct TopicSide<'a> {
    pub cluster: &'a Cluster,
    pub metadata: Metadata,
    pub is_compacted: bool,
    /// Whether a link deletes from the copy what the source deletes.
    pub follows_start: bool,
    /// The configs that must explain deleted records. If empty, any deletion is accepted.
    pub retention: TopicConfigs,
}

/// A partition to compare.
pub(super) struct PartitionCheck<'a> {
    pub sides: &'a [TopicSide<'a>; 2],
    pub partition: Partition,
    /// The source's end offset when the command started.
    pub goal: i64,
    /// The time at which waiting for the target ends.
    pub deadline: Instant,
    pub progress: &'a Progress,
    pub keeps_offsets: bool,
    /// The offset at which a link stopped copying.
    pub cutover: Option<i64>,
}

/// Collects digests. The hash is keyed, so that a producer cannot construct collisions.
struct Chunk<'a> {
    hasher: &'a RandomState,
    entries: Vec<Entry>,
}

impl PartitionCheck<'_> {
    pub(super) async fn run(self, groups: Vec<GroupPosition>) -> Result<PartitionOutcome> {
        let hasher = RandomState::new();
        let mut logs = self.logs().await?;
        let mut unread = logs;
        let now_ms = Timestamp::now().as_millisecond() + CLOCK_SKEW_MS;
        let cleanup = [SOURCE, TARGET].map(|it| Cleanup {
            start: logs[it].start,
            expiry_ms: expiry_ms(&self.sides[it].retention, now_ms),
            is_compacted: self.sides[it].is_compacted,
        });
        let mut comparison = Comparison::new(cleanup, self.goal, groups, LIMITS);
        // Records after the cut-over matter only if they can have replaced copied ones.
        if let Some(cutover) = self.cutover.filter(|_| !self.sides[TARGET].is_compacted) {
            unread[TARGET].end = cutover.min(unread[TARGET].end);
        }
        let is_cutover = self.cutover.is_some();
        loop {
            let offset = self.cutover.unwrap_or(logs[TARGET].end);
            comparison.copy_end = self.keeps_offsets.then_some(CopyEnd { offset, is_cutover });
            while let Some(side) = comparison.advance(unread.map(|it| it.start < it.end)) {
                let from = unread[side].start;
                let entries = self.read(side, &mut unread[side], &hasher).await?;
                // A gap may have been deleted just now, as happens often in repartition topics.
                if self.keeps_offsets && from + (entries.len() as i64) < unread[side].start {
                    comparison.set_start(side, self.log(side).await.map_err(on(side))?.start);
                }
                comparison.extend(side, entries);
            }
            if is_cutover || !comparison.is_behind() || Instant::now() >= self.deadline {
                break;
            }
            let (topic, index) = &self.partition;
            self.progress.advance(0, format!("waiting for records of {topic}-{index}"));
            sleep(POLL_INTERVAL).await;
            logs = self.logs().await?;
            unread = [SOURCE, TARGET].map(|it| OffsetRange { end: logs[it].end, ..unread[it] });
        }
        comparison.drain_source();
        while unread[SOURCE].start < unread[SOURCE].end {
            comparison.extend(SOURCE, self.read(SOURCE, &mut unread[SOURCE], &hasher).await?);
            comparison.drain_source();
        }
        let missing = comparison.only_in_source();
        let is_overtaken = !self.sides[TARGET].follows_start
            && comparison.copy_end.is_some_and(|it| it.is_overtaken(logs[SOURCE].start));
        let (tally, groups) = comparison.finish();
        Ok(PartitionOutcome {
            partition: self.partition,
            logs,
            tally,
            groups,
            missing,
            is_overtaken,
        })
    }

    /// Looks up the target first, so that all its records are within the source's range.
    async fn logs(&self) -> Result<[OffsetRange; 2]> {
        let target = self.log(TARGET).await.map_err(on(TARGET))?;
        Ok([self.log(SOURCE).await.map_err(on(SOURCE))?, target])
    }

    async fn log(&self, side: usize) -> Result<OffsetRange> {
        let TopicSide { cluster, metadata, .. } = &self.sides[side];
        let only = std::slice::from_ref(&self.partition);
        let found = locate(cluster, metadata, only, Position::Start, Isolation::Committed);
        let found = Box::pin(found).await?;
        let (topic, index) = &self.partition;
        let absent = || Error::Failed(format!("the leader sent no offsets for {topic}-{index}"));
        found.get(&self.partition).copied().ok_or_else(absent)
    }

    /// Reads the next records, and removes their offsets from `unread`.
    async fn read(
        &self,
        side: usize,
        unread: &mut OffsetRange,
        hasher: &RandomState,
    ) -> Result<Vec<Entry>> {
        let (TopicSide { cluster, metadata, .. }, (topic, index)) =
            (&self.sides[side], &self.partition);
        let mut chunk = Chunk { hasher, entries: Vec::new() };
        let mut fetcher = cluster.fetcher(topic, metadata.clone(), Isolation::Committed);
        fetcher.add(*index, unread.start, Some(unread.end));
        Box::pin(fetcher.run(&mut chunk)).await.map_err(on(side))?;
        let next = chunk.entries.get(CHUNK_RECORDS - 1).map_or(unread.end, |it| it.offset + 1);
        let offsets = next.min(self.goal).abs_diff(unread.start.min(self.goal));
        let counted = if side == SOURCE { offsets } else { 0 };
        self.progress.advance(counted, format!("comparing {topic}-{index}"));
        unread.start = next;
        Ok(chunk.entries)
    }
}

impl Sink for Chunk<'_> {
    type Error = Error;

    fn on_record(
        &mut self,
        _: &str,
        _: i32,
        _: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        let mut digest = self.hasher.build_hasher();
        (record.timestamp, record.key, record.value).hash(&mut digest);
        record.headers().for_each(|header| (header.key, header.value).hash(&mut digest));
        self.entries.push(Entry {
            offset: record.offset,
            timestamp: record.timestamp,
            digest: digest.finish(),
            key: record.key.map(|key| self.hasher.hash_one(key)),
            is_tombstone: record.value.is_none(),
        });
        let is_full = self.entries.len() >= CHUNK_RECORDS;
        Ok(if is_full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    async fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use barnabas_records::{BatchBuilder, BatchOptions, Batches};

    use super::*;

    #[test]
    fn digest_covers_everything_but_offset() {
        let (a, empty) = (Some(&b"a"[..]), Some(&b""[..]));
        let mut batch = BatchBuilder::new(BatchOptions::default());
        batch.append(1, a, a);
        batch.append(1, a, a);
        batch.append(2, a, a);
        for (key, value) in [(None, a), (empty, a), (a, None), (a, empty)] {
            batch.append(1, key, value);
        }
        for header in [(&b"h"[..], None), (b"h", empty), (b"i", None)] {
            batch.append_with_headers(1, a, a, &[header]);
        }
        let batch = Batches::new(batch.build().to_bytes()).next().unwrap().unwrap();
        let payload = batch.payload();
        let mut chunk = Chunk { hasher: &RandomState::new(), entries: Vec::new() };
        for record in batch.records(&payload) {
            assert!(chunk.on_record("t", 0, Codec::None, &record.unwrap()).unwrap().is_continue());
        }
        assert_eq!(chunk.entries[0].digest, chunk.entries[1].digest);
        assert_eq!(chunk.entries.iter().map(|it| it.digest).collect::<BTreeSet<_>>().len(), 9);
    }
}
