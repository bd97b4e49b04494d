//! A test CA and the certificates that it issues.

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

/// A CA that writes its files to a directory.
pub struct Ca {
    issuer: CertifiedIssuer<'static, KeyPair>,
    dir: PathBuf,
}

/// The subject of a certificate.
pub struct Subject<'a> {
    /// The file name, without extension.
    pub file: &'a str,
    /// The name of the user.
    pub common_name: &'a str,
    /// The group of the user.
    pub organization: Option<&'a str>,
    /// DNS subject alternative names.
    pub names: &'a [&'a str],
    /// IP subject alternative names.
    pub addresses: &'a [Ipv4Addr],
}

impl Ca {
    /// Creates a CA and writes `ca.crt` and `ca.key`.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub fn create(dir: &Path) -> Result<Self> {
        fs::create_dir_all(dir)?;
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        params.distinguished_name.push(DnType::CommonName, "barnabas test bed");
        let issuer = CertifiedIssuer::self_signed(params, new_key()?)?;
        fs::write(dir.join("ca.crt"), issuer.pem())?;
        fs::write(dir.join("ca.key"), issuer.key().serialize_pem())?;
        Ok(Self { issuer, dir: dir.to_owned() })
    }

    /// The CA certificate.
    pub fn certificate(&self) -> CertificateDer<'static> {
        self.issuer.der().clone()
    }

    /// The output directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Issues a certificate and writes `FILE.crt`, `FILE.key`, and both as `FILE.pem`.
    ///
    /// # Errors
    ///
    /// Fails if a name is invalid or a file cannot be written.
    pub fn issue(&self, subject: &Subject<'_>) -> Result<()> {
        self.sign(subject, &params(subject)?)
    }

    /// Like [`Ca::issue`], with a certificate that expires after `validity`.
    ///
    /// # Errors
    ///
    /// See [`Ca::issue`].
    pub fn issue_for(&self, validity: Duration, subject: &Subject<'_>) -> Result<()> {
        let mut params = params(subject)?;
        params.not_after = date_time_ymd(1970, 1, 1) + SystemTime::UNIX_EPOCH.elapsed()? + validity;
        self.sign(subject, &params)
    }

    fn sign(&self, subject: &Subject<'_>, params: &CertificateParams) -> Result<()> {
        let key = new_key()?;
        let (certificate, key) = (params.signed_by(&key, &self.issuer)?.pem(), key.serialize_pem());
        let file = |extension: &str| self.dir.join(format!("{}.{extension}", subject.file));
        fs::write(file("pem"), format!("{key}{certificate}"))?;
        fs::write(file("crt"), certificate)?;
        fs::write(file("key"), key)?;
        Ok(())
    }
}

/// A key of the operator's type.
pub(crate) fn new_key() -> Result<KeyPair> {
    Ok(KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?)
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
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ClientAuth, ExtendedKeyUsagePurpose::ServerAuth];
    Ok(params)
}
