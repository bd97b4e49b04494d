//! TLS between two ends in this process, with certificates made here.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::disallowed_methods,
    reason = "a test fails by panicking, and is no node"
)]

mod authority;
mod handshakes;
mod rejections;
mod reloads;
mod stores;
mod tickets;
