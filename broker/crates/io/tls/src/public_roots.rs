//! The CAs for public services: those of the machine, or else Mozilla's, which are compiled in
//! because the container image has no files besides the broker.

use std::path::PathBuf;

use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;

use crate::TlsError;

/// The machine's CA certificates, or the built-in ones if it has none.
pub(crate) fn system() -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let named = std::env::var_os("SSL_CERT_FILE").filter(|path| !path.is_empty());
    choose(rustls_native_certs::load_native_certs().certs, named.map(PathBuf::from))
}

/// `named` is the file in `SSL_CERT_FILE`. If it is unreadable or has content that is unusable,
/// falling back would trust CAs that the file was meant to exclude.
fn choose(
    mut found: Vec<CertificateDer<'static>>,
    named: Option<PathBuf>,
) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let mut roots = RootCertStore::empty();
    found.retain(|certificate| roots.add(certificate.clone()).is_ok());
    if !found.is_empty() {
        return Ok(found);
    }
    let is_blank = |path: &PathBuf| std::fs::read(path).is_ok_and(|it| it.trim_ascii().is_empty());
    match named.filter(|path| !is_blank(path)) {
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
    fn the_built_in_roots_are_used_only_if_the_machine_has_none() {
        let built_in = choose(vec![vec![0].into()], None).unwrap();
        assert!(built_in.len() > 50);
        assert_eq!(choose(built_in.clone(), None).unwrap(), built_in, "all are usable");
        assert_eq!(choose(built_in[..1].to_vec(), None).unwrap().len(), 1);
    }

    #[test]
    fn a_named_file_that_is_missing_or_malformed_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("ca.pem");
        let roots = || choose(Vec::new(), Some(path.clone()));
        assert!(roots().unwrap_err().to_string().contains("SSL_CERT_FILE"));
        std::fs::write(&path, "no PEM").unwrap();
        assert!(roots().is_err());
        std::fs::write(&path, "\n").unwrap();
        assert!(!roots().unwrap().is_empty());
    }
}
