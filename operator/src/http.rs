//! The operator's HTTP server: `/livez`, `/readyz`, `/metrics`.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::net::TcpListener;
use warp::Filter;
use warp::http::StatusCode;

use crate::metrics::Metrics;

/// Serves until the process exits. `ready` is set once the API server has responded.
pub(crate) async fn serve(listener: TcpListener, metrics: Metrics, ready: Arc<AtomicBool>) {
    let livez = warp::path!("livez").map(|| StatusCode::OK);
    let readyz = warp::path!("readyz").map(move || {
        if ready.load(Ordering::Relaxed) { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
    });
    let metrics = warp::path!("metrics").map(move || {
        warp::reply::with_header(metrics.text(), "content-type", "text/plain; version=0.0.4")
    });
    barnabas_http::serve(listener, livez.or(readyz).unify().or(metrics), std::future::pending())
        .await;
}
