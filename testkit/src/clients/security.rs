//! A broker with a listener for each way to be somebody, and the settings of clients for each way.

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use super::token::{self, Issuer};
use crate::error::{Context, Result};
use crate::pki::{Authority, Subject};
use crate::{ensure, ports};

/// Who may do everything; a client authenticates as this user by PLAIN.
const ADMIN: &str = "admin";
/// The user of the broker itself.
const NODE: &str = "node";
/// What all passwords begin with: the log must not have it.
const SECRET: &str = "only-clients-know";
const MODULES: &str = "org.apache.kafka.common.security";
/// What `authorizer.class.name` says where there are ACLs.
pub const AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
/// How a `sasl.jaas.config` for SCRAM begins. A user may follow, and a semicolon ends it.
pub const SCRAM_LOGIN: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";

/// A way for a client to connect. Its name is that of the settings file, and of the user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// TLS, without a certificate: the user is ANONYMOUS.
    Tls,
    /// TLS with a certificate.
    Mtls,
    /// A name and a password, as they are.
    Plain,
    /// A name and a password that is not sent.
    ScramSha256,
    /// The same with another hash.
    ScramSha512,
    /// A signed token.
    OauthBearer,
}

impl Way {
    /// All of them.
    pub const ALL: [Self; 6] = [
        Self::Tls,
        Self::Mtls,
        Self::Plain,
        Self::ScramSha256,
        Self::ScramSha512,
        Self::OauthBearer,
    ];

    /// What it is called.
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

    /// Whether there is something that could be wrong, and has to be refused.
    fn has_secret(self) -> bool {
        !matches!(self, Self::Tls | Self::Mtls)
    }
}

/// Certificates, keys and ports of one broker.
pub struct Security {
    authority: Authority,
    /// The port for clients without security.
    pub plaintext: u16,
    /// The port for clients with TLS alone.
    pub tls: u16,
    /// The port for clients with a certificate.
    pub mtls: u16,
    sasl: u16,
    controller: u16,
}

