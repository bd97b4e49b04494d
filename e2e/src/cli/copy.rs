//! `barnabas topic copy`.

use std::fs;

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::Person;

const LINES: &str = "a:one\nb:two\nc:three\na:four\n";

/// Copies to a new topic, with `--append`, and with `--to-properties`.
pub(super) fn copies(person: &Person<'_>) -> Result<()> {
    person.types("topic create source --partitions 3 --set retention.ms=7200000")?;
    person.pipes("produce source -K : -H from=test -z lz4", LINES)?;
    person.types("topic copy source twin --dry-run")?;
    ensure!(person.exit_code("topic describe twin")? == Some(3), "a dry run created a topic");
    let copied = person.json("topic copy source twin")?;
    ensure!(copied == json!([{"name": "twin", "records": 4}]), "copied {copied}");
    let expected = records(person, "source")?;
    ensure!(expected.len() == 4, "the source has {expected:?}");
    let found = records(person, "twin")?;
    ensure!(found == expected, "the copy has {found:?}, not {expected:?}");
    let configs = person.json("topic describe twin")?["configs"].clone();
    let made = json!([{"topic": "twin", "config": "retention.ms", "value": "7200000"}]);
    ensure!(configs == made, "the copy was created with {configs}");

    ensure!(person.exit_code("topic copy source twin")? == Some(1), "copied to a non-empty topic");
    ensure!(person.exit_code("topic copy source source")? == Some(2), "copied a topic to itself");
    ensure!(person.exit_code("topic copy missing twin")? == Some(3), "copied a missing topic");
    person.types("topic copy source twin --append")?;
    ensure!(records(person, "twin")?.len() == 8, "--append does not add the records");
    person.types("topic create narrow --partitions 1")?;
    ensure!(person.exit_code("topic copy source narrow")? == Some(1), "copied to fewer partitions");

    let folder = TempDir::with_prefix("barnabas-copy-")?;
    let path = folder.path().join("other.properties");
    fs::write(&path, format!("bootstrap.servers={}\n", person.bootstrap)).context("the file")?;
    person.types(&format!("topic copy source elsewhere --to-properties {}", path.display()))?;
    ensure!(records(person, "elsewhere")? == expected, "the --to-properties copy differs");
    Ok(())
}

/// Returns the sorted records without offsets and topic name.
fn records(person: &Person<'_>, topic: &str) -> Result<Vec<String>> {
    let lines = person.types(&format!("consume {topic} --exit --output json"))?;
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
