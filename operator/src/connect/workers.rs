//! Reconciles the workers of a KafkaConnect.
//!
//! `converge` applies the spec, and stops at the first obstacle. The existing workers are observed
//! either way, so that a rejected change does not affect running connectors.

mod access;
mod converge;
mod files;
mod needs;
mod objects;
mod observe;
mod pod;
mod positions;
mod properties;
mod reconcile;
mod revocation;
mod roll;
mod status;
mod tenancy;

pub(super) use reconcile::Workers;
pub(super) use revocation::stop_orphans;
