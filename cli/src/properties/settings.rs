//! Converts Java client properties to configuration for other client libraries.
//!
//! The output contains passwords and keys, so it is printed only on request.

use std::fmt::Write;

use barnabas_client::Credentials;
use barnabas_security::SecurityProtocol;
use barnabas_security::sasl::{Mechanism, ScramMechanism};
use clap::ValueEnum;
use serde_json::{Value, json};

use crate::error::{Error, Result};
use crate::properties::{Properties, TOKEN_URL};
use crate::text::printable_json;

/// Placeholder for unknown bootstrap addresses.
const BROKERS: &str = "HOST:PORT";
/// Java clients wait this long for a broker that has fallen silent; 30 s by default.
const JAVA_TIMEOUT: (&str, &str) = ("request.timeout.ms", "10000");
/// Inline PEM config, its file-based equivalent, and the file name in a KafkaUser Secret.
/// librdkafka properties files cannot hold multi-line values.
const FILES: [(&str, &str, &str); 3] = [
    ("ssl.ca.pem", "ssl.ca.location", "ca.crt"),
    ("ssl.certificate.pem", "ssl.certificate.location", "user.crt"),
    ("ssl.key.pem", "ssl.key.location", "user.key"),
];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Client {
    /// Properties for the Java client, the Kafka tools and this CLI.
    #[default]
    Java,
    /// kcat, and clients for Python, Go, .NET and others that use librdkafka.
    #[value(alias = "python")]
    Librdkafka,
    /// Spring Boot application.properties.
    Spring,
    /// KafkaJS for Node.js.
    Kafkajs,
    /// franz-go for Go.
    FranzGo,
    /// Shell environment variables, named after librdkafka configs.
    Env,
}

/// Renders `configs` in the format of `client`.
pub(crate) fn settings(client: Client, configs: &Properties) -> Result<String> {
    let timeout = configs.get(JAVA_TIMEOUT.0).is_none().then_some(JAVA_TIMEOUT);
    let for_java = configs.iter().chain(timeout);
    match client {
        Client::Java => {
            Ok(for_java.map(|(name, value)| format!("{name}={}\n", java(value))).collect())
        }
        Client::Spring => for_java.map(spring).collect(),
        Client::Librdkafka => Ok(librdkafka(&ClientSettings::from_properties(configs)?)),
        Client::Kafkajs if configs.uses_identity_provider() => Err(no_token("KafkaJS")),
        Client::FranzGo if configs.uses_identity_provider() => Err(no_token("franz-go")),
        Client::Kafkajs => kafkajs(&ClientSettings::from_properties(configs)?),
        Client::FranzGo => franz_go(&ClientSettings::from_properties(configs)?),
        Client::Env => {
            let variable = |(name, value): (&str, String)| {
                let name = name.to_ascii_uppercase().replace('.', "_");
                format!("export KAFKA_{name}='{}'\n", value.replace('\'', r"'\''"))
            };
            Ok(ClientSettings::from_properties(configs)?
                .properties()
                .into_iter()
                .map(variable)
                .collect())
        }
    }
}

/// Returns the librdkafka properties for requesting tokens from an identity provider, if the
/// client uses one.
fn oauth_properties(configs: &Properties) -> Result<Vec<(&'static str, String)>> {
    if !configs.uses_identity_provider() {
        return Ok(Vec::new());
    }
    let mut all = vec![("sasl.mechanisms", Mechanism::OauthBearer.name().to_owned())];
    if let Some(url) = configs.get(TOKEN_URL) {
        if url.contains(char::is_control) {
            return Err(Error::Usage(format!("{TOKEN_URL} has control characters: remove them")));
        }
        all.extend([("sasl.oauthbearer.method", "oidc".to_owned()), (TOKEN_URL, url.to_owned())]);
    }
    Ok(all)
}

/// Connection settings for non-Java clients.
struct ClientSettings {
    brokers: Vec<String>,
    protocol: SecurityProtocol,
    login: Option<Credentials>,
    /// See [`oauth_properties`]. Replaces `login`.
    oauth: Vec<(&'static str, String)>,
    /// PEM.
    ca_certificates: Option<String>,
    /// Certificates and key, PEM.
    identity: Option<(String, String)>,
    /// The path of a PEM file with `ca_certificates`, if any.
    ca_file: Option<String>,
    /// The path of a PEM file with `identity`, if there is one.
    key_file: Option<String>,
}

impl ClientSettings {
    fn from_properties(configs: &Properties) -> Result<Self> {
        let protocol = configs.protocol()?;
        let oauth = oauth_properties(configs)?;
        let has_login = protocol.has_sasl() && oauth.is_empty();
        let mut settings = Self {
            brokers: configs.bootstrap().unwrap_or_default(),
            protocol,
            login: has_login.then(|| configs.credentials()).transpose()?,
            oauth,
            ca_certificates: None,
            identity: None,
            ca_file: None,
            key_file: None,
        };
        if protocol.has_tls() {
            settings.add_stores(configs)?;
        }
        if matches!(settings.login, Some(Credentials::DelegationToken(_))) {
            let text = "delegation tokens are only supported for Java clients: use --for java";
            return Err(Error::Usage(text.to_owned()));
        }
        let is_unportable = |value: &str| value.trim() != value || value.contains(char::is_control);
        if let Some(Credentials::Fixed(login)) = &settings.login
            && (is_unportable(&login.user) || is_unportable(login.password.reveal()))
        {
            let text = "username or password contains control characters or surrounding \
                 whitespace, which some clients strip: run `barnabas user password` to generate a \
                 new password";
            return Err(Error::Usage(text.to_owned()));
        }
        Ok(settings)
    }

