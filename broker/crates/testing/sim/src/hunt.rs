//! Whether the simulator finds every seeded bug, and after how many seeds.

mod needs;
mod search;

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::Instant;

use barnabas_bugs::{Bug, seed};
use barnabas_runtime::Unpoisoned;
use barnabas_sim::history::{Kind, Violation};
use barnabas_sim::scenario::Scale;
use barnabas_sim::{Scenario, simulate};
use serde::Serialize;

use crate::arguments::Arguments;
use search::Search;

/// What became of one bug.
#[derive(Debug, Serialize)]
struct Hunted {
    bug: String,
    /// The seed that found it.
    seed: Option<u64>,
    /// The check that did.
    found_by: Option<Kind>,
    violation: Option<String>,
    /// How many seeds were simulated with it.
    tried: u64,
    seconds: f64,
}

#[derive(Debug, Serialize)]
struct Bag {
    found: usize,
    missed: usize,
    wall_seconds: f64,
    bugs: Vec<Hunted>,
}

/// The seed that found each bug.
type Memory = BTreeMap<String, u64>;

/// What the jobs of a hunt share.
struct Hunt<'a> {
    arguments: &'a Arguments,
    begin: Instant,
    search: Mutex<Search>,
    hunted: Mutex<Vec<Hunted>>,
    /// Whether a seed passes without a bug.
    passes: Mutex<BTreeMap<u64, bool>>,
}

/// Simulates each bug until it is found, as many at the same time as there are jobs. Fails if one
/// is not found within the seeds or the budget.
pub(super) fn hunt(arguments: &Arguments) -> ExitCode {
    let asked = |bug: &&Bug| format!("{bug:?}").contains(&arguments.bug);
    let bugs: Vec<Bug> = Bug::ALL.iter().filter(asked).copied().collect();
    let memories: Vec<Memory> = arguments.memory.iter().map(|path| recall(path)).collect();
    let kept = |bug: &Bug| -> Vec<u64> {
        let name = format!("{bug:?}");
        memories.iter().filter_map(|memory| memory.get(&name).copied()).collect()
    };
    let hunt = Hunt {
        arguments,
        begin: Instant::now(),
        search: Mutex::new(Search::new(bugs.iter().map(kept), &arguments.seeds)),
        hunted: Mutex::new(bugs.iter().copied().map(Hunted::new).collect()),
        passes: Mutex::default(),
    };
    std::thread::scope(|scope| {
        for _ in 0..arguments.jobs.max(1) {
            scope.spawn(|| hunt.work(&bugs));
        }
    });
    let wall_seconds = hunt.begin.elapsed().as_secs_f64();
    let budget = arguments.budget.filter(|_| arguments.is_over());
    let bugs = hunt.hunted.into_inner().unpoisoned();
    for missed in bugs.iter().filter(|hunted| hunted.seed.is_none()) {
        missed.print(budget);
    }
    if let (Some(path), Some(memory)) = (arguments.memory.first(), memories.into_iter().next()) {
        remember(path, memory, &bugs);
    }
    let found = bugs.iter().filter(|hunted| hunted.seed.is_some()).count();
    let missed = bugs.len() - found;
    let bag = Bag { found, missed, wall_seconds, bugs };
    let text = serde_json::to_string_pretty(&bag).unwrap_or_default();
    let _ = writeln!(io::stdout(), "{text}");
    if missed == 0 && found > 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Nothing if there is no such file, or none that can be read: then the hunt takes longer.
fn recall(path: &Path) -> Memory {
    let text = std::fs::read(path).unwrap_or_default();
    serde_json::from_slice(&text).unwrap_or_default()
}

fn remember(path: &Path, mut memory: Memory, bugs: &[Hunted]) {
    memory.extend(bugs.iter().filter_map(|hunted| Some((hunted.bug.clone(), hunted.seed?))));
    let text = serde_json::to_string_pretty(&memory).unwrap_or_default();
    if let Err(error) = std::fs::write(path, text) {
        let _ = writeln!(io::stdout(), "{}: {error}", path.display());
    }
}

impl Hunt<'_> {
    /// Takes one seed after the other, until all bugs are found or the search is over.
    fn work(&self, bugs: &[Bug]) {
        let suits = |index: usize, number: u64| needs::are_met(bugs[index], &self.scenario(number));
        while !self.arguments.is_over() {
            let next = self.search.lock().unpoisoned().next(suits);
            let Some((index, seed)) = next else { return };
            let begin = Instant::now();
            let violation = self.violation(seed, Some(bugs[index]));
            // What fails without the bug, too, says nothing about it.
            let violation = violation.filter(|_| self.passes(seed));
            let mut hunted = self.hunted.lock().unpoisoned();
            let hunted = &mut hunted[index];
            hunted.tried += 1;
            hunted.seconds += begin.elapsed().as_secs_f64();
            if let Some(violation) = violation.filter(|_| hunted.seed.is_none()) {
                hunted.seed = Some(seed);
                hunted.found_by = Some(violation.kind);
                hunted.violation = Some(violation.text);
                hunted.print(None);
                self.search.lock().unpoisoned().found(index);
            }
        }
    }

    /// Simulated once for all bugs that the seed finds.
    fn passes(&self, seed: u64) -> bool {
        let known = self.passes.lock().unpoisoned().get(&seed).copied();
        known.unwrap_or_else(|| {
            let passes = self.violation(seed, None).is_none();
            self.passes.lock().unpoisoned().insert(seed, passes);
            passes
        })
    }

    /// The first thing that is wrong in the simulation of a seed.
    fn violation(&self, number: u64, bug: Option<Bug>) -> Option<Violation> {
        seed(bug);
        let outcome = simulate(&self.scenario(number), false);
        seed(None);
        outcome.violations.into_iter().next()
    }

    fn scenario(&self, number: u64) -> Scenario {
        let scale = Scale { nodes: self.arguments.nodes, seconds: self.arguments.seconds };
        Scenario::new(number, scale)
    }
}

impl Hunted {
    fn new(bug: Bug) -> Self {
        let (bug, seconds) = (format!("{bug:?}"), 0.0);
        Self { bug, seed: None, found_by: None, violation: None, tried: 0, seconds }
    }

    /// Prints what became of it. `budget` is what ended the search, if that did.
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
