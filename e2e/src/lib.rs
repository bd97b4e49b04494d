//! End-to-end tests of the broker, the operator and the CLI. `xtask` runs them.

pub mod alerts;
pub mod authorization;
pub mod cli;
pub mod cli_verdicts;
pub mod client_matrix;
pub mod dev_page;
pub mod docs;
pub mod drop_in;
pub mod faults;
pub mod frameworks;
pub mod kind;
mod latency;
pub mod migration;
pub mod object_store;
pub mod partitions;
mod quickstart;
pub mod robustness;
pub mod scalability;
pub mod scenario;
pub mod schema_failover;
pub mod schemas;
pub mod slow_disks;
pub mod spring;
pub mod standalone;
pub mod suites;
pub mod tiered_storage;
pub mod tools;
