//! Runs test binaries and counts the results in their output.

use std::io::{BufRead, BufReader, Read};
use std::process::{Command, Stdio};

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::results::Tally;

/// How much of the output of a failed stage is shown.
pub(super) const SHOWN_LINES: usize = 120;
/// Markers of panics, failed seeds and checkov violations, with the maximum number of detail lines
/// that follow each.
const DETAIL_MARKERS: [(&str, usize); 3] =
    [(" panicked at ", 6), (" FAILED; replay: ", 6), ("Check: ", 1)];
/// Line prefixes that end a panic message.
const END_OF_PANIC: [&str; 2] = ["note: ", "stack backtrace:"];
/// The first line of the simulator's closing JSON summary.
const SUMMARY: &str = "{";

/// Runs a command and tallies the results that `count` parses from each output line.
pub(super) fn run_and_tally(command: &mut Command, count: impl Fn(&str) -> Tally) -> Tally {
    let mut tally = Tally::default();
    let mut detail_lines_left = 0;
    let outcome = stream_output(command, |line| {
        let line_tally = count(line);
        let has_ended = line.is_empty()
            || line == SUMMARY
            || line_tally.passed + line_tally.failed > 0
            || END_OF_PANIC.iter().any(|end| line.starts_with(end));
        if detail_lines_left > 0 && !has_ended {
            detail_lines_left -= 1;
            return tally.add(Tally::cause(line));
        }
        tally.add(line_tally);
        let explained = DETAIL_MARKERS.iter().find(|(part, _)| line.contains(part));
        detail_lines_left = explained.map_or(0, |(_, lines)| *lines);
    });
    if let Err(error) = outcome {
        println!("{error}");
        if tally.failed == 0 {
            tally.add(Tally::failure(&error.to_string()));
        }
    }
    tally
}

/// `   Compiling barnabas-wire v0.1.0`
pub(super) fn is_progress(line: &str) -> bool {
    line.trim_start().starts_with("Compiling ")
}

/// ``warning: `barnabas-wire` (lib) generated 2 warnings``
pub(super) fn is_warning_summary(line: &str) -> bool {
    line.starts_with("warning: `") && line.contains(" generated ")
}

/// Parses `test result: ok. 12 passed; 0 failed; …` or a failure cause.
pub(super) fn parse_test_line(line: &str) -> Tally {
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
    let (passed, failed, skipped) = (count("passed"), count("failed"), count("ignored"));
    Tally { passed, failed, skipped, causes: Vec::new() }
}

/// Matches `test name ... FAILED`, a panic location or a returned error.
fn failed_test(line: &str) -> bool {
    (line.starts_with("test ") && line.ends_with("... FAILED"))
        || (line.starts_with("thread '") && line.contains(" panicked at "))
        || line.starts_with("Error: ")
}

/// `seed 7 passed` or `seed 7 FAILED; …`
pub(super) fn parse_seed_line(line: &str) -> Tally {
    match line.strip_prefix("seed ").and_then(|rest| rest.split_once(' ')) {
        Some((_, "passed")) => Tally::ONE,
        Some((_, rest)) if rest.starts_with("FAILED") => Tally::failure(line),
        _ => Tally::default(),
    }
}

/// `bug VoteTwice found …` or `bug VoteTwice NOT FOUND …`
pub(super) fn parse_bug_line(line: &str) -> Tally {
    let words: Vec<&str> = line.split_whitespace().take(3).collect();
    match words[..] {
        ["bug", _, "found"] => Tally::ONE,
        ["bug", ..] => Tally::failure(line),
        _ => Tally::default(),
    }
}

/// `Passed checks: 196, Failed checks: 0, Skipped checks: 0`, or a broken rule: `Check: CKV_…`
pub(super) fn parse_checkov_line(line: &str) -> Tally {
    if line.starts_with("Check: ") {
        return Tally::cause(line);
    }
    let count = |what: &str| {
        let number = line.split(", ").find_map(|part| part.strip_prefix(what));
        number.and_then(|number| number.parse().ok()).unwrap_or(0)
    };
    let (passed, failed) = (count("Passed checks: "), count("Failed checks: "));
    Tally { passed, failed, ..Tally::default() }
}

/// Runs a command, reporting its output only on failure.
pub(super) fn run_quietly(command: &mut Command) -> Result<()> {
    stream_output(command, |_| {})
}

