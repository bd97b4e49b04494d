//! What becomes of topics whose resource may not have the finalizer: pure.

use super::step::Step;

/// Stalls a topic whose resource may not have the finalizer, in the words of Kubernetes.
#[must_use]
pub(super) fn refused(words: &str) -> Step {
    let message = format!(
        "deletionPolicy: Delete needs a finalizer, which Kubernetes refuses: {words}. Allow it, or \
         set deletionPolicy: Retain"
    );
    Step::Stall { reason: "FinalizerRefused".to_owned(), message }
}