impl Security {
    /// Chooses ports, and writes certificates, keys and tokens into a folder.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn create(folder: &Path) -> Result<Self> {
        let authority = Authority::create(folder)?;
        authority.issue(&subject(NODE, &[Ipv4Addr::LOCALHOST]))?;
        authority.issue(&subject(Way::Mtls.name(), &[]))?;
        let (issuer, other) = (Issuer::new()?, Issuer::new()?);
        let user = Way::OauthBearer.name();
        fs::write(folder.join("keys.json"), issuer.keys())?;
        fs::write(folder.join("token"), issuer.token(user)?)?;
        fs::write(folder.join("token.wrong"), other.token(user)?)?;
        let [plaintext, tls, mtls, sasl, controller] = ports::free()?;
        Ok(Self { authority, plaintext, tls, mtls, sasl, controller })
    }

    /// What the broker needs, one `name=value` each.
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
            format!("ssl.truststore.location={}", self.authorities()),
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
        properties.extend(token::properties("sasl", &self.folder().join("keys.json")));
        properties
    }

    /// Writes the settings of the administrator.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn admin_file(&self) -> Result<PathBuf> {
        self.write(ADMIN, &self.password(Way::Plain, ADMIN, ""))
    }

    /// Writes the settings of clients for some ways; also those that have to be refused, as files
    /// that end with `.wrong.properties`.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn files(&self, ways: &[Way]) -> Result<Vec<PathBuf>> {
        let mut files = Vec::new();
        for way in ways {
            files.push(self.write(way.name(), &self.settings(*way, ""))?);
            if way.has_secret() {
                let name = format!("{}.wrong", way.name());
                files.push(self.write(&name, &self.settings(*way, ".wrong"))?);
            }
        }
        Ok(files)
    }

    /// Writes the settings of somebody who has a certificate for the user of [`Way::Mtls`], from an
    /// authority that the broker does not know.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn impostor_file(&self) -> Result<PathBuf> {
        let user = Way::Mtls.name();
        let unknown = Authority::create(&self.folder().join("unknown"))?;
        unknown.issue(&subject(user, &[]))?;
        let settings = self.connection(self.mtls, "ssl") + &certificate_in(unknown.folder());
        self.write(&format!("{user}.wrong"), &settings)
    }

    /// The settings of a client, with the names of librdkafka. `flaw` spoils its secret.
    pub fn settings(&self, way: Way, flaw: &str) -> String {
        let folder = self.folder().display();
        let name = way.name();
        match way {
            Way::Tls => self.connection(self.tls, "ssl"),
            Way::Mtls => self.connection(self.mtls, "ssl") + &certificate_in(self.folder()),
            Way::Plain | Way::ScramSha256 | Way::ScramSha512 => self.password(way, name, flaw),
            Way::OauthBearer => {
                self.connection(self.sasl, "sasl_ssl")
                    + &format!(
                        "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.config={folder}/token{flaw}\n"
                    )
            }
        }
    }

    /// Where certificates and keys are.
    pub fn folder(&self) -> &Path {
        self.authority.folder()
    }

    /// The file with the key and the certificate of a broker.
    pub fn keystore(&self) -> String {
        format!("{}/{NODE}.pem", self.folder().display())
    }

    /// The file with the authority that everybody trusts.
    pub fn authorities(&self) -> String {
        format!("{}/ca.crt", self.folder().display())
    }

    fn password(&self, way: Way, user: &str, flaw: &str) -> String {
        let mechanism = way.name().to_uppercase();
        self.connection(self.sasl, "sasl_ssl")
            + &format!(
                "sasl.mechanism={mechanism}\nsasl.username={user}\n\
                 sasl.password={SECRET}-{user}{flaw}\n"
            )
    }

    fn connection(&self, port: u16, protocol: &str) -> String {
        format!(
            "bootstrap.servers=127.0.0.1:{port}\nsecurity.protocol={protocol}\n\
             ssl.ca.location={}\n",
            self.authorities()
        )
    }

    fn write(&self, name: &str, settings: &str) -> Result<PathBuf> {
        let path = self.folder().join(format!("{name}.properties"));
        fs::write(&path, settings).context(path.display())?;
        Ok(path)
    }
}

fn subject<'a>(user: &'a str, addresses: &'a [Ipv4Addr]) -> Subject<'a> {
    Subject { file: user, common_name: user, organization: None, names: &[], addresses }
}

fn certificate_in(folder: &Path) -> String {
    let file = folder.join(format!("{}.pem", Way::Mtls.name()));
    let file = file.display();
    format!("ssl.certificate.location={file}\nssl.key.location={file}\n")
}

/// The users of PLAIN, as a broker wants them. It is the administrator itself where it is a client.
pub fn plain_users() -> String {
    let plain = Way::Plain.name();
    format!(
        "{MODULES}.plain.PlainLoginModule required username=\"{ADMIN}\" \
         password=\"{SECRET}-{ADMIN}\" user_{ADMIN}=\"{SECRET}-{ADMIN}\" \
         user_{plain}=\"{SECRET}-{plain}\";"
    )
}

/// The password of the user that is named after a way.
pub fn password(way: Way) -> String {
    format!("{SECRET}-{}", way.name())
}

fn scram_module(mechanism: &str) -> String {
    format!("listener.name.sasl.{mechanism}.sasl.jaas.config={SCRAM_LOGIN};")
}

/// Looks for passwords and tokens in the log of a broker; returns how many lines it has.
///
/// # Errors
/// When there is one, or the log cannot be read.
pub fn check_log(log: &Path) -> Result<usize> {
    let text = fs::read_to_string(log).context(log.display())?;
    // All tokens begin with the same header.
    let secrets = [SECRET, "eyJhbGciOi"];
    let found = text.lines().find(|line| secrets.iter().any(|secret| line.contains(secret)));
    ensure!(found.is_none(), "a secret: {}", found.unwrap_or_default());
    Ok(text.lines().count())
}
