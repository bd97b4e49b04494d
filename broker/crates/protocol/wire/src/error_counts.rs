//! Error code counts of a response (`AbstractResponse.errorCounts` in Kafka).

use crate::ErrorCode;

/// How often each error code occurs in a response, `NONE` included.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ErrorCounts {
    /// Counted separately, so that a response without failures does not allocate.
    successes: u64,
    /// At most one entry per error code.
    failures: Vec<(ErrorCode, u64)>,
}

impl ErrorCounts {
    pub(crate) fn add(&mut self, code: ErrorCode) {
        if code == ErrorCode::NONE {
            self.successes += 1;
        } else {
            self.add_failures(code, 1);
        }
    }

    pub(crate) fn add_all(&mut self, other: &Self) {
        self.successes += other.successes;
        for &(code, count) in &other.failures {
            self.add_failures(code, count);
        }
    }

    fn add_failures(&mut self, code: ErrorCode, more: u64) {
        match self.failures.iter_mut().find(|(existing, _)| *existing == code) {
            Some((_, count)) => *count += more,
            None => self.failures.push((code, more)),
        }
    }

    /// The number of `NONE` codes.
    pub fn successes(&self) -> u64 {
        self.successes
    }

    /// The other codes with their counts.
    pub fn failures(&self) -> &[(ErrorCode, u64)] {
        &self.failures
    }
}
