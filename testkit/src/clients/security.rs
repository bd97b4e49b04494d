//! Broker listeners and client settings for each authentication method.

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use super::token::{self, Issuer};
use crate::error::{Context, Result};
use crate::pki::{Ca, Subject};
use crate::{ensure, ports};

/// A super user that authenticates with PLAIN.
const ADMIN: &str = "admin";
/// The broker's principal name.
const NODE: &str = "node";
/// The prefix of all passwords, which must never appear in the log.
const SECRET: &str = "only-clients-know";
const MODULES: &str = "org.apache.kafka.common.security";
/// The `authorizer.class.name` that enables ACLs.
pub const AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
/// The prefix of a SCRAM `sasl.jaas.config`. Append optional credentials and a semicolon.
pub const SCRAM_LOGIN: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";

/// A client authentication method.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuthMethod {
    /// TLS, without a certificate: the user is ANONYMOUS.
    Tls,
    /// TLS with a certificate.
    Mtls,
    /// SASL/PLAIN.
    Plain,
    /// SASL/SCRAM-SHA-256.
    ScramSha256,
    /// SASL/SCRAM-SHA-512.
    ScramSha512,
    /// SASL/OAUTHBEARER with a signed JWT.
    OauthBearer,
}

impl AuthMethod {
    /// All methods.
    pub const ALL: [Self; 6] = [
        Self::Tls,
        Self::Mtls,
        Self::Plain,
        Self::ScramSha256,
        Self::ScramSha512,
        Self::OauthBearer,
    ];

    /// The method's name, also used for its settings file and its user.
    pub fn name(self) -> &'static str {
        match self {
            Self::Tls => "tls",
            Self::Mtls => "mtls",
            Self::Plain => "plain",
            Self::ScramSha256 => "scram-sha-256",
            Self::ScramSha512 => "scram-sha-512",
            Self::OauthBearer => "oauthbearer",
        }
    }

    /// Whether the method uses a password or token.
    fn has_secret(self) -> bool {
        !matches!(self, Self::Tls | Self::Mtls)
    }
}

/// Certificates, keys and ports of one broker.
pub struct Security {
    ca: Ca,
    /// The port for clients without security.
    pub plaintext: u16,
    /// The port for clients with TLS alone.
    pub tls: u16,
    /// The port for clients with a certificate.
    pub mtls: u16,
    /// The port for clients with TLS and SASL.
    pub sasl: u16,
    controller: u16,
}

