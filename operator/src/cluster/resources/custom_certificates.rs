//! Validates user-provided listener certificates and CAs, such as those from cert-manager. No I/O.
//!
//! The operator copies them into the node Secret, which nodes reload at runtime.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{Listener, ListenerType};
use barnabas_security::sasl;
use rustls::RootCertStore;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use webpki_root_certs::TLS_SERVER_ROOT_CERTS;

use super::security::{ISSUER_SUFFIX, issuer_file};
use super::{CLIENTS_CA, LISTENER_PREFIX, endpoints, keystore_file, listeners, truststore_file};
use crate::cluster::spec::{Pool, Spec};
use crate::pki::{self, CaSet, CertificateSummary, ChainError, ParentCa, ParentCaError};

/// The keys of a Secret with a certificate, as Kubernetes and cert-manager name them.
const CERTIFICATE: &str = "tls.crt";
const KEY: &str = "tls.key";
const CA_CERTIFICATE: &str = "ca.crt";
/// The optional key with the CRLs of client CAs.
pub(crate) const CRL: &str = "ca.crl";
/// The share of the node Secret's 1 MiB for the CRLs of all listeners, in PEM.
const CRL_BYTES_MAX: usize = 512 << 10;
/// Key suffixes in the node Secret for a listener's keystore and its CA certificates.
const KEYSTORE_SUFFIX: &str = ".pem";
const CA_SUFFIX: &str = ".crt";
/// The last line of an issuer CA file that verifies nothing.
const PLACEHOLDER_LINE: &str = "# Placeholder without a private key\n";
/// Tolerated clock skew between an issuer and the operator, in seconds.
const CLOCK_SKEW: i64 = 60;

type SecretData = BTreeMap<String, String>;

