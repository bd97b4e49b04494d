//! Process exits, and the injected faults that can explain them.

use barnabas_broker::StartError;
use barnabas_metadata_log::MetadataError;
use barnabas_server::lifecycle::LifecycleError;

/// The end of a process that the nemesis did not kill.
#[derive(Clone, Debug)]
pub struct Exit {
    /// The class of the error.
    pub cause: ExitCause,
    /// The error message.
    pub message: String,
    /// Whether an injected disk fault failed an operation of this process.
    pub had_disk_failure: bool,
}

/// Classes of exits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitCause {
    /// Graceful shutdown.
    Stopped,
    /// The broker could not register in time.
    Registration,
    /// A metadata log file is corrupt or has an I/O error.
    MetadataStorage,
    /// An invariant violation or a panic, which no fault can explain.
    Defect,
    /// Any other error, such as that of a log directory.
    Other,
}

impl ExitCause {
    pub(super) fn from_start_error(error: &StartError) -> Self {
        match error {
            StartError::Metadata(error) => Self::from_metadata_error(error),
            StartError::Lifecycle(LifecycleError::Metadata(error)) => {
                Self::from_metadata_error(error)
            }
            StartError::Lifecycle(LifecycleError::Registration(_)) => Self::Registration,
            StartError::Lifecycle(LifecycleError::Replaced(_)) => Self::Defect,
            _ => Self::Other,
        }
    }

    fn from_metadata_error(error: &MetadataError) -> Self {
        match error {
            MetadataError::Encode(_)
            | MetadataError::Load(_)
            | MetadataError::Controller(_)
            | MetadataError::Quorum(_) => Self::Defect,
            _ => Self::MetadataStorage,
        }
    }
}
