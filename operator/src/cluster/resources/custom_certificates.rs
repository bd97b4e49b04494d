//! Certificates and authorities that somebody else gives listeners, such as cert-manager: pure.
//!
//! The operator copies them into the Secret of the nodes, which read it while they run.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{Listener, ListenerType};
use barnabas_security::sasl;
use rustls::RootCertStore;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use webpki_root_certs::TLS_SERVER_ROOT_CERTS;

use super::{CLIENTS_CA, GIVEN, given_file, listeners, trusted_file};
use crate::cluster::spec::{Cluster, Pool};
use crate::pki::{self, ChainError, Outline, Parent, Unfit};

/// The keys of a Secret with a certificate, as Kubernetes and cert-manager name them.
const CERTIFICATE: &str = "tls.crt";
const KEY: &str = "tls.key";
const AUTHORITIES: &str = "ca.crt";
/// How the keys end in the Secret of the nodes that have what brokers show, and by whom clients
/// know it.
const SHOWN: &str = ".pem";
const KNOWN_BY: &str = ".crt";
/// How many seconds an issuer's clock may be ahead of the operator's.
const CLOCK_SKEW: i64 = 60;

type Texts = BTreeMap<String, String>;

/// Why a certificate is not used, as the end of a sentence about its Secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum Unusable {
    /// There is no Secret.
    #[error("does not exist: create it")]
    Missing,
    /// It has not all that is needed.
    #[error("has no {0}: add it")]
    Lacks(&'static str),
    /// A part of it is none of what it should be.
    #[error("has a malformed {0}: correct it")]
    Malformed(&'static str),
    /// The key is encrypted, or that of another certificate.
    #[error("has a tls.key that does not fit its tls.crt, or is encrypted: correct it")]
    OtherKey,
    /// Clients would refuse it.
    #[error("has a certificate that has ended: replace it")]
    Ended,
    /// Its validity period starts in the future.
    #[error("has a certificate that is not yet valid: wait until it is, or replace it")]
    NotYetValid,
    /// Clients would reject its chain.
    #[error(transparent)]
    Chain(#[from] ChainError),
    /// Clients would refuse it.
    #[error("has a certificate without {0}, where clients connect: add this name")]
    Host(String),
    /// It is to be an authority that vouches for others, and cannot.
    #[error(transparent)]
    Unfit(#[from] Unfit),
}

/// What brokers show at a listener.
#[derive(Clone, Debug)]
pub(crate) struct Given {
    /// The key, and the certificates for it.
    shown: sasl::Secret,
    /// The CA certificates that clients verify them with. Blank if the Secret has no `ca.crt`.
    known_by: String,
    /// Whether the certificate is from a public CA that `ca.crt` does not lead to.
    has_unrelated_ca: bool,
}

/// What somebody else gives listeners, by their names: none where it cannot be used.
#[derive(Clone, Debug, Default)]
pub(crate) struct AllGiven {
    /// What brokers show.
    pub shown: BTreeMap<String, Option<Given>>,
    /// The authorities of clients.
    pub trusted: BTreeMap<String, Option<String>>,
}

impl AllGiven {
    /// The warning about public certificates whose `ca.crt` does not verify them, if there are any.
    #[must_use]
    pub(crate) fn unrelated_ca_warning(&self) -> Option<String> {
        let listeners: Vec<&str> = self
            .shown
            .iter()
            .filter(|(_, given)| given.as_ref().is_some_and(|it| it.has_unrelated_ca))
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

/// What the operator made for all listeners.
#[derive(Clone, Copy)]
pub(crate) struct Own<'a> {
    /// The key and the certificate of the nodes.
    pub shown: &'a str,
    /// The authorities of clients.
    pub trusted: &'a str,
}

/// Takes over what a Secret has, if clients that connect to these `hosts` can use it. `ca.crt` is
/// optional: ACME issuers and `kubectl create secret tls` write none.
///
/// # Errors
/// Why they cannot.
pub(crate) fn accept(found: Option<&Texts>, hosts: &[String], now: i64) -> Result<Given, Unusable> {
    accept_with(found, hosts, TLS_SERVER_ROOT_CERTS, now)
}

/// [`accept`] with the CAs that clients trust by default.
fn accept_with(
    found: Option<&Texts>,
    hosts: &[String],
    public_roots: &[CertificateDer<'_>],
    now: i64,
) -> Result<Given, Unusable> {
    let known_by = match trust(found) {
        Err(Unusable::Lacks(_)) => "\n".to_owned(),
        other => other?,
    };
    let (certificate, key) = (text(found, CERTIFICATE)?, text(found, KEY)?);
    let outline = checked(certificate, key, now)?;
    let is_named = |host: &String| outline.hosts.iter().any(|name| covers(name, host));
    if let Some(host) = hosts.iter().find(|host| !is_named(host)) {
        return Err(Unusable::Host(host.clone()));
    }
    let chain = certificates(certificate).ok_or(Unusable::Malformed(CERTIFICATE))?;
    let trusted = certificates(&known_by).unwrap_or_default();
    let at = now.max(outline.begins);
    let has_unrelated_ca = match pki::verify_server(&chain, &trusted, at) {
        Ok(()) => false,
        // Up to 0.2.0 `ca.crt` was required, so Secrets of public certificates have placeholders.
        Err(_) if pki::verify_server(&chain, public_roots, at).is_ok() => true,
        Err(error) => return Err(error.into()),
    };
    let shown = sasl::Secret::new(format!("{key}\n{certificate}\n"));
    Ok(Given { shown, known_by, has_unrelated_ca })
}

/// The authority that a Secret has with its key, if it can vouch for others.
///
/// # Errors
/// Why it cannot.
pub(crate) fn parent(found: Option<&Texts>, now: i64) -> Result<Parent, Unusable> {
    let (certificate, key) = (text(found, CERTIFICATE)?, text(found, KEY)?);
    checked(certificate, key, now)?;
    Ok(Parent::new(certificate, key)?)
}

/// Parses a certificate, and checks that it matches its key and is valid now.
fn checked(certificate: &str, key: &str, now: i64) -> Result<Outline, Unusable> {
    let outline = pki::outline(certificate).ok_or(Unusable::Malformed(CERTIFICATE))?;
    let chain = certificates(certificate).ok_or(Unusable::Malformed(CERTIFICATE))?;
    let fits = |key| CertifiedKey::from_der(chain, key, &aws_lc_rs::default_provider()).is_ok();
    if !PrivateKeyDer::from_pem_slice(key.as_bytes()).is_ok_and(fits) {
        return Err(Unusable::OtherKey);
    }
    if outline.begins > now + CLOCK_SKEW {
        return Err(Unusable::NotYetValid);
    }
    if outline.ends <= now { Err(Unusable::Ended) } else { Ok(outline) }
}

/// The authorities that a Secret has.
///
/// # Errors
/// Why they cannot be used.
pub(crate) fn trust(found: Option<&Texts>) -> Result<String, Unusable> {
    let authorities = text(found, AUTHORITIES)?;
    let all = certificates(authorities).ok_or(Unusable::Malformed(AUTHORITIES))?;
    let mut roots = RootCertStore::empty();
    if !all.into_iter().all(|authority| roots.add(authority).is_ok()) {
        return Err(Unusable::Malformed(AUTHORITIES));
    }
    Ok(format!("{authorities}\n"))
}

fn text<'a>(found: Option<&'a Texts>, name: &'static str) -> Result<&'a str, Unusable> {
    let text = found.ok_or(Unusable::Missing)?.get(name).map(|text| text.trim());
    text.filter(|text| !text.is_empty()).ok_or(Unusable::Lacks(name))
}

/// The certificates of a PEM text, if there are some and all can be read.
fn certificates(text: &str) -> Option<Vec<CertificateDer<'static>>> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    all.ok().filter(|all| !all.is_empty())
}

/// Whether a name in a certificate is for a host: a `*` stands for the first part.
fn covers(name: &str, host: &str) -> bool {
    let is_same = |one: &str, other: &str| one.eq_ignore_ascii_case(other);
    let domains = name.strip_prefix("*.").zip(host.split_once('.'));
    is_same(name, host) || domains.is_some_and(|(any, (_, own))| is_same(any, own))
}

/// The hosts that clients of a listener connect to, as far as they follow from the spec.
#[must_use]
pub(crate) fn hosts(cluster: &Cluster, listener: &Listener) -> Vec<String> {
    if listeners::is_learnt(listener) {
        return listener.host.iter().cloned().collect();
    }
    let name = listeners::name_of(listener);
    let host_of = |(id, pool): (i32, &Pool)| {
        let (number, pod) = (id.to_string(), pool.pod(id));
        listeners::address(cluster, (&name, listener.port), (&number, &pod)).0
    };
    let brokers = cluster.nodes().filter(|(_, pool)| pool.broker).map(host_of);
    let bootstrap = (listener.reach() == ListenerType::Internal)
        .then(|| format!("{}.{}.svc", cluster.bootstrap_service(), cluster.namespace));
    bootstrap.into_iter().chain(brokers).collect()
}

/// What the Secret of the nodes needs for listeners; `found` is what it has.
#[must_use]
pub(crate) fn texts(found: &Texts, own: Own<'_>, all: &AllGiven) -> Texts {
    // Nodes that have not been restarted yet read a file that the spec does not ask for any more.
    let files = found.keys().filter(|key| key.starts_with(GIVEN) && !key.ends_with(KNOWN_BY));
    let of_operator = |file: &String| {
        let text = if file.ends_with(SHOWN) { own.shown } else { own.trusted };
        (file.clone(), text.to_owned())
    };
    let mut texts: Texts = files.map(of_operator).collect();
    for (listener, given) in &all.trusted {
        let file = trusted_file(listener);
        let new = given.as_ref().map(|authorities| format!("{}{authorities}", own.trusted));
        let last = |text: &String| match found.get(CLIENTS_CA) {
            // The authorities of the operator may be others by now.
            Some(before) => text.replacen(before.as_str(), own.trusted, 1),
            None => text.clone(),
        };
        let text = new.or_else(|| found.get(&file).map(last));
        texts.insert(file, text.unwrap_or_else(|| own.trusted.to_owned()));
    }
    for (listener, given) in &all.shown {
        let (file, known_by) = (given_file(listener), format!("{GIVEN}{listener}{KNOWN_BY}"));
        let new = given.as_ref().map(|it| (it.shown.reveal().to_owned(), it.known_by.clone()));
        let last = found.get(&file).cloned().zip(found.get(&known_by).cloned());
        match new.or(last) {
            Some((shown, authorities)) => {
                texts.extend([(file, shown), (known_by, authorities)]);
            }
            None => {
                texts.insert(file, own.shown.to_owned());
            }
        }
    }
    texts
}

/// The authorities that clients know the brokers by at a listener, beside those of the nodes.
/// Blank for a certificate that came without `ca.crt`.
#[must_use]
pub(crate) fn known_by(texts: &Texts) -> Texts {
    let listener = |key: &str| Some(key.strip_prefix(GIVEN)?.strip_suffix(KNOWN_BY)?.to_owned());
    texts.iter().filter_map(|(key, text)| Some((listener(key)?, text.clone()))).collect()
}

/// The certificates that brokers show and the operator did not make, by listener.
#[must_use]
pub(crate) fn shown(texts: &Texts) -> BTreeMap<String, Outline> {
    let shown = |listener: String| {
        let outline = pki::outline(texts.get(&given_file(&listener))?)?;
        Some((listener, outline))
    };
    known_by(texts).into_keys().filter_map(shown).collect()
}

#[cfg(test)]
mod tests;
