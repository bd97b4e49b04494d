//! Client-side SASL authentication (Kafka's `SaslClientAuthenticator`).

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use barnabas_runtime::machine;
use barnabas_runtime::network::{Dialer, PeerStream, PeerTimeouts, Reauthentication};
use barnabas_security::sasl::{ClientExchange, LoginError, random_text};
use barnabas_wire::api::{SaslAuthenticateRequest, SaslHandshakeRequest};
use barnabas_wire::{
    DecodeError, Decoder, EncodeError, ErrorCode, Message, Request, ResponseHeader, SecretBytes,
    encode_request,
};
use bytes::Bytes;
use futures::future::BoxFuture;
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::time::Instant;

use crate::{Credentials, SaslFailure};

/// The version of SaslHandshake and SaslAuthenticate, supported since Apache Kafka 2.2.
const VERSION: i16 = 1;
/// The maximum response size, in bytes.
const RESPONSE_MAX: usize = 64 << 10;

/// A dialer that authenticates each connection with SASL.
#[derive(Debug)]
pub struct SaslDialer {
    inner: Arc<dyn Dialer>,
    credentials: Credentials,
}

#[derive(Debug, Error)]
enum SaslError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("no credentials available: {0}")]
    Credentials(io::Error),
    #[error("the peer returned {0}: {1}")]
    Code(ErrorCode, String),
    #[error("the peer does not support {0}; enabled mechanisms: {1}")]
    Mechanism(&'static str, String),
    #[error("the peer is not trusted: {0}")]
    Login(#[from] LoginError),
    #[error("SASL response of {0} bytes is too large")]
    Size(u32),
    #[error("malformed response: {0}")]
    Decode(#[from] DecodeError),
    #[error("failed to encode the request: {0}")]
    Encode(#[from] EncodeError),
}

impl SaslError {
    fn failure(&self) -> SaslFailure {
        match self {
            Self::Code(code, _) if *code == ErrorCode::SASL_AUTHENTICATION_FAILED => {
                SaslFailure::Rejected
            }
            Self::Mechanism(..) => SaslFailure::Mechanism,
            Self::Credentials(_) => SaslFailure::NoToken,
            Self::Login(_) => SaslFailure::UntrustedPeer,
            Self::Io(_) | Self::Code(..) | Self::Size(_) | Self::Decode(_) | Self::Encode(_) => {
                SaslFailure::Protocol
            }
        }
    }
}

impl SaslDialer {
    /// Adds SASL authentication to `inner`. Returns `inner` unchanged without credentials.
    #[must_use]
    pub fn wrap(inner: Arc<dyn Dialer>, credentials: Option<&Credentials>) -> Arc<dyn Dialer> {
        match credentials {
            Some(credentials) => Arc::new(Self { inner, credentials: credentials.clone() }),
            None => inner,
        }
    }
}

impl Dialer for SaslDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            if let Credentials::Issued(token) = &self.credentials {
                // The task that fetches the token logs why it is missing.
                token.get()?;
            }
            let stream = self.inner.dial(&host, port).await?;
            match authenticate(stream, &self.credentials).await {
                Ok(stream) => Ok(Box::new(stream) as Box<dyn PeerStream>),
                // The caller handles network errors.
                Err(SaslError::Io(error)) => Err(error),
                Err(error) => {
                    let user = &self.credentials;
                    tracing::warn!(host, port, %user, %error, "failed to authenticate to peer");
                    Err(error.failure().with_message(error.to_string()))
                }
            }
        })
    }

    fn dial_unauthenticated(
        &self,
        host: &str,
        port: u16,
    ) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        self.inner.dial_unauthenticated(host, port)
    }

    fn timeouts(&self) -> PeerTimeouts {
        self.inner.timeouts()
    }
}

/// Performs the initial authentication.
async fn authenticate(
    mut stream: Box<dyn PeerStream>,
    credentials: &Credentials,
) -> Result<AuthenticatedStream, SaslError> {
    let mut session = Session::new(credentials.clone());
    let mut next = session.begin(0)?;
    loop {
        stream.write_all(&next).await?;
        stream.flush().await?;
        match session.step(0, read(&mut stream).await?)? {
            Some(request) => next = request,
            None => return Ok(AuthenticatedStream { stream, session: Some(session) }),
        }
    }
}

