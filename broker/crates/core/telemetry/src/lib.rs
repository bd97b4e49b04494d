//! Client metrics (KIP-714): which clients are asked for which metrics, how often these may come,
//! and how they are labelled before they are passed on.
//!
//! [`Instances`] answers as `ClientMetricsManager` of Apache Kafka does. The metrics themselves are
//! decompressed and sent by the shell.

mod client;
mod instances;
mod otlp;
mod protobuf;
mod subscriptions;

pub use client::Client;
pub use instances::{Instances, Push};
pub use otlp::{LabelError, labelled};
pub use subscriptions::{Subscription, Subscriptions};
