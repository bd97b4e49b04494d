//! Session resumption with tickets.

use std::sync::Arc;

use barnabas_tls::TlsListener;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, HandshakeKind, RootCertStore, SupportedProtocolVersion};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsConnector;

use crate::ca::TestCa;

/// A client that trusts the CA and presents a certificate issued by it.
fn client(ca: &TestCa) -> ClientConfig {
    client_with(ca, rustls::DEFAULT_VERSIONS)
}

pub(crate) fn client_with(
    ca: &TestCa,
    versions: &[&'static SupportedProtocolVersion],
) -> ClientConfig {
    let mut trusted = RootCertStore::empty();
    trusted.add(CertificateDer::from(ca.der().to_vec())).unwrap();
    let path = ca.path("client.pem");
    let chain = CertificateDer::pem_file_iter(&path).unwrap().collect::<Result<_, _>>().unwrap();
    let key = PrivateKeyDer::from_pem_file(&path).unwrap();
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = ClientConfig::builder_with_provider(provider);
    let builder = builder.with_protocol_versions(versions).unwrap();
    builder.with_root_certificates(trusted).with_client_auth_cert(chain, key).unwrap()
}

/// Returns the handshake kind and the principal, or `None` if the listener rejects the client.
pub(crate) async fn handshake(
    listener: &TlsListener,
    client: &TlsConnector,
) -> Option<(HandshakeKind, String)> {
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = socket.local_addr().unwrap();
    let accept = async {
        let (stream, _) = socket.accept().await.unwrap();
        let mut accepted = listener.accept(Box::new(stream)).await.ok()?;
        accepted.stream.write_all(b"!").await.unwrap();
        accepted.stream.flush().await.unwrap();
        accepted.principal
    };
    let connect = async {
        let stream = TcpStream::connect(address).await.unwrap();
        let host = ServerName::try_from("localhost").unwrap();
        let mut stream = client.connect(host, stream).await.ok()?;
        // The tickets arrive before this byte.
        stream.read_u8().await.ok()?;
        stream.get_ref().1.handshake_kind()
    };
    let (principal, kind) = tokio::join!(accept, connect);
    Some((kind?, principal?.to_string()))
}

#[tokio::test]
async fn ticket_is_invalid_after_trust_is_removed() {
    let (ca, other) = (TestCa::new(), TestCa::new());
    ca.sign("server.pem", "server", "localhost");
    ca.sign("client.pem", "Alice", "client");
    let listener = ca.listener(&[("ssl.client.auth", "required")]);
    let client = TlsConnector::from(Arc::new(client(&ca)));
    let alice = "User:alice".to_owned();
    assert_eq!(handshake(&listener, &client).await, Some((HandshakeKind::Full, alice.clone())));
    assert_eq!(handshake(&listener, &client).await, Some((HandshakeKind::Resumed, alice)));
    std::fs::copy(other.path("ca.pem"), ca.path("ca.pem")).unwrap();
    assert!(listener.update(None).unwrap());
    assert_eq!(handshake(&listener, &client).await, None);
}
