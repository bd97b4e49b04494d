//! Serves the web UI from a broker: the shared console, and the page of `barnabas-broker dev`.
//!
//! [`Sessions`] signs users in. [`Console`] handles their requests through Kafka and registry
//! clients that act as the user, so ACLs, tenants and quotas apply as to any other client.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run inside a node"))]

mod api;
mod backend;
mod cache;
mod key_file;
mod registry;
mod sessions;

pub use api::Console;
pub use backend::Services;
pub use barnabas_ui::{Action, Managed};
pub use key_file::{read_key, watch_key};
pub use sessions::{OidcSignIn, SessionConfig, Sessions};
