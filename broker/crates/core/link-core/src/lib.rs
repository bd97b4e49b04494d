//! The decisions of cluster links, which copy topics from another cluster at the same offsets.
//!
//! Partition leaders run [`copy`], and one broker per link runs [`coordinator`]. This crate does no
//! I/O and reads no clock.

pub mod coordinator;
pub mod copy;
