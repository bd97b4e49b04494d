//! The brokers of one system, on their own volume and each in its own cgroup.

use std::collections::BTreeMap;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use barnabas_testkit::cgroup::Cgroup;
use barnabas_testkit::cluster::{Cluster, ClusterOptions, Node};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{ClientSecurity, Connection};
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::security_config::SecurityConfig;
use barnabas_testkit::system::System;
use barnabas_testkit::{ports, registry, usage};

use super::volume::{IS_PRIVILEGED, Usage, Volume};
use super::watchdog;
use crate::cluster;
use crate::report::Side;

const START_TIMEOUT: Duration = Duration::from_secs(180);
/// The performance options of `kafka-server-start.sh`, besides G1.
const JVM_OPTIONS: &str = "-XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 \
                           -XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15";
const FLUSH_INTERVAL: &str = "log.flush.interval.messages";
const PROPERTIES: &[(&str, &str)] = &[
    // The topics of one turn are gone before the next.
    ("log.segment.delete.delay.ms", "500"),
    ("log.initial.task.delay.ms", "500"),
    // Apache Kafka allocates this buffer at startup. The default would rule out small heaps.
    ("log.cleaner.dedupe.buffer.size", "4194304"),
];

/// The number of brokers and the limits of each.
#[derive(Clone, Copy)]
pub(super) struct Resources {
    pub brokers: usize,
    pub cpus: f64,
    pub memory_mib: u32,
    pub heap_mib: u32,
    pub volume_gib: u32,
    /// Adds a TLS listener, which also carries replication.
    pub has_tls: bool,
    /// Adds the listeners of the Schema Registry and the REST proxy.
    pub has_http: bool,
    /// Whether the file system has a journal.
    pub has_journal: bool,
    /// Whether each broker's log directory has a volume to itself.
    pub has_own_volumes: bool,
    /// Whether Barnabas syncs before it acknowledges, as by default.
    pub has_durable_acks: bool,
    /// Replaces the id that all test clusters share.
    pub cluster_id: Option<&'static str>,
}

impl Resources {
    pub(super) const ONE_BROKER: Self = Self {
        brokers: 1,
        cpus: 2.0,
        memory_mib: 3_072,
        heap_mib: 1_024,
        volume_gib: 6,
        has_tls: false,
        has_http: false,
        has_journal: true,
        has_own_volumes: false,
        has_durable_acks: true,
        cluster_id: None,
    };
    pub(super) const THREE_BROKERS: Self = Self { brokers: 3, ..Self::ONE_BROKER };

    /// `None` without privileges.
    fn create_cgroup(self) -> Result<Option<Cgroup>> {
        if !*IS_PRIVILEGED {
            return Ok(None);
        }
        let cgroup = Cgroup::create()?;
        cgroup.limit_cpus(self.cpus)?;
        cgroup.limit_memory(u64::from(self.memory_mib) << 20)?;
        Ok(Some(cgroup))
    }

    fn jvm_options(self) -> String {
        format!("-Xms{0}m -Xmx{0}m {JVM_OPTIONS}", self.heap_mib)
    }
}

/// Running brokers. The field order stops them before their volume is unmounted.
pub(super) struct Deployment {
    pub side: Side,
    worker: Option<(ChildGuard, Option<Cgroup>)>,
    pub cluster: Cluster,
    pub volume: Volume,
    /// See [`Resources::has_own_volumes`].
    own_volumes: Vec<Volume>,
    /// When [`Deployment::supervise`] kills the brokers.
    pub deadline: Instant,
    /// The TLS addresses, by plaintext address.
    tls_addresses: BTreeMap<String, String>,
    tls_access: ClientSecurity,
    /// The ports of each broker's Schema Registry and REST proxy.
    http_ports: Vec<[u16; 2]>,
}

