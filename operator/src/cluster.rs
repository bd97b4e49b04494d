//! The controller of `KafkaCluster`.
//!
//! `reconcile` runs the stages in order. `spec` validates the resource, `observe` reads the current
//! `state`, `plan` computes the steps that lead to the desired `resources`, `apply` executes them,
//! and `status` reports the result. Of the stages, only `observe`, `apply` and `status::store` do
//! I/O. Between `observe` and `plan`, `plan::admission` decides from the `history` and the results
//! of `checks` which of the requested settings the nodes may have.

use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::KafkaCluster;
use kube::{Client, ResourceExt};

use crate::connections::Connections;
use crate::event::Events;
use crate::key::ClusterKey;
use crate::metrics::Metrics;
use crate::resource_metrics::CaExpiries;
use crate::tenant::Tenants;

mod admin_clients;
mod adoption;
mod apply;
mod blocked;
mod checks;
mod client_hold;
mod conflict;
mod controller;
mod disruption_budget;
#[cfg(test)]
pub(crate) mod fixtures;
mod history;
mod io;
mod last_known;
#[cfg(test)]
mod model;
mod move_store;
mod observe;
mod ownership;
mod plan;
mod preflight;
mod problems;
mod reconcile;
mod remembered;
pub(crate) mod resources;
mod retry;
mod rollout;
mod serving;
mod settings;
mod spec;
mod state;
mod status;
mod target;

pub(crate) use admin_clients::AdminClients;
pub(crate) use apply::certificates::Certificates;
pub(crate) use controller::run;
pub(crate) use io::{Io, SystemIo};
pub(crate) use move_store::MoveStore;
pub(crate) use observe::cache::ObservedCache;
pub(crate) use observe::cordoned_nodes::CordonedNodes;
pub(crate) use retry::Failures;
pub(crate) use spec::Defaults;
pub(crate) use spec::image::ARCHITECTURE;

/// Requeue interval of a healthy cluster, whose ISRs and free space can change at any time.
const REQUEUE_IDLE: Duration = Duration::from_secs(10);
/// Requeue interval while user action is required.
const REQUEUE_STALLED: Duration = Duration::from_secs(30);
/// Requeue interval while waiting for progress.
const REQUEUE_WAITING: Duration = Duration::from_secs(1);
/// Requeue interval right after a change, when the next step is often ready.
const REQUEUE_CHANGING: Duration = Duration::from_millis(200);

/// A reconciliation failure. The reconciliation is retried.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Error {
    /// A Kubernetes API request failed.
    #[error("kubernetes: {0}")]
    Kube(#[from] kube::Error),
}

/// State shared by all reconciliations.
pub(crate) struct Context {
    pub io: Arc<dyn Io>,
    pub client: Client,
    /// The state of replica moves.
    pub moves: MoveStore,
    /// Defaults for fields that a spec omits.
    pub defaults: Defaults,
    /// Kafka admin clients, one per cluster.
    pub admins: AdminClients,
    /// Results of the last certificate checks.
    pub certificates: Certificates,
    /// Failed reconciliations, for backoff.
    pub failures: Failures,
    /// Cache of the observed Kubernetes state.
    pub cache: ObservedCache,
    pub cordoned: CordonedNodes,
    /// The KafkaTenants, if they are watched.
    pub tenants: Option<Arc<Tenants>>,
    /// Publishes Kubernetes Events.
    pub events: Events,
    pub metrics: Metrics,
}

impl Context {
    pub(crate) fn new(
        io: Arc<dyn Io>,
        connections: Arc<Connections>,
        defaults: Defaults,
        events: Events,
        metrics: Metrics,
    ) -> Self {
        Self {
            client: io.kubernetes(),
            moves: MoveStore::default(),
            defaults,
            admins: AdminClients::new(Arc::clone(&io), connections),
            certificates: Certificates::default(),
            failures: Failures::default(),
            cache: ObservedCache::default(),
            cordoned: CordonedNodes::default(),
            tenants: None,
            events,
            metrics,
            io,
        }
    }
}

fn key_of(cluster: &KafkaCluster) -> ClusterKey {
    ClusterKey { namespace: cluster.namespace().unwrap_or_default(), cluster: cluster.name_any() }
}

/// Drops all state of a deleted cluster.
fn evict(context: &Context, key: &ClusterKey) {
    context.admins.remove(key);
    context.moves.remove(key);
    context.certificates.remove(key);
    context.metrics.record_certificate(key, None);
    context.metrics.resources.record_cas(key, CaExpiries::new());
    context.cache.remove(key);
    context.failures.reset(key);
}
