//! HTTP/1.1 with connection reuse. No tasks are spawned: a request drives its own connection.

use std::error::Error;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fmt, iter};

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream};
use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::client::conn::http1::{Builder, Connection, SendRequest};
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST, RETRY_AFTER, USER_AGENT};
use hyper_util::rt::TokioIo;
use tokio::time::Instant;

use crate::credentials::Credentials;
use crate::error::RegistryError;
use crate::message::{MEDIA_TYPE, Request, Response};
use crate::transport::Transport;
use crate::url::RegistryUrl;

/// Maximum size of a response body.
pub(crate) const BODY_BYTES_MAX: usize = 32 << 20;
const HEAD_BYTES_MAX: usize = 64 << 10;
const IDLE_MAX: usize = 16;
/// Shorter than the keep-alive timeouts of common servers and load balancers.
const IDLE_TIMEOUT: Duration = Duration::from_secs(4);

/// Sends requests to one URL. Redirects are not followed, so credentials stay with that host.
pub struct HttpTransport {
    url: RegistryUrl,
    dialer: Arc<dyn Dialer>,
    credentials: Credentials,
    idle: Mutex<Vec<(Instant, Link)>>,
}

struct Link {
    sender: SendRequest<Full<Bytes>>,
    connection: Connection<TokioIo<Box<dyn PeerStream>>, Full<Bytes>>,
}

impl HttpTransport {
    /// Connects with `dialer`. For an `https` URL, `with_tls` wraps it, usually in a `TlsDialer`
    /// with the trusted CAs and the client certificate.
    ///
    /// # Errors
    ///
    /// Returns the error of `with_tls`.
    pub fn new<E>(
        url: RegistryUrl,
        credentials: Credentials,
        dialer: Arc<dyn Dialer>,
        with_tls: impl FnOnce(Arc<dyn Dialer>) -> Result<Arc<dyn Dialer>, E>,
    ) -> Result<Self, E> {
        let dialer = if url.is_encrypted { with_tls(dialer)? } else { dialer };
        Ok(Self { url, dialer, credentials, idle: Mutex::default() })
    }

    async fn encode(&self, request: Request) -> Result<hyper::Request<Full<Bytes>>, RegistryError> {
        let Request { method, path, query, body } = request;
        let separator = if query.is_empty() { "" } else { "?" };
        let mut builder = hyper::Request::builder()
            .method(method)
            .uri(format!("{}{path}{separator}{query}", self.url.path))
            .header(HOST, &self.url.authority)
            .header(ACCEPT, format!("{MEDIA_TYPE}, application/json"))
            .header(USER_AGENT, concat!("barnabas/", env!("CARGO_PKG_VERSION")));
        if !body.is_empty() {
            builder = builder.header(CONTENT_TYPE, MEDIA_TYPE);
        }
        if let Some(value) = self.credentials.header().await? {
            builder = builder.header(AUTHORIZATION, value);
        }
        builder.body(Full::new(body)).map_err(|_| RegistryError::Invalid("the URL is too long"))
    }

    async fn connect(&self) -> Result<Link, RegistryError> {
        while let Some((since, mut link)) = self.take_idle() {
            if since.elapsed() < IDLE_TIMEOUT && (&mut link.connection).now_or_never().is_none() {
                return Ok(link);
            }
        }
        let stream = self.dialer.dial(&self.url.host, self.url.port).await;
        let stream = TokioIo::new(stream.map_err(|error| self.failure(&error))?);
        let opened = Builder::new().max_buf_size(HEAD_BYTES_MAX).handshake(stream).await;
        let (sender, connection) = opened.map_err(|error| self.failure(&error))?;
        Ok(Link { sender, connection })
    }

    fn take_idle(&self) -> Option<(Instant, Link)> {
        self.idle.lock().unpoisoned().pop()
    }

    async fn exchange(
        &self,
        sender: &mut SendRequest<Full<Bytes>>,
        request: hyper::Request<Full<Bytes>>,
    ) -> Result<Response, RegistryError> {
        sender.ready().await.map_err(|error| self.failure(&error))?;
        let response = sender.send_request(request).await.map_err(|error| {
            if error.is_parse() && !self.url.is_encrypted {
                let message = "the server does not speak plain HTTP: check the port, or use https";
                return RegistryError::Response(message.to_owned());
            }
            self.failure(&error)
        })?;
        let (head, body) = response.into_parts();
        let body = Limited::new(body, BODY_BYTES_MAX).collect().await.map_err(|error| {
            if error.is::<LengthLimitError>() {
                return RegistryError::Response(format!("it exceeds {} MiB", BODY_BYTES_MAX >> 20));
            }
            self.failure(&*error)
        })?;
        let seconds = head.headers.get(RETRY_AFTER).and_then(|it| it.to_str().ok()?.parse().ok());
        let retry_after = seconds.map(Duration::from_secs);
        Ok(Response { status: head.status, retry_after, body: body.to_bytes() })
    }

    fn failure(&self, error: &dyn Error) -> RegistryError {
        let causes = iter::successors(Some(error), |&error| error.source());
        let causes: Vec<String> = causes.map(ToString::to_string).collect();
        RegistryError::Connection(format!("{}: {}", self.url, causes.join(": ")))
    }
}

impl Transport for HttpTransport {
    fn send(&self, request: Request) -> BoxFuture<'_, Result<Response, RegistryError>> {
        Box::pin(async move {
            let request = self.encode(request).await?;
            let Link { mut sender, mut connection } = self.connect().await?;
            let response = {
                let mut exchange = pin!(self.exchange(&mut sender, request));
                tokio::select! {
                    biased;
                    response = &mut exchange => response?,
                    _ = &mut connection => {
                        // Fails a request that was never sent. Received data can still be read.
                        drop(connection);
                        return exchange.await;
                    }
                }
            };
            let mut idle = self.idle.lock().unpoisoned();
            if idle.len() < IDLE_MAX {
                idle.push((Instant::now(), Link { sender, connection }));
            }
            Ok(response)
        })
    }
}

impl fmt::Debug for HttpTransport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpTransport").field("url", &self.url).finish_non_exhaustive()
    }
}
