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

use super::{Person, SHOWN_MAX};
use crate::docs::{Desk, Page, Reader};
use crate::quickstart::{Budget, format_with_budget};

/// A stub for `cargo` that compiles nothing: `run` executes `$0` with the arguments after `--`, and
/// `install` is a no-op.
const CARGO: &str = "until [ $# = 0 ] || [ \"$1\" = -- ]; do shift; done; \
     [ $# = 0 ] || { shift; exec \"$0\" \"$@\"; }";

/// The developer page's request for the README's records.
const RECORDS: &[u8] = b"GET /api/topics/greetings/records HTTP/1.1\r\nHost: localhost\r\n\
    Connection: close\r\n\r\n";

const DEV_READY: Budget = ("`barnabas-broker dev` is ready", 1);
const RECORD_SHOWN: Budget = ("a record is on its page", 5);
/// Number of measurements. The shortest is used, to filter out scheduling delays.
const TRIES: usize = 3;

/// The first commands of the README: a broker that needs no configuration, and a topic.
pub(super) fn begin(program: &Path, broker: &Path) -> Result<()> {
    let mut shortest = [Duration::MAX; 2];
    for _ in 0..TRIES {
        let times = follow_readme(program, broker)?;
        shortest = [shortest[0].min(times[0]), shortest[1].min(times[1])];
    }
    for (time, budget) in shortest.into_iter().zip([DEV_READY, RECORD_SHOWN]) {
        println!("  {}", format_with_budget(time, budget));
    }
    Ok(())
}

/// Returns the times from broker start until it is ready and until its page shows a record.
fn follow_readme(program: &Path, broker: &Path) -> Result<[Duration; 2]> {
    let folder = TempDir::with_prefix("barnabas-manual-")?;
    let [port, page_port] = ports::free()?;
    let ports = format!("-- dev --port {port} --page-port {page_port}");
    let desk = Desk::new(folder.path(), vec![("-- dev", ports)]);
    let mut cargo = Command::new("sh");
    desk.install("cargo", cargo.args(["-c", CARGO]).arg(std::path::absolute(broker)?))?;
    let mut barnabas = Command::new(std::path::absolute(program)?);
    desk.install("barnabas", barnabas.args(["--bootstrap", &format!("127.0.0.1:{port}")]))?;
    let mut page = Page::open("README.md", Reader::Commands)?;
    let begun = Instant::now();
    let dev = page.start(&desk, "-p barnabas-broker -- dev")?;
    dev.listens(port)?;
    dev.listens(page_port)?;
    let ready = begun.elapsed();
    let greetings = page.run(&desk, "barnabas produce greetings")?;
    ensure!(greetings.contains("hello"), "read {greetings:?}");
    until("the page has the record", SHOWN_MAX, || {
        let mut stream = TcpStream::connect(("127.0.0.1", page_port))?;
        stream.set_read_timeout(Some(SHOWN_MAX))?;
        stream.write_all(RECORDS)?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer)?;
        Ok((!answer.contains("hello")).then_some(answer))
    })?;
    let shown = begun.elapsed();
    // Only this broker has no access control.
    let person = Person { program, bootstrap: format!("127.0.0.1:{port}") };
    let code = person.exit_code("acl create a --on topic:greetings --operation read --dry-run")?;
    ensure!(code == Some(1), "the dry run of an unsupported ACL exited with {code:?}");
    page.end()?;
    Ok([ready, shown])
}

/// Runs the examples of `docs/cli.md`.
pub(super) fn examples(person: &Person<'_>) -> Result<()> {
    let folder = TempDir::with_prefix("barnabas-manual-")?;
    let desk = Desk::new(folder.path(), Vec::new());
    let mut program = Command::new(std::path::absolute(person.program)?);
    desk.install("barnabas", program.args(["--bootstrap", &person.bootstrap]))?;
    let mut page = Page::open("docs/cli.md", Reader::Commands)?;
    let greetings = page.run(&desk, "barnabas produce greetings")?;
    ensure!(greetings.contains("hello"), "read {greetings:?}");
    // Prerequisites of the next examples. `topics` has created the topic.
    person.pipes("produce orders", "a refund\nan order\n")?;
    person.types("group reset billing --topic orders --to start")?;
    let found = page.run(&desk, "--grep refund")?;
    ensure!(found.contains("a refund") && !found.contains("an order"), "read {found:?}");
    forwards(person, &mut page)?;
    let measured = page.run(&desk, "barnabas bench")?;
    ensure!(measured.contains("PER-SECOND"), "measured {measured:?}");
    page.end()
}

/// Points the documented profile at this cluster and substitutes a free port.
fn forwards(person: &Person<'_>, page: &mut Page) -> Result<()> {
    packages::ensure(&[("kcat", "kcat")])?;
    let folder = TempDir::with_prefix("barnabas-manual-")?;
    let configs = folder.path().join("configs");
    let profiles = configs.join("barnabas");
    fs::create_dir_all(&profiles).context(profiles.display())?;
    let profile = format!("bootstrap.servers={}\n", person.bootstrap);
    fs::write(profiles.join("production.properties"), profile).context("the profile")?;
    let [port] = ports::free()?;
    let desk = Desk::new(folder.path(), vec![("9092", port.to_string())]);
    let mut program = Command::new("env");
    program.arg(format!("XDG_CONFIG_HOME={}", configs.display()));
    desk.install("barnabas", program.arg(std::path::absolute(person.program)?))?;
    let forward = page.start(&desk, "--profile production forward")?;
    forward.listens(port)?;
    let listed = page.run(&desk, "kcat -b")?;
    ensure!(listed.contains("\"greetings\""), "kcat lists {listed:?}");
    Ok(())
}
