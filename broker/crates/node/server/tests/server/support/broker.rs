//! Builds in-process brokers.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, OnceLock};

use barnabas_metadata::record::MetadataRecord;
use barnabas_net::ListenerRole;
use barnabas_partitions::{Intervals, LogDir, maintain, scrub};
use barnabas_server::Node;
use barnabas_server::access::Principal;
use barnabas_server::node::{Identity, NodeParts};
use barnabas_storage::{Disk, RealDisk, SimDisk};
use barnabas_wire::{Request, Uuid};
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::{Client, LocalClient, Quorum, TIMEOUT, connection, listen};

type Customization<'a> = Box<dyn FnOnce(&mut Node) + 'a>;

/// Describes a broker. It has no log directory until one is added.
pub(crate) struct Builder<'a> {
    parts: NodeParts,
    customize: Customization<'a>,
    disk: SimDisk,
    dir: Option<TempDir>,
}

/// A broker whose metadata comes from a mock [`Quorum`]. Its background tasks run until it is
/// dropped.
pub(crate) struct Broker {
    pub node: Arc<Node>,
    pub quorum: Arc<Quorum>,
    /// The disk of [`Builder::on_sim_disk`].
    pub disk: SimDisk,
    tasks: JoinSet<()>,
    client: OnceLock<LocalClient>,
    address: OnceLock<SocketAddr>,
    stop: watch::Sender<bool>,
    _dir: Option<TempDir>,
}

impl<'a> Builder<'a> {
    pub(crate) fn new(parts: NodeParts) -> Self {
        Self { parts, customize: Box::new(|_| {}), disk: SimDisk::new(1), dir: None }
    }

    pub(crate) fn identity(mut self, node_id: i32, cluster_id: &str) -> Self {
        self.parts.identity = Identity { node_id, cluster_id: cluster_id.into() };
        self
    }

    /// Changes the node before it applies any metadata.
    pub(crate) fn customize(self, change: impl FnOnce(&mut Node) + 'a) -> Self {
        Self { customize: Box::new(change), ..self }
    }

    /// Adds the log directory `/data`.
    pub(crate) fn on_sim_disk(self, disk: SimDisk) -> Self {
        let builder = self.only_dir(Arc::new(disk.clone()), Path::new("/data"));
        Self { disk, ..builder }
    }

    /// Adds a temporary log directory.
    pub(crate) fn on_real_disk(self) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let builder = self.only_dir(Arc::new(RealDisk), dir.path());
        Self { dir: Some(dir), ..builder }
    }

    /// Adds a log directory, which is offline if it cannot be opened.
    pub(super) fn log_dir(mut self, disk: Arc<dyn Disk>, path: &Path, id: Uuid) -> Self {
        let created = disk.create_dir(path).map_err(Into::into);
        match created.and_then(|()| LogDir::open(disk, path, id, 1)) {
            Ok(dir) => self.parts.dirs.push(Arc::new(dir)),
            Err(_) => self.parts.absent_dirs.push(path.to_path_buf()),
        }
        self
    }

    fn only_dir(self, disk: Arc<dyn Disk>, path: &Path) -> Self {
        let id = dir_id(self.parts.identity.node_id);
        let builder = self.log_dir(disk, path, id);
        assert_eq!(builder.parts.dirs.len(), 1, "log directory should open");
        builder
    }

    /// Starts the broker in a new cluster, then commits `metadata`.
    pub(crate) async fn start(self, metadata: &[MetadataRecord]) -> Broker {
        let broker = self.join(&Quorum::start().await).await;
        broker.commit(metadata).await;
        broker
    }

    /// Adds the broker to a cluster and applies the current metadata.
    pub(crate) async fn join(self, quorum: &Arc<Quorum>) -> Broker {
        let broker = self.spawn(quorum);
        quorum.admit(&broker.node).await;
        broker
    }

    /// Like [`Self::join`], but applies the last change separately.
    pub(crate) async fn join_behind(self, quorum: &Arc<Quorum>) -> Broker {
        let broker = self.spawn(quorum);
        quorum.admit_behind(&broker.node).await;
        broker
    }

    /// Creates only the node, without metadata or background tasks.
    pub(crate) fn build(self) -> Arc<Node> {
        let mut node = Node::new(self.parts);
        (self.customize)(&mut node);
        Arc::new(node)
    }

    fn spawn(mut self, quorum: &Arc<Quorum>) -> Broker {
        let (disk, dir) = (self.disk.clone(), self.dir.take());
        let node = self.build();
        Broker {
            tasks: tasks(&node),
            node,
            quorum: Arc::clone(quorum),
            disk,
            client: OnceLock::new(),
            address: OnceLock::new(),
            stop: watch::Sender::new(false),
            _dir: dir,
        }
    }
}

impl Broker {
    /// Commits records, and has every broker apply them.
    pub(crate) async fn commit(&self, records: &[MetadataRecord]) {
        self.quorum.commit(records).await;
    }

    /// The address of the client listener, which opens on first use.
    pub(crate) fn address(&self) -> SocketAddr {
        *self.address.get_or_init(|| listen(&self.node, "PLAINTEXT", &self.stop))
    }

    pub(crate) async fn connect(&self) -> Client {
        Client::connect(self.address(), TIMEOUT).await
    }

    /// Opens an anonymous connection without a socket.
    pub(crate) fn local(&self, listener: &str, role: ListenerRole) -> LocalClient {
        self.local_as(Principal::anonymous(), listener, role)
    }

    pub(crate) fn local_as(
        &self,
        user: Principal,
        listener: &str,
        role: ListenerRole,
    ) -> LocalClient {
        LocalClient::new(&self.node, connection(user, listener, role))
    }

    /// Sends a request on the broker's own anonymous connection, which opens on first use.
    pub(crate) async fn call<R: Request>(&self, version: i16, request: &R) -> R::Response {
        let client = self.client.get_or_init(|| self.local("PLAINTEXT", ListenerRole::Broker));
        client.call(version, request).await
    }

    pub(crate) fn now_ms(&self) -> i64 {
        self.node.clock.wall_ms()
    }

    /// Whether a background task has exited, which only happens on a panic.
    pub(crate) fn has_panicked(&mut self) -> bool {
        self.tasks.try_join_next().is_some()
    }
}

/// The ID of a broker's only log directory.
pub(crate) fn dir_id(node_id: i32) -> Uuid {
    Uuid([u8::try_from(node_id).unwrap() + 8; 16])
}

/// Spawns a broker's background tasks, except replication.
pub(super) fn tasks(node: &Arc<Node>) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    for dir in node.replicas.partitions.dirs() {
        let (partitions, intervals) = (&node.replicas.partitions, Intervals::default());
        tasks.spawn(maintain(Arc::clone(partitions), Arc::clone(dir), intervals));
        tasks.spawn(scrub(Arc::clone(partitions), Arc::clone(dir), intervals.scrub));
    }
    tasks.spawn(Arc::clone(&node.coordinators.groups).run_timers());
    let (transactions, image) =
        (Arc::clone(&node.coordinators.transactions), Arc::clone(&node.cluster.image));
    tasks.spawn(transactions.run(move || image.load_full()));
    tasks.spawn(Arc::clone(&node.coordinators.share_states).run());
    tasks.spawn(Arc::clone(&node.coordinators.share_partitions).run());
    tasks
}
