//! What a host provides to the UI.

use std::collections::BTreeSet;
use std::str::FromStr;
use std::sync::Arc;

use barnabas_client::ResponseBudget;
use barnabas_client::cluster::Client;
use barnabas_runtime::{Clock, SystemClock};
use futures::future::BoxFuture;
use serde::{Serialize, Serializer};
use serde_json::Value;

use crate::limits::ScanLimits;
use crate::schemas::Schemas;
use crate::source::{Query, SourceError};

/// One principal's access to a cluster.
pub struct Backend {
    /// The cluster's display name.
    pub name: String,
    /// For snapshots and short admin requests.
    pub client: Client,
    /// Creates a client for fetch and produce requests, whose throttling must not delay `client`.
    pub connect: Box<dyn Fn(Option<ResponseBudget>) -> Client + Send + Sync>,
    /// The schema registry, if there is one.
    pub schemas: Option<Schemas>,
    /// The process that serves the UI.
    pub host: Arc<dyn Host>,
    /// Shared by all principals of the process.
    pub limits: Arc<ScanLimits>,
    /// The key for fair shares of `limits`: the tenant, or else the principal.
    pub owner: String,
    /// The enabled actions. ACLs apply in addition.
    pub actions: BTreeSet<Action>,
    /// Set if the operator manages the cluster.
    pub managed: Option<Managed>,
}

/// The services that differ between hosts. `()` has the defaults.
pub trait Host: Send + Sync {
    /// The status of the KafkaCluster, if the host has access to Kubernetes.
    fn status(&self) -> BoxFuture<'_, Result<Option<Value>, String>> {
        Box::pin(async { Ok(None) })
    }

    /// Whether the host is in contact with an active controller, if it is a broker.
    fn has_controller(&self) -> Option<bool> {
        None
    }

    /// Whether to omit the brokers' addresses, because they are not those that clients use.
    fn hides_addresses(&self) -> bool {
        false
    }

    /// The JSON of `/api/connect`.
    fn connect(&self) -> Query<'_, String> {
        Box::pin(async { Err(SourceError::not_found("Endpoint")) })
    }

    /// The timestamp of produced records, in milliseconds since the Unix epoch.
    fn wall_ms(&self) -> i64 {
        SystemClock::default().wall_ms()
    }

    /// Records an action that has completed or was denied, or whose outcome is unknown.
    fn audit(&self, _action: &str, _target: &str) {}

    /// Runs CPU-intensive work, by default on the calling task.
    fn compute(&self, job: Box<dyn FnOnce() + Send>) -> BoxFuture<'_, ()> {
        Box::pin(async move { job() })
    }
}

impl Host for () {}

/// Identifies a KafkaCluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Managed {
    /// `metadata.name`.
    pub cluster: String,
    /// `metadata.namespace`.
    pub namespace: String,
}

/// A kind of change that the UI can make.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Action {
    /// Produces a record.
    Produce,
    /// Resends a dead letter.
    Resend,
    /// Resets a group's offsets.
    ResetOffsets,
    /// Creates a topic.
    CreateTopic,
}

impl Action {
    /// Every action.
    pub const ALL: [Self; 4] = [Self::Produce, Self::Resend, Self::ResetOffsets, Self::CreateTopic];

    /// The name in configs, arguments and the audit log.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Produce => "produce",
            Self::Resend => "resend",
            Self::ResetOffsets => "reset-offsets",
            Self::CreateTopic => "create-topic",
        }
    }
}

impl FromStr for Action {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        Self::ALL.into_iter().find(|action| action.name() == name).ok_or_else(|| {
            format!("unknown action {name}: use {}", Self::ALL.map(Self::name).join(", "))
        })
    }
}

impl Serialize for Action {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}
