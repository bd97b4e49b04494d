//! Explains why rustls rejects certificates that Java accepts.
//!
//! Except for the version, these checks only run after rustls has rejected a certificate.

use std::sync::Arc;

use rustls::pki_types::CertificateDer;
use rustls::{CertificateError, Error, OtherError};
use x509_parser::prelude::{FromDer, X509Certificate, X509Version};
use x509_parser::public_key::PublicKey;
use x509_parser::signature_algorithm::RsaSsaPssParams;

const RSA_BITS_MIN: usize = 2048;
const RSA_BITS_MAX: usize = 8192;

/// Prefix of the OIDs of all RSA algorithms.
const PKCS1: &str = "1.2.840.113549.1.1.";
const RSA_PSS: &str = "1.2.840.113549.1.1.10";
const EC: &str = "1.2.840.10045.2.1";
/// P-256, P-384 and P-521.
const CURVES: [&str; 3] = ["1.2.840.10045.3.1.7", "1.3.132.0.34", "1.3.132.0.35"];

/// A property of a certificate that rustls does not support.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(crate) enum Unsupported {
    #[error(
        "the certificate has X.509 version {0}, and needs version 3: sign it again with `openssl \
         x509 -req -extfile FILE`, where FILE has a line like subjectAltName=DNS:HOST"
    )]
    Version(u32),
    #[error(
        "the certificate has an RSA key of {0} bits, and needs 2048 to 8192: create a new key and \
         certificate"
    )]
    KeySize(usize),
    #[error(
        "the certificate has {0}, which is not supported: create a new certificate with an RSA, \
         ECDSA (P-256, P-384, P-521) or Ed25519 key"
    )]
    KeyType(&'static str),
    #[error(
        "a certificate in the chain is signed by a CA with an RSA key of {0} bits, and 2048 to \
         8192 are required: replace that CA"
    )]
    IssuerKeySize(usize),
    #[error(
        "a certificate in the chain is signed with {0}, which is not supported: sign it again \
         with SHA-256 and an RSA or ECDSA key"
    )]
    Signature(&'static str),
    #[error(
        "a certificate in the chain has an RSA-PSS signature with a salt of {0} bytes, and the \
         salt must be as long as the digest: sign it again with `-sigopt rsa_pss_saltlen:digest`"
    )]
    PssSalt(u32),
    #[error(
        "the certificate is a CA certificate (CA:TRUE), which cannot identify a client or a \
         server: issue it again with `-addext basicConstraints=CA:FALSE`"
    )]
    Ca,
}

impl From<Unsupported> for Error {
    fn from(unsupported: Unsupported) -> Self {
        CertificateError::Other(OtherError(Arc::new(unsupported))).into()
    }
}

/// Checks that a certificate has version 3. One that cannot be parsed fails elsewhere.
pub(crate) fn check_version(certificate: &CertificateDer<'_>) -> Result<(), Unsupported> {
    let Some(certificate) = parse(certificate) else { return Ok(()) };
    // In the certificate, versions are counted from 0.
    let X509Version(version) = certificate.version();
    if version < X509Version::V3.0 { Err(Unsupported::Version(version + 1)) } else { Ok(()) }
}

/// Replaces an error of chain verification with its cause, if the cause is known.
pub(crate) fn explain_chain(
    error: Error,
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
) -> Error {
    let (Error::InvalidCertificate(reason), Some(leaf)) = (&error, parse(leaf)) else {
        return error;
    };
    let cause: Option<Error> = match reason {
        // `openssl req -x509` marks self-signed certificates as CAs. Trusting them is the fix.
        CertificateError::Other(_) if leaf.is_ca() && is_self_issued(&leaf) => {
            Some(CertificateError::UnknownIssuer.into())
        }
        CertificateError::Other(_) if leaf.is_ca() => Some(Unsupported::Ca.into()),
        CertificateError::BadSignature
        | CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            // The signature of a root is never verified.
            let issuers = intermediates.iter().filter_map(parse).filter(|it| !is_self_issued(it));
            let mut causes = issuers.filter_map(|issuer| signature(&issuer));
            signature(&leaf).or_else(|| causes.next()).map(Error::from)
        }
        _ => None,
    };
    cause.unwrap_or(error)
}

