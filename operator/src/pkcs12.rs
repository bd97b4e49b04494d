//! Certificates and keys as PKCS#12, for programs in Java that read no PEM.

use barnabas_security::sasl::Secret;
use p12_keystore::{Certificate, KeyStore, KeyStoreEntry, PrivateKey, PrivateKeyChain};
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::pki::Identity;

/// How often the password is hashed. It is random: more would protect nothing.
const ITERATIONS: u32 = 1000;

/// Why there is no store.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Error {
    /// A certificate or a key cannot be read.
    #[error("malformed certificate or key: {0}")]
    Pem(#[from] pem::Error),
    /// The library refuses.
    #[error("{0}")]
    Store(#[from] p12_keystore::error::Error),
}

/// A store with authorities, given as PEM.
///
/// # Errors
/// [`Error`].
pub(crate) fn trust_store(authorities: &str, password: &Secret) -> Result<Vec<u8>, Error> {
    let mut store = KeyStore::new();
    let authorities = CertificateDer::pem_slice_iter(authorities.as_bytes());
    for (number, authority) in (1..).zip(authorities) {
        let authority = Certificate::from_der(&authority?)?;
        store.add_entry(&format!("ca-{number}"), KeyStoreEntry::Certificate(authority));
    }
    write(&store, password)
}

/// A store with a key, its certificate, and those that lead further up.
///
/// # Errors
/// [`Error`].
pub(crate) fn key_store(own: &Identity, password: &Secret) -> Result<Vec<u8>, Error> {
    let chain = CertificateDer::pem_slice_iter(own.certificate.as_bytes());
    let chain = chain.map(|certificate| Ok::<_, Error>(Certificate::from_der(&certificate?)?));
    let chain = chain.collect::<Result<Vec<Certificate>, Error>>()?;
    let key = PrivateKeyDer::from_pem_slice(own.key.reveal().as_bytes())?;
    let chain = PrivateKeyChain::new("1", PrivateKey::from_der(key.secret_der())?, chain);
    let mut store = KeyStore::new();
    store.add_entry("user", KeyStoreEntry::PrivateKeyChain(chain));
    write(&store, password)
}

fn write(store: &KeyStore, password: &Secret) -> Result<Vec<u8>, Error> {
    let writer = store.writer(password.reveal());
    Ok(writer.encryption_iterations(ITERATIONS).mac_iterations(ITERATIONS).write()?)
}
