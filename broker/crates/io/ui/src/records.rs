//! Reads the newest records of a topic, or the record at an offset.

use std::collections::BTreeMap;
use std::ops::Range;

use barnabas_client::cluster::{EARLIEST, LATEST};
use barnabas_records::Record;
use serde::Serialize;
use tokio::time::Instant;

use crate::backend::Backend;
use crate::batches::{BatchContext, Span, Uncommitted, Visitor};
use crate::decoding::{Decoder, MissingSchema};
use crate::query::TIMEOUT;
use crate::reader::{Reader, Readers};
use crate::source::SourceError;
use crate::view::{PREVIEW, RecordView, WHOLE};

/// The number of newest records.
const RECORDS_MAX: usize = 50;
/// Maximum bytes of keys and values to read for the newest records.
const BYTES_MAX: usize = 32 << 20;
/// Factor by which the range of offsets grows in each round.
const GROWTH: i64 = 4;
const DELAYED: &str = "A quota or slow storage delays reading. Try again.";

/// The newest records of a topic by their timestamps.
#[derive(Debug, Default, Serialize)]
pub(crate) struct NewestRecords {
    records: Vec<RecordView>,
    /// Whether newer records may be missing because they are too large or unreadable.
    is_partial: bool,
    #[serde(skip)]
    bytes: usize,
    /// Records read, by partition.
    #[serde(skip)]
    counts: BTreeMap<i32, usize>,
}

/// A record as it was produced.
#[derive(Debug)]
pub(crate) struct RawRecord {
    pub timestamp_ms: i64,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

/// Reads the last offsets, and earlier ones where compaction or markers have left gaps.
pub(crate) async fn newest(
    backend: &Backend,
    readers: &Readers,
    topic: &str,
) -> Result<NewestRecords, SourceError> {
    let mut reader = Reader::<NewestRecords>::open(backend, readers, topic, None).await?;
    let mut unread = logs(&mut reader).await;
    let deadline = Instant::now() + TIMEOUT;
    let (mut length, mut is_partial) = (RECORDS_MAX as i64, false);
    while !unread.is_empty() {
        for (partition, log) in &mut unread {
            let start = log.end.saturating_sub(length).max(log.start);
            reader.traversal.spans.push(Span::new(*partition, start..log.end));
            log.end = start;
        }
        reader.read(deadline).await?;
        for span in reader.traversal.spans.drain(..).filter(|span| !span.offsets.is_empty()) {
            unread.remove(&span.partition);
            is_partial = true;
        }
        let counts = &reader.traversal.visitor.counts;
        unread.retain(|it, log| {
            log.start < log.end && counts.get(it).is_none_or(|read| *read < RECORDS_MAX)
        });
        length = length.saturating_mul(GROWTH);
    }
    let has_failed = !reader.unavailable.is_empty() || !reader.traversal.skipped.is_empty();
    // The page retries after an error, but keeps a result until the offsets change.
    if is_partial && !has_failed && reader.traversal.visitor.records.is_empty() {
        return Err(SourceError::Busy(DELAYED.to_owned()));
    }
    is_partial |= has_failed;
    Ok(NewestRecords { is_partial, ..reader.traversal.visitor })
}

/// Reads and decodes a whole record.
pub(crate) async fn one(
    backend: &Backend,
    readers: &Readers,
    topic: &str,
    partition: i32,
    offset: i64,
) -> Result<RecordView, SourceError> {
    let reader = Reader::open(backend, readers, topic, Some(partition)).await?;
    read_at::<RecordView>(reader, partition, offset).await
}

/// Reads a record without decoding it. Fails if its transaction is not known to be committed.
pub(crate) async fn read_raw(
    backend: &Backend,
    topic: &str,
    partition: i32,
    offset: i64,
) -> Result<RawRecord, SourceError> {
    let readers = Readers::default();
    let reader = Reader::open(backend, &readers, topic, Some(partition)).await?;
    let found = read_at::<Result<RawRecord, Uncommitted>>(reader, partition, offset).await?;
    let record = found.map_err(|transaction| {
        let message = match transaction {
            Uncommitted::Aborted => "The record's transaction was aborted. Choose another record.",
            Uncommitted::Pending => "A transaction is still open. Try again after it ends.",
        };
        SourceError::Invalid(message.to_owned())
    })?;
    if record.headers.len() > WHOLE.headers {
        let message = format!("The record has over {} headers: use a Kafka client.", WHOLE.headers);
        return Err(SourceError::Invalid(message));
    }
    Ok(record)
}

async fn read_at<T>(
    mut reader: Reader<'_, Option<T>>,
    partition: i32,
    offset: i64,
) -> Result<T, SourceError>
where
    Option<T>: Visitor,
{
    if logs(&mut reader).await.get(&partition).is_some_and(|log| log.contains(&offset)) {
        reader.traversal.spans.push(Span::new(partition, offset..offset + 1));
        reader.read(Instant::now() + TIMEOUT).await?;
    }
    if let Some(record) = reader.traversal.visitor {
        Ok(record)
    } else if let Some(skipped) = reader.traversal.skipped.pop() {
        Err(SourceError::Invalid(skipped.reason))
    } else if let Some(cause) = reader.unavailable.remove(&partition) {
        Err(SourceError::Unavailable(cause))
    } else if reader.traversal.spans.iter().any(|span| !span.offsets.is_empty()) {
        Err(SourceError::Busy(DELAYED.to_owned()))
    } else {
        Err(SourceError::NotFound(format!(
            "Partition {partition} has no record at offset {offset}. The record was deleted or is \
             not written yet, or the offset belongs to a transaction marker."
        )))
    }
}

/// The offsets of the available partitions.
async fn logs<V: Visitor>(reader: &mut Reader<'_, V>) -> BTreeMap<i32, Range<i64>> {
    let partitions = reader.partitions.clone();
    let starts = reader.offsets(&partitions, EARLIEST).await;
    let ends = reader.offsets(&partitions, LATEST).await;
    ends.into_iter().filter_map(|(it, end)| Some((it, *starts.get(&it)?..end))).collect()
}

impl Visitor for NewestRecords {
    fn wants(&self, _: i32) -> bool {
        self.bytes <= BYTES_MAX
    }

