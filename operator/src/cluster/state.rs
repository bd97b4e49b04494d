//! The observed state of a cluster, in Kubernetes and in Kafka. No I/O.

pub(crate) mod live;
pub(crate) mod observed;
pub(crate) mod volumes;

use std::collections::BTreeMap;

use barnabas_crds::Placement;

use self::live::Live;
use self::observed::Observed;

/// Where the topics of KafkaTopics may be, by their names in Kafka.
pub(crate) type Placements = BTreeMap<String, Placement>;

/// What is known of a cluster in a pass.
#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    /// What it has in Kubernetes.
    pub observed: Observed,
    /// What its brokers say, if they answer.
    pub live: Option<Live>,
    /// Whether open nodes have to stay as they are, since they cannot get certificates.
    pub uncertified: bool,
    /// Where its topics may be, if replicas have to leave a drained broker.
    pub placements: Placements,
    /// Whether a roll was going on when the last pass ended.
    pub rolling: bool,
}
