//! One slice of a search. The browser keeps the cursor, so any broker can serve the next slice.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_client::cluster::{EARLIEST, Isolation, LATEST};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::backend::Backend;
use crate::batches::{Skipped, Span};
use crate::filter::Filter;
use crate::matches::Matches;
use crate::query::TIMEOUT;
use crate::reader::{DELAYED, FETCH_BYTES, Reader, Readers, TRUNCATED};
use crate::source::SourceError;
use crate::view::RecordView;

const SLICE: Duration = Duration::from_secs(1);
const MATCHES_DEFAULT: usize = 100;
const MATCHES_MAX: usize = 1_000;
const MATCH_BYTES_MAX: usize = 256 << 10;
/// The number of records of `/records`.
const NEWEST_MAX: usize = 50;
/// Logs can only be read forward, so a backward scan reads one window of offsets after another.
const WINDOW_START: i64 = 50;
const WINDOW_MAX: i64 = 1 << 24;
const WINDOW_GROWTH: i64 = 4;

/// The partition, first offset and end offset of the unread range of each started partition.
type Cursor = Vec<(i32, i64, i64)>;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct ScanRequest {
    /// Positions the partitions that are not in the cursor. A time also excludes the records on its
    /// other side, because its lookup can land on a transaction marker or before late records.
    start: Start,
    /// Whether to read the records before `start`, newest first.
    backward: bool,
    /// The last time to read, in milliseconds since the epoch.
    stop: Option<i64>,
    partition: Option<i32>,
    filter: Filter,
    /// Whether to include aborted and open transactions, like `barnabas consume --uncommitted`.
    uncommitted: bool,
    /// The most records to return.
    count: Option<usize>,
    /// Whether to include the records that were appended after the first slice.
    follow: bool,
    cursor: Cursor,
    /// From the previous slice.
    topic: Option<InitialTopic>,
    /// From the previous slice.
    window: Option<i64>,
}

/// The topic at the start of a search.
#[derive(Debug, Deserialize, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct InitialTopic {
    id: String,
    last_partition: i32,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) enum Start {
    #[default]
    Earliest,
    Latest,
    Offset(i64),
    /// Milliseconds since the epoch.
    Time(i64),
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Slice {
    /// In reading order.
    records: Vec<RecordView>,
    /// Whether no unread record precedes one of these.
    is_settled: bool,
    scanned: usize,
    /// Records that may match, but cannot be decoded.
    undecoded: usize,
    /// The partition and offset of the first such record.
    first_undecoded: Option<(i32, i64)>,
    /// Whether a record had the field of the filter; null if none was checked for it.
    has_field: Option<bool>,
    /// Why the filter may not mean what its author intends.
    problem: Option<String>,
    /// The offsets at which this slice has started partitions.
    started: Vec<(i32, i64)>,
    cursor: Cursor,
    topic: InitialTopic,
    /// The offsets per partition that a backward scan reads next.
    window: i64,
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
    /// The partitions in which an open transaction hides records, if their ends were looked up.
    held: Vec<i32>,
    /// How long a quota delays the next slice.
    throttle_ms: u64,
}

/// The newest records of a topic by their timestamps.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct NewestRecords {
    records: Vec<RecordView>,
    /// Whether newer records may be missing because they are too large or unreadable.
    is_partial: bool,
}

pub(crate) async fn scan(
    backend: &Backend,
    readers: &Readers,
    topic: &str,
    mut request: ScanRequest,
) -> Result<Slice, SourceError> {
    request.filter.prepare()?;
    let is_whole = request.cursor.is_empty() && !request.follow;
    let filter = std::mem::take(&mut request.filter);
    let count = request.count.unwrap_or(MATCHES_DEFAULT).clamp(1, MATCHES_MAX);
    let mut matches = Matches::new(filter, request.backward, count, MATCH_BYTES_MAX);
    let start = if let Start::Time(time) = request.start { Some(time) } else { None };
    let (low, high) = if request.backward { (request.stop, start) } else { (start, request.stop) };
    matches.times = Some(low.unwrap_or(i64::MIN)..=high.unwrap_or(i64::MAX));
    matches.includes_aborted = request.uncommitted;
    let reader = Reader::open(backend, readers, topic, request.partition).await?;
    let slice = read(reader, request, matches, SLICE).await?;
    // Names and values may contain any character, so only a search without a match is rejected.
    match &slice.problem {
        Some(problem) if is_whole && slice.is_done && slice.records.is_empty() => {
            Err(SourceError::Invalid(problem.clone()))
        }
        _ => Ok(slice),
    }
}

