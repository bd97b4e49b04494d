//! HTTP routes and server.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use barnabas_runtime::machine;
use tokio::sync::watch;
use warp::Filter;
use warp::http::StatusCode;
use warp::path::FullPath;
use warp::reply::{Reply, Response, with_header, with_status};

use super::Health;

/// Content type of the Prometheus text format.
const TEXT_FORMAT: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The data source of the HTTP listener.
pub trait HttpServer: Send + Sync + 'static {
    /// The node's state.
    fn health(&self) -> &Health;

    /// The metrics in the Prometheus text format, as of now.
    fn metrics(&self) -> String;

    /// The JSON status of the component at `path`, if the node has that component.
    fn status(&self, _path: &str) -> Option<String> {
        None
    }

    /// One line for each peer that the node cannot connect to. Empty if peers are not monitored.
    fn unreachable_peers(&self) -> String {
        String::new()
    }
}

/// Binds `address` and returns the bound address and a future that serves until `stop` is true.
///
/// # Errors
///
/// Fails if the address cannot be bound, usually because the port is in use.
pub async fn serve(
    address: SocketAddr,
    server: Arc<dyn HttpServer>,
    mut stop: watch::Receiver<bool>,
) -> io::Result<(SocketAddr, impl Future<Output = ()> + Send)> {
    let listener = barnabas_http::bind(address).await?;
    let bound = listener.local_addr()?;
    let stopped = async move {
        // An error means that the sender is gone, and so is the node.
        let _ = stop.wait_for(|stop| *stop).await;
    };
    Ok((bound, barnabas_http::serve(listener, routes(server), stopped)))
}

fn routes(
    server: Arc<dyn HttpServer>,
) -> impl Filter<Extract = (impl Reply,), Error = warp::Rejection> + Clone {
    let server = warp::any().map(move || Arc::clone(&server));
    let livez = warp::path!("livez").map(|| "live\n".into_response());
    let readyz = warp::path!("readyz")
        .and(server.clone())
        .map(|server: Arc<dyn HttpServer>| readyz(server.health()));
    let peers = warp::path!("peers")
        .and(server.clone())
        .map(|server: Arc<dyn HttpServer>| server.unreachable_peers().into_response());
    let status = warp::path::full()
        .and(server.clone())
        .map(|path: FullPath, server: Arc<dyn HttpServer>| status(server.status(path.as_str())));
    // Rendering thousands of partitions and groups is slow and must not block clients or probes.
    let metrics = warp::path!("metrics")
        .and(server)
        .map(|server: Arc<dyn HttpServer>| metrics(machine::wait_for_disk(|| server.metrics())));
    let paths = livez.or(readyz).unify().or(peers).unify().or(metrics).unify().or(status).unify();
    warp::get().or(warp::head()).unify().and(paths)
}

fn readyz(health: &Health) -> Response {
    let status = if health.is_ready() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    with_status(format!("{}\n", health.description()), status).into_response()
}

fn status(json: Option<String>) -> Response {
    match json {
        Some(json) => with_header(json, "content-type", "application/json").into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

fn metrics(text: String) -> Response {
    with_header(text, "content-type", TEXT_FORMAT).into_response()
}
