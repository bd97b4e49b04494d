//! Why a part of a request is refused.

use barnabas_wire::ErrorCode;

/// The error of a part of a request: a topic, say, or a config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Refused {
    pub(super) code: ErrorCode,
    pub(super) message: String,
}

impl Refused {
    pub(super) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
    }
}

/// What is said of every resource when no controller can be reached: clients try again.
pub(super) fn no_controller() -> Refused {
    Refused::new(ErrorCode::NOT_CONTROLLER, "No controller is active: try again.")
}
