//! HTTP/1.1 with one connection per request. No tasks are spawned.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use barnabas_http::exchange::{Body, BodyError, Connection, error_chain};
use barnabas_runtime::network::{Dialer, PeerStream};
use bytes::Bytes;
use futures::future::BoxFuture;
use hyper::header::{ACCEPT, CONTENT_TYPE, HOST, USER_AGENT};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::error::ConnectError;
use crate::transport::{Request, Response, Transport};

/// The memory for the responses that this process is receiving. Workers run their users' code, so
/// they cannot be trusted to send little. Listings have their own pool, since all else needs them.
static LISTINGS: Semaphore = Semaphore::const_new(16 << 20);
static OTHERS: Semaphore = Semaphore::const_new(16 << 20);
/// Limits how long an incomplete body holds memory.
const RECEIVE_TIMEOUT: Duration = Duration::from_secs(10);
/// This much of each response is outside the budget, so that large ones cannot starve the others.
const UNCOUNTED_MAX: usize = 64 << 10;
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
            let ((address, port), bytes_max) = (&self.address, request.response_bytes_max);
            let pool = if request.target.starts_with("/connectors?") { &LISTINGS } else { &OTHERS };
            let request = hyper::Request::builder()
                .method(request.method)
                .uri(request.target)
                .header(HOST, format!("{}:{port}", self.host))
                .header(ACCEPT, JSON)
                .header(CONTENT_TYPE, JSON)
                .header(USER_AGENT, concat!("barnabas/", env!("CARGO_PKG_VERSION")))
                .body(request.body)
                .map_err(|error| failure(&error))?;
            let stream = self.dialer.dial(address, *port).await.map_err(|error| failure(&error))?;
            let mut connection = Connection::open(stream).await.map_err(|error| failure(&error))?;
            let response = connection.send(request, bytes_max).await;
            let (head, body) = response.map_err(|error| failure(&error))?.into_parts();
            let body = timeout(RECEIVE_TIMEOUT, receive(body, bytes_max, pool)).await;
            let body = body.map_err(|_| ConnectError::Timeout(RECEIVE_TIMEOUT))??;
            Ok(Response { status: head.status, body })
        })
    }
}

async fn receive(
    mut body: Body<'_, Box<dyn PeerStream>>,
    bytes_max: usize,
    pool: &Semaphore,
) -> Result<Bytes, ConnectError> {
    let (mut received, mut permits) = (Vec::new(), Vec::new());
    let convert = |error: BodyError| match error {
        BodyError::Size => ConnectError::Response(format!("it exceeds {} KiB", bytes_max >> 10)),
        BodyError::Connection(error) => failure(&error),
    };
    while let Some(data) = body.chunk().await.map_err(convert)? {
        if received.len() + data.len() > UNCOUNTED_MAX {
            // Waiting could deadlock with other partly received responses.
            let permit =
                u32::try_from(data.len()).ok().and_then(|it| pool.try_acquire_many(it).ok());
            let busy = || ConnectError::Response("too many large responses at once".to_owned());
            permits.push(permit.ok_or_else(busy)?);
        }
        received.extend_from_slice(&data);
    }
    Ok(received.into())
}

fn failure(error: &dyn Error) -> ConnectError {
    ConnectError::Connection(error_chain(error))
}