/// The reason a certificate is unusable. Messages complete a sentence about the Secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum CertificateError {
    /// There is no Secret.
    #[error("does not exist: create it")]
    Missing,
    /// A required key is missing.
    #[error("has no {0}: add it")]
    MissingKey(&'static str),
    /// A value cannot be parsed.
    #[error("has a malformed {0}: correct it")]
    Malformed(&'static str),
    /// The CRLs are invalid or too large.
    #[error("has a ca.crl that {0}: correct it")]
    Crl(String),
    /// The private key is encrypted or does not match the certificate.
    #[error("has a tls.key that does not match its tls.crt, or is encrypted: correct it")]
    KeyMismatch,
    /// The certificate has expired.
    #[error("has an expired certificate: replace it")]
    Expired,
    /// The validity period starts in the future.
    #[error("has a certificate that is not yet valid: wait until it is, or replace it")]
    NotYetValid,
    /// Clients would reject the chain.
    #[error(transparent)]
    Chain(#[from] ChainError),
    /// The certificate does not cover a host that clients use.
    #[error("has a certificate that does not cover {0}, which clients connect to: add this name")]
    Host(String),
    /// The certificate cannot act as a parent CA.
    #[error(transparent)]
    Unfit(#[from] ParentCaError),
}

/// A validated user-provided listener certificate.
#[derive(Clone, Debug)]
pub(crate) struct CustomCertificate {
    /// The private key and certificate chain.
    served: sasl::Secret,
    /// The CA certificates that verify the chain. Blank if the Secret has no `ca.crt`.
    ca_bundle: String,
    /// Whether the certificate is from a public CA and `ca.crt` does not verify it.
    has_unrelated_ca: bool,
}

/// User-provided TLS material by listener name. `None` marks an unusable Secret.
#[derive(Clone, Debug, Default)]
pub(crate) struct CustomTls {
    /// Server certificates.
    pub served: BTreeMap<String, Option<CustomCertificate>>,
    /// Client CAs, after their CRLs.
    pub trusted: BTreeMap<String, Option<String>>,
    /// Client CAs whose Secret is unusable only because of its CRLs.
    pub without_crls: BTreeMap<String, String>,
    /// CAs of OAuth issuers.
    pub issuers: BTreeMap<String, IssuerCa>,
    /// The console's OIDC client secret.
    pub client_secret: Option<sasl::Secret>,
}

/// The CAs that verify the JWKS endpoint of an OAuth issuer.
#[derive(Clone, Debug)]
pub(crate) struct IssuerCa {
    /// Name of the user's Secret.
    pub secret: String,
    pub certificates: Result<String, CertificateError>,
}

impl IssuerCa {
    /// The last line of the copy in the node Secret. PEM parsers ignore it.
    fn source_line(&self) -> String {
        format!("# Copied from Secret {}\n", self.secret)
    }
}

impl CustomTls {
    /// Adds a listener's client CAs, with the content of `ca.crl` if their Secret has that key.
    ///
    /// # Errors
    ///
    /// Fails if the Secret is unusable, which is recorded too.
    pub(crate) fn add_client_cas(
        &mut self,
        listener: &str,
        secret_data: Option<&SecretData>,
        crls: Option<&[u8]>,
    ) -> Result<(), CertificateError> {
        self.trusted.insert(listener.to_owned(), None);
        let cas = trust(secret_data)?;
        let used: usize = self.trusted.values().flatten().map(String::len).sum();
        let embed = |file| {
            let text = barnabas_tls::embed_crls(file, &certificates(&cas).unwrap_or_default())?;
            let too_large = || "exceeds the 512 KiB for the CRLs of all listeners, in PEM".into();
            if used + text.len() <= CRL_BYTES_MAX { Ok(text) } else { Err(too_large()) }
        };
        match crls.map_or_else(|| Ok(String::new()), embed) {
            Ok(crls) => self.trusted.insert(listener.to_owned(), Some(crls + &cas)),
            Err(why) => {
                self.without_crls.insert(listener.to_owned(), cas);
                return Err(CertificateError::Crl(why));
            }
        };
        Ok(())
    }

    /// Returns the listener, Secret and error of each unusable issuer CA that `entries` lacks.
    #[must_use]
    pub(crate) fn missing_issuer_cas(
        &self,
        entries: &SecretData,
    ) -> Vec<(String, String, CertificateError)> {
        let missing = self.issuers.iter().filter_map(|(listener, ca)| {
            let error = ca.certificates.as_ref().err()?;
            let copy = entries.get(&issuer_file(listener));
            let is_copied = copy.is_some_and(|text| text.ends_with(&ca.source_line()));
            (!is_copied).then(|| (listener.clone(), ca.secret.clone(), error.clone()))
        });
        missing.collect()
    }

    /// Replaces each missing issuer CA with a CA whose key is discarded. A broker would otherwise
    /// fail to start, or trust the previous issuer's CA.
    ///
    /// # Errors
    ///
    /// Fails if signing fails.
    pub(crate) fn add_placeholders(
        &self,
        entries: &mut SecretData,
        now: i64,
    ) -> Result<(), pki::Error> {
        for (listener, ..) in self.missing_issuer_cas(entries) {
            let text = entries.entry(issuer_file(&listener)).or_default();
            if !text.ends_with(PLACEHOLDER_LINE) {
                let mut ca = CaSet::default();
                ca.add("placeholder", now)?;
                *text = format!("{}{PLACEHOLDER_LINE}", ca.certificates());
            }
        }
        Ok(())
    }

    /// Returns a warning if a public certificate's `ca.crt` does not verify it.
    #[must_use]
    pub(crate) fn unrelated_ca_warning(&self) -> Option<String> {
        let listeners: Vec<&str> = self
            .served
            .iter()
            .filter(|(_, provided)| provided.as_ref().is_some_and(|it| it.has_unrelated_ca))
            .map(|(listener, _)| listener.as_str())
            .collect();
        (!listeners.is_empty()).then(|| {
            format!(
                "the certificate of listener {} is from a public CA, and the ca.crt in its Secret \
                 does not verify it: remove ca.crt, or clients that trust only that file cannot \
                 connect",
                listeners.join(", ")
            )
        })
    }
}

/// The operator-issued defaults for all listeners.
#[derive(Clone, Copy)]
pub(crate) struct OperatorTls<'a> {
    /// The key and the certificate of the nodes.
    pub served: &'a str,
    /// The client CAs.
    pub trusted: &'a str,
}

/// Validates a Secret's certificate for `hosts`. `ca.crt` is optional: ACME issuers and `kubectl
/// create secret tls` write none.
///
/// # Errors
///
/// Fails if clients would reject the certificate.
pub(crate) fn accept(
    secret_data: Option<&SecretData>,
    hosts: &[String],
    now: i64,
) -> Result<CustomCertificate, CertificateError> {
    accept_with(secret_data, hosts, TLS_SERVER_ROOT_CERTS, now)
}

/// [`accept`] with the CAs that clients trust by default.
fn accept_with(
    secret_data: Option<&SecretData>,
    hosts: &[String],
    public_roots: &[CertificateDer<'_>],
    now: i64,
) -> Result<CustomCertificate, CertificateError> {
    let ca_bundle = match trust(secret_data) {
        Err(CertificateError::MissingKey(_)) => "\n".to_owned(),
        other => other?,
    };
    let (certificate, key) = (text(secret_data, CERTIFICATE)?, text(secret_data, KEY)?);
    let summary = validate_key_pair(certificate, key, now)?;
    let is_covered = |host: &String| summary.hosts.iter().any(|name| covers(name, host));
    if let Some(host) = hosts.iter().find(|host| !is_covered(host)) {
        return Err(CertificateError::Host(host.clone()));
    }
    let chain = certificates(certificate).ok_or(CertificateError::Malformed(CERTIFICATE))?;
    let trusted = certificates(&ca_bundle).unwrap_or_default();
    let at = now.max(summary.not_before);
    let has_unrelated_ca = match pki::verify_server(&chain, &trusted, at) {
        Ok(()) => false,
        // Up to 0.2.0 `ca.crt` was required, so Secrets of public certificates have placeholders.
        Err(_) if pki::verify_server(&chain, public_roots, at).is_ok() => true,
        Err(error) => return Err(error.into()),
    };
    let served = sasl::Secret::new(format!("{key}\n{certificate}\n"));
    Ok(CustomCertificate { served, ca_bundle, has_unrelated_ca })
}

/// Loads a parent CA and its key from a Secret.
///
/// # Errors
///
/// Fails if the CA is invalid or cannot sign intermediate CAs.
pub(crate) fn parent(
    secret_data: Option<&SecretData>,
    now: i64,
) -> Result<ParentCa, CertificateError> {
    let (certificate, key) = (text(secret_data, CERTIFICATE)?, text(secret_data, KEY)?);
    validate_key_pair(certificate, key, now)?;
    Ok(ParentCa::new(certificate, key)?)
}

/// Parses a certificate, and checks that it matches its key and is valid now.
fn validate_key_pair(
    certificate: &str,
    key: &str,
    now: i64,
) -> Result<CertificateSummary, CertificateError> {
    let summary = pki::summarize(certificate).ok_or(CertificateError::Malformed(CERTIFICATE))?;
    let chain = certificates(certificate).ok_or(CertificateError::Malformed(CERTIFICATE))?;
    let matches_key =
        |key| CertifiedKey::from_der(chain, key, &aws_lc_rs::default_provider()).is_ok();
    if !PrivateKeyDer::from_pem_slice(key.as_bytes()).is_ok_and(matches_key) {
        return Err(CertificateError::KeyMismatch);
    }
    if summary.not_before > now + CLOCK_SKEW {
        return Err(CertificateError::NotYetValid);
    }
    if summary.not_after <= now { Err(CertificateError::Expired) } else { Ok(summary) }
}

/// Returns the CA certificates in a Secret.
///
/// # Errors
///
/// Fails if `ca.crt` is missing or malformed.
pub(crate) fn trust(secret_data: Option<&SecretData>) -> Result<String, CertificateError> {
    let cas = text(secret_data, CA_CERTIFICATE)?;
    let all = certificates(cas).ok_or(CertificateError::Malformed(CA_CERTIFICATE))?;
    let mut roots = RootCertStore::empty();
    if !all.into_iter().all(|ca| roots.add(ca).is_ok()) {
        return Err(CertificateError::Malformed(CA_CERTIFICATE));
    }
    Ok(format!("{cas}\n"))
}

fn text<'a>(
    secret_data: Option<&'a SecretData>,
    name: &'static str,
) -> Result<&'a str, CertificateError> {
    let text = secret_data.ok_or(CertificateError::Missing)?.get(name).map(|text| text.trim());
    text.filter(|text| !text.is_empty()).ok_or(CertificateError::MissingKey(name))
}

/// The certificates of a PEM text, if there are some and all can be read.
fn certificates(text: &str) -> Option<Vec<CertificateDer<'static>>> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    all.ok().filter(|all| !all.is_empty())
}

