//! Checks that Apache Kafka's group and transaction tools print the same output for both brokers.

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::system::System;
use barnabas_testkit::{clients, ensure, progress};

use super::server::{Release, Server};
use super::{compare, run_with_timeout};

/// Prefix of the hanging transaction's row.
const HANGING: &str = "find-hanging --topic hanging --max-transaction-timeout 0: hanging 0 ";

/// Compares tool output between Apache Kafka and `system`, starting from identical directories.
pub(super) fn run(system: &System) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let server = Server::format(dir.path(), Release::Current)?;
    let mut kafka = server.start(&System::Apache)?;
    progress::step("Apache Kafka: groups and transactions", || tools(&server, "fill"))?;
    kafka.terminate()?;
    server.save()?;
    let expected = show(&server, &System::Apache)?;
    ensure!(expected.lines().count() > 100, "the tool output is too short:\n{expected}");
    ensure!(expected.contains(HANGING), "expected a hanging transaction:\n{expected}");
    server.restore()?;
    compare("tools (before: with Apache Kafka)", &expected, &show(&server, system)?)
}

fn show(server: &Server, system: &System) -> Result<String> {
    let mut running = server.start(system)?;
    let what = format!("{}: tools for groups and transactions", system.name());
    let printed = progress::step(&what, || tools(server, "show"))?;
    running.terminate()?;
    Ok(printed)
}

/// Runs `Outputs.java` and returns what it printed.
fn tools(server: &Server, command: &str) -> Result<String> {
    let mut java = clients::jvm(&barnabas_testkit::repository().join("e2e/clients"), "Outputs")?;
    java.args([command, &server.bootstrap()]);
    let printed = run_with_timeout(&mut java, &server.dir().join("client"));
    printed.context(format!("Outputs.java {command}{}", server.tail()))
}
