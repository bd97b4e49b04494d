//! Renders a report as Markdown.

use super::{Environment, Report, Row, Side, format_number};
use crate::measurements::{highest, lowest, median};

/// The tables of a case, the rows in which the baseline keeps up, and the conditions of the run.
pub(crate) fn section(report: &Report) -> String {
    let mut parts = [
        results(report),
        regressions(report),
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
    // A comparison of two binaries has no baseline.
    let reference = if report.baseline.is_some() { Side::Baseline } else { Side::Previous };
    let rows = report.rows.iter().map(|row| {
        let sides = [&row.baseline, &row.synced, &row.previous, &row.candidate];
        let present = sides.iter().filter(|values| !values.is_empty());
        let mut counts: Vec<_> = present.map(|values| values.len().to_string()).collect();
        if counts.iter().all(|count| *count == counts[0]) {
            counts.truncate(1);
        }
        [
            format!("{}, {}", row.label(), row.metric.unit),
            counts.join(" / "),
            spread(&row.baseline),
            spread(&row.synced),
            spread(&row.previous),
            spread(&row.candidate),
            ratio(row, reference),
            ratio(row, Side::Synced),
            note(report, row),
        ]
    });
    let [baseline, synced, previous, candidate] = names(report);
    let (ratio, synced_ratio) = ("Ratio", "Ratio with fsync");
    table(
        [
            "Measurement",
            "Samples",
            baseline,
            synced,
            previous,
            candidate,
            ratio,
            synced_ratio,
            "Note",
        ],
        rows,
    )
}

fn names(report: &Report) -> [&str; 4] {
    [Side::Baseline, Side::Synced, Side::Previous, Side::Candidate].map(|side| report.name(side))
}

fn ratio(row: &Row, side: Side) -> String {
    match row.ratio(side) {
        Some(ratio) if ratio < 0.01 => "< 0.01".to_owned(),
        ratio => ratio.map_or_else(|| "–".to_owned(), format_number),
    }
}

fn note(report: &Report, row: &Row) -> String {
    let synced = report.synced_note(row);
    let notes = [
        report.caveat(row),
        synced.as_deref(),
        row.baseline_keeps_up().then_some("no lead"),
        row.has_regressed().then_some("regression"),
    ];
    Vec::from_iter(notes.into_iter().flatten()).join(", ")
}

fn regressions(report: &Report) -> String {
    let header = format!("Worse than {} in every round", report.name(Side::Previous));
    let rows = report.rows.iter().filter(|row| row.has_regressed());
    table([header.as_str()], rows.map(|row| [row.label()]))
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
        let suffix = if warm_up.system == report.name(Side::Synced) { ", with fsync" } else { "" };
        [
            format!("{}{suffix}", warm_up.workload),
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
    let Environment { commit, cpu, cores, kernel, cgroup_version, java, .. } = &report.environment;
    let kernel = kernel.split(['-', '+']).next().unwrap_or_default();
    // The release date follows the name and the version.
    let java = Vec::from_iter(java.split(' ').take(2)).join(" ");
    let is_java_used = report.baseline.is_some();
    let java = if is_java_used { format!(", {java}") } else { String::new() };
    let mut text = format!(
        "Measured at `{commit}`: {cores} cores ({cpu}),\n\
         {kernel}, cgroup v{cgroup_version}{java}.\n"
    );
    if let Some(disk) = &report.environment.disk {
        text += &disk.describe();
    }
    if report.is_quick {
        text += "This quick run had no proper warm-up. Do not compare its values.\n";
    }
    text
}

/// Omits columns without values. Returns an empty string without rows.
pub(super) fn table<const N: usize>(
    header: [&str; N],
    rows: impl Iterator<Item = [String; N]>,
) -> String {
    let rows: Vec<_> = rows.collect();
    if rows.is_empty() {
        return String::new();
    }
    let is_used =
        |column: &usize| rows.iter().any(|row| !matches!(row[*column].as_str(), "" | "–"));
    let columns: Vec<usize> = (0..N).filter(is_used).collect();
    let mut lines = vec![header, ["---"; N]];
    lines.extend(rows.iter().map(|row| row.each_ref().map(String::as_str)));
    let mut text = String::new();
    for line in lines {
        let cells: Vec<_> = columns.iter().map(|column| line[*column]).collect();
        text += &format!("| {} |\n", cells.join(" | "));
    }
    text
}
