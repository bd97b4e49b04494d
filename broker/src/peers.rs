//! Diagnoses peers that this node fails to connect to, for `/peers` and startup errors.
//!
//! Callers time out by dropping a connection attempt, which hides whether DNS or TCP failed, and
//! they may never retry. A separate probe therefore finds the cause and notices the recovery.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_server::Node;
use barnabas_server::http::{Health, HttpServer};
use tokio::net::{TcpStream, lookup_host};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

/// The pause between probes, and the minimum age of a probed outage.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);
/// Timeout of a probe's DNS lookup, and of its connection attempt.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
/// A peer that is not dialed for this long is forgotten, since it may have left the cluster.
const RETENTION: Duration = Duration::from_secs(60);
/// Maximum number of tracked peers.
const PEERS_MAX: usize = 64;

type Address = (String, u16);
type Dialing<'a> = Pin<Box<dyn Future<Output = io::Result<Box<dyn PeerStream>>> + Send + 'a>>;

/// A dialer that tracks the peers whose latest connection attempts have not succeeded.
#[derive(Debug)]
pub(crate) struct PeerMonitor {
    inner: Arc<dyn Dialer>,
    outages: Mutex<BTreeMap<Address, Outage>>,
}

#[derive(Debug)]
struct Outage {
    since: Instant,
    dialed_at: Instant,
    /// `None` until a probe has confirmed the outage.
    cause: Option<&'static str>,
}

impl PeerMonitor {
    pub(crate) fn new(inner: Arc<dyn Dialer>) -> Arc<Self> {
        Arc::new(Self { inner, outages: Mutex::default() })
    }

    /// Probes the tracked peers forever. Uses the real network, like the HTTP listener.
    pub(crate) async fn run(self: Arc<Self>) {
        loop {
            sleep(PROBE_INTERVAL).await;
            self.probe_all(self.due()).await;
        }
    }

    /// Returns a line `HOST:PORT CAUSE SECONDS` for each confirmed outage.
    fn report(&self) -> String {
        let mut text = String::new();
        for ((host, port), outage) in self.outages.lock().unpoisoned().iter() {
            if let Some(cause) = outage.cause {
                let (host, seconds) = (host.escape_default(), outage.since.elapsed().as_secs());
                let _ = writeln!(text, "{host}:{port} {cause} {seconds}");
            }
        }
        text
    }

    /// Describes the first confirmed outage.
    pub(crate) fn first_outage(&self) -> Option<String> {
        let outages = self.outages.lock().unpoisoned();
        outages.iter().find_map(|((host, port), it)| Some(format!("{host}:{port} ({})", it.cause?)))
    }

    /// Forgets expired peers and returns those to probe.
    fn due(&self) -> Vec<Address> {
        let mut outages = self.outages.lock().unpoisoned();
        outages.retain(|_, outage| outage.dialed_at.elapsed() < RETENTION);
        let due = outages.iter().filter(|(_, outage)| outage.since.elapsed() >= PROBE_INTERVAL);
        due.map(|(address, _)| address.clone()).collect()
    }

    async fn probe_all(&self, addresses: Vec<Address>) {
        let mut probes = JoinSet::new();
        for address in addresses {
            probes.spawn(async move { (probe(&address).await, address) });
        }
        while let Some(Ok((result, address))) = probes.join_next().await {
            let mut outages = self.outages.lock().unpoisoned();
            if result.is_ok() {
                outages.remove(&address);
            } else if let Some(outage) = outages.get_mut(&address) {
                outage.cause = result.err();
            }
        }
    }

    fn record_attempt(&self, address: &Address) {
        let (mut outages, now) = (self.outages.lock().unpoisoned(), Instant::now());
        if let Some(outage) = outages.get_mut(address) {
            outage.dialed_at = now;
        } else if outages.len() < PEERS_MAX {
            outages.insert(address.clone(), Outage { since: now, dialed_at: now, cause: None });
        }
    }
}

impl Dialer for PeerMonitor {
    fn dial(&self, host: &str, port: u16) -> Dialing<'_> {
        let (connecting, address) = (self.inner.dial(host, port), (host.to_owned(), port));
        Box::pin(async move {
            self.record_attempt(&address);
            let stream = connecting.await?;
            self.outages.lock().unpoisoned().remove(&address);
            Ok(stream)
        })
    }
}

/// Adds `/peers` to a node's HTTP endpoints.
pub(crate) struct MonitoredNode {
    pub node: Arc<Node>,
    pub peers: Arc<PeerMonitor>,
}

impl HttpServer for MonitoredNode {
    fn health(&self) -> &Health {
        self.node.health()
    }

    fn metrics(&self) -> String {
        self.node.metrics()
    }

    fn status(&self, path: &str) -> Option<String> {
        self.node.status(path)
    }

    fn unreachable_peers(&self) -> String {
        self.peers.report()
    }
}

/// Resolves and connects. The operator parses the returned cause.
async fn probe((host, port): &Address) -> Result<(), &'static str> {
    let lookup = timeout(PROBE_TIMEOUT, lookup_host((host.as_str(), *port))).await;
    let addresses: Vec<SocketAddr> =
        lookup.map_err(|_| "dns-timeout")?.map_err(|_| "dns-error")?.collect();
    match timeout(PROBE_TIMEOUT, TcpStream::connect(addresses.as_slice())).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(error)) if error.kind() == io::ErrorKind::ConnectionRefused => Err("refused"),
        Ok(Err(_)) => Err("connect-error"),
        Err(_) => Err("connect-timeout"),
    }
}

#[cfg(test)]
mod tests {
    use barnabas_runtime::network::TcpDialer;
    use tokio::net::TcpSocket;

    use super::*;

    #[tokio::test]
    async fn reports_outage_until_probe_or_connection_succeeds() {
        for redials in [false, true] {
            let socket = TcpSocket::new_v4().unwrap();
            socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
            let (host, port) = ("127.0.0.1", socket.local_addr().unwrap().port());
            let monitor = PeerMonitor::new(Arc::new(TcpDialer));
            assert!(monitor.dial(host, port).await.is_err());
            assert_eq!(monitor.report(), "", "no probe has confirmed the outage");
            monitor.probe_all(vec![(host.to_owned(), port)]).await;
            assert!(monitor.report().starts_with(&format!("{host}:{port} refused ")));
            assert_eq!(monitor.first_outage(), Some(format!("{host}:{port} (refused)")));
            let _listener = socket.listen(1).unwrap();
            if redials {
                assert!(monitor.dial(host, port).await.is_ok());
            } else {
                monitor.probe_all(vec![(host.to_owned(), port)]).await;
            }
            assert_eq!(monitor.report(), "");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn limits_and_expires_tracked_peers() {
        let monitor = PeerMonitor::new(Arc::new(TcpDialer));
        for port in 0..100 {
            monitor.record_attempt(&("peer".to_owned(), port));
        }
        assert_eq!(monitor.due().len(), 0);
        sleep(RETENTION / 2).await;
        assert_eq!(monitor.due().len(), PEERS_MAX);
        monitor.record_attempt(&("peer".to_owned(), 1));
        sleep(RETENTION / 2).await;
        assert_eq!(monitor.due(), [("peer".to_owned(), 1)]);
    }
}
