//! Benchmark cases under the resource limits of a pod. Each case writes a report.

mod backlog;
mod deployment;
mod disk;
mod distant;
mod failover;
mod features;
mod idle_partitions;
mod java_client;
mod jit;
mod librdkafka;
mod link;
mod memory;
mod openmessaging;
mod partitions;
mod production;
mod replay;
pub mod schemas;
mod sendfile;
mod session;
mod small_requests;
pub mod tenants;
mod tiered;
mod traffic;
mod transactions;
mod volume;
mod watchdog;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::results::Tally;
use barnabas_testkit::{artifacts, ensure, repository};

use crate::comparison::{Baseline, Options};
use crate::report::{Environment, Metric, Report, Side, files, markdown};
use deployment::Deployment;
use session::Session;
use volume::IS_PRIVILEGED;

type Case = (&'static str, Peer, fn(&mut Session) -> Result<()>);

/// Whether a case also measures Apache Kafka.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Peer {
    None,
    Kafka,
    /// The case takes over the warm clusters of the preceding one.
    SharedKafka,
}

/// In the order of execution. Small requests come first, because they warm up a JVM fastest.
const CASES: [Case; 20] = [
    ("small-requests", Peer::SharedKafka, small_requests::run),
    ("openmessaging", Peer::SharedKafka, openmessaging::run),
    ("production", Peer::Kafka, production::run),
    ("backlog", Peer::Kafka, backlog::run),
    ("idle-partitions", Peer::None, idle_partitions::run),
    ("distant", Peer::None, distant::run),
    ("failover", Peer::Kafka, failover::run),
    ("tiered", Peer::None, tiered::run),
    ("partitions", Peer::None, partitions::run),
    ("features", Peer::Kafka, features::run),
    ("restart", Peer::Kafka, partitions::run_small),
    ("replay", Peer::Kafka, replay::run),
    ("memory", Peer::Kafka, memory::run),
    ("transactions", Peer::Kafka, transactions::run),
    ("limited-disk", Peer::Kafka, disk::run_limited),
    ("device-writes", Peer::Kafka, disk::run_counted),
    ("uploads", Peer::None, tiered::run_uploads),
    ("schemas", Peer::None, schemas::run_case),
    ("tenants", Peer::None, tenants::run_case),
    ("link", Peer::Kafka, link::run),
];
/// This many of the first cases run by default.
const DEFAULT_CASES: usize = 10;
const PRIVILEGED_CASES: [&str; 5] =
    ["distant", "replay", "memory", "limited-disk", "device-writes"];
/// The cases that start brokers without [`Options::configs`].
const FIXED_CONFIG_CASES: [&str; 5] = ["distant", "features", "schemas", "tenants", "link"];
/// The report of [`publish_scalability`].
const SCALABILITY: &str = "scalability";

/// The cases to run, and where their results go.
#[derive(Clone, Debug)]
pub struct Selection {
    /// Some of [`names`]. Empty selects the default cases.
    pub cases: Vec<String>,
    /// Skips Apache Kafka.
    pub barnabas_only: bool,
    /// Also writes the results to the documentation.
    pub publish: bool,
}

/// The names of all cases.
pub fn names() -> [&'static str; CASES.len()] {
    CASES.map(|(name, ..)| name)
}

/// Runs the selected cases one after another.
///
/// # Errors
///
/// Fails if a case failed, after running the others.
pub fn run(options: &Options, selection: &Selection) -> Result<()> {
    let is_full = !options.quick && !selection.barnabas_only && options.against == Baseline::Apache;
    ensure!(
        is_full || !selection.publish,
        "--publish needs a full comparison with Apache Kafka: \
         remove --quick, --barnabas-only, --against and --control"
    );
    ensure!(
        options.configs.is_empty() || !selection.publish,
        "--publish needs the default settings: remove --config"
    );
    let has_commits = options.broker.is_some() == options.commit.is_some()
        && options.previous.is_some() == options.previous_commit.is_some();
    ensure!(
        has_commits || !selection.publish,
        "--publish needs --commit with --broker, and --previous-commit with --previous"
    );
    for name in &selection.cases {
        ensure!(names().contains(&name.as_str()), "unknown case {name}: choose from {:?}", names());
    }
    if !*IS_PRIVILEGED {
        ensure!(!selection.publish, "--publish needs cgroups and loop devices: run as root");
        println!("cannot create cgroups or loop devices: brokers run without limits");
    }
    let (mut tally, mut shared) = (Tally::default(), Vec::new());
    for (index, case) in CASES.into_iter().enumerate() {
        let (name, peer, _) = case;
        let is_default = selection.cases.is_empty() && index < DEFAULT_CASES;
        if !is_default && !selection.cases.iter().any(|it| it == name) {
            continue;
        }
        if peer == Peer::None && options.against == Baseline::Itself {
            println!("skipping {name}, which does not measure Apache Kafka");
            continue;
        }
        if !*IS_PRIVILEGED && PRIVILEGED_CASES.contains(&name) {
            ensure!(is_default, "{name} needs privileges: run as root");
            println!("skipping {name}, which needs root");
            continue;
        }
        if !options.configs.is_empty() && FIXED_CONFIG_CASES.contains(&name) {
            ensure!(is_default, "{name} does not support --config");
            println!("skipping {name}, which does not support --config");
            continue;
        }
        if peer != Peer::SharedKafka {
            shared.clear();
        }
        println!("{name}");
        tally.check(name, || run_case(case, options, selection, &mut shared));
    }
    tally.conclude()
}

