//! `barnabas-sim`: runs simulation seeds and reports the failures.

mod arguments;
#[cfg(feature = "seeded-bugs")]
mod bug_search;

use std::io::{self, Write};
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use barnabas_runtime::Unpoisoned;
use barnabas_sim::{SimulationResult, simulate};
use clap::Parser;
use serde::Serialize;

use arguments::Arguments;

#[derive(Debug, Default, Serialize)]
struct Summary {
    seeds: u64,
    failed: Vec<SimulationResult>,
    simulated_hours: f64,
    wall_seconds: f64,
    sent: u64,
    acked: u64,
    read: u64,
    committed: u64,
    committed_transactions: u64,
    aborted_transactions: u64,
    accesses: u64,
    schemas: u64,
    remote_segments: u64,
    backups: u64,
    partial_backups: u64,
    restores: u64,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    if arguments.trace {
        show_logs();
    }
    #[cfg(feature = "seeded-bugs")]
    if arguments.bugs {
        return bug_search::bug_search(&arguments);
    }
    if arguments.list {
        // A closed pipe ends an open range.
        let _ = list(&arguments);
        return ExitCode::SUCCESS;
    }
    let summary = run(&arguments);
    let text = serde_json::to_string_pretty(&summary).unwrap_or_default();
    let _ = writeln!(io::stdout(), "{text}");
    if summary.failed.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn list(arguments: &Arguments) -> io::Result<()> {
    for seed in arguments.selected() {
        let scenario = arguments.scenario(seed);
        let (brokers, features) = (scenario.brokers().len(), scenario.features.names().join(" "));
        writeln!(io::stdout(), "{seed} brokers={brokers} {features}")?;
    }
    Ok(())
}

/// Simulates the seeds, stopping at the first failure unless `--keep-going` is set.
fn run(arguments: &Arguments) -> Summary {
    let start = Instant::now();
    let seeds = Mutex::new(arguments.selected());
    let stop = AtomicBool::new(false);
    let summary = Mutex::new(Summary::default());
    std::thread::scope(|scope| {
        for _ in 0..arguments.jobs.max(1) {
            scope.spawn(|| {
                loop {
                    let next = seeds.lock().unpoisoned().next();
                    let should_stop =
                        stop.load(Ordering::Relaxed) || arguments.is_budget_exhausted();
                    let Some(seed) = next.filter(|_| !should_stop) else { return };
                    let outcome = check(arguments, seed);
                    let failed = !outcome.violations.is_empty();
                    if let Ok(mut summary) = summary.lock() {
                        print_outcome(&outcome, &summary, &start, arguments);
                        summary.add(outcome);
                    }
                    if failed && !arguments.keep_going {
                        stop.store(true, Ordering::Relaxed);
                    }
                }
            });
        }
    });
    let mut summary = summary.into_inner().unpoisoned();
    summary.wall_seconds = start.elapsed().as_secs_f64();
    summary.failed.sort_by_key(|outcome| outcome.seed);
    summary
}

fn check(arguments: &Arguments, seed: u64) -> SimulationResult {
    let scenario = arguments.scenario(seed);
    let mut outcome = simulate(&scenario, arguments.trace);
    if arguments.twice {
        let rerun = simulate(&scenario, false);
        if rerun.trace != outcome.trace {
            outcome.violations.push(barnabas_sim::history::Violation {
                kind: barnabas_sim::history::ViolationKind::Indeterminate,
                text: format!("{:x} and {:x}", outcome.trace, rerun.trace),
            });
        }
    }
    outcome
}

fn print_outcome(
    outcome: &SimulationResult,
    summary: &Summary,
    start: &Instant,
    arguments: &Arguments,
) {
    let done = summary.seeds + 1;
    let mut out = io::stdout();
    if !outcome.violations.is_empty() {
        let _ = writeln!(
            out,
            "seed {} FAILED; replay: {}",
            outcome.seed,
            arguments.replay(outcome.seed)
        );
        for violation in &outcome.violations {
            let _ = writeln!(out, "  {:?}: {}", violation.kind, violation.text);
        }
        return;
    }
    let _ = writeln!(out, "seed {} passed", outcome.seed);
    if done.is_power_of_two() || done.is_multiple_of(100) {
        let seconds = start.elapsed().as_secs_f64();
        let _ = writeln!(out, "{done} seeds in {seconds:.1} s");
    }
}

impl Summary {
    fn add(&mut self, outcome: SimulationResult) {
        self.seeds += 1;
        self.simulated_hours += outcome.simulated_ms as f64 / 3_600_000.0;
        self.sent += outcome.counts.sent;
        self.acked += outcome.counts.acked;
        self.read += outcome.counts.read;
        self.committed += outcome.counts.committed;
        self.committed_transactions += outcome.counts.committed_transactions;
        self.aborted_transactions += outcome.counts.aborted_transactions;
        self.accesses += outcome.counts.accesses;
        self.schemas += outcome.counts.schemas;
        self.remote_segments += outcome.counts.remote_segments;
        self.backups += outcome.counts.backups;
        self.partial_backups += outcome.counts.partial_backups;
        self.restores += outcome.counts.restores;
        if !outcome.violations.is_empty() {
            self.failed.push(outcome);
        }
    }
}

fn show_logs() {
    use tracing_subscriber::EnvFilter;
    let filter = EnvFilter::from_env("BARNABAS_LOG");
    let builder = tracing_subscriber::fmt().with_env_filter(filter).without_time();
    builder.with_writer(io::stdout).init();
}
