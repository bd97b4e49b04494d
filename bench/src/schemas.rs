//! `make bench-schemas`: the Schema Registry and schema validation on one broker. Every figure is
//! the median of several rounds.

mod lookups;
mod validation;

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ports, registry, usage};
use serde::Serialize;
use tempfile::TempDir;

use crate::measurements::{as_f64, median};

const TIMEOUT: Duration = Duration::from_secs(120);
const LOOKUPS_PER_CPU_SECOND_MIN: f64 = 20_000.0;
const LOAD_SECONDS_MAX: f64 = 2.0;
const ID_THROUGHPUT_LOSS_PERCENT_MAX: f64 = 5.0;

#[derive(Serialize)]
struct Report {
    registry: lookups::RegistryReport,
    produce: Vec<validation::ProduceReport>,
    missed_targets: Vec<String>,
}

/// Prints the results as JSON, and also writes them to the file `json`. Missed targets are listed
/// but are not an error, because they depend on the machine.
///
/// # Errors
///
/// Fails if the broker fails, returns a wrong schema, or does not validate as configured.
pub fn run(broker: &Path, json: Option<&Path>) -> Result<()> {
    let (registry, produce) = (lookups::measure(broker)?, validation::measure(broker)?);
    let mut missed_targets = Vec::new();
    if registry.lookups.per_cpu_second < LOOKUPS_PER_CPU_SECOND_MIN {
        missed_targets.push(format!("{LOOKUPS_PER_CPU_SECOND_MIN} lookups per CPU second"));
    }
    if registry.load_seconds > LOAD_SECONDS_MAX {
        missed_targets.push(format!("loading within {LOAD_SECONDS_MAX} s"));
    }
    for case in produce.iter().filter(|case| case.validation == "id") {
        if case.throughput_loss_percent > ID_THROUGHPUT_LOSS_PERCENT_MAX {
            missed_targets.push(format!(
                "id validation of {}-byte records within {ID_THROUGHPUT_LOSS_PERCENT_MAX} %",
                case.record_bytes
            ));
        }
    }
    let text = serde_json::to_string_pretty(&Report { registry, produce, missed_targets })?;
    println!("{text}");
    json.map_or(Ok(()), |path| fs::write(path, text + "\n").context(path.display()))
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
        let (cpu, started) = (usage::cpu_seconds(pid)?, Instant::now());
        totals.operations += as_f64(work()?);
        totals.seconds += started.elapsed().as_secs_f64();
        totals.cpu_seconds += usage::cpu_seconds(pid)? - cpu;
        Ok(())
    }
}

#[derive(Clone, Copy, Default)]
struct Totals {
    operations: f64,
    seconds: f64,
    cpu_seconds: f64,
}

impl Totals {
    fn rate(self) -> Rate {
        Rate {
            per_second: self.operations / self.seconds,
            per_cpu_second: self.operations / self.cpu_seconds,
        }
    }
}

#[derive(Clone, Copy, Serialize)]
struct Rate {
    per_second: f64,
    /// Counts the CPU time of the broker only.
    per_cpu_second: f64,
}

impl Rate {
    fn median(rounds: &[Self]) -> Self {
        let of =
            |field: fn(&Self) -> f64| median(&Vec::from_iter(rounds.iter().map(field))).round();
        Self { per_second: of(|it| it.per_second), per_cpu_second: of(|it| it.per_cpu_second) }
    }
}
