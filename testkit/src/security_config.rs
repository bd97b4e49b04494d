//! TLS and SASL for a broker under test and for its clients, with the configs of Apache Kafka.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_security::sasl::{Login, Mechanism, Secret};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore};

use crate::clients::security::SCRAM_LOGIN;
use crate::error::Result;
use crate::kafka::Access;
use crate::pki::{Authority, Subject};

/// Who may do everything, from the configuration.
pub const ADMIN: &str = "admin";

/// Certificates, and the password of [`ADMIN`].
pub struct Secured {
    folder: PathBuf,
    password: String,
    tls: Arc<ClientConfig>,
}

/// TLS of a client that trusts one authority, and has no certificate.
///
/// # Errors
/// When that is no certificate of an authority.
pub fn trusting(authority: CertificateDer<'static>) -> Result<Arc<ClientConfig>> {
    let mut trusted = RootCertStore::empty();
    trusted.add(authority)?;
    let provider = Arc::new(aws_lc_rs::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(trusted)
        .with_no_client_auth();
    Ok(Arc::new(config))
}

impl Secured {
    /// Makes the certificates in a folder.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn create(folder: &Path, password: &str) -> Result<Self> {
        let authority = Authority::create(folder)?;
        authority.issue(&Subject {
            file: "broker",
            common_name: "broker",
            organization: None,
            names: &["localhost"],
            addresses: &[Ipv4Addr::LOCALHOST],
        })?;
        let tls = trusting(authority.certificate())?;
        Ok(Self { folder: folder.to_owned(), password: password.to_owned(), tls })
    }

    /// What makes the listener `PLAINTEXT` of a broker one with another protocol.
    pub fn properties(&self, protocol: &str) -> Vec<(String, String)> {
        let file = |name: &str| self.folder.join(name).display().to_string();
        let password = &self.password;
        let users = format!(
            "org.apache.kafka.common.security.plain.PlainLoginModule required \
             username=\"{ADMIN}\" password=\"{password}\" user_{ADMIN}=\"{password}\";"
        );
        let configs = [
            (
                "listener.security.protocol.map",
                format!("PLAINTEXT:{protocol},CONTROLLER:PLAINTEXT"),
            ),
            ("inter.broker.listener.name", "PLAINTEXT".to_owned()),
            ("ssl.keystore.type", "PEM".to_owned()),
            ("ssl.keystore.location", file("broker.pem")),
            ("ssl.truststore.type", "PEM".to_owned()),
            ("ssl.truststore.location", file("ca.crt")),
            ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-512".to_owned()),
            ("sasl.mechanism.inter.broker.protocol", "PLAIN".to_owned()),
            ("listener.name.plaintext.plain.sasl.jaas.config", users),
            ("listener.name.plaintext.scram-sha-512.sasl.jaas.config", format!("{SCRAM_LOGIN};")),
        ];
        configs.map(|(name, value)| (name.to_owned(), value)).to_vec()
    }

    /// The same as lines of `server.properties`.
    pub fn lines(&self, protocol: &str) -> Vec<String> {
        let properties = self.properties(protocol);
        properties.into_iter().map(|(name, value)| format!("{name}={value}")).collect()
    }

    /// The first message of a TLS handshake.
    ///
    /// # Errors
    /// When there is no randomness.
    pub fn hello(&self) -> Result<Vec<u8>> {
        let mut hello = Vec::new();
        let host = ServerName::try_from("localhost")?;
        ClientConnection::new(Arc::clone(&self.tls), host)?.write_tls(&mut hello)?;
        Ok(hello)
    }

    /// The way in for [`ADMIN`], who uses PLAIN.
    pub fn admin(&self, protocol: &str) -> Access {
        self.access(protocol, Mechanism::Plain, ADMIN, &self.password)
    }

    /// The way in for a user, through a listener with this protocol.
    pub fn access(
        &self,
        protocol: &str,
        mechanism: Mechanism,
        user: &str,
        password: &str,
    ) -> Access {
        let login = Login { mechanism, user: user.to_owned(), password: Secret::new(password) };
        Access {
            tls: protocol.ends_with("SSL").then(|| Arc::clone(&self.tls)),
            login: protocol.starts_with("SASL").then_some(login),
        }
    }
}
