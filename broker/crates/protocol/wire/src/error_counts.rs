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
            return;
        }
        match self.failures.iter_mut().find(|(existing, _)| *existing == code) {
            Some((_, count)) => *count += 1,
            None => self.failures.push((code, 1)),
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
