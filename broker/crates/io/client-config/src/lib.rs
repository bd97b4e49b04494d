//! Builds TLS and SASL dialers from the Java client's properties, for the CLI and cluster links.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_client::{Credentials, SaslDialer};
use barnabas_properties::{SyntaxError, decode};
use barnabas_runtime::network::Dialer;
use barnabas_security::SecurityProtocol;
use barnabas_security::sasl::{JaasError, LoginModule, Mechanism, SaslCredentials};
use barnabas_tls::{TlsConnector, TlsDialer, TlsError, TlsSettings, TrustStore};

/// Maximum size of a properties file, JAAS file or store, in bytes.
const FILE_MAX: u64 = 16 << 20;
/// The config that holds the login module.
pub const JAAS_CONFIG: &str = "sasl.jaas.config";
/// The source of OAUTHBEARER tokens. Java and librdkafka use the same name.
pub const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";

type Result<T, E = PropertiesError> = std::result::Result<T, E>;

/// Unusable client properties. Messages do not quote passwords or keys.
#[derive(Debug, thiserror::Error)]
pub enum PropertiesError {
    /// The text is not a properties file.
    #[error(transparent)]
    Syntax(#[from] SyntaxError),
    /// The `ssl.*` configs or their stores are invalid.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The SASL mechanism needs a login module.
    #[error("sasl.jaas.config is missing: set it with username and password")]
    NoLogin,
    /// Another config is missing or invalid.
    #[error("{0}")]
    Invalid(String),
}

/// Client configs by name. No `Debug`: they contain secrets.
#[derive(Clone, Default)]
pub struct ClientProperties {
    configs: BTreeMap<String, String>,
}

impl ClientProperties {
    /// Parses the contents of a properties file.
    pub fn parse(text: &str) -> Result<Self> {
        let properties = barnabas_properties::parse(text)?;
        let mut configs: BTreeMap<String, String> =
            properties.into_iter().map(|one| (one.name, one.value)).collect();
        // `user config` prints this value for Java clients, which require upper case.
        if let Some(mechanism) = configs.get_mut("sasl.mechanism") {
            mechanism.make_ascii_uppercase();
        }
        Ok(Self { configs })
    }

    /// Parses a file in UTF-8 or UTF-16.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self> {
        Self::parse(&decode(bytes))
    }

    /// Sets a config.
    #[must_use]
    pub fn with(mut self, name: &str, value: String) -> Self {
        self.configs.insert(name.to_owned(), value);
        self
    }

    /// All names and values.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.configs.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns the trimmed value, or `None` if it is unset or blank.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.configs.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Returns the value as it was written, even if it is blank.
    pub fn raw(&self, name: &str) -> Option<&str> {
        self.configs.get(name).map(String::as_str)
    }

    /// `security.protocol`.
    pub fn protocol(&self) -> Result<SecurityProtocol> {
        let name = self.get("security.protocol").unwrap_or("PLAINTEXT");
        SecurityProtocol::parse(name).ok_or_else(|| {
            let supported = SecurityProtocol::ALL.map(SecurityProtocol::name).join(", ");
            let name = first_word(name);
            PropertiesError::Invalid(format!(
                "invalid security.protocol {name}: expected one of {supported}"
            ))
        })
    }

    /// Wraps `inner` with the configured TLS and SASL layers.
    pub fn dialer(&self, inner: Arc<dyn Dialer>) -> Result<Arc<dyn Dialer>> {
        let dialer = self.transport(inner)?;
        if !self.protocol()?.has_sasl() {
            return Ok(dialer);
        }
        Ok(SaslDialer::wrap(dialer, Some(&self.credentials()?)))
    }

    /// Wraps `inner` with TLS if the protocol has it. Reads the stores.
    pub fn transport(&self, inner: Arc<dyn Dialer>) -> Result<Arc<dyn Dialer>> {
        if !self.protocol()?.has_tls() {
            return Ok(inner);
        }
        let connector = Arc::new(TlsConnector::new(self.tls_settings()?)?);
        Ok(Arc::new(TlsDialer::new(inner, connector)))
    }

    /// The `ssl.*` configs. Without a trust store, the system's CAs are trusted.
    pub fn tls_settings(&self) -> Result<TlsSettings> {
        let mut settings = TlsSettings::read_for_client(|name| self.tls_config(name))?;
        settings.trust_store.get_or_insert(TrustStore::System);
        Ok(settings)
    }

