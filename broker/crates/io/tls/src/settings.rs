//! The `ssl.*` configs of one listener.

use std::fmt;
use std::path::PathBuf;

use crate::TlsError;

/// A string that is redacted in `Debug` output.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// Wraps a sensitive string.
    #[must_use]
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    pub(crate) fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

/// Source of the private key and certificate chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyStore {
    /// PEM in the configuration (KIP-651).
    Inline {
        /// `ssl.keystore.certificate.chain`.
        chain: String,
        /// `ssl.keystore.key`.
        key: Secret,
        /// `ssl.key.password`.
        key_password: Option<Secret>,
    },
    /// A file, in PEM, PKCS#12 or JKS.
    File {
        /// `ssl.keystore.location`.
        path: PathBuf,
        /// `ssl.keystore.password`.
        password: Option<Secret>,
        /// `ssl.key.password`.
        key_password: Option<Secret>,
    },
}

/// Source of the trusted certificates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TrustStore {
    /// `ssl.truststore.certificates`: PEM in the configuration.
    Inline(String),
    /// A file, in PEM, PKCS#12 or JKS.
    File {
        /// `ssl.truststore.location`.
        path: PathBuf,
        /// `ssl.truststore.password`.
        password: Option<Secret>,
    },
    /// The system CAs. No config selects this directly.
    System,
}

/// `ssl.client.auth`: whether clients present a certificate (mTLS).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClientAuth {
    /// No client certificate is requested.
    #[default]
    None,
    /// A client certificate is optional, but must be valid if presented.
    Requested,
    /// A client certificate is required.
    Required,
}

/// The `ssl.*` configs of a listener, or of connections to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsSettings {
    /// Private key and certificate chain. Required for a listener.
    pub key_store: Option<KeyStore>,
    /// Trusted certificates.
    pub trust_store: Option<TrustStore>,
    /// `barnabas.ssl.crl.location`: the CRLs of all CAs that issue client certificates.
    pub crl_file: Option<PathBuf>,
    /// `ssl.client.auth`.
    pub client_auth: ClientAuth,
    /// `ssl.enabled.protocols`; empty for the secure defaults.
    pub protocols: Vec<String>,
    /// `ssl.cipher.suites`; empty for the secure defaults.
    pub cipher_suites: Vec<String>,
    /// `ssl.endpoint.identification.algorithm`: whether to verify the server's hostname.
    pub verifies_host: bool,
    /// `ssl.principal.mapping.rules`.
    pub principal_rules: String,
    /// `ssl.allow.dn.changes`.
    pub allow_dn_changes: bool,
    /// `ssl.allow.san.changes`.
    pub allow_san_changes: bool,
}