    fn add_stores(&mut self, configs: &Properties) -> Result<()> {
        let key_store = configs.pem_file("ssl.keystore.location")?;
        if key_store.is_none() && configs.get("ssl.keystore.location").is_some() {
            let text = "ssl.keystore.location is not a PEM file: convert it, or use --for java";
            return Err(Error::Usage(text.to_owned()));
        }
        let text = |name: &str| configs.get(name).map(|pem| format!("{pem}\n"));
        self.identity = text("ssl.keystore.certificate.chain").zip(text("ssl.keystore.key"));
        if let Some(file) = key_store {
            // Clients pick the blocks that they need.
            self.identity = Some((file.text.clone(), file.text));
            self.key_file = Some(file.path);
        }
        if self.identity.is_some() && configs.get("ssl.key.password").is_some() {
            let text =
                "ssl.key.password is for Java clients only: decrypt the key, or use --for java";
            return Err(Error::Usage(text.to_owned()));
        }
        self.ca_certificates = configs.ca_certificates()?.map(|pem| pem + "\n");
        self.ca_file = configs.ca_file()?;
        Ok(())
    }

    /// Returns the settings as librdkafka properties.
    fn properties(&self) -> Vec<(&'static str, String)> {
        let mut all = Vec::new();
        if !self.brokers.is_empty() {
            all.push(("bootstrap.servers", self.brokers.join(",")));
        }
        all.push(("security.protocol", self.protocol.name().to_owned()));
        if let Some(login) = &self.login {
            all.push(("sasl.mechanisms", login.mechanism().name().to_owned()));
        }
        if let Some(Credentials::Fixed(login)) = &self.login {
            all.push(("sasl.username", login.user.clone()));
            all.push(("sasl.password", login.password.reveal().to_owned()));
        }
        all.extend(self.oauth.iter().cloned());
        all.extend(self.ca_certificates.clone().map(|pem| ("ssl.ca.pem", pem)));
        if let Some((chain, key)) = self.identity.clone() {
            all.extend([("ssl.certificate.pem", chain), ("ssl.key.pem", key)]);
        }
        all
    }

