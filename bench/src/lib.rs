//! `make bench`: compares Barnabas with Apache Kafka and with an earlier binary, in alternating
//! turns of the same workloads. See `bench/README.md`.

pub mod cases;
mod cluster;
mod command;
mod comparison;
mod load;
mod measure;
mod measurements;
mod report;

pub use cases::schemas;
pub use command::BenchCommand;
pub use comparison::{Baseline, Options};
