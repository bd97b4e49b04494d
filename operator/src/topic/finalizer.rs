//! Handles a finalizer that the API server rejects.

use super::step::TopicStep;
use crate::reason::Reason;

/// Stalls the topic with the API server's error message.
#[must_use]
pub(super) fn rejected(cause: &str) -> TopicStep {
    let message = format!(
        "deletionPolicy: Delete needs a finalizer, which the API server rejected: {cause}. Allow \
         it, or set deletionPolicy: Retain"
    );
    TopicStep::Stall { reason: Reason::FinalizerRefused, message }
}
