//! How to connect, by the configs of Kafka's Java clients: what such a client is given works here.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_client::{Credentials, SaslDialer};
use barnabas_runtime::network::Dialer;
use barnabas_security::SecurityProtocol;
use barnabas_security::sasl::{Login, LoginModule, Mechanism, Secret};
use barnabas_tls::{TlsConnector, TlsDialer, TlsSettings, TrustStore};

use crate::error::{Error, Result};

/// The port of a broker that is named without one.
const PORT: u16 = 9092;

/// Client configs by name. They hold secrets: only `settings` shows them, to whoever asks for it.
#[derive(Clone, Default)]
pub(crate) struct Properties(BTreeMap<String, String>);

impl Properties {
    /// Reads a file.
    pub(crate) fn read(path: &Path) -> Result<Self> {
        let text = std::fs::read_to_string(path).map_err(|error| {
            Error::Usage(format!("cannot read the client properties {}: {error}", path.display()))
        })?;
        Self::parse(&text).map_err(|reason| Error::Usage(format!("{}: {reason}", path.display())))
    }

    /// Takes the text of a file.
    pub(crate) fn parse(text: &str) -> std::result::Result<Self, String> {
        let properties = barnabas_properties::parse(text).map_err(|error| error.to_string())?;
        Ok(Self(properties.into_iter().map(|one| (one.name, one.value)).collect()))
    }

    /// The same with another value for one config.
    pub(crate) fn with(mut self, name: &str, value: String) -> Self {
        self.0.insert(name.to_owned(), value);
        self
    }

    /// All names and values.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// A config that has a value.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// `bootstrap.servers`.
    pub(crate) fn bootstrap(&self) -> Option<Vec<String>> {
        let servers = self.get("bootstrap.servers")?.split(',').map(str::trim);
        Some(servers.filter(|one| !one.is_empty()).map(str::to_owned).collect())
    }

    /// `security.protocol`.
    pub(crate) fn protocol(&self) -> Result<SecurityProtocol> {
        let name = self.get("security.protocol").unwrap_or("PLAINTEXT");
        SecurityProtocol::parse(name).ok_or_else(|| {
            let known = SecurityProtocol::ALL.map(SecurityProtocol::name).join(", ");
            Error::Usage(format!("security.protocol is {name}: expected one of {known}"))
        })
    }

    /// Opens connections as these configs want it, over those of another dialer.
    pub(crate) fn dialer(&self, over: Arc<dyn Dialer>) -> Result<Arc<dyn Dialer>> {
        let protocol = self.protocol()?;
        let mut dialer = over;
        if protocol.has_tls() {
            let usage = |error: barnabas_tls::TlsError| Error::Usage(error.to_string());
            let mut settings =
                TlsSettings::read_for_client(|name| self.tls_config(name)).map_err(usage)?;
            settings.trust_store.get_or_insert(TrustStore::System);
            let connector = Arc::new(TlsConnector::new(settings).map_err(usage)?);
            dialer = Arc::new(TlsDialer::new(dialer, connector));
        }
        let credentials = protocol.has_sasl().then(|| self.credentials()).transpose()?;
        Ok(SaslDialer::over(dialer, credentials.as_ref()))
    }

    /// With the default of clients: the certificate has to be for the host.
    fn tls_config(&self, name: &str) -> Option<String> {
        let default = (name == "ssl.endpoint.identification.algorithm").then(|| "https".to_owned());
        self.0.get(name).cloned().or(default)
    }

    /// Who connects, where brokers ask by SASL.
    pub(crate) fn credentials(&self) -> Result<Credentials> {
        let known = Mechanism::ALL.map(Mechanism::name).join(", ");
        let name = self.get("sasl.mechanism").ok_or_else(|| {
            Error::Usage(format!("sasl.mechanism is missing: set it to one of {known}"))
        })?;
        let mechanism = Mechanism::from_name(name).ok_or_else(|| {
            Error::Usage(format!("sasl.mechanism is {name}: expected one of {known}"))
        })?;
        if mechanism == Mechanism::OauthBearer {
            return self.token_file().map(Credentials::TokenFile);
        }
        let text = self.get("sasl.jaas.config").ok_or_else(|| {
            Error::Usage("sasl.jaas.config is missing: it has username and password".to_owned())
        })?;
        let module = LoginModule::parse(text)
            .map_err(|error| Error::Usage(format!("sasl.jaas.config: {error}")))?;
        let option = |name: &str| {
            let missing = || Error::Usage(format!("sasl.jaas.config: {name} is missing"));
            module.options.get(name).cloned().ok_or_else(missing)
        };
        let user = option("username")?.reveal().to_owned();
        Ok(Credentials::Fixed(Login { mechanism, user, password: option("password")? }))
    }

    /// Whether these configs are for a user. A certificate or a token counts for any user: the name
    /// is inside it, not in the configs.
    pub(crate) fn are_for(&self, user: &str) -> Result<bool> {
        if !self.protocol()?.has_sasl() {
            return Ok(self.0.keys().any(|name| name.starts_with("ssl.keystore.")));
        }
        Ok(match self.credentials()? {
            Credentials::Fixed(login) => login.user == user,
            Credentials::TokenFile(_) | Credentials::Issued(_) => true,
        })
    }

