//! The TLS versions and cipher suites of `spec.config`. No I/O.
//!
//! Both apply only to the listeners of the spec. On the ports between nodes, a change could leave
//! restarted nodes without a version or suite in common with the others or with the operator.

use std::collections::BTreeMap;

use barnabas_crds::cluster::Listener;
use rustls::crypto::aws_lc_rs::DEFAULT_CIPHER_SUITES;
use rustls::{SignatureAlgorithm, SupportedCipherSuite};

const PROTOCOLS: &str = "ssl.enabled.protocols";
const CIPHER_SUITES: &str = "ssl.cipher.suites";
/// The configs that are set for each client listener instead of for the whole broker.
pub(crate) const PER_LISTENER: [&str; 2] = [PROTOCOLS, CIPHER_SUITES];

type Configs = BTreeMap<String, String>;

/// The [`PER_LISTENER`] configs that the spec sets, with their values.
pub(crate) fn of_spec(config: &Configs) -> impl Iterator<Item = (&'static str, &String)> {
    PER_LISTENER.into_iter().filter_map(|name| Some((name, config.get(name)?)))
}

/// Checks that every TLS listener can complete a handshake.
///
/// # Errors
///
/// Fails if a listener can use none of the cipher suites. The error has its name and its usable
/// suites.
pub(crate) fn check(config: &Configs, listeners: &[Listener]) -> Result<(), (String, Vec<String>)> {
    let desired = list(config, CIPHER_SUITES);
    if desired.is_empty() {
        return Ok(());
    }
    for listener in listeners.iter().filter(|listener| listener.has_tls()) {
        let usable = usable_suites(listener, &list(config, PROTOCOLS));
        if !usable.iter().any(|suite| desired.contains(&suite.as_str())) {
            return Err((listener.name.clone(), usable));
        }
    }
    Ok(())
}

fn list<'a>(config: &'a Configs, name: &str) -> Vec<&'a str> {
    let text = config.get(name).map_or("", String::as_str);
    text.split(',').map(str::trim).filter(|item| !item.is_empty()).collect()
}

/// The suites, by their Java names, that fit these TLS versions and the listener's key.
fn usable_suites(listener: &Listener, protocols: &[&str]) -> Vec<String> {
    let is_compatible = |suite: &&SupportedCipherSuite| {
        let version = if suite.tls13().is_some() { "TLSv1.3" } else { "TLSv1.2" };
        // The operator's certificates have ECDSA keys; others may have any.
        let fits_key = listener.certificate.is_some()
            || suite.usable_for_signature_algorithm(SignatureAlgorithm::ECDSA);
        fits_key && (protocols.is_empty() || protocols.contains(&version))
    };
    let java_name =
        |suite: &SupportedCipherSuite| format!("{:?}", suite.suite()).replacen("TLS13_", "TLS_", 1);
    DEFAULT_CIPHER_SUITES.iter().filter(is_compatible).map(java_name).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn requires_cipher_suite_matching_versions_and_key() {
        let modern = "TLS_AES_256_GCM_SHA384";
        let rsa = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384";
        let ecdsa = "TLS_RSA_WITH_AES_128_CBC_SHA, TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256";
        let cases = [
            ("TLSv1.3", "", None, true),
            ("", modern, None, true),
            ("TLSv1.2", modern, None, false),
            ("TLSv1.2", ecdsa, None, true),
            ("TLSv1.3", ecdsa, None, false),
            ("", rsa, None, false),
            ("", rsa, Some("web"), true),
            ("", "AES256-GCM-SHA384", None, false),
        ];
        for (protocols, suites, certificate, is_usable) in cases {
            let listener =
                json!({"name": "clients", "port": 9093, "tls": true, "certificate": certificate});
            let listener: Listener = serde_json::from_value(listener).unwrap();
            let config = [(PROTOCOLS, protocols), (CIPHER_SUITES, suites)];
            let config =
                Configs::from(config.map(|(name, value)| (name.to_owned(), value.to_owned())));
            assert_eq!(check(&config, &[listener]).is_ok(), is_usable, "{protocols} {suites}");
        }
    }
}
