//! Loads keys and certificates from PEM, PKCS#12 and JKS.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::sync::Arc;

use p12_keystore::{Pkcs12Archive, Pkcs12ImportPolicy};
use pkcs8::der::{AnyRef, Decode};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{
    CertificateDer, PrivateKeyDer, PrivatePkcs1KeyDer, PrivatePkcs8KeyDer, PrivateSec1KeyDer,
};
use rustls::sign::CertifiedKey;

use crate::crl::Crls;
use crate::jks::{self, Jks};
use crate::pem::{self, Block};
use crate::settings::{KeyStore, Secret, TrustStore};
use crate::{TlsError, certificate, encrypted_key, pkcs12, unsupported};

/// Largest store file. A bundle of all public CAs has about 200 KiB.
const FILE_BYTES_MAX: usize = 16 << 20;
/// Magic bytes of a JCEKS store.
const JCEKS: [u8; 4] = [0xCE, 0xCE, 0xCE, 0xCE];
/// ASN.1 SEQUENCE tag, the first byte of a PKCS#12 store.
const SEQUENCE: u8 = 0x30;

/// A private key and its certificate chain, leaf first.
#[derive(Debug)]
pub(crate) struct KeyPair {
    pub(crate) chain: Vec<CertificateDer<'static>>,
    pub(crate) key: PrivateKeyDer<'static>,
}

impl Clone for KeyPair {
    fn clone(&self) -> Self {
        Self { chain: self.chain.clone(), key: self.key.clone_key() }
    }
}

/// The content of a trust store.
#[derive(Clone, Default)]
pub(crate) struct Trust {
    pub(crate) certificates: Vec<CertificateDer<'static>>,
    /// The CRLs that the operator embeds in a PEM file.
    pub(crate) crls: Option<Arc<Crls>>,
}

/// File format, detected from the content regardless of the name and `ssl.keystore.type`.
enum Content {
    Pem(String),
    Pkcs12(Vec<u8>),
    Jks(Vec<u8>),
}

/// Loads the private key and certificate chain.
pub(crate) fn key_pair(store: &KeyStore) -> Result<KeyPair, TlsError> {
    let (origin, pair) = match store {
        KeyStore::Inline { chain, key, key_password } => {
            let origin = "ssl.keystore.certificate.chain".to_owned();
            let chain = certificates(&origin, chain)?;
            let key = private_key("ssl.keystore.key", key.expose(), key_password.as_ref())?;
            (origin, KeyPair { chain, key })
        }
        KeyStore::File { path, password, key_password } => {
            let origin = path.display().to_string();
            let pair = match read(path)? {
                Content::Pem(text) => KeyPair {
                    chain: certificates(&origin, &text)?,
                    key: private_key(&origin, &text, key_password.as_ref())?,
                },
                Content::Pkcs12(store) => pkcs12_key_pair(&origin, &store, password.as_ref())?,
                Content::Jks(store) => {
                    jks_key_pair(&origin, &store, password.as_ref(), key_password.as_ref())?
                }
            };
            (origin, pair)
        }
    };
    check_key_pair(&pair).map_err(|reason| content(&origin, reason))?;
    Ok(pair)
}

/// Checks that rustls can sign with the key, and that the key belongs to the certificate.
fn check_key_pair(pair: &KeyPair) -> Result<(), String> {
    let leaf = pair.chain.first().ok_or("has no certificate for its key")?;
    unsupported::check_version(leaf).map_err(|reason| reason.to_string())?;
    let provider = aws_lc_rs::default_provider();
    let Err(error) = CertifiedKey::from_der(pair.chain.clone(), pair.key.clone_key(), &provider)
    else {
        return Ok(());
    };
    Err(match (unsupported::key(leaf), error) {
        (Some(reason), _) => reason.to_string(),
        (None, rustls::Error::InconsistentKeys(_)) => {
            "the key does not belong to the first certificate: put its certificate first".to_owned()
        }
        (None, error) => format!("the certificate or its key cannot be used: {error}"),
    })
}

/// Loads the trusted certificates.
pub(crate) fn trusted(store: &TrustStore) -> Result<Trust, TlsError> {
    let mut crls = None;
    let certificates = match store {
        TrustStore::System => crate::public_roots::system(),
        TrustStore::Inline(text) => certificates("ssl.truststore.certificates", text),
        TrustStore::File { path, password } => {
            let origin = path.display().to_string();
            match read(path)? {
                Content::Pem(text) => {
                    crls = pem::blocks(&text).ok().and_then(|blocks| Crls::embedded(&blocks));
                    certificates(&origin, &text)
                }
                Content::Pkcs12(store) => pkcs12_trusted(&origin, &store, password.as_ref()),
                Content::Jks(store) => jks_trusted(&origin, &store, password.as_ref()),
            }
        }
    };
    Ok(Trust { certificates: certificates?, crls: crls.map(Arc::new) })
}

