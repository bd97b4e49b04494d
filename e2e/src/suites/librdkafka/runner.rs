//! Runs tests concurrently, each in its own process and directory, because some write files.

use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::time::Instant;

use barnabas_testkit::error::{Context, Failure, Result};

use super::SuiteReport;

/// How long one test may take, in seconds.
const TEST_TIMEOUT: &str = "1800";
/// Tests that run in full, because quick mode (`-Q`) would skip too much of them.
const FULL: [&str; 34] = [
    "0018", "0022", "0026", "0030", "0045", "0050", "0061", "0077", "0081", "0082", "0089", "0094",
    "0102", "0103", "0113", "0122", "0127", "0132", "0135", "0137", "0142", "0170", "0171", "0172",
    "0173", "0174", "0175", "0176", "0177", "0178", "0179", "0180", "0181", "0185",
];
/// Tests share the CPU, and Kafka's scripts take seconds to start.
const TIMEOUTS: &str = "test.timeout.multiplier=3";
/// The broker version that the tests assume.
const KAFKA_VERSION: &str = "4.2.0";

/// State shared by all tests.
pub(super) struct Runner<'a> {
    /// The librdkafka build directory.
    pub built: &'a Path,
    /// The directory of Kafka's scripts.
    pub scripts: &'a Path,
    /// Parent of the tests' working directories.
    pub dir: &'a Path,
    /// Only tests whose name contains one of these are run; all if there is none.
    pub only: &'a [String],
    /// Tests that are not run, with the reasons.
    pub skipped: &'a BTreeMap<String, String>,
    pub report: &'a Mutex<SuiteReport>,
}

/// A test, and how its clients connect.
#[derive(Clone)]
pub(super) struct Test {
    /// The name in reports.
    pub name: String,
    pub number: String,
    /// Client properties, one per line.
    pub settings: String,
    /// Additional environment variables.
    pub environment: Vec<(&'static str, String)>,
}

/// The result of a test that did not fail.
enum TestOutcome {
    Passed,
    /// No subtest ran, for this reason.
    Skipped(String),
}

impl Test {
    /// A test whose clients need nothing but an address.
    pub(super) fn plaintext(number: &str, bootstrap: &str) -> Self {
        Self {
            name: number.to_owned(),
            number: number.to_owned(),
            settings: format!("bootstrap.servers={bootstrap}\n"),
            environment: vec![("BROKERS", bootstrap.to_owned())],
        }
    }

    /// Uses the KIP-848 consumer protocol.
    pub(super) fn with_consumer_protocol(mut self) -> Self {
        self.name += " consumer";
        self.environment.push(("TEST_CONSUMER_GROUP_PROTOCOL", "consumer".to_owned()));
        self
    }

    /// Selects the subtests that need topic auto-creation disabled.
    pub(super) fn without_auto_create(mut self) -> Self {
        self.name += " noautocreate";
        self.environment.push(("TEST_SCENARIO", "noautocreate".to_owned()));
        self
    }
}

impl Runner<'_> {
    pub(super) fn is_selected(&self, test: &Test) -> bool {
        let is_named = self.only.iter().any(|only| test.name.contains(only.as_str()));
        (self.only.is_empty() || is_named) && !self.skipped.contains_key(&test.number)
    }

    /// Runs the selected tests, `workers` at a time.
    pub(super) fn run(&self, tests: Vec<Test>, workers: usize) {
        let queue: VecDeque<Test> =
            tests.into_iter().filter(|test| self.is_selected(test)).collect();
        let queue = Mutex::new(queue);
        std::thread::scope(|scope| {
            for _ in 0..workers {
                scope.spawn(|| self.work(&queue));
            }
        });
    }

    fn work(&self, queue: &Mutex<VecDeque<Test>>) {
        loop {
            let next = queue.lock().ok().and_then(|mut queue| queue.pop_front());
            let Some(test) = next else { return };
            let started = Instant::now();
            let outcome = self.test(&test);
            let seconds = started.elapsed().as_secs_f64();
            let Ok(mut report) = self.report.lock() else { return };
            match outcome {
                Ok(TestOutcome::Passed) => {
                    println!("ok    {} ({seconds:.1} s)", test.name);
                    report.passed += 1;
                }
                Ok(TestOutcome::Skipped(reason)) => println!("skip  {}: {reason}", test.name),
                Err(error) => {
                    println!("FAIL  {} ({seconds:.1} s): {error}", test.name);
                    report.failed.push(format!("{}: {error}", test.name));
                }
            }
        }
    }

    fn test(&self, test: &Test) -> Result<TestOutcome> {
        let dir = self.dir.join(&test.name);
        fs::create_dir_all(&dir)?;
        fs::write(dir.join("test.conf"), format!("{TIMEOUTS}\n{}", test.settings))?;
        // 0097 has certificates there.
        symlink(self.built.join("tests/fixtures"), dir.join("fixtures"))?;
        let libraries = format!("{0}/src:{0}/src-cpp", self.built.display());
        let is_full = FULL.contains(&test.number.as_str());
        let output = Command::new("timeout")
            .arg(TEST_TIMEOUT)
            .arg(self.built.join("tests/test-runner"))
            .args((!is_full).then_some("-Q"))
            // Skip local subtests, which connect to ports that other processes may use.
            .args(["-L", "-p1"])
            .current_dir(&dir)
            .env("LD_LIBRARY_PATH", libraries)
            .env("TESTS", &test.number)
            .env("TEST_KAFKA_VERSION", KAFKA_VERSION)
            .env("KAFKA_PATH", self.scripts)
            .envs(test.environment.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null())
            .output()
            .context(&test.name)?;
        let log = String::from_utf8_lossy(&output.stdout).into_owned()
            + &String::from_utf8_lossy(&output.stderr);
        // Without the option -a the runner's status is 0 although a part of a test failed.
        if output.status.success() && !log.contains(" FAILED |") {
            return Ok(outcome(&log));
        }
        Err(Failure::new(format!("{}\n{}", output.status, reasons(&log))))
    }
}

/// Determines from the summary whether any subtest ran. Inapplicable subtests do not fail.
fn outcome(log: &str) -> TestOutcome {
    let mut parts = log.lines().filter(|line| !line.contains("<MAIN>"));
    if parts.any(|line| line.contains(" PASSED |")) {
        return TestOutcome::Passed;
    }
    let reason = log.lines().find_map(|line| line.split_once("SKIPPING TEST: "));
    TestOutcome::Skipped(
        reason.map_or("no subtest applies to this broker", |(_, it)| it).to_owned(),
    )
}

/// The lines that show why a test failed.
fn reasons(log: &str) -> String {
    let lines: Vec<&str> = log.lines().collect();
    let marked = lines.iter().enumerate().filter(|(_, line)| line.contains("### Test"));
    let excerpt: Vec<&str> =
        marked.flat_map(|(at, _)| lines[at..lines.len().min(at + 2)].to_vec()).take(8).collect();
    let last = &lines[lines.len().saturating_sub(3)..];
    if excerpt.is_empty() { last.join("\n") } else { excerpt.join("\n") }
}
