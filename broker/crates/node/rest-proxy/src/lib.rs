//! The REST proxy: Confluent's v2 API, v3 produce, and a stateless read by offset.
//!
//! Every Kafka request goes through a client that acts as the HTTP caller, so partition leaders and
//! group coordinators apply that principal's ACLs and quotas.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run inside a node"))]

mod consumer;
mod context;
mod cpu;
mod error;
mod format;
mod metadata;
mod produce;
mod proxy;
mod read;
mod route;
mod sessions;
mod time;

pub use context::{ProxyConfig, Services};
pub use proxy::RestProxy;
