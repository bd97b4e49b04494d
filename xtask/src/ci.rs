//! `make test` and `make qualify`: the repository's checks, in stages. A failed stage does not stop
//! the following ones, so one run reports all failures.

mod background;
mod output;
mod plan;
mod report;
mod stages;
mod unprivileged;
mod workflows;

use std::path::Path;

use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::process;
use barnabas_testkit::usage::Stopwatch;

use background::BackgroundStages;
use plan::{GATE, Phase, SHARDS};
use report::Report;

/// Stages that compile Go binaries.
const WITH_GO: [&str; 4] = ["tests", "external", "clients", "gitops"];

/// Runs the named stages one after the other, or the gate if none is named, and prints a summary.
/// With `file`, the summary is written there as JSON, and a failed stage is not an error.
///
/// # Errors
///
/// Fails if a name is unknown, or a check failed.
pub(crate) fn test(names: &[String], file: Option<&Path>) -> Result<()> {
    let valid_names: Vec<&str> = stages::ALL.iter().map(|stage| stage.name).collect();
    let chosen = select("stage", &valid_names, names)?;
    let selected_phases = [Phase { foreground: &chosen, background: &[] }];
    let phases = if names.is_empty() { GATE } else { &selected_phases[..] };
    let stopwatch = Stopwatch::start();
    let report = run(phases)?;
    match file {
        Some(file) => report.write(file),
        None => report.print_summary(stopwatch.elapsed()),
    }
}

/// Runs the named shards, or all if none is named, and prints a summary.
///
/// # Errors
///
/// Fails if a name is unknown, or a check failed.
pub(crate) fn qualify(names: &[String]) -> Result<()> {
    let valid_names: Vec<&str> = SHARDS.iter().map(|shard| shard.name).collect();
    let chosen = select("shard", &valid_names, names)?;
    let shards = SHARDS.iter().filter(|shard| names.is_empty() || chosen.contains(&shard.name));
    let phases: Vec<Phase<'_>> = shards.flat_map(|shard| shard.phases).copied().collect();
    let stopwatch = Stopwatch::start();
    run(&phases)?.print_summary(stopwatch.elapsed())
}

/// Returns `names` in the order of `valid_names`, or an error that lists the valid names.
fn select<'a>(kind: &str, valid_names: &[&'a str], names: &[String]) -> Result<Vec<&'a str>> {
    if let Some(name) = names.iter().find(|name| !valid_names.contains(&name.as_str())) {
        return Err(Failure::new(format!(
            "unknown {kind} {name}; expected one of {}",
            valid_names.join(", ")
        )));
    }
    Ok(valid_names.iter().copied().filter(|valid| names.iter().any(|name| name == valid)).collect())
}

fn run(phases: &[Phase<'_>]) -> Result<Report> {
    process::require(&[("cargo", "Rust"), ("git", "git")])?;
    if phases.iter().flat_map(Phase::stages).any(|name| WITH_GO.contains(&name)) {
        process::require(&[("go", "Go")])?;
    }
    let mut report = Report::default();
    for phase in phases {
        run_phase(phase, &mut report);
    }
    Ok(report)
}

/// Falls back to the foreground if a background process fails to start or exits without a report.
fn run_phase(phase: &Phase<'_>, report: &mut Report) {
    let start = |&(names, niceness): &(&[&str], u8)| {
        println!("\nStarted in the background: {}", names.join(", "));
        BackgroundStages::start(names, niceness)
    };
    let started: Vec<_> = phase.background.iter().map(start).collect();
    run_stages(phase.foreground, report);
    for ((names, _), process) in phase.background.iter().zip(started) {
        match process.and_then(BackgroundStages::finish) {
            Ok(finished) => report.append(finished),
            Err(error) => {
                println!("{error}; running in the foreground:");
                run_stages(names, report);
            }
        }
    }
}

fn run_stages(names: &[&str], report: &mut Report) {
    for name in names {
        let stage = stages::find(name);
        let heading = stage.map_or(*name, |stage| stage.heading);
        println!("\n== {heading} ==");
        let stopwatch = Stopwatch::start();
        let outcome = stage.map_or_else(|| Err(Failure::new("no such stage")), |it| (it.run)());
        report.add(name, heading, outcome, stopwatch.elapsed());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_unknown_name() {
        let names = ["b".to_owned(), "a".to_owned()];
        assert_eq!(select("shard", &["a", "b", "c"], &names).unwrap(), ["a", "b"]);
        let error = select("shard", &["a", "c"], &names).unwrap_err();
        assert_eq!(error.to_string(), "unknown shard b; expected one of a, c");
    }
}
