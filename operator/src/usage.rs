//! Disk usage, traffic and produce latency of each cluster, shared by all controllers.
//!
//! A background task per cluster samples the brokers. Controllers only read its last snapshot, so
//! an unreachable broker never delays a reconciliation.

mod aggregate;
mod counters;
mod damage;
mod sampler;
mod scrape;
mod snapshot;
#[cfg(test)]
mod tests;

pub(crate) use damage::*;
pub(crate) use sampler::{BrokerEndpoints, Targets, UsageCache};
pub(crate) use snapshot::*;
