//! The controller of `KafkaConnect`, `KafkaConnector` and `KafkaMirror`.
//!
//! Each KafkaConnect gets a task with two loops. [`workers`] reconciles its pods and publishes a
//! `Runtime`, with which [`connectors`] reconciles the connectors and mirrors.

mod connectors;
mod context;
mod controller;
mod owned;
mod patterns;
mod redact;
mod registry;
mod runtime;
#[cfg(test)]
mod testing;
mod topics;
mod workers;

pub(crate) use context::{Context, Defaults};
pub(crate) use controller::run;
