//! Reads request bodies within the limits.

use std::pin::Pin;
use std::time::Duration;

use bytes::{Buf, Bytes};
use futures::{Stream, StreamExt, TryStreamExt};
use hyper::HeaderMap;
use hyper::header::{CONTENT_ENCODING, CONTENT_LENGTH, EXPECT};
use tokio::time::timeout;

use crate::{ApiError, HttpLimits};

/// Limits on discarding the body of a rejected request.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(2);
const DISCARD_BYTES_MAX: usize = 128 << 20;

pub(crate) struct RequestBody {
    chunks: Pin<Box<dyn Stream<Item = Result<Bytes, warp::Error>> + Send>>,
    has_started: bool,
}

impl RequestBody {
    pub(crate) fn new<B: Buf>(
        chunks: impl Stream<Item = Result<B, warp::Error>> + Send + 'static,
    ) -> Self {
        let chunks = chunks.map_ok(|mut chunk| chunk.copy_to_bytes(chunk.remaining()));
        Self { chunks: Box::pin(chunks.fuse()), has_started: false }
    }

    /// Calls `reserve` with the total size before it buffers each chunk.
    pub(crate) async fn read(
        &mut self,
        limits: &HttpLimits,
        mut reserve: impl FnMut(usize) -> Result<(), ApiError>,
    ) -> Result<Bytes, ApiError> {
        self.has_started = true;
        let collect = async {
            let mut body = Vec::new();
            while let Some(chunk) = self.chunks.next().await {
                let malformed =
                    |_| ApiError::new(400, "The request body is truncated or malformed.");
                let chunk = chunk.map_err(malformed)?;
                reserve(check_length(body.len() + chunk.len(), limits)?)?;
                body.extend_from_slice(&chunk);
            }
            Ok(body.into_boxed_slice().into())
        };
        timeout(limits.transfer_timeout, collect).await.unwrap_or_else(|_| {
            let ms = limits.transfer_timeout.as_millis();
            let message = format!(
                "The request body took longer than {ms} ms (http.api.transfer.timeout.ms). Send \
                 smaller requests."
            );
            Err(ApiError::new(408, message))
        })
    }

    /// Most clients read the response only after sending the whole body. Closing earlier would show
    /// them a connection reset instead of the error.
    pub(crate) async fn discard(mut self, headers: &HeaderMap) {
        if headers.contains_key(EXPECT) && !self.has_started {
            return;
        }
        let discard = async {
            let mut bytes = 0;
            while bytes < DISCARD_BYTES_MAX
                && let Some(Ok(chunk)) = self.chunks.next().await
            {
                bytes += chunk.len();
            }
        };
        // hyper closes the connection if part of the body remains.
        let _ = timeout(DISCARD_TIMEOUT, discard).await;
    }
}

/// Checks the body's headers and returns `Content-Length`, or 0 without it.
pub(crate) fn declared_length(headers: &HeaderMap, limits: &HttpLimits) -> Result<usize, ApiError> {
    if headers.get(CONTENT_ENCODING).is_some_and(|encoding| encoding != "identity") {
        let message = "Content-Encoding is not supported. Send the body uncompressed.";
        return Err(ApiError::new(415, message));
    }
    let length = headers.get(CONTENT_LENGTH).and_then(|it| it.to_str().ok()?.parse().ok());
    check_length(length.unwrap_or(0), limits)
}

fn check_length(bytes: usize, limits: &HttpLimits) -> Result<usize, ApiError> {
    let max = limits.max_request_bytes;
    if bytes <= max {
        return Ok(bytes);
    }
    let message = format!(
        "The request body exceeds {max} bytes (http.api.max.request.bytes). Split the request."
    );
    Err(ApiError::new(413, message))
}
