//! `barnabas feature`, and the commands that depend on a feature level.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use barnabas_testkit::clients::security::AUTHORIZER;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{self, ChildGuard};
use barnabas_testkit::{ensure, ports};
use tempfile::TempDir;

use super::doc_examples::run_guide;
use super::{Cli, VISIBLE_TIMEOUT};
use crate::docs::{DocTest, Page};

/// Commands that need the levels of Apache Kafka 4.4.
const GATED: [&str; 2] = [
    "acl create app --on cluster --operation describe --host 10.0.0.0/8 --dry-run",
    "config alter group workers --set errors.deadletterqueue.topic.name=dlq.jobs --dry-run",
];

/// Checks a cluster that already has the highest levels.
pub(super) fn check(cli: &Cli<'_>) -> Result<()> {
    ensure!(levels(cli)? == [33, 2], "a new cluster lacks the highest levels");
    for (update, code) in [
        ("share.version=2 --dry-run", 0),
        ("share.version=1", 1),
        ("share.version=99", 1),
        ("unknown.version=1", 1),
        ("share.version=2 share.version=1", 2),
    ] {
        let found = cli.exit_code(&format!("feature upgrade {update}"))?;
        ensure!(found == Some(code), "`{update}` exited with {found:?} instead of {code}");
    }
    Ok(())
}

/// Follows the guides on a node that starts with the levels of Apache Kafka 4.3.
pub(super) fn follow_guides(program: &Path, broker: &Path) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-manual-")?;
    let (_node, bootstrap) = start_node(broker, dir.path())?;
    let cli = Cli { program, bootstrap };
    cli.run("status --wait 60")?;
    cli.run("feature upgrade metadata.version=4.4 share.version=2 --dry-run")?;
    ensure!(levels(&cli)? == [30, 1], "a dry run raised a level");
    for line in GATED {
        ensure!(suggests_upgrade(&cli, line)?, "`{line}` does not suggest an upgrade");
    }
    let page = Page::open("docs/operations/upgrade.md", DocTest::Commands)?;
    run_guide(&cli, page, "feature upgrade")?;
    until("the levels are raised", VISIBLE_TIMEOUT, || {
        let found = levels(&cli)?;
        Ok((found != [33, 2]).then(|| format!("{found:?}")))
    })?;
    for line in GATED {
        ensure!(!suggests_upgrade(&cli, line)?, "`{line}` still suggests an upgrade");
    }
    let page = Page::open("docs/standalone/secure.md", DocTest::Commands)?;
    run_guide(&cli, page, "barnabas acl create")?;
    let error = stderr(&cli, "acl delete app --on topic:orders --operation read")?;
    ensure!(error.contains("--host 10.0.0.0/16"), "the error omits the ACL's host: {error}");
    let page = Page::open("docs/applications/groups-and-transactions.md", DocTest::Commands)?;
    run_guide(&cli, page, "barnabas config alter").map(drop)
}

/// Returns the node and its address.
fn start_node(broker: &Path, dir: &Path) -> Result<(ChildGuard, String)> {
    let [clients, controllers] = ports::free()?;
    let properties = format!(
        "process.roles=broker,controller
        node.id=1
        listeners=PLAINTEXT://127.0.0.1:{clients},CONTROLLER://127.0.0.1:{controllers}
        controller.listener.names=CONTROLLER
        controller.quorum.voters=1@127.0.0.1:{controllers}
        authorizer.class.name={AUTHORIZER}
        super.users=User:ANONYMOUS
        log.dirs={}",
        dir.join("data").display()
    );
    let file = dir.join("server.properties");
    fs::write(&file, properties)?;
    let format = "format --release-version 4.3 --cluster-id OzVfasdkQ4q6eEMGYc9f9A --config";
    process::output(Command::new(broker).args(format.split(' ')).arg(&file))?;
    let mut run = Command::new(broker);
    let node = ChildGuard(run.args(["run", "--config"]).arg(&file).stderr(Stdio::null()).spawn()?);
    Ok((node, format!("127.0.0.1:{clients}")))
}

/// Returns the levels of `metadata.version` and `share.version`.
fn levels(cli: &Cli<'_>) -> Result<Vec<i64>> {
    let found = cli.json("feature list")?;
    let rows = found.as_array().into_iter().flatten();
    let rows = rows.filter(|it| it["name"] == "metadata.version" || it["name"] == "share.version");
    Ok(rows.filter_map(|it| it["level"].as_i64()).collect())
}

fn suggests_upgrade(cli: &Cli<'_>, line: &str) -> Result<bool> {
    Ok(stderr(cli, line)?.contains("barnabas feature upgrade"))
}

fn stderr(cli: &Cli<'_>, line: &str) -> Result<String> {
    let output = cli.command(line).output().context(line)?;
    Ok(String::from_utf8_lossy(&output.stderr).into_owned())
}
