//! Tiered storage and backups on broker processes.

pub mod comparison;
pub mod outage;
mod requests;
mod script;
pub mod stores;
pub mod upgrade;