    /// The configs of a user with a password, at the brokers that these are for.
    pub(crate) fn with_login(&self, login: Self) -> Result<Self> {
        let has_tls = self.protocol()?.has_tls();
        let protocol =
            if has_tls { SecurityProtocol::SaslSsl } else { SecurityProtocol::SaslPlaintext };
        let mut configs = login.with("security.protocol", protocol.name().to_owned());
        if let Some(brokers) = self.get("bootstrap.servers") {
            configs = configs.with("bootstrap.servers", brokers.to_owned());
        }
        if let Some(pem) = self.get("ssl.truststore.certificates").filter(|_| has_tls) {
            configs = configs
                .with("ssl.truststore.type", "PEM".to_owned())
                .with("ssl.truststore.certificates", pem.to_owned());
        }
        Ok(configs)
    }

    /// Whether these are the configs of a user with this password.
    #[cfg(test)]
    pub(crate) fn logs_in_as(&self, user: &str, password: &str) -> bool {
        match self.credentials() {
            Ok(Credentials::Fixed(login)) => login.user == user && login.password.is(password),
            _ => false,
        }
    }

    /// Kafka's clients take tokens from a file, too.
    fn token_file(&self) -> Result<PathBuf> {
        let url = self.get("sasl.oauthbearer.token.endpoint.url");
        let path = url.and_then(|url| url.strip_prefix("file://"));
        path.map(PathBuf::from).ok_or_else(|| {
            let text = "for OAUTHBEARER, set sasl.oauthbearer.token.endpoint.url to a file with \
                        the token, as in file:///run/secrets/token";
            Error::Usage(text.to_owned())
        })
    }
}

/// The configs of a user with a password, who connects by TLS.
pub(crate) fn of_password(mechanism: Mechanism, user: &str, password: &Secret) -> Properties {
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

/// Host and port of `host:port`, `[address]:port` or a host alone.
pub(crate) fn address(text: &str) -> Result<(String, u16)> {
    let malformed = || Error::Usage(format!("{text} is no address: expected HOST:PORT"));
    // An address of IPv6 without brackets has no port.
    let is_bare = text.parse::<std::net::Ipv6Addr>().is_ok();
    let (host, port) = match text.rsplit_once(':') {
        Some((host, port)) if !is_bare && !text.ends_with(']') => {
            (host, port.parse().map_err(|_| malformed())?)
        }
        _ => (text, PORT),
    };
    let host = host.trim_start_matches('[').trim_end_matches(']');
    if host.is_empty() || host.contains('/') { Err(malformed()) } else { Ok((host.into(), port)) }
}

#[cfg(test)]
mod tests {
    use barnabas_runtime::network::TcpDialer;

    use super::*;

    fn refusal(text: &str) -> String {
        let properties = Properties::parse(text).unwrap();
        properties.dialer(Arc::new(TcpDialer)).unwrap_err().to_string()
    }

    #[test]
    fn what_is_missing_or_unknown_is_named_without_secrets() {
        assert!(refusal("security.protocol=TLS").contains("PLAINTEXT, SSL, SASL_PLAINTEXT"));
        let sasl = "security.protocol=SASL_PLAINTEXT\n";
        assert!(refusal(sasl).contains("sasl.mechanism is missing"));
        let gssapi = format!("{sasl}sasl.mechanism=GSSAPI");
        assert!(refusal(&gssapi).contains("expected one of PLAIN, SCRAM-SHA-256"));
        let plain = format!("{sasl}sasl.mechanism=PLAIN\n");
        assert!(refusal(&plain).contains("sasl.jaas.config is missing"));
        let open = format!("{plain}sasl.jaas.config=a.B required username=\"a\" password=hunter 2");
        let error = refusal(&open);
        assert!(error.contains("semicolon") && !error.contains("hunter"), "{error}");
    }

    #[test]
    fn a_login_is_taken_from_java_s_configs() {
        let properties = of_password(Mechanism::Plain, "a\"b", &Secret::new("c\\d"));
        let Credentials::Fixed(login) = properties.credentials().unwrap() else { panic!() };
        assert_eq!((login.user.as_str(), login.mechanism), ("a\"b", Mechanism::Plain));
        assert!(login.password.is("c\\d"));
    }

    #[test]
    fn a_new_user_connects_to_the_same_brokers() {
        let login = || of_password(Mechanism::Plain, "a", &Secret::new("b"));
        for (own, expected) in [
            ("PLAINTEXT", "SASL_PLAINTEXT"),
            ("SASL_PLAINTEXT", "SASL_PLAINTEXT"),
            ("SSL", "SASL_SSL"),
            ("SASL_SSL", "SASL_SSL"),
        ] {
            let text = format!(
                "bootstrap.servers=b:1\nsecurity.protocol={own}\nssl.keystore.key=secret\n\
                 ssl.truststore.certificates=pem\n"
            );
            let configs = Properties::parse(&text).unwrap().with_login(login()).unwrap();
            assert_eq!(configs.get("security.protocol"), Some(expected));
            assert_eq!(configs.get("bootstrap.servers"), Some("b:1"));
            let authorities = configs.get("ssl.truststore.certificates");
            assert_eq!(authorities.is_some(), expected == "SASL_SSL");
            assert_eq!(configs.get("ssl.keystore.key"), None, "that of somebody else");
            assert!(configs.logs_in_as("a", "b"));
        }
    }

    #[test]
    fn addresses_may_lack_the_port() {
        let address = |text| address(text).ok();
        let found = |host: &str, port| Some((host.to_owned(), port));
        assert_eq!(address("b"), found("b", 9092));
        assert_eq!(address("b.kafka:9093"), found("b.kafka", 9093));
        assert_eq!(address("[::1]:9093"), found("::1", 9093));
        assert_eq!(address("::1"), found("::1", 9092));
        assert_eq!(address("[::1]"), found("::1", 9092));
        for wrong in ["", ":9092", "b:port", "b:99999", "kafka://b:9092"] {
            assert_eq!(address(wrong), None, "{wrong}");
        }
    }
}
