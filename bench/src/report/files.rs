//! Stores reports, and generates the documentation from the published ones.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};

use super::{Report, WITHOUT_BASELINE, chart, markdown};

/// The directory of the published reports, relative to the repository.
pub(crate) const PUBLISHED: &str = "bench/results";
pub(super) const PAGE: &str = "docs/reference/performance.md";
const CHART: &str = "docs/images/benchmark.svg";

pub(crate) fn save(report: &Report, dir: &Path) -> Result<()> {
    fs::create_dir_all(dir).context(dir.display())?;
    let path = dir.join(format!("{}.json", report.case));
    fs::write(&path, serde_json::to_string_pretty(report)? + "\n").context(path.display())
}

pub(crate) fn save_with_chart(report: &Report, dir: &Path) -> Result<()> {
    save(report, dir)?;
    let path = dir.join(format!("{}.svg", report.case));
    fs::write(&path, chart::svg(std::slice::from_ref(report))).context(path.display())
}

/// The paths and contents of the generated files. A case without a report keeps its text.
pub(crate) fn documentation(root: &Path, cases: &[&str]) -> Result<Vec<(PathBuf, String)>> {
    let mut page = fs::read_to_string(root.join(PAGE)).context(PAGE)?;
    let mut reports = Vec::new();
    for case in cases {
        let file = format!("{PUBLISHED}/{case}.json");
        let block = block(&page, &file).context(PAGE)?;
        if root.join(&file).exists() {
            let report = load(&root.join(&file)).context(&file)?;
            page.replace_range(block, &format!("\n\n{}\n", markdown::section(&report)));
            reports.push(report);
        }
    }
    let mut files = vec![(root.join(PAGE), page)];
    let mut readme = fs::read_to_string(root.join("README.md"))?;
    let block = block(&readme, PUBLISHED).context("README.md")?;
    if !reports.is_empty() {
        readme.replace_range(block, &summary(&reports));
        files.extend([(root.join("README.md"), readme), (root.join(CHART), chart::svg(&reports))]);
    }
    Ok(files)
}

fn load(path: &Path) -> Result<Report> {
    let report: Report = serde_json::from_slice(&fs::read(path)?)?;
    let has_baseline = report.baseline.is_some() || report.case == WITHOUT_BASELINE;
    ensure!(
        report.is_complete && !report.is_quick && has_baseline,
        "not a full comparison: run the case again with --publish"
    );
    Ok(report)
}

fn summary(reports: &[Report]) -> String {
    let rows = || reports.iter().flat_map(|report| &report.rows);
    format!(
        "\n\n![Barnabas and Apache Kafka under equal resource limits]({CHART})\n\n\
         Apache Kafka is as good or better in {} of the\n\
         [{} comparisons under resource limits]({PAGE}#under-resource-limits).\n\n",
        rows().filter(|row| row.baseline_keeps_up()).count(),
        rows().filter(|row| row.is_compared()).count()
    )
}

/// The text between the markers for `source`.
fn block(text: &str, source: &str) -> Result<Range<usize>> {
    let [begin, end] = ["begin", "end"].map(|it| format!("<!-- generated from {source}: {it} -->"));
    let start = text.find(&begin).context(format!("add the line {begin}"))? + begin.len();
    let length = text[start..].find(&end).context(format!("add the line {end}"))?;
    Ok(start..start + length)
}
