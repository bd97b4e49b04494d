//! An HTTP server for probes, metrics and a developer's page. Everybody in the network may reach
//! the first two, so whoever connects and stays takes little, and is the first to go when others
//! come.
//!
//! [`client`] gets small documents from other servers, and [`proxy`] opens tunnels to them.

pub mod client;
pub mod proxy;

use std::collections::VecDeque;
use std::io::{self, ErrorKind::AddrInUse};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::time::Duration;

use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};
use warp::{Filter, Rejection, Reply};

/// Connections at a time. One more ends the oldest, so that probes always get through.
const CONNECTIONS_MAX: usize = 16;
/// How long the head of a request may take to come, and a connection may be idle.
const HEAD_MAX: Duration = Duration::from_secs(30);
/// Largest head of a request, bytes.
const HEAD_BYTES_MAX: usize = 16 << 10;
/// Pause when the process has no more files to open.
const NO_FILES_PAUSE: Duration = Duration::from_millis(100);

/// Takes an address. `[::]` takes IPv4 clients, too, and on a machine without IPv6 only those.
///
/// # Errors
/// Those of the operating system, mostly that the port is taken.
pub async fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    match TcpListener::bind(address).await {
        Err(error) if address.ip() == Ipv6Addr::UNSPECIFIED && error.kind() != AddrInUse => {
            TcpListener::bind((Ipv4Addr::UNSPECIFIED, address.port())).await
        }
        other => other,
    }
}

/// Serves until `stop` is done. Dropped or done, it leaves no connection behind.
pub async fn serve<F, R>(listener: TcpListener, routes: F, stop: impl Future<Output = ()>)
where
    F: Filter<Extract = (R,), Error = Rejection> + Clone + Send + Sync + 'static,
    R: Reply + 'static,
{
    let mut connections = Connections::default();
    let mut stop = pin!(stop);
    loop {
        tokio::select! {
            () = &mut stop => return,
            () = connections.ended() => {}
            accepted = listener.accept() => match accepted {
                Ok((stream, _)) => connections.add(answer(stream, routes.clone())),
                Err(error) => {
                    tracing::warn!(%error, "cannot take an HTTP connection");
                    tokio::time::sleep(NO_FILES_PAUSE).await;
                }
            },
        }
    }
}

async fn answer<F, R>(stream: TcpStream, routes: F)
where
    F: Filter<Extract = (R,), Error = Rejection> + Clone + Send + Sync + 'static,
    R: Reply + 'static,
{
    let service = TowerToHyperService::new(warp::service(routes));
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(HEAD_MAX).max_buf_size(HEAD_BYTES_MAX);
    if let Err(error) = http.serve_connection(TokioIo::new(stream), service).await {
        tracing::debug!(%error, "an HTTP connection broke");
    }
}

/// Connections with the oldest first.
#[derive(Default)]
struct Connections {
    tasks: JoinSet<()>,
    open: VecDeque<AbortHandle>,
}

impl Connections {
    fn add(&mut self, connection: impl Future<Output = ()> + Send + 'static) {
        if self.open.len() >= CONNECTIONS_MAX
            && let Some(oldest) = self.open.pop_front()
        {
            oldest.abort();
        }
        self.open.push_back(self.tasks.spawn(connection));
    }

    /// Returns when one has ended, and never while there is none.
    async fn ended(&mut self) {
        if self.tasks.join_next().await.is_none() {
            std::future::pending::<()>().await;
        }
        self.open.retain(|connection| !connection.is_finished());
    }
}

#[cfg(test)]
mod tests;
