//! Which errors a response contains (`AbstractResponse.errorCounts` in Kafka).

use crate::ErrorCode;

/// How often each error code occurs in a response, `NONE` included.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ErrorCounts {
    /// Apart from the others, so that a response without failures allocates nothing.
    successes: u64,
    /// Never more than there are codes.
    failures: Vec<(ErrorCode, u64)>,
}

impl ErrorCounts {
    pub(crate) fn add(&mut self, code: ErrorCode) {
        if code == ErrorCode::NONE {
            self.successes += 1;
            return;
        }
        match self.failures.iter_mut().find(|(known, _)| *known == code) {
            Some((_, count)) => *count += 1,
            None => self.failures.push((code, 1)),
        }
    }

    /// How often the response says that something succeeded.
    pub fn successes(&self) -> u64 {
        self.successes
    }

    /// Every other code with its number.
    pub fn failures(&self) -> &[(ErrorCode, u64)] {
        &self.failures
    }
}
