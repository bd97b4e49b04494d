//! Errors in the content of backup objects.

use std::fmt::Display;

use barnabas_tiering::FormatError;

use crate::key::KeyError;

/// The content of an object cannot be encoded or decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ContentError {
    /// The object is corrupt or has an unknown version.
    #[error(transparent)]
    Format(#[from] FormatError),
    /// Encryption or decryption failed.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The metadata image cannot be written.
    #[error("failed to encode the cluster metadata: {0}")]
    Encode(String),
}

pub(crate) fn corrupt(cause: impl Display) -> FormatError {
    FormatError::Corrupt(cause.to_string())
}
