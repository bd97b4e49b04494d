//! `listener.name.<listener>.<config>`: a config for one listener only.

/// Whether a config can be set for one listener.
pub(super) fn is_per_listener(name: &str) -> bool {
    const NAMES: &[&str] = &[
        "connections.max.reauth.ms",
        "max.connection.creation.rate",
        "max.connections",
        "sasl.enabled.mechanisms",
        "sasl.jaas.config",
        "sasl.login.callback.handler.class",
        "sasl.server.callback.handler.class",
    ];
    let prefixes = [
        "barnabas.sasl.oauthbearer.",
        "barnabas.ssl.",
        "sasl.login.retry.",
        "sasl.oauthbearer.",
        "ssl.",
    ];
    NAMES.contains(&name) || prefixes.iter().any(|prefix| name.starts_with(prefix))
}

/// Lowercase SASL mechanisms, as they appear after a listener prefix.
const MECHANISMS: &[&str] = &["gssapi", "oauthbearer", "plain", "scram-sha-256", "scram-sha-512"];

/// The parts of a listener-prefixed config name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenerPrefix<'a> {
    /// Listener name, lower case by convention.
    pub listener: &'a str,
    /// The lowercase SASL mechanism, if the name includes one.
    pub mechanism: Option<&'a str>,
    /// The config name without the listener prefix and the mechanism.
    pub name: &'a str,
}

/// Splits a listener-prefixed config name. Returns `None` if there is no prefix.
#[must_use]
pub fn split_listener_prefix(name: &str) -> Option<ListenerPrefix<'_>> {
    let (listener, name) = name.strip_prefix("listener.name.")?.split_once('.')?;
    let (mechanism, name) = match name.split_once('.') {
        Some((mechanism, name)) if MECHANISMS.contains(&mechanism) => (Some(mechanism), name),
        _ => (None, name),
    };
    Some(ListenerPrefix { listener, mechanism, name })
}
