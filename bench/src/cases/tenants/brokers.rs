//! Brokers with SASL, ACLs and a Schema Registry, shared by a quiet and a noisy tenant.

use std::time::{Duration, Instant};

use barnabas_security::sasl::{Mechanism, SaslCredentials, Secret};
use barnabas_testkit::clients::security::AUTHORIZER;
use barnabas_testkit::cluster::{Cluster, ClusterOptions, Node, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{ClientSecurity, Connection};
use barnabas_testkit::system::System;
use barnabas_testkit::{cache, ensure, ports};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::api_versions::ApiVersionsRequest;
use barnabas_wire::api::create_acls::AclCreation;
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;

use crate::cases::watchdog;
use crate::cluster::{EXTENSIONS, enable_extensions, ready_topic};
use crate::load::Route;

/// The name of a tenant is also its prefix and the name of its topic.
pub(super) const QUIET: &str = "quiet";
pub(super) const NOISY: &str = "noisy";
/// Users per tenant.
pub(super) const USERS: u32 = 10;
pub(super) const PASSWORD: &str = "password";
pub(super) const TIMEOUT: Duration = Duration::from_secs(60);
const TENANT_RESOURCE: i8 = 64;
/// `ResourceType.TOPIC` and `ResourceType.GROUP`.
const RESOURCE_TYPES: [i8; 2] = [2, 3];
/// `PatternType.PREFIXED`, `AclOperation.ALL` and `AclPermissionType.ALLOW`.
const ALLOW_PREFIX: [i8; 3] = [4, 2, 3];
const PROPERTIES: &[(&str, &str)] = &[
    ("authorizer.class.name", AUTHORIZER),
    // The nodes and the setup use unauthenticated listeners.
    ("super.users", "User:ANONYMOUS"),
    (
        "listener.security.protocol.map",
        "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
    ),
    ("sasl.enabled.mechanisms", "PLAIN"),
    // Both tenants share one group coordinator.
    ("offsets.topic.num.partitions", "1"),
];

pub(super) struct Brokers {
    pub cluster: Cluster,
    /// The Kafka and registry ports for users, by broker id.
    pub ports: Vec<[u16; 2]>,
    /// The group coordinator, which receives the floods.
    pub target: i32,
}

impl Brokers {
    /// Starts brokers with users, ACLs and topics, but without tenants.
    pub(super) fn start(system: &System, brokers: usize) -> Result<Self> {
        let plan = ClusterOptions { brokers, ..ClusterOptions::three_nodes(system) };
        // The temporary directory may be in memory.
        let parent = cache::root().join("bench-tenants");
        std::fs::create_dir_all(&parent)?;
        let mut ports = Vec::new();
        let cluster = Cluster::launch(&plan.with_properties(PROPERTIES), &parent, |node| {
            ports.push(add_listeners(node)?);
            Ok(())
        })?;
        cluster.await_brokers(brokers, TIMEOUT).map_err(|error| cluster.with_log_tails(&error))?;
        cluster.query(create_acls)?;
        ready_topic(&cluster, QUIET)?;
        ready_topic(&cluster, NOISY)?;
        let find = FindCoordinatorRequest { key: QUIET.to_owned(), ..Default::default() };
        let mut target = 0;
        until("groups have a coordinator", TIMEOUT, || {
            let response = cluster.connect(0)?.request(&find, 3)?;
            target = response.node_id;
            Ok((response.error_code != ErrorCode::NONE).then(|| format!("{response:?}")))
        })?;
        Ok(Self { cluster, ports, target })
    }

    pub(super) fn supports_tenants(&self) -> Result<bool> {
        let request = ApiVersionsRequest {
            client_software_name: "barnabas-bench".to_owned(),
            client_software_version: "1".to_owned(),
            ..Default::default()
        };
        let response = self.cluster.connect(0)?.request(&request, 4)?;
        Ok(response.supported_features.iter().any(|it| it.name == EXTENSIONS))
    }

    /// Creates `count` tenants without limits: [`QUIET`], [`NOISY`], and idle ones.
    pub(super) fn create_tenants(&self, count: u32) -> Result<()> {
        ensure!(self.supports_tenants()?, "this binary has no tenants: select only `floods`");
        enable_extensions(&self.cluster)?;
        let mut admin = self.cluster.connect(0)?;
        let idle = (2..count).map(|index| format!("idle-{index:04}"));
        for name in idle.chain([NOISY, QUIET].map(str::to_owned)) {
            let value = format!("principal=User:{name}*\ntopicPrefix={name}\ngroupPrefix={name}");
            admin.set_config((TENANT_RESOURCE, &name), "definition", &value)?;
        }
        until("all brokers have the tenants", TIMEOUT, || self.metered(QUIET).map(|_| None))?;
        Ok(())
    }

    /// The request and response bytes of a tenant, summed over the brokers.
    pub(super) fn metered(&self, tenant: &str) -> Result<[f64; 2]> {
        let mut totals = [0.0; 2];
        for node in self.cluster.nodes() {
            let metrics = node.http_get("/metrics")?;
            for (total, direction) in totals.iter_mut().zip(["received", "sent"]) {
                let name =
                    format!("barnabas_tenant_{direction}_bytes_total{{tenant=\"{tenant}\"}} ");
                let value = metrics.lines().find_map(|line| line.strip_prefix(name.as_str()));
                *total += value.context(format!("no series {name}"))?.parse::<f64>()?;
            }
        }
        Ok(totals)
    }

    /// A user's route to the partitions of its tenant that `broker` leads.
    pub(super) fn route(&self, broker: i32, tenant: &str, user: u32) -> Result<Route> {
        let login = SaslCredentials {
            mechanism: Mechanism::Plain,
            user: format!("{tenant}{user}"),
            password: Secret::new(PASSWORD),
        };
        let led = self.cluster.topic(tenant)?.into_iter().filter(|it| it.leader == broker);
        let partitions: Vec<i32> = led.map(|it| it.index).collect();
        ensure!(!partitions.is_empty(), "broker {broker} leads no partition of {tenant}");
        let [port, _] = self.ports[usize::try_from(broker)?];
        let access = ClientSecurity { tls: None, login: Some(login) };
        Ok(Route { address: format!("127.0.0.1:{port}"), access, partitions })
    }

    /// Runs `work`, and kills the brokers if it exceeds `time` by [`TIMEOUT`].
    pub(super) fn supervise<T>(
        &self,
        time: Duration,
        work: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        let pids: Vec<u32> = self.cluster.nodes().iter().filter_map(Node::pid).collect();
        watchdog::run_until(Instant::now() + time + TIMEOUT, &pids, work)
            .map_err(|error| self.cluster.with_log_tails(&error))
    }
}

/// Every user, after its tenant.
fn users() -> impl Iterator<Item = (&'static str, String)> {
    (0..USERS).flat_map(|user| [QUIET, NOISY].map(|tenant| (tenant, format!("{tenant}{user}"))))
}

fn add_listeners(node: &Node) -> Result<[u16; 2]> {
    let [kafka, registry] = ports::free()?;
    let (address, controller) =
        node.address().zip(node.controller()).context("not a combined node")?;
    let listeners = format!("PLAINTEXT://{address},USERS://127.0.0.1:{kafka}");
    let logins: Vec<_> = users().map(|(_, user)| format!("user_{user}=\"{PASSWORD}\"")).collect();
    node.append_configs(&[
        format!("listeners={listeners},CONTROLLER://{controller}"),
        format!("advertised.listeners={listeners}"),
        format!("schema.registry.listener=USERS://127.0.0.1:{registry}"),
        format!(
            "listener.name.users.plain.sasl.jaas.config=\
             org.apache.kafka.common.security.plain.PlainLoginModule required {};",
            logins.join(" ")
        ),
    ])?;
    Ok([kafka, registry])
}

fn create_acls(admin: &mut Connection) -> Result<()> {
    let [resource_pattern_type, operation, permission_type] = ALLOW_PREFIX;
    let creations = users().flat_map(|(tenant, user)| {
        RESOURCE_TYPES.map(|resource_type| AclCreation {
            resource_type,
            resource_name: tenant.to_owned(),
            resource_pattern_type,
            principal: format!("User:{user}"),
            host: "*".to_owned(),
            operation,
            permission_type,
        })
    });
    admin.create_acls(creations.collect())
}
