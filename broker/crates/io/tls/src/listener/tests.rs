use std::sync::atomic::{AtomicU64, Ordering};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd,
};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::{PrivatePkcs8KeyDer, ServerName, UnixTime};
use rustls::time_provider::TimeProvider;
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, RootCertStore, SupportedProtocolVersion};
use tokio_rustls::TlsConnector;

use super::*;

/// The year in which the certificate under test expires, by the listener's clock.
const EXPIRY_YEAR: i32 = 2000;

#[derive(Debug, Default)]
struct Clock(AtomicU64);

impl Clock {
    fn set_year(&self, year: i32) {
        let seconds = date_time_ymd(year, 1, 1).unix_timestamp();
        self.0.store(u64::try_from(seconds).unwrap(), Ordering::Relaxed);
    }
}

impl TimeProvider for Clock {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::from_secs(self.0.load(Ordering::Relaxed))))
    }
}

fn params(name: &str, expiring: &str) -> CertificateParams {
    let mut params = CertificateParams::new(vec![name.to_owned()]).unwrap();
    params.distinguished_name.push(DnType::CommonName, name);
    if name.ends_with("ca") {
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    }
    if name == expiring {
        params.not_after = date_time_ymd(EXPIRY_YEAR, 1, 1);
    }
    params
}

/// A listener, and a client whose chain has an intermediate CA.
fn peers(
    expiring: &str,
    version: &'static SupportedProtocolVersion,
    clock: Arc<Clock>,
) -> (TlsListener, TlsConnector) {
    let key = || KeyPair::generate().unwrap();
    let root = CertifiedIssuer::self_signed(params("root-ca", expiring), key()).unwrap();
    let middle = CertifiedIssuer::signed_by(params("middle-ca", expiring), key(), &root).unwrap();
    let (server_key, client_key) = (key(), key());
    let server = params("server", expiring).signed_by(&server_key, &root).unwrap();
    let client = params("client", expiring).signed_by(&client_key, &middle).unwrap();
    let settings = TlsSettings::read(|name| match name {
        "ssl.keystore.key" => Some(server_key.serialize_pem()),
        "ssl.keystore.certificate.chain" => Some(server.pem()),
        "ssl.truststore.certificates" => Some(root.pem()),
        "ssl.client.auth" => Some("required".to_owned()),
        "ssl.principal.mapping.rules" => Some("DEFAULT".to_owned()),
        _ => None,
    });
    let listener = TlsListener::new(settings.unwrap()).unwrap();
    let context = listener.reloadable.get();
    let mut config = ServerConfig::clone(&context.config.load_full());
    config.time_provider = clock;
    context.config.store(Arc::new(config));

    let mut roots = RootCertStore::empty();
    roots.add(root.der().clone()).unwrap();
    let chain = vec![client.der().clone(), middle.der().clone()];
    let config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
        .with_protocol_versions(&[version])
        .unwrap()
        .with_root_certificates(roots)
        .with_client_auth_cert(chain, PrivatePkcs8KeyDer::from(client_key.serialize_der()).into())
        .unwrap();
    (listener, TlsConnector::from(Arc::new(config)))
}

/// Returns the kind of the handshake, or the listener's error.
async fn connect(
    listener: &TlsListener,
    client: &TlsConnector,
) -> Result<Option<HandshakeKind>, HandshakeError> {
    let (near, far) = tokio::io::duplex(1 << 16);
    let accept = async { listener.accept(Box::new(far)).await.map(drop) };
    let dial = async {
        let host = ServerName::try_from("server").unwrap();
        let mut stream = client.connect(host, near).await.ok()?;
        // Receives the tickets and the end of the connection.
        let _ = stream.read_u8().await;
        stream.get_ref().1.handshake_kind()
    };
    let (accepted, kind) = tokio::join!(accept, dial);
    accepted.map(|()| kind)
}

#[tokio::test(start_paused = true)]
async fn rejects_resumption_with_expired_chain() {
    for version in [&TLS12, &TLS13] {
        for expiring in ["client", "middle-ca"] {
            let clock = Arc::new(Clock::default());
            clock.set_year(EXPIRY_YEAR - 1);
            let (listener, client) = peers(expiring, version, Arc::clone(&clock));
            assert_eq!(connect(&listener, &client).await.unwrap(), Some(HandshakeKind::Full));
            assert_eq!(connect(&listener, &client).await.unwrap(), Some(HandshakeKind::Resumed));

            clock.set_year(EXPIRY_YEAR + 1);
            let resumed = connect(&listener, &client).await.unwrap_err();
            assert!(matches!(resumed, HandshakeError::Resumption(_)), "{expiring}: {resumed}");
            // The next handshake is a full one, in which a client can present a new certificate.
            let full = connect(&listener, &client).await.unwrap_err();
            assert!(matches!(full, HandshakeError::Io(_)), "{expiring}: {full}");
            assert!(full.to_string().contains("certificate expired"), "{full}");
        }
    }
}
