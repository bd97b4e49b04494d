//! Finds the last N records of partitions. Subtracting from the end offset is not enough:
//! transaction markers, aborted records and compaction leave gaps.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::ops::{ControlFlow, Range};

use barnabas_client::cluster::Sink;
use barnabas_records::{Codec, Record};

use crate::cluster::position::{OffsetRange, Position, locate};
use crate::cluster::{Cluster, Isolation, Metadata, Partition};
use crate::error::{Error, Result};

/// The largest N that is counted exactly, which reads the records twice. A larger N is subtracted
/// from the end offset.
pub(super) const COUNTED_MAX: i64 = 100_000;
/// Factor by which the range of offsets grows in each round.
const GROWTH: i64 = 4;

/// A backward search in one partition.
#[derive(Debug)]
struct Search {
    log_start: i64,
    /// The offsets to read in this round.
    window: Range<i64>,
    /// Records to find in this window and before it.
    missing: usize,
    /// The last offsets with a record in the window, at most `missing`.
    found: VecDeque<i64>,
}

/// The unfinished searches by partition.
struct Searches(BTreeMap<i32, Search>);

/// Returns the start offset of the last `count` records in each partition.
pub(crate) async fn locate_last(
    cluster: &Cluster,
    metadata: &Metadata,
    topic: &str,
    partitions: &[Partition],
    count: i64,
    isolation: Isolation,
) -> Result<BTreeMap<Partition, OffsetRange>> {
    let mut ranges = locate(cluster, metadata, partitions, Position::Start, isolation).await?;
    let all = ranges.iter().map(|((_, index), range)| (*index, Search::new(*range, count)));
    let mut searches = Searches(all.collect());
    while !searches.0.is_empty() {
        let mut reader = cluster.fetcher(topic, metadata.clone(), isolation);
        for (index, search) in &searches.0 {
            reader.add(*index, search.window.start, Some(search.window.end));
        }
        reader.run(&mut searches).await?;
        searches.0.retain(|index, search| {
            let Some(offset) = search.finish_round() else { return true };
            ranges.entry((topic.to_owned(), *index)).and_modify(|range| range.start = offset);
            false
        });
    }
    Ok(ranges)
}

impl Search {
    /// `log` is the whole partition.
    fn new(log: OffsetRange, count: i64) -> Self {
        Self {
            log_start: log.start,
            window: log.end.saturating_sub(count).max(log.start)..log.end,
            missing: usize::try_from(count).unwrap_or_default(),
            found: VecDeque::new(),
        }
    }

    fn observe(&mut self, offset: i64) {
        self.found.push_back(offset);
        if self.found.len() > self.missing {
            self.found.pop_front();
        }
    }

    /// Returns the offset to start at, or moves the window back.
    fn finish_round(&mut self) -> Option<i64> {
        let Range { start, end } = self.window;
        self.missing -= self.found.len();
        if self.missing == 0 {
            return Some(self.found.front().copied().unwrap_or(end));
        }
        if start <= self.log_start {
            return Some(self.log_start);
        }
        self.found.clear();
        let length = (end - start).saturating_mul(GROWTH);
        self.window = start.saturating_sub(length).max(self.log_start)..start;
        None
    }
}

impl Sink for Searches {
    type Error = Error;

    fn on_record(
        &mut self,
        _: &str,
        partition: i32,
        _: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        if let Some(search) = self.0.get_mut(&partition) {
            search.observe(record.offset);
        }
        Ok(ControlFlow::Continue(()))
    }

    async fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the start of the last `count` records in a log with offsets 10 to 999.
    fn start(visible: &[i64], count: i64) -> i64 {
        let mut search = Search::new(OffsetRange { start: 10, end: 1000 }, count);
        loop {
            let window = search.window.clone();
            for offset in visible.iter().filter(|offset| window.contains(*offset)) {
                search.observe(*offset);
            }
            if let Some(offset) = search.finish_round() {
                return offset;
            }
        }
    }

    #[test]
    fn skips_offset_gaps() {
        assert_eq!(start(&[997, 998, 999], 2), 998);
        assert_eq!(start(&[996, 997, 998], 1), 998, "a commit marker is last");
        assert_eq!(start(&[20, 21, 22, 500, 998], 4), 21, "compacted or aborted in between");
        assert_eq!(start(&[500], 2), 10);
        assert_eq!(start(&[], 5000), 10);
    }
}
