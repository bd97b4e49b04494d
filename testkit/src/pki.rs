//! Certificates for tests: an authority, and those for whom it vouches.

use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose, SanType, date_time_ymd,
};
use rustls::pki_types::CertificateDer;

use crate::error::{Context, Result};

/// An authority, and the folder of its files.
pub struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    folder: PathBuf,
}

/// For whom a certificate is.
pub struct Subject<'a> {
    /// The name of the files, without their ending.
    pub file: &'a str,
    /// The name of the user.
    pub common_name: &'a str,
    /// The group of the user.
    pub organization: Option<&'a str>,
    /// Names under which it is reached.
    pub names: &'a [&'a str],
    /// Addresses under which it is reached.
    pub addresses: &'a [Ipv4Addr],
}

impl Authority {
    /// Makes an authority and writes `ca.crt` and `ca.key`.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn create(folder: &Path) -> Result<Self> {
        fs::create_dir_all(folder)?;
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        params.distinguished_name.push(DnType::CommonName, "barnabas test bed");
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate()?)?;
        fs::write(folder.join("ca.crt"), issuer.pem())?;
        fs::write(folder.join("ca.key"), issuer.key().serialize_pem())?;
        Ok(Self { issuer, folder: folder.to_owned() })
    }

    /// Its own certificate, for those who trust it.
    pub fn certificate(&self) -> CertificateDer<'static> {
        self.issuer.der().clone()
    }

    /// The folder of its files.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Issues a certificate and writes `FILE.crt`, `FILE.key`, and both as `FILE.pem`.
    ///
    /// # Errors
    /// When a name is not one, or a file cannot be written.
    pub fn issue(&self, subject: &Subject<'_>) -> Result<()> {
        self.sign(subject, &params(subject)?)
    }

    /// The same for a certificate that ends after this time.
    ///
    /// # Errors
    /// As [`Authority::issue`].
    pub fn issue_for(&self, lasts: Duration, subject: &Subject<'_>) -> Result<()> {
        let mut params = params(subject)?;
        params.not_after = date_time_ymd(1970, 1, 1) + SystemTime::UNIX_EPOCH.elapsed()? + lasts;
        self.sign(subject, &params)
    }

    fn sign(&self, subject: &Subject<'_>, params: &CertificateParams) -> Result<()> {
        let key = KeyPair::generate()?;
        let (certificate, key) = (params.signed_by(&key, &self.issuer)?.pem(), key.serialize_pem());
        let file = |ending: &str| self.folder.join(format!("{}.{ending}", subject.file));
        fs::write(file("pem"), format!("{key}{certificate}"))?;
        fs::write(file("crt"), certificate)?;
        fs::write(file("key"), key)?;
        Ok(())
    }
}

fn params(subject: &Subject<'_>) -> Result<CertificateParams> {
    let names: Vec<String> = subject.names.iter().map(|name| (*name).to_owned()).collect();
    let mut params = CertificateParams::new(names).context(subject.file)?;
    for address in subject.addresses {
        params.subject_alt_names.push(SanType::IpAddress(IpAddr::V4(*address)));
    }
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, subject.common_name);
    if let Some(organization) = subject.organization {
        params.distinguished_name.push(DnType::OrganizationName, organization);
    }
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ClientAuth, ExtendedKeyUsagePurpose::ServerAuth];
    Ok(params)
}
