//! Watches KafkaTenants, and writes into their statuses how they stand and what is used.

use std::collections::BTreeSet;
use std::future::ready;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use barnabas_crds::{KafkaTenant, KafkaTenantStatus};
use futures::{FutureExt, TryStreamExt};
use jiff::Timestamp;
use kube::api::Api;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::reflector::store::Writer;
use kube::runtime::watcher::{self, Event};
use kube::{Client, ResourceExt};
use tokio::time::{Instant, interval_at};

use super::namespaces::Namespaces;
use super::status::{Seen, status};
use super::tenants::Tenants;
use crate::condition::timeless;
use crate::event::error_text;
use crate::watch::watch;
use crate::write;

/// How often statuses are compared with what is used.
const STATUS_EVERY: Duration = Duration::from_secs(5);

/// Keeps `tenants` up to date until `stop` is done.
///
/// # Errors
/// The watch ended, which it never does by itself.
pub(crate) async fn run(
    client: Client,
    namespaces: &[Option<String>],
    (tenants, writer): (Arc<Tenants>, Writer<KafkaTenant>),
    stop: impl Future<Output = ()>,
) -> Result<(), watcher::Error> {
    let scopes = namespaces.iter().map(|scope| (scope.clone(), ready(()).boxed())).collect();
    let mut events = pin!(watch(&client, scopes, &tenants.store, writer));
    let mut unlisted: BTreeSet<usize> = (0..namespaces.len()).collect();
    let mut ticks = interval_at(Instant::now() + STATUS_EVERY, STATUS_EVERY);
    let mut named = Namespaces::default();
    let mut stop = pin!(stop);
    loop {
        tokio::select! {
            () = &mut stop => return Ok(()),
            event = events.try_next() => match event? {
                Some((scope, Event::InitDone)) => {
                    unlisted.remove(&scope);
                    if unlisted.is_empty() {
                        tenants.note_listed();
                    }
                }
                Some(_) => {}
                None => return Ok(()),
            },
            _ = ticks.tick() => write_statuses(&client, &tenants, namespaces, &mut named).await,
        }
    }
}

/// Writes the statuses that have changed.
async fn write_statuses(
    client: &Client,
    tenants: &Tenants,
    watched: &[Option<String>],
    namespaces: &mut Namespaces,
) {
    // Before the KafkaClusters are known, nobody can say that one does not exist.
    let Some(clusters) = tenants.clusters() else { return };
    for tenant in tenants.store.state() {
        let (spec, used) = (&tenant.spec, tenants.used(&tenant));
        let namespace = tenant.namespace().unwrap_or_default();
        let cluster = clusters.get(&ObjectRef::new(&spec.cluster_ref.name).within(&namespace));
        // Who has something exists.
        let lacks_namespace =
            used.is_empty() && namespaces.lack(client, &spec.namespace_selector).await;
        let cluster = cluster.as_deref();
        let seen = Seen { cluster, watched, lacks_namespace, namespaces: used };
        let status = status(&tenant, seen, Timestamp::now());
        if tenant.status.as_ref().is_some_and(|said| is_same(said, &status)) {
            continue;
        }
        let api: Api<KafkaTenant> = Api::namespaced(client.clone(), &namespace);
        if let Err(error) = write::status(&api, &*tenant, &status).await {
            let (name, error) = (tenant.name_any(), error_text(&error));
            tracing::warn!(namespace, name, error, "status of a KafkaTenant not written");
        }
    }
}

fn is_same(a: &KafkaTenantStatus, b: &KafkaTenantStatus) -> bool {
    a.observed_generation == b.observed_generation
        && a.namespaces == b.namespaces
        && timeless(&a.conditions) == timeless(&b.conditions)
}
