//! Handshakes and streams over loopback sockets.

use std::future::poll_fn;
use std::io::{IoSlice, Write};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use barnabas_runtime::network::{FileSlice, Stream};
use barnabas_tls::{Accepted, TlsConnector};
use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use crate::ca::{TestCa, connect};

#[tokio::test]
async fn sends_bytes_and_file_ranges_intact() {
    let ca = TestCa::new();
    ca.sign("server.pem", "server", "localhost");
    let ends = connect(&ca.listener(&[]), &ca.dialer(None, &[])).await;
    let (Accepted { mut stream, .. }, mut client) = (ends.0.unwrap(), ends.1.unwrap());
    let content: Vec<u8> = (0..3_000_000_u32).map(|number| (number % 251) as u8).collect();
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(&content).unwrap();
    let slice = FileSlice { file: Arc::new(file), position: 7, len: 2_500_000, pager: None };
    let send = async {
        let head = [IoSlice::new(b"he"), IoSlice::new(b"ad")];
        assert_eq!(poll_fn(|cx| stream.poll_write_more(cx, &head)).await.unwrap(), 4);
        let mut sent = 0;
        while sent < slice.len {
            let count = poll_fn(|cx| stream.poll_send_file(cx, &slice, sent)).await.unwrap();
            sent += count.expect("TLS stream should support sending files");
        }
        stream.write_all(b"tail").await.unwrap();
        stream.flush().await.unwrap();
        drop(stream);
    };
    let mut received = Vec::new();
    let (read, ()) = tokio::join!(client.read_to_end(&mut received), send);
    // EOF without `close_notify` would be an error.
    read.unwrap();
    assert_eq!(received.len(), 4 + 2_500_000 + 4);
    assert!(received[4..2_500_004] == content[7..2_500_007]);
    assert_eq!((&received[..4], &received[2_500_004..]), (&b"head"[..], &b"tail"[..]));
}

#[tokio::test]
async fn principal_comes_from_client_certificate() {
    let ca = TestCa::new();
    ca.sign("server.pem", "server", "localhost");
    ca.sign("client.pem", "Alice", "client");
    let principal = async |auth, key| {
        let listener = ca.listener(&[("ssl.client.auth", auth)]);
        let (accepted, _client) = connect(&listener, &ca.dialer(key, &[])).await;
        accepted.map(|accepted| accepted.principal.map(|principal| principal.to_string()))
    };
    let alice = Some("User:alice".to_owned());
    assert_eq!(principal("required", Some("client.pem")).await.unwrap(), alice);
    assert_eq!(principal("requested", Some("client.pem")).await.unwrap(), alice);
    assert_eq!(principal("requested", None).await.unwrap(), None);
    assert_eq!(principal("none", Some("client.pem")).await.unwrap(), None);
    assert!(principal("required", None).await.is_err());
}

#[tokio::test]
async fn rejects_client_from_untrusted_ca() {
    let (ca, other) = (TestCa::new(), TestCa::new());
    ca.sign("server.pem", "server", "localhost");
    other.sign("client.pem", "Alice", "client");
    std::fs::copy(other.path("client.pem"), ca.path("client.pem")).unwrap();
    let listener = ca.listener(&[("ssl.client.auth", "requested")]);
    let (accepted, _) = connect(&listener, &ca.dialer(Some("client.pem"), &[])).await;
    assert!(accepted.is_err());
}

#[tokio::test(start_paused = true)]
async fn sends_alert_despite_pending_client_data() {
    let ca = TestCa::new();
    ca.sign("server.pem", "server", "localhost");
    let listener = ca.listener(&[("ssl.client.auth", "required")]);
    let connector = TlsConnector::new(ca.settings(None, &[])).unwrap();
    let (near, far) = tokio::io::duplex(1 << 16);
    let accept = async { listener.accept(Box::new(far)).await.is_err() };
    let request = async {
        let mut client = connector.connect("localhost", Box::new(near)).await.unwrap();
        // Let the listener reject the client first.
        for _ in 0..100 {
            tokio::task::yield_now().await;
        }
        client.write_all(b"request").await.unwrap();
        client.flush().await.unwrap();
        client.read_u8().await.unwrap_err().to_string()
    };
    let (is_rejected, reason) = tokio::join!(accept, request);
    assert!(is_rejected);
    assert!(reason.contains("CertificateRequired"), "{reason}");
}

#[tokio::test(start_paused = true)]
async fn rejects_oversized_handshake() {
    let ca = TestCa::new();
    ca.sign("server.pem", "server", "localhost");
    let listener = ca.listener(&[]);
    let (mut near, far) = tokio::io::duplex(1 << 16);
    let mut accept = pin!(listener.accept(Box::new(far)));
    // Records of 16 KiB with a ClientHello that is announced as 64 KiB.
    let mut hello = [&[22_u8, 3, 1, 0x40, 0][..], &[0; 1 << 14]].concat().repeat(3);
    hello[5..9].copy_from_slice(&[1, 0, 0xff, 0xff]);
    let (allowed, more) = hello.split_at((40 << 10) - 1);
    near.write_all(allowed).await.unwrap();
    let waited = timeout(Duration::from_secs(9), &mut accept).await;
    assert!(waited.is_err(), "rejected too early");
    near.write_all(&more[..1]).await.unwrap();
    let rejected = accept.await.err().unwrap().to_string();
    assert!(rejected.contains("40 KiB"), "{rejected}");
}

