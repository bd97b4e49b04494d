//! Connections on which this node says who it is (`SaslClientAuthenticator`).

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use barnabas_runtime::machine;
use barnabas_runtime::network::{Dialer, PeerStream, PeerTimeouts, Renewal};
use barnabas_security::sasl::{LoginError, Proof, random_text};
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

use crate::{Credentials, LoginFailure};

/// Of both APIs; every broker since Apache Kafka 2.2 has it.
const VERSION: i16 = 1;
/// Largest answer, bytes.
const ANSWER_MAX: usize = 64 << 10;

/// Opens connections that a peer lets in.
#[derive(Debug)]
pub struct SaslDialer {
    inner: Arc<dyn Dialer>,
    credentials: Credentials,
}

/// Why a peer does not let this node in.
#[derive(Debug, Error)]
enum Refused {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("this node has nothing to show: {0}")]
    Credentials(io::Error),
    #[error("the peer answers {0}: {1}")]
    Code(ErrorCode, String),
    #[error("the peer does not have {0} among its mechanisms, {1}")]
    Mechanism(&'static str, String),
    #[error("the peer is not trusted: {0}")]
    Login(#[from] LoginError),
    #[error("the peer sends an answer of {0} bytes")]
    Size(u32),
    #[error("malformed answer: {0}")]
    Decode(#[from] DecodeError),
    #[error("cannot encode the request: {0}")]
    Encode(#[from] EncodeError),
}

impl Refused {
    fn failure(&self) -> LoginFailure {
        match self {
            Self::Code(code, _) if *code == ErrorCode::SASL_AUTHENTICATION_FAILED => {
                LoginFailure::Rejected
            }
            Self::Mechanism(..) => LoginFailure::Mechanism,
            Self::Credentials(_) => LoginFailure::NoToken,
            Self::Login(_) => LoginFailure::UntrustedPeer,
            Self::Io(_) | Self::Code(..) | Self::Size(_) | Self::Decode(_) | Self::Encode(_) => {
                LoginFailure::Protocol
            }
        }
    }
}

impl SaslDialer {
    /// A dialer that logs in on the connections which `inner` opens; `inner` itself without login.
    #[must_use]
    pub fn over(inner: Arc<dyn Dialer>, credentials: Option<&Credentials>) -> Arc<dyn Dialer> {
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
                // Whoever asks for the token logs why there is none.
                token.get()?;
            }
            let stream = self.inner.dial(&host, port).await?;
            match log_in(stream, &self.credentials).await {
                Ok(stream) => Ok(Box::new(stream) as Box<dyn PeerStream>),
                // The peer is gone, or the network: whoever calls knows what to do.
                Err(Refused::Io(error)) => Err(error),
                Err(error) => {
                    tracing::warn!(host, port, user = %self.credentials, %error, "not let in");
                    Err(error.failure().with_message(error.to_string()))
                }
            }
        })
    }

    fn dial_unnamed(
        &self,
        host: &str,
        port: u16,
    ) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        self.inner.dial_unnamed(host, port)
    }

    fn timeouts(&self) -> PeerTimeouts {
        self.inner.timeouts()
    }
}

/// Logs in, for the first time.
async fn log_in(
    mut stream: Box<dyn PeerStream>,
    credentials: &Credentials,
) -> Result<LoggedIn, Refused> {
    let mut session = Session::new(credentials.clone());
    let mut next = session.begin(0)?;
    loop {
        stream.write_all(&next).await?;
        stream.flush().await?;
        match session.step(0, read(&mut stream).await?)? {
            Some(request) => next = request,
            None => return Ok(LoggedIn { stream, session: Some(session) }),
        }
    }
}

/// Reads no more than one answer.
async fn read(stream: &mut Box<dyn PeerStream>) -> Result<Bytes, Refused> {
    let size = stream.read_u32().await?;
    let length = usize::try_from(size).ok().filter(|size| *size <= ANSWER_MAX);
    let mut answer = vec![0; length.ok_or(Refused::Size(size))?];
    stream.read_exact(&mut answer).await?;
    Ok(answer.into())
}

