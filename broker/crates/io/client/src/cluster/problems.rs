//! What keeps a cluster's clients from reading and writing, or is about to.
//!
//! [`find`] is the only judge, and does no I/O. The operator passes it what it has observed. The
//! CLI and the web UI call [`Client::diagnose`](super::Client::diagnose), which gathers the facts
//! that their user may read.

mod facts;
mod gather;
mod judge;
mod problem;
mod storage;
#[cfg(test)]
mod tests;

pub use facts::{Facts, PartitionFacts, Volume};
pub use gather::{Denials, Diagnosis, Subject, Unchecked};
pub use judge::{find, judge};
pub use problem::{Kind, Problem, Severity};