/// The cases, and whether their published results must include Apache Kafka.
fn published() -> Vec<(&'static str, bool)> {
    let cases = CASES.map(|(name, peer, _)| (name, peer != Peer::None));
    cases.into_iter().chain([(SCALABILITY, false)]).collect()
}

/// Publishes the memory per resource that the `scalability` command measured at `commit`.
///
/// # Errors
///
/// Fails if a file is malformed or cannot be written.
pub fn publish_scalability(commit: String, memory_kib: &[(&str, f64)]) -> Result<()> {
    let mut report = Report {
        case: SCALABILITY.to_owned(),
        is_complete: true,
        environment: Environment { commit, ..Environment::detect() },
        candidate: "Barnabas".to_owned(),
        ..Report::default()
    };
    for &(what, kib) in memory_kib {
        report.record(Side::Candidate, what, Metric::cost("memory", "KiB each"), kib)?;
    }
    files::save(&report, &repository().join(files::PUBLISHED))?;
    render()
}

/// Regenerates the documentation's tables and chart from the published JSON files.
///
/// # Errors
///
/// Fails if a file is malformed or cannot be written.
pub fn render() -> Result<()> {
    for (path, content) in files::documentation(repository(), &published())? {
        std::fs::write(&path, content).context(path.display())?;
    }
    Ok(())
}

fn run_case(
    (name, peer, measure): Case,
    options: &Options,
    selection: &Selection,
    shared: &mut Vec<Deployment>,
) -> Result<()> {
    let dir = artifacts::target().join("bench");
    let mut session = Session::new(name, options, selection.barnabas_only, &dir)?;
    if peer == Peer::None {
        session.without_kafka();
    }
    session.shared.append(shared);
    let outcome = measure(&mut session);
    shared.append(&mut session.shared);
    let report = session.finish(outcome.is_ok());
    println!("\n{}", markdown::section(&report));
    files::save_with_chart(&report, &dir)?;
    println!("wrote {name}.json and {name}.svg to {}", dir.display());
    outcome?;
    if selection.publish && !report.rows.is_empty() {
        files::save(&report, &repository().join(files::PUBLISHED))?;
        render()?;
    }
    ensure!(report.failures.is_empty(), "{}", report.failures.join("; "));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documentation_matches_published_results() {
        for (path, content) in files::documentation(repository(), &published()).unwrap() {
            let is_current = std::fs::read_to_string(&path).unwrap() == content;
            assert!(is_current, "{}: run make e2e ARGS='bench --render'", path.display());
        }
    }

    #[test]
    fn publishes_only_full_comparisons() {
        for (quick, barnabas_only, against) in [
            (true, false, Baseline::Apache),
            (false, true, Baseline::Apache),
            (false, false, Baseline::Itself),
        ] {
            let selection = Selection { cases: Vec::new(), barnabas_only, publish: true };
            assert!(run(&Options { quick, against, ..Options::default() }, &selection).is_err());
        }
    }

    #[test]
    fn publishes_only_default_settings() {
        let selection = Selection { cases: Vec::new(), barnabas_only: false, publish: true };
        let options = Options { configs: vec!["a=b".to_owned()], ..Options::default() };
        assert!(run(&options, &selection).unwrap_err().to_string().contains("--config"));
    }

    #[test]
    fn publishes_only_binaries_with_commits() {
        let selection = Selection { cases: Vec::new(), barnabas_only: false, publish: true };
        for (broker, previous) in [(Some("new".into()), None), (None, Some("old".into()))] {
            let error = run(&Options { broker, previous, ..Options::default() }, &selection);
            assert!(error.unwrap_err().to_string().contains("--commit"));
        }
    }
}
