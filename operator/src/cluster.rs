//! The controller of `KafkaCluster`.
//!
//! `reconcile` runs the stages in order. `spec` validates the resource, `observe` reads the current
//! `state`, `plan` computes the steps that lead to the desired `resources`, `apply` executes them,
//! and `status` reports the result. Of the stages, only `observe`, `apply` and `status::store` do
//! I/O.

use std::time::Duration;

use barnabas_crds::KafkaCluster;
use kube::{Client, ResourceExt};

use crate::event::Events;
use crate::key::Key;
use crate::metrics::Metrics;
use crate::resource_metrics::AuthorityEnds;

mod admin_clients;
mod apply;
mod conflict;
mod controller;
#[cfg(test)]
pub(crate) mod fixtures;
mod observe;
mod ownership;
mod plan;
mod reconcile;
pub(crate) mod resources;
mod retry;
mod spec;
mod state;
mod status;

pub(crate) use admin_clients::Admins;
pub(crate) use apply::certificates::Certificates;
pub(crate) use controller::run;
pub(crate) use observe::cache::Views;
pub(crate) use retry::Failures;
pub(crate) use spec::Defaults;

/// How long after a pass everything is looked at again, in case an event was lost.
const AGAIN: Duration = Duration::from_secs(300);
/// The same for a cluster of several nodes, whose replicas come and go.
const AT_REST: Duration = Duration::from_secs(10);
/// The same while somebody has to change something.
const LATER: Duration = Duration::from_secs(30);
/// The same while something is being waited for.
const SOON: Duration = Duration::from_secs(1);
/// The same while things change: what comes next is often there already.
const CHANGING: Duration = Duration::from_millis(200);

/// A pass failed and is repeated.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Error {
    /// The API server refused or did not answer.
    #[error("kubernetes: {0}")]
    Kube(#[from] kube::Error),
}

/// What every pass needs.
pub(crate) struct Context {
    /// The API server.
    pub client: Client,
    /// The namespaces whose KafkaTopics are reconciled; empty for all.
    pub namespaces: Vec<String>,
    /// Fills in what specs leave out.
    pub defaults: Defaults,
    /// The clusters themselves.
    pub admins: Admins,
    /// When their certificates were looked at.
    pub certificates: Certificates,
    /// Passes that failed.
    pub failures: Failures,
    /// What was read of clusters last.
    pub views: Views,
    /// Where actions are published as Events.
    pub events: Events,
    /// Where they are counted.
    pub metrics: Metrics,
}

fn key_of(cluster: &KafkaCluster) -> Key {
    Key { namespace: cluster.namespace().unwrap_or_default(), cluster: cluster.name_any() }
}

/// Keeps nothing of a cluster that is gone.
fn forget(context: &Context, key: &Key) {
    context.admins.forget(key);
    context.certificates.forget(key);
    context.metrics.note_certificate(key, None);
    context.metrics.resources.note_authorities(key, AuthorityEnds::new());
    context.views.forget(key);
    context.failures.end(key);
}
