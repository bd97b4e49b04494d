//! Tiered storage on broker processes, with SeaweedFS as the store.

pub mod comparison;
pub mod outage;
mod requests;
pub mod s3;
mod script;
