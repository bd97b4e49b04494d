//! HTTP/1.1 with one connection per request. No tasks are spawned.

use std::error::Error;
use std::iter;
use std::pin::pin;
use std::sync::Arc;

use barnabas_runtime::network::Dialer;
use futures::future::BoxFuture;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::client::conn::http1::Builder;
use hyper::header::{ACCEPT, CONTENT_TYPE, HOST, USER_AGENT};
use hyper_util::rt::TokioIo;

use crate::error::ConnectError;
use crate::transport::{Request, Response, Transport};

/// Maximum size of a response body: the configs and stack traces of a few thousand connectors.
pub(crate) const BODY_BYTES_MAX: usize = 16 << 20;
const HEAD_BYTES_MAX: usize = 64 << 10;
const JSON: &str = "application/json";

/// Sends requests to one worker. Redirects are not followed.
#[derive(Debug)]
pub struct HttpTransport {
    /// Opens the connections, usually with mTLS.
    pub dialer: Arc<dyn Dialer>,
    /// The host and port to dial.
    pub address: (String, u16),
    /// The `Host` header. With TLS, the worker rejects a name that its certificate does not have.
    pub host: String,
}

impl Transport for HttpTransport {
    fn send(&self, request: Request) -> BoxFuture<'_, Result<Response, ConnectError>> {
        Box::pin(async move {
            let (address, port) = &self.address;
            let request = hyper::Request::builder()
                .method(request.method)
                .uri(request.target)
                .header(HOST, format!("{}:{port}", self.host))
                .header(ACCEPT, JSON)
                .header(CONTENT_TYPE, JSON)
                .header(USER_AGENT, concat!("barnabas/", env!("CARGO_PKG_VERSION")))
                .body(Full::new(request.body))
                .map_err(|error| failure(&error))?;
            let stream = self.dialer.dial(address, *port).await.map_err(|error| failure(&error))?;
            let opened =
                Builder::new().max_buf_size(HEAD_BYTES_MAX).handshake(TokioIo::new(stream));
            let (mut sender, connection) = opened.await.map_err(|error| failure(&error))?;
            let mut exchange = pin!(async {
                let response = sender.send_request(request).await;
                let (head, body) = response.map_err(|error| failure(&error))?.into_parts();
                let body = Limited::new(body, BODY_BYTES_MAX).collect().await;
                let body = body.map_err(|error| body_failure(&*error))?;
                Ok(Response { status: head.status, body: body.to_bytes() })
            });
            tokio::select! {
                biased;
                response = &mut exchange => return response,
                _ = connection => {}
            }
            // Data received before the connection closed can still be read.
            exchange.await
        })
    }
}

fn body_failure(error: &(dyn Error + 'static)) -> ConnectError {
    if error.is::<LengthLimitError>() {
        return ConnectError::Response(format!("it exceeds {} MiB", BODY_BYTES_MAX >> 20));
    }
    failure(error)
}

fn failure(error: &dyn Error) -> ConnectError {
    let causes = iter::successors(Some(error), |&error| error.source());
    ConnectError::Connection(causes.map(ToString::to_string).collect::<Vec<_>>().join(": "))
}
