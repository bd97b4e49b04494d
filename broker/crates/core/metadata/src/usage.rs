//! What tenants really use, across the cluster, and how much of a volume records may use.
//!
//! Each broker sends a [`Measurement`] of the partitions that it leads with its heartbeats. The
//! active controller adds them up in [`Reports`] and responds with the totals, from which each
//! broker's [`Ledger`] derives the usage that it enforces. None of this is in the metadata log.

mod ledger;
mod level;
mod measurement;
mod reports;
mod reserve;
mod summary;
#[cfg(test)]
mod tests;
mod volume;

pub use ledger::Ledger;
pub use level::{Level, LimitUsage};
pub use measurement::{Measurement, Meter, Reading};
pub use reports::Reports;
pub use reserve::{Occupancy, count_within};
pub use summary::{TOPIC_POLICY, TenantUsage, Usage, is_per_broker};
pub use volume::{volume_hysteresis, volume_reserve};
