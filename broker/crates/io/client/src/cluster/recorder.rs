//! Records why connections failed.

use std::collections::BTreeMap;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream, Reauthentication};
use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

type Address = (String, u16);
type Failures = Arc<Mutex<BTreeMap<Address, Arc<io::Error>>>>;

/// A dialer that stores the last I/O error for each address, because `PeerError` keeps only the
/// error kind.
#[derive(Debug)]
pub(super) struct ErrorRecorder {
    inner: Arc<dyn Dialer>,
    failed: Failures,
}

impl ErrorRecorder {
    pub(super) fn new(inner: Arc<dyn Dialer>) -> Self {
        Self { inner, failed: Failures::default() }
    }

    /// Returns the error of the last connection to an address, if any.
    pub(super) fn last(&self, host: &str, port: u16) -> Option<Arc<io::Error>> {
        self.failed.lock().unpoisoned().get(&(host.to_owned(), port)).cloned()
    }
}

impl Dialer for ErrorRecorder {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let address = (host.to_owned(), port);
        Box::pin(async move {
            let dialed = self.inner.dial(&address.0, port).await;
            let stream = dialed.map_err(|error| record(&self.failed, &address, error))?;
            self.failed.lock().unpoisoned().remove(&address);
            let failed = Arc::clone(&self.failed);
            Ok(Box::new(RecordingStream { stream, address, failed }) as Box<dyn PeerStream>)
        })
    }
}

/// Stores `error` and returns a wrapper of the same kind.
fn record(failed: &Failures, address: &Address, error: io::Error) -> io::Error {
    let error = Arc::new(error);
    failed.lock().unpoisoned().insert(address.clone(), Arc::clone(&error));
    io::Error::new(error.kind(), error)
}

/// Records read errors. With TLS 1.3, a broker rejects a client certificate only after the client
/// has finished its handshake.
struct RecordingStream {
    stream: Box<dyn PeerStream>,
    address: Address,
    failed: Failures,
}

impl PeerStream for RecordingStream {
    fn reauthentication(&mut self) -> Option<Box<dyn Reauthentication>> {
        self.stream.reauthentication()
    }
}

impl AsyncRead for RecordingStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = Pin::new(&mut self.stream).poll_read(context, buffer);
        read.map_err(|error| record(&self.failed, &self.address, error))
    }
}

impl AsyncWrite for RecordingStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
