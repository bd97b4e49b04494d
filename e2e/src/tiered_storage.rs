//! Tiered storage and backups on broker processes.

pub mod comparison;
pub mod outage;
pub(crate) mod requests;
mod script;
pub mod stores;
pub mod upgrade;
