//! What reconciles KafkaUsers: a worker for each Kafka cluster.

use std::sync::Arc;

use barnabas_crds::KafkaUser;
use futures::FutureExt;
use futures::future::BoxFuture;
use kube::Client;
use kube::runtime::watcher;
use tokio::sync::mpsc;

use super::worker::Worker;
use crate::connections::Reach;
use crate::dispatcher;
use crate::event::Events;
use crate::key::Key;
use crate::managed::{Context, Name};
use crate::metrics::Metrics;
use crate::tenant::Tenants;

/// Reconciles users until `stop` is done.
///
/// # Errors
/// A watch ended, which it never does by itself.
pub(crate) async fn run(
    client: Client,
    namespaces: &[Option<String>],
    site: (Arc<Reach>, Arc<Tenants>),
    (events, metrics): (Events, Metrics),
    stop: impl Future<Output = ()>,
) -> Result<(), watcher::Error> {
    let users = (work as dispatcher::Work<KafkaUser>, metrics.users.clone());
    dispatcher::run(users, client, namespaces, site, (events, metrics), stop).await
}

fn work(
    key: Key,
    context: Arc<Context<KafkaUser>>,
    changed: mpsc::UnboundedReceiver<Name>,
) -> BoxFuture<'static, ()> {
    Worker::new(key, context).run(changed).boxed()
}
