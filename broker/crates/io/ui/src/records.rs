//! Reads the record at an offset, and decodes one that is not in a log.

use std::collections::BTreeMap;
use std::ops::Range;

use barnabas_client::cluster::{EARLIEST, LATEST};
use barnabas_records::{BatchBuilder, BatchOptions, Record};
use bytes::Bytes;
use tokio::time::Instant;

use crate::backend::Backend;
use crate::batches::{BatchContext, Span, TOO_LARGE, Uncommitted, Visitor};
use crate::decoding::{Decoder, MissingSchema};
use crate::query::TIMEOUT;
use crate::reader::{DELAYED, Reader, Readers};
use crate::source::SourceError;
use crate::view::{DRAFT, RecordView, WHOLE};

/// A record as it was produced.
#[derive(Debug)]
pub(crate) struct RawRecord {
    pub timestamp_ms: i64,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl RawRecord {
    pub(crate) fn batch(&self) -> Bytes {
        let Self { timestamp_ms, key, value, headers } = self;
        let headers: Vec<_> = headers.iter().map(|it| (it.0.as_slice(), it.1.as_deref())).collect();
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append_with_headers(*timestamp_ms, key.as_deref(), value.as_deref(), &headers);
        builder.build().to_bytes()
    }

    /// Decodes the record as a consumer of `topic` would.
    pub(crate) async fn preview(
        &self,
        backend: &Backend,
        topic: &str,
    ) -> Result<RecordView, SourceError> {
        let readers = Readers::default();
        let mut reader = Reader::<Preview>::open(backend, &readers, topic, None).await?;
        reader.traversal.spans.push(Span::new(0, 0..1));
        reader.read_batch(&self.batch()).await?;
        reader.traversal.visitor.0.ok_or_else(|| SourceError::Invalid(TOO_LARGE.to_owned()))
    }
}

#[derive(Default)]
struct Preview(Option<RecordView>);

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

impl Visitor for Preview {
    fn wants(&self, _: i32) -> bool {
        self.0.is_none()
    }

    fn visit(
        &mut self,
        batch: BatchContext,
        record: &Record<'_>,
        decoder: &mut Decoder,
    ) -> Result<(), MissingSchema> {
        self.0 = Some(RecordView::new(batch, record, decoder, DRAFT)?);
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
