//! Client metrics.

mod client;
pub(super) mod get_telemetry_subscriptions;
pub(super) mod push_telemetry;