/// Whether a SAN matches a host. A wildcard matches the first label.
fn covers(name: &str, host: &str) -> bool {
    let is_same = |one: &str, other: &str| one.eq_ignore_ascii_case(other);
    let domains = name.strip_prefix("*.").zip(host.split_once('.'));
    is_same(name, host) || domains.is_some_and(|(suffix, (_, domain))| is_same(suffix, domain))
}

/// The hosts that clients of a listener connect to, as far as they follow from the spec.
#[must_use]
pub(crate) fn hosts(spec: &Spec, listener: &Listener) -> Vec<String> {
    if listener.effective_type() != ListenerType::Internal {
        let all = endpoints::of_listener(spec, listener).into_iter();
        let mut hosts: Vec<String> = all.filter_map(|endpoint| endpoint.host()).collect();
        hosts.dedup();
        return hosts;
    }
    let name = spec.layout.listener_name(listener);
    let host_of = |(id, pool): (i32, &Pool)| {
        let (number, pod) = (id.to_string(), pool.pod(id));
        listeners::address(spec, &name, listener.port, &number, &pod).0
    };
    let brokers = spec.nodes().filter(|(_, pool)| pool.broker).map(host_of);
    let bootstrap = format!("{}.{}.svc", spec.bootstrap_service(), spec.namespace);
    [bootstrap].into_iter().chain(brokers).collect()
}

