//! HTTP server for probes, metrics and the developer page. Probes and metrics are open to the
//! network, so connections use little memory and the oldest is evicted when the limit is reached.
//!
//! [`client`] sends small requests to other servers, and [`proxy`] opens tunnels to them.

pub mod client;
pub mod exchange;
pub mod proxy;
mod url;

use std::collections::VecDeque;
use std::io::{self, ErrorKind::AddrInUse};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::time::Duration;

use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper::{Request, Uri};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};
use warp::{Filter, Rejection, Reply};

/// Maximum number of connections. Beyond it the oldest is closed, so that probes always succeed.
const CONNECTIONS_MAX: usize = 16;
/// Timeout for reading a request head, and for idle connections.
const HEADER_READ_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum size of the request head, in bytes.
const HEAD_BYTES_MAX: usize = 16 << 10;
/// Backoff when the process runs out of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// Binds a listener. `[::]` is dual-stack, and falls back to IPv4 on hosts without IPv6.
///
/// # Errors
///
/// Fails if the address cannot be bound, usually because the port is in use.
pub async fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    match TcpListener::bind(address).await {
        Err(error) if address.ip() == Ipv6Addr::UNSPECIFIED && error.kind() != AddrInUse => {
            TcpListener::bind((Ipv4Addr::UNSPECIFIED, address.port())).await
        }
        other => other,
    }
}

/// Serves until `stop` completes. All connections are closed on return or drop.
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
            () = connections.reap_closed() => {}
            accepted = listener.accept() => match accepted {
                Ok((stream, _)) => connections.add(serve_connection(stream, routes.clone())),
                Err(error) => {
                    tracing::warn!(%error, "failed to accept an HTTP connection");
                    tokio::time::sleep(ACCEPT_BACKOFF).await;
                }
            },
        }
    }
}

/// Replaces a request target without a path, as in `CONNECT host:port`, by `/`. warp's path filters
/// panic on such a target.
#[must_use]
pub fn with_path(mut request: Request<Incoming>) -> Request<Incoming> {
    if request.uri().path_and_query().is_none() {
        *request.uri_mut() = Uri::from_static("/");
    }
    request
}

async fn serve_connection<F, R>(stream: TcpStream, routes: F)
where
    F: Filter<Extract = (R,), Error = Rejection> + Clone + Send + Sync + 'static,
    R: Reply + 'static,
{
    let service = TowerToHyperService::new(warp::service(routes));
    let service = service_fn(move |request| service.call(with_path(request)));
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new())
        .header_read_timeout(HEADER_READ_TIMEOUT)
        .max_buf_size(HEAD_BYTES_MAX);
    if let Err(error) = http.serve_connection(TokioIo::new(stream), service).await {
        tracing::debug!(%error, "HTTP connection failed");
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

    /// Waits for a connection to close. Stays pending if there are no connections.
    async fn reap_closed(&mut self) {
        if self.tasks.join_next().await.is_none() {
            std::future::pending::<()>().await;
        }
        self.open.retain(|connection| !connection.is_finished());
    }
}

#[cfg(test)]
mod tests;
