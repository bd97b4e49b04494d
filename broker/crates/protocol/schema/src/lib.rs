//! Avro, Protobuf and JSON Schema: canonical text, compatibility and record encoding.
//!
//! [`Schema`] is the entry point for all formats. Schemas and records are untrusted, so every
//! operation is bounded by [`limits`].

mod avro;
mod compatibility;
mod decoded;
mod error;
mod format;
pub mod framing;
mod json;
pub mod limits;
mod memory;
mod parsed;
mod protobuf;
mod schema;
mod tree;
pub mod write;

pub use compatibility::{Incompatibility, Policy};
pub use decoded::{DecimalBytes, JsonForm, LogicalTypes};
pub use error::{DataError, DataErrorKind, SchemaError};
pub use format::{Dependency, Format};
pub use schema::Schema;
pub use tree::{FloatStyle, Json, JsonError, Number, Object};
