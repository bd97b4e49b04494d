//! Group coordination: the protocols of classic, consumer, share and streams groups, and committed
//! offsets.
//!
//! A [`Coordinator`] is the state of one `__consumer_offsets` partition. Requests and timers change
//! it at once and yield a [`Step`]: records for the log, and replies. The shell appends the records
//! and gives out every reply only when all that was appended so far is below the high watermark, so
//! that no reply contains what could still be lost. A failed append is undone by rebuilding the
//! state from the log. Each kind of groups has a module: `classic`, `consumer` (KIP-848), `share`
//! (KIP-932) and `streams` (KIP-1071).

mod assignment;
mod assignors;
#[cfg(test)]
mod bench;
mod classic;
mod cluster;
mod committed_offset;
mod config;
mod consumer;
mod coordinator;
mod counts;
mod embedded;
mod error;
mod events;
mod group;
mod member_id;
mod offsets;
mod pattern;
mod placement;
mod record;
mod share;
mod share_states;
mod step;
mod streams;
mod surroundings;
mod tasks;
mod timers;
mod topics_hash;

pub use assignment::Partitions;
pub use assignors::Assignor;
pub use cluster::{Cluster, Topic};
pub use committed_offset::CommittedOffset;
pub use config::{Config, ConsumerConfig, Migration, ShareConfig, StreamsConfig};
pub use coordinator::{
    Census, Coordinator, GROUPS_MAX, GroupOffsets, InitialStates, MemberHeartbeat, Progress,
    ShareHeartbeat, StreamsHeartbeat,
};
pub use error::GroupError;
pub use events::Events;
pub use member_id::Randomness;
pub use pattern::{PatternError, TopicPattern};
pub use placement::{Evidence, Placement};
pub use record::{Decoded, GroupMetadata, MemberMetadata, Record, RecordError, decode};
pub use step::{Client, Reply, Step, Ticket};
