//! Reads records into a response, for consumer instances and for the stateless read by offset.

mod decoder;
mod fetcher;
mod options;
mod page;
mod reader;
mod stateless;
#[cfg(test)]
mod tests;

pub(crate) use fetcher::Fetcher;
pub(crate) use options::{ReadOptions, isolation};
pub(crate) use page::Page;
pub(crate) use reader::Reader;
pub(crate) use stateless::by_offset;
