//! Renders comparisons as an SVG bar chart. Each group of bars has its own linear scale from zero.

use super::{Better, Report, Row, Side, format_number};
use crate::measurements::{highest, lowest, median};

const WIDTH: u32 = 850;
const MARGIN: f64 = 20.0;
const BARS_X: f64 = 370.0;
const BARS_WIDTH: f64 = 370.0;
const BAR_PITCH: u32 = 18;
const ROW_GAP: u32 = 22;
/// The bars of a comparison, from the top.
const BARS: [(Side, &str); 3] =
    [(Side::Baseline, "#afb8c1"), (Side::Synced, "#6e7781"), (Side::Candidate, "#218bff")];
const MUTED: &str = r##"fill="#59636e" font-size="13""##;
const BOLD: &str = r#"font-weight="bold" font-size="15""#;

/// One comparison and its labels.
pub(super) struct Pair<'a> {
    pub title: &'a str,
    pub conditions: &'a str,
    pub unit: &'a str,
    pub report: &'a Report,
    pub row: &'a Row,
}

impl Pair<'_> {
    /// The sides with a bar, and their colors.
    fn sides(&self) -> impl Iterator<Item = (Side, &'static str)> {
        BARS.into_iter().filter(|&(side, _)| {
            !self.row.samples(side).is_empty()
                && self.report.caveat_against(side, self.row).is_none()
        })
    }
}

/// Draws all fair comparisons of one case.
pub(super) fn of_case(report: &Report) -> String {
    let rows = report.fair_rows().filter(|row| row.ratio(Side::Baseline).is_some());
    let pairs = rows.map(|row| Pair {
        title: &row.metric.name,
        conditions: &row.workload,
        unit: &row.metric.unit,
        report,
        row,
    });
    svg(report, &Vec::from_iter(pairs))
}

/// Draws `pairs`, with the names of the systems in `legend`.
pub(super) fn svg(legend: &Report, pairs: &[Pair<'_>]) -> String {
    let mut body = String::new();
    let is_drawn = |entry: &_| pairs.iter().flat_map(Pair::sides).any(|it| it == *entry);
    let mut x = BARS_X;
    for (side, color) in BARS.into_iter().filter(is_drawn) {
        body += &bar(x, 18, 14.0, color);
        body += &text(x + 20.0, 30, "", legend.name(side));
        x += 180.0;
    }
    let mut y = 54;
    for pair in pairs {
        body += &bars(pair, &mut y);
        y += ROW_GAP;
    }
    let note = "Shorter is better. Bars show medians, lines show ranges, and each pair has its \
                own scale.";
    body += &text(MARGIN, y + 4, MUTED, note);
    let height = y + 22;
    format!(
        r##"<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" role="img"
 viewBox="0 0 {WIDTH} {height}" font-family="Helvetica, Arial, sans-serif" font-size="14">
<title>Benchmark results under equal resource limits</title>
<rect width="{WIDTH}" height="{height}" rx="6" fill="#fff"/>
{body}</svg>
"##
    )
}

/// Advances `next_y` past the bars.
fn bars(pair: &Pair<'_>, next_y: &mut u32) -> String {
    let (&Pair { title, conditions, unit, row, .. }, top) = (pair, *next_y);
    let direction = if row.metric.better == Better::Higher { " (longer is better)" } else { "" };
    let mut body = text(MARGIN, top + 12, BOLD, &format!("{title}{direction}"));
    body += &text(MARGIN, top + 30, MUTED, conditions);
    let longest = pair.sides().map(|(side, _)| highest(row.samples(side))).fold(0.0, f64::max);
    let scale = BARS_WIDTH / longest;
    for (side, color) in pair.sides() {
        let (values, y) = (row.samples(side), *next_y);
        *next_y += BAR_PITCH;
        let [from, to] = [lowest(values), highest(values)].map(|value| BARS_X + value * scale);
        body += &bar(BARS_X, y, (median(values) * scale).max(1.0), color);
        body += &format!("<path d=\"M{from:.1} {}H{to:.1}\" stroke=\"#1f2328\"/>\n", y + 7);
        body += &text(to + 6.0, y + 12, "", &format!("{} {unit}", format_number(median(values))));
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
