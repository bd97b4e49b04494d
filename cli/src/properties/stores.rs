//! The trust store and key store of a connection, in forms that other clients can use.

use std::path::Path;

use barnabas_tls::{Secret, TrustStore, trusted_certificates};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::{Properties, content};
use crate::error::{Error, Result};

const TRUST_LOCATION: &str = "ssl.truststore.location";
const TRUST_CERTIFICATES: &str = "ssl.truststore.certificates";
/// TLS configs that depend on the brokers, not on the user.
const SHARED: [&str; 4] = [
    "ssl.endpoint.identification.algorithm",
    "ssl.protocol",
    "ssl.enabled.protocols",
    "ssl.cipher.suites",
];
/// Bytes that one line of PEM encodes.
const PEM_LINE_BYTES: usize = 48;

/// A store in PEM format.
pub(crate) struct PemFile {
    /// Absolute.
    pub path: String,
    pub text: String,
}

impl Properties {
    /// Reads the file in config `name`. Returns `None` if the config is unset or the file is not
    /// PEM.
    pub(crate) fn pem_file(&self, name: &str) -> Result<Option<PemFile>> {
        let Some(location) = self.get(name) else { return Ok(None) };
        let failed = |reason: String| Error::Usage(format!("{name}: {location}: {reason}"));
        let path = std::path::absolute(location).map_err(|error| failed(error.to_string()))?;
        let text = String::from_utf8(content(&path).map_err(failed)?).ok();
        let text = text.filter(|text| text.contains("-----BEGIN "));
        Ok(text.map(|text| PemFile { path: path.display().to_string(), text }))
    }

    /// The absolute path of the trust store, if it is a PEM file without a private key.
    pub(crate) fn ca_file(&self) -> Result<Option<String>> {
        let file = self.pem_file(TRUST_LOCATION)?;
        Ok(file.filter(|file| !file.text.contains("PRIVATE KEY")).map(|file| file.path))
    }

    /// The trusted certificates as PEM, from a store in any format; `None` for the system's CAs.
    pub(crate) fn ca_certificates(&self) -> Result<Option<String>> {
        let Some(location) = self.get(TRUST_LOCATION) else {
            return Ok(self.get(TRUST_CERTIFICATES).map(str::to_owned));
        };
        let password = self.get("ssl.truststore.password").map(Secret::new);
        let store = TrustStore::File { path: Path::new(location).to_owned(), password };
        let all = trusted_certificates(&store).map_err(|error| Error::Usage(error.to_string()))?;
        Ok(Some(all.iter().map(Vec::as_slice).map(pem).collect::<Vec<_>>().join("\n")))
    }

    /// Copies the trust store and TLS settings to `other`. JKS and PKCS#12 stores are converted to
    /// PEM, because their password often also protects the current user's private key.
    pub(super) fn share_tls(&self, mut other: Self) -> Result<Self> {
        for name in SHARED {
            // Keep empty values: they disable hostname verification.
            if let Some(value) = self.raw(name) {
                other = other.with(name, value.trim().to_owned());
            }
        }
        let trust = match self.ca_file()? {
            Some(path) => Some((TRUST_LOCATION, path)),
            None => self.ca_certificates()?.map(|text| (TRUST_CERTIFICATES, text)),
        };
        Ok(match trust {
            Some((name, value)) => {
                other.with("ssl.truststore.type", "PEM".to_owned()).with(name, value)
            }
            None => other,
        })
    }
}

fn pem(der: &[u8]) -> String {
    let lines: Vec<String> = der.chunks(PEM_LINE_BYTES).map(|line| STANDARD.encode(line)).collect();
    format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----", lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shared(store: &str) -> (Properties, String) {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), store).unwrap();
        let path = file.path().display().to_string();
        let source = Properties::default()
            .with(TRUST_LOCATION, format!("{path} "))
            .with("ssl.truststore.password", "secret".to_owned())
            .with("ssl.keystore.location", path.clone())
            .with("ssl.endpoint.identification.algorithm", String::new());
        (source.share_tls(Properties::default()).unwrap(), path)
    }

    #[test]
    fn shares_trust_store_path() {
        let (other, path) = shared(&pem(&[0x30, 0]));
        let expected = [
            ("ssl.endpoint.identification.algorithm", ""),
            (TRUST_LOCATION, path.as_str()),
            ("ssl.truststore.type", "PEM"),
        ];
        assert_eq!(other.iter().collect::<Vec<_>>(), expected);
    }

    #[test]
    fn does_not_share_private_key() {
        let certificate = pem(&[0x30, 0]);
        let key = certificate.replace("CERTIFICATE", "PRIVATE KEY");
        let (other, _) = shared(&format!("{key}\n{certificate}\n"));
        assert_eq!(other.get(TRUST_CERTIFICATES), Some(certificate.as_str()));
        assert_eq!((other.get(TRUST_LOCATION), other.get("ssl.truststore.password")), (None, None));
    }
}
