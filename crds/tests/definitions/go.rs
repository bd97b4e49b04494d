//! Runs the Go programs under `tests/` that validate the manifests with upstream code.

use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};

/// Runs the program in `tests/<dir>` on `input` and returns its output lines.
pub(crate) fn run(dir: &str, input: &str) -> Vec<String> {
    let mut program = Command::new("go");
    program.args(["run", "."]).current_dir(format!("tests/{dir}"));
    let mut running = program.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    running.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    let output = running.wait_with_output().unwrap();
    assert!(output.status.success(), "the Go program failed: see its stderr");
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

/// Runs `check` unless it has already passed with the same `texts`, because building a Go program
/// can take minutes. `tests/<dir>/accepted` holds the fingerprint of the last passing input.
#[expect(clippy::print_stderr, reason = "prints the new fingerprint for the developer")]
pub(crate) fn unless_accepted(dir: &str, texts: &str, check: impl FnOnce()) {
    let source = |name: &str| fs::read_to_string(format!("tests/{dir}/{name}")).unwrap();
    let all = [texts, &source("main.go"), &source("go.sum")].concat();
    let fingerprint = format!("{:016x}", fnv(&all));
    let accepted = format!("tests/{dir}/accepted");
    if fs::read_to_string(&accepted).is_ok_and(|accepted| accepted.trim() == fingerprint) {
        return;
    }
    check();
    eprintln!("passed: write {fingerprint} to crds/{accepted} to skip this check next time");
}

/// FNV-1a.
fn fnv(text: &str) -> u64 {
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    text.bytes().fold(0xcbf2_9ce4_8422_2325, step)
}
