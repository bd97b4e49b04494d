//! One slice of a search. The browser keeps the cursor, so any broker can serve the next slice.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_client::cluster::{EARLIEST, LATEST};
use barnabas_records::Record;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::backend::Backend;
use crate::batches::{BatchContext, Skipped, Span, Visitor};
use crate::decoding::{Decoder, MissingSchema};
use crate::filter::{Filter, Verdict};
use crate::reader::{FETCH_BYTES, Reader, Readers, TRUNCATED};
use crate::source::SourceError;
use crate::view::{PREVIEW, RecordView};

const SLICE: Duration = Duration::from_secs(1);
const MATCHES_MAX: usize = 100;
/// A slice ends once its matches have this much text.
const MATCH_BYTES_MAX: usize = 256 << 10;

/// The partition, next offset and end offset of each started partition, in reading order.
type Cursor = Vec<(i32, i64, i64)>;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ScanRequest {
    /// Applies to the partitions that are not in the cursor.
    start: Start,
    partition: Option<i32>,
    filter: Filter,
    /// Whether to include the records that were appended after the first slice.
    follow: bool,
    cursor: Cursor,
    /// From the previous slice.
    topic: Option<InitialTopic>,
}

/// The topic at the start of a search.
#[derive(Debug, Deserialize, Serialize)]
struct InitialTopic {
    id: String,
    last_partition: i32,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Start {
    #[default]
    Earliest,
    Latest,
    Offset(i64),
    /// Milliseconds since the epoch.
    Time(i64),
}

#[derive(Debug, Serialize)]
pub(crate) struct Slice {
    #[serde(flatten)]
    matches: Matches,
    cursor: Cursor,
    topic: InitialTopic,
    /// Decompressed bytes read.
    bytes: usize,
    /// Offsets that this slice has passed.
    advanced: i64,
    /// Offsets left in the cursor.
    remaining: i64,
    is_done: bool,
    skipped: Vec<Skipped>,
    /// Partitions that the next slice retries, with the cause.
    unavailable: Vec<(i32, String)>,
    /// How long a quota delays the next slice.
    throttle_ms: u64,
}

#[derive(Debug, Default, Serialize)]
struct Matches {
    records: Vec<RecordView>,
    scanned: usize,
    /// Records that may match, but cannot be decoded.
    undecoded: usize,
    /// The partition and offset of the first such record.
    first_undecoded: Option<(i32, i64)>,
    #[serde(skip)]
    filter: Filter,
    /// Maximum matches per partition, so that one partition cannot fill the slice.
    #[serde(skip)]
    share: usize,
    #[serde(skip)]
    counts: BTreeMap<i32, usize>,
    #[serde(skip)]
    text_bytes: usize,
}

pub(crate) async fn scan(
    backend: &Backend,
    readers: &Readers,
    topic: &str,
    mut request: ScanRequest,
) -> Result<Slice, SourceError> {
    request.filter.validate()?;
    let mut reader = Reader::<Matches>::open(backend, readers, topic, request.partition).await?;
    let initial = request.topic.take().unwrap_or_else(|| InitialTopic {
        id: reader.topic_id.clone(),
        last_partition: reader.partitions.last().copied().unwrap_or(0),
    });
    if initial.id != reader.topic_id {
        return Err(SourceError::Invalid("The topic was recreated. Start again.".to_owned()));
    }
    let spans = locate(&mut reader, &request, initial.last_partition).await?;
    if request.filter != Filter::default() {
        reader.partition_bytes = FETCH_BYTES;
    }
    let before = count_offsets(&spans);
    let unfinished = spans.iter().filter(|span| !span.offsets.is_empty()).count();
    let share = (MATCHES_MAX / unfinished.max(1)).max(1);
    reader.traversal.visitor = Matches { filter: request.filter, share, ..Matches::default() };
    reader.traversal.spans = spans;
    reader.read(Instant::now() + SLICE).await?;
    let Reader { traversal, unavailable, throttled_until, .. } = reader;
    let remaining = count_offsets(&traversal.spans);
    let throttle = throttled_until.map(|it| it.saturating_duration_since(Instant::now()));
    let cursor = traversal.spans.iter().map(|it| (it.partition, it.offsets.start, it.offsets.end));
    Ok(Slice {
        matches: traversal.visitor,
        cursor: cursor.collect(),
        topic: initial,
        bytes: traversal.bytes,
        advanced: before - remaining,
        remaining,
        is_done: remaining == 0 && unavailable.is_empty(),
        skipped: traversal.skipped,
        unavailable: unavailable.into_iter().collect(),
        throttle_ms: throttle.unwrap_or_default().as_millis() as u64,
    })
}

/// Returns the spans of the cursor, and of the available partitions that it lacks.
async fn locate(
    reader: &mut Reader<'_, Matches>,
    request: &ScanRequest,
    last_partition: i32,
) -> Result<Vec<Span>, SourceError> {
    let (time, lowest) = match request.start {
        Start::Earliest => (EARLIEST, 0),
        Start::Latest => (LATEST, 0),
        Start::Offset(offset) => (EARLIEST, offset),
        Start::Time(time) => (time.max(0), 0),
    };
    let all = reader.partitions.clone();
    let new = unstarted(&all, &request.cursor)?;
    // Ends come first, so that a record appended between the lookups is not passed over.
    let ends = reader.offsets(if request.follow { &all } else { &new }, LATEST).await;
    let starts = reader.offsets(&new, time).await;
    let mut spans = Vec::new();
    for (partition, next, end) in &request.cursor {
        let latest = ends.get(partition).unwrap_or(end);
        if latest < next.min(end) {
            return Err(SourceError::Invalid(TRUNCATED.to_owned()));
        }
        spans.push(Span::new(*partition, *next..*latest));
    }
    for (partition, start) in starts {
        let Some(&end) = ends.get(&partition) else { continue };
        // A time after the last record yields -1.
        let start = if start < 0 { end } else { start.max(lowest) };
        // All records of a partition that was added during the search are new.
        let start = if time == LATEST && partition > last_partition { 0 } else { start };
        spans.push(Span::new(partition, start..end));
    }
    Ok(spans)
}

/// Validates the cursor, and returns the partitions that it lacks.
fn unstarted(partitions: &[i32], cursor: &[(i32, i64, i64)]) -> Result<Vec<i32>, SourceError> {
    let mut rest: BTreeSet<i32> = partitions.iter().copied().collect();
    if cursor.iter().all(|(partition, next, end)| rest.remove(partition) && *next >= 0 && *end >= 0)
    {
        return Ok(rest.into_iter().collect());
    }
    Err(SourceError::Invalid("The cursor does not fit the topic. Start again.".to_owned()))
}

fn count_offsets(spans: &[Span]) -> i64 {
    let lengths = spans.iter().map(|it| it.offsets.end.saturating_sub(it.offsets.start).max(0));
    lengths.fold(0, i64::saturating_add)
}

impl Visitor for Matches {
    fn wants(&self, partition: i32) -> bool {
        self.records.len() < MATCHES_MAX
            && self.text_bytes < MATCH_BYTES_MAX
            && self.counts.get(&partition).is_none_or(|count| *count < self.share)
    }

    fn visit(
        &mut self,
        batch: BatchContext,
        record: &Record<'_>,
        decoder: &mut Decoder,
    ) -> Result<(), MissingSchema> {
        match self.filter.check(record, decoder)? {
            Verdict::Match => {
                let view = RecordView::new(batch, record, decoder, PREVIEW)?;
                self.text_bytes += view.text_bytes();
                self.records.push(view);
                *self.counts.entry(batch.partition).or_default() += 1;
            }
            Verdict::Unknown => {
                self.undecoded += 1;
                self.first_undecoded.get_or_insert((batch.partition, record.offset));
            }
            Verdict::Mismatch => {}
        }
        self.scanned += 1;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_cursors() {
        assert_eq!(unstarted(&[0, 1], &[(1, 5, 9)]).unwrap(), [0]);
        for entry in [(1, 0, 9), (2, 0, 9), (0, -1, 9)] {
            assert!(unstarted(&[0, 1], &[(1, 5, 9), entry]).is_err());
        }
    }
}
