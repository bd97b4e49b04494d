//! A value built from TLS settings and store files, and rebuilt when either changes.

use std::fmt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::SystemTime;

use arc_swap::ArcSwap;
use barnabas_runtime::Unpoisoned;
use rustls::RootCertStore;

use crate::certificate::{CertificateIdentity, identity};
use crate::crl::Crls;
use crate::store::{KeyPair, Trust, crls, key_pair, trusted};
use crate::{ClientAuth, KeyStore, TlsError, TlsSettings, TrustStore};

/// The content of the stores.
#[derive(Clone)]
pub(crate) struct Stores {
    pub(crate) key_pair: Option<KeyPair>,
    pub(crate) trusted: Option<Trust>,
    /// The content of `barnabas.ssl.crl.location`.
    pub(crate) crls: Option<Arc<Crls>>,
}

type Build<T> = fn(&TlsSettings, Stores) -> Result<T, TlsError>;

pub(crate) struct Reloadable<T> {
    value: ArcSwap<T>,
    build: Build<T>,
    source: Mutex<Source>,
}

struct Source {
    /// The settings that were last tried, whether they could be used or not.
    desired: TlsSettings,
    /// The files of `desired` and `active` at that time.
    files: Vec<FileStamp>,
    active: Active,
}

/// Usable settings, with the content of their stores.
#[derive(Clone)]
struct Active {
    settings: TlsSettings,
    stores: Stores,
}

/// The result of loading the stores independently.
struct Reload {
    /// The new state. A store that failed to load keeps its previous value.
    next: Active,
    key_error: Option<TlsError>,
    trust_error: Option<TlsError>,
    crl_error: Option<TlsError>,
}

/// File metadata used to detect modifications.
#[derive(Debug, PartialEq, Eq)]
struct FileStamp {
    path: PathBuf,
    changed: Option<(SystemTime, i64, u64)>,
}

impl<T> Reloadable<T> {
    pub(crate) fn new(settings: TlsSettings, build: Build<T>) -> Result<Self, TlsError> {
        // Stat the files before loading, so that a concurrent change triggers a reload.
        let files = stamps(&settings);
        let key_pair = settings.key_store.as_ref().map(key_pair).transpose()?;
        let trusted = load_trusted(&settings)?;
        let stores = Stores { key_pair, crls: load_crls(&settings, trusted.as_ref())?, trusted };
        let value = build(&settings, stores.clone())?;
        let active = Active { settings: settings.clone(), stores };
        let source = Mutex::new(Source { desired: settings, files, active });
        Ok(Self { value: ArcSwap::from_pointee(value), build, source })
    }

    pub(crate) fn get(&self) -> Arc<T> {
        self.value.load_full()
    }

    /// Applies new settings, if given, and reloads files modified since the last call. Returns
    /// whether anything changed.
    ///
    /// The key store, the trust store, the CRLs and the remaining settings are applied
    /// independently, so that a broken one cannot delay the removal of a CA. Each attempt reports
    /// its errors once.
    pub(crate) fn update(&self, settings: Option<TlsSettings>) -> Result<bool, TlsError> {
        let mut source = self.source.lock().unpoisoned();
        let desired = settings.unwrap_or_else(|| source.desired.clone());
        let mut files = stamps(&desired);
        files.extend(stamps(&source.active.settings));
        if desired == source.desired && files.iter().all(|file| source.files.contains(file)) {
            return Ok(false);
        }
        let Reload { mut next, key_error, trust_error, crl_error } = source.active.reload(&desired);
        source.desired = desired;
        source.files = files;
        let mut errors: Vec<TlsError> =
            [key_error, trust_error, crl_error].into_iter().flatten().collect();
        let value = match (self.build)(&next.settings, next.stores.clone()) {
            Ok(value) => value,
            Err(error) => {
                errors.push(error);
                // Use the active settings with the new stores. Keep any store that the new settings
                // remove, since the active settings may require it.
                let mut fallback = source.active.settings.clone();
                fallback.key_store = next.settings.key_store.or(fallback.key_store);
                fallback.trust_store = next.settings.trust_store.or(fallback.trust_store);
                next = source.active.reload(&fallback).next;
                (self.build)(&next.settings, next.stores.clone())?
            }
        };
        self.value.store(Arc::new(value));
        source.active = next;
        if errors.len() > 1 {
            let messages: Vec<String> = errors.iter().map(ToString::to_string).collect();
            return Err(TlsError::Settings(messages.join("; ")));
        }
        errors.pop().map_or(Ok(true), Err)
    }

    /// Checks `settings` without applying them. A store that fails is an error only if one of its
    /// configs is in `changed`.
    pub(crate) fn validate(
        &self,
        settings: &TlsSettings,
        changed: &[&str],
    ) -> Result<(), TlsError> {
        let active = self.source.lock().unpoisoned().active.clone();
        let Reload { next, key_error, trust_error, crl_error } = active.reload(settings);
        let changes = |prefix: &str| changed.iter().any(|name| name.starts_with(prefix));
        let key_error = key_error.filter(|_| changes("ssl.keystore.") || changes("ssl.key."));
        let trust_error = trust_error.filter(|_| changes("ssl.truststore."));
        match key_error.or(trust_error).or(crl_error.filter(|_| changes("ssl.client.auth"))) {
            Some(error) => Err(error),
            None => (self.build)(&next.settings, next.stores).map(drop),
        }
    }
}

