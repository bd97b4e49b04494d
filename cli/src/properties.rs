//! Connection settings in the Java client's properties format.

mod file;
pub(crate) mod settings;
mod stores;

pub(crate) use barnabas_client_config::{TOKEN_URL, content};

use std::ops::Deref;
use std::sync::Arc;

use barnabas_client::Credentials;
use barnabas_client_config::{ClientProperties, PropertiesError};
use barnabas_runtime::network::Dialer;
use barnabas_security::SecurityProtocol;
use barnabas_security::sasl::{Mechanism, Secret};

use crate::error::{Error, Result};

const DEFAULT_PORT: u16 = 9092;

/// Client configs by name. They contain secrets, which only `settings` may print.
#[derive(Clone, Default)]
pub(crate) struct Properties(ClientProperties);

impl Deref for Properties {
    type Target = ClientProperties;

    fn deref(&self) -> &ClientProperties {
        &self.0
    }
}

impl From<PropertiesError> for Error {
    fn from(error: PropertiesError) -> Self {
        Self::Usage(match error {
            PropertiesError::NoLogin => format!(
                "{error}, or specify a JAAS file in KAFKA_OPTS with \
                 -Djava.security.auth.login.config"
            ),
            _ => error.to_string(),
        })
    }
}

impl Properties {
    /// Parses the contents of a properties file.
    pub(crate) fn parse(text: &str) -> std::result::Result<Self, String> {
        ClientProperties::parse(text).map(Self).map_err(|error| error.to_string())
    }

    /// Sets a config.
    pub(crate) fn with(self, name: &str, value: String) -> Self {
        Self(self.0.with(name, value))
    }

    /// `bootstrap.servers`, without schemes.
    pub(crate) fn bootstrap(&self) -> Option<Vec<String>> {
        let servers = self.get("bootstrap.servers")?.split(',').map(without_scheme);
        Some(servers.filter(|one| !one.is_empty()).map(str::to_owned).collect())
    }

    /// Wraps `inner` with the configured TLS and SASL layers.
    pub(crate) fn dialer(&self, inner: Arc<dyn Dialer>) -> Result<Arc<dyn Dialer>> {
        Ok(self.0.dialer(inner)?)
    }

    /// Whether these configs may authenticate as `user`. Certificates and tokens always match,
    /// because their principal is not in the configs.
    pub(crate) fn matches_user(&self, user: &str) -> Result<bool> {
        if !self.protocol()?.has_sasl() {
            return Ok(self.iter().any(|(name, _)| name.starts_with("ssl.keystore.")));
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
