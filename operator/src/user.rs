//! The controller of `KafkaUser`.
//!
//! As for topics, one worker for each Kafka cluster looks after all of its users, with one request
//! of each kind however many users there are. A user without a KafkaUser is never touched.

mod access;
mod apply;
mod claims;
mod controller;
mod credentials;
mod groups;
mod handover;
mod observe;
mod password;
mod plan;
mod rotation;
mod secret;
mod secrets;
mod status;
mod step;
mod stores;
mod tenancy;
mod validate;
mod worker;

pub(crate) use controller::run;

/// The finalizer of users. A resource that has it looks after its user: what the user may do is
/// taken back before the resource goes.
pub(crate) const FINALIZER: &str = "kafka.barnabas.dev/user";
