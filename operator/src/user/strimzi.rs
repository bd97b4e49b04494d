//! Keeps the credentials and keys that a user's Secret had under Strimzi. No I/O.

use barnabas_crds::KafkaUser;
use barnabas_crds::cluster::Layout;
use barnabas_security::sasl::random_text;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;

use super::keystores;
use super::secret::{CA_BUNDLE, CERTIFICATE, NONCE, PASSWORD, PROTOCOL, text};
use super::step::UserStep;
use super::validate::common_name;
use crate::pki::CaSet;
use crate::reason::Reason;

/// Strimzi's name for the password of `user.p12`.
const STORE_PASSWORD: &str = "user.password";

/// Stalls a user such as `CN=app` in a cluster that would know its certificate as `app`.
pub(super) fn check_name(user: &KafkaUser, layout: Layout) -> Option<UserStep> {
    let name = user.user_name();
    let bare = common_name(&name).filter(|_| !layout.keeps_subject_principals())?;
    let message = format!(
        "a subject with only a CN maps to the bare common name: replace this KafkaUser by one with \
         userName: {bare}"
    );
    Some(UserStep::stall(Reason::InvalidSubject, message))
}

/// Completes a Secret that Strimzi wrote, so that its credentials are reused. Returns whether it
/// has a password, which is then the one in Kafka.
pub(super) fn inherit(found: &mut Secret, random: &[u8; 32]) -> bool {
    if text(found, PROTOCOL).is_some() {
        return false;
    }
    let data = found.data.get_or_insert_default();
    if let Some(password) = data.get(STORE_PASSWORD).cloned() {
        data.insert(keystores::PASSWORD.to_owned(), password);
    }
    let has_password = data.contains_key(PASSWORD);
    data.extend(has_password.then(|| (NONCE.to_owned(), ByteString(random_text(random).into()))));
    has_password
}

/// Adds what Strimzi's clients read beside a certificate: its issuer in `ca.crt`, and the password
/// of its store. Call this after the stores are built, so that they trust no client CA.
pub(super) fn add_keys(desired: &mut Secret, clients: &CaSet) {
    if text(desired, CERTIFICATE).is_none() {
        return;
    }
    let bundle = clients.certificates() + text(desired, CA_BUNDLE).unwrap_or_default();
    let data = desired.data.get_or_insert_default();
    data.insert(CA_BUNDLE.to_owned(), ByteString(bundle.into()));
    let password = data.get(keystores::PASSWORD).cloned();
    data.extend(password.map(|it| (STORE_PASSWORD.to_owned(), it)));
}

/// Undoes [`add_keys`] in `ca.crt`, so that the stores of an unchanged Secret can be reused.
pub(super) fn without_client_cas(found: &Secret, clients: &CaSet) -> Secret {
    let mut plain = found.clone();
    let bundle = text(found, CA_BUNDLE).and_then(|it| it.strip_prefix(&clients.certificates()));
    let entry = bundle.map(|it| (CA_BUNDLE.to_owned(), ByteString(it.into())));
    plain.data.get_or_insert_default().extend(entry);
    plain
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::plan::tests::resource;
    use super::*;

    fn secret(entries: &[(&str, &str)]) -> Secret {
        let data = entries.iter().map(|&(key, it)| (key.to_owned(), ByteString(it.into())));
        Secret { data: Some(data.collect()), ..Secret::default() }
    }

    #[test]
    fn common_name_as_subject_needs_layout() {
        let user = |name| resource(&json!({}), &json!({"userName": name}));
        assert!(check_name(&user("CN=app"), Layout::Barnabas).is_some());
        assert!(check_name(&user("CN=app"), Layout::Strimzi).is_none());
        assert!(check_name(&user("CN=app,O=shop"), Layout::Barnabas).is_none());
    }

    #[test]
    fn inherits_passwords_only_from_strimzi() {
        let mut scram = secret(&[(PASSWORD, "kept")]);
        assert!(inherit(&mut scram, &[1; 32]));
        assert_eq!((text(&scram, PASSWORD), text(&scram, NONCE).is_some()), (Some("kept"), true));

        let mut tls = secret(&[(STORE_PASSWORD, "kept")]);
        assert!(!inherit(&mut tls, &[1; 32]));
        assert_eq!(text(&tls, keystores::PASSWORD), Some("kept"));

        let own = secret(&[(PASSWORD, "edited"), (PROTOCOL, "SASL_SSL")]);
        let mut found = own.clone();
        assert!(!inherit(&mut found, &[1; 32]));
        assert_eq!(found, own);
    }
}
