//! Renders screenshots of the chart's dashboards without Grafana.

mod render;

use std::fs;
use std::path::PathBuf;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::prometheus::{Period, Prometheus};
use serde_json::Value;

use super::{CLUSTER, queries};
use crate::dev_page;
use crate::scenario::context::Fixture;

/// Environment variable with the output directory.
const DIR_VARIABLE: &str = "BARNABAS_PICTURES";
/// Screenshot width in pixels.
const WIDTH: u64 = 1400;

/// If [`DIR_VARIABLE`] is set, renders each dashboard over Prometheus's lifetime as HTML, and as
/// PNG if a browser is available.
pub(super) fn draw(fixture: &Fixture<'_>, prometheus: &Prometheus, all: &[Value]) -> Result<()> {
    let Some(dir) = std::env::var_os(DIR_VARIABLE).map(PathBuf::from) else { return Ok(()) };
    fs::create_dir_all(&dir).context(dir.display())?;
    // File URLs need an absolute path.
    let dir = dir.canonicalize().context(dir.display())?;
    let profile = tempfile::tempdir()?;
    let period = prometheus.since_start();
    for dashboard in all {
        let name = dashboard["uid"].as_str().context("a dashboard has no uid")?;
        let panels = panels(fixture, prometheus, dashboard, period)?;
        let file = dir.join(name).with_extension("html");
        fs::write(&file, render::page(dashboard, &panels)).context(file.display())?;
        fixture.log(&format!("drawn: {}", file.display()));
        if let Some(browser) = dev_page::browser() {
            let window = [WIDTH, render::height(dashboard)];
            let picture = file.with_extension("png");
            let url = format!("file://{}", file.display());
            dev_page::take_screenshot(browser, profile.path(), window, &url, &picture)?;
            fixture.log(&format!("drawn: {}", picture.display()));
        }
    }
    Ok(())
}

/// All panels of a dashboard as HTML.
fn panels(
    fixture: &Fixture<'_>,
    prometheus: &Prometheus,
    dashboard: &Value,
    period: Period,
) -> Result<String> {
    let mut html = String::new();
    for panel in render::list(&dashboard["panels"]) {
        let mut shown = Vec::new();
        for target in render::list(&panel["targets"]) {
            let query = target["expr"].as_str().context("a panel has no query")?;
            let query = queries::substitute_variables(query, &fixture.namespace, CLUSTER);
            let legend = target["legendFormat"].as_str().unwrap_or_default();
            let found = prometheus.query_range(&query, period)?;
            shown.extend(found.into_iter().map(|series| (legend, series)));
        }
        html += &render::panel(panel, &shown, period);
    }
    Ok(html)
}
