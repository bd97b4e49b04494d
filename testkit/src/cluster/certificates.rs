//! Issues and rotates certificates for nodes and clients on loopback.

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair,
    KeyUsagePurpose, SanType,
};

use crate::error::{Context, Result};
use crate::pki::new_key;

/// A test CA.
pub struct Ca(CertifiedIssuer<'static, KeyPair>);

impl Ca {
    /// Creates a self-signed CA. All instances share one subject name, like a renewed CA.
    ///
    /// # Errors
    ///
    /// Fails if key generation fails.
    pub fn new() -> Result<Self> {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        // Python requires this, and the key identifier in the CA's certificates.
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, "authority");
        Ok(Self(CertifiedIssuer::self_signed(params, new_key()?)?))
    }
}

/// A cluster's TLS files: a keystore per owner and a shared truststore.
pub struct Certificates {
    dir: PathBuf,
    owners: Vec<String>,
}

impl Certificates {
    /// Writes the initial files.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn create(dir: PathBuf, owners: Vec<String>, ca: &Ca) -> Result<Self> {
        let created = Self { dir, owners };
        created.trust(&[ca])?;
        created.issue(ca)?;
        Ok(created)
    }

    /// Replaces the truststore's contents with these CAs.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn trust(&self, cas: &[&Ca]) -> Result<()> {
        let text: String = cas.iter().map(|ca| ca.0.pem()).collect();
        replace(&self.trust_store(), &text)
    }

    /// Issues a new key and certificate to every owner.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn issue(&self, ca: &Ca) -> Result<()> {
        for owner in &self.owners {
            let mut params = CertificateParams::default();
            params.subject_alt_names.push(SanType::IpAddress(Ipv4Addr::LOCALHOST.into()));
            params.distinguished_name = DistinguishedName::new();
            params.distinguished_name.push(DnType::CommonName, owner.as_str());
            params.use_authority_key_identifier_extension = true;
            let key = new_key()?;
            let certificate = params.signed_by(&key, &ca.0)?;
            replace(&self.key_store(owner), &(key.serialize_pem() + &certificate.pem()))?;
        }
        Ok(())
    }

    /// `ssl.keystore.location` of an owner.
    pub fn key_store(&self, owner: &str) -> PathBuf {
        self.dir.join(format!("{owner}.pem"))
    }

    /// `ssl.truststore.location`.
    pub fn trust_store(&self) -> PathBuf {
        self.dir.join("authorities.pem")
    }
}

/// Replaces a file atomically.
fn replace(path: &Path, text: &str) -> Result<()> {
    let new = path.with_extension("new");
    fs::write(&new, text).context(new.display())?;
    fs::rename(&new, path).context(path.display())
}
