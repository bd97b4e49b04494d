//! Checks that third-party dashboards for Apache Kafka, such as Strimzi's, have data.

use std::fs;
use std::path::{Path, PathBuf};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::prometheus::Prometheus;
use serde_json::Value;

use super::{CLUSTER, VISIBLE_TIMEOUT, queries};
use crate::scenario::context::Fixture;

/// Environment variable with the dashboards directory.
const DIR_VARIABLE: &str = "BARNABAS_DASHBOARDS";
/// Parts of queries that may find nothing, and why.
const EXCEPTIONS: [(&str, &str); 3] = [
    ("jvm_", "there is no JVM"),
    ("container_", "the kubelet is not scraped"),
    ("kubelet_", "the kubelet is not scraped"),
];

/// Runs all queries of the dashboards in [`DIR_VARIABLE`], if it is set.
pub(super) fn check_external(fixture: &Fixture<'_>, prometheus: &Prometheus) -> Result<()> {
    let Some(dir) = std::env::var_os(DIR_VARIABLE).map(PathBuf::from) else { return Ok(()) };
    let files = dashboards(&dir)?;
    ensure!(!files.is_empty(), "{} has no dashboards: correct {DIR_VARIABLE}", dir.display());
    for file in files {
        let text = fs::read_to_string(&file).context(file.display())?;
        let dashboard: Value = serde_json::from_str(&text).context(file.display())?;
        let all = queries::from_dashboard(&dashboard);
        let count = all.len();
        let filled = all
            .iter()
            .map(|query| queries::substitute_variables(query, &fixture.namespace, CLUSTER));
        let (excepted, mut pending): (Vec<_>, Vec<_>) =
            filled.partition(|query| exception(query).is_some());
        // Rates need two scrapes.
        let what = format!("{} has its data", file.display());
        fixture.kubernetes.until(&what, VISIBLE_TIMEOUT, || {
            pending.retain(|query| !prometheus.query(query).is_ok_and(|result| !result.is_empty()));
            ensure!(pending.is_empty(), "queries without data:\n{}", pending.join("\n"));
            Ok(true)
        })?;
        let with_data = count - excepted.len();
        fixture.log(&format!("{}: {with_data} of {count} queries return data", file.display()));
        for query in excepted {
            let reason = exception(&query).unwrap_or_default();
            fixture.log(&format!("skipped, {reason}: {}", query.trim()));
        }
    }
    Ok(())
}

/// Why a query may find nothing.
fn exception(query: &str) -> Option<&'static str> {
    EXCEPTIONS.iter().find(|(part, _)| query.contains(part)).map(|(_, reason)| *reason)
}

/// Lists the JSON files of a directory.
fn dashboards(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir).context(dir.display())? {
        let file = entry?.path();
        if file.extension().is_some_and(|extension| extension == "json") {
            files.push(file);
        }
    }
    files.sort_unstable();
    Ok(files)
}
