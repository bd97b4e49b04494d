//! A node's coordinators.

use std::sync::Arc;

use barnabas_client::Peers;
use barnabas_coordinators::{
    GroupCoordinator, GroupSettings, Persister, ShareCoordinator, SharePartitions, ShareSettings,
    TransactionCoordinator, TransactionSettings,
};
use barnabas_metadata::LiveConfig;
use barnabas_partitions::Partitions;
use barnabas_partitions::follower::ReplicaSettings;

use crate::append_queue::AppendQueues;

/// The group, transaction and share coordinators, and the share partitions led here.
#[derive(Debug)]
pub struct Coordinators {
    /// The groups that this broker coordinates.
    pub groups: Arc<GroupCoordinator>,
    /// The transactions that this broker coordinates.
    pub transactions: Arc<TransactionCoordinator>,
    /// The client for local and remote share coordinators.
    pub(crate) persister: Arc<Persister>,
    /// The state of share partitions that this broker coordinates.
    pub share_states: Arc<ShareCoordinator>,
    /// The share partitions that this broker leads.
    pub share_partitions: Arc<SharePartitions>,
    /// Orders requests that wait for transaction verification.
    pub(crate) append_queues: AppendQueues,
}

impl Coordinators {
    /// `peers` creates a connection pool for the given purpose.
    pub(super) fn new(
        node_id: i32,
        config: &LiveConfig,
        partitions: &Arc<Partitions>,
        peers: impl Fn(&str) -> Peers,
        replication: &ReplicaSettings,
    ) -> Self {
        let settings = GroupSettings::new(config);
        let transaction_settings = TransactionSettings::new(config, settings.log);
        let groups = GroupCoordinator::new(node_id, settings, Arc::clone(partitions));
        let groups = Arc::new(groups);
        let share_settings = ShareSettings::new(config);
        let share_states = ShareCoordinator::new(node_id, share_settings, Arc::clone(partitions));
        let share_states = Arc::new(share_states);
        let local = Arc::clone(&share_states);
        let persister = Persister::new(node_id, local, peers("share-state"), replication.clone());
        let persister = Arc::new(persister);
        let share_partitions = SharePartitions::new(
            node_id,
            config,
            Arc::clone(partitions),
            Arc::clone(&persister),
            peers("dead-letters"),
            replication.clone(),
        );
        let transactions = TransactionCoordinator::new(
            node_id,
            transaction_settings,
            Arc::clone(&groups),
            Arc::clone(partitions),
            peers,
            replication,
        );
        Self {
            groups,
            transactions: Arc::new(transactions),
            persister,
            share_states,
            share_partitions: Arc::new(share_partitions),
            append_queues: AppendQueues::default(),
        }
    }
}
