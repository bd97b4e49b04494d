//! Offset requests and offset expiry.

mod commit;
mod delete;
mod expiry;
mod fetch;
mod retained;
#[cfg(test)]
mod tests;
mod transactional;

pub use fetch::GroupOffsets;