impl Security {
    /// Chooses ports, and writes certificates, keys and tokens into a directory.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn create(dir: &Path) -> Result<Self> {
        let ca = Ca::create(dir)?;
        ca.issue(&subject(NODE, &[Ipv4Addr::LOCALHOST]))?;
        ca.issue(&subject(AuthMethod::Mtls.name(), &[]))?;
        let (issuer, other) = (Issuer::new()?, Issuer::new()?);
        let user = AuthMethod::OauthBearer.name();
        fs::write(dir.join("keys.json"), issuer.keys())?;
        fs::write(dir.join("token"), issuer.token(user)?)?;
        fs::write(dir.join("token.wrong"), other.token(user)?)?;
        let [plaintext, tls, mtls, sasl, controller] = ports::free()?;
        Ok(Self { ca, plaintext, tls, mtls, sasl, controller })
    }

    /// The broker properties, as `name=value` lines.
    pub fn properties(&self) -> Vec<String> {
        let Self { plaintext, tls, mtls, sasl, controller, .. } = self;
        let clients = format!(
            "PLAINTEXT://127.0.0.1:{plaintext},TLS://127.0.0.1:{tls},MTLS://127.0.0.1:{mtls},\
             SASL://127.0.0.1:{sasl}"
        );
        let mut properties = vec![
            format!("listeners={clients},CONTROLLER://127.0.0.1:{controller}"),
            format!("advertised.listeners={clients}"),
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,TLS:SSL,MTLS:SSL,SASL:SASL_SSL,\
             CONTROLLER:SSL"
                .to_owned(),
            format!("controller.quorum.voters=1@127.0.0.1:{controller}"),
            "inter.broker.listener.name=MTLS".to_owned(),
            "ssl.keystore.type=PEM".to_owned(),
            format!("ssl.keystore.location={}", self.keystore()),
            "ssl.truststore.type=PEM".to_owned(),
            format!("ssl.truststore.location={}", self.ca_file()),
            "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/".to_owned(),
            "listener.name.mtls.ssl.client.auth=required".to_owned(),
            "listener.name.controller.ssl.client.auth=required".to_owned(),
            "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER".to_owned(),
            format!("listener.name.sasl.plain.sasl.jaas.config={}", plain_users()),
            scram_module("scram-sha-256"),
            scram_module("scram-sha-512"),
            format!("delegation.token.secret.key={SECRET}-{NODE}"),
            format!("authorizer.class.name={AUTHORIZER}"),
            format!("super.users=User:{NODE};User:{ADMIN}"),
        ];
        properties.extend(token::properties("sasl", &self.dir().join("keys.json")));
        properties
    }

    /// Writes the settings of the administrator.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn admin_file(&self) -> Result<PathBuf> {
        self.write(ADMIN, &self.password(AuthMethod::Plain, ADMIN, ""))
    }

    /// Writes client settings for each method, and `.wrong.properties` variants with invalid
    /// credentials.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn files(&self, methods: &[AuthMethod]) -> Result<Vec<PathBuf>> {
        let mut files = Vec::new();
        for method in methods {
            files.push(self.write(method.name(), &self.settings(*method, ""))?);
            if method.has_secret() {
                let name = format!("{}.wrong", method.name());
                files.push(self.write(&name, &self.settings(*method, ".wrong"))?);
            }
        }
        Ok(files)
    }

    /// Writes client settings with a certificate for the [`AuthMethod::Mtls`] user from an
    /// untrusted CA.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn untrusted_client_file(&self) -> Result<PathBuf> {
        let user = AuthMethod::Mtls.name();
        let unknown = Ca::create(&self.dir().join("unknown"))?;
        unknown.issue(&subject(user, &[]))?;
        let settings = self.connection(self.mtls, "ssl") + &certificate_in(unknown.dir());
        self.write(&format!("{user}.wrong"), &settings)
    }

    /// Client settings in librdkafka's format. A non-empty `secret_suffix` invalidates the
    /// credentials.
    pub fn settings(&self, method: AuthMethod, secret_suffix: &str) -> String {
        let dir = self.dir().display();
        let name = method.name();
        match method {
            AuthMethod::Tls => self.connection(self.tls, "ssl"),
            AuthMethod::Mtls => self.connection(self.mtls, "ssl") + &certificate_in(self.dir()),
            AuthMethod::Plain | AuthMethod::ScramSha256 | AuthMethod::ScramSha512 => {
                self.password(method, name, secret_suffix)
            }
            AuthMethod::OauthBearer => {
                self.connection(self.sasl, "sasl_ssl")
                    + &format!(
                        "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.config={dir}/token{secret_suffix}\n"
                    )
            }
        }
    }

    /// The directory of the certificates and keys.
    pub fn dir(&self) -> &Path {
        self.ca.dir()
    }

    /// The path of the broker's PEM keystore.
    pub fn keystore(&self) -> String {
        format!("{}/{NODE}.pem", self.dir().display())
    }

    /// The path of the trusted CA certificate.
    pub fn ca_file(&self) -> String {
        format!("{}/ca.crt", self.dir().display())
    }

    fn password(&self, method: AuthMethod, user: &str, secret_suffix: &str) -> String {
        let mechanism = method.name().to_uppercase();
        self.connection(self.sasl, "sasl_ssl")
            + &format!(
                "sasl.mechanism={mechanism}\nsasl.username={user}\n\
                 sasl.password={SECRET}-{user}{secret_suffix}\n"
            )
    }

    fn connection(&self, port: u16, protocol: &str) -> String {
        format!(
            "bootstrap.servers=127.0.0.1:{port}\nsecurity.protocol={protocol}\n\
             ssl.ca.location={}\n",
            self.ca_file()
        )
    }

    fn write(&self, name: &str, settings: &str) -> Result<PathBuf> {
        let path = self.dir().join(format!("{name}.properties"));
        fs::write(&path, settings).context(path.display())?;
        Ok(path)
    }
}

fn subject<'a>(user: &'a str, addresses: &'a [Ipv4Addr]) -> Subject<'a> {
    Subject { file: user, common_name: user, organization: None, names: &[], addresses }
}

fn certificate_in(dir: &Path) -> String {
    let file = dir.join(format!("{}.pem", AuthMethod::Mtls.name()));
    let file = file.display();
    format!("ssl.certificate.location={file}\nssl.key.location={file}\n")
}

/// The broker's JAAS config for PLAIN. Outbound connections authenticate as the admin user.
pub fn plain_users() -> String {
    let plain = AuthMethod::Plain.name();
    format!(
        "{MODULES}.plain.PlainLoginModule required username=\"{ADMIN}\" \
         password=\"{SECRET}-{ADMIN}\" user_{ADMIN}=\"{SECRET}-{ADMIN}\" \
         user_{plain}=\"{SECRET}-{plain}\";"
    )
}

/// The password of the user for an authentication method.
pub fn password(method: AuthMethod) -> String {
    format!("{SECRET}-{}", method.name())
}

fn scram_module(mechanism: &str) -> String {
    format!("listener.name.sasl.{mechanism}.sasl.jaas.config={SCRAM_LOGIN};")
}

/// Checks a broker log for leaked passwords and tokens. Returns its line count.
///
/// # Errors
///
/// Fails if the log contains a secret or cannot be read.
pub fn check_log(log: &Path) -> Result<usize> {
    let text = fs::read_to_string(log).context(log.display())?;
    // All tokens begin with the same header.
    let secrets = [SECRET, "eyJhbGciOi"];
    let found = text.lines().find(|line| secrets.iter().any(|secret| line.contains(secret)));
    ensure!(found.is_none(), "secret in the log: {}", found.unwrap_or_default());
    Ok(text.lines().count())
}