/// What this node and a peer say to each other until it is let in.
struct Session {
    credentials: Credentials,
    /// The proof that is on its way; none before the peer has agreed to the mechanism.
    proof: Option<Proof>,
    due: Option<Instant>,
}

impl Session {
    fn new(credentials: Credentials) -> Self {
        Self { credentials, proof: None, due: None }
    }

    fn begin(&mut self, correlation_id: i32) -> Result<Bytes, Refused> {
        self.proof = None;
        let mechanism = self.credentials.mechanism().name().to_owned();
        request(correlation_id, &SaslHandshakeRequest { mechanism })
    }

    /// Takes an answer and returns the next request; none when this node is let in.
    fn step(&mut self, correlation_id: i32, answer: Bytes) -> Result<Option<Bytes>, Refused> {
        let message = match self.proof.take() {
            None => {
                let answer = response::<SaslHandshakeRequest>(answer)?;
                if answer.error_code == ErrorCode::UNSUPPORTED_SASL_MECHANISM {
                    let mechanism = self.credentials.mechanism().name();
                    return Err(Refused::Mechanism(mechanism, answer.mechanisms.join(", ")));
                }
                check(answer.error_code, None)?;
                let nonce = random_text(&machine::random::<[u8; 26]>());
                let login = self.credentials.login().map_err(Refused::Credentials)?;
                let (message, proof) = match self.credentials {
                    Credentials::DelegationToken(_) => login.begin_with_delegation_token(nonce),
                    _ => login.begin(nonce),
                };
                self.proof = Some(proof);
                message
            }
            Some(mut proof) => {
                let answer = response::<SaslAuthenticateRequest>(answer)?;
                check(answer.error_code, answer.error_message)?;
                let Some(message) = proof.next(&answer.auth_bytes.0)? else {
                    self.due = due(answer.session_lifetime_ms);
                    return Ok(None);
                };
                self.proof = Some(proof);
                message
            }
        };
        let auth_bytes = SecretBytes(message.into());
        request(correlation_id, &SaslAuthenticateRequest { auth_bytes }).map(Some)
    }
}

impl Renewal for Session {
    fn due(&self) -> Option<Instant> {
        self.due
    }

    fn next(&mut self, correlation_id: i32, answer: Option<Bytes>) -> io::Result<Option<Bytes>> {
        let next = match answer {
            None => self.begin(correlation_id).map(Some),
            Some(answer) => self.step(correlation_id, answer),
        };
        next.map_err(|error| {
            tracing::warn!(user = %self.credentials, %error, "a peer does not renew the session");
            io::ErrorKind::PermissionDenied.into()
        })
    }
}

/// As Apache Kafka's clients: after 85 to 95 % of the life of the session, so that not all nodes
/// come at the same time.
fn due(lifetime_ms: i64) -> Option<Instant> {
    let lifetime_ms = u64::try_from(lifetime_ms).ok().filter(|ms| *ms > 0)?;
    let percent = 85 + machine::random::<u64>() % 11;
    Instant::now().checked_add(Duration::from_millis(lifetime_ms.saturating_mul(percent) / 100))
}

fn check(code: ErrorCode, message: Option<String>) -> Result<(), Refused> {
    if code == ErrorCode::NONE {
        return Ok(());
    }
    Err(Refused::Code(code, message.unwrap_or_default()))
}

fn request<R: Request>(correlation_id: i32, request: &R) -> Result<Bytes, Refused> {
    Ok(encode_request(VERSION, correlation_id, Some("barnabas"), request)?.bytes)
}

fn response<R: Request>(answer: Bytes) -> Result<R::Response, Refused> {
    let mut body = Decoder::new(answer);
    ResponseHeader::decode(&mut body, R::KEY, VERSION)?;
    Ok(R::Response::decode(&mut body, VERSION)?)
}

/// A connection whose peer knows who this node is.
struct LoggedIn {
    stream: Box<dyn PeerStream>,
    session: Option<Session>,
}

impl PeerStream for LoggedIn {
    fn renewal(&mut self) -> Option<Box<dyn Renewal>> {
        let session = self.session.take().filter(|session| session.due.is_some())?;
        Some(Box::new(session))
    }
}

impl AsyncRead for LoggedIn {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for LoggedIn {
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
