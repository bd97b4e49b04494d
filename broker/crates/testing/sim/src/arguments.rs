//! Command-line arguments.

use std::ops::Range;

use barnabas_sim::scenario::{Scale, Scenario, cycle};
use clap::Parser;
use rustix::time::{ClockId, clock_gettime};

/// Simulate clusters under fault injection and check the client history for violations.
#[derive(Clone, Debug, Parser)]
pub(crate) struct Arguments {
    /// Seed range, such as 0..500. An open range runs until interrupted. Seeds from 1000000 on also
    /// run the Schema Registry, 600000..700000 a dead-letter queue, and 700000..800000 tiered
    /// storage: with backups and restores below 750000, and from there with unclean elections,
    /// disabled tiering or lost volumes. 800000..1000000 combine all features, also in aged
    /// clusters. 400000..500000 check the limits of tenants, and 300000..400000 link two clusters.
    #[arg(long, default_value = "0..100", value_parser = seeds)]
    pub(crate) seeds: Range<u64>,
    /// Take a seed from each range in turn. --seeds then gives the positions within the ranges.
    #[arg(long, conflicts_with = "seed")]
    pub(crate) cycle: bool,
    /// Print the features of each seed instead of simulating it.
    #[arg(long)]
    pub(crate) list: bool,
    /// Simulate a single seed.
    #[arg(long, conflicts_with = "seeds")]
    pub(crate) seed: Option<u64>,
    /// Print every event, and node logs if BARNABAS_LOG is set. Requires --seed.
    #[arg(long, requires = "seed")]
    pub(crate) trace: bool,
    /// Run every seed twice and compare the traces.
    #[arg(long)]
    pub(crate) twice: bool,
    /// Number of nodes per cluster. Derived from the seed by default.
    #[arg(long)]
    pub(crate) nodes: Option<i32>,
    /// Duration of the fault phase, in simulated seconds.
    #[arg(long, default_value_t = 20)]
    pub(crate) seconds: u64,
    /// CPU time limit per job, checked between seeds. With --bugs, shared by all bugs.
    #[arg(long, value_name = "SECONDS")]
    pub(crate) budget: Option<u64>,
    /// Number of seeds to simulate in parallel.
    #[arg(long, default_value_t = 2)]
    pub(crate) jobs: usize,
    /// Report how many seeds it takes to detect each seeded bug, searching within --seeds.
    #[cfg(feature = "seeded-bugs")]
    #[arg(long)]
    pub(crate) bugs: bool,
    /// Cache file for the seeds that detected bugs, which are tried first on the next run. If
    /// repeated, the additional files are read-only.
    #[cfg(feature = "seeded-bugs")]
    #[arg(long, value_name = "FILE", requires = "bugs")]
    pub(crate) memory: Vec<std::path::PathBuf>,
    /// Only search for bugs whose name contains this string.
    #[cfg(feature = "seeded-bugs")]
    #[arg(long, default_value = "")]
    pub(crate) bug: String,
    /// Continue after a failing seed.
    #[arg(long)]
    pub(crate) keep_going: bool,
}

impl Arguments {
    /// The selected seeds, in order.
    pub(crate) fn selected(&self) -> Box<dyn Iterator<Item = u64> + Send> {
        match self.seed {
            Some(seed) => Box::new(std::iter::once(seed)),
            None if self.cycle => Box::new(cycle(self.seeds.clone())),
            None => Box::new(self.seeds.clone()),
        }
    }

    pub(crate) fn scenario(&self, seed: u64) -> Scenario {
        Scenario::new(seed, Scale { nodes: self.nodes, seconds: self.seconds })
    }

    /// Whether the budget is exhausted. Measures CPU time, so that other load on the machine does
    /// not reduce the number of seeds.
    pub(crate) fn is_budget_exhausted(&self) -> bool {
        let used = u64::try_from(clock_gettime(ClockId::ProcessCPUTime).tv_sec).unwrap_or(0);
        self.budget.is_some_and(|budget| used / self.jobs.max(1) as u64 >= budget)
    }

    /// The command that replays a seed with tracing, including all options that affect the run.
    pub(crate) fn replay(&self, seed: u64) -> String {
        let program = std::env::args().next().unwrap_or_default();
        let nodes = self.nodes.map_or_default(|nodes| format!(" --nodes {nodes}"));
        format!("{program} --seed {seed} --seconds {}{nodes} --trace", self.seconds)
    }
}

fn seeds(text: &str) -> Result<Range<u64>, String> {
    let parse = |part: &str| part.parse::<u64>().map_err(|error| format!("{part}: {error}"));
    match text.split_once("..") {
        Some((from, "")) => Ok(parse(from)?..u64::MAX),
        Some((from, to)) => Ok(parse(from)?..parse(to)?),
        None => Err("expected a range such as 0..500".to_owned()),
    }
}
