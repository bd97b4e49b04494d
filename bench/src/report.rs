//! The results of a case, as stored in JSON. Tables and charts derive from nothing else.

mod chart;
mod disk;
mod environment;
pub(crate) mod files;
pub(crate) mod markdown;
mod overview;
#[cfg(test)]
mod tests;

pub(crate) use disk::Disk;
pub(crate) use environment::Environment;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use serde::{Deserialize, Serialize};

use crate::measurements::{highest, lowest, median};

/// The metric that is comparable only at an equal [`REQUEST_SIZE`].
pub(crate) const CPU: &str = "CPU";
pub(crate) const REQUEST_SIZE: &str = "request size";
/// The metric for the JIT compiler's part of the CPU time, and its maximum in a warm JVM.
pub(crate) const JIT: &str = "JIT compiler";
pub(crate) const JIT_PERCENT_MAX: f64 = 5.0;
/// The name of [`Side::Synced`].
pub(crate) const SYNCED_KAFKA: &str = "Kafka with fsync";
/// The name of a baseline that differs from row to row.
pub(crate) const PEER: &str = "Peer";
/// Medians within this factor of each other count as a tie.
const MARGIN: f64 = 1.05;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Baseline,
    Candidate,
    /// An earlier Barnabas binary.
    Previous,
    /// The baseline with `log.flush.interval.messages=1`, which makes its acknowledgements durable.
    Synced,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Report {
    pub case: String,
    pub is_quick: bool,
    /// False if the case did not reach its end.
    pub is_complete: bool,
    pub seconds: u64,
    pub environment: Environment,
    pub baseline: Option<String>,
    pub candidate: String,
    pub previous: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub synced: Option<String>,
    pub rows: Vec<Row>,
    pub warm_ups: Vec<WarmUp>,
    pub trials: Vec<Trial>,
    /// The steps that failed, with their causes.
    pub failures: Vec<String>,
}

/// One metric of one workload, with a sample per turn.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Row {
    pub workload: String,
    pub metric: Metric,
    pub baseline: Vec<f64>,
    pub candidate: Vec<f64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub previous: Vec<f64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub synced: Vec<f64>,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Metric {
    pub name: String,
    pub unit: String,
    pub better: Better,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Better {
    Lower,
    Higher,
    Equal,
    Neither,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct WarmUp {
    pub system: String,
    pub workload: String,
    pub seconds: u64,
    pub is_stable: bool,
    /// One value per window.
    pub cpu_seconds_per_gb: Vec<f64>,
    /// The JIT compiler's part of the CPU time in the last window.
    pub jit_percent: f64,
}

/// One step of the search for the smallest memory limit.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Trial {
    pub system: String,
    pub memory_mib: u32,
    pub has_passed: bool,
    pub detail: String,
}

impl Report {
    pub(crate) fn name(&self, side: Side) -> &str {
        match side {
            Side::Baseline => self.baseline.as_deref().unwrap_or("Baseline"),
            Side::Candidate => &self.candidate,
            Side::Previous => self.previous.as_deref().unwrap_or("Previous"),
            Side::Synced => self.synced.as_deref().unwrap_or(SYNCED_KAFKA),
        }
    }

    /// The reason why `row` is not a fair comparison with the baseline.
    fn caveat(&self, row: &Row) -> Option<&'static str> {
        self.caveat_against(Side::Baseline, row)
    }

    /// The reason why `row` is not a fair comparison with `side`.
    fn caveat_against(&self, side: Side, row: &Row) -> Option<&'static str> {
        let related = || self.rows.iter().filter(|it| it.workload == row.workload);
        let named = |name: &str| related().find(|it| it.metric.name == name);
        // A workload without its own warm-up depends on all others, unless their peers differ.
        let has_own = self.name(Side::Baseline) == PEER
            || self.warm_ups.iter().any(|it| it.workload == row.workload);
        let mut warm_ups =
            self.warm_ups.iter().filter(|it| !has_own || it.workload == row.workload);
        // The synced baseline also depends on the warm-up of its JVM without syncs.
        let applies = |it: &WarmUp| side == Side::Synced || it.system != self.name(Side::Synced);
        if row.samples(side).is_empty() {
            None
        } else if related().any(|it| it.metric.better == Better::Equal && it.differs(side)) {
            Some("unequal load")
        } else if row.metric.name == CPU && named(REQUEST_SIZE).is_some_and(|it| it.differs(side)) {
            Some("unequal request size")
        } else if warm_ups.any(|it| applies(it) && !it.is_stable)
            || named(JIT).is_some_and(|it| median(&it.baseline) > JIT_PERCENT_MAX)
        {
            Some("unstable warm-up")
        } else {
            None
        }
    }

    /// The caveat of the comparison with [`Side::Synced`], unless the baseline has it too.
    fn synced_note(&self, row: &Row) -> Option<String> {
        let caveat = self.caveat_against(Side::Synced, row);
        caveat.filter(|_| caveat != self.caveat(row)).map(|it| format!("{it} with fsync"))
    }

    /// The comparisons without a caveat. The README shows no others.
    fn fair_rows(&self) -> impl Iterator<Item = &Row> {
        self.rows.iter().filter(move |row| row.is_compared() && self.caveat(row).is_none())
    }

    /// Adds a sample. Fails unless it is finite.
    pub(crate) fn record(
        &mut self,
        side: Side,
        workload: &str,
        metric: Metric,
        value: f64,
    ) -> Result<()> {
        ensure!(value.is_finite(), "{workload}: no {}, as nothing was acknowledged", metric.name);
        let found = self.rows.iter().position(|it| it.workload == workload && it.metric == metric);
        let index = found.unwrap_or_else(|| {
            let workload = workload.to_owned();
            let [baseline, candidate, previous, synced] = Default::default();
            self.rows.push(Row { workload, metric, baseline, candidate, previous, synced });
            self.rows.len() - 1
        });
        let value = (value * 1e4).round() / 1e4;
        match side {
            Side::Baseline => self.rows[index].baseline.push(value),
            Side::Candidate => self.rows[index].candidate.push(value),
            Side::Previous => self.rows[index].previous.push(value),
            Side::Synced => self.rows[index].synced.push(value),
        }
        Ok(())
    }
}

