//! The content of the workers' Secrets: the REST API's certificates, and the configuration files.

use barnabas_crds::connect::ConnectNames;
use barnabas_security::sasl::{Secret, random_text};

use super::properties::{KEY_STORE, STORE_PASSWORD, TRUST_STORE};
use crate::connect::owned::SecretData;
use crate::connect::runtime::ClientProperties;
use crate::kafka::Tls;
use crate::pkcs12;
use crate::pki::{self, CaSet, Identity};

pub(super) const WORKER_FILE: &str = "worker.properties";
pub(super) const LOGGING_FILE: &str = "log4j2.properties";
/// The settings with which the workers connect to the cluster.
pub(super) const CLIENT_FILE: &str = "client.properties";
/// A random value that changes with the files. Unlike a hash, it reveals nothing about them.
pub(super) const REVISION: &str = "revision";
const CA_CERTIFICATES: &str = "ca.crt";
const CA_KEYS: &str = "ca.key";
const CERTIFICATE: &str = "tls.crt";
const KEY: &str = "tls.key";

/// Issues or renews the certificates of the REST API. Workers, the operator and the CLI share one
/// certificate, from a CA that signs nothing else.
pub(super) fn certificates(
    before: Option<&SecretData>,
    names: &ConnectNames,
    now: i64,
) -> Result<SecretData, pki::Error> {
    let parse = |data: &SecretData| CaSet::parse(text(data, CA_CERTIFICATES), text(data, CA_KEYS));
    let mut cas = before.and_then(|data| parse(data).ok()).unwrap_or_default();
    cas.renew("connect-ca", now)?;
    let (subject, hosts) =
        (names.workers(), [names.api_host(), format!("*.{}", names.worker_domain())]);
    let current = before.map(identity).filter(|it| cas.is_current(it, &subject, &hosts, now));
    let identity = current.map_or_else(|| cas.issue(&subject, &hosts, now), Ok)?;
    Ok(data([
        (CA_CERTIFICATES, cas.certificates()),
        (CA_KEYS, cas.keys().reveal().to_owned()),
        (CERTIFICATE, identity.certificate),
        (KEY, identity.key.reveal().to_owned()),
    ]))
}

/// The operator's TLS configuration for the REST API.
pub(super) fn client_tls(certificates: &SecretData, names: &ConnectNames) -> Option<Tls> {
    Tls::new(&identity(certificates), text(certificates, CA_CERTIFICATES), &names.api_host()).ok()
}

/// The Secret that the workers mount. Key stores are randomized, so they and the revision are kept
/// while their inputs are unchanged.
pub(super) fn config(
    before: Option<&SecretData>,
    files: [(&str, String); 3],
    certificates: &SecretData,
) -> Result<SecretData, pkcs12::Error> {
    let mut config = data(files);
    config
        .extend(data([CA_CERTIFICATES, CERTIFICATE].map(|it| (it, text(certificates, it).into()))));
    let is_current = |before: &&SecretData| {
        config.iter().all(|(key, value)| before.get(key) == Some(value))
            && [KEY_STORE, TRUST_STORE, REVISION].iter().all(|key| before.contains_key(*key))
    };
    if let Some(before) = before.filter(is_current) {
        return Ok(before.clone());
    }
    let password = Secret::new(STORE_PASSWORD);
    let trust_store = pkcs12::trust_store(text(certificates, CA_CERTIFICATES), &password)?;
    config.insert(KEY_STORE.to_owned(), pkcs12::key_store(&identity(certificates), &password)?);
    config.insert(TRUST_STORE.to_owned(), trust_store);
    config.insert(REVISION.to_owned(), random_text(&rand::random::<[u8; 12]>()).into_bytes());
    Ok(config)
}

/// Parses `client.properties` of a Secret.
pub(super) fn client_properties(data: &SecretData) -> ClientProperties {
    let properties = barnabas_properties::parse(text(data, CLIENT_FILE)).unwrap_or_default();
    properties.into_iter().map(|property| (property.name, property.value)).collect()
}

/// The value of a key, or an empty string.
pub(super) fn text<'a>(data: &'a SecretData, key: &str) -> &'a str {
    data.get(key).and_then(|value| str::from_utf8(value).ok()).unwrap_or_default()
}

fn identity(data: &SecretData) -> Identity {
    Identity { certificate: text(data, CERTIFICATE).to_owned(), key: Secret::new(text(data, KEY)) }
}

fn data<const N: usize>(entries: [(&str, String); N]) -> SecretData {
    entries.map(|(key, value)| (key.to_owned(), value.into_bytes())).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::connect::testing::names;
    use crate::pki::DAY;

    const NOW: i64 = 1_800_000_000;

    #[test]
    fn revision_changes_only_with_files_or_certificate() {
        let files = |worker: &str| {
            [(WORKER_FILE, worker.to_owned()), (LOGGING_FILE, "".into()), (CLIENT_FILE, "".into())]
        };
        let issued = certificates(None, &names(), NOW).unwrap();
        assert!(client_tls(&issued, &names()).is_some());
        assert_eq!(certificates(Some(&issued), &names(), NOW + DAY).unwrap(), issued);
        let first = config(None, files("a=1"), &issued).unwrap();
        assert!(!first.contains_key(CA_KEYS), "workers must not get the CA's key");
        assert_eq!(config(Some(&first), files("a=1"), &issued).unwrap(), first);
        assert_ne!(config(Some(&first), files("a=2"), &issued).unwrap()[REVISION], first[REVISION]);

        let renewed = certificates(Some(&issued), &names(), NOW + 300 * DAY).unwrap();
        assert_eq!(renewed[CA_CERTIFICATES], issued[CA_CERTIFICATES]);
        assert_ne!(
            config(Some(&first), files("a=1"), &renewed).unwrap()[REVISION],
            first[REVISION]
        );
    }
}
