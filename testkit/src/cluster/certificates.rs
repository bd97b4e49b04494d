//! Keys and certificates for nodes and clients on loopback, and new ones in their place.

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair,
    SanType,
};

use crate::error::{Context, Result};

/// Who vouches for certificates.
pub struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    /// A new one, that nobody trusts yet. All have the same name, as those that are renewed.
    ///
    /// # Errors
    /// When there is no key.
    pub fn new() -> Result<Self> {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, "authority");
        Ok(Self(CertifiedIssuer::self_signed(params, KeyPair::generate()?)?))
    }
}

/// The files of a cluster: a key with its certificate for each owner, and whom all of them trust.
pub struct Certificates {
    folder: PathBuf,
    owners: Vec<String>,
}

impl Certificates {
    /// Writes the first ones to a folder.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn create(folder: PathBuf, owners: Vec<String>, authority: &Authority) -> Result<Self> {
        let created = Self { folder, owners };
        created.trust(&[authority])?;
        created.issue(authority)?;
        Ok(created)
    }

    /// Everybody trusts these authorities, and no others.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn trust(&self, authorities: &[&Authority]) -> Result<()> {
        let text: String = authorities.iter().map(|authority| authority.0.pem()).collect();
        replace(&self.trust_store(), &text)
    }

    /// Everybody gets a new key, and a certificate of this authority for it.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn issue(&self, authority: &Authority) -> Result<()> {
        for owner in &self.owners {
            let mut params = CertificateParams::default();
            params.subject_alt_names.push(SanType::IpAddress(Ipv4Addr::LOCALHOST.into()));
            params.distinguished_name = DistinguishedName::new();
            params.distinguished_name.push(DnType::CommonName, owner.as_str());
            let key = KeyPair::generate()?;
            let certificate = params.signed_by(&key, &authority.0)?;
            replace(&self.key_store(owner), &(key.serialize_pem() + &certificate.pem()))?;
        }
        Ok(())
    }

    /// `ssl.keystore.location` of an owner.
    pub fn key_store(&self, owner: &str) -> PathBuf {
        self.folder.join(format!("{owner}.pem"))
    }

    /// `ssl.truststore.location`.
    pub fn trust_store(&self) -> PathBuf {
        self.folder.join("authorities.pem")
    }
}

/// Nobody ever reads half of it.
fn replace(path: &Path, text: &str) -> Result<()> {
    let new = path.with_extension("new");
    fs::write(&new, text).context(new.display())?;
    fs::rename(&new, path).context(path.display())
}
