//! What a broker coordinates: groups with their offsets, transactions, and share partitions.
//!
//! A [`Shard`] is a partition of an internal topic that this broker leads: a pure [`Core`] behind a
//! lock, its log, and the requests that wait. The [`GroupCoordinator`] has those of
//! `__consumer_offsets`, the [`TransactionCoordinator`] those of `__transaction_state`, the
//! [`ShareCoordinator`] those of `__share_group_state`. The last one keeps the state of
//! [`SharePartitions`], each of which is with the leader of its topic partition.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests are no node"))]

mod brokers;
mod due;
mod groups;
mod load;
mod properties;
mod schedule;
mod shard;
mod shards;
mod share_partitions;
mod share_states;
mod state_machine;
mod time;
mod transactions;

pub use groups::{GroupCoordinator, GroupSettings, GroupShard, OFFSETS_TOPIC, partition_for};
pub use shard::{LogSettings, ProducerTransaction, Shard};
pub use share_partitions::{Connection, Fetched, GroupRules, ShareFetch, SharePartitions};
pub use share_states::{
    Persister, SHARE_STATE_TOPIC, ShareCoordinator, ShareSettings, StateRequest,
    share_coordinator_of, share_state_partition_for,
};
pub use state_machine::{Bounds, Core, LogRecord, Outcome};
pub use transactions::{
    Joining, TRANSACTIONS_TOPIC, TransactionCoordinator, TransactionSettings, TransactionShard,
    transaction_partition_for,
};
