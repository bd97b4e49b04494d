//! Migrates a node's log directories from Apache Kafka to Barnabas and back. Clients must see the
//! same data after each switch.

mod cluster_state;
mod dev;
mod members;
mod old_records;
mod outputs;
pub mod rolling;
mod server;

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::system::System;
use barnabas_testkit::{clients, ensure, fail, progress};

use self::server::{Release, Running, Server};

/// Timeout for a client command, which may wait for a transaction to expire.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(1_800);
/// Upper bound on the timeout of a transaction that is left to expire.
const TIMEOUT_MAX: Duration = Duration::from_secs(900);
/// Maximum number of differing lines to print.
const LINES_SHOWN: usize = 20;

/// Migrates log directories from the two latest releases of Apache Kafka to `binary` and back,
/// then compares the output of Kafka's tools.
///
/// # Errors
///
/// Fails if data is lost or changed, or a broker does not start.
pub fn run(binary: &Path) -> Result<()> {
    let system = System::Barnabas(binary.to_owned());
    progress::step("Apache Kafka opens the data of `dev`", || dev::run(binary))?;
    progress::step("group members keep their sessions", || members::run(&system))?;
    println!("  The current release of Apache Kafka:");
    round_trip(&system, Release::Current).context("current release")?;
    println!("  The previous release of Apache Kafka:");
    round_trip(&system, Release::Previous).context("previous release")?;
    outputs::run(&system)
}

/// Alternates between one release of Apache Kafka and `system` on the same log directories.
fn round_trip(system: &System, release: Release) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let server = Server::format(dir.path(), release)?;

    let mut kafka = server.start(&System::Apache)?;
    progress::step("Apache Kafka: topics, transactions, offsets", || client(&server, &["fill"]))?;
    cluster_state::add(&server, 0)?;
    kafka.terminate()?;
    old_records::put(&server, "old-0")?;
    let mut kafka = server.start(&System::Apache)?;
    let before = leave_open(&server, &mut kafka)?;

    let mut barnabas = server.start(system)?;
    compare("taken over from Apache Kafka", &before, &dump(&server)?)?;
    let what = "Barnabas: the open transactions end";
    check_aborted(&progress::step(what, || client(&server, &["settled"]))?, 1)?;
    progress::step("Barnabas: more of everything", || client(&server, &["add"]))?;
    cluster_state::add(&server, 1)?;
    let before = leave_open(&server, &mut barnabas)?;

    let mut kafka = server.start(&System::Apache)?;
    compare("taken back by Apache Kafka", &before, &dump(&server)?)?;
    progress::step("Apache Kafka: more of everything", || client(&server, &["add"]))?;
    cluster_state::add(&server, 2)?;
    let what = "Apache Kafka: the open transactions end";
    check_aborted(&progress::step(what, || client(&server, &["settled"]))?, 2)?;
    let before = dump(&server)?;
    kafka.terminate()?;

    let mut barnabas = server.start(system)?;
    compare("taken over once more", &before, &dump(&server)?)?;
    barnabas.terminate()
}

/// Stops the node with two open transactions, and returns what clients saw before they began.
fn leave_open(server: &Server, node: &mut Running) -> Result<String> {
    let started_at = Instant::now();
    let seen = dump(server)?;
    // One transaction must expire on the next node. Stopping this node is faster than a dump.
    let timeout = (started_at.elapsed() * 2 + Duration::from_secs(10)).min(TIMEOUT_MAX);
    client(server, &["open", &timeout.as_millis().to_string()])?;
    node.terminate()?;
    Ok(seen)
}

/// Checks that `times` rounds of open transactions were aborted and later records survived.
fn check_aborted(settled: &str, times: usize) -> Result<()> {
    let behind = settled.matches("behind it").count();
    ensure!(behind == times, "a record after a transaction was lost:\n{settled}");
    ensure!(!settled.contains("of the open"), "an open transaction was committed:\n{settled}");
    ensure!(
        settled.contains("left-open 5\n"),
        "an open transaction's offset was committed:\n{settled}"
    );
    Ok(())
}

/// Dumps the client-visible state.
fn dump(server: &Server) -> Result<String> {
    let dump = client(server, &["dump"])?;
    ensure!(dump.lines().count() > 1_000, "the dump is too short:\n{dump}");
    Ok(dump + &cluster_state::dump(server)?)
}

/// Runs `Takeover.java` and returns what it printed.
fn client(server: &Server, arguments: &[&str]) -> Result<String> {
    let mut java = clients::jvm(&barnabas_testkit::repository().join("e2e/clients"), "Takeover")?;
    java.arg(arguments[0]).arg(server.bootstrap()).args(&arguments[1..]);
    run_with_timeout(&mut java, &server.dir().join("client")).map_err(|error| {
        Failure::new(format!("Takeover.java {}: {error}{}", arguments.join(" "), server.tail()))
    })
}

/// Runs a command with a timeout and returns its output.
fn run_with_timeout(command: &mut Command, output: &Path) -> Result<String> {
    let errors = output.with_extension("errors");
    let mut child = command
        .stdin(Stdio::null())
        .stdout(std::fs::File::create(output)?)
        .stderr(std::fs::File::create(&errors)?)
        .spawn()?;
    let deadline = Instant::now() + CLIENT_TIMEOUT;
    let status = loop {
        match child.try_wait()? {
            Some(status) => break Some(status),
            None if Instant::now() > deadline => {
                child.kill()?;
                child.wait()?;
                break None;
            }
            None => std::thread::sleep(Duration::from_millis(20)),
        }
    };
    if status.is_some_and(|status| status.success()) {
        return Ok(std::fs::read_to_string(output)?);
    }
    let errors = std::fs::read_to_string(errors)?;
    match status {
        Some(status) => Err(Failure::new(format!("{status}\n{errors}"))),
        None => Err(Failure::new(format!("timed out after {CLIENT_TIMEOUT:?}\n{errors}"))),
    }
}

fn compare(what: &str, before: &str, after: &str) -> Result<()> {
    if before == after {
        println!("ok    {what}: {} lines are equal", after.lines().count());
        return Ok(());
    }
    let difference = |dump: &str, other: &str| -> String {
        let other: std::collections::HashSet<&str> = other.lines().collect();
        let lines = dump.lines().filter(|line| !other.contains(line));
        lines.take(LINES_SHOWN).fold(String::new(), |text, line| format!("{text}\n  {line}"))
    };
    let (lost, added) = (difference(before, after), difference(after, before));
    fail!("{what}: the client-visible state differs\nbefore:{lost}\nafter:{added}")
}
