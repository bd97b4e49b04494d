//! Fake kubelet volume metrics, read from a real file system as the kubelet does.

use std::io;
use std::path::{Path, PathBuf};

use barnabas_testkit::error::Result;
use barnabas_testkit::prometheus::ScrapeTarget;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

/// The namespace of the broker.
pub(super) const NAMESPACE: &str = "here";
/// Named after the broker's pod, which is how the alert links the two.
const CLAIM: &str = "data-alone-0";
/// HTTP response head. Closing the connection terminates the body.
const HEAD: &str = "HTTP/1.1 200 OK\r\nContent-Type: text/plain; version=0.0.4\r\n\
    Connection: close\r\n\r\n";

/// Serves metrics in the place of a kubelet, until it is dropped.
pub(super) struct Kubelet {
    address: String,
    _runtime: Runtime,
}

impl Kubelet {
    /// Serves metrics for the volume mounted at `volume`.
    pub(super) fn start(volume: &Path) -> Result<Self> {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).enable_all().build()?;
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0"))?;
        let address = listener.local_addr()?.to_string();
        let volume = volume.to_owned();
        runtime.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                // Prometheus repeats a scrape that fails.
                tokio::spawn(respond(stream, volume.clone()));
            }
        });
        Ok(Self { address, _runtime: runtime })
    }

    pub(super) fn target(&self) -> ScrapeTarget {
        let (address, namespace) = (self.address.clone(), NAMESPACE.to_owned());
        ScrapeTarget { address, namespace, ..ScrapeTarget::default() }
    }
}

async fn respond(stream: TcpStream, volume: PathBuf) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    // Closing with unread bytes resets the connection and loses the response.
    let mut request = String::new();
    while stream.read_line(&mut request).await? > "\r\n".len() {}
    let text = format!("{HEAD}{}", metrics(&volume)?);
    stream.write_all(text.as_bytes()).await
}

fn metrics(volume: &Path) -> io::Result<String> {
    let found = rustix::fs::statvfs(volume)?;
    let (available, capacity) = (found.f_bavail * found.f_frsize, found.f_blocks * found.f_frsize);
    let labels = format!("namespace=\"{NAMESPACE}\",persistentvolumeclaim=\"{CLAIM}\"");
    Ok(format!(
        "kubelet_volume_stats_available_bytes{{{labels}}} {available}\n\
         kubelet_volume_stats_capacity_bytes{{{labels}}} {capacity}\n"
    ))
}
