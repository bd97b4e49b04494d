//! The Secret of a KafkaUser as files, as a pod that mounts it has them, and connections that are
//! made with nothing else.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_client::{Credentials, SaslDialer};
use barnabas_runtime::network::{Dialer, TcpDialer};
use barnabas_security::sasl::{Login, Mechanism, Secret};
use barnabas_tls::{TlsConnector, TlsDialer, TlsSettings};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use serde_json::Value;

use crate::error::{Context, Result};
use crate::kafka::Access;

/// The keys of a Secret that are properties of librdkafka with one line.
const PROPERTIES: [&str; 5] =
    ["bootstrap.servers", "security.protocol", "sasl.mechanisms", "sasl.username", "sasl.password"];
/// The keys with PEM, and the properties of librdkafka for such files.
const FILES: [(&str, &str); 3] = [
    ("ca.crt", "ssl.ca.location"),
    ("user.crt", "ssl.certificate.location"),
    ("user.key", "ssl.key.location"),
];

/// The files of a Secret.
#[derive(Clone, Debug)]
pub struct UserFiles {
    folder: PathBuf,
}

impl UserFiles {
    /// Files that are in a folder already.
    pub fn of(folder: &Path) -> Self {
        Self { folder: folder.to_owned() }
    }

    /// Writes a Secret, as kubectl prints it, to a folder.
    ///
    /// # Errors
    /// When it is none, or a file cannot be written.
    pub fn write(secret: &Value, folder: &Path) -> Result<Self> {
        for (key, value) in secret["data"].as_object().context("a Secret without data")? {
            let value = STANDARD.decode(value.as_str().context(key)?).context(key)?;
            fs::write(folder.join(key), value).context(key)?;
        }
        Ok(Self::of(folder))
    }

    /// Where they are.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Where a key of the Secret is.
    pub fn path(&self, key: &str) -> PathBuf {
        self.folder.join(key)
    }

    /// A text of the Secret.
    ///
    /// # Errors
    /// When it does not have this key.
    pub fn text(&self, key: &str) -> Result<String> {
        fs::read_to_string(self.path(key)).context(key)
    }

    /// Writes what kcat takes as its configuration, and returns where.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn kcat(&self) -> Result<PathBuf> {
        let properties =
            PROPERTIES.into_iter().filter_map(|name| Some((name, self.text(name).ok()?)));
        let mut text: String =
            properties.map(|(name, value)| format!("{name}={value}\n")).collect();
        for (key, name) in FILES {
            let path = self.path(key);
            if path.exists() {
                text.push_str(&format!("{name}={}\n", path.display()));
            }
        }
        let path = self.path("kcat.conf");
        fs::write(&path, text).context(path.display())?;
        Ok(path)
    }

    /// Opens connections as this user.
    ///
    /// # Errors
    /// When the Secret lacks something.
    pub fn dialer(&self) -> Result<Arc<dyn Dialer>> {
        let settings = TlsSettings::read(|name| match name {
            "ssl.truststore.location" => Some(self.path("ca.crt").display().to_string()),
            "ssl.keystore.certificate.chain" => self.text("user.crt").ok(),
            "ssl.keystore.key" => self.text("user.key").ok(),
            "ssl.endpoint.identification.algorithm" => Some("https".to_owned()),
            _ => None,
        });
        let connector = Arc::new(TlsConnector::new(settings?)?);
        let encrypted: Arc<dyn Dialer> = Arc::new(TlsDialer::new(Arc::new(TcpDialer), connector));
        if self.text("security.protocol")? != "SASL_SSL" {
            return Ok(encrypted);
        }
        Ok(SaslDialer::over(encrypted, Some(&Credentials::Fixed(self.login()?))))
    }

    /// The same for the client of this crate, and a user with a certificate or a password.
    ///
    /// # Errors
    /// When the Secret lacks something.
    pub fn access(&self) -> Result<Access> {
        let mut trusted = RootCertStore::empty();
        for certificate in CertificateDer::pem_file_iter(self.path("ca.crt"))? {
            trusted.add(certificate?)?;
        }
        let provider = Arc::new(aws_lc_rs::default_provider());
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(trusted);
        let (own, key) = (self.path("user.crt"), self.path("user.key"));
        if !own.exists() {
            let config = config.with_no_client_auth();
            return Ok(Access { tls: Some(Arc::new(config)), login: Some(self.login()?) });
        }
        let mut chain = Vec::new();
        for certificate in CertificateDer::pem_file_iter(own)? {
            chain.push(certificate?);
        }
        let config = config.with_client_auth_cert(chain, PrivateKeyDer::from_pem_file(key)?)?;
        Ok(Access { tls: Some(Arc::new(config)), login: None })
    }

    fn login(&self) -> Result<Login> {
        let mechanism = Mechanism::from_name(&self.text("sasl.mechanisms")?);
        Ok(Login {
            mechanism: mechanism.context("an unknown mechanism")?,
            user: self.text("sasl.username")?,
            password: Secret::new(self.text("sasl.password")?),
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn kcat_is_given_all_that_a_secret_has() {
        let folder = tempfile::tempdir().unwrap();
        let data = [("bootstrap.servers", "b:9093"), ("sasl.password", "secret"), ("ca.crt", "C")];
        let data = data.map(|(key, text)| (key.to_owned(), json!(STANDARD.encode(text))));
        let secret = json!({"data": Value::Object(data.into_iter().collect())});
        let files = UserFiles::write(&secret, folder.path()).unwrap();
        let text = fs::read_to_string(files.kcat().unwrap()).unwrap();
        let authorities = files.path("ca.crt");
        let expected = format!(
            "bootstrap.servers=b:9093\nsasl.password=secret\nssl.ca.location={}\n",
            authorities.display()
        );
        assert_eq!(text, expected);
    }
}
