//! Messages become batches with the same offsets, timestamps, keys and values.

use super::{EMPTY, Message};
use crate::batch::EncodedBatch;
use crate::builder::{BatchBuilder, BatchOptions};
use crate::compression::Codec;
use crate::header::{BatchError, TimestampType};

/// Messages that are not compressed are put together up to so many bytes: a batch of each would be
/// larger than the message was.
const BATCH_BYTES: usize = 16 << 10;

const OUT_OF_ORDER: BatchError = BatchError::MalformedRecord("offset out of order");

/// Collects messages in the order of their log.
#[derive(Debug)]
pub struct MessageConverter {
    /// What a compressed message may become without compression, bytes.
    limit: usize,
    pending: Option<Pending>,
}

/// A batch that takes more.
#[derive(Debug)]
struct Pending {
    builder: BatchBuilder,
    base_offset: i64,
    next_offset: i64,
    timestamp_type: TimestampType,
    /// Of the last record.
    timestamp: i64,
    leader_epoch: i32,
}

impl MessageConverter {
    /// Refuses compressed messages that expand to more than `limit` bytes.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self { limit, pending: None }
    }

    /// Adds a message, with the epoch that its batch is to have. Returns the batches that are whole
    /// now, in order.
    ///
    /// # Errors
    /// What is wrong with the message; nothing was added.
    pub fn add(
        &mut self,
        message: &Message,
        leader_epoch: i32,
    ) -> Result<Vec<EncodedBatch>, BatchError> {
        if message.codec()? != Codec::None {
            let batch = self.expand(message, leader_epoch)?;
            return Ok(self.finish().into_iter().chain([batch]).collect());
        }
        let fits = |pending: &Pending| pending.takes(message, leader_epoch);
        let whole = if self.pending.as_ref().is_some_and(fits) { None } else { self.finish() };
        let first = (message.offset, message.timestamp_type());
        let pending =
            self.pending.get_or_insert_with(|| Pending::new(first, Codec::None, leader_epoch));
        pending.add(message.offset, message.timestamp, message)?;
        Ok(whole.into_iter().collect())
    }

    /// The batch of the last messages, if there is one.
    pub fn finish(&mut self) -> Option<EncodedBatch> {
        self.pending.take().map(|pending| pending.builder.build())
    }

    /// The messages in a compressed one, as a batch with the same codec.
    fn expand(&self, wrapper: &Message, leader_epoch: i32) -> Result<EncodedBatch, BatchError> {
        let mut ends = (None, 0);
        for message in wrapper.inner(self.limit)? {
            let offset = message?.offset;
            ends = (ends.0.or(Some(offset)), offset);
        }
        let (Some(first), last) = ends else { return Err(EMPTY) };
        // Format 1 counts them from the first that was produced. Some versions of librdkafka wrote
        // an outer offset of 0.
        let base = match wrapper.magic {
            1 if wrapper.offset != 0 => wrapper.offset.checked_sub(last).ok_or(OUT_OF_ORDER)?,
            _ => 0,
        };
        let timestamp_type = wrapper.timestamp_type();
        let start = (base.saturating_add(first), timestamp_type);
        let mut batch = Pending::new(start, wrapper.codec()?, leader_epoch);
        for message in wrapper.inner(self.limit)? {
            let message = message?;
            if message.codec()? != Codec::None {
                return Err(BatchError::MalformedRecord("compressed message in another one"));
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

impl Pending {
    fn new(
        (base_offset, timestamp_type): (i64, TimestampType),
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
    fn takes(&self, message: &Message, leader_epoch: i32) -> bool {
        let bytes = |part: &Option<bytes::Bytes>| part.as_ref().map_or(0, bytes::Bytes::len);
        let size = self.builder.uncompressed_size() + bytes(&message.key) + bytes(&message.value);
        // With the leader's clock, a batch has one timestamp for all.
        let has_its_time =
            self.timestamp_type == TimestampType::CreateTime || self.timestamp == message.timestamp;
        size <= BATCH_BYTES
            && self.leader_epoch == leader_epoch
            && self.timestamp_type == message.timestamp_type()
            && has_its_time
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
