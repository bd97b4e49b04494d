//! `barnabas tenant`, `user owner`, group ACLs, and the alert near a limit.

use std::path::Path;
use std::process::{Command, Stdio};

use barnabas_testkit::broker::Broker;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::Result;
use barnabas_testkit::prometheus::{Prometheus, ScrapeTarget};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{ensure, process};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::undo::{change, revert};
use super::{Cli, PROPERTIES, VISIBLE_TIMEOUT, names};
use crate::docs::{DocTest, Page, Shell};

const EXTENSIONS: &str = "barnabas.extensions.version";
const ALERT: &str = "KafkaTenantNearLimit";

/// Commands that leave the tenants unchanged, with their exit code and a part of their stderr.
const MESSAGES: &[(&str, i32, &str)] = &[
    ("tenant create shop", 1, "tenant alter"),
    ("tenant create web --dry-run", 0, "neither grants"),
    ("tenant create namespace/web --dry-run", 0, "KafkaTenant"),
    ("tenant create web --limit partitons=1", 2, "did you mean partitions?"),
    ("tenant create web --principal bob --prefix sho --grant", 2, "overlaps shop. of shop"),
    ("tenant alter shop --limit topics=1 --dry-run", 0, "uses 1 of topics=1"),
    ("tenant create web --prefix shop.o --limit partitions=9 --dry-run", 0, "uses 40 of"),
    ("transaction delete shop.typo", 3, "transaction list"),
    ("transaction delete --prefix shop.", 2, "--idle"),
    ("tenant usage shpo", 3, "did you mean shop?"),
    ("tenant alter shop --limit storageBytes=1Gi --dry-run", 0, "storedBytes"),
    ("tenant delete shop", 1, "--delete-acls or --keep-acls"),
    ("tenant delete shop --delete-acls --dry-run", 0, "remain"),
    ("tenant delete shop web", 3, "web not found"),
    ("topic create shop.big --partitions 51", 1, "POLICY_VIOLATION"),
    ("feature downgrade barnabas.extensions.version=0", 1, "shop"),
    ("feature downgrade barnabas.extension.version=0", 3, EXTENSIONS),
    ("feature downgrade share.version=9", 2, "feature upgrade"),
    ("acl create Group:oauth:p:/a --on topic:t --operation read --deny", 1, "INVALID_REQUEST"),
    ("acl create Group:a --on topic:t --operation read --dry-run", 0, "Group:oauth:"),
    ("user owner app --set namespace/shop", 2, "Kubernetes namespace"),
];

/// Follows the guide from the first tenant to the rollback.
pub(super) fn check(program: &Path, broker: &Path) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-tenants-")?;
    let lines: Vec<String> = PROPERTIES.iter().map(|(key, it)| format!("{key}={it}")).collect();
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    let broker = Broker::start(broker, dir.path(), &lines)?;
    let cli = Cli { program, bootstrap: broker.bootstrap() };
    let home = TempDir::with_prefix("barnabas-manual-")?;
    let shell = Shell::new(home.path(), Vec::new());
    let mut program = Command::new(std::path::absolute(program)?);
    shell.install("barnabas", program.args(["--bootstrap", &cli.bootstrap]))?;
    let mut page = Page::open("docs/standalone/tenants.md", DocTest::Commands)?;
    let disabled = json!({"name": EXTENSIONS, "level": 0});

    cli.run("tenant create shop --dry-run")?;
    principals(&cli)?;
    expect_row(&cli, "feature list", &disabled)?;
    for block in ["tenant create", "tenant alter", "tenant usage"] {
        page.run(&shell, block)?;
    }
    definition(&cli)?;
    usage(&cli, &broker)?;
    transactional_ids(&cli)?;
    page.run_last(&shell, "feature downgrade")?;
    expect_row(&cli, "feature list", &disabled)?;
    let acls = cli.run("acl list alice")?;
    let allows_all = |line: &str| line.contains("topic:") && line.contains(" all ");
    ensure!(acls.contains("write") && !acls.lines().any(allows_all), "the rollback left {acls}");
    ensure!(acls.contains("transactional-id:shop.*"), "--grant created only {acls}");
    cli.run("topic describe shop.orders").map(drop)
}

