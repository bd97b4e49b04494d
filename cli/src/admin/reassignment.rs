//! Observes and runs partition reassignments.

mod cancellation;
mod file;
pub(crate) mod progress;
mod requested;
mod requests;
mod runner;
mod snapshot;
mod tenants;
mod throttles;

pub(crate) use cancellation::cancel;
pub(crate) use file::{Assignment, from_json, restore, to_json};
pub(crate) use requested::{execute_requested, set_replication_factor, with_size_warning};
pub(crate) use requests::{Outcomes, elect, label, ongoing};
pub(crate) use runner::{MoveOptions, ensure_idle, execute};
pub(crate) use snapshot::Snapshot;
pub(crate) use tenants::TenantBrokers;
pub(crate) use throttles::remove_all as remove_throttles;
