//! Measures how many seeds the simulator needs to detect each seeded bug.

mod preconditions;
mod search;

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::Instant;

use barnabas_bugs::{Bug, seed};
use barnabas_runtime::Unpoisoned;
use barnabas_sim::history::{Violation, ViolationKind};
use barnabas_sim::simulate;
use serde::Serialize;

use crate::arguments::Arguments;
use search::Search;

/// Search result for one bug.
#[derive(Debug, Serialize)]
struct BugResult {
    bug: String,
    /// The seed that detected the bug.
    seed: Option<u64>,
    /// The check that detected the bug.
    found_by: Option<ViolationKind>,
    violation: Option<String>,
    /// Number of seeds simulated.
    tried: u64,
    seconds: f64,
}

#[derive(Debug, Serialize)]
struct SearchReport {
    found: usize,
    missed: usize,
    wall_seconds: f64,
    bugs: Vec<BugResult>,
}

/// The seed that found each bug.
type SeedCache = BTreeMap<String, u64>;

/// State shared by the search jobs.
struct BugSearch<'a> {
    arguments: &'a Arguments,
    start: Instant,
    search: Mutex<Search>,
    results: Mutex<Vec<BugResult>>,
    /// Whether a seed passes without a bug.
    passes: Mutex<BTreeMap<u64, bool>>,
}

/// Searches for the bugs in parallel. Fails if any is not detected within the seeds or the budget.
pub(super) fn bug_search(arguments: &Arguments) -> ExitCode {
    let is_selected = |bug: &&Bug| format!("{bug:?}").contains(&arguments.bug);
    let bugs: Vec<Bug> = Bug::ALL.iter().filter(is_selected).copied().collect();
    let caches: Vec<SeedCache> = arguments.memory.iter().map(|path| load_cache(path)).collect();
    let cached = |bug: &Bug| -> Vec<u64> {
        let name = format!("{bug:?}");
        caches.iter().filter_map(|memory| memory.get(&name).copied()).collect()
    };
    let bug_search = BugSearch {
        arguments,
        start: Instant::now(),
        search: Mutex::new(Search::new(bugs.iter().map(cached), &arguments.seeds)),
        results: Mutex::new(bugs.iter().copied().map(BugResult::new).collect()),
        passes: Mutex::default(),
    };
    std::thread::scope(|scope| {
        for _ in 0..arguments.jobs.max(1) {
            scope.spawn(|| bug_search.work(&bugs));
        }
    });
    let wall_seconds = bug_search.start.elapsed().as_secs_f64();
    let budget = arguments.budget.filter(|_| arguments.is_budget_exhausted());
    let bugs = bug_search.results.into_inner().unpoisoned();
    for missed in bugs.iter().filter(|results| results.seed.is_none()) {
        missed.print(budget);
    }
    if let (Some(path), Some(memory)) = (arguments.memory.first(), caches.into_iter().next()) {
        save_cache(path, memory, &bugs);
    }
    let found = bugs.iter().filter(|results| results.seed.is_some()).count();
    let missed = bugs.len() - found;
    let report = SearchReport { found, missed, wall_seconds, bugs };
    let text = serde_json::to_string_pretty(&report).unwrap_or_default();
    let _ = writeln!(io::stdout(), "{text}");
    if missed == 0 && found > 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// A missing or unreadable cache is treated as empty, which only slows the search.
fn load_cache(path: &Path) -> SeedCache {
    let text = std::fs::read(path).unwrap_or_default();
    serde_json::from_slice(&text).unwrap_or_default()
}

fn save_cache(path: &Path, mut memory: SeedCache, bugs: &[BugResult]) {
    memory.extend(bugs.iter().filter_map(|results| Some((results.bug.clone(), results.seed?))));
    let text = serde_json::to_string_pretty(&memory).unwrap_or_default();
    if let Err(error) = std::fs::write(path, text) {
        let _ = writeln!(io::stdout(), "{}: {error}", path.display());
    }
}

impl BugSearch<'_> {
    /// Simulates seeds until all bugs are found or the search is exhausted.
    fn work(&self, bugs: &[Bug]) {
        let is_suitable = |index: usize, number: u64| {
            let seed = preconditions::seed_for(bugs[index], number);
            preconditions::are_met(bugs[index], &self.arguments.scenario(seed))
        };
        while !self.arguments.is_budget_exhausted() {
            let next = self.search.lock().unpoisoned().next(is_suitable);
            let Some((index, seed)) = next else { return };
            let seed = preconditions::seed_for(bugs[index], seed);
            let start = Instant::now();
            let violation = self.violation(seed, Some(bugs[index]));
            // Ignore seeds that also fail without the bug.
            let violation = violation.filter(|_| self.passes(seed));
            let mut results = self.results.lock().unpoisoned();
            let results = &mut results[index];
            results.tried += 1;
            results.seconds += start.elapsed().as_secs_f64();
            if let Some(violation) = violation.filter(|_| results.seed.is_none()) {
                results.seed = Some(seed);
                results.found_by = Some(violation.kind);
                results.violation = Some(violation.text);
                results.print(None);
                self.search.lock().unpoisoned().found(index);
            }
        }
    }

    /// Whether the seed passes without a bug. Cached across bugs.
    fn passes(&self, seed: u64) -> bool {
        let cached = self.passes.lock().unpoisoned().get(&seed).copied();
        cached.unwrap_or_else(|| {
            let passes = self.violation(seed, None).is_none();
            self.passes.lock().unpoisoned().insert(seed, passes);
            passes
        })
    }

    /// Simulates a seed and returns its first violation.
    fn violation(&self, number: u64, bug: Option<Bug>) -> Option<Violation> {
        seed(bug);
        let outcome = simulate(&self.arguments.scenario(number), false);
        seed(None);
        outcome.violations.into_iter().next()
    }
}

impl BugResult {
    fn new(bug: Bug) -> Self {
        let (bug, seconds) = (format!("{bug:?}"), 0.0);
        Self { bug, seed: None, found_by: None, violation: None, tried: 0, seconds }
    }

    /// Prints the result. `budget` is set if the search ran out of time.
    fn print(&self, budget: Option<u64>) {
        let Self { bug, seed, found_by, violation, tried, seconds } = self;
        let text = match (seed, found_by, violation) {
            (Some(seed), Some(kind), Some(text)) => {
                let short: String = text.chars().take(60).collect();
                format!(
                    "found    {:<17} seed {seed:<5} {tried:>4} tried {seconds:>5.1} s  {short}",
                    format!("{kind:?}")
                )
            }
            _ => match budget {
                Some(budget) => format!(
                    "NOT FOUND in {tried} seeds: the budget of {budget} s for all bugs is used up"
                ),
                None => format!("NOT FOUND in {tried} seeds, {seconds:.1} s"),
            },
        };
        let _ = writeln!(io::stdout(), "bug {bug:<24} {text}");
    }
}
