//! Size-bounded HTTP/1.1 exchanges. The caller opens the stream and applies the timeout. No tasks
//! are spawned: a request drives its own connection.

use std::error::Error;
use std::iter;
use std::pin::{Pin, pin};
use std::task::{Context, Waker};

use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};

/// Size of the read buffer, which limits the response head.
const HEAD_BYTES_MAX: usize = 64 << 10;

/// Performs the I/O of a connection. `None` once the connection has closed.
type Driver<S> = Option<Box<http1::Connection<TokioIo<S>, Full<Bytes>>>>;

/// A client connection, for one request at a time.
pub struct Connection<S: AsyncRead + AsyncWrite> {
    sender: http1::SendRequest<Full<Bytes>>,
    driver: Driver<S>,
}

/// A response body, received on demand.
pub struct Body<'a, S: AsyncRead + AsyncWrite> {
    driver: &'a mut Driver<S>,
    incoming: Incoming,
    received_bytes: usize,
    bytes_max: usize,
}

/// Failure to receive a [`Body`].
#[derive(Debug)]
pub enum BodyError {
    /// The connection failed, or the encoding is malformed.
    Connection(hyper::Error),
    /// The body exceeds the size limit.
    Size,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Connection<S> {
    /// Starts HTTP on an open stream.
    pub async fn open(stream: S) -> hyper::Result<Self> {
        let mut builder = http1::Builder::new();
        builder.max_buf_size(HEAD_BYTES_MAX);
        let (sender, driver) = builder.handshake(TokioIo::new(stream)).await?;
        Ok(Self { sender, driver: Some(Box::new(driver)) })
    }

    /// Sends a request and waits for the response head. `bytes_max` limits the response body.
    pub async fn send(
        &mut self,
        request: Request<Bytes>,
        bytes_max: usize,
    ) -> hyper::Result<Response<Body<'_, S>>> {
        let driver = &mut self.driver;
        let response = drive(driver, self.sender.send_request(request.map(Full::new))).await?;
        let (head, incoming) = response.into_parts();
        Ok(Response::from_parts(head, Body { driver, incoming, received_bytes: 0, bytes_max }))
    }

    /// Returns a used connection if it can send another request.
    #[must_use]
    pub fn reuse(mut self) -> Option<Self> {
        let state = Pin::new(self.driver.as_mut()?).poll(&mut Context::from_waker(Waker::noop()));
        (state.is_pending() && self.sender.is_ready()).then_some(self)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Body<'_, S> {
    /// Receives the next chunk, or `None` at the end. Trailers are ignored.
    pub async fn chunk(&mut self) -> Result<Option<Bytes>, BodyError> {
        let frame = drive(self.driver, self.incoming.frame()).await.transpose();
        let chunk = frame.map_err(BodyError::Connection)?.and_then(|it| it.into_data().ok());
        self.received_bytes += chunk.as_ref().map_or(0, Bytes::len);
        if self.received_bytes > self.bytes_max { Err(BodyError::Size) } else { Ok(chunk) }
    }

    /// Receives the rest of the body.
    pub async fn bytes(mut self) -> Result<Bytes, BodyError> {
        let mut received = Vec::new();
        while let Some(chunk) = self.chunk().await? {
            received.extend_from_slice(&chunk);
        }
        Ok(received.into())
    }
}

/// Formats an error with its causes, which hyper's messages omit.
#[must_use]
pub fn error_chain(error: &dyn Error) -> String {
    let causes = iter::successors(Some(error), |&error| error.source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

async fn drive<S, T>(driver: &mut Driver<S>, work: impl Future<Output = T>) -> T
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let mut work = pin!(work);
    if let Some(connection) = driver.as_mut() {
        tokio::select! {
            biased;
            output = &mut work => return output,
            _ = connection => {}
        }
    }
    // Fails a request that was never sent. Received data can still be read.
    *driver = None;
    work.await
}