impl<T> fmt::Debug for Reloadable<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reloadable").finish_non_exhaustive()
    }
}

impl Active {
    /// Loads the stores of `desired`. If one fails, the active store is read again in its place,
    /// since that file may have been renewed.
    fn reload(&self, desired: &TlsSettings) -> Reload {
        let mut settings = desired.clone();
        let (key_pair, key_error) = match self.load_key_pair(desired) {
            Ok(key_pair) => (key_pair, None),
            Err(error) => {
                settings.key_store.clone_from(&self.settings.key_store);
                let renewed = self.load_key_pair(&settings);
                (renewed.unwrap_or_else(|_| self.stores.key_pair.clone()), Some(error))
            }
        };
        let (trusted, trust_error) = match load_trusted(desired) {
            Ok(trusted) => (trusted, None),
            Err(error) => {
                settings.trust_store.clone_from(&self.settings.trust_store);
                let renewed = load_trusted(&settings);
                (renewed.unwrap_or_else(|_| self.stores.trusted.clone()), Some(error))
            }
        };
        let (crls, crl_error) = match load_crls(desired, trusted.as_ref()) {
            Ok(crls) => (crls, None),
            // Without an earlier CRL, no certificate is accepted.
            Err(error) => (Some(self.stores.crls.clone().unwrap_or_default()), Some(error)),
        };
        let next = Self { settings, stores: Stores { key_pair, trusted, crls } };
        Reload { next, key_error, trust_error, crl_error }
    }

    /// Loads a key store that is to replace the active one.
    fn load_key_pair(&self, settings: &TlsSettings) -> Result<Option<KeyPair>, TlsError> {
        let loaded = settings.key_store.as_ref().map(key_pair).transpose()?;
        let (old, new) = (identity_of(self.stores.key_pair.as_ref()), identity_of(loaded.as_ref()));
        check_identity(settings, old.as_ref(), new.as_ref())?;
        Ok(loaded)
    }
}

fn load_trusted(settings: &TlsSettings) -> Result<Option<Trust>, TlsError> {
    let Some(store) = &settings.trust_store else { return Ok(None) };
    let trust = trusted(store)?;
    let mut roots = RootCertStore::empty();
    for certificate in &trust.certificates {
        roots.add(certificate.clone()).map_err(|error| {
            TlsError::Certificate(format!("the trust store has a malformed certificate: {error}"))
        })?;
    }
    Ok(Some(trust))
}

fn load_crls(settings: &TlsSettings, trust: Option<&Trust>) -> Result<Option<Arc<Crls>>, TlsError> {
    let path = settings.crl_file.as_ref().filter(|_| settings.client_auth != ClientAuth::None);
    path.zip(trust).map(|(path, trust)| crls(path, trust).map(Arc::new)).transpose()
}

fn identity_of(key_pair: Option<&KeyPair>) -> Option<CertificateIdentity> {
    identity(key_pair?.chain.first()?)
}

/// Rejects a change of identity, which is probably a mistake and would lock out other nodes
/// (`SslFactory.CertificateEntries`).
fn check_identity(
    settings: &TlsSettings,
    old: Option<&CertificateIdentity>,
    new: Option<&CertificateIdentity>,
) -> Result<(), TlsError> {
    let (Some(old), Some(new)) = (old, new) else { return Ok(()) };
    if !settings.allow_dn_changes && !new.subject.eq_ignore_ascii_case(&old.subject) {
        return Err(TlsError::Changed(format!(
            "the new certificate has subject {} instead of {}: set ssl.allow.dn.changes=true in \
             the broker's config file if this is intended",
            new.subject, old.subject
        )));
    }
    let lost: Vec<&str> = old.names.difference(&new.names).map(String::as_str).collect();
    if !settings.allow_san_changes && !lost.is_empty() {
        return Err(TlsError::Changed(format!(
            "the new certificate drops the subject alternative names {}: set \
             ssl.allow.san.changes=true in the broker's config file if this is intended",
            lost.join(", ")
        )));
    }
    Ok(())
}

fn stamps(settings: &TlsSettings) -> Vec<FileStamp> {
    let mut files = Vec::from_iter(settings.crl_file.as_deref());
    if let Some(KeyStore::File { path, .. }) = &settings.key_store {
        files.push(path);
    }
    if let Some(TrustStore::File { path, .. }) = &settings.trust_store {
        files.push(path);
    }
    let stamp = |path: &Path| {
        let metadata = std::fs::metadata(path).ok();
        // Include ctime: a file can become readable without being written.
        let changed = metadata.and_then(|metadata| {
            Some((metadata.modified().ok()?, metadata.ctime(), metadata.len()))
        });
        FileStamp { path: path.to_owned(), changed }
    };
    files.into_iter().map(stamp).collect()
}
