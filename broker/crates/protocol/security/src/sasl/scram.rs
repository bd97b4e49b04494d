//! SCRAM: a proof that the client knows a password, which the broker does not (RFC 5802, RFC 7677).
//!
//! As in Apache Kafka there is no channel binding, and passwords are used as they are, without
//! SASLprep.

mod client;
mod credential;
mod delegation;
mod mechanism;
mod message;
mod server;
#[cfg(test)]
pub(super) mod tests;
mod users;

pub use credential::{ITERATIONS_MAX, ITERATIONS_MIN, ScramCredential};
pub use delegation::{DelegationKey, DelegationToken};
pub use mechanism::{ScramMechanism, random_text};
pub use users::ScramUsers;

pub(super) use client::{ClientError, ClientFirst, Expected};
pub(super) use server::{FirstError, ServerFirst};