impl Deployment {
    /// Starts the processes. Errors concern the machine, not the brokers.
    pub(super) fn launch(
        side: Side,
        system: &System,
        resources: Resources,
        configs: &[String],
        deadline: Instant,
    ) -> Result<Self> {
        let brokers = resources.brokers;
        let volume = Volume::create(resources.volume_gib, resources.has_journal)?;
        let security = SecurityConfig::create(volume.path(), "unused")?;
        let mut tls_addresses = BTreeMap::new();
        let (mut own_volumes, mut http_ports) = (Vec::new(), Vec::new());
        let plan = ClusterOptions { brokers, ..ClusterOptions::three_nodes(system) };
        let plan = plan.with_properties(PROPERTIES);
        let mut cluster = Cluster::launch(&plan, volume.path(), |node| {
            if resources.has_tls {
                let plaintext = node.address().context("the node is not a broker")?;
                let tls = add_tls_listener(node, &plaintext, &security)?;
                tls_addresses.insert(plaintext, tls);
            }
            if resources.has_http {
                let ports @ [registry, proxy] = ports::free()?;
                let proxy = format!("rest.proxy.listener=PLAINTEXT://127.0.0.1:{proxy}");
                node.append_configs(&[registry::listener_config(registry), proxy])?;
                http_ports.push(ports);
            }
            node.append_configs(&[format!("transaction.state.log.min.isr={}", brokers.min(2))])?;
            if resources.has_own_volumes {
                let own = Volume::create(resources.volume_gib, resources.has_journal)?;
                node.append_configs(&[format!("log.dirs={}/data", own.path().display())])?;
                own_volumes.push(own);
            }
            if !resources.has_durable_acks && system.is_barnabas() {
                node.append_configs(&["barnabas.log.durable.acks=false".to_owned()])?;
            }
            node.append_configs(configs)?;
            if let Some(id) = resources.cluster_id {
                node.set_cluster_id(id);
            }
            if let Some(cgroup) = resources.create_cgroup()? {
                node.set_cgroup(cgroup);
            }
            node.set_jvm_options(resources.jvm_options());
            Ok(())
        })?;
        cluster.keep_data();
        Ok(Self {
            side,
            worker: None,
            cluster,
            volume,
            own_volumes,
            deadline,
            tls_addresses,
            tls_access: security.admin("SSL"),
            http_ports,
        })
    }

    /// Starts a JVM in its own cgroup. It is warmed up, measured and stopped with the brokers.
    pub(super) fn start_worker(&mut self, mut java: Command, resources: Resources) -> Result<()> {
        java.env("_JAVA_OPTIONS", resources.jvm_options());
        let cgroup = resources.create_cgroup()?;
        if let Some(cgroup) = &cgroup {
            java = cgroup.wrap(&java);
        }
        let child = java.stdin(Stdio::null()).spawn().context("java")?;
        self.worker = Some((ChildGuard(child), cgroup));
        Ok(())
    }

    /// Waits until all brokers serve requests. Fails early if one exits.
    pub(super) fn await_ready(&mut self) -> Result<()> {
        let brokers = self.cluster.brokers();
        let deadline = self.deadline.min(Instant::now() + START_TIMEOUT);
        while let Err(error) = self.cluster.await_brokers(brokers.len(), Duration::from_secs(1)) {
            brokers.iter().try_for_each(|id| self.cluster.node_mut(*id)?.ensure_alive())?;
            if Instant::now() > deadline {
                return Err(self.cluster.with_log_tails(&error)).context("startup timed out");
            }
        }
        Ok(())
    }

    /// Runs `work`, at most until the deadline.
    pub(super) fn supervise<T>(&self, work: impl FnOnce() -> Result<T>) -> Result<T> {
        watchdog::run_until(self.deadline, &self.pids(), work)
            .map_err(|error| self.cluster.with_log_tails(&error))
    }

