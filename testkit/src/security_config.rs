//! TLS and SASL for a broker under test and for its clients, with the configs of Apache Kafka.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_security::sasl::{Mechanism, SaslCredentials, Secret};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore};

use crate::clients::security::SCRAM_LOGIN;
use crate::error::Result;
use crate::kafka::ClientSecurity;
use crate::pki::{Ca, Subject};

/// The statically configured admin user.
pub const ADMIN: &str = "admin";

/// Certificates, and the password of [`ADMIN`].
pub struct SecurityConfig {
    dir: PathBuf,
    password: String,
    tls: Arc<ClientConfig>,
}

/// A TLS client configuration that trusts one CA and has no client certificate.
///
/// # Errors
///
/// Fails if the CA certificate is invalid.
pub fn tls_client_config(ca: CertificateDer<'static>) -> Result<Arc<ClientConfig>> {
    let mut trusted = RootCertStore::empty();
    trusted.add(ca)?;
    let provider = Arc::new(aws_lc_rs::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(trusted)
        .with_no_client_auth();
    Ok(Arc::new(config))
}

impl SecurityConfig {
    /// Creates the certificates in a directory.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn create(dir: &Path, password: &str) -> Result<Self> {
        let ca = Ca::create(dir)?;
        ca.issue(&Subject {
            file: "broker",
            common_name: "broker",
            organization: None,
            names: &["localhost"],
            addresses: &[Ipv4Addr::LOCALHOST],
        })?;
        let tls = tls_client_config(ca.certificate())?;
        Ok(Self { dir: dir.to_owned(), password: password.to_owned(), tls })
    }

    /// Broker properties that switch the `PLAINTEXT` listener to `protocol`.
    pub fn properties(&self, protocol: &str) -> Vec<(String, String)> {
        let file = |name: &str| self.dir.join(name).display().to_string();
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

    /// [`Self::properties`] as lines of `server.properties`.
    pub fn lines(&self, protocol: &str) -> Vec<String> {
        let properties = self.properties(protocol);
        properties.into_iter().map(|(name, value)| format!("{name}={value}")).collect()
    }

    /// An encoded TLS ClientHello.
    ///
    /// # Errors
    ///
    /// Fails if the TLS session cannot be created.
    pub fn hello(&self) -> Result<Vec<u8>> {
        let mut hello = Vec::new();
        let host = ServerName::try_from("localhost")?;
        ClientConnection::new(Arc::clone(&self.tls), host)?.write_tls(&mut hello)?;
        Ok(hello)
    }

    /// Client settings for [`ADMIN`], with SASL/PLAIN.
    pub fn admin(&self, protocol: &str) -> ClientSecurity {
        self.access(protocol, Mechanism::Plain, ADMIN, &self.password)
    }

    /// Client settings for a user on a listener with this protocol.
    pub fn access(
        &self,
        protocol: &str,
        mechanism: Mechanism,
        user: &str,
        password: &str,
    ) -> ClientSecurity {
        let login =
            SaslCredentials { mechanism, user: user.to_owned(), password: Secret::new(password) };
        ClientSecurity {
            tls: protocol.ends_with("SSL").then(|| Arc::clone(&self.tls)),
            login: protocol.starts_with("SASL").then_some(login),
        }
    }
}
