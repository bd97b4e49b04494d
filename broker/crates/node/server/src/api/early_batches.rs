//! Keeps a producer's batches in order while the broker creates their replica.
//!
//! A log accepts any sequence from a producer that it does not know. If a batch is rejected because
//! there is no replica yet, its pipelined successor must not be appended before the retry.
//!
//! Requiring sequence 0 in an empty log would break running producers of a recreated topic:
//! librdkafka treats `OUT_OF_ORDER_SEQUENCE_NUMBER` for its oldest batch as fatal.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Mutex, OnceLock};

use barnabas_records::BatchHeader;
use barnabas_runtime::Unpoisoned;
use barnabas_storage::is_later_sequence;
use barnabas_wire::Uuid;
use barnabas_wire::api::produce::PartitionProduceData;

/// The limit per connection. Further rejections are not tracked.
const REJECTIONS_MAX: usize = 1_000;
/// How long successors wait for a retry: the default request timeout of producers.
const HOLD_MS: i64 = 30_000;

/// A topic as a request identifies it: by name or by id.
pub(super) type RequestedTopic<'a> = (&'a str, Uuid);

/// The lowest batch of each producer and partition that one connection has to send again.
#[derive(Debug, Default)]
pub(super) struct EarlyBatches(OnceLock<Mutex<BTreeMap<Stream, Rejection>>>);

/// The batches that share a sequence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Stream {
    /// A hash, because the name of an unknown topic can be long.
    topic: u64,
    partition: i32,
    producer_id: i64,
    epoch: i16,
}

#[derive(Debug)]
struct Rejection {
    sequence: i32,
    expires_ms: i64,
}

impl Rejection {
    fn precedes(&self, sequence: i32) -> bool {
        is_later_sequence(self.sequence, sequence)
    }
}

impl EarlyBatches {
    /// Forgets the batches that were not retried in time.
    pub(super) fn expire(&self, now_ms: i64) {
        if let Some(rejections) = self.0.get() {
            rejections.lock().unpoisoned().retain(|_, it| now_ms < it.expires_ms);
        }
    }

    /// Records a batch that was rejected because this broker has no replica.
    pub(super) fn rejected(
        &self,
        topic: RequestedTopic<'_>,
        data: &PartitionProduceData,
        now_ms: i64,
    ) {
        let Some((stream, sequence)) = identify(topic, data) else { return };
        let mut rejections = self.0.get_or_init(Mutex::default).lock().unpoisoned();
        let is_lowest = match rejections.get(&stream) {
            Some(first) => !first.precedes(sequence),
            None => rejections.len() < REJECTIONS_MAX,
        };
        if is_lowest {
            rejections.insert(stream, Rejection { sequence, expires_ms: now_ms + HOLD_MS });
        }
    }

    /// Whether an earlier batch awaits its retry. `is_known` tells whether the log checks the
    /// sequences of a producer id. Once a batch passes, the replica keeps the order.
    pub(super) fn holds_back(
        &self,
        topic: RequestedTopic<'_>,
        data: &PartitionProduceData,
        is_known: impl FnOnce(i64) -> bool,
    ) -> bool {
        let rejections = self.0.get().map(|it| it.lock().unpoisoned());
        let Some(mut rejections) = rejections.filter(|it| !it.is_empty()) else { return false };
        let Some((stream, sequence)) = identify(topic, data) else { return false };
        let is_successor = rejections.get(&stream).is_some_and(|first| first.precedes(sequence));
        let is_held_back = is_successor && !is_known(stream.producer_id);
        if !is_held_back {
            rejections.remove(&stream);
        }
        is_held_back
    }
}

/// The stream and first sequence of a batch, if its producer is idempotent.
fn identify((name, id): RequestedTopic<'_>, data: &PartitionProduceData) -> Option<(Stream, i32)> {
    let batch = BatchHeader::parse(data.records.as_ref()?).ok().filter(|it| it.producer_id >= 0)?;
    let mut hasher = DefaultHasher::new();
    (name, id).hash(&mut hasher);
    let (topic, partition) = (hasher.finish(), data.index);
    let (producer_id, epoch) = (batch.producer_id, batch.producer_epoch);
    Some((Stream { topic, partition, producer_id, epoch }, batch.base_sequence))
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};

    use super::*;

    const TOPIC: RequestedTopic<'static> = ("t", Uuid::ZERO);

    fn batch(id: i64, epoch: i16, base_sequence: i32) -> PartitionProduceData {
        let producer = ProducerFields { id, epoch, base_sequence };
        let mut builder = BatchBuilder::new(BatchOptions { producer, ..Default::default() });
        builder.append(0, None, None);
        PartitionProduceData { index: 0, records: Some(builder.build().to_bytes()) }
    }

    #[test]
    fn holds_back_only_successors_until_expiry() {
        let early = EarlyBatches::default();
        let holds_back = |topic, data| early.holds_back(topic, &data, |_| false);
        early.rejected(TOPIC, &batch(7, 0, i32::MAX), 0);
        early.rejected(TOPIC, &batch(7, 0, 0), 1);
        assert!(!holds_back(TOPIC, batch(7, 1, 1)) && !holds_back(TOPIC, batch(8, 0, 1)));
        assert!(!holds_back(("other", Uuid::ZERO), batch(7, 0, 1)));
        early.expire(HOLD_MS - 1);
        assert!(holds_back(TOPIC, batch(7, 0, 0)));
        early.expire(HOLD_MS);
        assert!(!holds_back(TOPIC, batch(7, 0, 0)));
    }

    #[test]
    fn known_producer_passes_and_rejections_are_limited() {
        let early = EarlyBatches::default();
        (0..2_000).for_each(|id| early.rejected(TOPIC, &batch(id, 0, 0), 0));
        assert_eq!(early.0.get().unwrap().lock().unwrap().len(), REJECTIONS_MAX);
        assert!(!early.holds_back(TOPIC, &batch(0, 0, 1), |_| true));
    }
}
