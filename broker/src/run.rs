//! Process lifecycle: configuration, startup, signal handling and shutdown.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::task::Poll;

use barnabas_cloud_stores::CloudStores;
use barnabas_http_api::ApiKind;
use barnabas_metadata::min_isr::RAISE_MIN_ISR;
use barnabas_runtime::Machine;
use barnabas_runtime::machine::{WORKERS_VARIABLE, cores};
use barnabas_server::config::BrokerConfig;
use barnabas_storage::RealDisk;
use rustix::process::{Resource, getrlimit, setrlimit};
use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::bootstrap::{self, Bootstrap};
use crate::cli::{
    BootstrapArguments, ContainerArguments, DevArguments, LogArguments, RunArguments,
    SetupArguments, VoterArguments,
};
use crate::environment::Container;
use crate::error::StartError;
use crate::service::Service;
use crate::voters::InitialVoters;
use crate::{environment, format, injected_files, log, permissions, preset};

/// `barnabas-broker run`.
pub(crate) fn command(
    mut arguments: RunArguments,
    log_arguments: &LogArguments,
) -> Result<(), StartError> {
    if let Some(http) = arguments.http {
        arguments.source.overrides.push(format!("barnabas.http.listener={http}"));
    }
    if let Some(token) = &arguments.hold_token
        && arguments.hold_token != arguments.released_token
    {
        arguments.source.overrides.push(format!("barnabas.hold.token={token}"));
    }
    // The operator raises the value itself, after a canary. Its pods have no flag that shows this,
    // and adding one would restart them.
    if ["POD_NAME", "NODE_ID", "CONTROLLERS"].iter().all(|name| std::env::var_os(name).is_some()) {
        arguments.source.overrides.push(format!("{RAISE_MIN_ISR}=false"));
    }
    let machine = machine(log_arguments)?;
    let Some(properties) = wait_for_properties(&arguments)? else { return Ok(()) };
    arguments.source.overrides.extend(properties);
    let mut config = format::read(&arguments.source)?;
    config.limits_anonymous = arguments.anonymous_access.as_deref() == Some("Limited");
    let voters = InitialVoters::new(&arguments.voters, &config)?;
    if arguments.exclusive_volume {
        format::check_exclusive(machine.disk.as_ref(), &config)?;
    }
    let cluster_id = arguments.cluster_id.as_deref();
    let release_version = arguments.release_version;
    let levels = BootstrapArguments { release_version, ..BootstrapArguments::default() };
    let bootstrap = Bootstrap::new(&levels, config.quorum.voters.is_empty())?;
    execute(&machine, &config, cluster_id, &voters, &bootstrap, async |_| {
        announce_ready(log_arguments, &config);
    })
}

/// Waits for `--rack-file` and `--advertised-file` and returns their overrides. Returns `None` if a
/// shutdown signal arrives first.
fn wait_for_properties(arguments: &RunArguments) -> Result<Option<Vec<String>>, StartError> {
    let runtime =
        Builder::new_current_thread().enable_all().build().map_err(StartError::Runtime)?;
    let addresses: Vec<PathBuf> = arguments.advertised_file.iter().cloned().collect();
    runtime.block_on(async {
        let mut stop = ShutdownSignals::new().map_err(StartError::Runtime)?;
        let files = async {
            tokio::join!(
                injected_files::wait("rack", &arguments.rack_files),
                injected_files::wait("addresses", &addresses)
            )
        };
        Ok(tokio::select! {
            biased;
            () = stop.recv() => None,
            (rack, addresses) = files => {
                let rack = rack.map(|rack| format!("broker.rack={rack}"));
                let addresses = addresses.map(|text| format!("advertised.listeners={text}"));
                Some(rack.into_iter().chain(addresses).collect())
            }
        })
    })
}

