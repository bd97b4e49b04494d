//! Errors of admin requests.

use barnabas_client::PeerError;
use barnabas_client::cluster::{ClientError, Rejection};
use barnabas_wire::{ApiKey, ErrorCode, FrameError};

/// The request failed as a whole, and its outcome is unknown. A retry may succeed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Error {
    /// The connection could not be opened or was lost.
    #[error(transparent)]
    Io(Box<ClientError>),
    /// A timeout or a protocol error.
    #[error(transparent)]
    Client(Box<ClientError>),
    /// The broker and this client have no version of an API in common.
    #[error("the broker supports no compatible version of {0:?}")]
    Unsupported(ApiKey),
    /// The response exceeds a size limit.
    #[error("the broker's response exceeds the operator's limit of {0} bytes")]
    TooLarge(usize),
    /// The response belongs to another request.
    #[error("the broker's response has an unexpected correlation ID")]
    Correlation,
    /// The response has a top-level error code.
    #[error("the broker rejected the request: {0}")]
    Rejected(ErrorCode),
}

impl Error {
    /// Converts the failure of a typed admin request, whose rejection concerns the whole request.
    pub(super) fn of_request(error: ClientError) -> Self {
        error.code().map_or_else(|| error.into(), Self::Rejected)
    }
}

impl From<ClientError> for Error {
    fn from(error: ClientError) -> Self {
        let kind = match &error {
            ClientError::Unsupported { key, .. } => return Self::Unsupported(*key),
            ClientError::Unreachable(failure) | ClientError::NoResponse(failure) => failure.kind,
            _ => return Self::Client(error.into()),
        };
        match kind {
            PeerError::Unreachable(_) | PeerError::Disconnected | PeerError::Stalled(_) => {
                Self::Io(error.into())
            }
            PeerError::Frame(FrameError::TooLarge { max, .. }) => Self::TooLarge(max),
            PeerError::Correlation => Self::Correlation,
            PeerError::Rejected(code) => Self::Rejected(code),
            _ => Self::Client(error.into()),
        }
    }
}

/// An error for one item of a request, such as one topic.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{code}: {message}")]
pub(crate) struct ApiError {
    pub code: ErrorCode,
    /// The broker's error message, or an empty string.
    pub message: String,
}

impl From<Rejection> for ApiError {
    fn from(rejection: Rejection) -> Self {
        Self { code: rejection.code, message: rejection.message }
    }
}

impl ApiError {
    /// `Ok` for [`ErrorCode::NONE`].
    pub(super) fn check(code: ErrorCode, message: Option<String>) -> Result<(), Self> {
        if code.is_none() {
            return Ok(());
        }
        Err(Self { code, message: message.unwrap_or_default() })
    }
}
