//! `make test`: every check of the repository, in stages. One that fails does not stop those that
//! follow, so that one run reports all failures.

mod alerts;
mod beside;
mod report;

use std::io::{BufRead, BufReader, Read};
use std::num::NonZero;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::available_parallelism;
use std::time::Duration;

use crate::bed::Bed;
use crate::clients::{self, Target};
use crate::failure::{Context, Failure, Result};
use crate::faults::Setting;
use crate::system::System;
use crate::tally::Tally;
use crate::usage::Stopwatch;
use crate::{
    checkout, checkov, commands, deny, deployment, ensure, faults, frameworks, growth, hostile,
    page, partitions, program, promtool, rights, scenario, takeover, tools,
};
use beside::Beside;
use report::Report;

/// How much of the output of a failed stage is shown.
const SHOWN_LINES: usize = 120;
/// Parts of lines that the next ones explain, at most so many: of panics, of seeds and of checkov's
/// rules.
const EXPLAINED: [(&str, usize); 3] =
    [(" panicked at ", 6), (" FAILED; replay: ", 6), ("Check: ", 1)];
/// How Rust ends the message of a panic.
const END_OF_PANIC: [&str; 2] = ["note: ", "stack backtrace:"];
/// How the simulator's JSON begins, after the last seed.
const SUMMARY: &str = "{";
/// Largest binary of the command line, bytes.
const COMMAND_LINE_MAX: u64 = 15_000_000;
/// How long it may take to start on a fast machine.
const START_MAX: Duration = Duration::from_millis(10);

/// A stage: its name on the command line and in the heading, and what it does.
struct Stage {
    name: &'static str,
    heading: &'static str,
    run: fn(&mut Run) -> Result<Tally>,
}

/// These build what most others need, and keep the machine busy.
const FIRST: &[Stage] = &[
    Stage { name: "format", heading: "Format", run: format },
    Stage { name: "lints", heading: "Lints", run: lints },
    Stage { name: "dependencies", heading: "Licences and sources of crates", run: dependencies },
];

/// What others wait for: it may not be nicer than they are.
const BUILDING: &[Stage] =
    &[Stage { name: "build", heading: "Broker and command line as released", run: build }];

/// These need processor time as soon as they ask for it: tests of timeouts, and a Kubernetes, whose
/// clusters fall apart on a machine that is too busy.
const PROMPT: &[Stage] = &[
    Stage { name: "tests", heading: "Unit, property and budget tests, fuzz smoke", run: tests },
    Stage { name: "installations", heading: "Operator installed, replaced, removed", run: install },
];

/// This one, too. On few cores nothing but [`COMPUTING`] runs beside it.
const SCENARIOS: &[Stage] =
    &[Stage { name: "scenarios", heading: "Scenarios on a real Kubernetes", run: scenarios }];

/// These wait for processes for most of their time, and bear it when those are late. The two lists
/// run at the same time, and take about equally long. What needs a released broker comes last:
/// [`BUILDING`] runs beside them.
const PROCESSES: [&[Stage]; 2] = [
    &[
        Stage { name: "takeover", heading: "Directories of Apache Kafka and back", run: take_over },
        Stage { name: "alerts", heading: "Alerts under faults and during a roll", run: alerts },
        Stage { name: "growth", heading: "Many connections, groups and topics", run: growth },
        Stage {
            name: "partitions",
            heading: "Many partitions, few open files",
            run: many_partitions,
        },
    ],
    &[
        Stage { name: "clients", heading: "Clients of the field", run: client_matrix },
        Stage {
            name: "commands",
            heading: "The command line, against any Kafka",
            run: command_line,
        },
        Stage { name: "page", heading: "The page for developers in a browser", run: dev_page },
        Stage { name: "rights", heading: "Rights, as in Apache Kafka", run: access_control },
        Stage {
            name: "manifests",
            heading: "Hardening of what runs in Kubernetes",
            run: manifests,
        },
        Stage { name: "frameworks", heading: "Frameworks, exactly once", run: exactly_once },
        Stage { name: "tools", heading: "Java's tools on three brokers", run: java_tools },
    ],
];

/// These only compute, for as long as it takes.
const COMPUTING: &[Stage] = &[
    Stage { name: "simulation", heading: "Simulated clusters under faults", run: simulation },
    Stage { name: "bugs", heading: "Seeded bugs the simulator has to find", run: bugs },
];

