//! A way for the plain client of these checks to brokers that want TLS and a password.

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

/// How long a connection may take to come about.
const DIAL_MAX: Duration = Duration::from_secs(5);

/// Opens connections in another way than by TCP alone.
pub(super) struct Tunnel {
    dialer: Arc<dyn Dialer>,
    runtime: Runtime,
}

impl Tunnel {
    /// Nothing is open yet.
    pub(super) fn new(dialer: Arc<dyn Dialer>) -> Result<Self> {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).enable_all().build()?;
        Ok(Self { dialer, runtime })
    }

    /// Connects to a broker.
    pub(super) fn open(&self, address: &str) -> Result<Connection> {
        let (host, port) = address.rsplit_once(':').context(address)?;
        let port = port.parse().context(address)?;
        let dialed = async { timeout(DIAL_MAX, self.dialer.dial(host, port)).await };
        let mut far = self.runtime.block_on(dialed).context(address)?.context(address)?;
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let connection = Connection::open(&listener.local_addr()?.to_string())?;
        let (near, _) = listener.accept()?;
        near.set_nonblocking(true)?;
        near.set_nodelay(true)?;
        self.runtime.spawn(async move {
            let Ok(mut near) = TcpStream::from_std(near) else { return };
            // Either side may end it, in any way.
            let _ended = copy_bidirectional(&mut near, &mut far).await;
        });
        Ok(connection)
    }
}
