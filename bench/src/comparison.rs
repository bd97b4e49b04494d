//! Benchmark options: the systems to compare and the run lengths.

use std::path::PathBuf;
use std::time::Duration;

use barnabas_testkit::artifacts;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::system::System;

use crate::measure::Durations;

/// The baseline that Barnabas is compared with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Baseline {
    /// Apache Kafka 4.3.1.
    Apache,
    /// Apache Kafka on both sides. The ratios' deviation from 1 shows the machine's noise.
    Itself,
    /// Another Barnabas binary, such as the last release.
    Binary(PathBuf),
}

/// Benchmark options.
#[derive(Clone, Debug)]
pub struct Options {
    /// Fewer and shorter runs.
    pub quick: bool,
    /// The baseline system.
    pub against: Baseline,
}

/// One of the two compared systems.
pub(super) struct Contender {
    pub(super) name: &'static str,
    pub(super) system: System,
}

impl Options {
    /// The number of runs. Two Barnabas binaries always get three: they differ little and start
    /// quickly.
    pub(super) fn runs(&self) -> u32 {
        if self.quick && !matches!(self.against, Baseline::Binary(_)) { 1 } else { 3 }
    }

    pub(super) fn durations(&self) -> Durations {
        let seconds = Duration::from_secs;
        if self.quick {
            return Durations { warm_up: seconds(2), measure: seconds(3) };
        }
        Durations { warm_up: seconds(3), measure: seconds(5) }
    }

    pub(super) fn contenders(&self) -> Result<[Contender; 2]> {
        let kafka = || Contender { name: "Apache Kafka 4.3.1", system: System::Apache };
        let barnabas = |name| {
            let system = System::Barnabas(artifacts::released_broker()?);
            Ok::<_, Failure>(Contender { name, system })
        };
        Ok(match &self.against {
            Baseline::Apache => [kafka(), barnabas("Barnabas")?],
            Baseline::Itself => [kafka(), kafka()],
            Baseline::Binary(binary) => {
                let binary = binary.canonicalize().context(binary.display())?;
                let other =
                    Contender { name: "the other binary", system: System::Barnabas(binary) };
                [other, barnabas("this binary")?]
            }
        })
    }
}

/// Alternates the order of the systems between runs to avoid ordering bias.
pub(super) fn order(run: u32) -> [usize; 2] {
    if run.is_multiple_of(2) { [1, 0] } else { [0, 1] }
}
