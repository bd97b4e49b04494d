//! Collects and reports check results.

use std::time::Instant;

use serde::{Deserialize, Serialize};

use crate::error::{Failure, Result};

/// How many characters of a cause are kept.
const CAUSE_MAX: usize = 300;

/// How many checks passed and failed, and why.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Tally {
    /// The number of passed checks.
    pub passed: usize,
    /// The number of failed checks.
    pub failed: usize,
    /// Tests that did not run because they need another tool.
    pub skipped: usize,
    /// The names and causes of the failures.
    pub causes: Vec<String>,
}

impl Tally {
    /// One passed check.
    pub const ONE: Self = Self { passed: 1, failed: 0, skipped: 0, causes: Vec::new() };

    /// One failed check.
    pub fn failure(cause: &str) -> Self {
        Self { failed: 1, ..Self::cause(cause) }
    }

    /// Records a cause, truncated to one line, for a failure that is counted elsewhere.
    pub fn cause(text: &str) -> Self {
        let words: Vec<&str> = text.split_whitespace().collect();
        let line: String = words.join(" ").chars().take(CAUSE_MAX).collect();
        Self { causes: vec![line], ..Self::default() }
    }

    /// Merges another tally into this one.
    pub fn add(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.skipped += other.skipped;
        self.causes.extend(other.causes);
    }

    /// Runs a check, then prints and records the result. Returns its value if it passed.
    pub fn check<T>(&mut self, name: &str, check: impl FnOnce() -> Result<T>) -> Option<T> {
        let started_at = Instant::now();
        let outcome = check();
        let seconds = started_at.elapsed().as_secs_f64();
        match outcome {
            Ok(found) => {
                println!("  ok    {name} ({seconds:.1} s)");
                self.add(Self::ONE);
                Some(found)
            }
            Err(error) => {
                println!("  FAIL  {name} ({seconds:.1} s): {error}");
                self.add(Self::failure(&format!("{name}: {error}")));
                None
            }
        }
    }

    /// Prints the totals, followed by the causes of failures.
    ///
    /// # Errors
    ///
    /// Fails if a check failed.
    pub fn conclude(&self) -> Result<()> {
        let Self { passed, failed, skipped, .. } = self;
        match skipped {
            0 => println!("{passed} passed, {failed} failed"),
            _ => println!("{passed} passed, {failed} failed, {skipped} skipped"),
        }
        if self.failed == 0 {
            return Ok(());
        }
        for cause in &self.causes {
            println!("  {cause}");
        }
        Err(Failure::new(format!("{} checks failed", self.failed)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_check_records_name_and_truncated_cause() {
        let mut tally = Tally::default();
        assert_eq!(tally.check("topic", || Ok(7)), Some(7));
        assert!(tally.conclude().is_ok());
        let error = format!("no leader\n{}", "  a line of the log\n".repeat(100));
        assert_eq!(tally.check("group", || Err::<(), _>(Failure::new(error))), None);
        assert_eq!((tally.passed, tally.failed), (1, 1));
        let [cause] = &tally.causes[..] else { panic!("{:?}", tally.causes) };
        assert!(cause.starts_with("group: no leader a line of the log a line"), "{cause}");
        assert_eq!(cause.len(), CAUSE_MAX);
        assert_eq!(tally.conclude().unwrap_err().to_string(), "1 checks failed");
    }
}
