//! Revocation of client certificates by CRLs.

use std::fs;
use std::sync::Arc;

use barnabas_tls::{ClientCertificate, TlsListener, embed_crls, embedded_crls};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationList,
    CertificateRevocationListParams, CertifiedIssuer, DnType, IsCa, KeyIdMethod, KeyPair,
    RevokedCertParams, date_time_ymd,
};
use rustls::{HandshakeKind, version};
use tokio_rustls::TlsConnector;

use crate::ca::{TestCa, connect};
use crate::tickets::{client_with, handshake};

type Ca = CertifiedIssuer<'static, KeyPair>;

const REQUIRED: (&str, &str) = ("ssl.client.auth", "required");

fn params(name: &str, serial: u64) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.serial_number = Some(serial.into());
    params
}

fn ca(name: &str, serial: u64, parent: Option<&Ca>) -> Ca {
    let (mut params, key) = (params(name, serial), KeyPair::generate().unwrap());
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    match parent {
        Some(parent) => CertifiedIssuer::signed_by(params, key, parent).unwrap(),
        None => CertifiedIssuer::self_signed(params, key).unwrap(),
    }
}

/// A CRL that is long overdue for an update.
fn crl(ca: &Ca, serials: &[u64]) -> CertificateRevocationList {
    scoped_crl(ca, serials, None)
}

fn scoped_crl(
    ca: &Ca,
    serials: &[u64],
    scope: Option<rcgen::CrlScope>,
) -> CertificateRevocationList {
    let distribution_point =
        rcgen::CrlDistributionPoint { uris: vec!["http://ca.example/crl".to_owned()] };
    let revoked = |serial: &u64| RevokedCertParams {
        serial_number: (*serial).into(),
        revocation_time: date_time_ymd(2000, 1, 1),
        reason_code: None,
        invalidity_date: None,
    };
    let params = CertificateRevocationListParams {
        this_update: date_time_ymd(2000, 1, 1),
        next_update: date_time_ymd(2000, 2, 1),
        crl_number: 1.into(),
        issuing_distribution_point: scope
            .map(|it| rcgen::CrlIssuingDistributionPoint { distribution_point, scope: Some(it) }),
        revoked_certs: serials.iter().map(revoked).collect(),
        key_identifier_method: KeyIdMethod::Sha256,
    };
    params.signed_by(ca).unwrap()
}

/// A listener's files. The server's certificate is from the CA `own`.
struct Server {
    own: TestCa,
}

impl Server {
    fn new(trust_store: &str) -> Self {
        let own = TestCa::new();
        own.sign("server.pem", "server", "localhost");
        fs::write(own.path("trust.pem"), trust_store).unwrap();
        Self { own }
    }

    fn listener(&self, crls: Option<&[u8]>) -> Result<TlsListener, String> {
        let [trust, file] = ["trust.pem", "ca.crl"].map(|it| self.own.path(it));
        let mut configs = vec![REQUIRED, ("ssl.truststore.location", trust.to_str().unwrap())];
        if let Some(crls) = crls {
            fs::write(&file, crls).unwrap();
            configs.push(("barnabas.ssl.crl.location", file.to_str().unwrap()));
        }
        let settings = self.own.settings(Some("server.pem"), &configs);
        TlsListener::new(settings).map_err(|error| error.to_string())
    }

    /// Writes the client's key, its certificate and that of `issuer`.
    fn issue(&self, issuer: &Ca, serial: u64) {
        let key = KeyPair::generate().unwrap();
        let certificate = params("client", serial).signed_by(&key, issuer).unwrap();
        let text = [key.serialize_pem(), certificate.pem(), issuer.pem()].concat();
        fs::write(self.own.path("client.pem"), text).unwrap();
    }

    async fn connect(
        &self,
        listener: &TlsListener,
        issuer: &Ca,
        serial: u64,
    ) -> Result<ClientCertificate, String> {
        self.issue(issuer, serial);
        let accepted = connect(listener, &self.own.dialer(Some("client.pem"), &[])).await.0;
        accepted.map(|it| it.certificate.unwrap()).map_err(|error| error.to_string())
    }
}

