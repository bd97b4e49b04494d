//! Dashboards that others have made for Apache Kafka, such as Strimzi's, have data here, too.

use std::fs;
use std::path::{Path, PathBuf};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::prometheus::Prometheus;
use serde_json::Value;

use super::{CLUSTER, SHOWN_MAX, queries};
use crate::scenario::context::Stage;

/// Names their folder.
const FOLDER: &str = "BARNABAS_DASHBOARDS";
/// Parts of queries that may find nothing, and why.
const EXCEPTIONS: [(&str, &str); 3] = [
    ("jvm_", "there is no JVM"),
    ("container_", "the kubelet has it, which is not scraped here"),
    ("kubelet_", "the kubelet has it, which is not scraped here"),
];

/// Asks for everything that the dashboards of a folder show, if one is named.
pub(super) fn folder_has_data(stage: &Stage<'_>, prometheus: &Prometheus) -> Result<()> {
    let Some(folder) = std::env::var_os(FOLDER).map(PathBuf::from) else { return Ok(()) };
    let files = dashboards(&folder)?;
    ensure!(!files.is_empty(), "{} has no dashboards: correct {FOLDER}", folder.display());
    for file in files {
        let text = fs::read_to_string(&file).context(file.display())?;
        let dashboard: Value = serde_json::from_str(&text).context(file.display())?;
        let all = queries::of_dashboard(&dashboard);
        let count = all.len();
        let filled = all.iter().map(|query| queries::fill(query, &stage.namespace, CLUSTER));
        let (excepted, mut left): (Vec<_>, Vec<_>) =
            filled.partition(|query| exception(query).is_some());
        // Rates need two scrapes.
        let what = format!("{} has its data", file.display());
        stage.kubernetes.until(&what, SHOWN_MAX, || {
            left.retain(|query| !prometheus.ask(query).is_ok_and(|answer| !answer.is_empty()));
            ensure!(left.is_empty(), "nothing for\n{}", left.join("\n"));
            Ok(true)
        })?;
        let answered = count - excepted.len();
        stage.say(&format!("{}: {answered} of {count} queries return data", file.display()));
        for query in excepted {
            let reason = exception(&query).unwrap_or_default();
            stage.say(&format!("not asked, {reason}: {}", query.trim()));
        }
    }
    Ok(())
}

/// Why a query may find nothing.
fn exception(query: &str) -> Option<&'static str> {
    EXCEPTIONS.iter().find(|(part, _)| query.contains(part)).map(|(_, reason)| *reason)
}

/// The files of a folder that may be dashboards.
fn dashboards(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).context(folder.display())? {
        let file = entry?.path();
        if file.extension().is_some_and(|extension| extension == "json") {
            files.push(file);
        }
    }
    files.sort_unstable();
    Ok(files)
}
