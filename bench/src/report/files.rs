//! Stores reports, and generates the documentation from the published ones.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};

use super::{Report, chart, markdown};

/// The directory of the published reports, relative to the repository.
pub(crate) const PUBLISHED: &str = "bench/results";
/// The baseline of cluster links.
pub(crate) const MIRROR_MAKER: &str = "MirrorMaker 2";
pub(super) const PAGE: &str = "docs/reference/performance.md";
const DETAILS: &str = "docs/internals/benchmark-results.md";
const DETAILS_HEADER: &str = "# Benchmark results\n\n\
    This page is generated from `bench/results`. Values are medians, with the range in\n\
    parentheses. See [Benchmark methods](benchmarks.md).\n";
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

/// The paths and contents of the generated files. `cases` has each name, and whether its report
/// must have a baseline.
pub(crate) fn documentation(root: &Path, cases: &[(&str, bool)]) -> Result<Vec<(PathBuf, String)>> {
    let mut page = fs::read_to_string(root.join(PAGE)).context(PAGE)?;
    let mut details = DETAILS_HEADER.to_owned();
    let mut reports = Vec::new();
    for (case, needs_baseline) in cases {
        let file = format!("{PUBLISHED}/{case}.json");
        let block = block(&page, &file).context(PAGE)?;
        let mut text = format!("No results are published. Run `make bench CASES={case}`.\n");
        if root.join(&file).exists() {
            let report = load(&root.join(&file), *needs_baseline).context(&file)?;
            text = markdown::summary(&report);
            details += &format!("\n## `{case}`\n\n{}", markdown::section(&report));
            // The README and its chart name Apache Kafka as the baseline.
            if report.baseline.as_deref() != Some(MIRROR_MAKER) {
                reports.push(report);
            }
        }
        page.replace_range(block, &format!("\n\n{text}\n"));
    }
    let mut readme = fs::read_to_string(root.join("README.md"))?;
    let block = block(&readme, PUBLISHED).context("README.md")?;
    readme.replace_range(block, &summary(&reports));
    let files =
        [(PAGE, page), (DETAILS, details), ("README.md", readme), (CHART, chart::svg(&reports))];
    Ok(files.map(|(path, content)| (root.join(path), content)).into())
}

fn load(path: &Path, needs_baseline: bool) -> Result<Report> {
    let report: Report = serde_json::from_slice(&fs::read(path)?)?;
    ensure!(
        report.is_complete && !report.is_quick && report.baseline.is_some() == needs_baseline,
        "not a full comparison: run the case again with --publish"
    );
    Ok(report)
}

fn summary(reports: &[Report]) -> String {
    let rows = || reports.iter().flat_map(Report::fair_rows);
    let all = reports.iter().flat_map(|report| &report.rows).filter(|row| row.is_compared());
    format!(
        "\n\n![Barnabas and Apache Kafka under equal resource limits]({CHART})\n\n\
         Apache Kafka is as good or better in {} of [{} comparisons]({DETAILS}).\n\
         Another {} are left out because of unequal load or an unstable JVM warm-up.\n\n",
        rows().filter(|row| row.baseline_keeps_up()).count(),
        rows().count(),
        all.count() - rows().count()
    )
}

/// The text between the markers for `source`.
fn block(text: &str, source: &str) -> Result<Range<usize>> {
    let [begin, end] = ["begin", "end"].map(|it| format!("<!-- generated from {source}: {it} -->"));
    let start = text.find(&begin).context(format!("add the line {begin}"))? + begin.len();
    let length = text[start..].find(&end).context(format!("add the line {end}"))?;
    Ok(start..start + length)
}
