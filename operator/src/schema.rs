//! The `KafkaSchema` controller.
//!
//! One worker per Kafka cluster registers its schemas. The registry has no batch API, so each
//! resync checks only the resources that are due.

mod apply;
mod error;
mod plan;
mod reconciler;
mod references;
mod source;
mod status;
mod tenancy;
#[cfg(test)]
mod tests;

pub(crate) use reconciler::SchemaReconciler;

/// The finalizer of schemas whose subject is deleted with the resource.
pub(crate) const FINALIZER: &str = "kafka.barnabas.dev/schema";
