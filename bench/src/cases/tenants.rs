//! `make bench-tenants`: isolation from a noisy neighbour, metering, and the cost of tenants.

mod brokers;
mod client;
mod isolation;
mod metering;
mod overhead;

use std::path::PathBuf;
use std::time::Duration;

use barnabas_testkit::error::Result;
use barnabas_testkit::{artifacts, ensure};

use super::session::Session;
use crate::comparison::{Baseline, Options};
use crate::report::{Side, files, markdown};
use client::{FLOODS, Flood};

/// What to measure.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The binary to measure. `None` builds the release.
    pub broker: Option<PathBuf>,
    /// A binary to compare with. It need not support tenants.
    pub against: Option<PathBuf>,
    /// Some of [`parts`]. Empty selects all.
    pub parts: Vec<String>,
    /// The length of a flood, and the total load time of each side of an overhead comparison.
    pub seconds: u32,
    /// Scales the rates of the floods.
    pub rate_percent: u32,
}

impl Default for Plan {
    fn default() -> Self {
        Self { broker: None, against: None, parts: Vec::new(), seconds: 30, rate_percent: 100 }
    }
}

/// The names of the parts. `floods` selects every flood.
pub fn parts() -> Vec<&'static str> {
    FLOODS.iter().map(|flood| flood.name).chain(["floods", "metering", "overhead"]).collect()
}

/// Runs the selected parts and writes `tenants.json`.
///
/// # Errors
///
/// Fails if the quiet tenant saw an error or a leader change, a flood missed its rate, or metering
/// is inaccurate. The baseline's failures under a flood are only reported.
pub fn run(plan: &Plan) -> Result<()> {
    let against = plan.against.clone().map_or(Baseline::Apache, Baseline::Binary);
    let options = Options { against, broker: plan.broker.clone(), ..Options::default() };
    let dir = artifacts::target().join("bench");
    let mut session = Session::new("tenants", &options, true, &dir)?;
    let tolerated = measure(&mut session, plan)?;
    let report = session.finish(true);
    files::save(&report, &dir)?;
    println!("\n{}\nwrote tenants.json to {}", markdown::section(&report), dir.display());
    ensure!(report.failures.len() == tolerated, "{}", report.failures.join("; "));
    Ok(())
}

/// All parts, without another binary.
pub(super) fn run_case(session: &mut Session) -> Result<()> {
    session.systems.retain(|(side, _)| *side == Side::Candidate);
    session.report.previous = None;
    let plan = Plan { seconds: session.scaled(30, 2), ..Plan::default() };
    measure(session, &plan).map(drop)
}

/// Returns the number of floods that the earlier binary failed.
fn measure(session: &mut Session, plan: &Plan) -> Result<usize> {
    let time = Duration::from_secs(plan.seconds.into());
    session.time_limit += 30 * time;
    let selects = |name: &str| plan.parts.is_empty() || plan.parts.iter().any(|it| it == name);
    let mut systems = session.systems.clone();
    let mut tolerated = 0;
    for flood in FLOODS.into_iter().filter(|flood| selects("floods") || selects(flood.name)) {
        let flood = Flood { rate: flood.rate * f64::from(plan.rate_percent) / 100.0, ..flood };
        for (side, system) in &systems {
            let what = format!("{}, quiet tenant alone", flood.name);
            let prepare = |_: &mut Session| isolation::Turn::prepare(system, flood, time);
            let Some(turn) = session.attempt(*side, &what, prepare) else { continue };
            let outcome = session.attempt(*side, flood.name, |it| turn.run(&mut it.report, *side));
            tolerated += usize::from(outcome.is_none() && *side == Side::Previous);
        }
        systems.reverse();
    }
    let candidate = session.candidate()?;
    if selects("metering") {
        session
            .attempt(Side::Candidate, "metering", |it| metering::run(&mut it.report, &candidate));
    }
    if selects("overhead") {
        for (side, reference) in &systems {
            let tenants = if *side == Side::Candidate { 1_000 } else { 0 };
            session.attempt(*side, "overhead", |it| {
                overhead::run(&mut it.report, reference, &candidate, tenants, time)
            });
        }
    }
    Ok(tolerated)
}
