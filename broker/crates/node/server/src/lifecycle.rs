//! The broker lifecycle: registration, metadata publishing, fencing and controlled shutdown
//! (`org.apache.kafka.server.BrokerLifecycleManager`, `BrokerMetadataPublisher`).

mod assign;
mod controllers;
mod failure_detector;
mod heartbeat;
mod idle_ids;
mod min_isr;
mod publish;
mod registration;
pub mod unenforced;
mod usage;
mod watchdog;

pub use registration::Registration;
pub use usage::UsageMeter;

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use barnabas_metadata_log::{MetadataError, MetadataLink, MetadataThread};
use barnabas_runtime::machine;
use barnabas_wire::api::controller_registration::Listener as ControllerListener;
use tokio::sync::{oneshot, watch};

use crate::cluster_events::ClusterEventLog;
use crate::controller_link::ClusterController;
use crate::http::{BrokerState, Health};
use crate::node::Node;

/// Lifecycle settings of a node.
#[derive(Debug)]
pub struct LifecycleOptions {
    /// The broker registration; `None` for a controller-only node.
    pub registration: Option<Registration>,
    /// The controller listeners to register; empty for a broker-only node.
    pub controller_listeners: Vec<ControllerListener>,
    /// The listener on which the active controller probes brokers (`inter.broker.listener.name`).
    /// Falls back to a broker's first listener.
    pub inter_broker_listener: String,
    /// `barnabas.broker.silence.timeout.ms`.
    pub silence_timeout: Duration,
    /// `broker.heartbeat.interval.ms`.
    pub heartbeat_interval: Duration,
    /// `initial.broker.registration.timeout.ms`.
    pub registration_timeout: Duration,
    /// `controlled.shutdown.enable`.
    pub controlled_shutdown: bool,
    /// The state reported to probes.
    pub health: Arc<Health>,
}

/// The broker failed to join or remain in the cluster.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LifecycleError {
    /// Registration did not succeed before the timeout.
    #[error("the broker could not register: {0}")]
    Registration(String),
    /// A broker of a release before 0.5.0 is running.
    #[error(
        "broker {0} runs a release before Barnabas 0.5.0: upgrade through 0.5.0, or stop all nodes \
         and start them with the new release"
    )]
    OutdatedBroker(i32),
    /// The metadata log failed.
    #[error("the metadata log failed: {0}")]
    Metadata(Arc<MetadataError>),
    /// Another process has registered with this node id.
    #[error(
        "another process has registered as broker {0} and has taken its place: only one process \
         may run with this node.id"
    )]
    Replaced(i32),
}

/// A broker in the cluster.
#[derive(Debug)]
pub struct Lifecycle {
    node: Arc<Node>,
    link: MetadataLink,
    events: Arc<ClusterEventLog>,
    /// Whether this node is a controller, which other nodes may depend on.
    is_controller: bool,
    applied: watch::Receiver<i64>,
    failure: watch::Receiver<Option<Arc<MetadataError>>>,
    replaced: watch::Receiver<bool>,
    health: Arc<Health>,
    controlled_shutdown: bool,
    epoch: Arc<AtomicI64>,
    /// Requests a controlled shutdown from the heartbeat task, which replies when the broker may
    /// stop.
    leave: Option<oneshot::Sender<oneshot::Sender<()>>>,
}

/// Timeout of a controlled shutdown.
const CONTROLLED_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a stopping controller waits for brokers that are also stopping.
const LINGER: Duration = Duration::from_secs(3);

/// A node that has caught up with the metadata but is not serving yet. A broker is still fenced.
#[derive(Debug)]
#[must_use = "the node has to enter the cluster"]
pub struct Joining {
    lifecycle: Lifecycle,
    heartbeats: Option<heartbeat::HeartbeatSender>,
}

/// Starts joining the cluster. On return, a broker is registered and has applied all metadata.
///
/// # Errors
///
/// [`LifecycleError`].
pub async fn start(
    node: Arc<Node>,
    thread: MetadataThread,
    options: LifecycleOptions,
) -> Result<Joining, LifecycleError> {
    let (applied, watcher) = watch::channel(-1);
    watchdog::start(&node, &thread, watcher.clone(), &options);
    let LifecycleOptions { registration, controller_listeners, health, .. } = options;
    health.set(BrokerState::Starting);
    let link = MetadataLink::new(&thread);
    let id = node.cluster.identity.node_id;
    let (image, dialer) = (&node.cluster.image, &node.cluster.controller_dialer);
    let controller = ClusterController::new(id, image, &thread, watcher.clone(), dialer);
    // A node is started only once.
    let _ = node.cluster.controller.set(Arc::new(controller));
    let MetadataThread { published, leadership, failure, .. } = thread;
    let (replace, replaced) = watch::channel(false);
    let events = ClusterEventLog::start(leadership.clone());
    publish::start(Arc::clone(&node), Arc::clone(&events), published, applied, replace);
    let is_controller = !controller_listeners.is_empty();
    if is_controller {
        let (listeners, dedicated) = (controller_listeners, registration.is_none());
        let registered =
            controllers::keep_registered(Arc::clone(&node), listeners, watcher.clone(), dedicated);
        machine::spawn(registered);
        let listener = options.inter_broker_listener;
        let options =
            failure_detector::DetectorOptions { listener, silence: options.silence_timeout };
        let failure_detector = failure_detector::run(
            Arc::clone(&node),
            link.clone(),
            leadership,
            watcher.clone(),
            options,
        );
        machine::spawn(failure_detector);
    }
    let epoch = Arc::clone(&node.cluster.registered_epoch);
    let lifecycle = Lifecycle {
        node: Arc::clone(&node),
        link,
        events,
        is_controller,
        applied: watcher.clone(),
        failure,
        replaced,
        health: Arc::clone(&health),
        controlled_shutdown: options.controlled_shutdown,
        epoch: Arc::clone(&epoch),
        leave: None,
    };
    let Some(registration) = registration else {
        return Ok(Joining { lifecycle, heartbeats: None });
    };
    let interval = options.heartbeat_interval;
    let mut heartbeats =
        heartbeat::HeartbeatSender { node, applied: watcher, interval, epoch, health };
    tokio::select! {
        biased;
        joined = heartbeats.join(&registration, options.registration_timeout) => joined?,
        error = lifecycle.failed() => return Err(error),
    }
    min_isr::report(&heartbeats.node);
    for restriction in unenforced::restrictions(
        &heartbeats.node.cluster.image.load(),
        &*heartbeats.node.security.authorizer,
        heartbeats.node.bucket().is_some(),
    ) {
        tracing::warn!("{restriction}");
    }
    Ok(Joining { lifecycle, heartbeats: Some(heartbeats) })
}

