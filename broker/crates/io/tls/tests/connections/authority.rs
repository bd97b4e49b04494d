//! Certificates, and both ends of connections that use them.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use barnabas_runtime::network::{Dialer, PeerStream, TcpDialer};
use barnabas_tls::{Accepted, HandshakeError, TlsConnector, TlsDialer, TlsListener, TlsSettings};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair,
};
use tempfile::TempDir;
use tokio::net::TcpListener;

/// An authority, and a folder for what it signs.
pub(crate) struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    dir: TempDir,
}

impl Authority {
    pub(crate) fn new() -> Self {
        let mut params = CertificateParams::new(Vec::new()).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
        let dir = TempDir::new().unwrap();
        std::fs::write(dir.path().join("ca.pem"), issuer.pem()).unwrap();
        Self { issuer, dir }
    }

    pub(crate) fn der(&self) -> &[u8] {
        self.issuer.der()
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Writes a key and its certificate into one file.
    pub(crate) fn sign(&self, file: &str, common_name: &str, host: &str) {
        let mut params = CertificateParams::new(vec![host.to_owned()]).unwrap();
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, "Org");
        params.distinguished_name.push(DnType::CommonName, common_name);
        let key = KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, &self.issuer).unwrap();
        let text = format!("{}{}", key.serialize_pem(), certificate.pem());
        std::fs::write(self.path(file), text).unwrap();
    }

    pub(crate) fn settings(&self, key: Option<&str>, more: &[(&str, &str)]) -> TlsSettings {
        let text = |path: PathBuf| path.to_str().unwrap().to_owned();
        let mut configs = BTreeMap::from([
            ("ssl.truststore.location", text(self.path("ca.pem"))),
            ("ssl.endpoint.identification.algorithm", "https".to_owned()),
            ("ssl.principal.mapping.rules", "RULE:^CN=(.*?),O=Org$/$1/L,DEFAULT".to_owned()),
        ]);
        configs.extend(key.map(|key| ("ssl.keystore.location", text(self.path(key)))));
        configs.extend(more.iter().map(|(name, value)| (*name, (*value).to_owned())));
        TlsSettings::read(|name| configs.get(name).cloned()).unwrap()
    }

    pub(crate) fn listener(&self, more: &[(&str, &str)]) -> TlsListener {
        TlsListener::new(self.settings(Some("server.pem"), more)).unwrap()
    }

    pub(crate) fn dialer(&self, key: Option<&str>, more: &[(&str, &str)]) -> TlsDialer {
        let connector = TlsConnector::new(self.settings(key, more)).unwrap();
        TlsDialer::new(Arc::new(TcpDialer), Arc::new(connector))
    }
}

/// The path of a file that another program wrote. The password of all stores is `test-password`.
pub(crate) fn foreign(name: &str) -> String {
    format!("{}/tests/connections/files/{name}", env!("CARGO_MANIFEST_DIR"))
}

type Ends = (Result<Accepted, HandshakeError>, std::io::Result<Box<dyn PeerStream>>);

/// Connects the two sides.
pub(crate) async fn connect(listener: &TlsListener, dialer: &dyn Dialer) -> Ends {
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = socket.local_addr().unwrap().port();
    let accept = async {
        let (stream, _) = socket.accept().await.unwrap();
        listener.accept(Box::new(stream)).await
    };
    tokio::join!(accept, dialer.dial("localhost", port))
}
