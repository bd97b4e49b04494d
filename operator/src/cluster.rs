//! The controller of `KafkaCluster`.
//!
//! A pass reads the [`Facts`](facts::Facts), computes the [`Target`](target::Target) that the spec
//! allows now, and the [`Plan`](plan::Plan) that leads there. Then it takes the steps of the plan
//! and writes the status. Only `dereference`, `events`, `certificates`, `ask`, `apply`, `carry_out`
//! and `stored_status` do I/O.

use std::time::Duration;

use barnabas_crds::KafkaCluster;
use kube::{Client, ResourceExt};

use crate::event::Events;
use crate::key::Key;
use crate::metrics::Metrics;
use crate::resources::AuthorityEnds;

mod addresses;
mod admins;
mod apply;
mod ask;
pub(crate) mod build;
mod carry_out;
mod certificates;
mod claims;
mod conflict;
mod controller;
mod cordon;
mod defaults;
mod dereference;
mod disks;
mod drain;
mod events;
mod exposure;
mod facts;
mod failures;
#[cfg(test)]
pub(crate) mod fixtures;
mod given;
mod image;
mod image_history;
mod internal_topics;
mod live;
mod nodes;
mod objects;
mod observed;
mod owner;
mod pass;
mod plan;
mod pods;
mod pools;
mod quantity;
mod quorum;
mod quotas;
mod racks;
mod refusal;
mod report;
mod resize;
mod roll;
mod scale;
mod security;
mod status;
mod step;
mod stored_status;
mod target;
mod tls_configs;
mod validate;
mod views;
mod voters;

pub(crate) use admins::Admins;
pub(crate) use certificates::Certificates;
pub(crate) use controller::run;
pub(crate) use failures::Failures;
pub(crate) use validate::Defaults;
pub(crate) use views::Views;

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
