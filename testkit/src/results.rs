//! What checks came to.

use std::time::Instant;

use serde::{Deserialize, Serialize};

use crate::error::{Failure, Result};

/// How many characters of a cause are kept.
const CAUSE_MAX: usize = 300;

/// How many checks passed and failed, and why.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Tally {
    /// Those that held.
    pub passed: usize,
    /// Those that did not.
    pub failed: usize,
    /// Tests that did not run because they need another tool.
    pub skipped: usize,
    /// What the failed ones are called and why they failed, in one line or more each.
    pub causes: Vec<String>,
}

impl Tally {
    /// One check that held.
    pub const ONE: Self = Self { passed: 1, failed: 0, skipped: 0, causes: Vec::new() };

    /// One check that did not, and why.
    pub fn failure(cause: &str) -> Self {
        Self { failed: 1, ..Self::cause(cause) }
    }

    /// Why a check failed that is counted elsewhere: the beginning of a text, as one line.
    pub fn cause(text: &str) -> Self {
        let words: Vec<&str> = text.split_whitespace().collect();
        let line: String = words.join(" ").chars().take(CAUSE_MAX).collect();
        Self { causes: vec![line], ..Self::default() }
    }

    /// Counts others in.
    pub fn add(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.skipped += other.skipped;
        self.causes.extend(other.causes);
    }

    /// Makes a check, prints what came of it, and counts it. Returns what it found, if it passed.
    pub fn check<T>(&mut self, name: &str, check: impl FnOnce() -> Result<T>) -> Option<T> {
        let begun = Instant::now();
        let outcome = check();
        let seconds = begun.elapsed().as_secs_f64();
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

    /// Ends a run: prints how many passed and failed, and last the causes.
    ///
    /// # Errors
    /// When a check failed.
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
    fn a_failed_check_is_named_with_the_beginning_of_its_cause() {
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
