//! Who is measured against whom, and how long.

use std::path::PathBuf;
use std::time::Duration;

use barnabas_testkit::artifacts;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::system::System;

use crate::measure::Times;

/// What our broker is held against.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Against {
    /// Apache Kafka 4.3.1.
    Apache,
    /// Apache Kafka, which stands in for our broker, too: the ratios then show how much the machine
    /// alone makes them stray from 1.
    Itself,
    /// Another binary of our broker, such as that of the last release.
    Binary(PathBuf),
}

/// What to measure, and how long.
#[derive(Clone, Debug)]
pub struct Options {
    /// Fewer and shorter runs.
    pub quick: bool,
    /// What our broker is held against.
    pub against: Against,
}

/// One of the two that are measured.
pub(super) struct Rival {
    pub(super) name: &'static str,
    pub(super) system: System,
}

impl Options {
    /// How often everything is measured. Two binaries of ours differ by little, and take little
    /// time to start.
    pub(super) fn runs(&self) -> u32 {
        if self.quick && !matches!(self.against, Against::Binary(_)) { 1 } else { 3 }
    }

    /// How long each measure takes.
    pub(super) fn times(&self) -> Times {
        let seconds = Duration::from_secs;
        if self.quick {
            return Times { warm_up: seconds(2), measure: seconds(3) };
        }
        Times { warm_up: seconds(3), measure: seconds(5) }
    }

    pub(super) fn rivals(&self) -> Result<[Rival; 2]> {
        let kafka = || Rival { name: "Apache Kafka 4.3.1", system: System::Apache };
        let ours = |name| {
            let system = System::Barnabas(artifacts::released_broker()?);
            Ok::<_, Failure>(Rival { name, system })
        };
        Ok(match &self.against {
            Against::Apache => [kafka(), ours("Barnabas")?],
            Against::Itself => [kafka(), kafka()],
            Against::Binary(binary) => {
                let binary = binary.canonicalize().context(binary.display())?;
                let other = Rival { name: "the other binary", system: System::Barnabas(binary) };
                [other, ours("this binary")?]
            }
        })
    }
}

/// Who goes first alternates, so that neither always finds the machine as the other left it.
pub(super) fn order(run: u32) -> [usize; 2] {
    if run.is_multiple_of(2) { [1, 0] } else { [0, 1] }
}
