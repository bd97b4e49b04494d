//! Exports the contents of a trust store.

use crate::{TlsError, TrustStore, store};

/// The certificates of a trust store in any supported format, each in DER.
///
/// # Errors
/// [`TlsError`] if the store cannot be read or has no certificate.
pub fn trusted_certificates(trust_store: &TrustStore) -> Result<Vec<Vec<u8>>, TlsError> {
    Ok(store::trusted(trust_store)?.certificates.iter().map(|it| it.to_vec()).collect())
}
