//! Request handlers and the wiring of a node.
//!
//! Handlers parse and authorize a request, call an I/O-free core, and execute its decisions. The
//! clock, tasks, connections and disks come from `barnabas_runtime`, so that a whole cluster can
//! run in one process.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests are not simulated"))]

pub mod access;
pub mod api;
mod append_queue;
mod audit;
mod backups;
mod cluster_events;
pub mod config;
pub mod controller_link;
mod creation;
mod fetch_sessions;
pub mod follower;
pub mod http;
pub mod http_api;
pub mod lag;
pub mod lifecycle;
pub mod links;
mod logins;
pub mod node;
mod producer_ids;
mod recalls;
mod restore;
mod share_states;
pub mod telemetry;
pub mod tiered_storage;
pub mod tls;

pub use fetch_sessions::TopicRef;
pub use node::Node;
