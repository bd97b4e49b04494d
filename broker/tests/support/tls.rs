//! Certificates of test nodes.

use std::fs;
use std::path::Path;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

/// The serial number of the certificate.
pub(crate) const SERIAL: u64 = 7;

/// Writes a CA certificate, and a key and certificate for `CN=name` signed by the returned CA.
pub(crate) fn write_certificates(dir: &Path, name: &str) -> CertifiedIssuer<'static, KeyPair> {
    let mut params = CertificateParams::new(Vec::new()).expect("CA parameters should be valid");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::generate().expect("key generation should succeed");
    let ca = CertifiedIssuer::self_signed(params, key).expect("signing should succeed");
    fs::write(dir.join("ca.pem"), ca.pem()).expect("path should be writable");
    let mut params =
        CertificateParams::new(vec!["127.0.0.1".to_owned()]).expect("address should be valid");
    params.distinguished_name.push(DnType::CommonName, name);
    params.serial_number = Some(SERIAL.into());
    let key = KeyPair::generate().expect("key generation should succeed");
    let certificate = params.signed_by(&key, &ca).expect("signing should succeed");
    let text = key.serialize_pem() + &certificate.pem();
    fs::write(dir.join(format!("{name}.pem")), text).expect("path should be writable");
    ca
}
