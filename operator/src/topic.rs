//! The `KafkaTopic` controller.
//!
//! One worker per Kafka cluster manages all of its topics. Changes are reconciled in batches, with
//! one request of each type per batch. A periodic full resync detects drift in Kafka.

mod adoption;
mod apply;
mod finalizer;
mod linked;
mod moved;
mod observe;
mod plan;
mod reconciler;
mod requirements;
mod status;
mod step;
mod tenancy;
mod unmanaged;
mod usage;
mod validate;

pub(crate) use reconciler::TopicReconciler;

/// The finalizer of topics that are deleted with their resource.
pub(crate) const FINALIZER: &str = "kafka.barnabas.dev/topic";
