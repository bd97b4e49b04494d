//! Opens connections: TCP, TLS, SASL and ApiVersions.
//!
//! A request waits only briefly for a connection, because failover depends on detecting dead peers
//! quickly. A distant or busy peer needs longer, so one attempt that timed out continues in the
//! background and serves a later request.

use std::sync::Arc;
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_runtime::network::Dialer;
use futures::future::BoxFuture;
use tokio::time::{sleep, timeout};

use crate::link::{Link, LinkOptions};
use crate::{PeerAddress, PeerError};

/// How long a request waits for a connection unless `socket.connection.setup.timeout.ms` is set.
/// Kafka's default of 10 s is longer than a fail-over may take.
pub(crate) const SETUP_TIMEOUT: Duration = Duration::from_secs(2);
/// How long an attempt may take in total unless `socket.connection.setup.timeout.max.ms` is set.
const SETUP_TIMEOUT_MAX: Duration = Duration::from_secs(30);

type Attempt = BoxFuture<'static, Result<Link, PeerError>>;

/// The connection attempts to one peer.
pub(crate) struct Connector {
    dialer: Arc<dyn Dialer>,
    to: PeerAddress,
    options: LinkOptions,
    limit: Duration,
    /// An attempt that has outlived its request.
    slow: Option<Attempt>,
}

impl Connector {
    pub(crate) fn new(
        dialer: Arc<dyn Dialer>,
        to: PeerAddress,
        options: LinkOptions,
        limit: Duration,
    ) -> Self {
        Self { dialer, to, options, limit, slow: None }
    }

    pub(crate) fn peer(&self) -> &PeerAddress {
        &self.to
    }

    /// Starts a new attempt, and returns its result or the success of the slow one.
    pub(crate) async fn open(&mut self) -> Result<Link, PeerError> {
        let (mut attempt, limit) = (self.attempt(), self.limit);
        tokio::select! {
            biased;
            link = self.opened_late() => Ok(link),
            opened = &mut attempt => {
                self.slow = None;
                opened
            }
            () = sleep(limit) => {
                if self.slow.is_none() && !is_seeded(Bug::LimitWholeFetch) {
                    self.slow = Some(attempt);
                }
                Err(PeerError::Timeout(limit))
            }
        }
    }

    /// Completes only if the slow attempt succeeds. Cancel safe.
    pub(crate) async fn opened_late(&mut self) -> Link {
        if let Some(slow) = &mut self.slow {
            let opened = slow.await;
            self.slow = None;
            if let Ok(link) = opened {
                return link;
            }
        }
        std::future::pending().await
    }

    fn attempt(&self) -> Attempt {
        let (dialer, to, options) =
            (Arc::clone(&self.dialer), self.to.clone(), self.options.clone());
        let longest = self.limit.max(dialer.timeouts().setup_max.unwrap_or(SETUP_TIMEOUT_MAX));
        let open = async move {
            let dialed = dialer.dial(&to.host, to.port).await;
            let stream = dialed.map_err(|error| PeerError::Unreachable(error.kind()))?;
            Link::negotiate(stream, options).await
        };
        Box::pin(
            async move { timeout(longest, open).await.unwrap_or(Err(PeerError::Timeout(longest))) },
        )
    }
}
