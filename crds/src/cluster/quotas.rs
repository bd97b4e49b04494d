//! Client quotas for users that have none of their own.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Kafka's default user quotas. Each applies per user and broker, to every user without a quota of
/// that kind, including ServiceAccounts without a KafkaUser. Unauthenticated clients share one
/// quota.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "has(self.producerByteRate) || has(self.consumerByteRate) || \
         has(self.requestPercentage) || has(self.controllerMutationRate)"
    )
    .message(
        "defaultUserQuotas has no known limit: set producerByteRate, consumerByteRate, \
         requestPercentage or controllerMutationRate"
    )
)]
pub struct DefaultUserQuotas {
    /// Bytes per second that a user may produce.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub producer_byte_rate: Option<i64>,

    /// Bytes per second that a user may consume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub consumer_byte_rate: Option<i64>,

    /// Broker thread time that a user's requests may take, in percent of one thread.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub request_percentage: Option<i32>,

    /// Partitions per second that a user may create or delete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub controller_mutation_rate: Option<i32>,
}

/// The default user quotas that the brokers enforce.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DefaultUserQuotasStatus {
    /// Each quota with its value or `unlimited`; absent until the brokers have reported them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective: Option<String>,
    /// Whether the quotas come from `spec.defaultUserQuotas`. The operator does not change defaults
    /// that were set by other means.
    #[serde(default)]
    pub managed: bool,
}
