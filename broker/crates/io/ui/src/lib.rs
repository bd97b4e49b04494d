//! The web UI of `barnabas ui`, `barnabas-broker dev` and the shared console.
//!
//! A [`Ui`] serves the JSON [`ROUTES`] through the clients of a [`Backend`], so brokers authorize
//! every request. The JavaScript modules in `web/` are embedded unmodified. [`serve`] hosts both on
//! loopback; the shared console has its own listener and sessions.
//!
//! Kafka clients control the displayed data, so it is rendered as text, and the content security
//! policy allows only the UI's own scripts.

mod access;
mod actions;
mod assets;
mod backend;
mod batches;
mod cross_site;
mod decoding;
mod excerpt;
mod field;
mod filter;
mod groups;
mod limits;
pub mod manifest;
mod matches;
mod message;
mod moment;
mod monitor;
mod partitions;
pub mod position;
mod query;
mod rates;
mod reader;
mod records;
mod routes;
mod sampler;
mod scan;
mod schemas;
mod server;
mod service;
pub mod snapshot;
mod source;
mod summary;
#[cfg(test)]
mod typescript;
mod view;
mod views;

pub use crate::access::Access;
pub use crate::assets::asset;
pub use crate::backend::{Action, Backend, Host, Managed};
pub use crate::cross_site::RequestKind;
pub use crate::limits::ScanLimits;
pub use crate::message::{BODY_BYTES_MAX, Request, Response, secure};
pub use crate::query::timed;
pub use crate::routes::{ROUTES, Route};
pub use crate::schemas::{Schemas, indent_schema};
pub use crate::server::serve;
pub use crate::service::Ui;
pub use crate::source::{Query, SourceError};
