//! The metrics of a pod, read through a port-forward: a NetworkPolicy may let only pods connect,
//! and not the API server.

use std::io;
use std::time::Duration;

use barnabas_runtime::network::PeerStream;
use kube::api::DynamicObject;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::time::timeout;

use super::resources::metrics_port;
use crate::error::{Error, Result};
use crate::kubernetes::Namespace;
use crate::text::printable_bytes;

/// How much of a pod's metrics is read, and how long that may take.
const BYTES_MAX: u64 = 8 << 20;
const TIME_MAX: Duration = Duration::from_secs(10);
/// A comment, as metrics may have them.
const CUT_OFF: &str = "# The rest is cut off.\n";

/// What a container of ours serves for Prometheus.
pub(super) async fn read(
    namespace: &Namespace,
    pod: &DynamicObject,
    container: &str,
) -> Result<String> {
    let read = Box::pin(async {
        let port = metrics_port(pod, container);
        let port = port.ok_or_else(|| io::Error::other("the pod has no port `http`"))?;
        ask(namespace.connect(pod, port).await?).await
    });
    let found = timeout(TIME_MAX, read).await.unwrap_or_else(|late| Err(late.into()));
    found.map_err(|error| Error::Failed(format!("the metrics: {error}")))
}

async fn ask(mut stream: Box<dyn PeerStream>) -> io::Result<String> {
    // Answers to HTTP/1.0 are not divided into chunks.
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").await?;
    let mut answer = BufReader::new(stream.take(BYTES_MAX));
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        if answer.read_line(&mut head).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    let mut fields = head.lines().filter_map(|line| line.split_once(':'));
    let length = fields.find(|(name, _)| name.eq_ignore_ascii_case("content-length"));
    let length = length.and_then(|(_, value)| value.trim().parse().ok());
    let Some(length) = length.filter(|_| head.split(' ').nth(1) == Some("200")) else {
        let status = head.lines().next().unwrap_or_default();
        return Err(io::Error::other(format!("the pod answers {status}")));
    };
    // Port-forwards report late, or not at all, that the pod has closed the connection.
    let mut rest = answer.take(length);
    let mut bytes = Vec::new();
    rest.read_to_end(&mut bytes).await?;
    let mut text = printable_bytes(&bytes);
    if rest.limit() > 0 {
        // Half a number would be a wrong one.
        text.truncate(text.rfind('\n').map_or(0, |end| end + 1));
        text.push_str(CUT_OFF);
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use tokio::io::duplex;

    use super::*;

    /// What is read of a pod that gives this answer, and leaves the connection open.
    async fn read_of(answer: String) -> io::Result<String> {
        let (near, mut far) = duplex(1 << 16);
        let pod = async move {
            let mut request = [0; 12];
            far.read_exact(&mut request).await.unwrap();
            assert_eq!(&request, b"GET /metrics");
            // Nobody may want the rest.
            let _ = far.write_all(answer.as_bytes()).await;
            far
        };
        tokio::join!(ask(Box::new(near)), pod).0
    }

    #[tokio::test]
    async fn metrics_are_read_without_waiting_for_the_end_of_the_connection() {
        let answer = "HTTP/1.0 200 OK\r\nContent-Length: 8\r\n\r\na 1\nb 2\n";
        assert_eq!(read_of(answer.to_owned()).await.unwrap(), "a 1\nb 2\n");
    }

    #[tokio::test]
    async fn too_many_metrics_are_cut_off_after_a_whole_line() {
        let lines = "a 123456\n".repeat(1 << 20);
        let answer = format!("HTTP/1.0 200 OK\r\ncontent-length: {}\r\n\r\n{lines}", lines.len());
        let read = read_of(answer).await.unwrap();
        let kept = read.strip_suffix(CUT_OFF).unwrap();
        assert!(lines.starts_with(kept) && kept.ends_with('\n'));
        assert_eq!(kept.len().div_ceil(1 << 20), 8);
    }

    #[tokio::test]
    async fn another_answer_is_the_reason_why_there_are_none() {
        let answer = "HTTP/1.0 404 Not Found\r\ncontent-length: 0\r\n\r\n";
        let error = read_of(answer.to_owned()).await.unwrap_err().to_string();
        assert_eq!(error, "the pod answers HTTP/1.0 404 Not Found");
    }
}
