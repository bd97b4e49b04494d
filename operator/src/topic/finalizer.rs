//! Handles a finalizer that the API server rejects.

use super::step::Step;

/// Stalls the topic with the API server's error message.
#[must_use]
pub(super) fn refused(cause: &str) -> Step {
    let message = format!(
        "deletionPolicy: Delete needs a finalizer, which the API server rejected: {cause}. Allow \
         it, or set deletionPolicy: Retain"
    );
    Step::Stall { reason: "FinalizerRefused".to_owned(), message }
}
