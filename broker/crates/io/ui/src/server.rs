//! The HTTP server and its routes.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;
use tokio::sync::Mutex;
use warp::Filter;
use warp::http::{HeaderMap, HeaderValue, StatusCode};
use warp::path::FullPath;
use warp::reply::{Reply, Response, with_header, with_status};

use crate::access::Access;
use crate::monitor::Monitor;
use crate::schemas::{SubjectDetail, indent_schema};
use crate::source::{Source, SourceError};
use crate::{assets, decoding, summary};

/// The default port.
const PORT: u16 = 9080;
/// The headers of every response.
const HEADERS: [(&str, &str); 4] = [
    ("cache-control", "no-store"),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "no-referrer"),
    ("x-content-type-options", "nosniff"),
];

struct Server {
    source: Box<dyn Source>,
    access: Access,
    monitor: Monitor,
    /// Serializes the queries that bypass the monitor, to bound memory and broker load.
    query_lock: Mutex<()>,
}

/// The query string.
#[derive(Deserialize)]
struct Parameters {
    /// A group ID, which cannot be a path segment because it may be `..`.
    #[serde(default)]
    group: String,
    #[serde(default)]
    subject: String,
    version: Option<i32>,
}

/// Serves the UI on loopback until `stop` completes. The port defaults to 9080, or to a free port
/// if 9080 is in use. Returns the bound address and the server future.
///
/// # Errors
///
/// Fails if the port cannot be bound.
pub async fn serve(
    port: Option<u16>,
    source: Box<dyn Source>,
    access: Access,
    stop: BoxFuture<'static, ()>,
) -> io::Result<(SocketAddr, BoxFuture<'static, ()>)> {
    let listener = bind(port).await?;
    let address = listener.local_addr()?;
    let server =
        Server { source, access, monitor: Monitor::default(), query_lock: Mutex::default() };
    Ok((address, Box::pin(barnabas_http::serve(listener, routes(Arc::new(server)), stop))))
}

async fn bind(port: Option<u16>) -> io::Result<TcpListener> {
    let on = |port: u16| barnabas_http::bind((Ipv4Addr::LOCALHOST, port).into());
    match on(port.unwrap_or(PORT)).await {
        Err(error) if port.is_none() && error.kind() == ErrorKind::AddrInUse => on(0).await,
        bound => bound,
    }
}

fn routes(
    server: Arc<Server>,
) -> impl Filter<Extract = (impl Reply,), Error = warp::Rejection> + Clone {
    warp::get()
        .and(warp::path::full())
        .and(warp::query::<Parameters>())
        .and(warp::header::headers_cloned())
        .then(move |path: FullPath, parameters: Parameters, headers: HeaderMap| {
            let server = Arc::clone(&server);
            async move {
                let mut response = server.respond(path.as_str(), &parameters, &headers).await;
                for (name, value) in HEADERS {
                    response.headers_mut().insert(name, HeaderValue::from_static(value));
                }
                response
            }
        })
}

impl Server {
    async fn respond(&self, path: &str, parameters: &Parameters, headers: &HeaderMap) -> Response {
        if let Some((status, reason)) = self.access.rejection(path, headers) {
            return with_status(reason, status).into_response();
        }
        let Some(path) = path.strip_prefix("/api/") else {
            return assets::find(path).unwrap_or_else(|| StatusCode::NOT_FOUND.into_response());
        };
        let segments: Vec<&str> = path.split('/').collect();
        let (status, message) = match self.api(&segments, parameters).await {
            Ok(response) => return response,
            Err(SourceError::NotFound(message)) => (StatusCode::NOT_FOUND, message),
            Err(SourceError::Denied(message)) => (StatusCode::FORBIDDEN, message),
            Err(SourceError::Unavailable(message)) => (StatusCode::BAD_GATEWAY, message),
        };
        with_status(message + "\n", status).into_response()
    }

    async fn api(
        &self,
        segments: &[&str],
        parameters: &Parameters,
    ) -> Result<Response, SourceError> {
        let window = || self.monitor.window(self.source.as_ref());
        Ok(match segments {
            ["cluster"] => json(&summary::cluster(&window().await?)),
            ["topics", name, "partitions"] => json(&summary::partitions(&window().await?, name)?),
            ["offsets"] => json(&summary::offsets(&window().await?.current, &parameters.group)?),
            _ => self.query(segments, parameters).await?,
        })
    }

    async fn query(
        &self,
        segments: &[&str],
        parameters: &Parameters,
    ) -> Result<Response, SourceError> {
        let _guard = self.query_lock.lock().await;
        Ok(match segments {
            ["topics", name, "records"] => {
                let mut newest = self.source.records(name).await?;
                if let Some(schemas) = self.source.schemas() {
                    decoding::decode(&mut newest, name, schemas).await;
                }
                json(&newest)
            }
            ["topics", name, "configs"] => json(&self.source.configs(name).await?),
            ["members"] => json(&self.source.members(&parameters.group).await?),
            ["subjects"] => {
                let Some(schemas) = self.source.schemas() else { return Ok(json(&())) };
                let mut subjects = schemas.subjects().await?;
                let left_out = subjects.len().saturating_sub(summary::ROWS_MAX);
                subjects.truncate(summary::ROWS_MAX);
                json(&serde_json::json!({"subjects": subjects, "left_out": left_out}))
            }
            ["subject"] => {
                let schemas = self
                    .source
                    .schemas()
                    .ok_or_else(|| SourceError::not_found("Schema registry"))?;
                let found = schemas.subject(&parameters.subject, parameters.version).await?;
                json(&SubjectDetail { text: indent_schema(&found.text), ..found })
            }
            [name] => {
                let body = self.source.endpoint(name).await?;
                with_header(body, "content-type", "application/json").into_response()
            }
            _ => StatusCode::NOT_FOUND.into_response(),
        })
    }
}

fn json(body: &impl Serialize) -> Response {
    warp::reply::json(body).into_response()
}