/// Loads and verifies a file of CRLs.
pub(crate) fn crls(path: &Path, trust: &Trust) -> Result<Crls, TlsError> {
    Crls::new(&read_bytes(path)?, &trust.certificates).map_err(|reason| {
        content(&format!("{} (barnabas.ssl.crl.location)", path.display()), reason)
    })
}

fn read_bytes(path: &Path) -> Result<Vec<u8>, TlsError> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes))
        .map_err(|source| TlsError::Read { path: path.to_owned(), source })?;
    if bytes.len() > FILE_BYTES_MAX {
        let reason = "is larger than 16 MiB: name a key store, a trust store or a CRL";
        return Err(content(&path.display().to_string(), reason));
    }
    Ok(bytes)
}

fn read(path: &Path) -> Result<Content, TlsError> {
    let invalid = |reason: &str| content(&path.display().to_string(), reason);
    let bytes = read_bytes(path)?;
    if bytes.starts_with(&jks::MAGIC) {
        return Ok(Content::Jks(bytes));
    }
    if bytes.starts_with(&JCEKS) {
        return Err(TlsError::Jceks { path: path.to_owned() });
    }
    // The text between PEM objects can have any encoding.
    let text = String::from_utf8_lossy(&bytes).into_owned();
    if text.contains(pem::BEGIN) {
        return Ok(Content::Pem(text));
    }
    if certificate::identity(&CertificateDer::from(bytes.as_slice())).is_some() {
        return Err(invalid(
            "is a certificate in DER: convert it to PEM with `openssl x509 -inform DER`",
        ));
    }
    if pkcs12::is_other_der(&bytes) {
        return Err(invalid(
            "is DER, but not a PKCS#12 store: convert a key to PEM with `openssl pkey -inform \
             DER`, or PKCS#7 with `openssl pkcs7 -inform DER -print_certs`",
        ));
    }
    if bytes.first() == Some(&SEQUENCE) {
        return Ok(Content::Pkcs12(bytes));
    }
    if bytes.starts_with(&[0xFF, 0xFE]) || bytes.starts_with(&[0xFE, 0xFF]) {
        return Err(invalid("is text in UTF-16: save it as UTF-8"));
    }
    Err(invalid("is not PEM (-----BEGIN CERTIFICATE-----), PKCS#12 or JKS"))
}

fn certificates(origin: &str, text: &str) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let blocks = pem::blocks(text).map_err(|reason| content(origin, reason))?;
    // Trust settings follow the certificate and can restrict its use, so they must not be ignored.
    let has_trust_settings = |block: &Block<'_>| {
        block.label == "TRUSTED CERTIFICATE" && AnyRef::from_der(&block.der).is_err()
    };
    if blocks.iter().any(has_trust_settings) {
        let reason = "has a TRUSTED CERTIFICATE with OpenSSL's trust settings, which are not \
                      supported: remove them with `openssl x509 -in FILE`";
        return Err(TlsError::Certificate(format!("{origin}: {reason}")));
    }
    let missing = if blocks.iter().any(|block| block.label == "PKCS7") {
        "is PKCS#7: convert it with `openssl pkcs7 -print_certs`"
    } else {
        "has no certificate (-----BEGIN CERTIFICATE-----)"
    };
    let is_certificate = |block: &Block<'_>| block.label.ends_with("CERTIFICATE");
    let certs: Vec<_> = blocks.into_iter().filter(is_certificate).map(|it| it.der.into()).collect();
    if certs.is_empty() {
        return Err(content(origin, missing));
    }
    Ok(certs)
}

fn private_key(
    origin: &str,
    text: &str,
    password: Option<&Secret>,
) -> Result<PrivateKeyDer<'static>, TlsError> {
    let blocks = pem::blocks(text).map_err(|reason| content(origin, reason))?;
    let mut keys = blocks.into_iter().filter(|block| block.label.ends_with("PRIVATE KEY"));
    let (key, other) = (keys.next(), keys.next());
    let Some(key) = key else {
        return Err(content(origin, "has no key (-----BEGIN PRIVATE KEY-----)"));
    };
    if other.is_some() {
        return Err(content(origin, "has more than one key"));
    }
    if key.is_encrypted {
        return Err(content(origin, encrypted_key::CONVERT));
    }
    match key.label {
        "PRIVATE KEY" => Ok(PrivatePkcs8KeyDer::from(key.der).into()),
        "RSA PRIVATE KEY" => Ok(PrivatePkcs1KeyDer::from(key.der).into()),
        "EC PRIVATE KEY" => Ok(PrivateSec1KeyDer::from(key.der).into()),
        "ENCRYPTED PRIVATE KEY" => decrypt(origin, &key.der, password),
        other => Err(content(origin, format!("unsupported key type {other}"))),
    }
}

