//! Produce requests. Each API version converts its body to records for the shared `writer`.

mod encoder;
mod fields;
mod selector;
mod tree;
pub(crate) mod v2;
pub(crate) mod v3;
mod writer;

pub(crate) use writer::BODY_COPIES;
