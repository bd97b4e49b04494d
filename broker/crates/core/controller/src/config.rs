//! The configuration that the controller starts with.

use std::collections::BTreeMap;

use barnabas_metadata::record::MetadataRecord;
use barnabas_security::sasl::DelegationKey;

/// Quorum state that the controller needs but that is not part of the metadata image.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Quorum {
    /// The finalized kraft.version.
    pub kraft_version: i16,
    /// The ids of the voters.
    pub voters: Vec<i32>,
    /// The reason that kraft.version cannot be upgraded now, if any.
    pub upgrade_blocker: Option<String>,
}

/// `delegation.token.*`.
#[derive(Clone, Debug)]
pub struct TokenConfig {
    /// `delegation.token.secret.key`; without it there are no tokens.
    pub key: Option<DelegationKey>,
    /// `delegation.token.max.lifetime.ms`.
    pub max_lifetime_ms: i64,
    /// `delegation.token.expiry.time.ms`.
    pub expiry_time_ms: i64,
    /// `delegation.token.expiry.check.interval.ms`.
    pub check_interval_ms: u64,
}

impl Default for TokenConfig {
    fn default() -> Self {
        let hour_ms: i64 = 3600 * 1000;
        Self {
            key: None,
            max_lifetime_ms: 7 * 24 * hour_ms,
            expiry_time_ms: 24 * hour_ms,
            check_interval_ms: hour_ms.unsigned_abs(),
        }
    }
}

/// Settings of the controller, from `server.properties`.
#[derive(Clone, Debug)]
pub struct ControllerConfig {
    /// `cluster.id`.
    pub cluster_id: String,
    /// `num.partitions`.
    pub num_partitions: i32,
    /// `default.replication.factor`.
    pub default_replication_factor: i16,
    /// `min.insync.replicas`.
    pub min_insync_replicas: i32,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election: bool,
    /// `delete.topic.enable`.
    pub delete_topic: bool,
    /// `broker.session.timeout.ms`.
    pub session_timeout_ms: u64,
    /// `metadata.max.idle.interval.ms`; 0 = off.
    pub max_idle_interval_ms: u64,
    /// `leader.imbalance.check.interval.seconds`, in milliseconds; 0 when
    /// `auto.leader.rebalance.enable` is off.
    pub leader_imbalance_check_ms: u64,
    /// `unclean.leader.election.interval.ms`.
    pub unclean_election_interval_ms: u64,
    /// `delegation.token.*`.
    pub tokens: TokenConfig,
    /// This node's static configuration, from which topics inherit defaults.
    pub file: BTreeMap<String, String>,
    /// The records of `bootstrap.checkpoint`.
    pub bootstrap: Vec<MetadataRecord>,
    /// The current quorum state.
    pub quorum: Quorum,
    /// `node.id`.
    pub node_id: i32,
    /// Seed of topic ids and placement.
    pub seed: u64,
}

impl Default for ControllerConfig {
    fn default() -> Self {
        Self {
            cluster_id: String::new(),
            num_partitions: 1,
            default_replication_factor: 1,
            min_insync_replicas: 1,
            unclean_leader_election: false,
            delete_topic: true,
            session_timeout_ms: 9_000,
            max_idle_interval_ms: 500,
            leader_imbalance_check_ms: 300_000,
            unclean_election_interval_ms: 300_000,
            tokens: TokenConfig::default(),
            file: BTreeMap::new(),
            bootstrap: Vec::new(),
            quorum: Quorum::default(),
            node_id: 0,
            seed: 0,
        }
    }
}