    /// Switches Apache Kafka between [`Side::Baseline`] and [`Side::Synced`]. Both then run in the
    /// same warm JVMs.
    pub(super) fn switch_to(&mut self, side: Side) -> Result<()> {
        if side != self.side {
            let messages = if side == Side::Synced { 1 } else { i64::MAX };
            // Assigned first, so that a switch that fails halfway is undone by the next one.
            self.side = Side::Synced;
            cluster::set_default(&self.cluster, FLUSH_INTERVAL, &messages.to_string())?;
            self.side = side;
        }
        Ok(())
    }

    /// Runs `work`. Also returns what it wrote to each volume with logs, including the final
    /// writeback. Plain directories have no counters.
    pub(super) fn count_writes<T>(
        &self,
        work: impl FnOnce() -> Result<T>,
    ) -> Result<(T, Vec<Usage>)> {
        let volumes = match &self.own_volumes[..] {
            _ if !*IS_PRIVILEGED => &[],
            [] => std::slice::from_ref(&self.volume),
            own => own,
        };
        let read = || volumes.iter().map(Volume::flushed_counters).collect::<Result<Vec<_>>>();
        let before = read()?;
        let value = work()?;
        let usages = read()?.into_iter().zip(before).map(|(now, before)| now.since(before).into());
        Ok((value, usages.collect()))
    }

    pub(super) fn pids(&self) -> Vec<u32> {
        let worker = self.worker.as_ref().map(|(child, _)| child.0.id());
        self.cluster.nodes().iter().filter_map(Node::pid).chain(worker).collect()
    }

    /// The CPU time of the brokers and the worker.
    pub(super) fn cpu_seconds(&self) -> Result<f64> {
        self.pids().into_iter().map(usage::cpu_seconds).sum()
    }

    pub(super) fn has_jvm(&self) -> bool {
        self.worker.is_some() || !self.cluster.system().is_barnabas()
    }

    pub(super) fn is_alive(&mut self) -> bool {
        let cluster = &mut self.cluster;
        let brokers = cluster.brokers();
        brokers.into_iter().all(|id| cluster.node_mut(id).and_then(Node::ensure_alive).is_ok())
    }

    /// Connects to the TLS listener of the broker with this plaintext address.
    pub(super) fn connect_tls(&self, plaintext: &str) -> Result<Connection> {
        let address = self.tls_addresses.get(plaintext).context("no TLS listener")?;
        Connection::open_with(address, &self.tls_access)
    }

    /// The ports of the first broker's Schema Registry and REST proxy.
    pub(super) fn http_ports(&self) -> Result<[u16; 2]> {
        self.http_ports.first().copied().context("no HTTP listeners")
    }

    /// The cgroup of the first broker.
    pub(super) fn cgroup(&self) -> Result<&Cgroup> {
        self.cluster.node(0)?.cgroup().context("the broker has no cgroup")
    }

    /// The address of the first broker.
    pub(super) fn address(&self) -> Result<String> {
        self.cluster.node(0)?.address().context("the node is not a broker")
    }
}

/// Returns the address of the listener.
fn add_tls_listener(node: &Node, plaintext: &str, security: &SecurityConfig) -> Result<String> {
    let [port] = ports::free()?;
    let address = format!("127.0.0.1:{port}");
    let controller = node.controller().context("the node is not a controller")?;
    let listeners = format!("PLAINTEXT://{plaintext},SSL://{address}");
    let protocols = "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT";
    let mut configs = security.lines("SSL");
    configs.retain(|line| line.starts_with("ssl."));
    configs.extend([
        format!("listeners={listeners},CONTROLLER://{controller}"),
        format!("advertised.listeners={listeners}"),
        format!("listener.security.protocol.map={protocols}"),
        "inter.broker.listener.name=SSL".to_owned(),
        "ssl.enabled.protocols=TLSv1.3".to_owned(),
        "ssl.cipher.suites=TLS_AES_256_GCM_SHA384".to_owned(),
    ]);
    node.append_configs(&configs)?;
    Ok(address)
}