    fn brokers(&self) -> Vec<String> {
        if self.brokers.is_empty() { vec![BROKERS.to_owned()] } else { self.brokers.clone() }
    }
}

/// Escapes a value as ASCII for a Java properties file.
fn java(value: &str) -> String {
    let mut escaped = String::with_capacity(value.len());
    for character in value.chars() {
        match character {
            '\\' => escaped.push_str("\\\\"),
            '\n' => escaped.push_str("\\n"),
            ' ' if escaped.is_empty() => escaped.push_str("\\ "),
            ' '..='~' => escaped.push(character),
            other => {
                for unit in other.encode_utf16(&mut [0; 2]) {
                    let _ = write!(escaped, "\\u{unit:04x}");
                }
            }
        }
    }
    escaped
}

fn spring((name, value): (&str, &str)) -> Result<String> {
    if value.contains("${") {
        let text =
            "contains ${, which Spring expands as a placeholder: use another password or client";
        return Err(Error::Usage(format!("{name} {text}")));
    }
    let name = match name {
        "bootstrap.servers" => "bootstrap-servers".to_owned(),
        other => format!("properties.{other}"),
    };
    Ok(format!("spring.kafka.{name}={}\n", java(value)))
}

fn librdkafka(settings: &ClientSettings) -> String {
    let line = |(name, value): (&str, String)| {
        let Some((_, location, file)) = FILES.iter().find(|(text, ..)| *text == name) else {
            return format!("{name}={value}\n");
        };
        let existing_file =
            if name == "ssl.ca.pem" { &settings.ca_file } else { &settings.key_file };
        match existing_file {
            Some(path) => format!("{location}={path}\n"),
            None => format!(
                "# The Secret of a KafkaUser has this file. `--for env` prints its content.\n\
                 {location}={file}\n"
            ),
        }
    };
    settings.properties().into_iter().map(line).collect()
}

/// Formats a JavaScript or Go string literal.
fn quoted(text: &str) -> String {
    printable_json(&Value::from(text).to_string())
}

fn no_token(client: &str) -> Error {
    let text = "requires a token callback in application code: cannot generate settings";
    Error::Usage(format!("{client} {text}"))
}

fn kafkajs(settings: &ClientSettings) -> Result<String> {
    let mut config = json!({"brokers": settings.brokers()});
    if settings.protocol.has_tls() {
        let mut tls = json!({});
        if let Some(ca_certificates) = &settings.ca_certificates {
            tls["ca"] = json!([ca_certificates]);
        }
        if let Some((chain, key)) = &settings.identity {
            tls["cert"] = json!(chain);
            tls["key"] = json!(key);
        }
        config["ssl"] = tls;
    }
    match &settings.login {
        None => {}
        Some(
            Credentials::DelegationToken(_) | Credentials::TokenFile(_) | Credentials::Issued(_),
        ) => {
            return Err(no_token("KafkaJS"));
        }
        Some(Credentials::Fixed(login)) => {
            config["sasl"] = json!({
                "mechanism": login.mechanism.name().to_ascii_lowercase(),
                "username": login.user,
                "password": login.password.reveal(),
            });
        }
    }
    let config = printable_json(&format!("{config:#}"));
    Ok(format!("const {{ Kafka }} = require(\"kafkajs\");\n\nconst kafka = new Kafka({config});\n"))
}

fn franz_go(settings: &ClientSettings) -> Result<String> {
    let brokers: Vec<String> = settings.brokers().iter().map(|broker| quoted(broker)).collect();
    let module = "github.com/twmb/franz-go/pkg";
    let mut preamble =
        format!("// Imports: crypto/tls, crypto/x509, {module}/kgo, {module}/sasl/…\n");
    let mut options = format!("\tkgo.SeedBrokers({}),\n", brokers.join(", "));
    if settings.protocol.has_tls() {
        preamble.push_str("config := &tls.Config{}\n");
        options.push_str("\tkgo.DialTLSConfig(config),\n");
    }
    if let Some(ca_certificates) = &settings.ca_certificates {
        let pem = quoted(ca_certificates);
        preamble.push_str("config.RootCAs = x509.NewCertPool()\n");
        preamble.push_str(&format!("config.RootCAs.AppendCertsFromPEM([]byte({pem}))\n"));
    }
    if let Some((chain, key)) = &settings.identity {
        let (chain, key) = (quoted(chain), quoted(key));
        preamble.push_str(&format!(
            "identity, err := tls.X509KeyPair([]byte({chain}), []byte({key}))\n\
             if err != nil {{\n\tpanic(err)\n}}\n\
             config.Certificates = []tls.Certificate{{identity}}\n"
        ));
    }
    match &settings.login {
        None => {}
        Some(
            Credentials::DelegationToken(_) | Credentials::TokenFile(_) | Credentials::Issued(_),
        ) => {
            return Err(no_token("franz-go"));
        }
        Some(Credentials::Fixed(login)) => {
            let (package, mechanism) = match login.mechanism {
                Mechanism::Scram(ScramMechanism::Sha256) => ("scram", "AsSha256Mechanism"),
                Mechanism::Scram(ScramMechanism::Sha512) => ("scram", "AsSha512Mechanism"),
                Mechanism::Plain | Mechanism::OauthBearer => ("plain", "AsMechanism"),
            };
            let (user, password) = (quoted(&login.user), quoted(login.password.reveal()));
            options.push_str(&format!(
                "\tkgo.SASL({package}.Auth{{User: {user}, Pass: {password}}}.{mechanism}()),\n"
            ));
        }
    }
    Ok(format!("{preamble}client, err := kgo.NewClient(\n{options})\n"))
}

#[cfg(test)]
mod tests {
    use barnabas_security::sasl::Secret;

    use super::*;
    use crate::properties::from_password;

    const PASSWORD: &str = "a\\\"b'é$\u{1f511}";

    fn configs() -> Properties {
        let mechanism = Mechanism::Scram(ScramMechanism::Sha512);
        from_password(mechanism, "alice", &Secret::new(PASSWORD))
            .with("bootstrap.servers", "a:1,b:2".to_owned())
            .with("ssl.truststore.type", "PEM".to_owned())
            .with("ssl.truststore.certificates", "BEGIN\nabc\nEND".to_owned())
    }

    #[test]
    fn python_means_librdkafka() {
        assert_eq!(Client::from_str("python", false), Ok(Client::Librdkafka));
    }

