//! Renders a report as Markdown.

use super::{Environment, Goal, Report, Row, Side, WITHOUT_BASELINE, format_number};
use crate::measurements::{highest, lowest, median};

/// The tables of a case, the rows in which the baseline keeps up, and the conditions of the run.
pub(crate) fn section(report: &Report) -> String {
    let mut parts = [
        results(report),
        verdict(report),
        trials(report),
        warm_ups(report),
        failures(report),
        conditions(report),
    ]
    .to_vec();
    parts.retain(|part| !part.is_empty());
    parts.join("\n")
}

fn results(report: &Report) -> String {
    let (baseline, candidate) = (report.name(Side::Baseline), &report.candidate);
    let has_kafka = baseline.starts_with("Apache Kafka");
    let rows = report.rows.iter().map(|row| {
        let ratio = match row.ratio() {
            Some(ratio) if ratio < 0.01 => "< 0.01".to_owned(),
            ratio => ratio.map_or_else(|| "–".to_owned(), format_number),
        };
        [
            format!("{}, {}", row.label(), row.metric.unit),
            match (row.baseline.len(), row.candidate.len()) {
                (left, right) if left == right || left.min(right) == 0 => {
                    left.max(right).to_string()
                }
                (left, right) => format!("{left} / {right}"),
            },
            spread(&row.baseline),
            spread(&row.candidate),
            ratio,
            goal(row, has_kafka),
        ]
    });
    if report.baseline.is_none() {
        let rows = rows.map(|[label, samples, _, value, _, goal]| [label, samples, value, goal]);
        return table(["Measurement", "Samples", candidate, "Goal"], rows);
    }
    table(["Measurement", "Samples", baseline, candidate, "Ratio", "Goal"], rows)
}

fn spread(values: &[f64]) -> String {
    match values {
        [] => "–".to_owned(),
        [value] => format_number(*value),
        _ => {
            let [mid, low, high] =
                [median(values), lowest(values), highest(values)].map(format_number);
            format!("{mid} ({low}–{high})")
        }
    }
}

fn goal(row: &Row, has_kafka: bool) -> String {
    let value = median(&row.candidate);
    let (bound, is_met) = match (row.metric.goal, row.ratio()) {
        (Some(Goal::AtLeast(least)), _) => (format!("≥ {least}"), value >= least),
        (Some(Goal::AtMost(most)), _) => (format!("≤ {most}"), value <= most),
        (Some(Goal::RatioAtMost(most)), Some(ratio)) if has_kafka => {
            (format!("≤ {most}×"), ratio <= most)
        }
        _ => return String::new(),
    };
    format!("{bound}: {}", if is_met { "met" } else { "**missed**" })
}

fn verdict(report: &Report) -> String {
    if !report.is_complete || !report.rows.iter().any(Row::is_compared) {
        return String::new();
    }
    let rows = report.rows.iter().filter(|row| row.baseline_keeps_up());
    let items: Vec<String> = rows.map(|row| format!("* {}\n", row.label())).collect();
    if items.is_empty() {
        return format!("{} leads in every comparison.\n", report.candidate);
    }
    let baseline = report.name(Side::Baseline);
    format!("**{baseline} is as good or better** in:\n\n{}", items.concat())
}

fn trials(report: &Report) -> String {
    let mut trials: Vec<_> = report.trials.iter().collect();
    trials.sort_by_key(|&trial| (&trial.system, trial.memory_mib));
    let rows = trials.into_iter().map(|trial| {
        let sustained = if trial.has_passed { "yes" } else { "no" }.to_owned();
        [trial.system.clone(), trial.memory_mib.to_string(), sustained, trial.detail.clone()]
    });
    table(["System", "Limit, MiB", "Sustained", "Result"], rows)
}

fn warm_ups(report: &Report) -> String {
    let rows = report.warm_ups.iter().map(|warm_up| {
        let costs = &warm_up.cpu_seconds_per_gb;
        let last: Vec<_> =
            costs[costs.len().saturating_sub(3)..].iter().copied().map(format_number).collect();
        [
            warm_up.workload.clone(),
            warm_up.seconds.to_string(),
            last.join(", "),
            format!("{:.0} %", warm_up.jit_percent),
            if warm_up.is_stable { "yes" } else { "**no**" }.to_owned(),
        ]
    });
    table(["JVM warm-up", "Seconds", "Last windows, CPU s/GB", "JIT compiler", "Stable"], rows)
}

fn failures(report: &Report) -> String {
    table(["Failed step"], report.failures.iter().map(|failure| [failure.clone()]))
}

fn conditions(report: &Report) -> String {
    let Environment { date, commit, cpu, cores, kernel, cgroup_version, java, .. } =
        &report.environment;
    let is_java_used = report.case != WITHOUT_BASELINE;
    let java = if is_java_used { format!(", {java}") } else { String::new() };
    let mut text = format!(
        "Measured on {date} at `{commit}` in {} min: {cores} cores ({cpu}),\n\
         {kernel}, cgroup v{cgroup_version}{java}.\n",
        report.seconds.div_ceil(60)
    );
    for row in report.rows.iter().filter(|row| row.shows_unequal_load()) {
        text += &format!("**Unequal load** ({}): one system fell behind.\n", row.workload);
    }
    if report.is_quick {
        text += "This quick run had no proper warm-up. Do not compare its values.\n";
    }
    text
}

/// Returns an empty string without rows.
fn table<const N: usize>(header: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    let lines: Vec<String> = rows.map(|row| format!("| {} |\n", row.join(" | "))).collect();
    if lines.is_empty() {
        return String::new();
    }
    format!("| {} |\n|{}\n{}", header.join(" | "), " --- |".repeat(N), lines.concat())
}
