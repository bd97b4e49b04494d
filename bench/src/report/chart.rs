//! Renders reports as an SVG bar chart. Each pair of bars has its own linear scale from zero.

use super::{Better, Report, Row, Side, format_number};
use crate::measurements::{highest, lowest, median};

const WIDTH: u32 = 850;
const MARGIN: u32 = 20;
const BARS_X: f64 = 290.0;
const BARS_WIDTH: f64 = 420.0;
const ROW_HEIGHT: u32 = 42;
/// The baseline's and the candidate's.
const COLORS: [&str; 2] = ["#afb8c1", "#218bff"];
const MUTED: &str = r##"fill="#59636e" font-size="12""##;
const BOLD: &str = r#"font-weight="bold""#;

/// Draws the charted rows that are fair comparisons.
pub(super) fn svg(reports: &[Report]) -> String {
    let left = f64::from(MARGIN);
    let mut body = text(left, 30, BOLD, "Shorter is better unless noted");
    if let Some(report) = reports.iter().find(|report| report.baseline.is_some()) {
        for (side, x) in [(Side::Baseline, BARS_X), (Side::Candidate, BARS_X + 180.0)] {
            body += &bar(x, 18, 14.0, COLORS[side as usize]);
            body += &text(x + 20.0, 30, "", report.name(side));
        }
    }
    let mut y = 46;
    let is_drawn = |row: &Row| row.metric.is_charted && row.ratio().is_some();
    for report in reports.iter().filter(|report| report.fair_rows().any(is_drawn)) {
        body += &format!("<path d=\"M{MARGIN} {y}H{}\" stroke=\"#d1d9e0\"/>\n", WIDTH - MARGIN);
        let heading = format!("{} ({})", title(&report.case), report.environment.commit);
        body += &text(left, y + 20, BOLD, &heading);
        y += 28;
        for row in report.fair_rows().filter(|row| is_drawn(row)) {
            body += &pair(row, &remark(row), y);
            y += ROW_HEIGHT;
        }
    }
    let note = "Bars show medians and lines show ranges. Each pair has its own scale.";
    body += &text(left, y + 16, MUTED, note);
    let height = y + 32;
    format!(
        r##"<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" role="img"
 viewBox="0 0 {WIDTH} {height}" font-family="Helvetica, Arial, sans-serif" font-size="13">
<title>Benchmark results under equal resource limits</title>
<rect width="{WIDTH}" height="{height}" rx="6" fill="#fff"/>
{body}</svg>
"##
    )
}

fn title(case: &str) -> &str {
    match case {
        "replay" => "Producing beside a replay from a 40 MB/s disk",
        "small-requests" => "Small requests, three replicas",
        "openmessaging" => "OpenMessaging workloads",
        "production" => "TLS, three replicas, 100 partitions, one consumer",
        "backlog" => "Consuming",
        "transactions" => "Transactions",
        "restart" => "Restart",
        "memory" => "Memory",
        "link" => "Copying into Barnabas",
        other => other,
    }
}

fn remark(row: &Row) -> String {
    let direction = if row.metric.better == Better::Higher { ", longer is better" } else { "" };
    format!("{direction}{}", if row.baseline_keeps_up() { " (no lead)" } else { "" })
}

fn pair(row: &Row, remark: &str, top: u32) -> String {
    let left = f64::from(MARGIN);
    let mut body = text(left, top + 12, "", &row.workload);
    body += &text(left, top + 28, MUTED, &format!("{}{remark}", row.metric.name));
    let scale = BARS_WIDTH / highest(&row.baseline).max(highest(&row.candidate));
    for (values, color, y) in
        [(&row.baseline, COLORS[0], top), (&row.candidate, COLORS[1], top + 16)]
    {
        let [from, to] = [lowest(values), highest(values)].map(|value| BARS_X + value * scale);
        body += &bar(BARS_X, y, (median(values) * scale).max(1.0), color);
        body += &format!("<path d=\"M{from:.1} {}H{to:.1}\" stroke=\"#1f2328\"/>\n", y + 7);
        let label = format!("{} {}", format_number(median(values)), row.metric.unit);
        body += &text(to + 6.0, y + 12, "", &label);
    }
    body
}

fn bar(x: f64, y: u32, width: f64, color: &str) -> String {
    format!("<rect x=\"{x}\" y=\"{y}\" width=\"{width:.1}\" height=\"14\" fill=\"{color}\"/>\n")
}

fn text(x: f64, y: u32, attributes: &str, content: &str) -> String {
    let content = content.replace('&', "&amp;").replace('<', "&lt;");
    format!("<text x=\"{x:.1}\" y=\"{y}\" {attributes}>{content}</text>\n")
}