impl TlsSettings {
    /// Reads configs by name. `get` also returns their defaults. All values are trimmed,
    /// passwords included (`ConfigDef.parseType`).
    ///
    /// # Errors
    /// [`TlsError::Settings`] for an unknown value, or configs that contradict each other.
    pub fn read(get: impl Fn(&str) -> Option<String>) -> Result<Self, TlsError> {
        let get = |name: &str| {
            get(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
        };
        let list = |name: &str| -> Vec<String> {
            let text = get(name).unwrap_or_default();
            text.split(',').map(|item| item.trim().to_owned()).filter(|it| !it.is_empty()).collect()
        };
        let is_set = |name: &str| choice(&get, name, &[("true", true), ("false", false)]);
        let client_auth = [
            ("required", ClientAuth::Required),
            ("requested", ClientAuth::Requested),
            ("none", ClientAuth::None),
        ];
        Ok(Self {
            key_store: key_store(&get)?,
            trust_store: trust_store(&get)?,
            crl_file: get("barnabas.ssl.crl.location").map(PathBuf::from),
            client_auth: choice(&get, "ssl.client.auth", &client_auth)?,
            protocols: list("ssl.enabled.protocols"),
            cipher_suites: list("ssl.cipher.suites"),
            // Only an empty value turns the check off.
            verifies_host: get("ssl.endpoint.identification.algorithm").is_some(),
            principal_rules: get("ssl.principal.mapping.rules").unwrap_or_default(),
            allow_dn_changes: is_set("ssl.allow.dn.changes")?,
            allow_san_changes: is_set("ssl.allow.san.changes")?,
        })
    }

    /// As [`Self::read`], but ignores the configs that only brokers have, as Java clients do.
    ///
    /// # Errors
    /// [`TlsError::Settings`] for configs that contradict each other.
    pub fn read_for_client(get: impl Fn(&str) -> Option<String>) -> Result<Self, TlsError> {
        let is_ignored = |name: &str| name == "ssl.client.auth" || name.starts_with("ssl.allow.");
        Self::read(|name| get(name).filter(|_| !is_ignored(name)))
    }
}

/// Reads a config that takes one of a few words, in any letter case.
fn choice<T: Copy + Default>(
    get: &dyn Fn(&str) -> Option<String>,
    name: &str,
    choices: &[(&str, T)],
) -> Result<T, TlsError> {
    let Some(value) = get(name) else { return Ok(T::default()) };
    let found = choices.iter().find(|(word, _)| word.eq_ignore_ascii_case(&value));
    found.map(|(_, meaning)| *meaning).ok_or_else(|| {
        let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
        TlsError::Settings(format!("{name} is {value:?}: expected one of {}", words.join(", ")))
    })
}

fn key_store(get: &dyn Fn(&str) -> Option<String>) -> Result<Option<KeyStore>, TlsError> {
    let key_password = get("ssl.key.password").map(Secret);
    let location = get("ssl.keystore.location");
    let inline = (get("ssl.keystore.key"), get("ssl.keystore.certificate.chain"));
    match (location, inline) {
        (None, (None, None)) => Ok(None),
        (Some(path), (None, None)) => Ok(Some(KeyStore::File {
            path: path.into(),
            password: get("ssl.keystore.password").map(Secret),
            key_password,
        })),
        (None, (Some(key), Some(chain))) => {
            Ok(Some(KeyStore::Inline { chain, key: Secret(key), key_password }))
        }
        (Some(_), _) => Err(contradiction(
            "ssl.keystore.location and ssl.keystore.key or ssl.keystore.certificate.chain are \
             set: keep either the file or the inline PEM",
        )),
        (None, (Some(_), None)) => Err(contradiction(
            "ssl.keystore.key is set without ssl.keystore.certificate.chain: set both",
        )),
        (None, (None, Some(_))) => Err(contradiction(
            "ssl.keystore.certificate.chain is set without ssl.keystore.key: set both",
        )),
    }
}

fn trust_store(get: &dyn Fn(&str) -> Option<String>) -> Result<Option<TrustStore>, TlsError> {
    match (get("ssl.truststore.location"), get("ssl.truststore.certificates")) {
        (None, None) => Ok(None),
        (None, Some(certificates)) => Ok(Some(TrustStore::Inline(certificates))),
        (Some(path), None) => Ok(Some(TrustStore::File {
            path: path.into(),
            password: get("ssl.truststore.password").map(Secret),
        })),
        (Some(_), Some(_)) => Err(contradiction(
            "ssl.truststore.location and ssl.truststore.certificates are set: keep one of them",
        )),
    }
}

fn contradiction(text: &str) -> TlsError {
    TlsError::Settings(text.to_owned())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn read(configs: &[(&str, &str)]) -> Result<TlsSettings, TlsError> {
        let configs: BTreeMap<&str, &str> = configs.iter().copied().collect();
        TlsSettings::read(|name| configs.get(name).map(|value| (*value).to_owned()))
    }

    #[test]
    fn rejects_conflicting_configs_by_name() {
        let cases: [(&[(&str, &str)], &str); 4] = [
            (&[("ssl.keystore.key", "k")], "ssl.keystore.certificate.chain: set both"),
            (&[("ssl.keystore.certificate.chain", "c")], "ssl.keystore.key: set both"),
            (&[("ssl.keystore.location", "f"), ("ssl.keystore.key", "k")], "keep either"),
            (
                &[("ssl.truststore.location", "f"), ("ssl.truststore.certificates", "c")],
                "keep one of them",
            ),
        ];
        for (configs, expected) in cases {
            let error = read(configs).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn secrets_are_not_shown() {
        let configs = [
            ("ssl.keystore.location", "f"),
            ("ssl.keystore.password", "first-secret"),
            ("ssl.key.password", "second-secret"),
        ];
        let shown = format!("{:?}", read(&configs).unwrap());
        assert!(!shown.contains("-secret"), "{shown}");
    }

    #[test]
    fn trims_config_values() {
        let configs = [
            ("ssl.client.auth", "required"),
            ("ssl.keystore.location", "keys"),
            ("ssl.keystore.password", "a"),
            ("ssl.key.password", "b"),
            ("ssl.truststore.location", "trust"),
            ("ssl.truststore.password", "c"),
            ("ssl.enabled.protocols", "TLSv1.3"),
            ("ssl.principal.mapping.rules", "DEFAULT"),
            ("ssl.allow.dn.changes", "true"),
            ("ssl.allow.san.changes", "true"),
        ];
        let padded = configs.map(|(name, value)| (name, format!("\t{value} \r")));
        let padded: Vec<_> = padded.iter().map(|(name, value)| (*name, value.as_str())).collect();
        assert_eq!(read(&padded).unwrap(), read(&configs).unwrap());
    }

    #[test]
    fn parses_values_case_insensitively() {
        let configs = [("ssl.client.auth", "REQUIRED"), ("ssl.allow.dn.changes", "True")];
        let settings = read(&configs).unwrap();
        assert_eq!(settings.client_auth, ClientAuth::Required);
        assert!(settings.allow_dn_changes);
    }

    #[test]
    fn unknown_value_does_not_disable_checks() {
        for name in ["ssl.client.auth", "ssl.allow.dn.changes", "ssl.allow.san.changes"] {
            let error = read(&[(name, "require")]).unwrap_err().to_string();
            assert!(error.starts_with(&format!("{name} is \"require\": expected")), "{error}");
        }
        let settings = read(&[("ssl.endpoint.identification.algorithm", "none")]).unwrap();
        assert!(settings.verifies_host);
    }

    #[test]
    fn client_ignores_broker_configs() {
        let get = |name: &str| (name == "ssl.client.auth").then(|| "true".to_owned());
        assert_eq!(TlsSettings::read_for_client(get).unwrap(), read(&[]).unwrap());
    }
}
