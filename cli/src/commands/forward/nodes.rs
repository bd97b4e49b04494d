//! Opens a local port for each broker advertised to clients.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, TcpListener as StdListener};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream};
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

use super::relay::relay;
use crate::text;

/// Includes authentication.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Delay after a failed accept, e.g. when there are too many connections.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// Broker addresses, tried in order.
type Targets = Vec<(String, u16)>;

/// Maps brokers to local ports.
pub(super) struct Nodes {
    dialer: Arc<dyn Dialer>,
    ports: Mutex<BTreeMap<i32, ForwardedPort>>,
}

struct ForwardedPort {
    local: u16,
    /// The broker's current address.
    target: Arc<Mutex<Targets>>,
}

impl Nodes {
    pub(super) fn new(dialer: Arc<dyn Dialer>) -> Self {
        Self { dialer, ports: Mutex::default() }
    }

    /// Forwards a loopback port to `targets`. Returns the bound port.
    pub(super) fn listen(self: &Arc<Self>, port: u16, targets: Targets) -> io::Result<u16> {
        self.forward(port, Arc::new(Mutex::new(targets)))
    }

    /// Returns the local port of a broker, opening it on first use.
    fn local(self: &Arc<Self>, id: i32, host: &str, port: i32) -> Result<u16, String> {
        let port = u16::try_from(port).map_err(|error| error.to_string())?;
        let mut ports = self.ports.lock().unpoisoned();
        let target = vec![(host.to_owned(), port)];
        if let Some(node) = ports.get(&id) {
            *node.target.lock().unpoisoned() = target;
            return Ok(node.local);
        }
        let target = Arc::new(Mutex::new(target));
        let local = self.forward(0, Arc::clone(&target));
        let local =
            local.map_err(|error| format!("failed to open a port for broker {id}: {error}"))?;
        ports.insert(id, ForwardedPort { local, target });
        Ok(local)
    }

    fn forward(self: &Arc<Self>, port: u16, target: Arc<Mutex<Targets>>) -> io::Result<u16> {
        let listener = StdListener::bind((Ipv4Addr::LOCALHOST, port))?;
        listener.set_nonblocking(true)?;
        let local = listener.local_addr()?.port();
        let listener = TcpListener::from_std(listener)?;
        tokio::spawn(accept(Arc::clone(self), listener, target));
        Ok(local)
    }

    async fn dial(&self, targets: &[(String, u16)]) -> Result<Box<dyn PeerStream>, String> {
        let mut failure = "no broker address available".to_owned();
        for (host, port) in targets {
            match timeout(CONNECT_TIMEOUT, self.dialer.dial(host, *port)).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(error)) => failure = format!("cannot connect to {host}:{port}: {error}"),
                Err(_) => failure = format!("timed out connecting to {host}:{port}"),
            }
        }
        Err(failure)
    }
}

async fn accept(nodes: Arc<Nodes>, listener: TcpListener, target: Arc<Mutex<Targets>>) {
    loop {
        let Ok((client, _)) = listener.accept().await else {
            sleep(ACCEPT_BACKOFF).await;
            continue;
        };
        let (nodes, targets) = (Arc::clone(&nodes), target.lock().unpoisoned().clone());
        tokio::spawn(async move {
            let local = |id, host: &str, port| nodes.local(id, host, port);
            let outcome = match nodes.dial(&targets).await {
                Ok(broker) => relay(client, broker, &local).await,
                Err(failure) => Err(failure),
            };
            if let Err(failure) = outcome {
                text::print_error(&failure);
            }
        });
    }
}