/// These compare times or hold them to limits: nothing runs beside them.
const MEASURING: &[Stage] = &[
    Stage { name: "hostile", heading: "Hostile input beside an honest client", run: hostile_input },
    Stage { name: "cluster", heading: "Faults on three brokers", run: cluster },
];

/// How nice [`BUILDING`] and [`PROCESSES`] stages are to [`PROMPT`] ones, and [`COMPUTING`] ones to
/// all.
const NICENESS: [u8; 2] = [10, 19];
/// With so many cores, all but what measures can run at the same time.
const MANY_CORES: usize = 4;

/// What runs only when it is named: `tests` has all of it.
const QUICK: Stage = Stage { name: "quick", heading: "Tests that take seconds", run: quick_tests };
/// Parts of the names of tests that [`QUICK`] leaves out: they simulate, fuzz, crash a log at each
/// step, or wait for clusters.
const LONG_TESTS: &[&str] = &[
    "under_faults_",
    "the_same_seed_is_the_same_simulation",
    "targets_survive_mutated_inputs",
    "log::tests::crash::",
    "log::tests::clean_crash::",
    "nodes_go_on_while_their_tokens_and_the_key_behind_them_are_replaced",
    "static_voters_become_voters_of_the_log",
];
/// Stages that build programs in Go.
const WITH_GO: [&str; 4] = ["tests", "installations", "scenarios", "clients"];

fn stages() -> impl Iterator<Item = &'static Stage> {
    let [one, other] = PROCESSES;
    let all = [FIRST, BUILDING, PROMPT, SCENARIOS, one, other, COMPUTING, MEASURING];
    all.into_iter().flatten().chain([&QUICK])
}

/// Runs the stages of these names one after the other, or all if there are none, and prints a
/// summary. With a file, the summary goes there as JSON, and no failure of a stage is one of ours.
///
/// # Errors
/// When there is no stage of a name, or something failed.
pub fn run(names: &[String], file: Option<&Path>) -> Result<()> {
    if let Some(name) = names.iter().find(|name| !stages().any(|s| s.name == **name)) {
        let known: Vec<&str> = stages().map(|stage| stage.name).collect();
        return Err(Failure::new(format!("no stage {name}: there are {}", known.join(", "))));
    }
    program::require(&[("cargo", "Rust"), ("git", "git")])?;
    if names.is_empty() || names.iter().any(|name| WITH_GO.contains(&name.as_str())) {
        program::require(&[("go", "Go")])?;
    }
    let stopwatch = Stopwatch::start();
    let mut run = Run::default();
    if names.is_empty() {
        run.all();
    } else {
        run.each(stages().filter(|stage| names.iter().any(|name| name == stage.name)));
    }
    match file {
        Some(file) => run.report.write(file),
        None => run.report.print_summary(stopwatch.spent()),
    }
}

/// Stages that run, and what came of those before them.
#[derive(Default)]
struct Run {
    report: Report,
    /// What runs at the same time.
    beside: Vec<(&'static [Stage], Beside)>,
    /// CPU time of those that ended while a stage waited for them: they report it themselves.
    cpu_beside: Duration,
}

impl Run {
    fn all(&mut self) {
        self.each(FIRST);
        let ([one, other], [nice, nicest]) = (PROCESSES, NICENESS);
        let waiting = [BUILDING, one, other].map(|stages| (stages, nice));
        let computing = (COMPUTING, nicest);
        if available_parallelism().map_or(1, NonZero::get) < MANY_CORES {
            self.together(&[computing], |run| {
                run.together(&waiting, |run| run.each(PROMPT));
                run.each(SCENARIOS);
            });
        } else {
            let [building, one, other] = waiting;
            let others = [building, (PROMPT, 0), one, other, computing];
            self.together(&others, |run| run.each(SCENARIOS));
        }
        self.each(MEASURING);
    }

