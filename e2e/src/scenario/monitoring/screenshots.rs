//! Pictures of the chart's dashboards, for people who want to see them without Grafana.

mod render;

use std::fs;
use std::path::PathBuf;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::prometheus::{Period, Prometheus};
use serde_json::Value;

use super::{CLUSTER, queries};
use crate::dev_page;
use crate::scenario::context::Stage;

/// Names the folder that gets them.
const FOLDER: &str = "BARNABAS_PICTURES";
/// Pixels of a picture.
const WIDTH: u64 = 1400;

/// Draws what the dashboards have shown since Prometheus began, if a folder is named: an HTML file
/// for each, and a picture of it if there is a browser.
pub(super) fn draw(stage: &Stage<'_>, prometheus: &Prometheus, all: &[Value]) -> Result<()> {
    let Some(folder) = std::env::var_os(FOLDER).map(PathBuf::from) else { return Ok(()) };
    fs::create_dir_all(&folder).context(folder.display())?;
    // A URL needs all of the path.
    let folder = folder.canonicalize().context(folder.display())?;
    let of_browser = tempfile::tempdir()?;
    let period = prometheus.life();
    for dashboard in all {
        let name = dashboard["uid"].as_str().context("a dashboard has no uid")?;
        let panels = panels(stage, prometheus, dashboard, period)?;
        let file = folder.join(name).with_extension("html");
        fs::write(&file, render::page(dashboard, &panels)).context(file.display())?;
        stage.say(&format!("drawn: {}", file.display()));
        if let Some(browser) = dev_page::browser() {
            let window = [WIDTH, render::height(dashboard)];
            let picture = file.with_extension("png");
            let url = format!("file://{}", file.display());
            dev_page::take_picture(browser, of_browser.path(), window, &url, &picture)?;
            stage.say(&format!("drawn: {}", picture.display()));
        }
    }
    Ok(())
}

/// All panels of a dashboard as HTML.
fn panels(
    stage: &Stage<'_>,
    prometheus: &Prometheus,
    dashboard: &Value,
    period: Period,
) -> Result<String> {
    let mut html = String::new();
    for panel in render::list(&dashboard["panels"]) {
        let mut shown = Vec::new();
        for target in render::list(&panel["targets"]) {
            let query = target["expr"].as_str().context("a panel asks for nothing")?;
            let query = queries::fill(query, &stage.namespace, CLUSTER);
            let legend = target["legendFormat"].as_str().unwrap_or_default();
            let found = prometheus.look_back(&query, period)?;
            shown.extend(found.into_iter().map(|series| (legend, series)));
        }
        html += &render::panel(panel, &shown, period);
    }
    Ok(html)
}