fn decrypt(
    origin: &str,
    der: &[u8],
    password: Option<&Secret>,
) -> Result<PrivateKeyDer<'static>, TlsError> {
    let Some(password) = password else {
        return Err(content(origin, "the key is encrypted: set ssl.key.password"));
    };
    let key = encrypted_key::decrypt(der, password.expose());
    let key = key.map_err(|reason| content(origin, reason))?;
    Ok(PrivatePkcs8KeyDer::from(key).into())
}

fn pkcs12_key_pair(
    origin: &str,
    store: &[u8],
    password: Option<&Secret>,
) -> Result<KeyPair, TlsError> {
    let password = password.map_or("", Secret::expose);
    let store = p12_keystore::KeyStore::from_pkcs12(store, password, Pkcs12ImportPolicy::Strict)
        .map_err(|error| open_error(origin, "keystore", &error))?;
    let Some((_, pair)) = store.private_key_chain() else {
        return Err(content(origin, "has no key with a certificate"));
    };
    let chain = pair.certs().iter().map(|it| it.as_der().to_vec().into()).collect();
    Ok(KeyPair { chain, key: PrivatePkcs8KeyDer::from(pair.key().as_der().to_vec()).into() })
}

/// As in Java, a certificate is trusted if it was imported as trusted or belongs to a key. OpenSSL
/// sets neither marker in a store without keys, so then all certificates are trusted.
fn pkcs12_trusted(
    origin: &str,
    store: &[u8],
    password: Option<&Secret>,
) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    // As in Apache Kafka, the MAC is not verified without a password.
    let unverified =
        password.is_none().then(|| pkcs12::extract_plain_certificates(store)).flatten();
    let password = password.map_or("", Secret::expose);
    let archive = Pkcs12Archive::from_pkcs12(unverified.as_deref().unwrap_or(store), password)
        .map_err(|error| open_error(origin, "truststore", &error))?;
    let is_marked = |it: &p12_keystore::CertificateBag| it.trusted || it.local_key_id.is_some();
    let any_marked = archive.certs.iter().any(is_marked);
    let selected = archive.certs.iter().filter(|it| !any_marked || is_marked(it));
    let certs: Vec<CertificateDer<'static>> =
        selected.map(|it| it.cert.as_der().to_vec().into()).collect();
    if certs.is_empty() {
        return Err(content(origin, "has no certificate"));
    }
    Ok(certs)
}

/// Without `ssl.key.password`, the key has the password of the store.
fn jks_key_pair(
    origin: &str,
    store: &[u8],
    password: Option<&Secret>,
    key_password: Option<&Secret>,
) -> Result<KeyPair, TlsError> {
    let store = open_jks(origin, "keystore", store, password)?;
    let entry =
        store.first_key().ok_or_else(|| content(origin, "has no key with a certificate"))?;
    let failure = match (key_password, password) {
        (Some(_), _) => "ssl.key.password does not decrypt the key",
        (None, Some(_)) => "the key has its own password: set ssl.key.password",
        (None, None) => "the key is encrypted: set ssl.keystore.password",
    };
    let key = entry.decrypt(key_password.or(password).map_or("", Secret::expose));
    let key = key.ok_or_else(|| content(origin, failure))?;
    let chain = entry.chain.iter().map(|der| CertificateDer::from(der.to_vec())).collect();
    Ok(KeyPair { chain, key: PrivatePkcs8KeyDer::from(key).into() })
}

fn jks_trusted(
    origin: &str,
    store: &[u8],
    password: Option<&Secret>,
) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let certs = open_jks(origin, "truststore", store, password)?.trusted();
    if certs.is_empty() {
        return Err(content(origin, "has no certificate"));
    }
    Ok(certs.into_iter().map(|der| CertificateDer::from(der.to_vec())).collect())
}

/// As in Java, the checksum is not verified without a password.
fn open_jks<'a>(
    origin: &str,
    kind: &str,
    store: &'a [u8],
    password: Option<&Secret>,
) -> Result<Jks<'a>, TlsError> {
    let malformed = "is a truncated or corrupt JKS store: copy it again, in binary mode";
    let store = Jks::parse(store).ok_or_else(|| content(origin, malformed))?;
    if password.is_some_and(|password| !store.has_password(password.expose())) {
        let reason = format!(
            "cannot be opened with ssl.{kind}.password: the password is wrong, or the store is \
             corrupt"
        );
        return Err(content(origin, reason));
    }
    Ok(store)
}

fn open_error(origin: &str, store: &str, error: &p12_keystore::error::Error) -> TlsError {
    content(origin, format!("cannot be opened with ssl.{store}.password: {error}"))
}

fn content(origin: &str, reason: impl Into<String>) -> TlsError {
    TlsError::Content { origin: origin.to_owned(), reason: reason.into() }
}
