//! Renders a dashboard as HTML with SVG graphs. Names and labels are escaped.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_testkit::prometheus::{Period, Series};
use serde_json::Value;

/// Pixels of a row of Grafana's grid, with the gap below it.
const ROW: u64 = 38;
/// Pixels for the title, and for the frame of the window, which some browsers count.
const MARGIN: u64 = 180;
const STYLE: &str = "
body { margin: 16px; background: #f4f5f5; color: #24292e; font: 13px sans-serif }
main { display: grid; grid-template-columns: repeat(24, 1fr); grid-auto-rows: 30px; gap: 8px }
section { display: flex; flex-direction: column; padding: 8px; overflow: auto; background: #fff;
  border: 1px solid #d8dadd }
section.row { padding: 4px 0; background: none; border: none }
h2 { margin: 0 0 6px; font-size: 13px }
svg { flex: 1; min-height: 0; overflow: visible; border: solid #d8dadd; border-width: 1px 0 }
path { fill: none; stroke-width: 1.5; vector-effect: non-scaling-stroke }
small { color: #6e7479 }
ul { display: flex; flex-wrap: wrap; gap: 0 12px; margin: 4px 0 0; padding: 0; list-style: none }
b { margin-right: 12px; font-size: 26px }
th, td { padding: 2px 12px 2px 0; text-align: left }
";
/// Colors that are legible on white.
const COLOURS: [&str; 8] =
    ["#1f77b4", "#d62728", "#2ca02c", "#c76a00", "#9467bd", "#8c564b", "#c2449b", "#118a99"];

/// The whole file, with panels from [`panel`].
pub(super) fn page(dashboard: &Value, panels: &str) -> String {
    let title = escaped(dashboard["title"].as_str().unwrap_or_default());
    format!(
        "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\"><title>{title}</title>\
         <style>{STYLE}</style></head>\n\
         <body><h1>{title}</h1>\n<main>\n{panels}</main></body></html>\n"
    )
}

/// Dashboard height in pixels.
pub(super) fn height(dashboard: &Value) -> u64 {
    let ends = list(&dashboard["panels"]).map(|panel| grid_pos(panel, "y") + grid_pos(panel, "h"));
    ends.max().unwrap_or_default() * ROW + MARGIN
}

/// Iterates over a JSON array. Empty for other values.
pub(super) fn list(value: &Value) -> impl DoubleEndedIterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Renders a panel at its grid position from pairs of legend format and series.
pub(super) fn panel(panel: &Value, shown: &[(&str, Series)], period: Period) -> String {
    let kind = panel["type"].as_str().unwrap_or_default();
    let content = match kind {
        "row" => String::new(),
        _ if shown.is_empty() => "<small>No data</small>".to_owned(),
        "timeseries" => lines(panel, shown, period),
        "table" => table(panel, shown, period),
        _ => numbers(panel, shown, period),
    };
    let [x, y, width, height] = ["x", "y", "w", "h"].map(|name| grid_pos(panel, name));
    let area = format!("{} / {} / span {height} / span {width}", y + 1, x + 1);
    let title = escaped(panel["title"].as_str().unwrap_or_default());
    let kind = escaped(kind);
    format!(
        "<section class=\"{kind}\" style=\"grid-area: {area}\">\
         <h2>{title}</h2>{content}</section>\n"
    )
}

fn grid_pos(panel: &Value, name: &str) -> u64 {
    panel["gridPos"][name].as_u64().unwrap_or_default()
}

fn lines(panel: &Value, shown: &[(&str, Series)], period: Period) -> String {
    let values = || shown.iter().flat_map(|(_, series)| series.points()).map(|(_, value)| value);
    let low = values().fold(0.0, f64::min);
    let high = values().fold(0.0, f64::max);
    let range = if high > low { high - low } else { 1.0 };
    let (mut paths, mut names) = (String::new(), String::new());
    for ((legend, series), colour) in shown.iter().zip(COLOURS.iter().cycle()) {
        let mut path = String::new();
        let mut before = f64::NEG_INFINITY;
        for (at, value) in series.points() {
            // Leave a gap where samples are missing.
            let command = if at - before > 1.5 * period.step { 'M' } else { 'L' };
            before = at;
            let x = 100.0 * (at - period.start) / (period.end - period.start);
            let y = 100.0 * (low + range - value) / range;
            path += &format!("{command}{x:.2} {y:.2}");
        }
        paths += &format!("<path stroke=\"{colour}\" d=\"{path}\"/>");
        let name = escaped(&expand_legend(legend, &series.labels));
        names += &format!("<li style=\"color: {colour}\">{name}</li>");
    }
    let [low, high] = [low, high].map(|value| with_unit(value, panel));
    format!(
        "<small>{high}</small>\
         <svg viewBox=\"0 0 100 100\" preserveAspectRatio=\"none\">{paths}</svg>\
         <small>{low}</small><ul>{names}</ul>"
    )
}

/// Renders a row for each series that is present at the end of the period.
fn table(panel: &Value, shown: &[(&str, Series)], period: Period) -> String {
    let labels = shown.iter().flat_map(|(_, series)| series.labels.keys().map(String::as_str));
    let labels: BTreeSet<&str> = labels.filter(|label| *label != "__name__").collect();
    let (mut head, mut rows) = (String::new(), String::new());
    for label in &labels {
        head += &format!("<th>{}</th>", escaped(label));
    }
    for (_, series) in shown {
        let Some(value) = newest(series, period) else { continue };
        rows += "<tr>";
        for label in &labels {
            let text = series.labels.get(*label).map_or("", String::as_str);
            rows += &format!("<td>{}</td>", escaped(text));
        }
        rows += &format!("<td>{}</td></tr>", with_unit(value, panel));
    }
    format!("<table><tr>{head}<th>Value</th></tr>{rows}</table>")
}

/// The newest value of each series, in the colour of the last threshold that it reaches.
fn numbers(panel: &Value, shown: &[(&str, Series)], period: Period) -> String {
    let steps = &panel["fieldConfig"]["defaults"]["thresholds"]["steps"];
    let mut html = String::new();
    for value in shown.iter().filter_map(|(_, series)| newest(series, period)) {
        let is_reached = |step: &&Value| step["value"].as_f64().is_none_or(|least| value >= least);
        let colour = list(steps).rev().find(is_reached).and_then(|step| step["color"].as_str());
        let colour = escaped(colour.unwrap_or("inherit"));
        html += &format!("<b style=\"color: {colour}\">{}</b>", with_unit(value, panel));
    }
    html
}

/// Returns the last value, unless the series ended before the period did.
fn newest(series: &Series, period: Period) -> Option<f64> {
    let (at, value) = series.points().last()?;
    (at > period.end - 1.5 * period.step).then_some(value)
}

/// Expands a legend format, in which `{{pod}}` is the label `pod`.
fn expand_legend(legend: &str, labels: &BTreeMap<String, String>) -> String {
    let mut name = String::new();
    let mut rest = legend;
    while let Some((before, after)) = rest.split_once("{{") {
        let (label, left) = after.split_once("}}").unwrap_or((after, ""));
        name += before;
        name += labels.get(label.trim()).map_or("", String::as_str);
        rest = left;
    }
    name + rest
}

/// Formats a value in the panel's Grafana unit.
fn with_unit(value: f64, panel: &Value) -> String {
    let unit = panel["fieldConfig"]["defaults"]["unit"].as_str().unwrap_or_default();
    let (value, unit) = match unit {
        "bytes" => scaled(value, 1024.0, ["B", "KiB", "MiB", "GiB"]),
        "Bps" => scaled(value, 1000.0, ["B/s", "kB/s", "MB/s", "GB/s"]),
        "percentunit" => (100.0 * value, "%"),
        "reqps" => (value, "requests/s"),
        "cps" => (value, "1/s"),
        "none" | "short" => (value, ""),
        other => (value, other),
    };
    let number = format!("{value:.3}");
    let number = number.trim_end_matches('0').trim_end_matches('.');
    escaped(format!("{number} {unit}").trim_end())
}

/// A value in the first unit in which it is less than a thousand, or in the last one.
fn scaled(mut value: f64, thousand: f64, units: [&str; 4]) -> (f64, &str) {
    let [mut unit, larger @ ..] = units;
    for next in larger {
        if value.abs() < thousand {
            break;
        }
        value /= thousand;
        unit = next;
    }
    (value, unit)
}

fn escaped(text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    text.replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const PERIOD: Period = Period { start: 0.0, end: 20.0, step: 5.0 };

    fn series(labels: &Value, values: &Value) -> Series {
        serde_json::from_value(json!({"metric": labels, "values": values})).unwrap()
    }

    #[test]
    fn renders_gaps_and_escapes_names() {
        let place = json!({"x": 8, "y": 5, "w": 8, "h": 6});
        let defaults = json!({"unit": "Bps"});
        let bytes = json!({
            "type": "timeseries",
            "title": "in & out",
            "gridPos": place,
            "fieldConfig": {"defaults": defaults},
        });
        let values = json!([[0, "0"], [5, "1500"], [10, "NaN"], [20, "750"]]);
        let topic = series(&json!({"topic": "<b>"}), &values);
        let html = panel(&bytes, &[("{{topic}} in", topic)], PERIOD);
        for part in [
            "grid-area: 6 / 9 / span 6 / span 8",
            "<h2>in &amp; out</h2>",
            "d=\"M0.00 100.00L25.00 0.00M100.00 50.00\"",
            "<small>1.5 kB/s</small>",
            ">&lt;b&gt; in</li>",
        ] {
            assert!(html.contains(part), "no {part} in {html}");
        }
    }

    #[test]
    fn stats_and_tables_show_final_values() {
        let steps = json!([{"color": "red", "value": null}, {"color": "green", "value": 0.2}]);
        let defaults = json!({"unit": "percentunit", "thresholds": {"steps": steps}});
        let free = json!({"fieldConfig": {"defaults": defaults}});
        let falls = json!([[5, "0.5"], [20, "0.1"]]);
        let shown = [
            ("", series(&json!({"__name__": "free", "disk": "a"}), &falls)),
            ("", series(&json!({"disk": "b"}), &json!([[20, "0.25"]]))),
            ("", series(&json!({"disk": "gone"}), &json!([[5, "0.75"]]))),
        ];
        let expected = "<b style=\"color: red\">10 %</b><b style=\"color: green\">25 %</b>";
        assert_eq!(numbers(&free, &shown, PERIOD), expected);
        let rows = "<tr><td>a</td><td>10 %</td></tr><tr><td>b</td><td>25 %</td></tr>";
        let expected = format!("<table><tr><th>disk</th><th>Value</th></tr>{rows}</table>");
        assert_eq!(table(&free, &shown, PERIOD), expected);
    }
}
