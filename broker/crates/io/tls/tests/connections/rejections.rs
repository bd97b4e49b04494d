//! Errors that each side reports for a rejected certificate.

use std::sync::Arc;

use barnabas_tls::{CertificateFailure, TlsListener};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, KeyPair};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::AsyncReadExt;

use crate::ca::{TestCa, connect, fixture_path};

/// The listener's error for a client that presents `certificate`. The client signs with an
/// unrelated key, because rustls cannot load the unsupported ones.
async fn rejection(certificate: CertificateDer<'static>) -> String {
    let ca = TestCa::new();
    ca.sign("server.pem", "server", "localhost");
    let provider = Arc::new(aws_lc_rs::default_provider());
    let key = PrivateKeyDer::from_pem_file(ca.path("server.pem")).unwrap();
    let key = provider.key_provider.load_private_key(key).unwrap();
    let presented = CertifiedKey::new(vec![certificate], key);
    let mut trusted = RootCertStore::empty();
    trusted.add(CertificateDer::from(ca.der().to_vec())).unwrap();
    let client = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(trusted)
        .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(presented)));
    let cas = fixture_path("test-cas.pem");
    let listener =
        ca.listener(&[("ssl.client.auth", "required"), ("ssl.truststore.location", &cas)]);
    let (near, far) = tokio::io::duplex(1 << 16);
    let host = ServerName::try_from("localhost").unwrap();
    let connector = tokio_rustls::TlsConnector::from(Arc::new(client));
    let (accepted, _client) =
        tokio::join!(listener.accept(Box::new(far)), connector.connect(host, near));
    accepted.err().unwrap().to_string()
}

/// The files are from `openssl ca`, valid from 2000 to 9999.
#[tokio::test(start_paused = true)]
async fn reports_why_client_certificate_is_unsupported() {
    let cases = [
        ("test-version-1.pem", "the certificate has X.509 version 1"),
        ("test-rsa-1024.pem", "the certificate has an RSA key of 1024 bits, and needs 2048"),
        ("test-rsa-pss-key.pem", "the certificate has an RSA-PSS key"),
        ("test-secp256k1.pem", "the certificate has an EC key on another curve"),
        ("test-ca-true.pem", "the certificate is a CA certificate (CA:TRUE)"),
        ("test-sha1.pem", "a certificate in the chain is signed with SHA-1"),
        ("test-short-issuer.pem", "a certificate in the chain is signed by a CA with an RSA key"),
        ("test-pss-default-salt.pem", "a certificate in the chain has an RSA-PSS signature"),
    ];
    for (name, expected) in cases {
        let reason = rejection(CertificateDer::from_pem_file(fixture_path(name)).unwrap()).await;
        assert!(reason.starts_with(expected), "{name}: {reason}");
    }
}

#[tokio::test(start_paused = true)]
async fn reports_unknown_issuer_for_self_signed_certificate() {
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let certificate = params.self_signed(&KeyPair::generate().unwrap()).unwrap();
    let reason = rejection(certificate.der().clone()).await;
    assert!(reason.contains("UnknownIssuer"), "{reason}");
}

#[test]
fn short_private_key_is_rejected_with_reason() {
    let path = fixture_path("test-rsa-1024.pem");
    let settings = TestCa::new().settings(None, &[("ssl.keystore.location", &path)]);
    let error = TlsListener::new(settings).unwrap_err().to_string();
    let expected = format!("{path}: the certificate has an RSA key of 1024 bits, and needs 2048");
    assert!(error.starts_with(&expected), "{error}");
}

#[tokio::test]
async fn client_error_identifies_failed_certificate() {
    let ca = TestCa::new();
    ca.sign("server.pem", "server", "localhost");
    ca.sign("elsewhere.pem", "server", "elsewhere");
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.distinguished_name.push(DnType::CommonName, "untrusted");
    let key = KeyPair::generate().unwrap();
    let untrusted = key.serialize_pem() + &params.self_signed(&key).unwrap().pem();
    std::fs::write(ca.path("untrusted.pem"), untrusted).unwrap();
    let cases = [
        ("server.pem", None, CertificateFailure::ClientMissing),
        ("server.pem", Some("untrusted.pem"), CertificateFailure::ClientUntrusted),
        ("untrusted.pem", None, CertificateFailure::ServerUntrusted),
        ("elsewhere.pem", None, CertificateFailure::ServerName),
    ];
    for (server, client, expected) in cases {
        let settings = ca.settings(Some(server), &[("ssl.client.auth", "required")]);
        let listener = TlsListener::new(settings).unwrap();
        let error = match connect(&listener, &ca.dialer(client, &[])).await.1 {
            Ok(mut stream) => stream.read_u8().await.unwrap_err(),
            Err(error) => error,
        };
        assert_eq!(CertificateFailure::from_io_error(&error), Some(expected), "{error}");
    }
    assert_eq!(CertificateFailure::from_io_error(&std::io::Error::other("unrelated")), None);
}
