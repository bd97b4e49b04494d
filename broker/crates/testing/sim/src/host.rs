//! A machine with one node.

mod exit;
mod volumes;

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use barnabas_broker::{InitialVoters, Service, StartError, prepare};
use barnabas_runtime::Machine;
use barnabas_runtime::machine::Sandbox;
use barnabas_server::Node;
use barnabas_server::config::{BrokerConfig, Origin, Settings, SettingsError};
use barnabas_storage::SimDisk;
use barnabas_storage::disk::{CrashKind, Fault};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use crate::clock::SimClock;
use crate::network::{CLIENT_PORT, SimNetwork, address_of};
use crate::random::Random;
use crate::scenario::Layout;
use crate::store::SimStore;
use crate::trace::Trace;

pub use exit::{Exit, ExitCause};

/// The environment shared by all hosts of a simulation.
#[derive(Clone, Debug)]
pub struct World {
    /// The simulated network that connects the hosts.
    pub network: SimNetwork,
    /// The object store.
    pub store: SimStore,
    /// The event trace.
    pub trace: Trace,
    /// The seeded random number generator.
    pub random: Random,
    /// When the simulation began.
    pub start: Instant,
}

/// A simulated machine that runs one node.
#[derive(Debug)]
pub struct Host {
    /// `node.id`.
    pub id: i32,
    /// The host's address in the simulated network: `10.0.0.<id>`.
    pub address: IpAddr,
    /// The host's disk, which is kept when the node restarts.
    pub disk: SimDisk,
    /// The host's own clock, which is kept when the node restarts.
    pub clock: Arc<SimClock>,
    /// Injected disk latency.
    pub disk_delay_ms: Arc<AtomicU64>,
    /// Whether a fault has removed or changed single files.
    pub has_damaged_files: bool,
    /// How often the host's metadata log was replaced by an empty one.
    pub metadata_losses: u32,
    world: World,
    layout: Layout,
    /// The settings apart from those of the layout.
    settings: Vec<(String, String)>,
    config: BrokerConfig,
    /// Faults of the disk that outlast restarts.
    lasting_faults: Vec<Fault>,
    cluster_id: String,
    voters: InitialVoters,
    process: Option<Process>,
}

#[derive(Debug)]
struct Process {
    sandbox: Sandbox,
    started_at: Instant,
    /// Number of injected disk failures before the process started.
    disk_failures: u64,
    node: Arc<OnceLock<Arc<Node>>>,
    stop: Option<oneshot::Sender<()>>,
    task: JoinHandle<Result<(), StartError>>,
}

impl Host {
    /// Creates a powered-on host with an empty disk.
    ///
    /// # Errors
    ///
    /// Fails if the settings are invalid.
    pub fn new(
        world: &World,
        id: i32,
        cluster_id: &str,
        voters: InitialVoters,
        layout: Layout,
        settings: Vec<(String, String)>,
    ) -> Result<Self, SettingsError> {
        let address = address_of(id);
        let disk = SimDisk::new(world.random.number());
        disk.disable_trace();
        world.network.attach_disk(address, disk.clone());
        Ok(Self {
            id,
            address,
            disk,
            clock: Arc::new(SimClock::new(world.start)),
            disk_delay_ms: Arc::default(),
            world: world.clone(),
            has_damaged_files: false,
            metadata_losses: 0,
            config: config(&layout, &settings)?,
            layout,
            settings,
            lasting_faults: Vec::new(),
            cluster_id: cluster_id.to_owned(),
            voters,
            process: None,
        })
    }

    /// The client listener address; `None` for a controller-only node.
    #[must_use]
    pub fn client_address(&self) -> Option<SocketAddr> {
        self.config.roles.broker.then(|| SocketAddr::new(self.address, CLIENT_PORT))
    }

    /// The running node, once it has started.
    #[must_use]
    pub fn node(&self) -> Option<&Arc<Node>> {
        self.process.as_ref()?.node.get()
    }

