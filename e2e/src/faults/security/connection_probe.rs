//! Continuously opens short-lived connections to detect rejections.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use barnabas_client::{Credentials, PeerAddress, Probe, SaslDialer};
use barnabas_runtime::network::{Dialer, TcpDialer};
use barnabas_security::sasl::{Mechanism, SaslCredentials, Secret};
use barnabas_testkit::cluster::{Certificates, Node};
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_tls::{TlsConnector, TlsDialer, TlsSettings};

use super::{MECHANISM, User};

/// Pause between connections, so that the probe does not dominate broker load.
const PAUSE: Duration = Duration::from_millis(20);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// Dialers for a cluster with TLS and SASL.
pub(super) struct Access {
    connector: Arc<TlsConnector>,
    /// Authenticates with a password.
    pub to_brokers: Arc<dyn Dialer>,
    /// Authenticates with a client certificate.
    to_controllers: Arc<dyn Dialer>,
}

impl Access {
    /// Reads the certificate of a user.
    pub(super) fn new(certificates: &Certificates, user: &User) -> Result<Self> {
        let path = |path: PathBuf| Some(path.display().to_string());
        let settings = TlsSettings::read(|name| match name {
            "ssl.keystore.location" => path(certificates.key_store(user.name)),
            "ssl.truststore.location" => path(certificates.trust_store()),
            "ssl.endpoint.identification.algorithm" => Some("https".to_owned()),
            _ => None,
        });
        let connector = Arc::new(TlsConnector::new(settings?)?);
        let to_controllers: Arc<dyn Dialer> =
            Arc::new(TlsDialer::new(Arc::new(TcpDialer), Arc::clone(&connector)));
        let login = SaslCredentials {
            mechanism: Mechanism::Scram(MECHANISM),
            user: user.name.to_owned(),
            password: Secret::new(user.password),
        };
        let credentials = Credentials::Fixed(login);
        let to_brokers = SaslDialer::wrap(Arc::clone(&to_controllers), Some(&credentials));
        Ok(Self { connector, to_brokers, to_controllers })
    }
}

/// Runs `work` while repeatedly connecting to every listener. Returns the connection count.
///
/// # Errors
///
/// Fails if `work` or any connection fails.
pub(super) fn while_connecting(
    nodes: &[Node],
    access: &Access,
    work: impl FnOnce() -> Result<()>,
) -> Result<u32> {
    let mut listeners = Vec::new();
    for node in nodes {
        for (address, dialer) in
            [(node.address(), &access.to_brokers), (node.controller(), &access.to_controllers)]
        {
            let Some(address) = address else { continue };
            let (host, port) = address.rsplit_once(':').context(&address)?;
            let port = port.parse().context(&address)?;
            listeners.push((PeerAddress { id: node.id(), host: host.to_owned(), port }, dialer));
        }
    }
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let connecting = scope.spawn(|| connect(&listeners, &access.connector, &is_done));
        let worked = work();
        is_done.store(true, Ordering::Relaxed);
        let connected = connecting.join().map_err(|_| Failure::new("the clients panicked"))?;
        worked.and(connected)
    })
}

fn connect(
    listeners: &[(PeerAddress, &Arc<dyn Dialer>)],
    connector: &TlsConnector,
    is_done: &AtomicBool,
) -> Result<u32> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut count = 0;
    for (address, dialer) in listeners.iter().cycle() {
        if is_done.load(Ordering::Relaxed) {
            break;
        }
        connector.update(None)?;
        let opened = runtime.block_on(Probe::open(dialer.as_ref(), address, RESPONSE_TIMEOUT));
        opened.context(format!("connection {count}, to {address}"))?;
        count += 1;
        std::thread::sleep(PAUSE);
    }
    Ok(count)
}