impl Joining {
    /// Unfences the broker. On return it leads its partitions and may serve. Call this once the
    /// listeners accept connections: a broker that refuses them is considered failed.
    ///
    /// # Errors
    ///
    /// [`LifecycleError`].
    pub async fn start_serving(self) -> Result<Lifecycle, LifecycleError> {
        let Self { mut lifecycle, heartbeats } = self;
        let Some(mut heartbeats) = heartbeats else {
            lifecycle.health.set(BrokerState::Running);
            return Ok(lifecycle);
        };
        tokio::select! {
            biased;
            () = heartbeats.enter() => {}
            error = lifecycle.failed() => return Err(error),
        }
        let (node, epoch) = (Arc::clone(&heartbeats.node), Arc::clone(&heartbeats.epoch));
        let assign = assign::send(node, epoch, heartbeats.applied.clone());
        machine::spawn(assign);
        let (leave, leaving) = oneshot::channel();
        lifecycle.leave = Some(leave);
        machine::spawn(heartbeats.run(leaving));
        Ok(lifecycle)
    }
}

impl Lifecycle {
    /// The broker epoch, to be written to `.kafka_cleanshutdown`.
    #[must_use]
    pub fn broker_epoch(&self) -> i64 {
        self.epoch.load(Ordering::Acquire)
    }

    /// The link to the metadata thread, for requests from other quorum members.
    #[must_use]
    pub fn link(&self) -> &MetadataLink {
        &self.link
    }

    /// Waits until the metadata log fails or another process replaces this broker. The process must
    /// then stop.
    pub async fn failed(&self) -> LifecycleError {
        let mut replaced = self.replaced.clone();
        let (mut failure, id) = (self.failure.clone(), self.node.cluster.identity.node_id);
        tokio::select! {
            biased;
            error = metadata_failure(&mut failure) => LifecycleError::Metadata(error),
            Ok(_) = replaced.wait_for(|replaced| *replaced) => LifecycleError::Replaced(id),
        }
    }

    /// Performs a controlled shutdown, which moves leadership away. Call this while requests are
    /// still served.
    pub async fn controlled_shutdown(&mut self) {
        if self.failure.borrow().is_some() {
            self.resign_leadership();
        }
        let Some(leave) = self.leave.take() else {
            return self.health.set(BrokerState::ShuttingDown);
        };
        self.health.set(BrokerState::PendingControlledShutdown);
        let (reply, allowed) = oneshot::channel();
        let wait = self.controlled_shutdown && leave.send(reply).is_ok();
        if wait && tokio::time::timeout(CONTROLLED_SHUTDOWN_TIMEOUT, allowed).await.is_err() {
            tracing::warn!("controlled shutdown timed out; stopping without controller approval");
        }
        self.health.set(BrokerState::ShuttingDown);
    }

    /// Resigns all leadership, since a broker without its metadata log cannot see leader changes.
    /// Its last heartbeat requests immediate fencing.
    fn resign_leadership(&mut self) {
        self.node.replicas.partitions.step_down();
        self.health.set_stall(Some("the metadata log failed"));
        let leader = self.node.cluster.controller.get().and_then(|link| link.quorum_state().leader);
        if leader == Some(self.node.cluster.identity.node_id) {
            // This node cannot discover the next controller either.
            self.leave = None;
        }
    }

    /// Leaves the metadata quorum, resigning first if leader, and closes the metadata log.
    ///
    /// A controller first waits briefly for brokers in controlled shutdown, which need it when the
    /// whole cluster stops.
    pub async fn stop(&self) {
        if self.is_controller
            && tokio::time::timeout(LINGER, self.wait_for_stopping_brokers()).await.is_err()
        {
            tracing::info!("stopping the controller while other brokers are still shutting down");
        }
        self.link.shut_down().await;
        self.events.flush();
    }

    async fn wait_for_stopping_brokers(&self) {
        let (me, mut applied) = (self.node.cluster.identity.node_id, self.applied.clone());
        let are_leaving = || {
            let image = self.node.cluster.image.load();
            image.cluster.brokers().any(|broker| broker.id != me && heartbeat::is_leaving(broker))
        };
        while are_leaving() && applied.changed().await.is_ok() {}
    }
}

async fn metadata_failure(
    failure: &mut watch::Receiver<Option<Arc<MetadataError>>>,
) -> Arc<MetadataError> {
    loop {
        if let Some(error) = failure.borrow_and_update().clone() {
            return error;
        }
        if failure.changed().await.is_err() {
            // The thread exited normally.
            std::future::pending::<()>().await;
        }
    }
}
