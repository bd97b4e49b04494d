//! Scrapes a pod's metrics through a port-forward, because a NetworkPolicy may block the API
//! server's proxy.

use std::io;
use std::time::Duration;

use barnabas_http::exchange::{Connection, error_chain};
use barnabas_runtime::network::PeerStream;
use bytes::Bytes;
use hyper::{Request, StatusCode};
use kube::api::DynamicObject;
use tokio::time::timeout;

use super::resources::metrics_port;
use crate::error::{Error, Result};
use crate::kubernetes::Namespace;
use crate::text::printable_bytes;

/// Size and time limits of a scrape.
const BYTES_MAX: usize = 8 << 20;
const SCRAPE_TIMEOUT: Duration = Duration::from_secs(10);
/// A Prometheus comment that marks truncated output.
const TRUNCATED: &str = "# Output truncated.\n";

/// Scrapes a broker or operator container.
pub(super) async fn read(
    namespace: &Namespace,
    pod: &DynamicObject,
    container: &str,
) -> Result<String> {
    let read = Box::pin(async {
        let port = metrics_port(pod, container);
        let port = port.ok_or_else(|| io::Error::other("the pod has no port `http`"))?;
        scrape(namespace.connect(pod, port).await?).await
    });
    let found = timeout(SCRAPE_TIMEOUT, read).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
    found.map_err(|error| Error::Failed(format!("failed to scrape metrics: {error}")))
}

async fn scrape(stream: Box<dyn PeerStream>) -> io::Result<String> {
    let failure = |error: hyper::Error| io::Error::other(error_chain(&error));
    let request = Request::get("/metrics").header("host", "localhost");
    let request = request.body(Bytes::new()).map_err(io::Error::other)?;
    let mut connection = Connection::open(stream).await.map_err(failure)?;
    let (head, mut body) = connection.send(request, BYTES_MAX).await.map_err(failure)?.into_parts();
    if head.status != StatusCode::OK {
        let message = format!("unexpected response: {:?} {}", head.version, head.status);
        return Err(io::Error::other(message));
    }
    let mut bytes = Vec::new();
    let is_truncated = loop {
        match body.chunk().await {
            Ok(Some(chunk)) => bytes.extend_from_slice(&chunk),
            end => break end.is_err(),
        }
    };
    let mut text = printable_bytes(&bytes);
    if is_truncated {
        // Drop the partial line, whose value would be wrong.
        text.truncate(text.rfind('\n').map_or(0, |end| end + 1));
        text.push_str(TRUNCATED);
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    /// Scrapes a mock pod that sends `response` and keeps the connection open.
    async fn scrape_mock(response: String) -> io::Result<String> {
        let (near, mut far) = duplex(1 << 16);
        let pod = async move {
            let mut request = [0; 12];
            far.read_exact(&mut request).await.unwrap();
            assert_eq!(&request, b"GET /metrics");
            // The client may stop reading early.
            let _ = far.write_all(response.as_bytes()).await;
            far
        };
        tokio::join!(scrape(Box::new(near)), pod).0
    }

    #[tokio::test]
    async fn does_not_wait_for_eof() {
        let response = "HTTP/1.0 200 OK\r\nContent-Length: 8\r\n\r\na 1\nb 2\n";
        assert_eq!(scrape_mock(response.to_owned()).await.unwrap(), "a 1\nb 2\n");
    }

    #[tokio::test]
    async fn truncates_at_line_boundary() {
        let lines = "a 123456\n".repeat(1 << 20);
        let response = format!("HTTP/1.0 200 OK\r\ncontent-length: {}\r\n\r\n{lines}", lines.len());
        let read = scrape_mock(response).await.unwrap();
        let body = read.strip_suffix(TRUNCATED).unwrap();
        assert!(lines.starts_with(body) && body.ends_with('\n'));
        assert_eq!(body.len().div_ceil(1 << 20), 8);
    }

    #[tokio::test]
    async fn reports_http_error_status() {
        let response = "HTTP/1.0 404 Not Found\r\ncontent-length: 0\r\n\r\n";
        let error = scrape_mock(response.to_owned()).await.unwrap_err().to_string();
        assert_eq!(error, "unexpected response: HTTP/1.0 404 Not Found");
    }
}
