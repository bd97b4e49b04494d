//! Partitions and values.

use std::fmt::{self, Debug, Display, Formatter};
use std::sync::Arc;

/// A topic partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Partition {
    /// Topic name.
    pub topic: Arc<str>,
    /// Partition index.
    pub number: i32,
}

impl Partition {
    /// The partition of a topic.
    #[must_use]
    pub fn new(topic: &str, number: i32) -> Self {
        Self { topic: Arc::from(topic), number }
    }
}

impl Display for Partition {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.number)
    }
}

/// A unique record value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Value {
    /// Producer number.
    pub producer: u32,
    /// Sequence number within the producer.
    pub number: u32,
}

impl Value {
    /// Reads the text of a value.
    #[must_use]
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let text = std::str::from_utf8(bytes).ok()?;
        let (producer, number) = text.trim_end().strip_prefix('p')?.split_once(':')?;
        Some(Self { producer: producer.parse().ok()?, number: number.parse().ok()? })
    }

    /// The key in a compacted topic. Keys come from a sliding window, so the final state of old
    /// keys is never overwritten.
    #[must_use]
    pub fn key(self) -> String {
        format!("k{}:{}", self.producer, self.number / 8 + self.scrambled() % 8)
    }

    /// Whether it is written to a compacted topic as a tombstone.
    #[must_use]
    pub fn is_tombstone(self) -> bool {
        (self.scrambled() / 8).is_multiple_of(3)
    }

    /// Fibonacci hashing of the number.
    fn scrambled(self) -> u32 {
        self.number.wrapping_mul(0x9e37_79b9) >> 16
    }

    /// A deterministic record timestamp.
    #[must_use]
    pub fn timestamp_ms(self) -> i64 {
        crate::clock::EPOCH_MS + i64::from(self.number)
    }
}

impl Display for Value {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "p{}:{}", self.producer, self.number)
    }
}

impl Debug for Value {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        Display::fmt(self, f)
    }
}

/// A record that was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Read {
    /// The record's offset in its partition.
    pub offset: i64,
    /// The leader epoch of its batch.
    pub epoch: i32,
    /// The value, if it parses as a [`Value`].
    pub value: Option<Value>,
}
