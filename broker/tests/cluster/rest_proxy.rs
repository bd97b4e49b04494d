//! The REST proxy on three brokers. Requests go to a random broker unless a test names one.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod access;
mod consumers;
mod failover;
mod fetches;
mod fixture;
mod records;