impl Row {
    fn label(&self) -> String {
        format!("{}: {}", self.workload, self.metric.name)
    }

    fn samples(&self, side: Side) -> &[f64] {
        match side {
            Side::Baseline => &self.baseline,
            Side::Candidate => &self.candidate,
            Side::Previous => &self.previous,
            Side::Synced => &self.synced,
        }
    }

    /// The candidate's median divided by that of `side`.
    fn ratio(&self, side: Side) -> Option<f64> {
        Some(median(&self.candidate) / median(self.samples(side))).filter(|it| it.is_finite())
    }

    fn differs(&self, side: Side) -> bool {
        self.ratio(side).is_some_and(|ratio| ratio.max(ratio.recip()) > MARGIN)
    }

    /// Whether the candidate is worse than the earlier binary in each of at least two rounds.
    fn has_regressed(&self) -> bool {
        let mut pairs = self.candidate.iter().zip(&self.previous);
        pairs.len() > 1
            && pairs.all(|(now, before)| match self.metric.better {
                Better::Lower => now > before,
                Better::Higher => now < before,
                Better::Equal => now * MARGIN < *before,
                Better::Neither => false,
            })
    }

    fn is_compared(&self) -> bool {
        !self.baseline.is_empty() && matches!(self.metric.better, Better::Lower | Better::Higher)
    }

    /// Whether the baseline is as good or better. To lead, the candidate must beat every sample of
    /// the baseline with every sample, and its median by [`MARGIN`].
    fn baseline_keeps_up(&self) -> bool {
        let (low, high) = match self.metric.better {
            Better::Higher => (&self.baseline, &self.candidate),
            Better::Lower | Better::Equal | Better::Neither => (&self.candidate, &self.baseline),
        };
        let candidate_leads = highest(low) < lowest(high) && median(low) * MARGIN < median(high);
        self.is_compared() && !candidate_leads
    }
}

impl Metric {
    /// A metric for which lower is better.
    pub(crate) fn cost(name: &str, unit: &str) -> Self {
        let (name, unit) = (name.to_owned(), unit.to_owned());
        Self { name, unit, better: Better::Lower }
    }

    /// A metric for which higher is better.
    pub(crate) fn rate(name: &str, unit: &str) -> Self {
        Self { better: Better::Higher, ..Self::cost(name, unit) }
    }

    /// A metric that shows whether both systems carried the same load.
    pub(crate) fn check(name: &str, unit: &str) -> Self {
        Self { better: Better::Equal, ..Self::cost(name, unit) }
    }

    /// A metric that explains others and is not judged.
    pub(crate) fn context(name: &str, unit: &str) -> Self {
        Self { better: Better::Neither, ..Self::cost(name, unit) }
    }
}

/// Formats a non-negative number with up to two decimals and thousands separators.
pub(crate) fn format_number(value: f64) -> String {
    if value < 99.95 {
        let decimals = if value < 9.995 { 2 } else { 1 };
        return format!("{value:.decimals$}");
    }
    let mut text = format!("{value:.0}");
    for at in (1..text.len() - 2).rev().step_by(3) {
        text.insert(at, ',');
    }
    text
}
