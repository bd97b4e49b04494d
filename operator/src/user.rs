//! The controller of `KafkaUser`.
//!
//! As for topics, one worker for each Kafka cluster looks after all of its users, with one request
//! of each kind however many users there are. A user without a KafkaUser is never touched.

mod apply;
mod client_config;
mod credentials;
#[cfg(test)]
mod fake;
mod groups;
mod keystores;
mod ledger;
mod observe;
mod ownership;
mod password;
mod password_update;
mod plan;
mod reconciler;
mod restriction;
mod rotation;
mod secret;
mod secrets;
mod status;
mod step;
mod tenancy;
mod validate;

pub(crate) use reconciler::UserReconciler;

/// The finalizer of users. It delays the deletion of a resource until its user is revoked, or
/// until the revocation is recorded if there is no cluster.
pub(crate) const FINALIZER: &str = "kafka.barnabas.dev/user";
