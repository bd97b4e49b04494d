//! Converts legacy messages to batches, preserving offsets, timestamps, keys and values.

use super::{EMPTY, Message};
use crate::batch::EncodedBatch;
use crate::builder::{BatchBuilder, BatchOptions};
use crate::compression::Codec;
use crate::header::{BatchError, TimestampType};

/// Target batch size for uncompressed messages. One batch per message would enlarge the log.
const BATCH_BYTES: usize = 16 << 10;

const OUT_OF_ORDER: BatchError = BatchError::MalformedRecord("offset out of order");

/// Converts messages, added in log order, to batches.
#[derive(Debug)]
pub struct MessageConverter {
    /// Maximum decompressed size of a message, bytes.
    limit: usize,
    pending: Option<PendingBatch>,
}

/// The batch being built.
#[derive(Debug)]
struct PendingBatch {
    builder: BatchBuilder,
    base_offset: i64,
    next_offset: i64,
    timestamp_type: TimestampType,
    /// Timestamp of the last record.
    timestamp: i64,
    leader_epoch: i32,
}

impl MessageConverter {
    /// Creates a converter that rejects messages which decompress to more than `limit` bytes.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self { limit, pending: None }
    }

    /// Adds a message under `leader_epoch`. Returns the completed batches in order.
    ///
    /// # Errors
    ///
    /// Fails without adding the message if it is malformed.
    pub fn add(
        &mut self,
        message: &Message,
        leader_epoch: i32,
    ) -> Result<Vec<EncodedBatch>, BatchError> {
        if message.codec()? != Codec::None {
            let batch = self.expand(message, leader_epoch)?;
            return Ok(self.finish().into_iter().chain([batch]).collect());
        }
        let fits = |pending: &PendingBatch| pending.accepts(message, leader_epoch);
        let completed = if self.pending.as_ref().is_some_and(fits) { None } else { self.finish() };
        let pending = self.pending.get_or_insert_with(|| {
            PendingBatch::new(message.offset, message.timestamp_type(), Codec::None, leader_epoch)
        });
        pending.add(message.offset, message.timestamp, message)?;
        Ok(completed.into_iter().collect())
    }

    /// The batch of the last messages, if there is one.
    pub fn finish(&mut self) -> Option<EncodedBatch> {
        self.pending.take().map(|pending| pending.builder.build())
    }

    /// Converts a compressed wrapper to a batch with the same codec.
    fn expand(&self, wrapper: &Message, leader_epoch: i32) -> Result<EncodedBatch, BatchError> {
        let mut ends = (None, 0);
        for message in wrapper.inner(self.limit)? {
            let offset = message?.offset;
            ends = (ends.0.or(Some(offset)), offset);
        }
        let (Some(first), last) = ends else { return Err(EMPTY) };
        // Inner offsets are relative in format 1. Some librdkafka versions wrote an outer offset of
        // 0.
        let base = match wrapper.magic {
            1 if wrapper.offset != 0 => wrapper.offset.checked_sub(last).ok_or(OUT_OF_ORDER)?,
            _ => 0,
        };
        let timestamp_type = wrapper.timestamp_type();
        let mut batch = PendingBatch::new(
            base.saturating_add(first),
            timestamp_type,
            wrapper.codec()?,
            leader_epoch,
        );
        for message in wrapper.inner(self.limit)? {
            let message = message?;
            if message.codec()? != Codec::None {
                return Err(BatchError::MalformedRecord("nested compressed message"));
            }
            let timestamp = match timestamp_type {
                TimestampType::LogAppendTime => wrapper.timestamp,
                TimestampType::CreateTime => message.timestamp,
            };
            batch.add(base.saturating_add(message.offset), timestamp, &message)?;
        }
        Ok(batch.builder.build())
    }
}

impl PendingBatch {
    fn new(
        base_offset: i64,
        timestamp_type: TimestampType,
        codec: Codec,
        leader_epoch: i32,
    ) -> Self {
        let builder = BatchBuilder::new(BatchOptions {
            base_offset,
            partition_leader_epoch: leader_epoch,
            codec,
            timestamp_type,
            ..BatchOptions::default()
        });
        let next_offset = base_offset;
        Self { builder, base_offset, next_offset, timestamp_type, timestamp: -1, leader_epoch }
    }

    /// Whether a message can be in the same batch.
    fn accepts(&self, message: &Message, leader_epoch: i32) -> bool {
        let bytes = |part: &Option<bytes::Bytes>| part.as_ref().map_or(0, bytes::Bytes::len);
        let size = self.builder.uncompressed_size() + bytes(&message.key) + bytes(&message.value);
        // With LogAppendTime, all records of a batch share one timestamp.
        let timestamp_fits =
            self.timestamp_type == TimestampType::CreateTime || self.timestamp == message.timestamp;
        size <= BATCH_BYTES
            && self.leader_epoch == leader_epoch
            && self.timestamp_type == message.timestamp_type()
            && timestamp_fits
            && i32::try_from(message.offset.saturating_sub(self.base_offset)).is_ok()
    }

    fn add(&mut self, offset: i64, timestamp: i64, message: &Message) -> Result<(), BatchError> {
        if offset < self.next_offset {
            return Err(OUT_OF_ORDER);
        }
        let delta = i32::try_from(offset.saturating_sub(self.base_offset));
        self.builder.skip_to(delta.map_err(|_| OUT_OF_ORDER)?);
        self.builder.append(timestamp, message.key.as_deref(), message.value.as_deref());
        self.timestamp = timestamp;
        self.next_offset = offset.saturating_add(1);
        Ok(())
    }
}