#[tokio::test]
async fn reloaded_crl_revokes_sessions_and_open_connections() {
    for version in [&version::TLS12, &version::TLS13] {
        let ca = ca("vendors", 200, None);
        let server = Server::new(&ca.pem());
        let listener = server.listener(Some(crl(&ca, &[]).der())).unwrap();
        let other = server.connect(&listener, &ca, 7).await.unwrap();
        // DER pads this number with a zero. The CA's own certificate has it too.
        let open = server.connect(&listener, &ca, 200).await.unwrap();
        let client = TlsConnector::from(Arc::new(client_with(&server.own, &[version])));
        assert_eq!(handshake(&listener, &client).await.unwrap().0, HandshakeKind::Full);
        assert_eq!(handshake(&listener, &client).await.unwrap().0, HandshakeKind::Resumed);
        assert!(!listener.is_revoked(&open));

        fs::write(server.own.path("ca.crl"), crl(&ca, &[200]).pem().unwrap()).unwrap();
        assert!(listener.update(None).unwrap());
        assert_eq!(handshake(&listener, &client).await, None);
        assert!(listener.is_revoked(&open) && !listener.is_revoked(&other));
        server.connect(&listener, &ca, 7).await.unwrap();
    }
}

#[tokio::test]
async fn keeps_last_valid_crl() {
    let (ca, namesake, other) = (ca("a", 1, None), ca("a", 1, None), ca("b", 1, None));
    let server = Server::new(&ca.pem());
    let valid = crl(&ca, &[2]);
    let listener = server.listener(Some(valid.der())).unwrap();
    for (file, expected) in [
        (Vec::new(), "is not a CRL"),
        (valid.pem().unwrap().as_bytes()[..90].to_vec(), "is not a CRL"),
        (crl(&namesake, &[]).der().to_vec(), "signature"),
        (ca.pem().into_bytes(), "has no CRL of a trusted CA"),
        (crl(&other, &[]).der().to_vec(), "has no CRL of a trusted CA"),
    ] {
        assert!(server.listener(Some(&file)).unwrap_err().contains(expected), "{expected}");
        assert!(listener.update(None).unwrap_err().to_string().contains(expected), "{expected}");
        assert!(server.connect(&listener, &ca, 2).await.unwrap_err().contains("Revoked"));
        server.connect(&listener, &ca, 3).await.unwrap();
    }
}

#[tokio::test]
async fn issuer_needs_a_crl_and_must_not_be_revoked() {
    let root = ca("root", 1, None);
    let [good, revoked, without] =
        [("good", 2), ("revoked", 3), ("without", 4)].map(|(name, it)| ca(name, it, Some(&root)));
    let below = ca("below", 5, Some(&revoked));
    let server = Server::new(&[&root, &good, &revoked, &without, &below].map(Ca::pem).concat());
    let crls = [crl(&root, &[3]), crl(&good, &[]), crl(&revoked, &[]), crl(&below, &[])];
    let crls = crls.map(|it| it.pem().unwrap()).concat();
    let listener = server.listener(Some(crls.as_bytes())).unwrap();
    server.connect(&listener, &good, 3).await.unwrap();
    for issuer in [&revoked, &below, &without, &ca("unlisted", 6, Some(&root))] {
        assert!(server.connect(&listener, issuer, 9).await.unwrap_err().contains("has no CRL"));
    }
    server.connect(&listener, &ca("good", 7, Some(&without)), 9).await.unwrap_err();
}

#[tokio::test]
async fn embedded_crls_apply_to_the_cas_that_follow() {
    let [operator, vendors, without] = ["operator", "vendors", "without"].map(|it| ca(it, 1, None));
    let crls = embed_crls(crl(&vendors, &[2]).der(), &[vendors.der().clone()]).unwrap();
    let store = [operator.pem(), crls.clone(), vendors.pem(), without.pem()].concat();
    assert_eq!((embedded_crls(&store), embedded_crls(&vendors.pem())), (Some(crls), None));
    let server = Server::new(&store);
    let listener = server.listener(None).unwrap();
    server.connect(&listener, &operator, 2).await.unwrap();
    server.connect(&listener, &vendors, 3).await.unwrap();
    assert!(server.connect(&listener, &vendors, 2).await.unwrap_err().contains("Revoked"));
    assert!(server.connect(&listener, &without, 3).await.unwrap_err().contains("has no CRL"));
}

#[tokio::test]
async fn crl_of_cas_does_not_cover_clients() {
    let root = ca("root", 1, None);
    let [good, revoked] = [("good", 2), ("revoked", 3)].map(|(name, it)| ca(name, it, Some(&root)));
    let server = Server::new(&[&root, &good, &revoked].map(Ca::pem).concat());
    let crls = [
        scoped_crl(&root, &[3], Some(rcgen::CrlScope::CaCertsOnly)),
        scoped_crl(&good, &[], Some(rcgen::CrlScope::UserCertsOnly)),
        crl(&revoked, &[]),
    ];
    let crls = crls.map(|it| it.pem().unwrap()).concat();
    let listener = server.listener(Some(crls.as_bytes())).unwrap();
    server.connect(&listener, &good, 9).await.unwrap();
    for issuer in [&root, &revoked] {
        assert!(server.connect(&listener, issuer, 9).await.unwrap_err().contains("has no CRL"));
    }
}
