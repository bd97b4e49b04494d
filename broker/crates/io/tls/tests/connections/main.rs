//! In-process TLS tests with generated certificates.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::disallowed_methods,
    reason = "tests fail by panicking and do not run inside a node"
)]

mod ca;
mod crls;
mod handshakes;
mod rejections;
mod reloads;
mod stores;
mod tickets;