    fn visit(
        &mut self,
        batch: BatchContext,
        record: &Record<'_>,
        decoder: &mut Decoder,
    ) -> Result<(), MissingSchema> {
        let key = (record.timestamp, batch.partition, record.offset);
        let at =
            self.records.partition_point(|it| (it.timestamp_ms, it.partition, it.offset) > key);
        if at < RECORDS_MAX {
            self.records.insert(at, RecordView::new(batch, record, decoder, PREVIEW)?);
            self.records.truncate(RECORDS_MAX);
        }
        *self.counts.entry(batch.partition).or_default() += 1;
        self.bytes += record.key.map_or(0, <[u8]>::len) + record.value.map_or(0, <[u8]>::len);
        Ok(())
    }
}

impl Visitor for Option<RecordView> {
    fn wants(&self, _: i32) -> bool {
        self.is_none()
    }

    fn visit(
        &mut self,
        batch: BatchContext,
        record: &Record<'_>,
        decoder: &mut Decoder,
    ) -> Result<(), MissingSchema> {
        *self = Some(RecordView::new(batch, record, decoder, WHOLE)?);
        Ok(())
    }
}

impl Visitor for Option<Result<RawRecord, Uncommitted>> {
    fn wants(&self, _: i32) -> bool {
        self.is_none()
    }

    fn visit(
        &mut self,
        batch: BatchContext,
        record: &Record<'_>,
        _: &mut Decoder,
    ) -> Result<(), MissingSchema> {
        let headers = record.headers().take(WHOLE.headers + 1);
        let raw = RawRecord {
            timestamp_ms: record.timestamp,
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: headers.map(|it| (it.key.to_vec(), it.value.map(<[u8]>::to_vec))).collect(),
        };
        *self = Some(batch.transaction.map_or(Ok(raw), Err));
        Ok(())
    }
}