    /// Returns a TLS config. Hostname verification is on by default, as in the Java client.
    fn tls_config(&self, name: &str) -> Option<String> {
        let default = (name == "ssl.endpoint.identification.algorithm").then(|| "https".to_owned());
        self.configs.get(name).cloned().or(default)
    }

    /// `sasl.mechanism`.
    pub fn mechanism(&self) -> Result<Mechanism> {
        let supported = Mechanism::ALL.map(Mechanism::name).join(", ");
        let name = self.get("sasl.mechanism").ok_or_else(|| {
            PropertiesError::Invalid(format!(
                "sasl.mechanism is missing: set it to one of {supported}"
            ))
        })?;
        Mechanism::from_name(name).ok_or_else(|| {
            let name = first_word(name);
            PropertiesError::Invalid(format!(
                "unsupported sasl.mechanism {name}: expected one of {supported}"
            ))
        })
    }

    /// Parses `sasl.jaas.config`, if it is set.
    pub fn login_module(&self) -> Result<Option<LoginModule>> {
        self.get(JAAS_CONFIG).map(LoginModule::parse).transpose().map_err(|error| {
            PropertiesError::Invalid(match error {
                // The option's name may be the end of an unquoted password.
                JaasError::NoValue(_) => {
                    format!("{JAAS_CONFIG}: an option has no value: expected name=\"value\"")
                }
                _ => format!("{JAAS_CONFIG}: {error}"),
            })
        })
    }

    /// Returns the SASL credentials.
    pub fn credentials(&self) -> Result<Credentials> {
        let mechanism = self.mechanism()?;
        if mechanism == Mechanism::OauthBearer {
            return self.token_file().map(Credentials::TokenFile);
        }
        let module = self.login_module()?.ok_or(PropertiesError::NoLogin)?;
        let option = |name: &str| {
            let missing =
                || PropertiesError::Invalid(format!("sasl.jaas.config: {name} is missing"));
            module.options.get(name).cloned().ok_or_else(missing)
        };
        let user = option("username")?.reveal().to_owned();
        let login = SaslCredentials { mechanism, user, password: option("password")? };
        // As in Java, only SCRAM reads the option, and any other value is false.
        let token_auth = module.options.get("tokenauth");
        let is_token = matches!(mechanism, Mechanism::Scram(_))
            && token_auth.is_some_and(|value| value.reveal().eq_ignore_ascii_case("true"));
        Ok(if is_token { Credentials::DelegationToken(login) } else { Credentials::Fixed(login) })
    }

    /// Whether the client requests its OAUTHBEARER tokens instead of reading them from a file.
    pub fn uses_identity_provider(&self) -> bool {
        self.protocol().is_ok_and(SecurityProtocol::has_sasl)
            && self.get("sasl.mechanism") == Some(Mechanism::OauthBearer.name())
            && self.get(TOKEN_URL).is_none_or(|url| !url.starts_with("file:"))
    }

    /// Returns the token path from a `file://` endpoint URL, which the Java client also supports.
    pub fn token_file(&self) -> Result<PathBuf> {
        let url = self.get(TOKEN_URL);
        let path = url.and_then(|url| url.strip_prefix("file://"));
        path.map(PathBuf::from).ok_or_else(|| {
            let text = "for OAUTHBEARER, set sasl.oauthbearer.token.endpoint.url to a file with \
                        the token, as in file:///run/secrets/token";
            PropertiesError::Invalid(text.to_owned())
        })
    }
}

/// Reads a file. Fails if it exceeds 16 MiB.
pub fn content(path: &Path) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let mut file = File::open(path).map_err(|error| error.to_string())?.take(FILE_MAX + 1);
    file.read_to_end(&mut bytes).map_err(|error| error.to_string())?;
    if file.limit() == 0 {
        return Err(format!("file exceeds {} MiB", FILE_MAX >> 20));
    }
    Ok(bytes)
}

/// Shortens a value for an error. After a lost line break, the rest may contain a password.
fn first_word(value: &str) -> String {
    match value.split_once([' ', '\t', '\n', '\r', '=']) {
        Some((word, _)) => format!("{word}..."),
        None => value.to_owned(),
    }
}
