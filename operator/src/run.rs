//! Runs the controllers while this process is the leader, until a shutdown signal.

mod architecture;

use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, Shared, join_all, select, select_all};
use kube::Client;
use kube::runtime::watcher;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{sleep, timeout};

use crate::cli::{ReleaseTopics, Run};
use crate::cluster::{self, Defaults};
use crate::connections::Connections;
use crate::dispatcher;
use crate::event::{Events, error_text};
use crate::k8s::api_server::{client, wait_until_available};
use crate::k8s::availability::wait_for_crd;
use crate::key::ClusterKey;
use crate::lease::{self, Election};
use crate::metrics::Metrics;
use crate::tenant::{self, Tenants};
use crate::worker::Reconciler;
use crate::{connect, http, link, schema, topic, uninstall, user};

/// Time for in-flight reconciliations to finish at shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
/// Time to remove finalizers at shutdown, enough for tens of thousands of resources. The chart's
/// grace period covers both timeouts; a longer one would delay namespace deletion.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(12);
/// The namespace of the mounted ServiceAccount.
const NAMESPACE_FILE: &str = "/var/run/secrets/kubernetes.io/serviceaccount/namespace";

/// A fatal operator error.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// The API server is not configured or is unreachable.
    #[error("cannot reach a Kubernetes API server: {0}")]
    Client(#[from] kube::Error),
    /// Signal handlers could not be installed.
    #[error("{0}")]
    Io(#[from] std::io::Error),
    /// The health and metrics server could not bind.
    #[error("cannot listen on {address} for /livez, /readyz and /metrics: {source}; see --http")]
    Http {
        /// The configured address.
        address: SocketAddr,
        /// The operating system's reason.
        source: std::io::Error,
    },
    /// The metrics could not be set up.
    #[error("{0}")]
    Metrics(#[from] prometheus::Error),
    /// An operator is still running.
    #[error("{0}")]
    LeaseHeld(#[from] lease::LeaseHeldError),
    /// The lease timings are invalid.
    #[error("{0}")]
    LeaseTimings(#[from] lease::TimingsError),
    /// A watch ended.
    #[error("{0}")]
    Watch(#[from] watcher::Error),
}

/// Completes when shutdown is requested.
type Stop = Shared<BoxFuture<'static, ()>>;

/// Runs the operator until SIGTERM or SIGINT.
///
/// # Errors
///
/// Fails if the operator cannot start.
pub(crate) async fn run(options: Run) -> Result<(), Error> {
    let (mut term, mut int) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    let signalled = async move {
        select(term.recv().boxed(), int.recv().boxed()).await;
    };
    let client = client().await?;
    let metrics = Metrics::new()?;
    let ready = Arc::new(AtomicBool::new(false));
    let listener = barnabas_http::bind(options.http).await;
    let listener = listener.map_err(|source| Error::Http { address: options.http, source })?;
    tokio::spawn(http::serve(listener, metrics.clone(), Arc::clone(&ready)));
    operate(&client, &options, &metrics, &ready, &signalled.boxed().shared()).await
}

/// Runs the controllers whenever this process holds the lease, until `stop` completes.
async fn operate(
    client: &Client,
    options: &Run,
    metrics: &Metrics,
    ready: &AtomicBool,
    stop: &Stop,
) -> Result<(), Error> {
    let own_namespace = || client.default_namespace().to_owned();
    let namespace = options.lease_namespace.clone().unwrap_or_else(own_namespace);
    let identity = options.identity.clone().unwrap_or_else(host_name);
    let election = Election::new(client.clone(), &namespace, &options.lease_name, &identity)
        .with_timings(options.lease_timings.validated()?);
    let events = Events::new(client.clone(), &identity);
    tokio::select! {
        reachable = wait_until_available(client) => {
            reachable?;
            ready.store(true, Ordering::Relaxed);
        }
        () = stop.clone() => {}
    }
    loop {
        let acquired = async {
            if options.no_leader_election {
                return None;
            }
            tracing::info!(namespace, identity, "waiting for the lease");
            Some(election.acquire().await)
        };
        let held_since = tokio::select! {
            biased;
            () = stop.clone() => break,
            held_since = acquired => held_since,
        };
        let lost = async {
            match held_since {
                Some(since) => election.hold(since).await,
                None => pending().await,
            }
        };
        tracing::info!("starting controllers");
        metrics.leader.set(1);
        // Every branch drops the controllers and aborts their tasks. The runtime is
        // single-threaded, so no task runs afterwards and another operator can safely take over.
        tokio::select! {
            biased;
            () = lost => {}
            () = Box::pin(controllers(client, options, &events, metrics, stop)) => break,
            () = stop.clone().then(|()| sleep(SHUTDOWN_TIMEOUT)) => break,
        }
        metrics.step_down();
        tracing::warn!("lost the lease; stopped all controllers");
    }
    release_on_shutdown(client, &namespace, &options.watched_namespaces()).await;
    if !options.no_leader_election {
        election.release().await;
    }
    Ok(())
}

/// Removes finalizers from topics and users if the operator's own namespace is terminating.
/// Kubernetes deletes the pods first and then waits for finalizers.
async fn release_on_shutdown(client: &Client, operator_ns: &str, namespaces: &[String]) {
    match timeout(
        RELEASE_TIMEOUT,
        uninstall::release_if_terminating(client, operator_ns, &scopes(namespaces)),
    )
    .await
    {
        Ok(Ok(0)) => {}
        Ok(Ok(released)) => tracing::info!(
            released,
            "the operator's namespace is being deleted; removed finalizers from KafkaTopics and \
             KafkaUsers"
        ),
        Ok(Err(error)) => tracing::warn!(
            error = error_text(&error),
            "failed to check whether the operator's namespace is being deleted, or to remove \
             finalizers: if KafkaTopics or KafkaUsers are stuck, run `barnabas-operator \
             release-topics`"
        ),
        Err(_) => tracing::warn!(
            "timed out removing finalizers from topics, users and schemas: run \
             `barnabas-operator release-topics`"
        ),
    }
}

/// Removes the operator's finalizers from topics, users, schemas and links.
///
/// # Errors
///
/// Fails if an operator is still running or an API request fails.
pub(crate) async fn release_topics(options: ReleaseTopics) -> Result<(), Error> {
    let client = client().await?;
    if let Some(name) = &options.lease_name {
        let namespace = options.lease_namespace;
        let namespace = namespace.unwrap_or_else(|| client.default_namespace().to_owned());
        Election::new(client.clone(), &namespace, name, "").wait_until_free().await??;
    }
    let released = uninstall::release(&client, &scopes(&options.namespaces)).await?;
    tracing::info!(released, "topics, users and schemas can be deleted without the operator");
    Ok(())
}

/// One watch scope per namespace, or a cluster-wide scope if there are none.
fn scopes(namespaces: &[String]) -> Vec<Option<String>> {
    if namespaces.is_empty() { vec![None] } else { namespaces.iter().cloned().map(Some).collect() }
}

/// Reconciles all resources until `stop` completes, then finishes in-flight reconciliations.
async fn controllers(
    client: &Client,
    options: &Run,
    events: &Events,
    metrics: &Metrics,
    stop: &Stop,
) {
    let namespaces = scopes(&options.watched_namespaces());
    let address = options.broker_address.clone();
    let connections = Arc::new(Connections::new(Box::new(move |key: &ClusterKey| {
        address.replace("{namespace}", &key.namespace).replace("{cluster}", &key.cluster)
    })));
    let defaults = defaults(client, options).await;
    let io = Arc::new(cluster::SystemIo(client.clone()));
    let context = cluster::Context::new(
        io,
        Arc::clone(&connections),
        defaults,
        events.clone(),
        metrics.clone(),
    );
    let (all_tenants, writer) = Tenants::new();
    all_tenants.set_scrapers(&options.scraper_namespaces);
    let context = Arc::new(cluster::Context { tenants: Some(Arc::clone(&all_tenants)), ..context });
    let with_clusters = scopes(&options.namespaces);
    let clusters = join_all(with_clusters.iter().map(|namespace| {
        cluster::run(Arc::clone(&context), namespace.as_deref(), stop.clone()).boxed()
    }));
    metrics.resources.watch(all_tenants.store.clone());
    let connects = connect::Context {
        client: client.clone(),
        events: events.clone(),
        metrics: metrics.clone(),
        connections: Arc::clone(&connections),
        tenants: Arc::clone(&all_tenants),
        defaults: connect::Defaults {
            image: options.connect_image.clone(),
            assigned_users: options.assigned_users,
            operator_namespace: context.defaults.operator_namespace.clone(),
        },
    };
    let connects = connect::run(connects, &with_clusters, stop.clone()).boxed();
    let workers = WorkerInputs {
        client,
        namespaces: &namespaces,
        connections,
        tenants: Arc::clone(&all_tenants),
        events,
        metrics,
        stop,
    };
    let policy = own_policy(client, options, context.defaults.operator_namespace.as_deref());
    let tenants =
        tenant::run(client.clone(), &namespaces, all_tenants, writer, policy, stop.clone());
    let users = workers.run::<user::UserReconciler>();
    let topics = workers.run::<topic::TopicReconciler>();
    let schemas = workers.run_optional::<schema::SchemaReconciler>();
    let beside_clusters = WorkerInputs { namespaces: &with_clusters, ..workers.clone() };
    let links = beside_clusters.run_optional::<link::LinkReconciler>();
    let clusters = clusters.map(|_| Ok(())).boxed();
    let (ended, _, rest) =
        select_all([clusters, topics, users, schemas, links, tenants.boxed(), connects]).await;
    if let Err(error) = ended {
        tracing::error!(%error, "a controller exited");
    }
    join_all(rest).await;
}

async fn defaults(client: &Client, options: &Run) -> Defaults {
    Defaults {
        broker_image: options.broker_image.clone(),
        assigned_users: options.assigned_users,
        architecture: architecture::detect(client, options.node_name.as_deref()).await,
        operator_namespace: pod_namespace(options),
        client_dns_cache_seconds: options.client_dns_cache_seconds,
    }
}

fn own_policy(
    client: &Client,
    options: &Run,
    namespace: Option<&str>,
) -> Option<tenant::OwnPolicy> {
    let name = options.metrics_policy.clone()?;
    Some(tenant::OwnPolicy::new(client.clone(), namespace?, name, options.http.port()))
}

/// What the workers of all kinds share.
#[derive(Clone)]
struct WorkerInputs<'a> {
    client: &'a Client,
    namespaces: &'a [Option<String>],
    connections: Arc<Connections>,
    tenants: Arc<Tenants>,
    events: &'a Events,
    metrics: &'a Metrics,
    stop: &'a Stop,
}

impl WorkerInputs<'_> {
    fn run<R: Reconciler>(&self) -> BoxFuture<'_, Result<(), watcher::Error>> {
        let Self { client, namespaces, connections, tenants, events, metrics, stop } = self.clone();
        let (client, events, metrics, stop) =
            (client.clone(), events.clone(), metrics.clone(), stop.clone());
        dispatcher::run::<R>(client, namespaces, connections, tenants, events, metrics, stop)
            .boxed()
    }

    /// Like [`Self::run`], for a kind whose CRD may not be installed yet.
    fn run_optional<R: Reconciler>(&self) -> BoxFuture<'_, Result<(), watcher::Error>> {
        Box::pin(async move {
            tokio::select! {
                () = self.stop.clone() => return Ok(()),
                () = wait_for_crd::<R::Resource>(self.client, self.namespaces) => {}
            }
            self.run::<R>().await
        })
    }
}

/// The namespace of the operator's pods, if it is known. The kubeconfig's namespace may be
/// another one. `POD_NAMESPACE` comes last because it may be set only to place the lease.
fn pod_namespace(options: &Run) -> Option<String> {
    let namespace = first_non_blank([
        options.pod_namespace.clone(),
        std::fs::read_to_string(NAMESPACE_FILE).ok(),
        std::env::var("POD_NAMESPACE").ok(),
    ]);
    if namespace.is_none() {
        tracing::warn!(
            "the operator's namespace is unknown, so NetworkPolicies admit pods with its label \
             from every namespace: set --pod-namespace"
        );
    }
    namespace
}

fn first_non_blank(candidates: [Option<String>; 3]) -> Option<String> {
    let names = candidates.into_iter().flatten();
    names.map(|name| name.trim().to_owned()).find(|name| !name.is_empty())
}

fn host_name() -> String {
    std::fs::read_to_string("/etc/hostname")
        .map_or_else(|_| "barnabas-operator".to_owned(), |name| name.trim().to_owned())
}

#[cfg(test)]
mod tests;
