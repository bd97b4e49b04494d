//! A connection that carries one request at a time, driven by the caller's task.

use std::sync::Arc;
use std::time::Duration;

use barnabas_runtime::network::Dialer;
use barnabas_wire::{ApiKey, Request, VersionRange};
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::link::{Link, LinkOptions};
use crate::{PeerAddress, PeerError};

/// APIs that are safe to resend after a disconnect.
const READ_ONLY: &[ApiKey] = &[
    ApiKey::Metadata,
    ApiKey::ApiVersions,
    ApiKey::DescribeAcls,
    ApiKey::DescribeClientQuotas,
    ApiKey::DescribeCluster,
    ApiKey::DescribeConfigs,
    ApiKey::DescribeQuorum,
    ApiKey::DescribeUserScramCredentials,
    ApiKey::ListPartitionReassignments,
];

/// Connects on first use, and again after any failure.
pub(super) struct SerialConnection {
    dialer: Arc<dyn Dialer>,
    options: LinkOptions,
    connect_timeout: Duration,
    link: Mutex<Option<Box<Link>>>,
}

impl SerialConnection {
    pub(super) fn new(
        dialer: Arc<dyn Dialer>,
        options: LinkOptions,
        connect_timeout: Duration,
    ) -> Self {
        Self { dialer, options, connect_timeout, link: Mutex::default() }
    }

    pub(super) async fn close(&self) {
        self.link.lock().await.take();
    }

    pub(super) async fn call<R: Request>(
        &self,
        to: &PeerAddress,
        versions: VersionRange,
        request: &R,
        limit: Duration,
    ) -> Result<R::Response, PeerError> {
        let mut idle = self.link.lock().await;
        loop {
            let may_resend = idle.is_some() && READ_ONLY.contains(&R::KEY);
            // Owning the link closes it on cancellation, when its state is unknown.
            let mut link = match idle.take() {
                Some(link) => link,
                None => Box::new(Box::pin(self.connect(to, limit)).await?),
            };
            match within(limit, link.call(versions, request)).await? {
                Ok(response) => {
                    *idle = Some(link);
                    return Ok(response);
                }
                // The broker may have stopped while the connection was idle.
                Err(PeerError::Disconnected | PeerError::Stalled(_)) if may_resend => {}
                Err(error) => return Err(error),
            }
        }
    }

    async fn connect(&self, to: &PeerAddress, limit: Duration) -> Result<Link, PeerError> {
        let stream = within(self.connect_timeout, self.dialer.dial(&to.host, to.port)).await?;
        let stream = stream.map_err(|error| PeerError::Unreachable(error.kind()))?;
        within(limit, Link::negotiate(stream, self.options.clone())).await?
    }
}

async fn within<F: Future>(limit: Duration, future: F) -> Result<F::Output, PeerError> {
    timeout(limit, future).await.map_err(|_| PeerError::Timeout(limit))
}
