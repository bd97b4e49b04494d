//! Tests the Schema Registry and the REST proxy with Confluent's serializers and Schemathesis, on
//! three brokers with TLS and authentication. The test programs are in `clients/schemas`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use barnabas_testkit::cgroup::Cgroup;
use barnabas_testkit::cluster::{Cluster, ClusterOptions, Node};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::security_config::{ADMIN, SecurityConfig};
use barnabas_testkit::system::System;
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{cache, npm, pip, ports, process, progress, registry, repository};
use serde_json::json;
use tempfile::TempDir;

const PASSWORD: &str = "schemas-secret";
/// The time limit of a test program, in the syntax of `timeout`.
const RUN_TIMEOUT: &str = "25m";
const MEMORY_LIMIT_BYTES: u64 = 256 << 20;

/// Round-trips all formats with the Python serializers only, which need no build.
///
/// # Errors
///
/// Fails if the serializers cannot be installed or a test fails.
pub fn smoke(broker: &Path) -> Result<()> {
    run(broker, python("requirements.txt", "round_trip.py")?.env("SERIALIZERS", "{}"))
}

/// Round-trips all formats between the Python, Go and JavaScript serializers.
///
/// # Errors
///
/// See [`smoke`].
pub fn serializers(broker: &Path) -> Result<()> {
    let commands = json!({"go": [build_go()?], "javascript": ["node", sources().join("serde.js")]});
    let mut command = python("requirements.txt", "round_trip.py")?;
    command.env("NODE_PATH", npm::install("schema-node", &sources())?);
    run(broker, command.env("SERIALIZERS", commands.to_string()))
}

/// Sends requests that Schemathesis generates from both OpenAPI documents.
///
/// # Errors
///
/// Fails if a response is a server error or contradicts its document, or an operation never
/// succeeds.
pub fn schemathesis(broker: &Path) -> Result<()> {
    run(broker, &mut python("requirements-schemathesis.txt", "openapi.py")?)
}

/// Loads one broker with default settings in a 256 MiB cgroup, and prints its peak memory. Needs
/// root.
///
/// # Errors
///
/// Fails if the broker is killed, or a valid record is not acknowledged.
pub fn memory(broker: &Path) -> Result<()> {
    let mut program = python("requirements.txt", "memory.py")?;
    let system = System::Barnabas(broker.to_owned());
    let options = ClusterOptions { brokers: 1, ..ClusterOptions::three_nodes(&system) };
    let [registry_port, proxy_port] = ports::free()?;
    let mut cluster = Cluster::launch(&options, &std::env::temp_dir(), |node| {
        let cgroup = Cgroup::create()?;
        cgroup.limit_memory(MEMORY_LIMIT_BYTES)?;
        node.set_cgroup(cgroup);
        let proxy = format!("rest.proxy.listener=PLAINTEXT://127.0.0.1:{proxy_port}");
        node.append_configs(&[registry::listener_config(registry_port), proxy])
    })?;
    let pid = cluster.node(0)?.pid().context("the broker is not running")?;
    program.args(cluster.bootstrap());
    program.args([registry_port.to_string(), proxy_port.to_string(), pid.to_string()]);
    let result = process::run(&mut program);
    cluster.node_mut(0)?.ensure_alive()?;
    result.map_err(|error| cluster.with_log_tails(&error))
}

/// Runs `program` against a new cluster, whose addresses it gets in its environment.
fn run(broker: &Path, program: &mut Command) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-schemas-")?;
    let security = SecurityConfig::create(dir.path(), PASSWORD)?;
    let system = System::Barnabas(broker.to_owned());
    let mut ports = Vec::new();
    let mut cluster = Cluster::start_with(&ClusterOptions::three_nodes(&system), |node| {
        ports.push(add_listeners(node, &security)?);
        Ok(())
    })?;
    let variables = [("BOOTSTRAP", ""), ("REGISTRY_URLS", "https://"), ("PROXY_URLS", "https://")];
    for (index, (name, scheme)) in variables.into_iter().enumerate() {
        let addresses = ports.iter().map(|ports| format!("{scheme}127.0.0.1:{}", ports[index]));
        program.env(name, addresses.collect::<Vec<_>>().join(","));
    }
    program.env("KAFKA_USER", ADMIN).env("KAFKA_PASSWORD", PASSWORD);
    program.env("CA_FILE", dir.path().join("ca.crt")).current_dir(dir.path());
    process::run(program).map_err(|error| cluster.with_log_tails(&error))?;
    cluster.brokers().into_iter().try_for_each(|id| cluster.node_mut(id)?.ensure_alive())
}

/// Configures a SASL_SSL listener, the registry and the proxy. Returns their ports.
fn add_listeners(node: &Node, security: &SecurityConfig) -> Result<[u16; 3]> {
    let ports @ [kafka, registry, proxy] = ports::free()?;
    let internal = node.address().context("the node is not a broker")?;
    let controller = node.controller().context("the node is not a controller")?;
    let listeners = format!("PLAINTEXT://{internal},CLIENTS://127.0.0.1:{kafka}");
    let protocols = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENTS:SASL_SSL";
    let lines = security.lines("PLAINTEXT").into_iter();
    let mut lines: Vec<_> = lines.map(|line| line.replace(".plaintext.", ".clients.")).collect();
    lines.extend([
        format!("listeners={listeners},CONTROLLER://{controller}"),
        format!("advertised.listeners={listeners}"),
        format!("listener.security.protocol.map={protocols}"),
        format!("schema.registry.listener=CLIENTS://127.0.0.1:{registry}"),
        format!("rest.proxy.listener=CLIENTS://127.0.0.1:{proxy}"),
    ]);
    node.append_configs(&lines)?;
    Ok(ports)
}

fn python(requirements: &str, script: &str) -> Result<Command> {
    let site = pip::cached(script.trim_end_matches(".py"), &sources().join(requirements))?;
    let mut command = Command::new("timeout");
    command.args([RUN_TIMEOUT, "python3", "-B"]).arg(sources().join(script));
    command.env("PYTHONPATH", site);
    Ok(command)
}

/// Vets and builds the Go program.
fn build_go() -> Result<PathBuf> {
    packages::ensure(&[("gcc", "gcc")])?;
    let read = |name| fs::read(sources().join(name));
    let content = [read("go.mod")?, read("go.sum")?, read("serde.go")?].concat();
    let dir = cache::get_or_create("schema-go", &[&content], |dir| {
        progress::step("build the Go serializers", || {
            process::output(Command::new("go").current_dir(sources()).arg("vet"))?;
            let mut go = Command::new("go");
            go.current_dir(sources()).args(["build", "-o"]).arg(dir.join("serde"));
            process::output(&mut go).map(drop)
        })
    })?;
    Ok(dir.join("serde"))
}

fn sources() -> PathBuf {
    repository().join("e2e/clients/schemas")
}
