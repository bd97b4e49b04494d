//! Certificate revocation lists for client certificates (RFC 5280, section 5).
//!
//! rustls verifies a CRL during each handshake, so a bad one would reject all clients, and it
//! cannot exempt a CA. Here a CRL is verified once, when it is loaded. `nextUpdate` is ignored: an
//! outdated CRL still revokes what it lists.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::CertificateError;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::CertificateDer;
use x509_parser::oid_registry::OID_X509_EXT_ISSUER_DISTRIBUTION_POINT;
use x509_parser::prelude::{CertificateRevocationList, FromDer, ParsedExtension, X509Certificate};

use crate::certificate::ClientCertificate;
use crate::pem::{self, Block};

/// PEM label of a CRL in a trust store. The CAs before the first such block need no CRL. Apache
/// Kafka and release 0.5.0 skip these blocks.
const EMBEDDED: &str = "BARNABAS CRL";
const MALFORMED: &str = "is not a CRL in PEM or DER";

/// A distinguished name in DER.
type Name = Vec<u8>;

/// The issuers whose certificates are accepted, each with its revoked serial numbers.
#[derive(Debug, Default)]
pub(crate) struct Crls(BTreeMap<Name, BTreeSet<Vec<u8>>>);

impl Crls {
    /// Verifies the CRLs of a file in PEM or DER. Those of issuers outside `cas` are ignored.
    pub(crate) fn new(file: &[u8], cas: &[CertificateDer<'_>]) -> Result<Self, String> {
        let (mut crls, cas) = (Self::default(), parse_cas(cas.iter().map(AsRef::as_ref)));
        let mut of_cas = Self::default();
        split(file)?.iter().try_for_each(|crl| crls.add(crl, &cas, &mut of_cas))?;
        if crls.0.is_empty() {
            return Err("has no CRL of a trusted CA".to_owned());
        }
        crls.remove_revoked_cas(&cas, &of_cas);
        Ok(crls)
    }

    /// Returns the CRLs in a PEM trust store, if it has any.
    pub(crate) fn embedded(blocks: &[Block<'_>]) -> Option<Self> {
        let first = blocks.iter().position(|block| block.label == EMBEDDED)?;
        let [exempt, cas] = [&blocks[..first], &blocks[first..]]
            .map(|blocks| parse_cas(blocks.iter().map(|block| block.der.as_slice())));
        let (mut crls, mut of_cas) = (Self::default(), Self::default());
        for block in blocks.iter().filter(|block| block.label == EMBEDDED) {
            // The CA may have been replaced since the CRL was verified. It then has no CRL.
            let _ = crls.add(&block.der, &cas, &mut of_cas);
        }
        crls.remove_revoked_cas(&cas, &of_cas);
        for ca in exempt {
            crls.0.entry(ca.subject().as_raw().to_vec()).or_default();
        }
        Some(crls)
    }

    /// Checks a certificate that a trusted CA has signed directly.
    pub(crate) fn check(&self, certificate: &ClientCertificate) -> Result<(), CertificateError> {
        match self.0.get(&certificate.issuer) {
            None => Err(CertificateError::UnknownRevocationStatus),
            Some(revoked) if revoked.contains(unpadded(&certificate.serial)) => {
                Err(CertificateError::Revoked)
            }
            Some(_) => Ok(()),
        }
    }

    /// A CRL that lists only CAs says nothing about clients, and is added to `of_cas` instead.
    fn add(
        &mut self,
        der: &[u8],
        cas: &[X509Certificate<'_>],
        of_cas: &mut Self,
    ) -> Result<(), String> {
        let Ok(([], crl)) = CertificateRevocationList::from_der(der) else {
            return Err(MALFORMED.to_owned());
        };
        let issuer = crl.issuer().as_raw();
        let mut named = cas.iter().filter(|ca| ca.subject().as_raw() == issuer).peekable();
        if named.peek().is_none() {
            return Ok(());
        }
        if !named.any(|ca| is_signed_by(&crl, ca)) {
            return Err("has a CRL with a wrong or unsupported signature".to_owned());
        }
        let entries = crl.iter_revoked_certificates().flat_map(|entry| entry.extensions());
        let mut extensions = crl.extensions().iter().chain(entries);
        if extensions.any(|it| it.critical && it.oid != OID_X509_EXT_ISSUER_DISTRIBUTION_POINT) {
            return Err("has a delta or indirect CRL, which is not supported".to_owned());
        }
        let mut is_of_cas = false;
        for extension in
            crl.extensions().iter().filter(|it| it.oid == OID_X509_EXT_ISSUER_DISTRIBUTION_POINT)
        {
            match extension.parsed_extension() {
                ParsedExtension::IssuingDistributionPoint(scope)
                    if !scope.indirect_crl
                        && !scope.only_contains_attribute_certs
                        && scope.only_some_reasons.is_none() =>
                {
                    is_of_cas |= scope.only_contains_ca_certs;
                }
                _ => return Err("has a partial or indirect CRL, which is not supported".to_owned()),
            }
        }
        let target = if is_of_cas { of_cas } else { self };
        let serials = crl.iter_revoked_certificates().map(|it| unpadded(it.raw_serial()).to_vec());
        target.0.entry(issuer.to_vec()).or_default().extend(serials);
        Ok(())
    }

    /// Removes each intermediate CA that its issuer has revoked, and the CAs below it.
    fn remove_revoked_cas(&mut self, cas: &[X509Certificate<'_>], of_cas: &Self) {
        let intermediates = || cas.iter().filter(|ca| ca.subject() != ca.issuer());
        let is_listed = |ca: &&X509Certificate<'_>| {
            let lists = [&*self, of_cas].map(|crls| crls.0.get(ca.issuer().as_raw()));
            lists.into_iter().flatten().any(|revoked| revoked.contains(unpadded(ca.raw_serial())))
        };
        let mut pending: Vec<_> = intermediates().filter(is_listed).collect();
        let mut removed = BTreeSet::new();
        while let Some(ca) = pending.pop() {
            let name = ca.subject().as_raw();
            if removed.insert(name) {
                self.0.remove(name);
                pending.extend(intermediates().filter(|child| child.issuer().as_raw() == name));
            }
        }
    }
}

/// Verifies the CRLs of a `file` in PEM or DER, and encodes them for a PEM trust store. There they
/// must follow the CAs that need no CRL, and precede `cas`.
///
/// # Errors
///
/// Fails with the predicate of a sentence about the file.
pub fn embed_crls(file: &[u8], cas: &[CertificateDer<'_>]) -> Result<String, String> {
    Crls::new(file, cas)?;
    Ok(split(file)?.iter().map(|der| encode(der)).collect())
}

/// Returns the part of a PEM trust store that [`embed_crls`] has encoded, if there is one.
#[must_use]
pub fn embedded_crls(trust_store: &str) -> Option<String> {
    let blocks = pem::blocks(trust_store).ok()?.into_iter().filter(|it| it.label == EMBEDDED);
    Some(blocks.map(|block| encode(&block.der)).collect()).filter(|it: &String| !it.is_empty())
}

fn encode(der: &[u8]) -> String {
    format!("-----BEGIN {EMBEDDED}-----\n{}\n-----END {EMBEDDED}-----\n", STANDARD.encode(der))
}

/// Returns each CRL of a file in DER.
fn split(file: &[u8]) -> Result<Vec<Vec<u8>>, String> {
    let text = String::from_utf8_lossy(file);
    if !text.contains(pem::BEGIN) {
        return Ok(vec![file.to_vec()]);
    }
    let blocks = pem::blocks(&text).map_err(|_| MALFORMED)?.into_iter();
    Ok(blocks.filter(|block| block.label == "X509 CRL").map(|block| block.der).collect())
}

/// Skips what is not a certificate.
fn parse_cas<'a>(all: impl Iterator<Item = &'a [u8]>) -> Vec<X509Certificate<'a>> {
    all.filter_map(|der| Some(X509Certificate::from_der(der).ok()?.1)).collect()
}

/// Accepts the algorithms that rustls accepts for certificates.
fn is_signed_by(crl: &CertificateRevocationList<'_>, ca: &X509Certificate<'_>) -> bool {
    let (key, signature) = (&ca.public_key().subject_public_key.data, &crl.signature_value.data);
    let mut all = aws_lc_rs::default_provider().signature_verification_algorithms.all.iter();
    all.any(|it| it.verify_signature(key, crl.tbs_cert_list.as_ref(), signature).is_ok())
}

fn unpadded(serial: &[u8]) -> &[u8] {
    &serial[serial.iter().take_while(|byte| **byte == 0).count()..]
}
