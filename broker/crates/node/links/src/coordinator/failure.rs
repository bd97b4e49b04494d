//! Describes error codes of the source.

pub(super) use crate::failure::failure;

use barnabas_client::cluster::Rejection;
use barnabas_metadata::link::Problem;
use barnabas_wire::ErrorCode;

/// Fails unless the source returned no error for `subject`.
pub(super) fn check(what: &str, subject: &str, code: ErrorCode) -> Result<(), Problem> {
    Rejection::check(subject, code, None).map_err(|error| failure(what, subject, &error.into()))
}
