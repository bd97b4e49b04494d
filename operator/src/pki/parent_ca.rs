//! A user-provided CA that cross-signs the operator's CAs.
//!
//! Every certificate that the operator has issued or will issue then also chains to the parent CA.
//! Clients that trust the operator's CAs are unaffected. Nodes trust only the operator's CAs, so
//! the parent cannot issue node certificates.

use std::collections::BTreeSet;

use barnabas_security::sasl::Secret;
use rcgen::{Issuer, KeyPair, SerialNumber, SubjectPublicKeyInfo};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_parser::certificate::X509Certificate;

use super::{
    Ca, CaSet, CertificateSummary, Error, Identity, blocks, read, set_validity, summarize,
    with_first_certificate,
};

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
/// Maximum size of the parent's chain, in bytes. The chain is sent in every handshake and stored
/// several times in each KafkaUser's Secret.
const CERTIFICATES_MAX: usize = 16 * 1024;

/// A user-provided CA with its key.
#[derive(Clone, Debug)]
pub(crate) struct ParentCa {
    /// The CA certificate and its chain.
    certificates: String,
    key: Secret,
    ends: i64,
}

/// The reason that a CA cannot cross-sign. Messages complete a sentence about its Secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum ParentCaError {
    /// The CA may not sign intermediate CAs.
    #[error(
        "has a tls.crt that cannot sign intermediate CAs: issue it with isCA: true and without a \
         path length of 0"
    )]
    CannotSignCas,
    /// rcgen does not support the CA's key type or subject.
    #[error(
        "has a CA with an unsupported key type or a repeated subject attribute, such as two DC \
         or OU: use a CA with an RSA or ECDSA key and a simpler subject"
    )]
    Unsupported,
    /// The chain is too large to send in every handshake.
    #[error(
        "has more than 16 KiB of certificates in tls.crt: omit those that clients already trust"
    )]
    ChainTooLarge,
}

impl ParentCa {
    /// Loads a CA from its certificate chain and key.
    ///
    /// # Errors
    ///
    /// Fails if the CA cannot cross-sign.
    pub(crate) fn new(certificates: &str, key: &str) -> Result<Self, ParentCaError> {
        let certificate = |block: &String| Some(format!("{BEGIN}{}", block.split_once(BEGIN)?.1));
        let certificates: String = blocks(certificates).iter().filter_map(certificate).collect();
        if certificates.len() > CERTIFICATES_MAX {
            return Err(ParentCaError::ChainTooLarge);
        }
        let cert = with_first_certificate(&certificates, |cert| {
            let ends = cert.validity().not_after.timestamp();
            can_sign_cas(cert).then(|| (ends, has_simple_subject(cert)))
        });
        let (ends, is_simple) = cert.ok_or(ParentCaError::CannotSignCas)?;
        let parent = Self { certificates, key: Secret::new(key), ends };
        if is_simple && parent.issuer().is_ok() {
            Ok(parent)
        } else {
            Err(ParentCaError::Unsupported)
        }
    }

    fn issuer(&self) -> Result<Issuer<'static, KeyPair>, Error> {
        let cert = CertificateDer::from_pem_slice(self.certificates.as_bytes());
        let key = PrivateKeyDer::from_pem_slice(self.key.reveal().as_bytes());
        let (Ok(cert), Ok(key)) = (cert, key) else { return Err(Error::Malformed) };
        Ok(Issuer::from_ca_cert_der(&cert, KeyPair::try_from(&key)?)?)
    }

    /// Issues a cross-certificate for the subject and key of `ca`.
    fn cross_sign(&self, ca: &Ca, now: i64) -> Result<String, Error> {
        let mut params = ca.params()?;
        // The default serial number is derived from the key, but must be unique per certificate.
        params.serial_number = Some(SerialNumber::from(rand::random::<u64>()));
        params.use_authority_key_identifier_extension = true;
        set_validity(&mut params, now, ca.fields.not_after.min(self.ends));
        let key = with_first_certificate(&ca.certificate, |it| Some(it.public_key().raw.to_vec()));
        let key = SubjectPublicKeyInfo::from_der(&key.ok_or(Error::Malformed)?)?;
        Ok(params.signed_by(&key, &self.issuer()?)?.pem())
    }
}

impl CaSet {
    /// Restores the output of [`CaSet::chains`].
    #[must_use]
    pub(crate) fn with_chains(mut self, text: &str) -> Self {
        let mut last = None;
        for block in blocks(text) {
            let key = with_first_certificate(&block, |it| {
                Some(it.public_key().subject_public_key.data.to_vec())
            });
            let found = self.all.iter().position(|it| Some(&it.fields.public_key) == key.as_ref());
            last = found.or(last);
            if let Some(ca) = last.and_then(|at| self.all.get_mut(at)) {
                ca.chain.push_str(&block);
            }
        }
        self
    }

    /// The chains to the parent CA; empty without a parent.
    #[must_use]
    pub(crate) fn chains(&self) -> String {
        self.all.iter().map(|ca| ca.chain.as_str()).collect()
    }

    /// Sets or removes the parent CA. Returns whether anything changed.
    ///
    /// # Errors
    ///
    /// Fails if cross-signing fails.
    pub(crate) fn set_parent(
        &mut self,
        parent: Option<&ParentCa>,
        now: i64,
    ) -> Result<bool, Error> {
        let mut has_changed = false;
        for ca in &mut self.all {
            let chain = ca.chain.as_str();
            let is_unchanged = parent.map_or(chain.is_empty(), |parent| {
                let cert = chain.strip_suffix(parent.certificates.as_str());
                cert.is_some_and(|cert| blocks(cert).len() == 1)
            });
            if !is_unchanged {
                ca.chain = match parent {
                    Some(parent) => parent.cross_sign(ca, now)? + &parent.certificates,
                    None => String::new(),
                };
                has_changed = true;
            }
        }
        Ok(has_changed)
    }

    /// Appends the chain to the parent CA to a certificate issued by these CAs.
    #[must_use]
    pub(crate) fn append_chain(&self, cert: Identity) -> Identity {
        let Some(certificate) = blocks(&cert.certificate).into_iter().next() else { return cert };
        let issuer = read(&certificate).map(|fields| fields.issuer);
        let ca = self.all.iter().find(|it| Some(&it.fields.subject) == issuer.as_ref());
        let chain = ca.map_or("", |ca| ca.chain.as_str());
        Identity { certificate: certificate + chain, key: cert.key }
    }
}

impl Identity {
    /// The parent CA in the certificate's chain, if any.
    #[must_use]
    pub(crate) fn parent(&self) -> Option<CertificateSummary> {
        // Skip the leaf and the cross-certificate.
        summarize(&blocks(&self.certificate).into_iter().nth(2)?)
    }
}

/// Whether the certificate may sign intermediate CAs.
fn can_sign_cas(certificate: &X509Certificate<'_>) -> bool {
    let constraints = certificate.basic_constraints().ok().flatten();
    let usage = certificate.key_usage();
    constraints.is_some_and(|it| it.value.ca && it.value.path_len_constraint != Some(0))
        && usage.is_ok_and(|usage| usage.is_none_or(|it| it.value.key_cert_sign()))
}

/// Whether the subject has no repeated attributes, which rcgen cannot encode.
fn has_simple_subject(certificate: &X509Certificate<'_>) -> bool {
    let mut kinds = BTreeSet::new();
    let mut parts = certificate.subject().iter_attributes();
    parts.all(|part| kinds.insert(part.attr_type().to_id_string()))
}

#[cfg(test)]
mod tests;
