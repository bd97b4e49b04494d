//! The read-only web UI of `barnabas ui` and `barnabas-broker dev`.
//!
//! A [`Source`] takes snapshots of a cluster. This crate derives rates and totals from them, and
//! serves those as JSON to the JavaScript modules in `web/`, which are embedded unmodified.
//!
//! The UI is served on loopback only. Kafka clients control the displayed data, so it is rendered
//! as text, and the content security policy allows only the UI's own scripts.

mod access;
mod assets;
mod decoding;
mod excerpt;
mod monitor;
mod rates;
mod records;
mod schemas;
mod server;
pub mod snapshot;
mod source;
mod summary;

pub use crate::access::Access;
pub use crate::records::{NewestRecords, RECORDS_MAX};
pub use crate::schemas::{SubjectDetail, SubjectSummary, VersionSummary, indent_schema};
pub use crate::server::serve;
pub use crate::source::{Config, Member, Query, SchemaSource, Source, SourceError};
