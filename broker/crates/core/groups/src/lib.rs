//! Group coordination: the classic, consumer, share and streams group protocols, and committed
//! offsets.
//!
//! A [`Coordinator`] is the state of one `__consumer_offsets` partition. Requests and timers update
//! it immediately and yield a [`GroupOutput`] with records and replies. The caller appends the
//! records and holds each reply until all earlier appends are below the high watermark, so that no
//! reply exposes state that could be lost. After a failed append, the state is rebuilt from the
//! log. Each group type has a module: `classic`, `consumer` (KIP-848), `share` (KIP-932) and
//! `streams` (KIP-1071).

mod assignment;
mod assignors;
mod classic;
mod cluster;
mod committed_offset;
mod config;
mod consumer;
mod context;
mod coordinator;
mod counts;
mod embedded;
mod error;
mod events;
#[cfg(test)]
mod fixture;
mod group;
mod member_id;
mod offsets;
mod output;
mod pattern;
mod placement;
mod record;
mod share;
mod share_states;
mod streams;
mod tasks;
mod timers;
mod topics_hash;

pub use assignment::Partitions;
pub use assignors::Assignor;
pub use cluster::{Cluster, Topic};
pub use committed_offset::{CommittedOffset, OffsetOrigin};
pub use config::{Config, ConsumerConfig, Migration, ShareConfig, StreamsConfig};
pub use coordinator::{
    Coordinator, GROUPS_MAX, GroupOffsets, GroupProgress, GroupStats, InitialStates,
    MemberHeartbeat, ShareHeartbeat, SourceOffset, StreamsHeartbeat, SyncError,
};
pub use error::GroupError;
pub use events::Events;
pub use member_id::Randomness;
pub use output::{Client, GroupOutput, Reply, Ticket};
pub use pattern::{PatternError, TopicPattern};
pub use placement::{Placement, PlacementEvidence};
pub use record::{Decoded, GroupMetadata, MemberMetadata, Record, RecordError, decode};
