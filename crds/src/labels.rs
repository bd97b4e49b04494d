//! Labels and annotations of the operator's objects that other programs set or read.

/// The name and the value of the label of all of them.
pub const MANAGED_BY: (&str, &str) = ("app.kubernetes.io/managed-by", "barnabas-operator");
/// Label with the name of the KafkaCluster.
pub const CLUSTER: &str = "kafka.barnabas.dev/cluster";
/// Release 0.5.0 set this instead of [`CLUSTER`] on some ServiceAccounts and CA Secrets.
pub const FENCED: &str = "kafka.barnabas.dev/cluster-since-0.5";
/// KafkaTopic annotation. While it is `true`, the operator neither creates nor changes the topic.
pub const PAUSED: &str = "kafka.barnabas.dev/paused";