/// Runs a command and passes each stdout line to `on_line`. Errors include the output's tail.
fn stream_output(command: &mut Command, mut on_line: impl FnMut(&str)) -> Result<()> {
    let name = command.get_program().to_string_lossy().into_owned();
    let mut child = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .context(&name)?;
    let error = child.stderr.take().context("no pipe from the program")?;
    let errors = std::thread::spawn(move || lines(error));
    let mut captured = Vec::new();
    if let Some(output) = child.stdout.take() {
        for line in BufReader::new(output).lines().map_while(std::io::Result::ok) {
            on_line(&line);
            if !line.ends_with("... ok") {
                captured.push(line);
            }
        }
    }
    let status = child.wait()?;
    captured.extend(errors.join().unwrap_or_default());
    if status.success() {
        return Ok(());
    }
    let last = &captured[captured.len().saturating_sub(SHOWN_LINES)..];
    Err(Failure::new(format!("{name}: {status}\n{}", last.join("\n"))))
}

fn lines(source: impl Read) -> Vec<String> {
    BufReader::new(source).lines().map_while(std::io::Result::ok).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_test_results() {
        let tally =
            parse_test_line("test result: FAILED. 41 passed; 2 failed; 3 ignored; 0 measured");
        assert_eq!((tally.passed, tally.failed, tally.skipped), (41, 2, 3));
        let other = parse_test_line("test storage::reads ... ok");
        assert_eq!((other.passed, other.failed), (0, 0));
    }

    #[test]
    fn summary_includes_test_location_and_cause() {
        let printed = "test a::b ... FAILED\n\
                       test a::c ... FAILED\n\
                       test a::d ... ok\n\
                       thread 'a::b' (77) panicked at src/lib.rs:3:5:\n\
                       there is no leader\n\
                       note: run with `RUST_BACKTRACE=1`\n\
                       Error: there is no topic\n\
                       test result: FAILED. 1 passed; 2 failed; 0 ignored";
        let tally = run_and_tally(Command::new("echo").arg(printed), parse_test_line);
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
    fn counts_seeds_after_failure() {
        let printed = "seed 1 FAILED; replay: sim --seed 1\n  Lost: a\n  Lost: b\n\
                       seed 2 FAILED; replay: sim --seed 2\n  Lost: c\n\
                       seed 3 passed\n\
                       seed 4 FAILED; replay: sim --seed 4\n  Lost: d\n{\n  \"seeds\": 4\n}";
        let tally = run_and_tally(Command::new("echo").arg(printed), parse_seed_line);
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
    fn parses_seed_results() {
        let count = |line| {
            let tally = parse_seed_line(line);
            (tally.passed, tally.failed)
        };
        assert_eq!(count("seed 7 passed"), (1, 0));
        assert_eq!(count("seed 7 FAILED; replay: barnabas-sim --seed 7 --trace"), (0, 1));
        assert_eq!(count("8 seeds in 1.0 s"), (0, 0));
    }

    #[test]
    fn parses_seeded_bug_results() {
        let count = |line| {
            let tally = parse_bug_line(line);
            (tally.passed, tally.failed)
        };
        assert_eq!(count("bug VoteTwice    found    VotedTwice   seed 7"), (1, 0));
        assert_eq!(count("bug VoteTwice    NOT FOUND in 9 seeds: the budget of 600 s"), (0, 1));
        assert_eq!(count("  \"bug\": \"VoteTwice\","), (0, 0));
    }

    #[test]
    fn parses_checkov_results() {
        let count = |line| {
            let tally = parse_checkov_line(line);
            (tally.passed, tally.failed)
        };
        assert_eq!(count("Passed checks: 196, Failed checks: 2, Skipped checks: 1"), (196, 2));
        assert_eq!(count("Check: CKV_K8S_13: \"Memory limits should be set\""), (0, 0));
    }

    #[test]
    fn detects_warning_summary() {
        assert!(is_warning_summary("warning: `barnabas-wire` (lib) generated 2 warnings"));
        assert!(!is_warning_summary("warning: unused variable: `x`"));
        assert!(!is_warning_summary("   Compiling barnabas-wire v0.1.0"));
    }

    #[test]
    fn reports_nonzero_exit_as_failure() {
        assert!(run_quietly(&mut Command::new("false")).is_err());
        assert!(run_quietly(&mut Command::new("true")).is_ok());
        let tally = run_and_tally(&mut Command::new("false"), parse_test_line);
        assert_eq!(tally.failed, 1);
        assert_eq!(tally.causes, ["false: exit status: 1"]);
    }
}
