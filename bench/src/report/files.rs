//! Stores reports, and generates the documentation from the published ones.

use std::fs;
use std::path::{Path, PathBuf};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};

use super::{PEER, Report, chart, markdown, overview};

/// The directory of the published reports, relative to the repository.
pub(crate) const PUBLISHED: &str = "bench/results";
/// The baseline of cluster links.
pub(crate) const MIRROR_MAKER: &str = "MirrorMaker 2";
const PAGE: &str = "docs/reference/performance.md";
const DETAILS: &str = "bench/RESULTS.md";
const DETAILS_HEADER: &str = "# Benchmark results\n\n\
    This page is generated from [`results`](results). Values are medians, with the range in\n\
    parentheses. [Benchmarks](README.md) describes the cases and the notes.\n";
const CHART: &str = "docs/images/benchmark.svg";

pub(crate) fn save(report: &Report, dir: &Path) -> Result<()> {
    fs::create_dir_all(dir).context(dir.display())?;
    let path = dir.join(format!("{}.json", report.case));
    fs::write(&path, serde_json::to_string_pretty(report)? + "\n").context(path.display())
}

pub(crate) fn save_with_chart(report: &Report, dir: &Path) -> Result<()> {
    save(report, dir)?;
    let path = dir.join(format!("{}.svg", report.case));
    fs::write(&path, chart::of_case(report)).context(path.display())
}

/// The paths and contents of the generated files. `cases` has each name, and whether its report
/// must have a baseline.
pub(crate) fn documentation(root: &Path, cases: &[(&str, bool)]) -> Result<Vec<(PathBuf, String)>> {
    let mut details = DETAILS_HEADER.to_owned();
    let mut reports = Vec::new();
    for (case, needs_baseline) in cases {
        let file = format!("{PUBLISHED}/{case}.json");
        // A new case has no results yet.
        if !root.join(&file).exists() {
            continue;
        }
        let report = load(&root.join(&file), *needs_baseline).context(&file)?;
        details += &format!("\n## `{case}`\n\n{}", markdown::section(&report));
        // Users see comparisons only with Apache Kafka.
        if !matches!(report.baseline.as_deref(), Some(MIRROR_MAKER | PEER)) {
            reports.push(report);
        }
    }
    let mut page = fs::read_to_string(root.join(PAGE)).context(PAGE)?;
    for (name, table) in overview::tables(&reports)? {
        fill(&mut page, &format!("{PUBLISHED}, {name}"), &table).context(PAGE)?;
    }
    let mut readme = fs::read_to_string(root.join("README.md"))?;
    let summary = overview::summary(&reports, CHART, DETAILS)?;
    fill(&mut readme, PUBLISHED, &summary).context("README.md")?;
    let chart = overview::chart(&reports)?;
    let files = [(PAGE, page), (DETAILS, details), ("README.md", readme), (CHART, chart)];
    Ok(files.map(|(path, content)| (root.join(path), content)).into())
}

pub(super) fn load(path: &Path, needs_baseline: bool) -> Result<Report> {
    let report: Report = serde_json::from_slice(&fs::read(path)?)?;
    ensure!(
        report.is_complete && !report.is_quick && report.baseline.is_some() == needs_baseline,
        "not a full comparison: run the case again with --publish"
    );
    Ok(report)
}

/// Replaces the text between the markers for `source`.
fn fill(text: &mut String, source: &str, content: &str) -> Result<()> {
    let [begin, end] = ["begin", "end"].map(|it| format!("<!-- generated from {source}: {it} -->"));
    let start = text.find(&begin).context(format!("add the line {begin}"))? + begin.len();
    let length = text[start..].find(&end).context(format!("add the line {end}"))?;
    text.replace_range(start..start + length, &format!("\n\n{content}\n"));
    Ok(())
}
