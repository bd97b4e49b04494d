//! `make bench`: our broker and another one side by side, in turns, under the same loads. The other
//! one is Apache Kafka 4.3.1 unless an earlier binary of ours is given. Machines differ, and so do
//! absolute figures: what counts are the ratios.

mod cluster;
mod comparison;
mod consume;
mod coordinators;
mod handshakes;
mod load;
mod measure;
mod measurements;
mod openmessaging;
mod security;
mod sendfile;
mod server;

use std::collections::BTreeMap;
use std::time::Instant;

use barnabas_testkit::error::Result;
use barnabas_testkit::progress::step;
use barnabas_testkit::system::System;

use comparison::{Rival, order};
use measure::Times;
use measurements::{Figures, figure, middle, name};

pub use comparison::{Against, Options};

/// What a figure is to reach.
#[derive(Clone, Copy)]
enum Target {
    /// At most this share of Apache Kafka's.
    ShareAtMost(f64),
    /// At least this multiple of Apache Kafka's.
    MultipleAtLeast(f64),
    /// At most this, whatever Apache Kafka does.
    AtMost(f64),
    /// At least this, whatever Apache Kafka does.
    AtLeast(f64),
    /// No target: for information.
    None,
    /// No target and no broker: shown beside this figure of Apache Kafka.
    Beside(&'static str),
}

const TARGETS: &[(&str, Target)] = &[
    (name::PRODUCE_CPU, Target::ShareAtMost(0.35)),
    (name::PRODUCE_PEAK, Target::MultipleAtLeast(1.5)),
    (name::PACED_PEAK, Target::None),
    (name::CONSUME_CPU, Target::ShareAtMost(0.25)),
    (name::CONSUME_FLOOR, Target::Beside(name::CONSUME_CPU)),
    (name::CONSUME_PEAK, Target::None),
    (name::CONSUME_SINGLY_CPU, Target::None),
    (name::SINGLE_4K_CPU, Target::ShareAtMost(0.45)),
    (name::SINGLE_10K_CPU, Target::ShareAtMost(0.45)),
    (name::P50, Target::None),
    (name::P99, Target::ShareAtMost(0.2)),
    (name::P999, Target::ShareAtMost(0.2)),
    (name::RSS_IDLE, Target::AtMost(20.0)),
    (name::RSS_LOAD, Target::AtMost(80.0)),
    (name::START, Target::AtMost(150.0)),
    (name::RESTART, Target::AtMost(2_000.0)),
    (name::TLS_PRODUCE_CPU, Target::ShareAtMost(0.35)),
    (name::TLS_PRODUCE_PEAK, Target::None),
    (name::TLS_CONSUME_CPU, Target::ShareAtMost(0.5)),
    (name::TLS_FULL_CPU, Target::None),
    (name::TLS_RESUMED_CPU, Target::None),
    (name::SASL_PRODUCE_CPU, Target::ShareAtMost(0.35)),
    (name::SASL_PRODUCE_PEAK, Target::None),
    (name::SASL_CONSUME_CPU, Target::ShareAtMost(0.5)),
    (name::ACLS_PEAK, Target::AtLeast(97.0)),
    (name::TRANSACTIONS_PEAK, Target::MultipleAtLeast(1.5)),
    (name::TRANSACTIONS_CPU, Target::ShareAtMost(0.4)),
    (name::COMMIT_P99, Target::ShareAtMost(0.5)),
    (name::REBALANCE, Target::ShareAtMost(0.5)),
    (name::JAVA_SHARE, Target::MultipleAtLeast(1.5)),
    (name::RSS_GROUPS, Target::AtMost(100.0)),
    (name::CLUSTER_CPU, Target::ShareAtMost(0.4)),
    (name::CLUSTER_PEAK, Target::MultipleAtLeast(2.0)),
    (name::CLUSTER_PACED_PEAK, Target::None),
    (name::CLUSTER_P50, Target::None),
    (name::CLUSTER_P99, Target::ShareAtMost(0.2)),
    (name::CLUSTER_P999, Target::None),
    (name::CLUSTER_PACED_CPU, Target::None),
    (name::CLUSTER_RSS, Target::None),
    (name::JAVA_PRODUCE, Target::None),
    (name::JAVA_PRODUCE_CPU, Target::None),
    (name::JAVA_CONSUME, Target::None),
];

/// The figures of all runs of one system.
type Runs = BTreeMap<&'static str, Vec<f64>>;

/// Runs everything and prints the tables.
///
/// # Errors
/// When a broker cannot be started or fails under load. A missed target is not a failure.
pub fn run(options: &Options) -> Result<()> {
    let (runs, times) = (options.runs(), options.times());
    let records = if options.quick { 200_000 } else { 1_000_000 };
    let begun = Instant::now();
    let rivals = options.rivals()?;
    let mut all = [Runs::new(), Runs::new()];
    for run in 1..=runs {
        println!("run {run} of {runs}");
        one_run(&rivals, &mut all, times, run)?;
    }
    println!("in turns");
    consume_in_turns(&rivals, &mut all, options.quick)?;
    // What was measured before is shown in any case.
    let others = in_turns(&SECURED, &rivals, &mut all, options)
        .and_then(|()| in_turns(&COORDINATED, &rivals, &mut all, options));
    // Those of a JVM take long.
    let is_quick = matches!(options.against, Against::Binary(_));
    for _ in 0..if is_quick { runs } else { 1 } {
        for (rival, runs) in rivals.iter().zip(&mut all) {
            let Rival { name, system } = rival;
            add(runs, step(&format!("{name}: restart"), || measure::restart(system))?);
            let opinion = || measure::java_tools(system, records);
            add(runs, step(&format!("{name}: Java's tools"), opinion)?);
        }
    }
    print_table(options, &rivals, &all);
    others?;
    openmessaging::run(&rivals, options)?;
    println!("{:.1} minutes", begun.elapsed().as_secs_f64() / 60.0);
    Ok(())
}

/// The same for three brokers, whose topic has three replicas of each partition.
///
/// # Errors
/// As [`run`].
pub fn run_cluster(options: &Options) -> Result<()> {
    let (runs, times) = (options.runs(), options.times());
    let begun = Instant::now();
    let rivals = options.rivals()?;
    let mut all = [Runs::new(), Runs::new()];
    for run in 1..=runs {
        println!("run {run} of {runs}");
        // Half of the first one's peak is the rate of both.
        for (rival, runs) in rivals.iter().zip(all.iter_mut()) {
            let what = format!("three brokers of {}: throughput", rival.name);
            add(runs, step(&what, || cluster::throughput(&rival.system, times))?);
        }
        let rate = half_of_peak(&all, name::CLUSTER_PACED_PEAK);
        for index in order(run) {
            let (Some(rival), Some(runs)) = (rivals.get(index), all.get_mut(index)) else {
                continue;
            };
            let what = format!("three brokers of {}: latency at {rate:.0} MB/s", rival.name);
            add(runs, step(&what, || cluster::latency(&rival.system, rate, times))?);
        }
    }
    print_table(options, &rivals, &all);
    println!("{:.1} minutes", begun.elapsed().as_secs_f64() / 60.0);
    Ok(())
}

/// Consuming alone.
///
/// # Errors
/// As [`run`].
pub fn run_consume(options: &Options) -> Result<()> {
    let rivals = options.rivals()?;
    let mut all = [Runs::new(), Runs::new()];
    consume_in_turns(&rivals, &mut all, options.quick)?;
    print_table(options, &rivals, &all);
    Ok(())
}

/// TLS, SASL and ACLs alone.
///
/// # Errors
/// As [`run`].
pub fn run_secured(options: &Options) -> Result<()> {
    let rivals = options.rivals()?;
    let mut all = [Runs::new(), Runs::new()];
    let outcome = in_turns(&SECURED, &rivals, &mut all, options);
    print_table(options, &rivals, &all);
    outcome
}

/// What coordinators do, alone.
///
/// # Errors
/// As [`run`].
pub fn run_coordinated(options: &Options) -> Result<()> {
    let rivals = options.rivals()?;
    let mut all = [Runs::new(), Runs::new()];
    let outcome = in_turns(&COORDINATED, &rivals, &mut all, options);
    print_table(options, &rivals, &all);
    outcome
}

/// The workloads of the OpenMessaging Benchmark alone.
///
/// # Errors
/// As [`run`].
pub fn run_openmessaging(options: &Options) -> Result<()> {
    openmessaging::run(&options.rivals()?, options)
}

fn consume_in_turns(rivals: &[Rival; 2], all: &mut [Runs; 2], quick: bool) -> Result<()> {
    let passes = if quick { 5 } else { 15 };
    let what = format!("consume, {passes} passes");
    for pass in step(&what, || consume::in_turns(rivals, passes))? {
        for (runs, figures) in all.iter_mut().zip(pass) {
            add(runs, figures);
        }
    }
    Ok(())
}

type Measure = fn(&System, Times) -> Result<Figures>;

const SECURED: [(&str, Measure); 4] = [
    ("TLS", security::tls),
    ("TLS handshakes", handshakes::handshakes),
    ("TLS and SCRAM", security::scram),
    ("ACLs", security::acls),
];
const COORDINATED: [(&str, Measure); 4] = [
    ("transactions", coordinators::transactions),
    ("rebalances", coordinators::rebalance),
    ("a share group", coordinators::share),
    ("many groups", coordinators::groups),
];

fn in_turns(
    measures: &[(&str, Measure)],
    rivals: &[Rival; 2],
    all: &mut [Runs; 2],
    options: &Options,
) -> Result<()> {
    let times = options.times();
    let is_ours = matches!(options.against, Against::Binary(_));
    for run in 1..=options.runs() {
        for index in order(run) {
            let (Some(rival), Some(runs)) = (rivals.get(index), all.get_mut(index)) else {
                continue;
            };
            let Rival { name, system } = rival;
            for (what, measure) in measures {
                match step(&format!("{name}: {what}"), || measure(system, times)) {
                    // An earlier release may not have it.
                    Err(error) if is_ours => println!("left out: {error}"),
                    figures => add(runs, figures?),
                }
            }
        }
    }
    Ok(())
}

fn one_run(rivals: &[Rival; 2], all: &mut [Runs; 2], times: Times, run: u32) -> Result<()> {
    for (Rival { name, system }, runs) in rivals.iter().zip(all.iter_mut()) {
        add(runs, step(&format!("{name}: start"), || measure::start(system))?);
        add(runs, step(&format!("{name}: throughput"), || measure::throughput(system, times))?);
    }
    let rate = half_of_peak(all, name::PACED_PEAK);
    for index in order(run) {
        let (Some(rival), Some(runs)) = (rivals.get(index), all.get_mut(index)) else { continue };
        let what = format!("{}: latency at {rate:.0} MB/s", rival.name);
        add(runs, step(&what, || measure::latency(&rival.system, rate, times))?);
    }
    Ok(())
}

/// Half of the first one's peak.
fn half_of_peak([first, _]: &[Runs; 2], peak: &str) -> f64 {
    middle(first.get(peak).map_or(&[], Vec::as_slice)) / 2.0
}

fn add(runs: &mut Runs, figures: Figures) {
    for (name, value) in figures {
        runs.entry(name).or_default().push(value);
    }
}

fn print_table(options: &Options, [first, second]: &[Rival; 2], [theirs, ours]: &[Runs; 2]) {
    let is_kafka = options.against == Against::Apache;
    println!(
        "\n{:<48} {:>20} {:>20} {:>7}  {}",
        "median (lowest to highest)",
        first.name,
        second.name,
        "ratio",
        if is_kafka { "target" } else { "" }
    );
    for (name, target) in TARGETS {
        let other = if let Target::Beside(other) = target { other } else { name };
        let Some(own) = ours.get(name) else { continue };
        let Some(theirs) = theirs.get(other) else {
            println!("{name:<48} {:>20} {:>20}", "-", spread(own));
            continue;
        };
        let ratio = middle(own) / middle(theirs);
        println!(
            "{name:<48} {:>20} {:>20} {ratio:>6.2}x  {}",
            spread(theirs),
            spread(own),
            if is_kafka {
                judged(*target, middle(own), ratio)
            } else {
                compared(name, theirs, own).to_owned()
            }
        );
    }
}

fn judged(target: Target, value: f64, ratio: f64) -> String {
    let (met, text) = match target {
        Target::ShareAtMost(share) => (ratio <= share, format!("at most {share}x")),
        Target::MultipleAtLeast(multiple) => (ratio >= multiple, format!("at least {multiple}x")),
        Target::AtMost(most) => (value <= most, format!("at most {most}")),
        Target::AtLeast(least) => (value >= least, format!("at least {least}")),
        Target::None | Target::Beside(_) => return String::new(),
    };
    format!("{text} {}", if met { "met" } else { "MISSED" })
}

/// Whether the second one is better or worse by more than the runs of each differ.
fn compared(name: &str, first: &[f64], second: &[f64]) -> &'static str {
    if first.len() < 2 || second.len() < 2 {
        return "";
    }
    let more_is_better = name.ends_with("MB/s") || name.ends_with("records/s");
    let is_above = lowest(second) > highest(first);
    let is_below = highest(second) < lowest(first);
    match (is_above, is_below) {
        (false, false) => "",
        _ if is_above == more_is_better => "better",
        _ => "WORSE",
    }
}