/// `barnabas-broker dev`.
pub(crate) fn dev(
    arguments: &DevArguments,
    log_arguments: &LogArguments,
) -> Result<(), StartError> {
    let machine = machine(log_arguments)?;
    let config = preset::dev(arguments)?;
    let cluster_id = match format::stored_cluster_id(&RealDisk, &config)? {
        Some(stored_id) => stored_id,
        None => format::new_id().to_string(),
    };
    let dir = arguments.dir.display().to_string();
    let (voters, bootstrap) = (InitialVoters::default(), Bootstrap::default());
    execute(&machine, &config, Some(&cluster_id), &voters, &bootstrap, async |service| {
        for address in service.clients() {
            print_line(&format!("Barnabas serves Kafka clients on {address}, data in {dir}."));
            print_line(&format!("Try: echo hello | kcat -b {address} -P -t greetings"));
            print_line(&format!("     kcat -b {address} -C -t greetings -e"));
        }
        if let Some(url) = service.api_url(ApiKind::SchemaRegistry) {
            print_line(&format!("Schema Registry: curl {url}/subjects"));
        }
        if let Some(url) = service.api_url(ApiKind::RestProxy) {
            print_line(&format!("REST proxy: curl {url}/topics"));
        }
        print_line(&page(service, &config, arguments).await);
        if let Some(address) = service.http() {
            print_line(&format!("Metrics: curl http://{address}/metrics"));
        }
        print_line("Stop with Ctrl-C.");
    })
}

/// `barnabas-broker container`.
pub(crate) fn container(
    arguments: &ContainerArguments,
    log_arguments: &LogArguments,
) -> Result<(), StartError> {
    let machine = machine(log_arguments)?;
    let Container { config, cluster_id, voters, bootstrap } = this_container(&arguments.voters)?;
    execute(&machine, &config, Some(&cluster_id), &voters, &bootstrap, async |_| {
        announce_ready(log_arguments, &config);
    })
}

/// `barnabas-broker container-setup`. Scripts that format with their own options rely on the file
/// being written first.
pub(crate) fn set_up_container(
    arguments: &SetupArguments,
    log_arguments: &LogArguments,
) -> Result<(), StartError> {
    log::start(log_arguments)?;
    let Container { config, cluster_id, voters, bootstrap } =
        this_container(&VoterArguments::default())?;
    let path = arguments.final_configs_dir.join("server.properties");
    let written = std::fs::write(&path, environment::properties(config.settings()));
    written.map_err(|source| StartError::WriteConfig { path, source })?;
    format::prepare_with(&RealDisk, &config, Some(&cluster_id), &voters, &bootstrap).map(drop)
}

/// Existing data keeps its cluster ID, as in `apache/kafka`.
fn this_container(voters: &VoterArguments) -> Result<Container, StartError> {
    let container = Container::new(&environment::variables(), voters, Path::new("/"))?;
    let stored_id = format::stored_cluster_id(&RealDisk, &container.config)?;
    Ok(Container { cluster_id: stored_id.unwrap_or(container.cluster_id), ..container })
}

/// Starts logging, and returns the real machine.
fn machine(arguments: &LogArguments) -> Result<Machine, StartError> {
    Ok(Machine {
        loggers: log::start(arguments)?,
        stores: Arc::new(CloudStores),
        ..Machine::real()
    })
}

/// Bypasses the logger, so that no log filter can hide these lines.
fn announce_ready(arguments: &LogArguments, config: &BrokerConfig) {
    if !arguments.announce_ready {
        return;
    }
    let id = config.node_id;
    if config.roles.broker {
        print_line(&format!(
            "[BrokerLifecycleManager id={id}] The broker has been unfenced. Transitioning from \
             RECOVERY to RUNNING."
        ));
    }
    print_line(&format!(
        "[KafkaRaftServer nodeId={id}] Kafka Server started (kafka.server.KafkaRaftServer)"
    ));
}

