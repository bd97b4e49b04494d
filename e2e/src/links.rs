//! Cluster links between brokers on loopback, managed with the CLI.

pub mod consumers;
pub mod flink;
pub mod import;
pub mod producers;
pub mod readers;
pub mod recovery;
pub mod security;
mod target;
pub mod upgrade;
