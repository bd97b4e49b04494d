//! SASL/SCRAM (RFC 5802, RFC 7677). The broker never stores the password.
//!
//! As in Apache Kafka, there is no channel binding and no SASLprep.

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

pub(super) use client::{ClientError, ClientFirst, ExpectedSignature};
pub(super) use server::{ClientFirstError, ServerFirst};
