//! Connection settings in the Java client's properties format.

mod charset;
mod file;
mod stores;

pub(crate) use self::file::content;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use barnabas_client::{Credentials, SaslDialer};
use barnabas_runtime::network::Dialer;
use barnabas_security::SecurityProtocol;
use barnabas_security::sasl::{LoginModule, Mechanism, SaslCredentials, Secret};
use barnabas_tls::{TlsConnector, TlsDialer, TlsSettings, TrustStore};

use self::charset::CharsetFallback;
use crate::error::{Error, Result};

const DEFAULT_PORT: u16 = 9092;
const JAAS_CONFIG: &str = "sasl.jaas.config";
/// The source of OAUTHBEARER tokens. Java and librdkafka use the same name.
pub(crate) const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";

/// Client configs by name. They contain secrets, which only `settings` may print.
#[derive(Clone, Default)]
pub(crate) struct Properties {
    configs: BTreeMap<String, String>,
    /// `sasl.jaas.config` as Java reads it from the file, if that differs.
    java_jaas_config: Option<String>,
}

impl Properties {
    /// Parses the contents of a properties file.
    pub(crate) fn parse(text: &str) -> std::result::Result<Self, String> {
        let properties = barnabas_properties::parse(text).map_err(|error| error.to_string())?;
        let mut configs: BTreeMap<String, String> =
            properties.into_iter().map(|one| (one.name, one.value)).collect();
        // `user config` prints this value for Java clients, which require upper case.
        if let Some(mechanism) = configs.get_mut("sasl.mechanism") {
            mechanism.make_ascii_uppercase();
        }
        Ok(Self { configs, java_jaas_config: None })
    }

    /// Sets a config.
    pub(crate) fn with(mut self, name: &str, value: String) -> Self {
        self.configs.insert(name.to_owned(), value);
        self
    }

    /// All names and values.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.configs.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns the trimmed value, or `None` if it is unset or blank.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.configs.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// `bootstrap.servers`, without schemes.
    pub(crate) fn bootstrap(&self) -> Option<Vec<String>> {
        let servers = self.get("bootstrap.servers")?.split(',').map(without_scheme);
        Some(servers.filter(|one| !one.is_empty()).map(str::to_owned).collect())
    }

    /// `security.protocol`.
    pub(crate) fn protocol(&self) -> Result<SecurityProtocol> {
        let name = self.get("security.protocol").unwrap_or("PLAINTEXT");
        SecurityProtocol::parse(name).ok_or_else(|| {
            let supported = SecurityProtocol::ALL.map(SecurityProtocol::name).join(", ");
            Error::Usage(format!("invalid security.protocol {name}: expected one of {supported}"))
        })
    }

    /// Wraps `inner` with the configured TLS and SASL layers.
    pub(crate) fn dialer(&self, inner: Arc<dyn Dialer>) -> Result<Arc<dyn Dialer>> {
        let protocol = self.protocol()?;
        let mut dialer = inner;
        if protocol.has_tls() {
            let usage = |error: barnabas_tls::TlsError| Error::Usage(error.to_string());
            let mut settings =
                TlsSettings::read_for_client(|name| self.tls_config(name)).map_err(usage)?;
            settings.trust_store.get_or_insert(TrustStore::System);
            let connector = Arc::new(TlsConnector::new(settings).map_err(usage)?);
            dialer = Arc::new(TlsDialer::new(dialer, connector));
        }
        if !protocol.has_sasl() {
            return Ok(dialer);
        }
        let utf8 = SaslDialer::wrap(Arc::clone(&dialer), Some(&self.credentials()?));
        let as_java = self.java_jaas_config.clone();
        match as_java.and_then(|text| self.clone().with(JAAS_CONFIG, text).credentials().ok()) {
            Some(java) => {
                Ok(Arc::new(CharsetFallback::new(utf8, SaslDialer::wrap(dialer, Some(&java)))))
            }
            None => Ok(utf8),
        }
    }

    /// Returns a TLS config. Hostname verification is on by default, as in the Java client.
    fn tls_config(&self, name: &str) -> Option<String> {
        let default = (name == "ssl.endpoint.identification.algorithm").then(|| "https".to_owned());
        self.configs.get(name).cloned().or(default)
    }

    fn mechanism(&self) -> Result<Mechanism> {
        let supported = Mechanism::ALL.map(Mechanism::name).join(", ");
        let name = self.get("sasl.mechanism").ok_or_else(|| {
            Error::Usage(format!("sasl.mechanism is missing: set it to one of {supported}"))
        })?;
        Mechanism::from_name(name).ok_or_else(|| {
            Error::Usage(format!("unsupported sasl.mechanism {name}: expected one of {supported}"))
        })
    }

