//! What is asked about offsets, and how they expire.

mod commit;
mod delete;
mod expiry;
mod fetch;
#[cfg(test)]
mod tests;
mod transactional;

pub use fetch::GroupOffsets;