    #[test]
    fn java_properties_round_trip() {
        let text = settings(Client::Java, &configs()).unwrap();
        assert!(text.is_ascii(), "{text}");
        let read = Properties::parse(&text).unwrap();
        assert!(read.logs_in_as("alice", PASSWORD));
        assert_eq!(read.get("ssl.truststore.certificates"), Some("BEGIN\nabc\nEND"));
        let spring = settings(Client::Spring, &configs()).unwrap();
        assert!(spring.starts_with("spring.kafka.bootstrap-servers=a:1,b:2\n"), "{spring}");
        assert!(spring.contains("\nspring.kafka.properties.security.protocol=SASL_SSL\n"));
        assert_eq!(read.get("request.timeout.ms"), Some("10000"));
        let own = configs().with("request.timeout.ms", "5".to_owned());
        assert!(!settings(Client::Java, &own).unwrap().contains("10000"));
    }

    #[test]
    fn escapes_password_for_each_client() {
        let text = |client| settings(client, &configs()).unwrap();
        let librdkafka = text(Client::Librdkafka);
        assert!(librdkafka.contains(&format!("\nsasl.password={PASSWORD}\n")), "{librdkafka}");
        assert!(librdkafka.ends_with("\nssl.ca.location=ca.crt\n"), "{librdkafka}");
        let env = text(Client::Env);
        let quoted = PASSWORD.replace('\'', r"'\''");
        assert!(env.contains(&format!("\nexport KAFKA_SASL_PASSWORD='{quoted}'\n")), "{env}");
        let script = text(Client::Kafkajs);
        let config = script.split_once("new Kafka(").unwrap().1.trim_end_matches(");\n");
        let config: Value = serde_json::from_str(config).unwrap();
        assert_eq!(config["brokers"], json!(["a:1", "b:2"]));
        assert_eq!(config["sasl"]["password"], PASSWORD);
        assert_eq!(config["ssl"]["ca"], json!(["BEGIN\nabc\nEND\n"]));
        let go = text(Client::FranzGo);
        let login = "kgo.SASL(scram.Auth{User: \"alice\", Pass: \"a\\\\\\\"b'é$\u{1f511}\"}";
        assert!(go.contains(&format!("{login}.AsSha512Mechanism())")), "{go}");
    }

    #[test]
    fn converts_pem_trust_store_for_all_clients() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let pem = "-----BEGIN CERTIFICATE-----\nMAA=\n-----END CERTIFICATE-----\n";
        std::fs::write(file.path(), pem).unwrap();
        let path = file.path().display().to_string();
        let configs = Properties::default()
            .with("security.protocol", "SSL".to_owned())
            .with("bootstrap.servers", "SSL://a:1".to_owned())
            .with("ssl.truststore.location", path.clone());
        let expected =
            format!("bootstrap.servers=a:1\nsecurity.protocol=SSL\nssl.ca.location={path}\n");
        assert_eq!(settings(Client::Librdkafka, &configs).unwrap(), expected);
        for client in [Client::Env, Client::Kafkajs, Client::FranzGo] {
            assert!(settings(client, &configs).unwrap().contains("MAA="), "{client:?}");
        }
    }

    #[test]
    fn rejects_settings_unsupported_by_client() {
        let error_for = |client, name: &str, value: &str| {
            settings(client, &configs().with(name, value.to_owned())).unwrap_err().to_string()
        };
        let error = error_for(Client::Kafkajs, "ssl.keystore.location", "/a.jks");
        assert!(error.starts_with("ssl.keystore.location"), "{error}");
        assert!(error_for(Client::Spring, "client.id", "${HOME}").contains("Spring"));
        let jaas = "a.B required username=\"a\" password=\"b \";";
        let error = error_for(Client::Env, "sasl.jaas.config", jaas);
        assert!(error.contains("whitespace"), "{error}");
    }

    #[test]
    fn converts_token_endpoint_of_identity_provider() {
        let base = Properties::parse("security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER");
        let with_url = |url: &str| base.clone().unwrap().with(TOKEN_URL, url.to_owned());
        let configs = with_url("https://id.example/token");
        let expected = "security.protocol=SASL_SSL\nsasl.mechanisms=OAUTHBEARER\n\
            sasl.oauthbearer.method=oidc\n\
            sasl.oauthbearer.token.endpoint.url=https://id.example/token\n";
        assert_eq!(settings(Client::Librdkafka, &configs).unwrap(), expected);
        for client in [Client::Kafkajs, Client::FranzGo] {
            assert!(settings(client, &configs).unwrap_err().to_string().contains("callback"));
        }
        assert!(settings(Client::Librdkafka, &with_url("https://a\nb=c")).is_err());
        assert!(!settings(Client::Librdkafka, &with_url("file:///a")).unwrap().contains("oidc"));
    }
}
