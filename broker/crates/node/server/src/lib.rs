//! The shell: listeners, connections, handlers, disk threads, timers, HTTP.
//!
//! It decides nothing: it parses, authorizes, calls a core and executes what the core answers.
//! Clock, tasks, connections and disks come from `barnabas_runtime`, so that a whole cluster can
//! run inside one process.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests are no node"))]

pub mod access;
pub mod api;
mod audit;
mod cluster_events;
pub mod config;
pub mod controller_link;
mod creation;
mod fetch_sessions;
pub mod follower;
pub mod http;
pub mod lag;
pub mod lifecycle;
pub mod node;
mod page_source;
mod producer_ids;
mod share_states;
pub mod telemetry;
pub mod tls;
mod turns;

pub use node::Node;
