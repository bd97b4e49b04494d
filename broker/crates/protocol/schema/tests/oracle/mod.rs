//! Runs the Java programs in this directory. `SCHEMA_LIBS` names a directory with the jars of
//! `pom.xml`; the stage `external` sets it.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "test code")]
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "runs a JVM")]

use std::env;
use std::fs::{self, File};
use std::process::Command;

/// Compiles `class` with all lints, runs it with `input` on stdin, and returns its stdout.
pub(crate) fn run(class: &str, input: &str) -> String {
    let libs = env::var("SCHEMA_LIBS").expect("SCHEMA_LIBS: run `make e2e ARGS='test external'`");
    let dir = tempfile::tempdir().unwrap();
    let classpath = format!("{libs}/*:{}", dir.path().display());
    let mut javac = Command::new("javac");
    javac.args(["-Xlint", "-Werror", "-cp", &classpath, "-d"]).arg(dir.path());
    stdout(javac.arg(format!("tests/oracle/{class}.java")));
    let input_path = dir.path().join("input");
    fs::write(&input_path, input).unwrap();
    let mut java = Command::new("java");
    java.args(["-XX:TieredStopAtLevel=1", "-Xmx256m", "-Dfile.encoding=UTF-8", "-cp", &classpath]);
    stdout(java.arg(class).stdin(File::open(input_path).unwrap()))
}

fn stdout(command: &mut Command) -> String {
    let output = command.output().expect("a JDK should be installed");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}
