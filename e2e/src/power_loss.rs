//! All brokers lose power at once, repeatedly and under load. Everything that they acknowledged
//! must survive, and they and their clients must recover unaided. Needs root.

mod flushes;
mod history;
mod machines;
mod workload;

use std::path::Path;
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::results::Tally;
use barnabas_testkit::system::System;
use barnabas_testkit::{cache, ensure, kafka};

use crate::frameworks::word_count::INPUT;
use machines::Machines;
use workload::Workload;

/// The default number of power cuts of a case.
pub const CUTS: u32 = 30;
/// The longest time from the clients' recovery, or from the brokers' start, to the next cut.
const DELAY_MAX_MS: u64 = 3_000;
/// The same for one in [`LATE_ONE_IN`] cuts. It spans the kernel's write-back, the brokers'
/// checkpoints and the DeleteRecords of Kafka Streams.
const LATE_DELAY_MAX_MS: u64 = 60_000;
const LATE_ONE_IN: u64 = 6;
/// One in this many recoveries is interrupted by the next cut.
const INTERRUPTED_ONE_IN: u64 = 4;

/// The parameters of a run.
#[derive(Clone, Copy, Debug)]
pub struct Options<'a> {
    /// The broker binary.
    pub broker: &'a Path,
    /// The number of power cuts of a case.
    pub cuts: u32,
    /// Selects the moments of the cuts. It does not reproduce the timing of the processes.
    pub seed: u64,
}

struct Case {
    name: &'static str,
    brokers: usize,
    run: fn(&mut Machines, Options<'_>) -> Result<()>,
}

const CASES: &[Case] = &[
    Case { name: "flushes", brokers: 3, run: |machines, _| flushes::check(machines) },
    Case { name: "flushes-one-broker", brokers: 1, run: |machines, _| flushes::check(machines) },
    Case { name: "three-brokers", brokers: 3, run: keep_volumes },
    Case { name: "one-broker", brokers: 1, run: keep_volumes },
    Case { name: "lost-volume", brokers: 3, run: lose_volume },
];

impl<'a> Options<'a> {
    /// [`CUTS`] cuts, at other moments in each run.
    pub fn new(broker: &'a Path) -> Self {
        Self { broker, cuts: CUTS, seed: kafka::now_ms().unsigned_abs() }
    }

    /// A number below `bound` that depends only on the seed and the arguments.
    fn random(self, purpose: &str, cut: u32, bound: u64) -> u64 {
        let digest = cache::sha256(format!("{} {purpose} {cut}", self.seed));
        digest.iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte)) % bound
    }
}

/// Runs the named cases (all if empty), each on a fresh cluster.
///
/// # Errors
///
/// Fails if a name is unknown.
pub fn run(options: Options<'_>, names: &[&str]) -> Result<Tally> {
    let valid_names: Vec<&str> = CASES.iter().map(|case| case.name).collect();
    for name in names {
        ensure!(valid_names.contains(name), "unknown case {name}; expected one of {valid_names:?}");
    }
    let system = System::Barnabas(options.broker.to_owned());
    let mut tally = Tally::default();
    for case in CASES.iter().filter(|case| names.is_empty() || names.contains(&case.name)) {
        println!("  {} …", case.name);
        tally.check(case.name, || {
            let mut machines = Machines::start(&system, case.brokers)?;
            (case.run)(&mut machines, options).map_err(|it| machines.cluster.with_log_tails(&it))
        });
    }
    Ok(tally)
}

fn keep_volumes(machines: &mut Machines, options: Options<'_>) -> Result<()> {
    cut_under_load(machines, options, None)
}

/// After one cut of the first half, a partition's leader never returns.
fn lose_volume(machines: &mut Machines, options: Options<'_>) -> Result<()> {
    let cut = 1 + options.random("loss", 0, options.cuts.div_ceil(2).max(1).into());
    cut_under_load(machines, options, Some(cut.try_into()?))
}

fn cut_under_load(machines: &mut Machines, options: Options<'_>, loss: Option<u32>) -> Result<()> {
    println!("    --cuts {} --seed {}", options.cuts, options.seed);
    let mut workload = Workload::start(&machines.cluster)?;
    workload.await_progress(machines).context("before the first cut")?;
    let mut is_recovered = true;
    for cut in 1..=options.cuts {
        let is_late = is_recovered && options.random("late", cut, LATE_ONE_IN) == 0;
        let delay_max_ms = if is_late { LATE_DELAY_MAX_MS } else { DELAY_MAX_MS };
        std::thread::sleep(Duration::from_millis(options.random("delay", cut, delay_max_ms)));
        let is_loss = loss == Some(cut);
        if is_loss {
            let leader = machines.cluster.topic(INPUT)?.first().context("no partition")?.leader;
            println!("    cut {cut}: broker {leader}, the leader of {INPUT}-0, never returns");
            machines.abandon_at_next_cut(leader);
        }
        machines.cut_power().context(format!("cut {cut}"))?;
        // Two outages in a row at most, which stay within the clients' default timeouts.
        let must_recover = !is_recovered || is_loss || loss == Some(cut + 1) || cut == options.cuts;
        is_recovered = must_recover || options.random("interrupt", cut, INTERRUPTED_ONE_IN) > 0;
        if is_recovered {
            let took = workload.await_progress(machines).context(format!("after cut {cut}"))?;
            println!("    cut {cut}: all clients continue after {took:.1?}");
        } else {
            println!("    cut {cut}: the next one does not wait for the recovery");
        }
        if is_loss || cut == options.cuts {
            machines.await_in_sync(&Workload::topics()).context(format!("after cut {cut}"))?;
        }
    }
    workload.verify(&machines.cluster)
}
