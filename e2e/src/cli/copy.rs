//! `barnabas topic copy`.

use std::fs;

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::Cli;

const LINES: &str = "a:one\nb:two\nc:three\na:four\n";

/// Copies to a new topic, with `--append`, and with `--to-properties`.
pub(super) fn copies(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create source --partitions 3 --set retention.ms=7200000")?;
    cli.run_with_input("produce source -K : -H from=test -z lz4", LINES)?;
    cli.run("topic copy source twin --dry-run")?;
    ensure!(cli.exit_code("topic describe twin")? == Some(3), "a dry run created a topic");
    let copied = cli.json("topic copy source twin")?;
    ensure!(copied == json!([{"name": "twin", "records": 4}]), "copied {copied}");
    let expected = records(cli, "source")?;
    ensure!(expected.len() == 4, "the source has {expected:?}");
    let found = records(cli, "twin")?;
    ensure!(found == expected, "the copy has {found:?}, not {expected:?}");
    let configs = cli.json("topic describe twin")?["configs"].clone();
    let expected_configs = json!([{"topic": "twin", "config": "retention.ms", "value": "7200000"}]);
    ensure!(configs == expected_configs, "the copy was created with {configs}");

    ensure!(cli.exit_code("topic copy source twin")? == Some(1), "copied to a non-empty topic");
    ensure!(cli.exit_code("topic copy source source")? == Some(2), "copied a topic to itself");
    ensure!(cli.exit_code("topic copy missing twin")? == Some(3), "copied a missing topic");
    cli.run("topic copy source twin --append")?;
    ensure!(records(cli, "twin")?.len() == 8, "--append does not add the records");
    cli.run("topic create narrow --partitions 1")?;
    ensure!(cli.exit_code("topic copy source narrow")? == Some(1), "copied to fewer partitions");

    let dir = TempDir::with_prefix("barnabas-copy-")?;
    let path = dir.path().join("other.properties");
    fs::write(&path, format!("bootstrap.servers={}\n", cli.bootstrap)).context("the file")?;
    cli.run(&format!("topic copy source elsewhere --to-properties {}", path.display()))?;
    ensure!(records(cli, "elsewhere")? == expected, "the --to-properties copy differs");
    Ok(())
}

/// Returns the sorted records without offsets and topic name.
fn records(cli: &Cli<'_>, topic: &str) -> Result<Vec<String>> {
    let lines = cli.run(&format!("consume {topic} --exit --output json"))?;
    let mut records = Vec::new();
    for line in lines.lines() {
        let mut record: Value = serde_json::from_str(line).context(line)?;
        record["topic"].take();
        record["offset"].take();
        records.push(record.to_string());
    }
    records.sort();
    Ok(records)
}
