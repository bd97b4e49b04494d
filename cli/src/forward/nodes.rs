//! A port of this machine for each broker that clients hear of.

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

/// How long a connection to a broker may take, login included.
const DIAL_MAX: Duration = Duration::from_secs(10);
/// The pause after a connection could not be accepted: there are too many, for example.
const PAUSE: Duration = Duration::from_millis(100);

/// Host and port of brokers, of which one is enough.
type Targets = Vec<(String, u16)>;

/// The brokers with their ports here.
pub(super) struct Nodes {
    dialer: Arc<dyn Dialer>,
    known: Mutex<BTreeMap<i32, Known>>,
}

struct Known {
    local: u16,
    /// Where the broker is now.
    target: Arc<Mutex<Targets>>,
}

impl Nodes {
    pub(super) fn new(dialer: Arc<dyn Dialer>) -> Self {
        Self { dialer, known: Mutex::default() }
    }

    /// Forwards a port, on which only this machine can connect. Returns the port.
    pub(super) fn listen(self: &Arc<Self>, port: u16, targets: Targets) -> io::Result<u16> {
        self.forward(port, Arc::new(Mutex::new(targets)))
    }

    /// The port of a broker. A new one is opened for a broker that was not heard of before.
    fn local(self: &Arc<Self>, id: i32, host: &str, port: i32) -> Result<u16, String> {
        let port = u16::try_from(port).map_err(|error| error.to_string())?;
        let mut known = self.known.lock().unpoisoned();
        let target = vec![(host.to_owned(), port)];
        if let Some(node) = known.get(&id) {
            *node.target.lock().unpoisoned() = target;
            return Ok(node.local);
        }
        let target = Arc::new(Mutex::new(target));
        let local = self.forward(0, Arc::clone(&target));
        let local = local.map_err(|error| format!("no port for broker {id}: {error}"))?;
        known.insert(id, Known { local, target });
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
        let mut failure = "no address is known".to_owned();
        for (host, port) in targets {
            match timeout(DIAL_MAX, self.dialer.dial(host, *port)).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(error)) => failure = format!("cannot connect to {host}:{port}: {error}"),
                Err(_) => failure = format!("{host}:{port} does not answer"),
            }
        }
        Err(failure)
    }
}

async fn accept(nodes: Arc<Nodes>, listener: TcpListener, target: Arc<Mutex<Targets>>) {
    loop {
        let Ok((client, _)) = listener.accept().await else {
            sleep(PAUSE).await;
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
                text::complain(&failure);
            }
        });
    }
}
