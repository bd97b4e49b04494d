//! Integration tests with in-process brokers.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::disallowed_methods,
    reason = "a test fails by panicking"
)]

mod backups;
mod configuration_blocks;
mod connection;
mod data;
mod disks;
mod groups;
mod lifecycle;
mod links;
mod lists;
mod protocol_page;
mod readiness;
mod replicas;
mod security;
mod support;
