//! Runs tests side by side, each as a process in a folder of its own: some write files.

use std::collections::{BTreeMap, VecDeque};
use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::time::Instant;

use barnabas_testkit::error::{Context, Failure, Result};

use super::Verdict;

/// How long one test may take, in seconds.
const TEST_MAX: &str = "1800";
/// Tests that run whole. In the others `-Q` leaves out what takes long: too little would be left of
/// these.
const WHOLE: [&str; 34] = [
    "0018", "0022", "0026", "0030", "0045", "0050", "0061", "0077", "0081", "0082", "0089", "0094",
    "0102", "0103", "0113", "0122", "0127", "0132", "0135", "0137", "0142", "0170", "0171", "0172",
    "0173", "0174", "0175", "0176", "0177", "0178", "0179", "0180", "0181", "0185",
];
/// Tests share the CPU, and Kafka's scripts take seconds to start.
const TIMEOUTS: &str = "test.timeout.multiplier=3";
/// What the tests take the broker for.
const KAFKA_VERSION: &str = "4.2.0";

/// What all tests need.
pub(super) struct Runner<'a> {
    /// The folder of librdkafka.
    pub built: &'a Path,
    /// The folder of Kafka's scripts.
    pub scripts: &'a Path,
    /// Where the tests get their folders.
    pub folder: &'a Path,
    /// Only tests whose name contains one of these are run; all if there is none.
    pub only: &'a [String],
    /// Tests that are not run, with the reasons.
    pub skipped: &'a BTreeMap<String, String>,
    /// What became of them.
    pub verdict: &'a Mutex<Verdict>,
}

/// A test, and how its clients connect.
#[derive(Clone)]
pub(super) struct Test {
    /// What it is called in reports.
    pub name: String,
    pub number: String,
    /// Settings of its clients, a line each.
    pub settings: String,
    /// Its additional environment variables.
    pub environment: Vec<(&'static str, String)>,
}

/// How a test ended that did not fail.
enum Outcome {
    Passed,
    /// No part of it was run, for this reason.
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

    /// The same test with consumers that join groups by the protocol of KIP-848.
    pub(super) fn with_consumer_protocol(mut self) -> Self {
        self.name += " consumer";
        self.environment.push(("TEST_CONSUMER_GROUP_PROTOCOL", "consumer".to_owned()));
        self
    }

    /// Those parts of a test that want a broker which makes topics only when it is asked to.
    pub(super) fn without_auto_create(mut self) -> Self {
        self.name += " noautocreate";
        self.environment.push(("TEST_SCENARIO", "noautocreate".to_owned()));
        self
    }
}

impl Runner<'_> {
    /// Whether a test is run.
    pub(super) fn wants(&self, test: &Test) -> bool {
        let is_asked_for = self.only.iter().any(|only| test.name.contains(only.as_str()));
        (self.only.is_empty() || is_asked_for) && !self.skipped.contains_key(&test.number)
    }

    /// Runs the tests that were asked for, so many at a time.
    pub(super) fn run(&self, tests: Vec<Test>, workers: usize) {
        let queue: VecDeque<Test> = tests.into_iter().filter(|test| self.wants(test)).collect();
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
            let Ok(mut verdict) = self.verdict.lock() else { return };
            match outcome {
                Ok(Outcome::Passed) => {
                    println!("ok    {} ({seconds:.1} s)", test.name);
                    verdict.passed += 1;
                }
                Ok(Outcome::Skipped(reason)) => println!("skip  {}: {reason}", test.name),
                Err(error) => {
                    println!("FAIL  {} ({seconds:.1} s): {error}", test.name);
                    verdict.failed.push(format!("{}: {error}", test.name));
                }
            }
        }
    }

    fn test(&self, test: &Test) -> Result<Outcome> {
        let folder = self.folder.join(&test.name);
        fs::create_dir_all(&folder)?;
        fs::write(folder.join("test.conf"), format!("{TIMEOUTS}\n{}", test.settings))?;
        // 0097 has certificates there.
        symlink(self.built.join("tests/fixtures"), folder.join("fixtures"))?;
        let libraries = format!("{0}/src:{0}/src-cpp", self.built.display());
        let is_whole = WHOLE.contains(&test.number.as_str());
        let output = Command::new("timeout")
            .arg(TEST_MAX)
            .arg(self.built.join("tests/test-runner"))
            .args((!is_whole).then_some("-Q"))
            // Without parts that need no broker: they ask ports where anybody may listen.
            .args(["-L", "-p1"])
            .current_dir(&folder)
            .env("LD_LIBRARY_PATH", libraries)
            .env("TESTS", &test.number)
            .env("TEST_KAFKA_VERSION", KAFKA_VERSION)
            .env("KAFKA_PATH", self.scripts)
            .envs(test.environment.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null())
            .output()
            .context(&test.name)?;
        let said = String::from_utf8_lossy(&output.stdout).into_owned()
            + &String::from_utf8_lossy(&output.stderr);
        // Without the option -a the runner's status is 0 although a part of a test failed.
        if output.status.success() && !said.contains(" FAILED |") {
            return Ok(outcome(&said));
        }
        Err(Failure::new(format!("{}\n{}", output.status, reasons(&said))))
    }
}

/// Whether any part was run, by the summary at the end. A part that cannot run where it is counts
/// as no failure there.
fn outcome(said: &str) -> Outcome {
    let mut parts = said.lines().filter(|line| !line.contains("<MAIN>"));
    if parts.any(|line| line.contains(" PASSED |")) {
        return Outcome::Passed;
    }
    let reason = said.lines().find_map(|line| line.split_once("SKIPPING TEST: "));
    Outcome::Skipped(reason.map_or("no part of it is for this broker", |(_, it)| it).to_owned())
}

/// The lines that show why a test failed.
fn reasons(said: &str) -> String {
    let lines: Vec<&str> = said.lines().collect();
    let marked = lines.iter().enumerate().filter(|(_, line)| line.contains("### Test"));
    let excerpt: Vec<&str> =
        marked.flat_map(|(at, _)| lines[at..lines.len().min(at + 2)].to_vec()).take(8).collect();
    let last = &lines[lines.len().saturating_sub(3)..];
    if excerpt.is_empty() { last.join("\n") } else { excerpt.join("\n") }
}
