//! HTTP/1.1 with connection reuse. No tasks are spawned: a request drives its own connection.

use std::error::Error;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_http::exchange::{BodyError, Connection, error_chain};
use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream};
use bytes::Bytes;
use futures::future::BoxFuture;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST, RETRY_AFTER, USER_AGENT};
use tokio::time::Instant;

use crate::credentials::Credentials;
use crate::error::RegistryError;
use crate::message::{MEDIA_TYPE, Request, Response};
use crate::transport::Transport;
use crate::url::RegistryUrl;

/// Maximum size of a response body.
pub(crate) const BODY_BYTES_MAX: usize = 32 << 20;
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

type Link = Connection<Box<dyn PeerStream>>;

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

    async fn encode(&self, request: Request) -> Result<hyper::Request<Bytes>, RegistryError> {
        let Request { method, path, query, body } = request;
        let separator = if query.is_empty() { "" } else { "?" };
        let mut builder = hyper::Request::builder()
            .method(method)
            .uri(format!("{}{path}{separator}{query}", self.url.path()))
            .header(HOST, self.url.authority())
            .header(ACCEPT, format!("{MEDIA_TYPE}, application/json"))
            .header(USER_AGENT, concat!("barnabas/", env!("CARGO_PKG_VERSION")));
        if !body.is_empty() {
            builder = builder.header(CONTENT_TYPE, MEDIA_TYPE);
        }
        if let Some(value) = self.credentials.header().await? {
            builder = builder.header(AUTHORIZATION, value);
        }
        builder.body(body).map_err(|_| RegistryError::Invalid("the URL is too long"))
    }

    async fn connect(&self) -> Result<Link, RegistryError> {
        while let Some((since, link)) = self.take_idle() {
            if since.elapsed() < IDLE_TIMEOUT
                && let Some(link) = link.reuse()
            {
                return Ok(link);
            }
        }
        let stream = self.dialer.dial(&self.url.host, self.url.port).await;
        let stream = stream.map_err(|error| self.failure(&error))?;
        Connection::open(stream).await.map_err(|error| self.failure(&error))
    }

    fn take_idle(&self) -> Option<(Instant, Link)> {
        self.idle.lock().unpoisoned().pop()
    }

    async fn exchange(
        &self,
        link: &mut Link,
        request: hyper::Request<Bytes>,
    ) -> Result<Response, RegistryError> {
        let response = link.send(request, BODY_BYTES_MAX).await.map_err(|error| {
            if error.is_parse() && !self.url.is_encrypted {
                let message = "the server does not speak plain HTTP: check the port, or use https";
                return RegistryError::Response(message.to_owned());
            }
            self.failure(&error)
        })?;
        let (head, body) = response.into_parts();
        let body = body.bytes().await.map_err(|error| match error {
            BodyError::Size => {
                RegistryError::Response(format!("it exceeds {} MiB", BODY_BYTES_MAX >> 20))
            }
            BodyError::Connection(error) => self.failure(&error),
        })?;
        let seconds = head.headers.get(RETRY_AFTER).and_then(|it| it.to_str().ok()?.parse().ok());
        let retry_after = seconds.map(Duration::from_secs);
        Ok(Response { status: head.status, retry_after, body })
    }

    fn failure(&self, error: &dyn Error) -> RegistryError {
        RegistryError::Connection(format!("{}: {}", self.url, error_chain(error)))
    }
}

impl Transport for HttpTransport {
    fn send(&self, request: Request) -> BoxFuture<'_, Result<Response, RegistryError>> {
        Box::pin(async move {
            let request = self.encode(request).await?;
            let mut link = self.connect().await?;
            let response = self.exchange(&mut link, request).await?;
            let mut idle = self.idle.lock().unpoisoned();
            if idle.len() < IDLE_MAX {
                idle.push((Instant::now(), link));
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
