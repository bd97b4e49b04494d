//! The outcomes of stages, and their summary.

use std::path::Path;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::results::Tally;
use barnabas_testkit::usage::{Spent, shown};
use serde::{Deserialize, Serialize};

/// How many lines the summary has at most on what failed in a stage.
const CAUSES_MAX: usize = 100;

/// What came of some stages.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Report {
    stages: Vec<Outcome>,
}

/// What came of a stage.
#[derive(Debug, Serialize, Deserialize)]
struct Outcome {
    heading: String,
    tally: Tally,
    spent: Spent,
}

impl Outcome {
    /// Its line of the summary.
    fn line(&self) -> String {
        let Self { heading, tally: Tally { passed, failed, .. }, spent } = self;
        let state = if *failed == 0 { "ok" } else { "FAILED" };
        let took = format!("{:>11} {:>12} CPU", shown(spent.wall), shown(spent.cpu));
        format!("  {state:<7}{heading:<46}{passed:>6} passed {failed:>3} failed {took}")
    }
}

impl Report {
    /// Adds what came of the stage of this name. One that could not do its work has failed.
    pub(super) fn add(&mut self, name: &str, heading: &str, outcome: Result<Tally>, spent: Spent) {
        let mut tally = outcome.unwrap_or_else(|error| {
            println!("{error}");
            Tally::failure(&error.to_string())
        });
        let left_out = tally.causes.len().saturating_sub(CAUSES_MAX);
        if left_out > 0 {
            tally.causes.truncate(CAUSES_MAX);
            tally.causes.push(format!("{left_out} more lines are above"));
        }
        for cause in &mut tally.causes {
            *cause = format!("{name}: {cause}");
        }
        self.stages.push(Outcome { heading: heading.to_owned(), tally, spent });
    }

    /// Adds what came of other stages.
    pub(super) fn append(&mut self, other: Self) {
        self.stages.extend(other.stages);
    }

    /// Writes it for [`read`](Self::read).
    ///
    /// # Errors
    /// When the file cannot be written.
    pub(super) fn write(&self, file: &Path) -> Result<()> {
        std::fs::write(file, serde_json::to_vec(self)?).context(file.display())
    }

    /// What another process wrote.
    ///
    /// # Errors
    /// When it wrote nothing.
    pub(super) fn read(file: &Path) -> Result<Self> {
        let text = std::fs::read(file).context(file.display())?;
        Ok(serde_json::from_slice(&text)?)
    }

    /// Prints a summary of all, for which that was spent. What failed comes last.
    ///
    /// # Errors
    /// When something failed.
    pub(super) fn print_summary(&self, spent: Spent) -> Result<()> {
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
    fn a_report_of_another_process_counts_as_ones_own() -> Result<()> {
        let file = tempfile::NamedTempFile::new()?;
        let mut other = Report::default();
        let spent = Spent { wall: Duration::from_secs(61), cpu: Duration::from_secs(125) };
        other.add("bugs", "Seeded bugs", Ok(Tally::failure("bug VoteTwice NOT FOUND")), spent);
        other.write(file.path())?;

        let mut own = Report::default();
        own.add("format", "Format", Ok(Tally::ONE), Spent::default());
        assert!(own.print_summary(Spent::default()).is_ok());
        own.append(Report::read(file.path())?);
        assert_eq!(own.stages[1].tally.causes, ["bugs: bug VoteTwice NOT FOUND"]);
        let line = own.stages[1].line();
        assert!(line.contains("1 min 01 s") && line.ends_with(" 2 min 05 s CPU"), "{line}");
        assert_eq!(own.print_summary(Spent::default()).unwrap_err().to_string(), "1 checks failed");
        Ok(())
    }

    #[test]
    fn a_stage_that_fails_as_a_whole_says_why() {
        let mut report = Report::default();
        let error = Failure::new("the bed does not come up\nits log");
        report.add("scenarios", "Scenarios", Err(error), Spent::default());
        let tally = &report.stages[0].tally;
        assert_eq!(tally.failed, 1);
        assert_eq!(tally.causes, ["scenarios: the bed does not come up its log"]);
    }

    #[test]
    fn a_stage_with_many_failures_leaves_room_for_others() {
        let mut report = Report::default();
        let mut tally = Tally::default();
        (0..160).for_each(|seed| tally.add(Tally::failure(&format!("seed {seed}"))));
        report.add("simulation", "Simulation", Ok(tally), Spent::default());
        let tally = &report.stages[0].tally;
        assert_eq!((tally.failed, tally.causes.len()), (160, CAUSES_MAX + 1));
        assert_eq!(tally.causes[CAUSES_MAX], "simulation: 60 more lines are above");
    }
}
