//! A connection that its only caller drives, one request at a time.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use barnabas_runtime::network::Dialer;
use barnabas_wire::{Request, VersionRange};
use tokio::time::{Instant, Sleep, sleep, timeout_at};

use crate::link::{Link, LinkOptions};
use crate::progress::{Timeout, TransferProgress};
use crate::setup::{Connector, SETUP_TIMEOUT};
use crate::{PeerAddress, PeerError};

/// Like [`crate::PeerConnection`], but without a task, a queue or a reconnect backoff.
pub struct ExclusiveConnection {
    connector: Connector,
    link: Option<Link>,
    client_id: String,
    progress: Arc<TransferProgress>,
    timer: Pin<Box<Sleep>>,
}

impl ExclusiveConnection {
    /// A connection that is opened by its first request. `max_frame` bounds responses, in bytes.
    #[must_use]
    pub fn new(
        dialer: Arc<dyn Dialer>,
        to: PeerAddress,
        client_id: String,
        max_frame: usize,
    ) -> Self {
        let setup = dialer.timeouts().setup.unwrap_or(SETUP_TIMEOUT);
        let connector = Connector::new(dialer, to, LinkOptions::new(max_frame), setup);
        Self::with_connector(connector, client_id, setup)
    }

    pub(crate) fn with_connector(connector: Connector, client_id: String, setup: Duration) -> Self {
        let timer = Box::pin(sleep(setup));
        Self { connector, link: None, client_id, progress: Arc::default(), timer }
    }

    /// Returns a function that reports, during a call, whether the response is partially received.
    pub fn receiving(&self) -> impl Fn() -> bool + Send + Sync + use<> {
        let progress = Arc::clone(&self.progress);
        move || progress.is_receiving()
    }

    /// Sends a request and waits for the response. Once connected, `limit` bounds the time without
    /// progress in either direction.
    ///
    /// # Errors
    ///
    /// Fails if no valid response arrives. The next call then reconnects, as after a cancellation.
    pub async fn call<R: Request>(
        &mut self,
        versions: VersionRange,
        request: &R,
        limit: Duration,
    ) -> Result<R::Response, PeerError> {
        let progress = &*self.progress;
        progress.set_receiving(false);
        let mut link = match self.link.take() {
            Some(link) => link,
            None => self.connector.open().await?,
        };
        let timeout = Timeout { since: Instant::now(), limit };
        let response = tokio::select! {
            biased;
            response = link.call_as(&self.client_id, versions, request, progress) => response?,
            () = progress.expired_with(timeout, self.timer.as_mut()) => {
                return Err(PeerError::Timeout(limit));
            }
        };
        self.link = Some(link);
        Ok(response)
    }

    /// Continues a slow connection attempt between calls. Closes the socket when the peer does, or
    /// when its SASL session needs renewal. Cancel safe; never completes.
    pub async fn idle(&mut self) {
        loop {
            let Some(link) = &mut self.link else {
                self.link = Some(self.connector.opened_late().await);
                continue;
            };
            // Unrequested bytes also end the connection.
            let _ended = match link.renewal_due() {
                Some(due) => timeout_at(due, link.fill()).await,
                None => Ok(link.fill().await),
            };
            self.link = None;
        }
    }
}
