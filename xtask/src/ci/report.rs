//! The outcomes of stages, and their summary.

use std::path::Path;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::results::Tally;
use barnabas_testkit::usage::{Elapsed, format_duration};
use serde::{Deserialize, Serialize};

/// The maximum number of failure lines per stage in the summary.
const CAUSES_MAX: usize = 100;

/// The results of several stages.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Report {
    stages: Vec<StageResult>,
}

#[derive(Debug, Serialize, Deserialize)]
struct StageResult {
    heading: String,
    tally: Tally,
    spent: Elapsed,
}

impl StageResult {
    /// The stage's summary line.
    fn line(&self) -> String {
        let Self { heading, tally: Tally { passed, failed, .. }, spent } = self;
        let state = if *failed == 0 { "ok" } else { "FAILED" };
        let took =
            format!("{:>11} {:>12} CPU", format_duration(spent.wall), format_duration(spent.cpu));
        format!("  {state:<7}{heading:<46}{passed:>6} passed {failed:>3} failed {took}")
    }
}

impl Report {
    /// Adds a stage's result. An error is recorded as one failure.
    pub(super) fn add(
        &mut self,
        name: &str,
        heading: &str,
        outcome: Result<Tally>,
        spent: Elapsed,
    ) {
        let mut tally = outcome.unwrap_or_else(|error| {
            println!("{error}");
            Tally::failure(&error.to_string())
        });
        let omitted = tally.causes.len().saturating_sub(CAUSES_MAX);
        if omitted > 0 {
            tally.causes.truncate(CAUSES_MAX);
            tally.causes.push(format!("{omitted} more lines are above"));
        }
        for cause in &mut tally.causes {
            *cause = format!("{name}: {cause}");
        }
        self.stages.push(StageResult { heading: heading.to_owned(), tally, spent });
    }

    pub(super) fn append(&mut self, other: Self) {
        self.stages.extend(other.stages);
    }

    /// Writes the report as JSON for [`read`](Self::read).
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub(super) fn write(&self, file: &Path) -> Result<()> {
        std::fs::write(file, serde_json::to_vec(self)?).context(file.display())
    }

    /// Reads another process's report.
    ///
    /// # Errors
    ///
    /// Fails if the file is missing or invalid.
    pub(super) fn read(file: &Path) -> Result<Self> {
        let text = std::fs::read(file).context(file.display())?;
        Ok(serde_json::from_slice(&text)?)
    }

    /// Prints one line per stage, the total time, and then the failures.
    ///
    /// # Errors
    ///
    /// Fails if any check failed.
    pub(super) fn print_summary(&self, spent: Elapsed) -> Result<()> {
        println!();
        let mut total = Tally::default();
        for stage in &self.stages {
            println!("{}", stage.line());
            total.add(stage.tally.clone());
        }
        println!("{spent}");
        total.conclude()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use barnabas_testkit::error::Failure;

    #[test]
    fn merges_report_from_another_process() -> Result<()> {
        let file = tempfile::NamedTempFile::new()?;
        let mut other = Report::default();
        let spent = Elapsed { wall: Duration::from_secs(61), cpu: Duration::from_secs(125) };
        other.add("bugs", "Seeded bugs", Ok(Tally::failure("bug VoteTwice NOT FOUND")), spent);
        other.write(file.path())?;

        let mut report = Report::default();
        report.add("format", "Format", Ok(Tally::ONE), Elapsed::default());
        assert!(report.print_summary(Elapsed::default()).is_ok());
        report.append(Report::read(file.path())?);
        assert_eq!(report.stages[1].tally.causes, ["bugs: bug VoteTwice NOT FOUND"]);
        let line = report.stages[1].line();
        assert!(line.contains("1 min 01 s") && line.ends_with(" 2 min 05 s CPU"), "{line}");
        assert_eq!(
            report.print_summary(Elapsed::default()).unwrap_err().to_string(),
            "1 checks failed"
        );
        Ok(())
    }

    #[test]
    fn stage_error_is_recorded_as_cause() {
        let mut report = Report::default();
        let error = Failure::new("failed to start\nits log");
        report.add("scenarios", "Scenarios", Err(error), Elapsed::default());
        let tally = &report.stages[0].tally;
        assert_eq!(tally.failed, 1);
        assert_eq!(tally.causes, ["scenarios: failed to start its log"]);
    }

    #[test]
    fn truncates_causes_per_stage() {
        let mut report = Report::default();
        let mut tally = Tally::default();
        (0..160).for_each(|seed| tally.add(Tally::failure(&format!("seed {seed}"))));
        report.add("simulation", "Simulation", Ok(tally), Elapsed::default());
        let tally = &report.stages[0].tally;
        assert_eq!((tally.failed, tally.causes.len()), (160, CAUSES_MAX + 1));
        assert_eq!(tally.causes[CAUSES_MAX], "simulation: 60 more lines are above");
    }
}
