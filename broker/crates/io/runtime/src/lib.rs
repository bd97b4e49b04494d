//! What a node runs on: clock, tasks, threads, randomness, disk threads, network and log levels.
//!
//! Each is a seam. A real node has those of the operating system, a simulated one those of its
//! [`machine::Sandbox`]. Whoever starts a task, reads the time or opens a connection does it
//! through this crate, so that the simulator controls it.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests are no node"))]

pub mod clock;
pub mod disk;
pub mod loggers;
pub mod machine;
pub mod network;

pub use barnabas_bugs::Unpoisoned;
pub use clock::{Clock, SystemClock};
pub use machine::Machine;
