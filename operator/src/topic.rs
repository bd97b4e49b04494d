//! The controller of `KafkaTopic`.
//!
//! One worker for each Kafka cluster looks after all of its topics: what changed is collected and
//! handled in one pass, with one request of each kind however many topics there are. A pass over
//! all topics every few seconds finds what others changed in Kafka.

mod apply;
mod finalizer;
mod observe;
mod plan;
mod reconciler;
mod status;
mod step;
mod tenancy;
mod unmanaged;
mod validate;

pub(crate) use reconciler::TopicReconciler;

/// The finalizer of topics that are deleted with their resource.
pub(crate) const FINALIZER: &str = "kafka.barnabas.dev/topic";
