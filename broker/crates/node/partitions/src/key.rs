//! The broker's internal partition key.

use std::fmt;

use barnabas_wire::Uuid;

/// Identifies a partition by topic id, so a recreated topic has different keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartitionKey {
    /// Topic id.
    pub topic: Uuid,
    /// Partition number, from 0.
    pub partition: i32,
}

impl fmt::Display for PartitionKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.topic, self.partition)
    }
}
