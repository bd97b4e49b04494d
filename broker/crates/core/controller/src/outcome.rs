//! What the controller answers its driver.

use barnabas_metadata::record::MetadataRecord;

/// What one event leads to: records to append as one batch, and the answer to give when they are
/// committed (at once if there are none and nothing before is pending).
#[derive(Clone, Debug, PartialEq)]
pub struct Outcome<T> {
    /// In order; empty when nothing changes.
    pub records: Vec<MetadataRecord>,
    /// The kraft.version that the quorum has to set before, if it changes.
    pub kraft_version: Option<i16>,
    /// The answer to give when the records are committed.
    pub response: T,
}

impl<T> Outcome<T> {
    pub(crate) fn new(records: Vec<MetadataRecord>, response: T) -> Self {
        Self { records, kraft_version: None, response }
    }

    pub(crate) fn map<U>(self, wrap: impl FnOnce(T) -> U) -> Outcome<U> {
        let Self { records, kraft_version, response } = self;
        Outcome { records, kraft_version, response: wrap(response) }
    }
}