    /// Whether there is a process, started or starting.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.process.as_ref().is_some_and(|process| !process.task.is_finished())
    }

    /// Whether the node has the controller role.
    #[must_use]
    pub fn is_controller(&self) -> bool {
        self.config.roles.controller
    }

    /// Whether there is a process, or one that has ended and is still to be reaped.
    #[must_use]
    pub fn has_process(&self) -> bool {
        self.process.is_some()
    }

    /// Whether the process was asked to stop.
    #[must_use]
    pub fn is_stopping(&self) -> bool {
        self.process.as_ref().is_some_and(|process| process.stop.is_none())
    }

    /// When the process was started.
    #[must_use]
    pub fn started_at(&self) -> Option<Instant> {
        self.process.as_ref().map(|process| process.started_at)
    }

    /// Whether an injected fault has failed a disk operation since the process was started.
    #[must_use]
    pub fn had_disk_failure(&self) -> bool {
        self.process.as_ref().is_some_and(|it| self.disk.failures() > it.disk_failures)
    }

    /// Starts a process.
    pub fn start(&mut self) {
        self.event("starts");
        self.world.network.power_on(self.address);
        // A read that misses the page cache takes as long as any other disk operation.
        self.disk.set_cache_misses([0, 16, 3, 1][(self.world.random.number() % 4) as usize]);
        let sandbox = self.sandbox();
        let machine = Machine {
            clock: Arc::clone(&self.clock) as _,
            disk: Arc::new(self.disk.for_next_process()),
            network: Arc::new(self.world.network.host(self.address)),
            dialer: Arc::new(self.world.network.host(self.address)),
            stores: self.world.store.for_node(self.id),
            loggers: Arc::default(),
        };
        let (stop, stopped) = oneshot::channel();
        let node = Arc::new(OnceLock::new());
        self.world.network.attach_node(self.address, Arc::downgrade(&node));
        let (config, cluster_id) = (self.config.clone(), self.cluster_id.clone());
        let voters = self.voters.clone();
        let (published, trace, id) = (Arc::clone(&node), self.world.trace.clone(), self.id);
        let (started_at, disk_failures) = (Instant::now(), self.disk.failures());
        let task = sandbox.spawn(async move {
            let run = run_node(config, cluster_id, voters, machine, published, stopped);
            let result = Box::pin(run).await;
            match &result {
                Ok(()) => trace.event(|| format!("node {id} stopped")),
                Err(error) => trace.event(|| format!("node {id} failed: {error}")),
            }
            result
        });
        self.process =
            Some(Process { sandbox, started_at, disk_failures, node, stop: Some(stop), task });
    }

    /// Collects the exit status of the process; `None` while it is running.
    pub async fn reap(&mut self) -> Option<Exit> {
        if !self.process.as_ref()?.task.is_finished() {
            return None;
        }
        let had_disk_failure = self.had_disk_failure();
        let process = self.process.take()?;
        process.sandbox.kill();
        self.world.network.reset_host(self.address);
        let (cause, message) = match process.task.await {
            Ok(Ok(())) => (ExitCause::Stopped, String::new()),
            Ok(Err(error)) => (ExitCause::from_start_error(&error), error.to_string()),
            Err(error) => (ExitCause::Defect, error.to_string()),
        };
        Some(Exit { cause, message, had_disk_failure })
    }

    /// Requests a graceful shutdown, like SIGTERM.
    pub fn terminate(&mut self) {
        self.event("receives SIGTERM");
        if let Some(stop) = self.process.as_mut().and_then(|process| process.stop.take()) {
            let _ = stop.send(());
        }
    }

    /// Kills the process or cuts the power.
    pub fn crash(&mut self, kind: CrashKind) {
        self.event(match kind {
            CrashKind::Kill => "is killed",
            CrashKind::Power => "loses its power",
        });
        let next = self.disk.restart(kind, self.world.random.number());
        next.disable_trace();
        match kind {
            CrashKind::Kill => self.world.network.reset_host(self.address),
            CrashKind::Power => self.world.network.power_off(self.address),
        }
        if let Some(process) = self.process.take() {
            process.sandbox.kill();
        }
        self.disk = next;
        self.heal_disk();
        self.world.network.attach_disk(self.address, self.disk.clone());
    }

    /// Suspends the process, like SIGSTOP.
    pub fn pause(&self) {
        self.event("is paused");
        if let Some(process) = &self.process {
            process.sandbox.pause();
        }
    }

    /// Resumes a paused process.
    pub fn resume(&self) {
        self.event("is resumed");
        if let Some(process) = &self.process {
            process.sandbox.resume();
        }
    }

    /// Runs a task that ends with the current process, if there is one.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        if let Some(process) = &self.process {
            process.sandbox.spawn(task);
        }
    }

    /// Records damage to its logs, if there was any.
    pub fn record_rot(&mut self, rot: Option<String>) {
        if let Some(rot) = rot {
            self.event(&format!("is damaged: {rot}"));
            self.has_damaged_files = true;
        }
    }

    /// Adds an event of this host to the trace.
    pub fn event(&self, what: &str) {
        self.world.trace.event(|| format!("node {} {what}", self.id));
    }

    fn sandbox(&self) -> Sandbox {
        let (random, delay) = (self.world.random.fork(), Arc::clone(&self.disk_delay_ms));
        let latency =
            move || random.millis(0..3) + Duration::from_millis(delay.load(Ordering::Relaxed));
        Sandbox::new(self.world.random.number(), Box::new(latency))
    }
}

fn config(layout: &Layout, settings: &[(String, String)]) -> Result<BrokerConfig, SettingsError> {
    let mut values = Settings::default();
    for (name, value) in layout.settings().iter().chain(settings) {
        values.set(name, value, Origin::Preset)?;
    }
    BrokerConfig::new(values)
}

async fn run_node(
    config: BrokerConfig,
    cluster_id: String,
    voters: InitialVoters,
    machine: Machine,
    published: Arc<OnceLock<Arc<Node>>>,
    mut stopped: oneshot::Receiver<()>,
) -> Result<(), StartError> {
    let dirs = prepare(machine.disk.as_ref(), &config, Some(&cluster_id), &voters)?;
    let shutdown = async {
        let _ = (&mut stopped).await;
    };
    let started = Box::pin(Service::start(&config, dirs, &machine, shutdown)).await?;
    let Some(service) = started else { return Ok(()) };
    let _ = published.set(Arc::clone(service.node()));
    let failed = tokio::select! {
        biased;
        shutdown = stopped => {
            if shutdown.is_err() {
                // The sender was dropped, so the simulation is over.
                return Ok(());
            }
            Ok(())
        }
        error = service.failed() => Err(error),
    };
    Box::pin(service.stop()).await?;
    failed
}
