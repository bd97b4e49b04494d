//! Deterministic simulation of whole clusters, including their I/O code, in one process.
//!
//! A simulation is one single-threaded runtime with paused time. Each node runs the production
//! [`barnabas_broker::Service`] in a sandbox that a crash aborts. Disks lose unsynced data, and the
//! network injects delays, partitions and resets. Clients record their results, and [`history`]
//! checks them. The same seed produces the same sequence of events.

#![allow(unexpected_cfgs, reason = "tokio defines the tokio_unstable cfg")]

mod aging;
pub mod client;
pub mod clock;
pub mod cluster;
pub mod compaction;
pub mod hanging;
pub mod history;
pub mod host;
pub mod identity;
#[cfg(tokio_unstable)]
mod livelock;
pub mod nemesis;
pub mod network;
pub mod observer;
pub mod random;
pub mod rot;
pub mod run;
pub mod scenario;
pub mod sharing;
mod stalls;
pub mod store;
pub mod trace;
pub mod transfers;
pub mod workload;

pub use run::{SimulationResult, simulate};
pub use scenario::Scenario;

/// Allocation accounts for a sixth of simulation time.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;