/// The chain has the maximum length that Java accepts.
#[tokio::test]
async fn accepts_long_chain_and_post_quantum_key_exchange() {
    let ca = TestCa::new();
    ca.sign("server.pem", "server", "localhost");
    ca.sign("client.pem", "Alice", "client");
    let path = ca.path("client.pem");
    let mut chain = vec![CertificateDer::from_pem_file(&path).unwrap()];
    let issuer = CertificateDer::from(ca.der().to_vec());
    chain.resize((31 << 10) / issuer.len(), issuer.clone());
    let mut provider = aws_lc_rs::default_provider();
    provider.kx_groups = vec![aws_lc_rs::kx_group::X25519MLKEM768];
    let mut trusted = RootCertStore::empty();
    trusted.add(issuer).unwrap();
    let client = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(trusted)
        .with_client_auth_cert(chain, PrivateKeyDer::from_pem_file(&path).unwrap())
        .unwrap();
    let listener = ca.listener(&[("ssl.client.auth", "required")]);
    let (near, far) = tokio::io::duplex(1 << 20);
    let host = ServerName::try_from("localhost").unwrap();
    let connector = tokio_rustls::TlsConnector::from(Arc::new(client));
    let (accepted, client) =
        tokio::join!(listener.accept(Box::new(far)), connector.connect(host, near));
    let Accepted { mut stream, principal, .. } = accepted.unwrap();
    assert_eq!(principal.unwrap().to_string(), "User:alice");
    // Data after the handshake is not limited.
    let (mut client, sent) = (client.unwrap(), vec![7; 100_000]);
    client.write_all(&sent).await.unwrap();
    client.flush().await.unwrap();
    let mut received = vec![0; sent.len()];
    stream.read_exact(&mut received).await.unwrap();
    assert!(received == sent);
}

#[tokio::test]
async fn accepts_directly_trusted_certificate() {
    let ca = TestCa::new();
    ca.sign("server.pem", "server", "localhost");
    // A self-signed certificate marked as a CA, as created by `openssl req -x509`.
    let mut params = CertificateParams::new(vec!["self".to_owned()]).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::generate().unwrap();
    let certificate = params.self_signed(&key).unwrap().pem();
    std::fs::write(ca.path("self.pem"), key.serialize_pem() + &certificate).unwrap();
    let both = std::fs::read_to_string(ca.path("ca.pem")).unwrap() + &certificate;
    let more = [
        ("ssl.client.auth", "required"),
        ("ssl.truststore.location", ""),
        ("ssl.truststore.certificates", both.as_str()),
    ];
    let (accepted, _client) = connect(&ca.listener(&more), &ca.dialer(Some("self.pem"), &[])).await;
    assert!(accepted.unwrap().principal.is_some());
}

#[tokio::test]
async fn verifies_server_hostname() {
    let ca = TestCa::new();
    ca.sign("server.pem", "server", "elsewhere");
    let listener = ca.listener(&[]);
    let (_, rejected) = connect(&listener, &ca.dialer(None, &[])).await;
    let reason = rejected.err().unwrap().to_string();
    assert!(reason.contains("not valid for name"), "{reason}");
    let lenient = ca.dialer(None, &[("ssl.endpoint.identification.algorithm", "")]);
    assert!(connect(&listener, &lenient).await.1.is_ok());
}

#[tokio::test]
async fn certificate_reload_affects_only_new_connections() {
    let ca = TestCa::new();
    ca.sign("server.pem", "server", "localhost");
    let (listener, dialer) = (ca.listener(&[]), ca.dialer(None, &[]));
    let ends = connect(&listener, &dialer).await;
    let (mut old, mut client) = (ends.0.unwrap().stream, ends.1.unwrap());
    assert!(!listener.update(None).unwrap());

    // An unusable file changes nothing and is reported once.
    std::fs::write(ca.path("server.pem"), "-----BEGIN CERTIFICATE-----").unwrap();
    listener.update(None).unwrap_err();
    assert!(!listener.update(None).unwrap());
    ca.sign("server.pem", "other subject", "localhost");
    let rejected = listener.update(None).unwrap_err().to_string();
    assert!(rejected.contains("ssl.allow.dn.changes"), "{rejected}");
    ca.sign("server.pem", "server", "another.host");
    let rejected = listener.update(None).unwrap_err().to_string();
    assert!(rejected.contains("ssl.allow.san.changes"), "{rejected}");
    assert!(connect(&listener, &dialer).await.1.is_ok());

    let renewed = TestCa::new();
    renewed.sign("server.pem", "server", "localhost");
    std::fs::copy(renewed.path("server.pem"), ca.path("server.pem")).unwrap();
    assert!(listener.update(None).unwrap());
    assert!(connect(&listener, &renewed.dialer(None, &[])).await.1.is_ok());
    old.write_all(b"still").await.unwrap();
    old.flush().await.unwrap();
    let mut still = [0; 5];
    client.read_exact(&mut still).await.unwrap();
    assert_eq!(&still, b"still");
}
