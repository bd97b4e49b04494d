//! Client metrics (KIP-714): subscriptions, push rate limits, and labelling before export.
//!
//! [`Instances`] behaves like Apache Kafka's `ClientMetricsManager`. The caller decompresses and
//! exports the metrics.

mod client;
mod instances;
mod otlp;
mod protobuf;
mod subscriptions;

pub use client::Client;
pub use instances::{Instances, Push};
pub use otlp::{LabelError, labelled};
pub use subscriptions::{Subscription, Subscriptions};
