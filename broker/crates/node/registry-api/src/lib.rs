//! The Schema Registry's log replay, writer and HTTP routes.
//!
//! Every broker replays `_schemas` and serves reads from its own image. The partition's leader
//! writes, and the other brokers forward changes to it. See `docs/internals/schema-registry.md`.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run inside a node"))]

mod access;
mod batch;
mod cache;
mod log;
mod replay;
mod route;
mod service;
#[cfg(test)]
mod tests;
mod view;

pub use barnabas_registry::{
    Code, Content, Entry, Error, Guid, Image, Level, Reference, SchemaId, TOPIC, Version, subject,
};
pub use log::{Fetched, Leader, LogBound, LogError, SchemaLog, TopicLink};
pub use service::{Registered, SchemaRegistry, Settings, Stats, Tenants};
