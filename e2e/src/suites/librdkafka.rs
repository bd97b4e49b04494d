//! librdkafka's own tests: built from the sources that the rdkafka-sys crate carries.

mod certificates;
mod rounds;
mod runner;
mod users;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;

use barnabas_testkit::clients::OPENSSL;
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{cache, process, progress};

use self::runner::Runner;
use super::{SuiteReport, left_out};
use crate::docs::Shell;

/// librdkafka needs this header for zstd support.
const ZSTD: (&str, &str) = ("/usr/include/zstd.h", "libzstd-dev");
/// Fails without zstd, which 0171 sends.
const BUILD: &str = "./configure --disable-gssapi && grep -q 'WITH_ZSTD 1' config.h && \
                     make -j2 libs && make -C tests build";
/// 0081 means to wait for a session timeout and one second. The runner overrides its timeout of 5 s
/// with 6 s, so that DeleteGroups races with the expiry.
const PATCH: &str =
    "sed -i 's|rd_sleep(6);|rd_sleep(test_session_timeout_ms / 1000 + 1);|' tests/0081-admin.c";

/// Runs the tests whose names contain one of `only`, or all.
pub(super) fn run(binary: &Path, dir: &Path, only: &[String]) -> Result<SuiteReport> {
    let built = build()?;
    let scripts = kafka_scripts(dir)?;
    let skipped = left_out("librdkafka")?;
    let report = Mutex::new(SuiteReport { left_out: skipped.len(), ..SuiteReport::default() });
    let runner =
        Runner { built: &built, scripts: &scripts, dir, only, skipped: &skipped, report: &report };
    rounds::run(&runner, binary, &numbers(&built.join("tests"))?)?;
    report.into_inner().map_err(|_| Failure::new("a worker panicked"))
}

/// The numbers of all tests.
fn numbers(dir: &Path) -> Result<Vec<String>> {
    let mut numbers = Vec::new();
    for entry in fs::read_dir(dir)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        let source = name.ends_with(".c") || name.ends_with(".cpp");
        if source && name.bytes().take(4).all(|byte| byte.is_ascii_digit()) {
            numbers.push(name[..4].to_owned());
        }
    }
    numbers.sort();
    numbers.dedup();
    Ok(numbers)
}

fn build() -> Result<PathBuf> {
    packages::ensure(&[("make", "make"), ("g++", "g++"), ("python3", "python3"), OPENSSL, ZSTD])?;
    let manifest = barnabas_testkit::repository().join("e2e/clients/librdkafka/Cargo.toml");
    let lock = fs::read(manifest.with_file_name("Cargo.lock"))?;
    let script = format!("{PATCH} && {BUILD}");
    let dir = cache::get_or_create("librdkafka", &[&lock, script.as_bytes()], |dir| {
        progress::step("build librdkafka and its tests (once, about 4 minutes)", || {
            let sources = super::rdkafka::crate_dir(&manifest, "rdkafka-sys")?;
            process::output(Command::new("cp").arg("-r").arg(sources.join("librdkafka")).arg(dir))?;
            let built = dir.join("librdkafka");
            process::output(Command::new("sh").args(["-c", &script]).current_dir(built)).map(drop)
        })
    })?;
    Ok(dir.join("librdkafka"))
}

/// Installs equivalents of the Kafka scripts that a few tests call.
fn kafka_scripts(dir: &Path) -> Result<PathBuf> {
    let scripts = dir.join("kafka");
    let programs = scripts.join("bin");
    fs::create_dir_all(&programs)?;
    Shell::new(&programs, Vec::new()).install_kafka_tools()?;
    Ok(scripts)
}
