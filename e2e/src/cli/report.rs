//! `barnabas report`.

use std::process::Command;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, process};
use serde_json::Value;
use tempfile::TempDir;

use super::{Cli, names};

/// Checks that the bundle contains the Kafka state when there is no Kubernetes.
pub(super) fn collects_bundle(cli: &Cli<'_>) -> Result<()> {
    cli.run("topic create reported --partitions 2")?;
    let dir = TempDir::with_prefix("barnabas-report-")?;
    let path = dir.path().join("report.tar.gz");
    let line = format!("report -o {}", path.display());
    let list = cli.json(&line)?;
    let files = names(&list);
    for part in ["kafka/brokers.json", "kafka/topics.json", "kafka/groups.json"] {
        ensure!(files.contains(&part), "{part} is not in {list}");
    }
    let missing = list.as_array().into_iter().flatten().find(|file| file["bytes"].is_null());
    ensure!(missing.is_none(), "left out: {missing:?}");
    let mut tar = Command::new("tar");
    tar.arg("-xzOf").arg(&path).arg("barnabas-report/kafka/topics.json");
    let topics: Value = serde_json::from_str(&process::output(&mut tar)?).context("topics")?;
    let partitions = topics["partitions"].as_array().into_iter().flatten();
    let count = partitions.filter(|partition| partition["topic"] == "reported").count();
    ensure!(count == 2, "the report lists {count} partitions for the topic");
    ensure!(cli.exit_code(&line)? == Some(2), "a report replaced another file");
    ensure!(cli.exit_code("top tenants")? == Some(2), "`top tenants` must require Kubernetes");
    Ok(())
}