/// Starts the developer page and returns a status line. A failure is not fatal.
async fn page(service: &mut Service, config: &BrokerConfig, arguments: &DevArguments) -> String {
    if !preset::is_open(config) {
        return "Web page disabled: this broker uses SASL, TLS or ACLs.".to_owned();
    }
    match service.serve_page(arguments.page_port, &arguments.page_actions).await {
        Ok(address) => format!("Topics, records and groups: http://{address}/"),
        Err(error) => format!("Failed to start the web page: {error}. See --page-port."),
    }
}

/// Prints to standard output, ignoring errors because the terminal may be closed.
fn print_line(line: &str) {
    let _ = writeln!(io::stdout(), "{line}");
}

fn execute(
    machine: &Machine,
    config: &BrokerConfig,
    cluster_id: Option<&str>,
    voters: &InitialVoters,
    bootstrap: &Bootstrap,
    ready: impl AsyncFnOnce(&mut Service),
) -> Result<(), StartError> {
    for (name, reason) in config.settings().inert() {
        tracing::warn!(name, reason, "a setting has no effect");
    }
    for (name, items) in config.settings().repeated() {
        tracing::warn!(name, ?items, "ignoring duplicate items in a list setting");
    }
    for name in config.settings().read_differently_by_java() {
        tracing::warn!(
            "{name} has non-ASCII characters, read as UTF-8; Java reads properties files as \
             ISO 8859-1, so use escapes such as \\u00e4 here and in the files of Java clients"
        );
    }
    raise_open_files();
    bootstrap::check_supported(config)?;
    let dirs = format::prepare_with(machine.disk.as_ref(), config, cluster_id, voters, bootstrap)?;
    permissions::restrict_directories(config);
    let runtime = runtime().map_err(StartError::Runtime)?;
    let result = runtime.block_on(async {
        let mut stop = ShutdownSignals::new().map_err(StartError::Runtime)?;
        let started = Service::start(config, dirs, machine, stop.recv()).await?;
        let Some(mut service) = started else { return Ok(()) };
        ready(&mut service).await;
        let failed = tokio::select! {
            () = stop.recv() => Ok(()),
            failure = service.failed() => Err(failure),
        };
        service.stop().await?;
        failed
    });
    // Do not wait for tasks that are blocked on disk I/O.
    runtime.shutdown_background();
    result
}

/// Raises the soft open-file limit to the hard limit. Each active log uses three descriptors and
/// each connection one, so the usual 1024 is too low.
fn raise_open_files() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    if let Err(error) = setrlimit(Resource::Nofile, limit) {
        tracing::warn!(%error, "failed to raise the open file limit");
    }
}

fn runtime() -> io::Result<Runtime> {
    let mut builder = Builder::new_multi_thread();
    if std::env::var_os(WORKERS_VARIABLE).is_none() {
        builder.worker_threads(cores());
    }
    builder.enable_all().thread_name("worker").build()
}

/// Handles termination signals, which would otherwise kill the process without transferring
/// leadership.
struct ShutdownSignals {
    signals: Vec<Signal>,
}

impl ShutdownSignals {
    /// Includes SIGHUP (terminal closed) unless it is ignored, as under `nohup`.
    fn new() -> io::Result<Self> {
        let mut kinds = vec![SignalKind::terminate(), SignalKind::interrupt(), SignalKind::quit()];
        if !is_ignored(SignalKind::hangup()) {
            kinds.push(SignalKind::hangup());
        }
        Ok(Self { signals: kinds.into_iter().map(signal).collect::<Result<_, _>>()? })
    }

    async fn recv(&mut self) {
        std::future::poll_fn(|context| {
            let mut signals = self.signals.iter_mut();
            let is_received = signals.any(|signal| signal.poll_recv(context).is_ready());
            if is_received { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}

/// Whether the process was started with the signal ignored.
fn is_ignored(kind: SignalKind) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    mask.is_some_and(|mask| mask >> (kind.as_raw_value() - 1) & 1 == 1)
}