    /// Does some work here while other stages run beside it: each list in turn, with its niceness.
    fn together(&mut self, others: &[(&'static [Stage], u8)], work: impl FnOnce(&mut Self)) {
        let before = self.beside.len();
        for &(stages, niceness) in others {
            let names: Vec<&str> = stages.iter().map(|stage| stage.name).collect();
            match Beside::start(&names, niceness) {
                Ok(beside) => {
                    println!("\nStarted, and shown later: {}", names.join(", "));
                    self.beside.push((stages, beside));
                }
                Err(error) => {
                    println!("{error}");
                    self.each(stages);
                }
            }
        }
        work(self);
        for (stages, beside) in self.beside.split_off(before) {
            match beside.finish() {
                Ok(report) => self.report.append(report),
                Err(error) => {
                    println!("{error}; once more:");
                    self.each(stages);
                }
            }
        }
    }

    fn each(&mut self, stages: impl IntoIterator<Item = &'static Stage>) {
        for stage in stages {
            println!("\n== {} ==", stage.heading);
            let (stopwatch, before) = (Stopwatch::start(), self.cpu_beside);
            let outcome = (stage.run)(self);
            let mut spent = stopwatch.spent();
            spent.cpu = spent.cpu.saturating_sub(self.cpu_beside.saturating_sub(before));
            self.report.add(stage.name, stage.heading, outcome, spent);
        }
    }

    /// Waits until nothing runs beside the current stage.
    fn be_alone(&mut self) {
        let stopwatch = Stopwatch::start();
        self.beside.iter_mut().for_each(|(_, beside)| beside.wait());
        self.cpu_beside += stopwatch.spent().cpu;
    }
}

fn format(_: &mut Run) -> Result<Tally> {
    quietly(checkout::cargo().args(["fmt", "--all", "--check"]))?;
    Ok(Tally::ONE)
}

/// What clippy says of each crate while it compiles the tests, or said when it did.
fn lints(_: &mut Run) -> Result<Tally> {
    let mut said: Vec<String> = Vec::new();
    let outcome = program::watch(checkout::tests().arg("--no-run"), |line| {
        if is_progress(line) {
            println!("{line}");
        } else {
            said.push(line.to_owned());
        }
    });
    let error = said.iter().find(|line| line.starts_with("error"));
    outcome.context(error.map_or("clippy", String::as_str))?;
    if !said.iter().any(|line| is_count_of_warnings(line)) {
        return Ok(Tally::ONE);
    }
    for line in said.iter().take(SHOWN_LINES) {
        println!("{line}");
    }
    said.retain(|line| line.starts_with("warning: "));
    Ok(Tally { passed: 0, failed: 1, causes: said })
}

/// `   Compiling barnabas-wire v0.1.0`
fn is_progress(line: &str) -> bool {
    line.trim_start().starts_with("Compiling ")
}

/// ``warning: `barnabas-wire` (lib) generated 2 warnings``
fn is_count_of_warnings(line: &str) -> bool {
    line.starts_with("warning: `") && line.contains(" generated ")
}

fn dependencies(_: &mut Run) -> Result<Tally> {
    quietly(&mut deny::check()?)?;
    Ok(Tally::ONE)
}

fn alerts(_: &mut Run) -> Result<Tally> {
    let mut tally = Tally::default();
    tally.check("over made-up series", || quietly(&mut promtool::check()?));
    tally.add(alerts::run(&checkout::broker()?));
    Ok(tally)
}

/// Those that need Java or Go are marked as ignored, so that `cargo test` alone needs nothing.
fn tests(_: &mut Run) -> Result<Tally> {
    let mut cargo = checkout::tests();
    cargo.args(["--", "--include-ignored"]).env("KAFKA_LIBS", clients::kafka_libs()?);
    Ok(counted(&mut cargo, tested))
}

/// Without Java, and without [`LONG_TESTS`].
fn quick_tests(_: &mut Run) -> Result<Tally> {
    let mut cargo = checkout::tests();
    cargo.arg("--").args(LONG_TESTS.iter().flat_map(|name| ["--skip", name]));
    Ok(counted(&mut cargo, tested))
}

/// Many seeds, and a few of them twice: the same seed has to be the same simulation. A slow machine
/// simulates fewer. SIM_SEEDS=0..5000 asks for more, however long they take.
fn simulation(_: &mut Run) -> Result<Tally> {
    let asked = std::env::var("SIM_SEEDS");
    let mut many = match &asked {
        Ok(seeds) => simulator(&["--seeds", seeds])?,
        Err(_) => simulator(&["--seeds", "0..500", "--budget", "180"])?,
    };
    let mut tally = counted(many.arg("--keep-going"), simulated);
    let twice = ["--seeds", "0..24", "--budget", "30", "--keep-going", "--twice"];
    tally.add(counted(&mut simulator(&twice)?, simulated));
    Ok(tally)
}

/// Each in turn is switched on, until a check notices it. First come the seeds that found them last
/// on this machine, and those that the repository has: to search takes many times as long. A bug
/// that is not found within the budget has failed; without those seeds, slow cores need most of it.
fn bugs(_: &mut Run) -> Result<Tally> {
    let own = checkout::target().join("found-by.json");
    let known = crate::repository().join("broker/crates/sim/found-by.json");
    let mut hunt = simulator(&["--bugs", "--seeds", "0..1000", "--budget", "6000"])?;
    hunt.arg("--memory").arg(own).arg("--memory").arg(known);
    Ok(counted(&mut hunt, hunted))
}

fn simulator(arguments: &[&str]) -> Result<Command> {
    let mut simulator = Command::new(checkout::simulator()?);
    simulator.args(["--seconds", "20"]).args(arguments);
    Ok(simulator)
}

/// Runs a program each of whose lines may say that something passed or failed, or why.
fn counted(command: &mut Command, count: impl Fn(&str) -> Tally) -> Tally {
    let mut tally = Tally::default();
    let mut explanation = 0;
    let outcome = watched(command, |line| {
        let one = count(line);
        let has_ended = line.is_empty()
            || line == SUMMARY
            || one.passed + one.failed > 0
            || END_OF_PANIC.iter().any(|end| line.starts_with(end));
        if explanation > 0 && !has_ended {
            explanation -= 1;
            return tally.add(Tally::cause(line));
        }
        tally.add(one);
        let explained = EXPLAINED.iter().find(|(part, _)| line.contains(part));
        explanation = explained.map_or(0, |(_, lines)| *lines);
    });
    if let Err(error) = outcome {
        println!("{error}");
        if tally.failed == 0 {
            tally.add(Tally::failure(&error.to_string()));
        }
    }
    tally
}

fn build(_: &mut Run) -> Result<Tally> {
    checkout::released_broker()?;
    let command_line = checkout::released_command_line()?;
    let size = std::fs::metadata(&command_line)?.len();
    ensure!(size <= COMMAND_LINE_MAX, "the command line has {size} bytes");
    let start = commands::start_within(START_MAX, &command_line).context("the command line")?;
    println!("  the command line has {size} bytes, and starts in {start:.1?}");
    Ok(Tally { passed: 3, ..Tally::default() })
}

fn client_matrix(_: &mut Run) -> Result<Tally> {
    clients::run(&Target::Binary(&checkout::broker()?), None)
}

fn command_line(_: &mut Run) -> Result<Tally> {
    Ok(commands::run(&checkout::command_line()?, &checkout::broker()?))
}

fn hostile_input(_: &mut Run) -> Result<Tally> {
    hostile::run(&checkout::broker()?)
}

fn many_partitions(_: &mut Run) -> Result<Tally> {
    let broker = checkout::released_broker()?;
    let mut tally = Tally::default();
    for (name, is_replicated) in [("one broker", false), ("three brokers", true)] {
        let options = partitions::Options::tenth(broker.clone(), is_replicated);
        tally.check(name, || partitions::run(&options));
    }
    Ok(tally)
}

fn take_over(_: &mut Run) -> Result<Tally> {
    takeover::run(&checkout::broker()?)?;
    Ok(Tally::ONE)
}

fn access_control(_: &mut Run) -> Result<Tally> {
    rights::run(&checkout::broker()?, false)
}

fn manifests(_: &mut Run) -> Result<Tally> {
    let tally = counted(&mut checkov::check()?, hardened);
    ensure!(tally.passed + tally.failed > 0, "checkov has found nothing to look at");
    Ok(tally)
}

fn cluster(_: &mut Run) -> Result<Tally> {
    let system = System::Barnabas(checkout::released_broker()?);
    faults::run(Setting { system: &system, is_short: true }, &[], None)
}

fn java_tools(_: &mut Run) -> Result<Tally> {
    let system = System::Barnabas(checkout::released_broker()?);
    tools::run(Setting { system: &system, is_short: true }, &[])
}

fn exactly_once(_: &mut Run) -> Result<Tally> {
    let system = System::Barnabas(checkout::released_broker()?);
    frameworks::run(Setting { system: &system, is_short: true }, &[])
}

fn growth(_: &mut Run) -> Result<Tally> {
    growth::run_beside_others(&checkout::released_broker()?)?;
    Ok(Tally::ONE)
}

fn dev_page(_: &mut Run) -> Result<Tally> {
    page::install_browser()?;
    page::run(&checkout::broker()?)?;
    Ok(Tally::ONE)
}

fn scenarios(run: &mut Run) -> Result<Tally> {
    let [names, _] = scenario::parts();
    on_a_bed(&scenario::bed_name(), &names, &mut || run.be_alone())
}

/// The scenarios that replace and remove the operator, and `make up`.
fn install(_: &mut Run) -> Result<Tally> {
    let ([_, names], name) = (scenario::parts(), scenario::bed_name());
    let mut tally = on_a_bed(&format!("install-{name}"), &names, &mut || {})?;
    let name = format!("up-{name}");
    tally.check("make up, its first commands, make down", || deployment::rehearse(&name));
    Ok(tally)
}

/// Runs the scenarios of these names on a bed that is there for them alone.
fn on_a_bed(name: &str, scenarios: &[String], be_alone: &mut dyn FnMut()) -> Result<Tally> {
    let bed = Bed::up(name)?;
    let outcome = scenario::run(&bed, scenarios, be_alone);
    bed.down();
    outcome
}

/// `test result: ok. 12 passed; 0 failed; …`, or what failed.
fn tested(line: &str) -> Tally {
    if failed_test(line) {
        return Tally::cause(line);
    }
    let Some(rest) = line.strip_prefix("test result: ") else { return Tally::default() };
    let count = |what: &str| {
        rest.split([';', '.'])
            .filter_map(|part| part.trim().strip_suffix(what))
            .find_map(|number| number.trim().parse().ok())
            .unwrap_or(0)
    };
    Tally { passed: count("passed"), failed: count("failed"), causes: Vec::new() }
}

/// `test name ... FAILED`, where it panicked, or the error that it returned.
fn failed_test(line: &str) -> bool {
    (line.starts_with("test ") && line.ends_with("... FAILED"))
        || (line.starts_with("thread '") && line.contains(" panicked at "))
        || line.starts_with("Error: ")
}

/// `seed 7 passed` or `seed 7 FAILED; …`
fn simulated(line: &str) -> Tally {
    match line.strip_prefix("seed ").and_then(|rest| rest.split_once(' ')) {
        Some((_, "passed")) => Tally::ONE,
        Some((_, rest)) if rest.starts_with("FAILED") => Tally::failure(line),
        _ => Tally::default(),
    }
}

/// `bug VoteTwice found …` or `bug VoteTwice NOT FOUND …`
fn hunted(line: &str) -> Tally {
    let words: Vec<&str> = line.split_whitespace().take(3).collect();
    match words[..] {
        ["bug", _, "found"] => Tally::ONE,
        ["bug", ..] => Tally::failure(line),
        _ => Tally::default(),
    }
}

/// `Passed checks: 196, Failed checks: 0, Skipped checks: 0`, or a broken rule: `Check: CKV_…`
fn hardened(line: &str) -> Tally {
    if line.starts_with("Check: ") {
        return Tally::cause(line);
    }
    let count = |what: &str| {
        let number = line.split(", ").find_map(|part| part.strip_prefix(what));
        number.and_then(|number| number.parse().ok()).unwrap_or(0)
    };
    let (passed, failed) = (count("Passed checks: "), count("Failed checks: "));
    Tally { passed, failed, causes: Vec::new() }
}

/// Runs a program, and hands on what it printed only if it failed.
fn quietly(command: &mut Command) -> Result<()> {
    watched(command, |_| {})
}

/// Runs a program and hands each line that it prints to `see`. A failure holds the last ones.
fn watched(command: &mut Command, mut see: impl FnMut(&str)) -> Result<()> {
    let name = command.get_program().to_string_lossy().into_owned();
    let mut child = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .context(&name)?;
    let error = child.stderr.take().context("no pipe from the program")?;
    let errors = std::thread::spawn(move || lines(error));
    let mut kept = Vec::new();
    if let Some(output) = child.stdout.take() {
        for line in BufReader::new(output).lines().map_while(std::io::Result::ok) {
            see(&line);
            if !line.ends_with("... ok") {
                kept.push(line);
            }
        }
    }
    let status = child.wait()?;
    kept.extend(errors.join().unwrap_or_default());
    if status.success() {
        return Ok(());
    }
    let last = &kept[kept.len().saturating_sub(SHOWN_LINES)..];
    Err(Failure::new(format!("{name}: {status}\n{}", last.join("\n"))))
}

fn lines(source: impl Read) -> Vec<String> {
    BufReader::new(source).lines().map_while(std::io::Result::ok).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stands_for_one_stage() {
        let mut names: Vec<&str> = stages().map(|stage| stage.name).collect();
        names.sort_unstable();
        assert!(names.windows(2).all(|pair| pair[0] != pair[1]), "{names:?}");
    }

    #[test]
    fn the_result_of_a_test_program_is_counted() {
        let tally = tested("test result: FAILED. 41 passed; 2 failed; 0 ignored; 0 measured");
        assert_eq!((tally.passed, tally.failed), (41, 2));
        let other = tested("test storage::reads ... ok");
        assert_eq!((other.passed, other.failed), (0, 0));
    }

    #[test]
    fn the_summary_names_the_test_the_place_and_the_cause() {
        let printed = "test a::b ... FAILED\n\
                       test a::c ... FAILED\n\
                       test a::d ... ok\n\
                       thread 'a::b' (77) panicked at src/lib.rs:3:5:\n\
                       there is no leader\n\
                       note: run with `RUST_BACKTRACE=1`\n\
                       Error: there is no topic\n\
                       test result: FAILED. 1 passed; 2 failed; 0 ignored";
        let tally = counted(Command::new("echo").arg(printed), tested);
        assert_eq!((tally.passed, tally.failed), (1, 2));
        let causes = [
            "test a::b ... FAILED",
            "test a::c ... FAILED",
            "thread 'a::b' (77) panicked at src/lib.rs:3:5:",
            "there is no leader",
            "Error: there is no topic",
        ];
        assert_eq!(tally.causes, causes);
    }

    #[test]
    fn seeds_that_follow_a_failed_one_are_counted() {
        let printed = "seed 1 FAILED; replay: sim --seed 1\n  Lost: a\n  Lost: b\n\
                       seed 2 FAILED; replay: sim --seed 2\n  Lost: c\n\
                       seed 3 passed\n\
                       seed 4 FAILED; replay: sim --seed 4\n  Lost: d\n{\n  \"seeds\": 4\n}";
        let tally = counted(Command::new("echo").arg(printed), simulated);
        assert_eq!((tally.passed, tally.failed), (1, 3));
        let causes = [
            "seed 1 FAILED; replay: sim --seed 1",
            "Lost: a",
            "Lost: b",
            "seed 2 FAILED; replay: sim --seed 2",
            "Lost: c",
            "seed 4 FAILED; replay: sim --seed 4",
            "Lost: d",
        ];
        assert_eq!(tally.causes, causes);
    }

    #[test]
    fn the_verdict_on_a_seed_is_counted() {
        let count = |line| {
            let tally = simulated(line);
            (tally.passed, tally.failed)
        };
        assert_eq!(count("seed 7 passed"), (1, 0));
        assert_eq!(count("seed 7 FAILED; replay: barnabas-sim --seed 7 --trace"), (0, 1));
        assert_eq!(count("8 seeds in 1.0 s"), (0, 0));
    }

    #[test]
    fn what_became_of_a_bug_is_counted() {
        let count = |line| {
            let tally = hunted(line);
            (tally.passed, tally.failed)
        };
        assert_eq!(count("bug VoteTwice    found    VotedTwice   seed 7"), (1, 0));
        assert_eq!(count("bug VoteTwice    NOT FOUND in 9 seeds: the budget of 600 s"), (0, 1));
        assert_eq!(count("  \"bug\": \"VoteTwice\","), (0, 0));
    }

    #[test]
    fn checks_of_manifests_are_counted() {
        let count = |line| {
            let tally = hardened(line);
            (tally.passed, tally.failed)
        };
        assert_eq!(count("Passed checks: 196, Failed checks: 2, Skipped checks: 1"), (196, 2));
        assert_eq!(count("Check: CKV_K8S_13: \"Memory limits should be set\""), (0, 0));
    }

    #[test]
    fn warnings_are_counted_by_crate() {
        assert!(is_count_of_warnings("warning: `barnabas-wire` (lib) generated 2 warnings"));
        assert!(!is_count_of_warnings("warning: unused variable: `x`"));
        assert!(!is_count_of_warnings("   Compiling barnabas-wire v0.1.0"));
    }

    #[test]
    fn a_failed_program_is_a_failure() {
        assert!(quietly(&mut Command::new("false")).is_err());
        assert!(quietly(&mut Command::new("true")).is_ok());
        let tally = counted(&mut Command::new("false"), tested);
        assert_eq!(tally.failed, 1);
        assert_eq!(tally.causes, ["false: exit status: 1"]);
    }
}
