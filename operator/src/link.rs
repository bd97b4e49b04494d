//! The `KafkaClusterLink` controller.
//!
//! The brokers run the links. One worker per Kafka cluster gives them the definitions and the
//! credentials, and copies their state into the statuses.

mod credentials;
mod plan;
mod reconciler;
mod secret;
mod status;
#[cfg(test)]
mod tests;

pub(crate) use reconciler::LinkReconciler;

/// The finalizer of links that exist in the brokers.
pub(crate) const FINALIZER: &str = "kafka.barnabas.dev/link";
