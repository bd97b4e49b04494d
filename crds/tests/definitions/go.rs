//! Programs in Go that judge what we make by the code of others. Each has a folder in `tests`.

use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};

/// The lines that a program answers with.
pub(crate) fn answers(folder: &str, asked: &str) -> Vec<String> {
    let mut program = Command::new("go");
    program.args(["run", "."]).current_dir(format!("tests/{folder}"));
    let mut running = program.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    running.stdin.take().unwrap().write_all(asked.as_bytes()).unwrap();
    let output = running.wait_with_output().unwrap();
    assert!(output.status.success(), "it has said why");
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

/// Runs the check of a program, unless it has passed with the same texts: to build a program takes
/// time, up to minutes. The file `accepted` in its folder has the fingerprint of what passed last.
#[expect(clippy::print_stderr, reason = "for whoever changed the texts")]
pub(crate) fn unless_accepted(folder: &str, texts: &str, check: impl FnOnce()) {
    let source = |name: &str| fs::read_to_string(format!("tests/{folder}/{name}")).unwrap();
    let all = [texts, &source("main.go"), &source("go.sum")].concat();
    let fingerprint = format!("{:016x}", fnv(&all));
    let accepted = format!("tests/{folder}/accepted");
    if fs::read_to_string(&accepted).is_ok_and(|accepted| accepted.trim() == fingerprint) {
        return;
    }
    check();
    eprintln!("accepted: write {fingerprint} to crds/{accepted}, and the next run is quick");
}

/// FNV-1a.
fn fnv(text: &str) -> u64 {
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    text.bytes().fold(0xcbf2_9ce4_8422_2325, step)
}
