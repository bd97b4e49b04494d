//! Apache Kafka's own tools, unmodified, against three brokers.

mod configuration;
mod security;
mod verifiable;

use std::process::Command;
use std::time::Duration;

use barnabas_testkit::clients;
use barnabas_testkit::cluster::{Cluster, Node, Plan, until};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::results::Tally;
use barnabas_testkit::{ensure, process, system};

use crate::faults::Setting;

/// How long the quorum may take to follow a change of its voters.
const VOTERS_MAX: Duration = Duration::from_secs(30);

/// What is tried on a cluster.
struct Trial {
    name: &'static str,
    run: fn(Setting<'_>) -> Result<()>,
}

const TRIALS: &[Trial] = &[
    Trial { name: "admin", run: admin },
    Trial { name: "voters", run: voters },
    Trial { name: "verifiable", run: verifiable::run },
    Trial { name: "configuration", run: configuration::run },
    Trial { name: "security", run: security::run },
];

/// What the trials are called.
pub fn names() -> impl Iterator<Item = &'static str> {
    TRIALS.iter().map(|trial| trial.name)
}

/// Runs the trials of these names (all, if there are none), each on a fresh cluster.
///
/// # Errors
/// When there is no trial of a name.
pub fn run(setting: Setting<'_>, names: &[String]) -> Result<Tally> {
    let known: Vec<&str> = self::names().collect();
    let unknown = names.iter().find(|name| !known.contains(&name.as_str()));
    ensure!(unknown.is_none(), "no trial {unknown:?}: there are {}", known.join(", "));
    let mut tally = Tally::default();
    for trial in TRIALS.iter().filter(|t| names.is_empty() || names.iter().any(|n| n == t.name)) {
        println!("  java {} …", trial.name);
        tally.check(&format!("java {}", trial.name), || (trial.run)(setting));
    }
    Ok(tally)
}

/// Topics, reassignments, elections, log directories, the quorum.
fn admin(setting: Setting<'_>) -> Result<()> {
    let cluster = Cluster::start(&Plan::three(setting.system))?;
    let mut matrix = clients::java(&barnabas_testkit::repository().join("e2e/clients"))?;
    matrix.arg(cluster.bootstrap().join(","));
    let printed = process::output(&mut matrix).map_err(|error| cluster.explain(&error))?;
    println!("    {}", printed.lines().last().unwrap_or_default());
    Ok(())
}

/// A controller is removed from the voters and added again.
fn voters(setting: Setting<'_>) -> Result<()> {
    let cluster = Cluster::start(&Plan::three(setting.system))?;
    let outcome = remove_and_add(&cluster);
    outcome.map_err(|error| cluster.explain(&error))
}

fn remove_and_add(cluster: &Cluster) -> Result<()> {
    let active = cluster.quorum()?.leader;
    let other = cluster.nodes().iter().find(|node| node.id() != active);
    let other = other.context("no other controller")?;
    let (id, directory) = (other.id().to_string(), other.directory_id().to_string());
    let bootstrap = cluster.bootstrap().join(",");
    process::output(quorum(&bootstrap)?.args([
        "remove-controller",
        "--controller-id",
        &id,
        "--controller-directory-id",
        &directory,
    ]))?;
    until("two voters and an observer are left", VOTERS_MAX, || {
        let quorum = cluster.quorum()?;
        Ok((quorum.voters.len() != 2).then(|| format!("{quorum:?}")))
    })?;
    cluster.create("with-two-voters", 1, &[])?;
    process::output(add(&bootstrap, other)?.arg("add-controller"))?;
    until("three voters are there again", VOTERS_MAX, || {
        let quorum = cluster.quorum()?;
        Ok((quorum.voters.len() != 3).then(|| format!("{quorum:?}")))
    })?;
    cluster.create("with-three-voters", 1, &[])
}

fn quorum(bootstrap: &str) -> Result<Command> {
    let mut command = system::java()?;
    command.args(["-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"]);
    command.arg("org.apache.kafka.tools.MetadataQuorumCommand");
    command.args(["--bootstrap-server", bootstrap]);
    Ok(command)
}

/// The tool reads from the node's own file who it is.
fn add(bootstrap: &str, node: &Node) -> Result<Command> {
    let mut command = quorum(bootstrap)?;
    command.arg("--command-config").arg(node.properties());
    Ok(command)
}
