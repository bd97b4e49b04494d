//! Backdates certificates by changing only their validity period and re-signing them.

use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rcgen::{KeyPair, SigningKey, date_time_ymd};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";
/// PEM line length.
const LINE: usize = 64;
/// Size of a certificate's DER tag and length. Certificates are too long for a shorter encoding.
const HEADER: usize = 4;
/// ECDSA with SHA-256 in DER. The last occurrence separates the signed data from the signature.
const ALGORITHM: [u8; 12] =
    [0x30, 0x0a, 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02];
/// The DER prefix of a validity period whose dates both have two-digit years.
const DATES: [u8; 4] = [0x30, 0x1e, 0x17, 0x0d];
/// Offset from the first date to the second.
const NEXT: usize = 15;
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Backdates the certificates in a PEM text by `days`. `keys` holds the issuers' private keys in
/// the same order.
pub(super) fn backdate_pem(text: &str, keys: &str, days: u32) -> Result<String> {
    let mut certificates = text.split(BEGIN);
    let mut aged = certificates.next().unwrap_or_default().to_owned();
    let mut keys = PrivateKeyDer::pem_slice_iter(keys.as_bytes());
    for certificate in certificates {
        let certificate = format!("{BEGIN}{certificate}");
        let certificate = CertificateDer::from_pem_slice(certificate.as_bytes())?;
        let key = KeyPair::try_from(&keys.next().context("a certificate without a key")??)?;
        aged += &pem(&backdate(&certificate, &key, days)?);
    }
    Ok(aged)
}

fn backdate(certificate: &[u8], key: &KeyPair, days: u32) -> Result<Vec<u8>> {
    let body = certificate.get(HEADER..).context("an empty certificate")?;
    let find = |part: &[u8]| body.windows(part.len()).rposition(|found| found == part);
    let end = find(&ALGORITHM).context("a certificate with another signature than ECDSA")?;
    let first = find(&DATES).context("a certificate without dates")? + DATES.len();
    let mut content = body[..end].to_vec();
    for at in [first, first + NEXT] {
        let date = content.get_mut(at..at + 6).context("a certificate that ends at a date")?;
        let earlier = earlier(date, days)?;
        date.copy_from_slice(earlier.as_bytes());
    }
    let signature = key.sign(&content)?;
    content.extend(ALGORITHM);
    // A BIT STRING with no unused bits.
    content.extend([0x03, u8::try_from(signature.len() + 1)?, 0]);
    content.extend(signature);
    let [high, low] = u16::try_from(content.len())?.to_be_bytes();
    let mut aged = vec![0x30, 0x82, high, low];
    aged.extend(content);
    Ok(aged)
}

/// Subtracts `days` from a YYMMDD date.
fn earlier(date: &[u8], days: u32) -> Result<String> {
    let date: i32 = std::str::from_utf8(date)?.parse()?;
    let (month, day) = (u8::try_from(date / 100 % 100)?, u8::try_from(date % 100)?);
    let date = date_time_ymd(2000 + date / 10_000, month, day) - DAY * days;
    Ok(format!("{:02}{:02}{:02}", date.year() % 100, u8::from(date.month()), date.day()))
}

fn pem(certificate: &[u8]) -> String {
    let text = STANDARD.encode(certificate);
    let lines = text.as_bytes().chunks(LINE).map(|line| String::from_utf8_lossy(line) + "\n");
    format!("{BEGIN}\n{}{END}\n", lines.collect::<String>())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::sync::Arc;

    use rustls::RootCertStore;
    use rustls::crypto::aws_lc_rs;
    use rustls::pki_types::UnixTime;
    use rustls::server::WebPkiClientVerifier;

    use super::*;
    use barnabas_testkit::pki::{Ca, Subject};

    #[test]
    fn backdated_certificate_verifies_and_expires_earlier() {
        let dir = tempfile::tempdir().unwrap();
        let ca = Ca::create(dir.path()).unwrap();
        let subject = Subject {
            file: "app",
            common_name: "app",
            organization: None,
            names: &[],
            addresses: &[],
        };
        ca.issue_for(DAY * 10, &subject).unwrap();
        let text = |file: &str| fs::read_to_string(dir.path().join(file)).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(ca.certificate()).unwrap();
        let provider = Arc::new(aws_lc_rs::default_provider());
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider);
        let verifier = verifier.build().unwrap();
        let is_valid = |days: u32| {
            let aged = backdate_pem(&text("app.pem"), &text("ca.key"), days).unwrap();
            assert!(aged.starts_with(&text("app.key")), "the private key should be unchanged");
            let certificate = CertificateDer::from_pem_slice(aged.as_bytes()).unwrap();
            verifier.verify_client_cert(&certificate, &[], UnixTime::now()).is_ok()
        };
        assert!(is_valid(9));
        assert!(!is_valid(11));
    }
}
