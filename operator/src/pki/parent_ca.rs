//! An authority of somebody else that vouches for those of the operator.
//!
//! It signs a second certificate for the name and the key of each (a cross-certificate). So all
//! that they signed and will sign leads to it, too. Whoever trusts the operator's authorities goes
//! on as before. Nodes trust no others, so this one cannot vouch for a node.

use std::collections::BTreeSet;

use barnabas_security::sasl::Secret;
use rcgen::{Issuer, KeyPair, SerialNumber, SubjectPublicKeyInfo};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_parser::certificate::X509Certificate;

use super::{
    Authorities, Authority, Error, Identity, Outline, authority_params, blocks, first, limit,
    outline, read,
};

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
/// How long its certificates may be, in bytes. Each handshake has them, and each KafkaUser's Secret
/// several times.
const CERTIFICATES_MAX: usize = 16 * 1024;

/// An authority of somebody else, with its key.
#[derive(Clone, Debug)]
pub(crate) struct Parent {
    /// Its certificate, and those that lead further up.
    certificates: String,
    key: Secret,
    ends: i64,
}

/// Why an authority cannot vouch for others, as the end of a sentence about its Secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Unfit {
    /// Clients would refuse what the others sign.
    #[error(
        "has a tls.crt that may not vouch for other authorities: make it with isCA: true, and \
         without a path length of 0"
    )]
    Last,
    /// The library cannot sign in its name.
    #[error(
        "has an authority with a rare kind of key, or whose subject has several values of a kind, \
         such as two DC or OU: make one with an RSA or ECDSA key and a simpler subject"
    )]
    Unusual,
    /// There would be too much in each handshake.
    #[error("has more than 16 KiB of certificates in tls.crt: leave out those that clients have")]
    Long,
}

impl Parent {
    /// An authority by its certificate, which others may follow that lead further up, and its key.
    ///
    /// # Errors
    /// It cannot vouch for others.
    pub(crate) fn new(certificates: &str, key: &str) -> Result<Self, Unfit> {
        let certificate = |block: &String| Some(format!("{BEGIN}{}", block.split_once(BEGIN)?.1));
        let certificates: String = blocks(certificates).iter().filter_map(certificate).collect();
        if certificates.len() > CERTIFICATES_MAX {
            return Err(Unfit::Long);
        }
        let own = first(&certificates, |own| {
            let ends = own.validity().not_after.timestamp();
            may_vouch(own).then(|| (ends, has_simple_subject(own)))
        });
        let (ends, is_simple) = own.ok_or(Unfit::Last)?;
        let parent = Self { certificates, key: Secret::new(key), ends };
        if is_simple && parent.issuer().is_ok() { Ok(parent) } else { Err(Unfit::Unusual) }
    }

    fn issuer(&self) -> Result<Issuer<'static, KeyPair>, Error> {
        let own = CertificateDer::from_pem_slice(self.certificates.as_bytes());
        let key = PrivateKeyDer::from_pem_slice(self.key.reveal().as_bytes());
        let (Ok(own), Ok(key)) = (own, key) else { return Err(Error::Malformed) };
        Ok(Issuer::from_ca_cert_der(&own, KeyPair::try_from(&key)?)?)
    }

    /// A second certificate for the name and the key of an authority.
    fn certify(&self, authority: &Authority, now: i64) -> Result<String, Error> {
        let mut params = authority_params(&authority.facts.subject)?;
        // By default it would follow from the key, and no two certificates may share it.
        params.serial_number = Some(SerialNumber::from(rand::random::<u64>()));
        params.use_authority_key_identifier_extension = true;
        limit(&mut params, now, authority.facts.ends.min(self.ends));
        let key = first(&authority.certificate, |it| Some(it.public_key().raw.to_vec()));
        let key = SubjectPublicKeyInfo::from_der(&key.ok_or(Error::Malformed)?)?;
        Ok(params.signed_by(&key, &self.issuer()?)?.pem())
    }
}

impl Authorities {
    /// Takes over what [`Authorities::chains`] wrote.
    #[must_use]
    pub(crate) fn with_chains(mut self, text: &str) -> Self {
        let mut last = None;
        for block in blocks(text) {
            let key = first(&block, |it| Some(it.public_key().subject_public_key.data.to_vec()));
            let found = self.all.iter().position(|it| Some(&it.facts.public_key) == key.as_ref());
            last = found.or(last);
            if let Some(authority) = last.and_then(|at| self.all.get_mut(at)) {
                authority.chain.push_str(&block);
            }
        }
        self
    }

    /// What leads from these to an authority of somebody else; empty if there is none.
    #[must_use]
    pub(crate) fn chains(&self) -> String {
        self.all.iter().map(|authority| authority.chain.as_str()).collect()
    }

    /// Has an authority of somebody else vouch for these from now on, or none. Answers whether that
    /// changed anything.
    ///
    /// # Errors
    /// The library refuses.
    pub(crate) fn follow(&mut self, parent: Option<&Parent>, now: i64) -> Result<bool, Error> {
        let mut has_changed = false;
        for authority in &mut self.all {
            let chain = authority.chain.as_str();
            let is_as_before = parent.map_or(chain.is_empty(), |parent| {
                let own = chain.strip_suffix(parent.certificates.as_str());
                own.is_some_and(|own| blocks(own).len() == 1)
            });
            if !is_as_before {
                authority.chain = match parent {
                    Some(parent) => parent.certify(authority, now)? + &parent.certificates,
                    None => String::new(),
                };
                has_changed = true;
            }
        }
        Ok(has_changed)
    }

    /// A certificate that one of these signed, with what leads to an authority of somebody else.
    #[must_use]
    pub(crate) fn complete(&self, own: Identity) -> Identity {
        let Some(certificate) = blocks(&own.certificate).into_iter().next() else { return own };
        let issuer = read(&certificate).map(|facts| facts.issuer);
        let authority = self.all.iter().find(|it| Some(&it.facts.subject) == issuer.as_ref());
        let chain = authority.map_or("", |authority| authority.chain.as_str());
        Identity { certificate: certificate + chain, key: own.key }
    }
}

impl Identity {
    /// The authority of somebody else to which the certificate leads, if there is one.
    #[must_use]
    pub(crate) fn parent(&self) -> Option<Outline> {
        // After its own certificate and that of the operator's authority.
        outline(&blocks(&self.certificate).into_iter().nth(2)?)
    }
}

/// Whether an authority may vouch for others, which sign in turn.
fn may_vouch(certificate: &X509Certificate<'_>) -> bool {
    let constraints = certificate.basic_constraints().ok().flatten();
    let usage = certificate.key_usage();
    constraints.is_some_and(|it| it.value.ca && it.value.path_len_constraint != Some(0))
        && usage.is_ok_and(|usage| usage.is_none_or(|it| it.value.key_cert_sign()))
}

/// Whether the library can write the subject of a certificate as the issuer of another one.
fn has_simple_subject(certificate: &X509Certificate<'_>) -> bool {
    let mut kinds = BTreeSet::new();
    let mut parts = certificate.subject().iter_attributes();
    parts.all(|part| kinds.insert(part.attr_type().to_id_string()))
}

#[cfg(test)]
mod tests;
