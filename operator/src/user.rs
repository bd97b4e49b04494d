//! The `KafkaUser` controller.
//!
//! One worker per Kafka cluster manages all of its users, with one request of each type per batch.
//! A user without a KafkaUser is never modified, except by a restore (see `restored`).

mod apply;
mod broker_tenants;
mod client_config;
mod credentials;
mod groups;
mod keystores;
mod ledger;
mod moved;
mod observe;
mod ownership;
mod password;
mod password_update;
mod plan;
mod ranges;
mod reconciler;
mod restored;
mod restriction;
mod revocation;
mod rotation;
mod secret;
mod secret_template;
mod secrets;
mod status;
mod step;
mod strimzi;
mod takeover;
mod tenancy;
mod validate;

pub(crate) use reconciler::UserReconciler;

/// The finalizer of users. It delays the deletion of a resource until its user is revoked, or
/// until the revocation is recorded if there is no cluster.
pub(crate) const FINALIZER: &str = "kafka.barnabas.dev/user";
