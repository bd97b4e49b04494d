//! Cluster links between brokers on loopback, managed with the CLI.

pub mod consumers;
pub mod flink;
pub mod recovery;
pub mod security;
mod target;
