//! The identifier of a Kafka cluster.

/// A Kafka cluster, by namespace and name of its KafkaCluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClusterKey {
    /// Namespace of the KafkaCluster.
    pub namespace: String,
    /// Name of the KafkaCluster.
    pub cluster: String,
}
