//! PKCS#12 copies of the certificates in a user's Secret.

use std::slice;

use barnabas_security::sasl::{self, random_text};
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use serde_json::{Map, Value, json};

use super::secret::{CA_BUNDLE, CERTIFICATE, KEY, stored_certificate, text};
use crate::pkcs12::{Error, key_store, trust_store};

/// The password of the stores.
pub(super) const PASSWORD: &str = "p12.password";
const TRUST_STORE: &str = "ca.p12";
const KEY_STORE: &str = "user.p12";
/// The keys that [`add`] writes.
const KEYS: [&str; 3] = [PASSWORD, TRUST_STORE, KEY_STORE];

/// Adds the stores to a Secret. Stores in `found` are reused while their certificates are
/// unchanged, because encoding is not deterministic and would cause needless updates.
///
/// # Errors
///
/// Fails if the certificates are malformed.
pub(super) fn add(
    desired: &mut Secret,
    found: Option<&Secret>,
    random: impl FnOnce() -> [u8; 32],
) -> Result<(), Error> {
    let password = found.and_then(|found| text(found, PASSWORD));
    let password = password.map_or_else(|| random_text(&random()), str::to_owned);
    put(desired, PASSWORD, password.clone().into_bytes());
    let password = sasl::Secret::new(password);
    if let Some(cas) = text(desired, CA_BUNDLE) {
        let store = match reusable(desired, found, TRUST_STORE, &[CA_BUNDLE]) {
            Some(store) => store,
            None => trust_store(cas, &password)?,
        };
        put(desired, TRUST_STORE, store);
    }
    if let Some(own) = stored_certificate(desired) {
        let store = match reusable(desired, found, KEY_STORE, &[CERTIFICATE, KEY]) {
            Some(store) => store,
            None => key_store(&own, &password)?,
        };
        put(desired, KEY_STORE, store);
    }
    Ok(())
}

/// A merge patch that removes the stores that `desired` omits, if `found` has any. Server-side
/// apply leaves keys that another manager also owns, as after a restore.
#[must_use]
pub(super) fn removal(found: &Secret, desired: &Secret) -> Option<Value> {
    let has = |secret: &Secret, key: &str| secret.data.iter().any(|it| it.contains_key(key));
    let stale = KEYS.into_iter().filter(|key| has(found, key) && !has(desired, key));
    let data: Map<String, Value> = stale.map(|key| (key.to_owned(), Value::Null)).collect();
    (!data.is_empty()).then(|| json!({"data": data}))
}

/// The existing store, if its inputs are unchanged.
fn reusable(
    desired: &Secret,
    found: Option<&Secret>,
    store: &str,
    source_keys: &[&str],
) -> Option<Vec<u8>> {
    let found = found?;
    let is_same = |key: &&str| text(found, key) == text(desired, key);
    let mut parts = source_keys.iter().chain(slice::from_ref(&PASSWORD));
    let store = found.data.as_ref()?.get(store)?;
    parts.all(is_same).then(|| store.0.clone())
}

fn put(secret: &mut Secret, key: &str, value: Vec<u8>) {
    secret.data.get_or_insert_default().insert(key.to_owned(), ByteString(value));
}

#[cfg(test)]
mod tests {
    use p12_keystore::Pkcs12Archive;

    use super::*;
    use crate::pki::CaSet;

    const NOW: i64 = 1_800_000_000;

    fn cas() -> CaSet {
        let mut cas = CaSet::default();
        cas.renew("events-clients", NOW).unwrap();
        cas
    }

    fn secret(trusted: &CaSet, own: Option<&CaSet>) -> Secret {
        let mut secret = Secret::default();
        put(&mut secret, CA_BUNDLE, trusted.certificates().into_bytes());
        if let Some(identity) = own.map(|own| own.issue("app", &[], NOW).unwrap()) {
            put(&mut secret, CERTIFICATE, identity.certificate.into_bytes());
            put(&mut secret, KEY, identity.key.reveal().into());
        }
        secret
    }

    fn value<'a>(secret: &'a Secret, key: &str) -> &'a [u8] {
        &secret.data.as_ref().unwrap()[key].0
    }

    #[test]
    fn stores_open_with_their_password() {
        let cas = cas();
        let mut secret = secret(&cas, Some(&cas));
        add(&mut secret, None, || [7; 32]).unwrap();
        let password = text(&secret, PASSWORD).unwrap();
        let trusted = Pkcs12Archive::from_pkcs12(value(&secret, TRUST_STORE), password).unwrap();
        assert_eq!((trusted.certs.len(), trusted.keys.len()), (1, 0));
        assert!(trusted.certs[0].trusted, "Java requires the trusted attribute");
        let own = Pkcs12Archive::from_pkcs12(value(&secret, KEY_STORE), password).unwrap();
        assert_eq!((own.certs.len(), own.keys.len()), (1, 1));
        assert!(Pkcs12Archive::from_pkcs12(value(&secret, KEY_STORE), "other").is_err());
    }

    #[test]
    fn omits_truststore_without_ca() {
        let mut secret = Secret::default();
        add(&mut secret, None, || [7; 32]).unwrap();
        assert!(!secret.data.unwrap().contains_key(TRUST_STORE));
    }

    #[test]
    fn reuses_keystore_until_certificates_change() {
        let cas = cas();
        let mut first = secret(&cas, None);
        add(&mut first, None, || [7; 32]).unwrap();
        let mut second = secret(&cas, None);
        add(&mut second, Some(&first), || [8; 32]).unwrap();
        assert_eq!(second, first);
        let mut third = secret(&self::cas(), None);
        add(&mut third, Some(&first), || [8; 32]).unwrap();
        assert_eq!(value(&third, PASSWORD), value(&first, PASSWORD));
        assert_ne!(value(&third, TRUST_STORE), value(&first, TRUST_STORE));
    }
}
