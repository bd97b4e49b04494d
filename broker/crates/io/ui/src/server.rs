//! The loopback HTTP server.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes};
use futures::future::BoxFuture;
use futures::{Stream, StreamExt};
use tokio::net::TcpListener;
use warp::Filter;
use warp::http::{HeaderMap, Method, StatusCode};
use warp::path::FullPath;

use crate::access::Access;
use crate::assets::asset;
use crate::message::{BODY_BYTES_MAX, Request, Response, failure, secure, wrong_method};
use crate::service::Ui;

/// The default port.
const PORT: u16 = 9080;

/// A request body that is read when it is awaited. `None` if it is too large or incomplete.
type Body = BoxFuture<'static, Option<Bytes>>;

struct Server {
    ui: Ui,
    access: Access,
}

/// Serves the UI on loopback until `stop` completes. The port defaults to 9080, or to a free port
/// if 9080 is in use. Returns the bound address and the server future.
///
/// # Errors
///
/// Fails if the port cannot be bound.
pub async fn serve(
    port: Option<u16>,
    ui: Ui,
    access: Access,
    stop: BoxFuture<'static, ()>,
) -> io::Result<(SocketAddr, BoxFuture<'static, ()>)> {
    let listener = bind(port).await?;
    let address = listener.local_addr()?;
    let server = Server { ui, access };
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
) -> impl Filter<Extract = (Response,), Error = warp::Rejection> + Clone {
    warp::method()
        .and(warp::path::full())
        .and(warp::query::raw().or(warp::any().map(String::new)).unify())
        .and(warp::header::headers_cloned())
        .and(warp::body::stream().map(read))
        .then(
            move |method: Method, path: FullPath, query: String, headers: HeaderMap, body: Body| {
                let server = Arc::clone(&server);
                async move {
                    let mut response =
                        server.respond(method, path.as_str(), query, &headers, body).await;
                    secure(response.headers_mut());
                    response
                }
            },
        )
}

fn read<S, B>(chunks: S) -> Body
where
    S: Stream<Item = Result<B, warp::Error>> + Send + 'static,
    B: Buf + Send + 'static,
{
    Box::pin(async move {
        let mut chunks = pin!(chunks);
        let mut body = Vec::<u8>::new();
        while let Some(chunk) = chunks.next().await {
            let chunk = chunk.ok().filter(|it| body.len() + it.remaining() <= BODY_BYTES_MAX)?;
            body.put(chunk);
        }
        Some(Bytes::from(body))
    })
}

impl Server {
    async fn respond(
        &self,
        method: Method,
        path: &str,
        query: String,
        headers: &HeaderMap,
        body: Body,
    ) -> Response {
        if let Some((status, reason)) = self.access.rejection(path, headers) {
            return failure(status, reason);
        }
        if !path.starts_with("/api/") {
            return match asset(path, headers) {
                Some(file) if method == Method::GET => file,
                Some(_) => wrong_method("GET"),
                None => failure(StatusCode::NOT_FOUND, "Page not found."),
            };
        }
        let Some(body) = body.await else {
            let message = format!("The request is incomplete or exceeds {BODY_BYTES_MAX} bytes.");
            return failure(StatusCode::PAYLOAD_TOO_LARGE, &message);
        };
        self.ui.handle(Request { method, path: path.to_owned(), query, body }).await
    }
}

#[cfg(test)]
mod tests {
    use futures::stream::repeat_with;

    use super::*;

    #[tokio::test]
    async fn stops_reading_at_body_limit() {
        let chunks = || repeat_with(|| Ok(Bytes::from(vec![0_u8; BODY_BYTES_MAX / 2])));
        assert_eq!(read(chunks().take(2)).await.unwrap().len(), BODY_BYTES_MAX);
        assert!(read(chunks()).await.is_none());
    }
}