/// Neither owners nor groups need the feature level.
fn principals(cli: &Cli<'_>) -> Result<()> {
    let undo = change(&mut cli.command("user owner User:app --set shop"))?;
    cli.run("user owner app --clear --dry-run")?;
    expect_row(cli, "user owner", &json!({"name": "app", "owner": "shop", "stale": false}))?;
    cli.run("user create app")?;
    expect_row(cli, "user owner app", &json!({"owner": "shop", "stale": true}))?;
    revert(cli, &undo)?;
    expect_row(cli, "user owner app", &json!({"name": "app", "owner": null}))?;
    let group = "Group:oauth:corp:/team/a";
    let undo =
        change(&mut cli.command(&format!("acl create {group} --on topic:t --operation read")))?;
    expect_row(cli, &format!("acl list {group}"), &json!({"principal": group}))?;
    revert(cli, &undo)
}

fn definition(cli: &Cli<'_>) -> Result<()> {
    let original = cli.json("tenant describe shop")?;
    ensure!(original["limits"][1]["value"] == 100_u64 << 30, "the tenant is {original}");
    for &(line, code, part) in MESSAGES {
        let output = cli.command(line).output()?;
        let (status, text) = (output.status, String::from_utf8_lossy(&output.stderr));
        ensure!(status.code() == Some(code) && text.contains(part), "`{line}`: {status}: {text}");
    }
    let alter = "tenant alter shop --unset partitions --prefix web. --allow-broker-configs";
    let granted = |count: usize| {
        until(&format!("alice has {count} ACLs"), VISIBLE_TIMEOUT, || {
            let acls = cli.json("acl list alice")?;
            Ok((acls.as_array().map(Vec::len) != Some(count)).then(|| acls.to_string()))
        })
    };
    for (line, acls) in
        [(alter, 3), ("tenant delete shop --keep-acls", 3), ("tenant delete shop --delete-acls", 0)]
    {
        let undo = change(&mut cli.command(line))?;
        granted(acls)?;
        let is_same = || cli.json("tenant describe shop").is_ok_and(|it| it == original);
        ensure!(!is_same(), "`{line}` changed nothing");
        revert(cli, &undo)?;
        ensure!(is_same(), "`{undo}` did not undo `{line}`");
        granted(3)?;
    }
    ensure!(names(&cli.json("tenant list")?) == ["shop"], "a dry run created a tenant");
    Ok(())
}

fn usage(cli: &Cli<'_>, broker: &Broker) -> Result<()> {
    let row = json!({"name": "shop", "of": "partitions", "used": 40, "limit": 50, "percent": 80});
    expect_row(cli, "tenant usage", &row)?;
    expect_row(cli, "top tenants --max 1", &row)?;
    expect_row(cli, "tenant usage shop", &json!({"of": "storedBytes", "status": "ok"}))?;
    let target = ScrapeTarget::node(broker.http().to_string(), ["here", "alone", "alone-0"]);
    let prometheus = Prometheus::with_chart_alerts(&[target])?;
    prometheus.until_raised(ALERT)?;
    cli.run("tenant alter shop --limit partitions=51")?;
    prometheus.until_resolved(ALERT)
}

fn transactional_ids(cli: &Cli<'_>) -> Result<()> {
    packages::ensure(&[("kcat", "kcat")])?;
    for id in ["shop.a", "shop.b", "shop.c", "web.a"] {
        let mut kcat = Command::new("kcat");
        kcat.args(["-b", &cli.bootstrap, "-P", "-t", "shop.orders", "-X"]);
        process::output(kcat.arg(format!("transactional.id={id}")).stdin(Stdio::null()))?;
    }
    for (flags, expected) in [
        ("--prefix shop. --idle 24h", &["shop.a", "shop.b", "shop.c", "web.a"][..]),
        ("--prefix shop. --idle 0s --dry-run", &["shop.a", "shop.b", "shop.c", "web.a"]),
        ("shop.b", &["shop.a", "shop.c", "web.a"]),
        ("--prefix shop. --idle 0s", &["web.a"]),
    ] {
        cli.run(&format!("transaction delete {flags}"))?;
        let left = cli.json("transaction list")?;
        ensure!(names(&left) == expected, "`transaction delete {flags}` left {left}");
    }
    Ok(())
}

/// Waits for a row with the fields of `expected`.
fn expect_row(cli: &Cli<'_>, line: &str, expected: &Value) -> Result<()> {
    let matches = |row: &Value| {
        expected.as_object().into_iter().flatten().all(|(key, value)| row.get(key) == Some(value))
    };
    until(&format!("`{line}` shows {expected}"), VISIBLE_TIMEOUT, || {
        let table = cli.json(line)?;
        Ok((!table.as_array().into_iter().flatten().any(matches)).then(|| table.to_string()))
    })?;
    Ok(())
}
