//! Per-resource errors.

use barnabas_wire::ErrorCode;

/// The error for one resource of a request, such as a topic or config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ResourceError {
    pub(super) code: ErrorCode,
    pub(super) message: String,
}

impl ResourceError {
    pub(super) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
    }
}

/// The retriable error for every resource when no controller is reachable.
pub(super) fn no_controller() -> ResourceError {
    ResourceError::new(ErrorCode::NOT_CONTROLLER, "No controller is active: try again.")
}

/// The error for a change that would lose schemas. Brokers return it instead of forwarding the
/// change, because controllers do not know who owns `_schemas`.
pub(super) fn owned_by_registry(action: &str) -> ResourceError {
    let message = format!("The Schema Registry uses this topic. Disable the registry to {action}.");
    ResourceError::new(ErrorCode::POLICY_VIOLATION, message)
}