/// Replaces an error of a handshake signature with its cause, if the signer's key is unsupported.
pub(crate) fn explain_key(error: Error, certificate: &CertificateDer<'_>) -> Error {
    key(certificate).map_or(error, Error::from)
}

/// Returns the reason why the certificate's key is unsupported, if any.
pub(crate) fn key(certificate: &CertificateDer<'_>) -> Option<Unsupported> {
    let certificate = parse(certificate)?;
    let info = certificate.public_key();
    if let Ok(PublicKey::RSA(rsa)) = info.parsed() {
        let start = rsa.modulus.iter().position(|byte| *byte != 0)?;
        let bits = (rsa.modulus.len() - start) * 8 - rsa.modulus[start].leading_zeros() as usize;
        return is_unsupported_size(bits).then_some(Unsupported::KeySize(bits));
    }
    let curve = info.algorithm.parameters.as_ref().and_then(|it| it.as_oid().ok());
    let is_supported_curve = curve.is_some_and(|it| CURVES.contains(&it.to_id_string().as_str()));
    let kind = match info.algorithm.algorithm.to_id_string().as_str() {
        RSA_PSS => "an RSA-PSS key",
        "1.2.840.10040.4.1" => "a DSA key",
        "1.3.101.113" => "an Ed448 key",
        EC if !is_supported_curve => "an EC key on another curve",
        _ => return None,
    };
    Some(Unsupported::KeyType(kind))
}

/// Returns the reason why the issuer's signature is unsupported, if any.
fn signature(certificate: &X509Certificate<'_>) -> Option<Unsupported> {
    let algorithm = certificate.signature_algorithm.algorithm.to_id_string();
    // An RSA signature is as long as the key that made it.
    let bits = certificate.signature_value.data.len() * 8;
    if algorithm.starts_with(PKCS1) && is_unsupported_size(bits) {
        return Some(Unsupported::IssuerKeySize(bits));
    }
    let name = match algorithm.as_str() {
        "1.2.840.113549.1.1.4" => "MD5",
        "1.2.840.113549.1.1.5" | "1.2.840.10045.4.1" | "1.3.14.3.2.29" => "SHA-1",
        "1.2.840.113549.1.1.14" | "1.2.840.10045.4.3.1" => "SHA-224",
        "1.2.840.10040.4.3" | "2.16.840.1.101.3.4.3.1" | "2.16.840.1.101.3.4.3.2" => "DSA",
        "1.3.101.113" => "Ed448",
        RSA_PSS => return pss_signature(certificate),
        _ => return None,
    };
    Some(Unsupported::Signature(name))
}

fn pss_signature(certificate: &X509Certificate<'_>) -> Option<Unsupported> {
    let parameters = certificate.signature_algorithm.parameters.as_ref()?;
    let parameters = RsaSsaPssParams::try_from(parameters).ok()?;
    let digest = parameters.hash_algorithm().map(|it| it.algorithm.to_id_string());
    let digest_bytes = match digest.as_deref() {
        Some("2.16.840.1.101.3.4.2.1") => 32,
        Some("2.16.840.1.101.3.4.2.2") => 48,
        Some("2.16.840.1.101.3.4.2.3") => 64,
        None | Some("1.3.14.3.2.26") => return Some(Unsupported::Signature("SHA-1")),
        Some(_) => return None,
    };
    let salt_bytes = parameters.salt_length();
    (salt_bytes != digest_bytes).then_some(Unsupported::PssSalt(salt_bytes))
}

fn is_unsupported_size(rsa_bits: usize) -> bool {
    !(RSA_BITS_MIN..=RSA_BITS_MAX).contains(&rsa_bits)
}

fn is_self_issued(certificate: &X509Certificate<'_>) -> bool {
    certificate.subject().as_raw() == certificate.issuer().as_raw()
}

fn parse<'a>(certificate: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    X509Certificate::from_der(certificate).ok().map(|(_, certificate)| certificate)
}
