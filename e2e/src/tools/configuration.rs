//! Runs the documented single-node examples, then the migration guide's group offset examples.

use std::path::Path;
use std::process::Command;

use barnabas_testkit::broker::CLUSTER_ID;
use barnabas_testkit::error::Result;
use barnabas_testkit::system::System;
use barnabas_testkit::{ensure, fail, ports};
use tempfile::TempDir;

use crate::docs::{DocTest, Page, Shell};
use crate::faults::RunOptions;

pub(super) fn run(options: RunOptions<'_>) -> Result<()> {
    let System::Barnabas(binary) = options.system else {
        fail!("the page is about Barnabas: name its binary with --broker");
    };
    let dir = TempDir::with_prefix("barnabas-manual-")?;
    let [clients, controllers] = ports::free()?;
    let mut page =
        Page::section("docs/standalone/run.md", "Start a single node", DocTest::Configuration)?;
    let shell = shell(dir.path(), binary, [clients, controllers])?;
    let smallest = page.configuration("process.roles=")?;
    shell.write("server.properties", smallest)?;
    page.run(&shell, "barnabas-broker format")?;
    let broker = page.start(&shell, "barnabas-broker run")?;
    broker.await_port(clients)?;
    page.finish()?;
    let voters = Page::section(
        "docs/standalone/run.md",
        "Add or remove controllers",
        DocTest::Configuration,
    )?;
    let metrics =
        Page::section("docs/operations/monitoring.md", "Client metrics", DocTest::Configuration)?;
    let logging = Page::section("docs/operations/monitoring.md", "Logs", DocTest::Configuration)?;
    for (page, command, expected) in [
        (voters, "kafka-features.sh", "kraft.version was upgraded to 1"),
        (metrics, "kafka-client-metrics.sh", "Altered client metrics config for producers"),
        (logging, "--entity-type broker-loggers", "Completed updating config for broker-logger 1"),
    ] {
        let printed = page.run_last(&shell, command)?;
        ensure!(printed.contains(expected), "{command} did not print {expected}: {printed}");
    }
    move_offsets(&shell)?;
    super::schema_registry::run(binary)?;
    super::rest_proxy::run(&shell)?;
    broker.terminate()
}

/// Exports a group's offsets to a file and imports them again.
fn move_offsets(shell: &Shell) -> Result<()> {
    shell.run(
        "kafka-topics.sh --bootstrap-server HOST:PORT --create --topic moved
        kafka-consumer-groups.sh --bootstrap-server HOST:PORT --group GROUP \
            --topic moved --reset-offsets --to-earliest --execute",
    )?;
    let mut page = Page::open("docs/data/from-kafka.md", DocTest::Configuration)?;
    page.run(shell, "--export")?;
    let written = shell.run("cat GROUP.csv")?;
    ensure!(written.contains("moved"), "the file has {written:?}");
    let printed = page.run(shell, "--from-file")?;
    ensure!(printed.contains("moved"), "the offsets are not set: {printed}");
    page.finish()
}

/// Builds a shell with substitutions for the page's placeholders.
fn shell(dir: &Path, binary: &Path, [clients, controllers]: [u16; 2]) -> Result<Shell> {
    let substitutions = vec![
        ("HOST:PORT", format!("127.0.0.1:{clients}")),
        ("://:9092", format!("://127.0.0.1:{clients}")),
        ("://:9093", format!("://127.0.0.1:{controllers}")),
        ("localhost:9092", format!("127.0.0.1:{clients}")),
        ("localhost:9093", format!("127.0.0.1:{controllers}")),
        ("GROUP", "readers".to_owned()),
        ("\"$(barnabas-broker random-uuid)\"", CLUSTER_ID.to_owned()),
        ("/var/lib/barnabas-broker", dir.join("data").display().to_string()),
    ];
    let shell = Shell::new(dir, substitutions);
    shell.install("barnabas-broker", &Command::new(std::path::absolute(binary)?))?;
    shell.install_kafka_tools()?;
    Ok(shell)
}