    /// Returns the SASL credentials.
    pub(crate) fn credentials(&self) -> Result<Credentials> {
        let mechanism = self.mechanism()?;
        if mechanism == Mechanism::OauthBearer {
            return self.token_file().map(Credentials::TokenFile);
        }
        let text = self.get(JAAS_CONFIG).ok_or_else(|| {
            let text = "sasl.jaas.config is missing: set it with username and password, or \
                 specify a JAAS file in KAFKA_OPTS with -Djava.security.auth.login.config";
            Error::Usage(text.to_owned())
        })?;
        let module = LoginModule::parse(text)
            .map_err(|error| Error::Usage(format!("sasl.jaas.config: {error}")))?;
        let option = |name: &str| {
            let missing = || Error::Usage(format!("sasl.jaas.config: {name} is missing"));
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

    /// Whether these configs may authenticate as `user`. Certificates and tokens always match,
    /// because their principal is not in the configs.
    pub(crate) fn matches_user(&self, user: &str) -> Result<bool> {
        if !self.protocol()?.has_sasl() {
            return Ok(self.configs.keys().any(|name| name.starts_with("ssl.keystore.")));
        }
        if self.uses_identity_provider() {
            return Ok(true);
        }
        Ok(match self.credentials()? {
            Credentials::Fixed(login) => login.user == user,
            Credentials::DelegationToken(_)
            | Credentials::TokenFile(_)
            | Credentials::Issued(_) => true,
        })
    }

    /// Combines the credentials in `login` with this connection's brokers and TLS settings.
    pub(crate) fn with_login(&self, login: Self) -> Result<Self> {
        let has_tls = self.protocol()?.has_tls();
        let protocol =
            if has_tls { SecurityProtocol::SaslSsl } else { SecurityProtocol::SaslPlaintext };
        let mut configs = login.with("security.protocol", protocol.name().to_owned());
        if let Some(brokers) = self.get("bootstrap.servers") {
            configs = configs.with("bootstrap.servers", brokers.to_owned());
        }
        if has_tls { self.share_tls(configs) } else { Ok(configs) }
    }

    /// Whether these are the configs of a user with this password.
    #[cfg(test)]
    pub(crate) fn logs_in_as(&self, user: &str, password: &str) -> bool {
        match self.credentials() {
            Ok(Credentials::Fixed(login)) => login.user == user && login.password.is(password),
            _ => false,
        }
    }

    /// Whether the client requests its OAUTHBEARER tokens instead of reading them from a file.
    pub(crate) fn uses_identity_provider(&self) -> bool {
        self.protocol().is_ok_and(SecurityProtocol::has_sasl)
            && self.get("sasl.mechanism") == Some(Mechanism::OauthBearer.name())
            && self.get(TOKEN_URL).is_none_or(|url| !url.starts_with("file:"))
    }

    /// Returns the token path from a `file://` endpoint URL, which the Java client also supports.
    fn token_file(&self) -> Result<PathBuf> {
        let url = self.get(TOKEN_URL);
        let path = url.and_then(|url| url.strip_prefix("file://"));
        path.map(PathBuf::from).ok_or_else(|| {
            let text = "for OAUTHBEARER, set sasl.oauthbearer.token.endpoint.url to a file with \
                        the token, as in file:///run/secrets/token";
            Error::Usage(text.to_owned())
        })
    }
}

/// Builds `SASL_SSL` properties for a username and password.
pub(crate) fn from_password(mechanism: Mechanism, user: &str, password: &Secret) -> Properties {
    let quoted = |text: &str| text.replace('\\', "\\\\").replace('"', "\\\"");
    let class = match mechanism {
        Mechanism::Plain => "plain.PlainLoginModule",
        _ => "scram.ScramLoginModule",
    };
    let jaas = format!(
        "org.apache.kafka.common.security.{class} required username=\"{}\" password=\"{}\";",
        quoted(user),
        quoted(password.reveal())
    );
    Properties::default()
        .with("security.protocol", SecurityProtocol::SaslSsl.name().to_owned())
        .with("sasl.mechanism", mechanism.name().to_owned())
        .with("sasl.jaas.config", jaas)
}

/// Host and port of `host:port`, `[address]:port` or a host alone, with or without a scheme.
pub(crate) fn address(given: &str) -> Result<(String, u16)> {
    let malformed = || Error::Usage(format!("invalid address {given}: expected HOST:PORT"));
    let text = without_scheme(given);
    // An IPv6 address without brackets has no port.
    let is_bare = text.parse::<std::net::Ipv6Addr>().is_ok();
    let (host, port) = match text.rsplit_once(':') {
        Some((host, port)) if !is_bare && !text.ends_with(']') => {
            (host, port.parse().map_err(|_| malformed())?)
        }
        _ => (text, DEFAULT_PORT),
    };
    let host = host.trim_start_matches('[').trim_end_matches(']');
    if host.is_empty() || host.contains('/') { Err(malformed()) } else { Ok((host.into(), port)) }
}

/// Drops the scheme of `PLAINTEXT://host:port`. As in Java clients it has no effect, since it can
/// be the name of any listener.
fn without_scheme(address: &str) -> &str {
    let address = address.trim();
    let is_name = |text: &str| {
        text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.'))
    };
    address
        .split_once("://")
        .filter(|(scheme, _)| is_name(scheme))
        .map_or(address, |(_, rest)| rest)
}

#[cfg(test)]
mod tests {
    use barnabas_runtime::network::TcpDialer;

    use super::*;

    fn dialer_error(text: &str) -> String {
        let properties = Properties::parse(text).unwrap();
        properties.dialer(Arc::new(TcpDialer)).unwrap_err().to_string()
    }

    #[test]
    fn reports_invalid_configs_without_leaking_secrets() {
        assert!(dialer_error("security.protocol=TLS").contains("PLAINTEXT, SSL, SASL_PLAINTEXT"));
        let sasl = "security.protocol=SASL_PLAINTEXT\n";
        assert!(dialer_error(sasl).contains("sasl.mechanism is missing"));
        let gssapi = format!("{sasl}sasl.mechanism=GSSAPI");
        assert!(dialer_error(&gssapi).contains("expected one of PLAIN, SCRAM-SHA-256"));
        let plain = format!("{sasl}sasl.mechanism=PLAIN\n");
        assert!(dialer_error(&plain).contains("sasl.jaas.config is missing"));
        let open = format!("{plain}sasl.jaas.config=a.B required username=\"a\" password=hunter 2");
        let error = dialer_error(&open);
        assert!(error.contains("semicolon") && !error.contains("hunter"), "{error}");
    }

    #[test]
    fn parses_credentials_from_jaas_config() {
        let properties = from_password(Mechanism::Plain, "a\"b", &Secret::new("c\\d"));
        let Credentials::Fixed(login) = properties.credentials().unwrap() else { panic!() };
        assert_eq!((login.user.as_str(), login.mechanism), ("a\"b", Mechanism::Plain));
        assert!(login.password.is("c\\d"));
    }

    #[test]
    fn tokenauth_selects_a_delegation_token() {
        let credentials = |mechanism: &str, value: &str| {
            let jaas = format!("a.B required username=\"a\" password=\"b\" tokenauth=\"{value}\";");
            let text = format!("sasl.mechanism={mechanism}\nsasl.jaas.config={jaas}");
            Properties::parse(&text).unwrap().credentials()
        };
        for value in ["true", "TRUE"] {
            assert!(matches!(
                credentials("SCRAM-SHA-256", value),
                Ok(Credentials::DelegationToken(_))
            ));
        }
        for (mechanism, value) in
            [("PLAIN", "true"), ("SCRAM-SHA-256", "false"), ("SCRAM-SHA-256", "no")]
        {
            assert!(matches!(credentials(mechanism, value), Ok(Credentials::Fixed(_))));
        }
    }

    #[test]
    fn with_login_keeps_brokers_and_trust_store() {
        let login = || from_password(Mechanism::Plain, "a", &Secret::new("b"));
        for (protocol, expected) in [
            ("PLAINTEXT", "SASL_PLAINTEXT"),
            ("SASL_PLAINTEXT", "SASL_PLAINTEXT"),
            ("SSL", "SASL_SSL"),
            ("SASL_SSL", "SASL_SSL"),
        ] {
            let text = format!(
                "bootstrap.servers=b:1\nsecurity.protocol={protocol}\nssl.keystore.key=secret\n\
                 ssl.truststore.certificates=pem\n"
            );
            let configs = Properties::parse(&text).unwrap().with_login(login()).unwrap();
            assert_eq!(configs.get("security.protocol"), Some(expected));
            assert_eq!(configs.get("bootstrap.servers"), Some("b:1"));
            let ca_certificates = configs.get("ssl.truststore.certificates");
            assert_eq!(ca_certificates.is_some(), expected == "SASL_SSL");
            assert_eq!(configs.get("ssl.keystore.key"), None, "private key must not be copied");
            assert!(configs.logs_in_as("a", "b"));
        }
    }

    #[test]
    fn parses_addresses_with_optional_port() {
        let address = |text| address(text).ok();
        let found = |host: &str, port| Some((host.to_owned(), port));
        assert_eq!(address("b"), found("b", 9092));
        assert_eq!(address("b.kafka:9093"), found("b.kafka", 9093));
        assert_eq!(address("[::1]:9093"), found("::1", 9093));
        assert_eq!(address("::1"), found("::1", 9092));
        assert_eq!(address("[::1]"), found("::1", 9092));
        assert_eq!(address("PLAINTEXT://b:9093"), found("b", 9093));
        assert_eq!(address(" SASL_SSL://[::1]:9093 "), found("::1", 9093));
        for wrong in ["", ":9092", "b:port", "b:99999", "SSL://", "SSL://:9092", "kafka://b:9092/a"]
        {
            assert_eq!(address(wrong), None, "{wrong}");
        }
    }
}
