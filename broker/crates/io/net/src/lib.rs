//! Listeners and connections. A [`Service`] handles their requests.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run inside a node"))]

mod address_limits;
mod arrivals;
mod backlog;
mod busy_time;
mod closer;
mod connection;
mod connections;
mod context;
mod encryption;
mod handshake;
mod handshake_budget;
mod headroom;
mod limits;
mod listener;
mod log_limit;
mod memory;
mod outbox;
mod pace;
mod paged_file;
mod response_ledger;
mod response_memory;
mod role;
mod service;
mod sockets;
mod tenant_shares;
mod wake_filter;

pub use address_limits::AddressLimits;
pub use arrivals::ConnectionRateLimiter;
pub use busy_time::BusyTime;
pub use closer::Closer;
pub use connection::{serve, stopped};
pub use connections::Connections;
pub use context::{ClientSoftware, ConnectionContext};
pub use encryption::Encryption;
pub use headroom::Headroom;
pub use limits::{ConnectionGate, ConnectionLimits, ConnectionRejection, Limits};
pub use listener::{BoundListener, ListenerConfig, Listening, bind};
pub use log_limit::LogRateLimiter;
pub use memory::RequestMemory;
pub use outbox::{External, Outgoing};
pub use response_memory::ResponseMemory;
pub use role::ListenerRole;
pub use service::{BadRequest, CompletedRequest, Pending, RequestOrder, Service, Session};