pub(crate) async fn newest(
    backend: &Backend,
    readers: &Readers,
    topic: &str,
) -> Result<NewestRecords, SourceError> {
    let request = ScanRequest { start: Start::Latest, backward: true, ..ScanRequest::default() };
    let matches = Matches::new(Filter::default(), true, NEWEST_MAX, usize::MAX);
    let reader = Reader::open(backend, readers, topic, None).await?;
    let slice = read(reader, request, matches, TIMEOUT).await?;
    let has_failed = !slice.unavailable.is_empty() || !slice.skipped.is_empty();
    if !slice.is_settled && !has_failed && slice.records.is_empty() {
        return Err(SourceError::Busy(DELAYED.to_owned()));
    }
    Ok(NewestRecords { is_partial: has_failed || !slice.is_settled, records: slice.records })
}

async fn read(
    mut reader: Reader<'_, Matches>,
    mut request: ScanRequest,
    matches: Matches,
    time: Duration,
) -> Result<Slice, SourceError> {
    let initial = request.topic.take().unwrap_or_else(|| InitialTopic {
        id: reader.topic_id.clone(),
        last_partition: reader.partitions.last().copied().unwrap_or(0),
    });
    if initial.id != reader.topic_id {
        return Err(SourceError::Invalid("The topic was recreated. Start again.".to_owned()));
    }
    let (mut spans, held) = locate(&mut reader, &request, initial.last_partition).await?;
    let started = spans.iter().skip(request.cursor.len());
    let origin = |it: &Span| if request.backward { it.offsets.end } else { it.offsets.start };
    let started = started.map(|it| (it.partition, origin(it))).collect();
    if !matches.filter.is_empty() {
        reader.partition_bytes = FETCH_BYTES;
    }
    reader.traversal.visitor = matches;
    let (before, deadline) = (count_offsets(&spans), Instant::now() + time);
    let mut window = request.window.unwrap_or(WINDOW_START).clamp(1, WINDOW_MAX);
    if request.backward {
        Box::pin(read_backward(&mut reader, &mut spans, &mut window, deadline)).await?;
    } else {
        reader.traversal.spans = spans;
        reader.read(deadline).await?;
        spans = std::mem::take(&mut reader.traversal.spans);
    }
    let Reader { traversal, unavailable, throttled_until, .. } = reader;
    let mut matches = traversal.visitor;
    let mut is_settled = true;
    for Span { partition, offsets, .. } in &mut spans {
        is_settled &= offsets.is_empty() || !matches.may_precede(*partition);
        match matches.dropped(*partition) {
            Some(offset) if request.backward => offsets.end = offsets.end.max(offset + 1),
            Some(offset) => offsets.start = offset,
            None => {}
        }
    }
    let remaining = count_offsets(&spans);
    let throttle = throttled_until.map(|it| it.saturating_duration_since(Instant::now()));
    Ok(Slice {
        records: matches.take_records(),
        is_settled,
        // The next slice reads the rest again.
        scanned: matches.scanned.min(usize::try_from(before - remaining).unwrap_or(0)),
        undecoded: matches.undecoded,
        first_undecoded: matches.first_undecoded,
        has_field: matches.filter.has_field(),
        problem: matches.filter.problem(),
        started,
        cursor: spans.iter().map(|it| (it.partition, it.offsets.start, it.offsets.end)).collect(),
        topic: initial,
        window,
        bytes: traversal.bytes,
        advanced: before - remaining,
        remaining,
        is_done: remaining == 0 && unavailable.is_empty(),
        skipped: traversal.skipped,
        unavailable: unavailable.into_iter().collect(),
        held,
        throttle_ms: throttle.unwrap_or_default().as_millis() as u64,
    })
}

