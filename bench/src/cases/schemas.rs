//! `make bench-schemas`: the Schema Registry and schema validation on one broker.

mod lookups;
mod validation;

use std::fs;
use std::path::Path;
use std::time::Duration;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::system::System;
use barnabas_testkit::{artifacts, ensure, fail, ports, registry, usage};
use tempfile::TempDir;

use super::session::Session;
use crate::comparison::Options;
use crate::measurements::as_f64;
use crate::report::{Side, markdown};

const TIMEOUT: Duration = Duration::from_secs(120);

/// Prints the results, and also writes them to the file `json`.
///
/// # Errors
///
/// Fails if the broker fails, returns a wrong schema, or does not validate as configured.
pub fn run(broker: &Path, json: Option<&Path>) -> Result<()> {
    let options = Options { broker: Some(broker.to_owned()), ..Options::default() };
    let mut session = Session::new("schemas", &options, true, &artifacts::target().join("bench"))?;
    run_case(&mut session)?;
    let report = session.finish(true);
    println!("\n{}", markdown::section(&report));
    ensure!(report.failures.is_empty(), "{}", report.failures.join("; "));
    let text = serde_json::to_string_pretty(&report)?;
    json.map_or(Ok(()), |path| fs::write(path, text + "\n").context(path.display()))
}

pub(super) fn run_case(session: &mut Session) -> Result<()> {
    let System::Barnabas(binary) = session.candidate()? else {
        fail!("Apache Kafka has no Schema Registry");
    };
    session.report.previous = None;
    for (metric, value) in lookups::measure(&binary, session.scaled(3, 1))? {
        session.report.record(Side::Candidate, "100,000 schemas", metric, value)?;
    }
    validation::measure(&binary, session);
    Ok(())
}

/// A broker that serves the registry on `port`.
struct RegistryBroker {
    broker: Broker,
    port: u16,
    _dir: TempDir,
}

impl RegistryBroker {
    fn start(binary: &Path) -> Result<Self> {
        let (dir, [port]) = (TempDir::with_prefix("barnabas-bench-")?, ports::free()?);
        let broker = Broker::start(binary, dir.path(), &[&registry::listener_config(port)])?;
        Ok(Self { broker, port, _dir: dir })
    }

    /// Runs `work`, which returns its number of operations, and adds it to `totals`.
    fn measure(&self, totals: &mut Totals, work: impl FnOnce() -> Result<u64>) -> Result<()> {
        let pid = self.broker.pid().context("the broker is not running")?;
        let cpu = usage::cpu_seconds(pid)?;
        totals.operations += as_f64(work()?);
        totals.cpu_seconds += usage::cpu_seconds(pid)? - cpu;
        Ok(())
    }
}

#[derive(Clone, Copy, Default)]
struct Totals {
    operations: f64,
    cpu_seconds: f64,
}

impl Totals {
    /// Counts the CPU time of the broker only.
    fn per_cpu_second(self) -> f64 {
        self.operations / self.cpu_seconds
    }
}
