//! Node runtime: clock, tasks, threads, randomness, disk threads, network and log levels.
//!
//! A real node uses the operating system, and a simulated node uses its [`machine::Sandbox`]. All
//! code spawns tasks, reads the time and opens connections through this crate, so that the
//! simulator can control it.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run inside a node"))]

pub mod backpressure;
pub mod clock;
mod counted;
pub mod cpu;
pub mod disk;
pub mod fair;
mod handoff;
pub mod loggers;
pub mod machine;
mod memory;
pub mod network;
pub mod writes;

pub use barnabas_bugs::Unpoisoned;
pub use barnabas_disk::DiskMutex;
pub use clock::{Clock, SystemClock};
pub use counted::Counted;
pub use handoff::write_together;
pub use machine::Machine;
