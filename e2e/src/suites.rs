//! Runs the test suites of librdkafka and the rdkafka crate against the broker. Skipped tests are
//! listed with reasons in `e2e/clients/*/left-out.txt`.

mod librdkafka;
mod rdkafka;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use barnabas_testkit::error::{Context, Failure, Result};

/// A client test suite.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Suite {
    /// The tests of librdkafka 2.16.0, in C.
    Librdkafka,
    /// The tests of the rdkafka crate 0.39.
    Rdkafka,
}

/// The result of a suite.
#[derive(Debug, Default)]
pub struct SuiteReport {
    /// Tests that passed.
    pub passed: usize,
    /// Failed tests, each with its reason.
    pub failed: Vec<String>,
    /// Tests that were not run.
    pub left_out: usize,
}

/// Runs a suite against fresh brokers. `only` filters tests by substring; empty runs all.
///
/// # Errors
///
/// Fails if the suite cannot be built or a test fails.
pub fn run(suite: Suite, binary: &Path, only: &[String]) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let report = match suite {
        Suite::Librdkafka => librdkafka::run(binary, dir.path(), only)?,
        Suite::Rdkafka => rdkafka::run(binary, dir.path(), only)?,
    };
    for failure in &report.failed {
        println!("FAIL  {failure}");
    }
    let failed = report.failed.len();
    println!("{suite:?}: {} left out", report.left_out);
    println!("{} passed, {failed} failed", report.passed);
    if failed > 0 || report.passed == 0 {
        return Err(Failure::new("the suite failed"));
    }
    Ok(())
}

/// The tests that are not run, with the reasons: a line `NAME REASON` each.
fn left_out(suite: &str) -> Result<BTreeMap<String, String>> {
    let path = barnabas_testkit::repository().join("e2e/clients").join(suite).join("left-out.txt");
    let text = fs::read_to_string(&path).context(path.display())?;
    let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    Ok(lines
        .filter_map(|line| line.split_once(' '))
        .map(|(name, reason)| (name.to_owned(), reason.trim().to_owned()))
        .collect())
}
