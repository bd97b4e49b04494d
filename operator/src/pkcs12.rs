//! PKCS#12 stores for Java clients that cannot read PEM.

use barnabas_security::sasl::Secret;
use p12_keystore::{Certificate, KeyStore, KeyStoreEntry, PrivateKey, PrivateKeyChain};
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::pki::Identity;

/// Key derivation iterations. The password is random, so more would add no security.
const ITERATIONS: u32 = 1000;

/// An error building a store.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Error {
    /// A certificate or a key cannot be read.
    #[error("malformed certificate or key: {0}")]
    Pem(#[from] pem::Error),
    /// PKCS#12 encoding failed.
    #[error("{0}")]
    Store(#[from] p12_keystore::error::Error),
}

/// Builds a truststore from PEM CA certificates.
///
/// # Errors
///
/// Fails if a certificate is malformed or encoding fails.
pub(crate) fn trust_store(cas: &str, password: &Secret) -> Result<Vec<u8>, Error> {
    let mut store = KeyStore::new();
    let cas = CertificateDer::pem_slice_iter(cas.as_bytes());
    for (number, ca) in (1..).zip(cas) {
        let ca = Certificate::from_der(&ca?)?;
        store.add_entry(&format!("ca-{number}"), KeyStoreEntry::Certificate(ca));
    }
    write(&store, password)
}

/// Builds a keystore with a key and its certificate chain.
///
/// # Errors
///
/// Fails if the identity is malformed or encoding fails.
pub(crate) fn key_store(identity: &Identity, password: &Secret) -> Result<Vec<u8>, Error> {
    let chain = CertificateDer::pem_slice_iter(identity.certificate.as_bytes());
    let chain = chain.map(|certificate| Ok::<_, Error>(Certificate::from_der(&certificate?)?));
    let chain = chain.collect::<Result<Vec<Certificate>, Error>>()?;
    let key = PrivateKeyDer::from_pem_slice(identity.key.reveal().as_bytes())?;
    let chain = PrivateKeyChain::new("1", PrivateKey::from_der(key.secret_der())?, chain);
    let mut store = KeyStore::new();
    store.add_entry("user", KeyStoreEntry::PrivateKeyChain(chain));
    write(&store, password)
}

fn write(store: &KeyStore, password: &Secret) -> Result<Vec<u8>, Error> {
    let writer = store.writer(password.reveal());
    Ok(writer.encryption_iterations(ITERATIONS).mac_iterations(ITERATIONS).write()?)
}
