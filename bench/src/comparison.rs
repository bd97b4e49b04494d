//! Benchmark options: the systems to compare.

use std::path::{Path, PathBuf};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::system::System;
use barnabas_testkit::{artifacts, clients};

use crate::report::Side;

/// The baseline that Barnabas is compared with.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Baseline {
    /// Apache Kafka.
    #[default]
    Apache,
    /// Apache Kafka on both sides. The ratios' deviation from 1 shows the machine's noise.
    Itself,
    /// Another Barnabas binary, such as the last release.
    Binary(PathBuf),
}

/// Benchmark options.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// One short turn of each workload.
    pub quick: bool,
    /// The baseline system.
    pub against: Baseline,
    /// The binary to measure. `None` builds the release.
    pub broker: Option<PathBuf>,
    /// The commit from which `broker` was built.
    pub commit: Option<String>,
    /// Broker configs of the measured binary alone, as `NAME=VALUE`.
    pub configs: Vec<String>,
    /// An earlier Barnabas binary to measure as well.
    pub previous: Option<PathBuf>,
    /// The commit from which `previous` was built.
    pub previous_commit: Option<String>,
}

/// One of the compared systems.
pub(super) struct Contender {
    pub(super) name: String,
    pub(super) system: System,
}

impl Options {
    /// The systems to measure, with the candidate last.
    pub(super) fn contenders(&self, barnabas_only: bool) -> Result<Vec<(Side, Contender)>> {
        let mut all = Vec::new();
        let mut previous = self.previous.as_ref();
        if let Baseline::Binary(binary) = &self.against {
            previous = Some(binary);
        } else if !barnabas_only {
            all.push((Side::Baseline, Contender::kafka()?));
        }
        if let Some(binary) = previous {
            let name = format!("Barnabas {}", self.previous_commit.as_deref().unwrap_or("before"));
            all.push((Side::Previous, Contender::barnabas(&name, binary)?));
        }
        let candidate = if self.against == Baseline::Itself {
            Contender::kafka()?
        } else {
            let binary = self.broker.clone().map_or_else(artifacts::released_broker, Ok)?;
            let name = [&["Barnabas".to_owned()], &self.configs[..]].concat().join(", ");
            Contender::barnabas(&name, &binary)?
        };
        all.push((Side::Candidate, candidate));
        Ok(all)
    }
}

impl Contender {
    /// Takes the version from the jars that run.
    fn kafka() -> Result<Self> {
        let version = std::fs::read_dir(clients::kafka_libs()?)?.flatten().find_map(|jar| {
            let file = jar.file_name().into_string().ok()?;
            Some(file.strip_prefix("kafka-metadata-")?.strip_suffix(".jar")?.to_owned())
        });
        let version = version.context("Apache Kafka's libraries lack kafka-metadata")?;
        Ok(Self { name: format!("Apache Kafka {version}"), system: System::Apache })
    }

    fn barnabas(name: &str, binary: &Path) -> Result<Self> {
        let system = System::Barnabas(binary.canonicalize().context(binary.display())?);
        Ok(Self { name: name.to_owned(), system })
    }
}

/// Alternates the order of the systems between runs to avoid ordering bias.
pub(super) fn order(run: u32) -> [usize; 2] {
    if run.is_multiple_of(2) { [1, 0] } else { [0, 1] }
}
