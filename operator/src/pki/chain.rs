//! Verifies a server's certificate chain as TLS clients do.
//!
//! Clients differ in strictness. To avoid rejecting a working chain, verification fails only if
//! Java clients would also reject it.

use std::time::Duration;

use rustls::RootCertStore;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{CertificateDer, UnixTime};
use webpki::{EndEntityCert, KeyUsage};
use x509_parser::certificate::X509Certificate;
use x509_parser::parse_x509_certificate;
use x509_parser::public_key::PublicKey;
use x509_parser::x509::X509Name;

/// The shortest RSA modulus whose signatures webpki verifies, in bytes.
const RSA_MODULUS_MIN: usize = 256;

/// A chain verification error. Messages complete a sentence about the Secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum ChainError {
    /// The extended key usage of the first certificate excludes servers.
    #[error("has a certificate without the extended key usage serverAuth: issue one with it")]
    NotForServers,
    /// The chain ends at this issuer, which is not trusted.
    #[error(
        "has a tls.crt that does not chain to its ca.crt, because the issuer \"{0}\" is missing: \
         append the intermediate certificates to tls.crt, or correct ca.crt (remove it for a \
         public CA)"
    )]
    MissingIssuer(String),
    /// A CA has the issuer's name but another key.
    #[error(
        "has a tls.crt that was not signed by the CA of that name in tls.crt or ca.crt: replace \
         the CA certificate with the one that signed it"
    )]
    Signature,
    /// An intermediate certificate is outside its validity period.
    #[error("has an intermediate certificate that is expired or not yet valid: replace it")]
    IntermediateValidity,
    /// An issuer is not a CA, or its path length is exceeded.
    #[error(
        "has an intermediate certificate whose basic constraints do not allow this chain: issue \
         it with CA:TRUE and a sufficient path length"
    )]
    Constraints,
}

/// Verifies `chain`, which starts with the server's certificate, against the `trusted` CAs. Without
/// CAs only the key usage is checked: clients then use their own roots, which are unknown here. The
/// caller checks the host names and the validity period of the first certificate.
///
/// # Errors
///
/// Fails if clients would reject the chain.
pub(crate) fn verify_server(
    chain: &[CertificateDer<'_>],
    trusted: &[CertificateDer<'_>],
    now: i64,
) -> Result<(), ChainError> {
    let Some((leaf, intermediates)) = chain.split_first() else { return Ok(()) };
    if parse(leaf).is_some_and(|leaf| excludes_servers(&leaf)) {
        return Err(ChainError::NotForServers);
    }
    // A trust store may pin the server's own certificate.
    if trusted.is_empty() || trusted.iter().any(|pinned| pinned.as_ref() == leaf.as_ref()) {
        return Ok(());
    }
    match build_path(leaf, intermediates, trusted, now) {
        Ok(()) => Ok(()),
        Err(webpki::Error::InvalidSignatureForPublicKey)
            if !intermediates.iter().any(has_short_key) && !trusted.iter().any(has_short_key) =>
        {
            Err(ChainError::Signature)
        }
        Err(webpki::Error::CertExpired { .. } | webpki::Error::CertNotValidYet { .. }) => {
            Err(ChainError::IntermediateValidity)
        }
        Err(webpki::Error::EndEntityUsedAsCa | webpki::Error::PathLenConstraintViolated) => {
            Err(ChainError::Constraints)
        }
        // webpki rejects some chains that Java accepts, such as SHA-1 signatures or a server
        // certificate with CA:TRUE. Fall back to matching issuer names.
        Err(_) => match missing_issuer(leaf, intermediates, trusted) {
            Some(issuer) => Err(ChainError::MissingIssuer(issuer)),
            None => Ok(()),
        },
    }
}

fn build_path(
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    trusted: &[CertificateDer<'_>],
    now: i64,
) -> Result<(), webpki::Error> {
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates(trusted.iter().cloned());
    let algorithms = aws_lc_rs::default_provider().signature_verification_algorithms.all;
    let time = UnixTime::since_unix_epoch(Duration::from_secs(now.unsigned_abs()));
    let (leaf, usage) = (EndEntityCert::try_from(leaf)?, KeyUsage::server_auth());
    leaf.verify_for_usage(algorithms, &store.roots, intermediates, time, usage, None, None)?;
    Ok(())
}

/// Returns the missing issuer if the chain does not lead to a trusted CA.
fn missing_issuer(
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    trusted: &[CertificateDer<'_>],
) -> Option<String> {
    let normalized = |name: &X509Name<'_>| name.to_string().to_lowercase();
    let roots: Vec<String> =
        trusted.iter().filter_map(parse).map(|root| normalized(root.subject())).collect();
    let link = |it: X509Certificate<'_>| (normalized(it.subject()), it.issuer().to_string());
    let mut links: Vec<(String, String)> =
        intermediates.iter().filter_map(parse).map(link).collect();
    let mut pending = vec![parse(leaf)?.issuer().to_string()];
    let mut last = None;
    while let Some(issuer) = pending.pop() {
        let name = issuer.to_lowercase();
        if roots.contains(&name) {
            return None;
        }
        pending.extend(links.extract_if(.., |link| link.0 == name).map(|link| link.1));
        last = Some(issuer);
    }
    last
}

fn parse<'a>(der: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    parse_x509_certificate(der.as_ref()).ok().map(|(_, certificate)| certificate)
}

fn excludes_servers(certificate: &X509Certificate<'_>) -> bool {
    let usage = certificate.extended_key_usage().ok().flatten();
    usage.is_some_and(|usage| !usage.value.server_auth && !usage.value.any)
}

/// Whether webpki reports every signature of this CA as invalid, because its RSA key is too short.
fn has_short_key(der: &CertificateDer<'_>) -> bool {
    let Some(certificate) = parse(der) else { return false };
    let key = certificate.public_key().parsed();
    matches!(key, Ok(PublicKey::RSA(key)) if key.modulus.len() < RSA_MODULUS_MIN)
}

#[cfg(test)]
mod tests;
