//! Client quotas of a `KafkaUser`.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// Kafka client quotas, enforced per broker and shared by all clients of the user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "has(self.producerByteRate) || has(self.consumerByteRate) || \
         has(self.requestPercentage) || has(self.controllerMutationRate)"
    )
    .message("quotas must not be empty: set a quota, or remove the field")
)]
pub struct Quotas {
    /// Bytes per second that the user may produce.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub producer_byte_rate: Option<i64>,

    /// Bytes per second that the user may consume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub consumer_byte_rate: Option<i64>,

    /// Broker thread time that the user's requests may take, in percent of one thread.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub request_percentage: Option<i32>,

    /// Partitions per second that the user may create or delete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub controller_mutation_rate: Option<i32>,
}
