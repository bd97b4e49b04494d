//! `listener.name.<listener>.<config>`: a config for one listener only.

/// Whether a config can be set for one listener.
pub(super) fn is_per_listener(name: &str) -> bool {
    const NAMES: &[&str] = &[
        "barnabas.sasl.oauthbearer.jwks.endpoint.token.file",
        "connections.max.reauth.ms",
        "max.connection.creation.rate",
        "max.connections",
        "sasl.enabled.mechanisms",
        "sasl.jaas.config",
        "sasl.login.callback.handler.class",
        "sasl.server.callback.handler.class",
    ];
    let prefixes = ["sasl.login.retry.", "sasl.oauthbearer.", "ssl."];
    NAMES.contains(&name) || prefixes.iter().any(|prefix| name.starts_with(prefix))
}

/// SASL mechanisms in lower case, as they stand between the listener and a config of theirs.
const MECHANISMS: &[&str] = &["gssapi", "oauthbearer", "plain", "scram-sha-256", "scram-sha-512"];

/// A name with a listener prefix, taken apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenerPrefix<'a> {
    /// Listener name, lower case by convention.
    pub listener: &'a str,
    /// The SASL mechanism that it is for, in lower case, if it is for one.
    pub mechanism: Option<&'a str>,
    /// The config name without the listener prefix and the mechanism.
    pub name: &'a str,
}

/// Takes a listener prefix off a config name; none when there is none.
#[must_use]
pub fn split_listener_prefix(name: &str) -> Option<ListenerPrefix<'_>> {
    let (listener, name) = name.strip_prefix("listener.name.")?.split_once('.')?;
    let (mechanism, name) = match name.split_once('.') {
        Some((mechanism, name)) if MECHANISMS.contains(&mechanism) => (Some(mechanism), name),
        _ => (None, name),
    };
    Some(ListenerPrefix { listener, mechanism, name })
}
