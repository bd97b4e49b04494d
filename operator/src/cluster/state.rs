//! The observed state of a cluster, in Kubernetes and in Kafka. No I/O.

pub(crate) mod bucket;
pub(crate) mod config_ledger;
pub(crate) mod healing;
pub(crate) mod holds;
pub(crate) mod live;
pub(crate) mod moves;
pub(crate) mod observed;
pub(crate) mod outage;
pub(crate) mod peers;
pub(crate) mod volumes;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use self::healing::HealingState;
use self::holds::Holds;
use self::live::KafkaState;
use self::moves::MoveState;
use self::observed::Observed;
use self::peers::PeerReports;
use super::remembered::Remembered;
use crate::usage::Usage;

/// The inputs of one reconciliation.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClusterState {
    /// The Kubernetes state.
    pub observed: Observed,
    /// The Kafka state, if the brokers responded.
    pub live: Option<KafkaState>,
    /// The last sample of sizes, rates and latency.
    pub usage: Arc<Usage>,
    /// Cordoned and deleted Kubernetes nodes.
    pub healing: HealingState,
    /// Connection failures between nodes. Loaded only for the status of an unhealthy cluster.
    pub peers: PeerReports,
    /// What the nodes report about the bucket.
    pub bucket: bucket::BucketReports,
    /// Whether the nodes' certificate Secret could not be updated.
    pub has_stale_certificates: bool,
    /// Whether a listener has a CRL.
    pub has_crl: bool,
    /// How long all broker queries have been failing.
    pub unresponsive_for: Duration,
    /// Topics known to forbid unclean elections.
    pub clean_topics: BTreeSet<String>,
    /// Whether any topic allows unclean elections, if the brokers reported that.
    pub has_unclean_topic: Option<bool>,
    /// The token of the client hold that this reconciliation found released, or released itself.
    pub released_hold: Option<String>,
    pub remembered: Remembered,
    /// The requested settings that were not admitted.
    pub holds: Holds,
    /// Replica moves. Loaded after the desired state is known.
    pub moves: MoveState,
}
