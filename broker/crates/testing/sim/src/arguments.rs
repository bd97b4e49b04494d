//! The command line.

use std::ops::Range;

use clap::Parser;
use rustix::time::{ClockId, clock_gettime};

/// Simulates clusters under faults and checks what their clients were told.
#[derive(Clone, Debug, Parser)]
pub(crate) struct Arguments {
    /// Seeds to simulate, as 0..500; without an end: until interrupted.
    #[arg(long, default_value = "0..100", value_parser = seeds)]
    pub(crate) seeds: Range<u64>,
    /// One seed only.
    #[arg(long, conflicts_with = "seeds")]
    pub(crate) seed: Option<u64>,
    /// Prints every event, and the logs of the nodes if BARNABAS_LOG is set; with --seed.
    #[arg(long, requires = "seed")]
    pub(crate) trace: bool,
    /// Runs every seed twice and compares the traces.
    #[arg(long)]
    pub(crate) twice: bool,
    /// Nodes of each cluster; by default the seed decides.
    #[arg(long)]
    pub(crate) nodes: Option<i32>,
    /// Simulated seconds during which faults happen.
    #[arg(long, default_value_t = 20)]
    pub(crate) seconds: u64,
    /// Seconds of CPU for each job after which no other seed begins; with --bugs, for all bugs
    /// together.
    #[arg(long, value_name = "SECONDS")]
    pub(crate) budget: Option<u64>,
    /// Seeds that are simulated at the same time.
    #[arg(long, default_value_t = 2)]
    pub(crate) jobs: usize,
    /// Sees after how many seeds each seeded bug is found; at most as many as --seeds.
    #[cfg(feature = "seeded-bugs")]
    #[arg(long)]
    pub(crate) bugs: bool,
    /// Where the seeds are kept that found the bugs: the next time they are tried first. More files
    /// can be given, which are only read.
    #[cfg(feature = "seeded-bugs")]
    #[arg(long, value_name = "FILE", requires = "bugs")]
    pub(crate) memory: Vec<std::path::PathBuf>,
    /// Only bugs with this in their names.
    #[cfg(feature = "seeded-bugs")]
    #[arg(long, default_value = "")]
    pub(crate) bug: String,
    /// Goes on after a seed that failed.
    #[arg(long)]
    pub(crate) keep_going: bool,
}

impl Arguments {
    /// Whether this process has used up its time. What others do on the machine does not count: it
    /// would take seeds away.
    pub(crate) fn is_over(&self) -> bool {
        let used = u64::try_from(clock_gettime(ClockId::ProcessCPUTime).tv_sec).unwrap_or(0);
        self.budget.is_some_and(|budget| used / self.jobs.max(1) as u64 >= budget)
    }

    /// The command that shows what happens in a seed: other options would make other events.
    pub(crate) fn replay(&self, seed: u64) -> String {
        let program = std::env::args().next().unwrap_or_default();
        let nodes = self.nodes.map(|nodes| format!(" --nodes {nodes}")).unwrap_or_default();
        format!("{program} --seed {seed} --seconds {}{nodes} --trace", self.seconds)
    }
}

fn seeds(text: &str) -> Result<Range<u64>, String> {
    let parse = |part: &str| part.parse::<u64>().map_err(|error| format!("{part}: {error}"));
    match text.split_once("..") {
        Some((from, "")) => Ok(parse(from)?..u64::MAX),
        Some((from, to)) => Ok(parse(from)?..parse(to)?),
        None => Err("expected a range, as 0..500".to_owned()),
    }
}