/// Reads exactly one response frame.
async fn read(stream: &mut Box<dyn PeerStream>) -> Result<Bytes, SaslError> {
    let size = stream.read_u32().await?;
    let length = usize::try_from(size).ok().filter(|size| *size <= RESPONSE_MAX);
    let mut response = vec![0; length.ok_or(SaslError::Size(size))?];
    stream.read_exact(&mut response).await?;
    Ok(response.into())
}

/// The client state of a SASL exchange.
struct Session {
    credentials: Credentials,
    /// The mechanism's state. `None` until the handshake succeeds.
    exchange: Option<ClientExchange>,
    due: Option<Instant>,
}

impl Session {
    fn new(credentials: Credentials) -> Self {
        Self { credentials, exchange: None, due: None }
    }

    fn begin(&mut self, correlation_id: i32) -> Result<Bytes, SaslError> {
        self.exchange = None;
        let mechanism = self.credentials.mechanism().name().to_owned();
        request(correlation_id, &SaslHandshakeRequest { mechanism })
    }

    /// Handles a response and returns the next request, or `None` once authenticated.
    fn step(&mut self, correlation_id: i32, response: Bytes) -> Result<Option<Bytes>, SaslError> {
        let message = match self.exchange.take() {
            None => {
                let response = decode::<SaslHandshakeRequest>(response)?;
                if response.error_code == ErrorCode::UNSUPPORTED_SASL_MECHANISM {
                    let mechanism = self.credentials.mechanism().name();
                    return Err(SaslError::Mechanism(mechanism, response.mechanisms.join(", ")));
                }
                check(response.error_code, None)?;
                let nonce = random_text(&machine::random::<[u8; 26]>());
                let login = self.credentials.login().map_err(SaslError::Credentials)?;
                let (message, exchange) = match self.credentials {
                    Credentials::DelegationToken(_) => login.begin_with_delegation_token(nonce),
                    _ => login.begin(nonce),
                };
                self.exchange = Some(exchange);
                message
            }
            Some(mut exchange) => {
                let response = decode::<SaslAuthenticateRequest>(response)?;
                check(response.error_code, response.error_message)?;
                let Some(message) = exchange.next(&response.auth_bytes.0)? else {
                    self.due = due(response.session_lifetime_ms);
                    return Ok(None);
                };
                self.exchange = Some(exchange);
                message
            }
        };
        let auth_bytes = SecretBytes(message.into());
        request(correlation_id, &SaslAuthenticateRequest { auth_bytes }).map(Some)
    }
}

impl Reauthentication for Session {
    fn due(&self) -> Option<Instant> {
        self.due
    }

    fn next(&mut self, correlation_id: i32, response: Option<Bytes>) -> io::Result<Option<Bytes>> {
        let next = match response {
            None => self.begin(correlation_id).map(Some),
            Some(response) => self.step(correlation_id, response),
        };
        next.map_err(|error| {
            tracing::warn!(user = %self.credentials, %error, "failed to re-authenticate to peer");
            io::ErrorKind::PermissionDenied.into()
        })
    }
}

/// Schedules re-authentication at 85 to 95% of the session lifetime, like Apache Kafka's clients,
/// so that nodes do not all re-authenticate at once.
fn due(lifetime_ms: i64) -> Option<Instant> {
    let lifetime_ms = u64::try_from(lifetime_ms).ok().filter(|ms| *ms > 0)?;
    let percent = 85 + machine::random::<u64>() % 11;
    Instant::now().checked_add(Duration::from_millis(lifetime_ms.saturating_mul(percent) / 100))
}

fn check(code: ErrorCode, message: Option<String>) -> Result<(), SaslError> {
    if code == ErrorCode::NONE {
        return Ok(());
    }
    Err(SaslError::Code(code, message.unwrap_or_default()))
}

fn request<R: Request>(correlation_id: i32, request: &R) -> Result<Bytes, SaslError> {
    Ok(encode_request(VERSION, correlation_id, Some("barnabas"), request)?.bytes)
}

fn decode<R: Request>(response: Bytes) -> Result<R::Response, SaslError> {
    let mut body = Decoder::new(response);
    ResponseHeader::decode(&mut body, R::KEY, VERSION)?;
    Ok(R::Response::decode(&mut body, VERSION)?)
}

struct AuthenticatedStream {
    stream: Box<dyn PeerStream>,
    session: Option<Session>,
}

impl PeerStream for AuthenticatedStream {
    fn reauthentication(&mut self) -> Option<Box<dyn Reauthentication>> {
        let session = self.session.take().filter(|session| session.due.is_some())?;
        Some(Box::new(session))
    }
}

impl AsyncRead for AuthenticatedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for AuthenticatedStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
