//! A librdkafka producer that sends one record at a time: see `e2e/clients/python/latency.py`.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::{pip, repository};

/// Produces while `work` runs. Also returns the producer's p99 latency in milliseconds.
pub(super) fn produce_during<T>(
    address: &str,
    topic: &str,
    work: impl FnOnce() -> Result<T>,
) -> Result<(T, f64)> {
    let dir = repository().join("e2e/clients/python");
    let mut python = Command::new("python3");
    python.env("PYTHONPATH", pip::cached("python", &dir.join("requirements.txt"))?);
    python.arg(dir.join("latency.py")).args([address, topic]);
    let mut child = ChildGuard(python.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?);
    let mut lines = BufReader::new(child.0.stdout.take().context("no pipe from Python")?).lines();
    lines.next().context("the librdkafka producer did not connect")??;
    let value = work()?;
    drop(child.0.stdin.take());
    Ok((value, lines.next().context("the librdkafka producer failed")??.parse()?))
}
