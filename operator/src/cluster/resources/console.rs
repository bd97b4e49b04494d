//! The console's configs, its entries in the node Secret and its certificate names. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::cluster::{ClientSecretRef, Console, ConsoleIdentity, ConsoleOidc};
use barnabas_security::sasl::{Secret, random_text};
use serde_json::json;

use super::security::MOUNT;
use crate::cluster::spec::Spec;
use crate::fingerprint;

pub(crate) const ACTIONS: &str = "console.actions";
pub(crate) const OAUTH_LISTENER: &str = "console.oauth.listener";
/// The host of a port-forward.
pub(crate) const LOCALHOST: &str = "localhost";
/// Prefix of the console's entries in the node Secret.
const PREFIX: &str = "console-";
const SESSION_KEY: &str = "console-session-key";
/// Brokers reject a shorter key.
const KEY_BYTES_MIN: usize = 32;
const CLIENT_SECRET_BYTES_MAX: usize = 4096;

type SecretData = BTreeMap<String, String>;

/// The configs other than `console.listener`.
pub(super) fn properties(spec: &Spec, console: &Console) -> BTreeMap<String, String> {
    let (oidc, listener) = (console.oidc.as_ref(), spec.console_oauth_listener());
    let actions: Vec<&str> = console.actions.iter().map(|it| it.name()).collect();
    let timeout_ms = console.session_timeout_minutes.map(|it| i64::from(it) * 60_000);
    let secret_file = client_secret(spec).map(|(_, entry)| format!("{MOUNT}/{entry}"));
    let parameters = oidc.iter().flat_map(|it| &it.parameters);
    let parameters = Vec::from_iter(parameters.map(|(name, value)| format!("{name}={value}")));
    let uses_id_token = oidc.is_some_and(|it| it.identity == Some(ConsoleIdentity::IdToken));
    let all = [
        ("console.kubernetes.cluster", Some(format!("{}/{}", spec.namespace, spec.name))),
        ("console.session.key.file", Some(format!("{MOUNT}/{SESSION_KEY}"))),
        ("console.session.timeout.ms", timeout_ms.map(|it| it.to_string())),
        ("console.url", console.url.clone()),
        (ACTIONS, Some(actions.join(","))),
        (OAUTH_LISTENER, listener.map(|it| spec.layout.listener_name(it))),
        ("console.oidc.issuer", listener.and_then(|it| Some(it.oauth()?.issuer.clone()))),
        ("console.oidc.client.id", oidc.map(|it| it.client_id.clone())),
        ("console.oidc.client.secret.file", secret_file),
        ("console.oidc.scopes", oidc.map(|it| it.scopes.join(","))),
        ("console.oidc.authorization.parameters", Some(parameters.join(","))),
        ("console.oidc.identity", uses_id_token.then(|| "id-token".to_owned())),
    ];
    all.into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value.filter(|it| !it.is_empty())?)))
        .collect()
}

/// The source of the OIDC client secret, and the entry of its copy. Each client has its own entry,
/// so that during a rolling update no broker sends one provider's secret to another. The entry does
/// not depend on the source, so that a wrong reference leaves the copy in use.
pub(crate) fn client_secret(spec: &Spec) -> Option<(&ClientSecretRef, String)> {
    let ConsoleOidc { client_id, client_secret, .. } = spec.console()?.oidc.as_ref()?;
    let (source, oauth) = (client_secret.as_ref()?, spec.console_oauth_listener()?.oauth()?);
    let client = json!([oauth.issuer, client_id]).to_string();
    Some((source, format!("{PREFIX}client-{}", fingerprint::compute(&client))))
}

/// Returns `None` for a value with which a broker would fail to start.
pub(crate) fn parse_client_secret(text: &str) -> Option<Secret> {
    let text = text.trim();
    let is_valid = (1..=CLIENT_SECRET_BYTES_MAX).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_graphic());
    is_valid.then(|| Secret::new(text))
}

/// The console's entry of the node Secret that a config value refers to.
pub(crate) fn entry_in(value: &str) -> Option<&str> {
    value.strip_prefix(MOUNT)?.strip_prefix('/').filter(|entry| entry.starts_with(PREFIX))
}

/// Whether brokers with the settings of `spec` read this entry of the node Secret.
pub(crate) fn needs_entry(spec: &Spec, entry: &str) -> bool {
    entry == SESSION_KEY && spec.console().is_some()
        || client_secret(spec).is_some_and(|(_, own)| own == entry)
}

/// Builds the console's entries of the node Secret from its `current` data. `keeps_old` preserves
/// those of earlier settings.
pub(crate) fn secret_entries(
    spec: &Spec,
    current: &SecretData,
    keeps_old: bool,
    provided: Option<&Secret>,
    random: &[u8; 64],
) -> SecretData {
    let mut entries = current.clone();
    entries.retain(|name, _| name.starts_with(PREFIX) && (keeps_old || needs_entry(spec, name)));
    let lacks_key = entries.get(SESSION_KEY).is_none_or(|it| it.trim().len() < KEY_BYTES_MIN);
    if lacks_key && spec.console().is_some() {
        entries.insert(SESSION_KEY.to_owned(), random_text(random));
    }
    if let Some(((_, entry), secret)) = client_secret(spec).zip(provided) {
        entries.insert(entry, secret.reveal().to_owned());
    }
    entries
}

/// The certificate names for browsers, once a console has been enabled. A user-provided CA gets
/// none: a name outside its constraints would invalidate the certificate for Kafka clients too.
pub(crate) fn hosts(spec: &Spec, before: &[String]) -> BTreeSet<String> {
    let is_own_ca = spec.parent_ca_secret.is_none();
    let has_localhost =
        is_own_ca && spec.console().is_some() || before.iter().any(|it| it == LOCALHOST);
    let public = spec.console().and_then(Console::host).filter(|_| is_own_ca);
    has_localhost.then_some(LOCALHOST).into_iter().chain(public).map(str::to_owned).collect()
}

#[cfg(test)]
pub(crate) mod tests;