fn lowest(values: &[f64]) -> f64 {
    values.iter().copied().fold(f64::INFINITY, f64::min)
}

fn highest(values: &[f64]) -> f64 {
    values.iter().copied().fold(f64::NEG_INFINITY, f64::max)
}

fn spread(values: &[f64]) -> String {
    if values.len() < 2 {
        return figure(middle(values));
    }
    format!("{} ({}-{})", figure(middle(values)), figure(lowest(values)), figure(highest(values)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_is_met_or_missed() {
        assert!(judged(Target::ShareAtMost(0.35), 9.0, 0.34).ends_with("met"));
        assert!(judged(Target::ShareAtMost(0.35), 9.0, 0.36).ends_with("MISSED"));
        assert!(judged(Target::MultipleAtLeast(1.5), 9.0, 1.6).ends_with("met"));
        assert!(judged(Target::AtMost(20.0), 21.0, 0.1).ends_with("MISSED"));
        // A figure that was never taken meets nothing.
        assert!(judged(Target::AtMost(20.0), f64::NAN, f64::NAN).ends_with("MISSED"));
    }

    #[test]
    fn what_differs_by_more_than_the_runs_do_is_better_or_worse() {
        let (slow, fast) = ([1.0, 2.0, 3.0], [4.0, 5.0, 6.0]);
        assert_eq!(compared("peak MB/s", &slow, &fast), "better");
        assert_eq!(compared("peak MB/s", &fast, &slow), "WORSE");
        assert_eq!(compared("10 k records/s, CPU s/GB", &slow, &fast), "WORSE");
        assert_eq!(compared("p99 ms", &fast, &slow), "better");
        assert_eq!(compared("p99 ms", &fast, &[3.0, 4.5]), "", "they overlap");
        assert_eq!(compared("p99 ms", &fast, &[1.0]), "", "one run says nothing of the noise");
    }

    #[test]
    fn the_middle_is_the_median() {
        assert!((middle(&[3.0, 1.0, 200.0]) - 3.0).abs() < f64::EPSILON);
        assert!(middle(&[]).is_nan());
    }
}
