//! Tunnels the plaintext test client to brokers that require TLS and SASL.

use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;

use barnabas_runtime::network::Dialer;
use tokio::io::copy_bidirectional;
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio::time::timeout;

use crate::error::{Context, Result};
use crate::kafka::Connection;

const DIAL_TIMEOUT: Duration = Duration::from_secs(5);

/// Forwards local TCP connections through a [`Dialer`].
pub(super) struct Tunnel {
    dialer: Arc<dyn Dialer>,
    runtime: Runtime,
}

impl Tunnel {
    pub(super) fn new(dialer: Arc<dyn Dialer>) -> Result<Self> {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).enable_all().build()?;
        Ok(Self { dialer, runtime })
    }

    /// Connects to a broker.
    pub(super) fn open(&self, address: &str) -> Result<Connection> {
        let (host, port) = address.rsplit_once(':').context(address)?;
        let port = port.parse().context(address)?;
        let dialed = async { timeout(DIAL_TIMEOUT, self.dialer.dial(host, port)).await };
        let mut upstream = self.runtime.block_on(dialed).context(address)?.context(address)?;
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let connection = Connection::open(&listener.local_addr()?.to_string())?;
        let (local, _) = listener.accept()?;
        local.set_nonblocking(true)?;
        local.set_nodelay(true)?;
        self.runtime.spawn(async move {
            let Ok(mut local) = TcpStream::from_std(local) else { return };
            // Either side may close or reset the connection.
            let _ignored = copy_bidirectional(&mut local, &mut upstream).await;
        });
        Ok(connection)
    }
}
