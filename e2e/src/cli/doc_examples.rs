//! Runs the documentation's examples verbatim.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{ensure, ports};
use tempfile::TempDir;

use super::{Cli, VISIBLE_TIMEOUT};
use crate::docs::{DocTest, Page, Shell};
use crate::quickstart::{Budget, format_with_budget};

/// A stub for `cargo` that compiles nothing: `run` executes `$0` with the arguments after `--`, and
/// `install` is a no-op.
const CARGO: &str = "until [ $# = 0 ] || [ \"$1\" = -- ]; do shift; done; \
     [ $# = 0 ] || { shift; exec \"$0\" \"$@\"; }";

/// The developer page's request for the quickstart's records.
const RECORDS: &[u8] = b"GET /api/topics/greetings/records HTTP/1.1\r\nHost: localhost\r\n\
    Connection: close\r\n\r\n";

const DEV_READY: Budget = ("`barnabas-broker dev` is ready", 1);
const RECORD_SHOWN: Budget = ("a record is on its page", 5);
/// Number of measurements. The shortest is used, to filter out scheduling delays.
const TRIES: usize = 3;

/// Runs the local broker quickstart: a broker that needs no configuration, and a topic.
pub(super) fn run_quickstart(program: &Path, broker: &Path) -> Result<()> {
    let mut shortest = [Duration::MAX; 2];
    for _ in 0..TRIES {
        let times = follow_quickstart(program, broker)?;
        shortest = [shortest[0].min(times[0]), shortest[1].min(times[1])];
    }
    for (time, budget) in shortest.into_iter().zip([DEV_READY, RECORD_SHOWN]) {
        println!("  {}", format_with_budget(time, budget));
    }
    Ok(())
}

/// Returns the times from broker start until it is ready and until its page shows a record.
fn follow_quickstart(program: &Path, broker: &Path) -> Result<[Duration; 2]> {
    let dir = TempDir::with_prefix("barnabas-manual-")?;
    let [port, page_port] = ports::free()?;
    let ports = format!("-- dev --port {port} --page-port {page_port}");
    let shell = Shell::new(dir.path(), vec![("-- dev", ports)]);
    let mut cargo = Command::new("sh");
    shell.install("cargo", cargo.args(["-c", CARGO]).arg(std::path::absolute(broker)?))?;
    let mut barnabas = Command::new(std::path::absolute(program)?);
    shell.install("barnabas", barnabas.args(["--bootstrap", &format!("127.0.0.1:{port}")]))?;
    let mut page = Page::open("docs/start/local.md", DocTest::Commands)?;
    let started_at = Instant::now();
    let dev = page.start(&shell, "-p barnabas-broker")?;
    dev.await_port(port)?;
    dev.await_port(page_port)?;
    let ready = started_at.elapsed();
    let greetings = page.run(&shell, "barnabas produce greetings")?;
    ensure!(greetings.contains("hello"), "read {greetings:?}");
    until("the page has the record", VISIBLE_TIMEOUT, || {
        let mut stream = TcpStream::connect(("127.0.0.1", page_port))?;
        stream.set_read_timeout(Some(VISIBLE_TIMEOUT))?;
        stream.write_all(RECORDS)?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        Ok((!response.contains("hello")).then_some(response))
    })?;
    let shown = started_at.elapsed();
    // Only this broker has no access control.
    let cli = Cli { program, bootstrap: format!("127.0.0.1:{port}") };
    let code = cli.exit_code("acl create a --on topic:greetings --operation read --dry-run")?;
    ensure!(code == Some(1), "the dry run of an unsupported ACL exited with {code:?}");
    page.finish()?;
    Ok([ready, shown])
}

/// Runs the examples of the CLI guides.
pub(super) fn examples(cli: &Cli<'_>) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-manual-")?;
    let shell = Shell::new(dir.path(), Vec::new());
    let mut program = Command::new(std::path::absolute(cli.program)?);
    shell.install("barnabas", program.args(["--bootstrap", &cli.bootstrap]))?;
    let page = Page::open("docs/cli/connect.md", DocTest::Commands)?;
    let greetings = page.run_last(&shell, "barnabas produce greetings")?;
    ensure!(greetings.contains("hello"), "read {greetings:?}");
    // Prerequisites of the next examples. `topics` has created the topic.
    cli.run_with_input("produce orders", "a refund\nan order\n")?;
    cli.run("group reset billing --topic orders --to start")?;
    let page =
        Page::section("docs/cli/recipes.md", "Manage offsets, topics and ACLs", DocTest::Commands)?;
    let found = page.run_last(&shell, "--grep refund")?;
    ensure!(found.contains("a refund") && !found.contains("an order"), "read {found:?}");
    forwards(cli)?;
    let mut page = Page::section("docs/cli/recipes.md", "Benchmark a cluster", DocTest::Commands)?;
    let measured = page.run(&shell, "barnabas bench")?;
    ensure!(measured.contains("PER-SECOND"), "measured {measured:?}");
    page.finish()
}

/// Runs the only example of a guide, which contains `text`.
pub(super) fn run_guide(cli: &Cli<'_>, page: Page, text: &'static str) -> Result<String> {
    let dir = TempDir::with_prefix("barnabas-manual-")?;
    let shell = Shell::new(dir.path(), Vec::new());
    let mut program = Command::new(std::path::absolute(cli.program)?);
    shell.install("barnabas", program.args(["--bootstrap", &cli.bootstrap]))?;
    page.run_last(&shell, text)
}

/// Points the documented profile at this cluster and substitutes a free port.
fn forwards(cli: &Cli<'_>) -> Result<()> {
    packages::ensure(&[("kcat", "kcat")])?;
    let dir = TempDir::with_prefix("barnabas-manual-")?;
    let configs = dir.path().join("configs");
    let profiles = configs.join("barnabas");
    fs::create_dir_all(&profiles).context(profiles.display())?;
    let profile = format!("bootstrap.servers={}\n", cli.bootstrap);
    fs::write(profiles.join("production.properties"), profile).context("the profile")?;
    let [port] = ports::free()?;
    let shell = Shell::new(dir.path(), vec![("9092", port.to_string())]);
    let mut program = Command::new("env");
    program.arg(format!("XDG_CONFIG_HOME={}", configs.display()));
    shell.install("barnabas", program.arg(std::path::absolute(cli.program)?))?;
    let mut page = Page::open("docs/applications/laptop.md", DocTest::Commands)?;
    let forward = page.start(&shell, "--profile production forward")?;
    forward.await_port(port)?;
    let listed = page.run_last(&shell, "kcat -b")?;
    ensure!(listed.contains("\"greetings\""), "kcat lists {listed:?}");
    Ok(())
}
