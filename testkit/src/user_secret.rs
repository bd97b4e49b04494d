//! A KafkaUser's Secret as mounted files, and client settings derived only from them.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_client::{Credentials, SaslDialer};
use barnabas_runtime::network::{Dialer, TcpDialer};
use barnabas_security::sasl::{Mechanism, SaslCredentials, Secret};
use barnabas_tls::{TlsConnector, TlsDialer, TlsSettings};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use serde_json::Value;

use crate::error::{Context, Result};
use crate::kafka::ClientSecurity;

/// Secret keys that are single-line librdkafka properties.
const PROPERTIES: [&str; 5] =
    ["bootstrap.servers", "security.protocol", "sasl.mechanisms", "sasl.username", "sasl.password"];
/// Secret keys with PEM content, and the librdkafka properties for their paths.
const FILES: [(&str, &str); 3] = [
    ("ca.crt", "ssl.ca.location"),
    ("user.crt", "ssl.certificate.location"),
    ("user.key", "ssl.key.location"),
];

/// The files of a Secret.
#[derive(Clone, Debug)]
pub struct UserFiles {
    dir: PathBuf,
}

impl UserFiles {
    /// Uses the existing files in a directory.
    pub fn from_dir(dir: &Path) -> Self {
        Self { dir: dir.to_owned() }
    }

    /// Writes a Secret, as kubectl prints it, to a directory.
    ///
    /// # Errors
    ///
    /// Fails if the Secret is malformed or a file cannot be written.
    pub fn write(secret: &Value, dir: &Path) -> Result<Self> {
        for (key, value) in secret["data"].as_object().context("the Secret has no data")? {
            let value = STANDARD.decode(value.as_str().context(key)?).context(key)?;
            fs::write(dir.join(key), value).context(key)?;
        }
        Ok(Self::from_dir(dir))
    }

    /// The directory of the files.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The file path of a Secret key.
    pub fn path(&self, key: &str) -> PathBuf {
        self.dir.join(key)
    }

    /// The value of a Secret key.
    ///
    /// # Errors
    ///
    /// Fails if the key is missing.
    pub fn text(&self, key: &str) -> Result<String> {
        fs::read_to_string(self.path(key)).context(key)
    }

    /// Writes a kcat configuration file and returns its path.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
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

    /// Writes a curl configuration file with the password and the CA, and returns its path.
    ///
    /// # Errors
    ///
    /// Fails if the Secret has no HTTP credentials or the file cannot be written.
    pub fn curl(&self) -> Result<PathBuf> {
        let (user, ca) = (self.text("basic.auth.user.info")?, self.path("ca.crt"));
        let text = format!("user = {user:?}\ncacert = {ca:?}\nnoproxy = *\nsilent\nshow-error\n");
        let path = self.path("curl.conf");
        fs::write(&path, text).context(path.display())?;
        Ok(path)
    }

    /// A dialer that authenticates as this user.
    ///
    /// # Errors
    ///
    /// Fails if a required key is missing.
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
        Ok(SaslDialer::wrap(encrypted, Some(&Credentials::Fixed(self.login()?))))
    }

    /// Settings for this crate's test client, with the user's certificate or password.
    ///
    /// # Errors
    ///
    /// Fails if a required key is missing.
    pub fn access(&self) -> Result<ClientSecurity> {
        let mut trusted = RootCertStore::empty();
        for certificate in CertificateDer::pem_file_iter(self.path("ca.crt"))? {
            trusted.add(certificate?)?;
        }
        let provider = Arc::new(aws_lc_rs::default_provider());
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(trusted);
        let (cert_path, key) = (self.path("user.crt"), self.path("user.key"));
        if !cert_path.exists() {
            let config = config.with_no_client_auth();
            return Ok(ClientSecurity { tls: Some(Arc::new(config)), login: Some(self.login()?) });
        }
        let mut chain = Vec::new();
        for certificate in CertificateDer::pem_file_iter(cert_path)? {
            chain.push(certificate?);
        }
        let config = config.with_client_auth_cert(chain, PrivateKeyDer::from_pem_file(key)?)?;
        Ok(ClientSecurity { tls: Some(Arc::new(config)), login: None })
    }

    fn login(&self) -> Result<SaslCredentials> {
        let mechanism = Mechanism::from_name(&self.text("sasl.mechanisms")?);
        Ok(SaslCredentials {
            mechanism: mechanism.context("unknown SASL mechanism")?,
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
    fn writes_kcat_config_from_secret() {
        let dir = tempfile::tempdir().unwrap();
        let data = [("bootstrap.servers", "b:9093"), ("sasl.password", "secret"), ("ca.crt", "C")];
        let data = data.map(|(key, text)| (key.to_owned(), json!(STANDARD.encode(text))));
        let secret = json!({"data": Value::Object(data.into_iter().collect())});
        let files = UserFiles::write(&secret, dir.path()).unwrap();
        let text = fs::read_to_string(files.kcat().unwrap()).unwrap();
        let ca_file = files.path("ca.crt");
        let expected = format!(
            "bootstrap.servers=b:9093\nsasl.password=secret\nssl.ca.location={}\n",
            ca_file.display()
        );
        assert_eq!(text, expected);
    }
}
