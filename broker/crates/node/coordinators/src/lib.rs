//! The broker's group, transaction and share coordinators.
//!
//! A [`Shard`] is an internal topic partition that this broker leads: a pure [`Core`] behind a
//! lock, its log, and pending requests. [`GroupCoordinator`] owns the shards of
//! `__consumer_offsets`, [`TransactionCoordinator`] those of `__transaction_state`, and
//! [`ShareCoordinator`] those of `__share_group_state`. The share coordinator persists the state of
//! [`SharePartitions`], which run on the leaders of their topic partitions.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "unit tests are not simulated"))]

mod brokers;
mod due;
mod groups;
mod load;
mod replication_factor;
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
pub use share_partitions::{
    Connection, Fetched, GroupRules, MemberAccess, ShareFetch, SharePartitions,
};
pub use share_states::{
    Persister, SHARE_STATE_TOPIC, ShareCoordinator, ShareSettings, StateRequest,
    share_coordinator_of, share_state_partition_for,
};
pub use state_machine::{Bounds, CoordinatorResult, Core, LogRecord};
pub use transactions::{
    TRANSACTIONS_TOPIC, TransactionCoordinator, TransactionSettings, TransactionShard,
    TxnOperation, transaction_partition_for,
};