/// Builds the listener entries of the node Secret from its current data.
#[must_use]
pub(crate) fn listener_entries(
    secret_data: &SecretData,
    defaults: OperatorTls<'_>,
    all: &CustomTls,
) -> SecretData {
    // Nodes that have not restarted yet still read files that the spec no longer needs.
    let files = secret_data
        .iter()
        .filter(|(key, _)| key.starts_with(LISTENER_PREFIX) && !key.ends_with(CA_SUFFIX));
    let with_default = |(file, current): (&String, &String)| {
        let text = if file.ends_with(ISSUER_SUFFIX) {
            // The operator's CAs must never verify an issuer.
            current.as_str()
        } else if file.ends_with(KEYSTORE_SUFFIX) {
            defaults.served
        } else {
            defaults.trusted
        };
        (file.clone(), text.to_owned())
    };
    let mut entries: SecretData = files.map(with_default).collect();
    for (listener, ca) in &all.issuers {
        if let Ok(certificates) = &ca.certificates {
            entries.insert(issuer_file(listener), format!("{certificates}{}", ca.source_line()));
        }
    }
    for (listener, provided) in &all.trusted {
        let file = truststore_file(listener);
        // A broken CRL must not delay the removal of a CA.
        let with_last_crls = || {
            let (cas, before) = (all.without_crls.get(listener)?, secret_data.get(&file)?);
            // Without an earlier CRL, no CA is added.
            let blocks = cas.split_inclusive("-----END CERTIFICATE-----\n");
            let kept = || blocks.filter(|block| before.contains(block)).collect();
            Some(barnabas_tls::embedded_crls(before).map_or_else(kept, |crls| crls + cas))
        };
        let new = provided.clone().or_else(with_last_crls);
        let new = new.map(|cas| format!("{}{cas}", defaults.trusted));
        let last = |text: &String| match secret_data.get(CLIENTS_CA) {
            // The operator's CAs may have changed since.
            Some(before) => text.replacen(before.as_str(), defaults.trusted, 1),
            None => text.clone(),
        };
        let text = new.or_else(|| secret_data.get(&file).map(last));
        entries.insert(file, text.unwrap_or_else(|| defaults.trusted.to_owned()));
    }
    for (listener, provided) in &all.served {
        let (file, ca_bundle) =
            (keystore_file(listener), format!("{LISTENER_PREFIX}{listener}{CA_SUFFIX}"));
        let new = provided.as_ref().map(|it| (it.served.reveal().to_owned(), it.ca_bundle.clone()));
        let last = secret_data.get(&file).cloned().zip(secret_data.get(&ca_bundle).cloned());
        match new.or(last) {
            Some((served, cas)) => {
                entries.extend([(file, served), (ca_bundle, cas)]);
            }
            None => {
                entries.insert(file, defaults.served.to_owned());
            }
        }
    }
    entries
}

/// Whether a listener's trust store among the `entries` of the node Secret has a CRL.
#[must_use]
pub(crate) fn has_crl(entries: &SecretData) -> bool {
    entries.values().any(|text| barnabas_tls::embedded_crls(text).is_some())
}

/// Returns the CA bundle of each listener's custom certificate. Blank if it came without `ca.crt`.
#[must_use]
pub(crate) fn ca_bundle(entries: &SecretData) -> SecretData {
    let listener =
        |key: &str| Some(key.strip_prefix(LISTENER_PREFIX)?.strip_suffix(CA_SUFFIX)?.to_owned());
    entries.iter().filter_map(|(key, text)| Some((listener(key)?, text.clone()))).collect()
}

/// Returns the user-provided certificates in use, by listener.
#[must_use]
pub(crate) fn served(entries: &SecretData) -> BTreeMap<String, CertificateSummary> {
    let served = |listener: String| {
        let summary = pki::summarize(entries.get(&keystore_file(&listener))?)?;
        Some((listener, summary))
    };
    ca_bundle(entries).into_keys().filter_map(served).collect()
}

#[cfg(test)]
mod tests;
