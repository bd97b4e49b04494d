//! The result of a controller operation.

use barnabas_metadata::record::MetadataRecord;

/// Records to append as one batch, and the response to send once they are committed. The response
/// is sent immediately if there are no records and no earlier writes are pending.
#[derive(Clone, Debug, PartialEq)]
pub struct ControllerResult<T> {
    /// The records in log order. Empty if nothing changes.
    pub records: Vec<MetadataRecord>,
    /// The new kraft.version, if any. The quorum must set it before the records are appended.
    pub kraft_version: Option<i16>,
    /// Why a broker is incompatible, for the log: BrokerRegistration has no error message.
    pub rejection: Option<String>,
    /// The response to send once the records are committed.
    pub response: T,
}

impl<T> ControllerResult<T> {
    pub(crate) fn new(records: Vec<MetadataRecord>, response: T) -> Self {
        Self { records, kraft_version: None, rejection: None, response }
    }

    pub(crate) fn map<U>(self, wrap: impl FnOnce(T) -> U) -> ControllerResult<U> {
        let Self { records, kraft_version, rejection, response } = self;
        ControllerResult { records, kraft_version, rejection, response: wrap(response) }
    }
}
