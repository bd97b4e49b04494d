//! Root CAs for public services. Falls back to the compiled-in Mozilla roots if the system has
//! none, as in the container image.

use std::path::PathBuf;

use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;

use crate::TlsError;

/// The machine's CA certificates, or the built-in ones if it has none.
pub(crate) fn system() -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let cert_file = std::env::var_os("SSL_CERT_FILE").filter(|path| !path.is_empty());
    select_roots(rustls_native_certs::load_native_certs().certs, cert_file.map(PathBuf::from))
}

/// Selects the roots. An unusable `cert_file` (`SSL_CERT_FILE`) is an error, because falling back
/// would trust CAs that the file was meant to exclude.
fn select_roots(
    mut native_roots: Vec<CertificateDer<'static>>,
    cert_file: Option<PathBuf>,
) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let mut roots = RootCertStore::empty();
    native_roots.retain(|certificate| roots.add(certificate.clone()).is_ok());
    if !native_roots.is_empty() {
        return Ok(native_roots);
    }
    let is_blank = |path: &PathBuf| std::fs::read(path).is_ok_and(|it| it.trim_ascii().is_empty());
    match cert_file.filter(|path| !is_blank(path)) {
        None => Ok(webpki_root_certs::TLS_SERVER_ROOT_CERTS.to_vec()),
        Some(path) => Err(TlsError::Settings(format!(
            "no CA certificate can be read from {}: set SSL_CERT_FILE to a PEM file, or unset it",
            path.display()
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn falls_back_to_built_in_roots() {
        let built_in = select_roots(vec![vec![0].into()], None).unwrap();
        assert!(built_in.len() > 50);
        assert_eq!(
            select_roots(built_in.clone(), None).unwrap(),
            built_in,
            "all built-in roots should be usable"
        );
        assert_eq!(select_roots(built_in[..1].to_vec(), None).unwrap().len(), 1);
    }

    #[test]
    fn rejects_missing_or_malformed_cert_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("ca.pem");
        let roots = || select_roots(Vec::new(), Some(path.clone()));
        assert!(roots().unwrap_err().to_string().contains("SSL_CERT_FILE"));
        std::fs::write(&path, "no PEM").unwrap();
        assert!(roots().is_err());
        std::fs::write(&path, "\n").unwrap();
        assert!(!roots().unwrap().is_empty());
    }
}
