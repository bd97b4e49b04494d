//! Why a request to a broker came to nothing.

use barnabas_client::PeerError;
use barnabas_client::cluster::ClientError;
use barnabas_wire::{ApiKey, ErrorCode, FrameError};

/// The whole request failed: nothing is known of what it asked for. Worth a new connection and
/// another try.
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
    #[error("the broker does not speak {0:?} in a version that the operator speaks")]
    Unsupported(ApiKey),
    /// The answer is larger than the operator takes.
    #[error("the broker's answer is larger than the {0} bytes that the operator takes")]
    TooLarge(usize),
    /// The answer belongs to another request.
    #[error("the broker answered another request")]
    Correlation,
    /// The broker refused the whole request.
    #[error("the broker refused: {0}")]
    Refused(ErrorCode),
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
            PeerError::Refused(code) => Self::Refused(code),
            _ => Self::Client(error.into()),
        }
    }
}

/// The broker refused one item of a request, such as one topic.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{code}: {message}")]
pub(crate) struct Refusal {
    /// Kafka's code.
    pub code: ErrorCode,
    /// The broker's words; empty if it had none.
    pub message: String,
}

impl Refusal {
    /// `Ok` for [`ErrorCode::NONE`].
    pub(super) fn unless_none(code: ErrorCode, message: Option<String>) -> Result<(), Self> {
        if code.is_none() {
            return Ok(());
        }
        Err(Self { code, message: message.unwrap_or_default() })
    }
}
