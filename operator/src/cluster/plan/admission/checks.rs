//! The results of the checks that admission needs.
//!
//! What a check examines depends on the holds before it, so admission requests them one by one.

use crate::cluster::conflict::Conflict;
use crate::cluster::spec::Spec;
use crate::condition::Health;

/// Each field is `None` until its check has run in this reconciliation.
#[derive(Clone, Debug, Default)]
pub(crate) struct Checks {
    /// Why the bucket settings are not applied yet.
    pub bucket: Option<Option<Health>>,
    /// Why the CAs of a deleted cluster were not discarded.
    pub leftover_cas: Option<Option<Health>>,
    pub certificates: Option<CertificateResult>,
}

/// The outcome of issuing certificates and copying the user's Secrets for the nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct CertificateResult {
    pub conflict: Option<Conflict>,
    /// Whether `conflict` kept the nodes' Secret from being updated.
    pub is_stale: bool,
    /// The user's Secrets of which the nodes have no copy.
    pub missing: Vec<Conflict>,
}

/// A check that admission waits for.
#[derive(Debug)]
pub(crate) struct PendingCheck {
    pub kind: CheckKind,
    pub subject: Box<Spec>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CheckKind {
    Bucket,
    LeftoverCas,
    Certificates,
}

impl CheckKind {
    pub(super) fn of(self, subject: Spec) -> PendingCheck {
        PendingCheck { kind: self, subject: Box::new(subject) }
    }
}
