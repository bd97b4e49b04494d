//! Fetches the newest records of a topic.

use std::collections::BTreeMap;
use std::io;
use std::ops::ControlFlow;

use barnabas_client::cluster::{Fetcher, Sink};
use barnabas_records::{Codec, Record};
use barnabas_ui::{NewestRecords, RECORDS_MAX};
use tokio::time::timeout;

use super::query::{TIMEOUT, timed};
use crate::cluster::{Cluster, EARLIEST, Isolation, LATEST, Metadata, Partition};
use crate::consume::tail::locate_last;
use crate::error::{Error, Result};
use crate::topic::online_partitions;

/// Maximum bytes of keys and values to read per response.
const BYTES_MAX: usize = 32 << 20;

#[derive(Default)]
struct Collector {
    newest: NewestRecords,
    bytes: usize,
    /// Records read, by partition.
    counts: BTreeMap<i32, usize>,
}

pub(super) async fn newest(cluster: &Cluster, topic: &str) -> Result<NewestRecords> {
    let metadata = timed(cluster.metadata(Some(&[topic.to_owned()]))).await?;
    let at = |time: i64| -> BTreeMap<Partition, i64> {
        online_partitions(&metadata).map(|partition| (partition, time)).collect()
    };
    let (earliest, latest) = (at(EARLIEST), at(LATEST));
    let mut collector = Collector::default();
    collector.newest.is_partial = latest.len() < metadata.topic(topic)?.partitions.len();
    let (starts, ends) = tokio::try_join!(
        timed(cluster.offsets(&metadata, &earliest, Isolation::Uncommitted)),
        timed(cluster.offsets(&metadata, &latest, Isolation::Uncommitted)),
    )?;
    let reading = Box::pin(collector.read(cluster, &metadata, topic, &starts, ends));
    let fetched = timeout(TIMEOUT, reading).await;
    match fetched {
        Ok(result) => result?,
        Err(_) => collector.newest.is_partial = true,
    }
    Ok(collector.newest)
}

impl Collector {
    /// Reads the last offsets, and earlier ones where compaction or markers have left gaps.
    async fn read(
        &mut self,
        cluster: &Cluster,
        metadata: &Metadata,
        topic: &str,
        starts: &BTreeMap<Partition, i64>,
        ends: BTreeMap<Partition, i64>,
    ) -> Result<()> {
        let (count, isolation) = (RECORDS_MAX as i64, Isolation::Uncommitted);
        let mut fetcher = Fetcher::new(cluster, topic, metadata.clone(), isolation);
        let mut unread_ends: BTreeMap<Partition, i64> = BTreeMap::new();
        for (partition, end) in ends {
            let start = starts.get(&partition).copied().unwrap_or(0);
            let from = start.max(end.saturating_sub(count));
            fetcher.add(partition.1, from, Some(end));
            unread_ends.extend((from > start).then_some((partition, from)));
        }
        Box::pin(fetcher.run(&mut *self)).await?;
        unread_ends.retain(|it, _| self.counts.get(&it.1).is_none_or(|read| *read < RECORDS_MAX));
        if unread_ends.is_empty() || self.bytes > BYTES_MAX {
            return Ok(());
        }
        let sparse: Vec<Partition> = unread_ends.keys().cloned().collect();
        let search = locate_last(cluster, metadata, (topic, sparse.as_slice()), count, isolation);
        let ranges = Box::pin(search).await?;
        let mut fetcher = Fetcher::new(cluster, topic, metadata.clone(), isolation);
        for (partition, end) in unread_ends {
            let from = ranges.get(&partition).map_or(end, |range| range.start.min(end));
            fetcher.add(partition.1, from, Some(end));
        }
        Box::pin(fetcher.run(self)).await
    }
}

impl Sink for Collector {
    type Error = Error;

    fn on_record(
        &mut self,
        _: &str,
        partition: i32,
        _: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        self.newest.add(partition, record);
        *self.counts.entry(partition).or_default() += 1;
        self.bytes += record.key.map_or(0, <[u8]>::len) + record.value.map_or(0, <[u8]>::len);
        if self.bytes > BYTES_MAX {
            self.newest.is_partial = true;
            return Ok(ControlFlow::Break(()));
        }
        Ok(ControlFlow::Continue(()))
    }

    async fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}