/// Reads windows from the ends of `spans`. One that is not read in time is read again, smaller.
async fn read_backward(
    reader: &mut Reader<'_, Matches>,
    spans: &mut [Span],
    window: &mut i64,
    deadline: Instant,
) -> Result<(), SourceError> {
    let mut spans = BTreeMap::from_iter(spans.iter_mut().map(|it| (it.partition, &mut it.offsets)));
    loop {
        let Reader { traversal, unavailable, .. } = &mut *reader;
        let unread = spans.iter().filter(|(it, offsets)| {
            !offsets.is_empty() && traversal.visitor.needs(**it) && !unavailable.contains_key(it)
        });
        let last = |end: i64, start| end.saturating_sub(*window).max(start)..end;
        traversal.spans =
            unread.map(|(it, all)| Span::new(*it, last(all.end, all.start))).collect();
        if traversal.spans.is_empty() {
            break;
        }
        let started = Instant::now();
        reader.read(started + TIMEOUT).await?;
        let mut is_late = false;
        for Span { partition, offsets, .. } in reader.traversal.spans.drain(..) {
            let Some(all) = spans.get_mut(&partition) else { continue };
            if offsets.is_empty() {
                all.end = last(all.end, all.start).start;
                reader.traversal.visitor.complete(partition);
            } else {
                is_late |= !reader.unavailable.contains_key(&partition);
                reader.traversal.visitor.abandon(partition, all.end);
            }
        }
        if is_late {
            *window = (*window / (WINDOW_GROWTH * WINDOW_GROWTH)).max(1);
            return Ok(());
        }
        if started.elapsed() < SLICE / 4 {
            *window = (*window * WINDOW_GROWTH).min(WINDOW_MAX);
        }
        if Instant::now() >= deadline {
            break;
        }
    }
    let matches = &reader.traversal.visitor;
    if matches.is_full() {
        *window = (matches.count() as i64).clamp(1, WINDOW_START);
    }
    Ok(())
}

/// Returns the spans of the cursor, and then those of the available partitions that it lacks.
/// Also returns [`Slice::held`].
async fn locate(
    reader: &mut Reader<'_, Matches>,
    request: &ScanRequest,
    last_partition: i32,
) -> Result<(Vec<Span>, Vec<i32>), SourceError> {
    let ScanRequest { backward, follow, .. } = *request;
    let (time, lowest) = match request.start {
        Start::Earliest => (EARLIEST, 0),
        Start::Latest => (LATEST, 0),
        Start::Offset(offset) => (EARLIEST, offset),
        Start::Time(time) => (time.max(0), 0),
    };
    let all = reader.partitions.clone();
    let new = unstarted(&all, &request.cursor)?;
    // Ends come first, so that a record appended between the lookups is not passed over.
    let growing = if follow { &all } else { &new };
    let mut ends = reader.offsets(growing, LATEST).await;
    let (mut isolation, mut held) = (Isolation::Uncommitted, Vec::new());
    if !request.uncommitted {
        isolation = Isolation::Committed;
        let stable = reader.list_offsets(growing, LATEST, isolation).await;
        ends.retain(|partition, end| stable.get(partition).is_some_and(|it| *it < *end));
        held.extend(ends.keys().copied());
        ends = stable;
    }
    let starts = reader.list_offsets(&new, time, isolation).await;
    let log_starts = reader.offsets(if backward { &all } else { &[] }, EARLIEST).await;
    let stops = match request.stop.filter(|_| backward) {
        Some(stop) => Some(reader.offsets(&new, stop.max(0)).await),
        None => None,
    };
    let first =
        |partition, offset: i64| log_starts.get(&partition).map_or(offset, |it| offset.max(*it));
    let mut spans = Vec::new();
    for (partition, next, end) in &request.cursor {
        let latest = ends.get(partition).filter(|_| !backward).unwrap_or(end);
        if latest < next.min(end) {
            return Err(SourceError::Invalid(TRUNCATED.to_owned()));
        }
        spans.push(Span::new(*partition, first(*partition, *next)..*latest));
    }
    for (partition, start) in starts {
        let Some(&end) = ends.get(&partition) else { continue };
        // A time after the last record yields -1.
        let offset = |found: i64| if found < 0 { end } else { found };
        let stop = match stops.as_ref().map(|it| it.get(&partition)) {
            Some(None) => continue,
            stop => stop.flatten().copied().map(offset),
        };
        // All records of a partition that was added during the search are new.
        let is_added = time == LATEST && partition > last_partition;
        let start = if is_added { 0 } else { offset(start).max(lowest) };
        let offsets = if backward {
            first(partition, stop.unwrap_or(0))..start.min(end)
        } else {
            (if follow { start } else { start.min(end) })..end
        };
        spans.push(Span::new(partition, offsets));
    }
    Ok((spans, held))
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
