//! A connection that only shows whether its peer lives, and what it supports.

use std::io;
use std::pin::pin;
use std::time::Duration;

use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::{ApiKey, VersionRange};
use tokio::time::{Instant, timeout_at};

use crate::link::{Link, LinkOptions};
use crate::versions::Advertised;
use crate::{PeerAddress, PeerError};

/// Largest answer to ApiVersions.
const FRAME_MAX: usize = 1 << 20;
/// A timer that fires so much later than it should means that this process did not run: that it
/// heard nothing meanwhile says nothing about the peer.
const LATE: Duration = Duration::from_millis(200);

/// An open connection to a node that answered once. It breaks as soon as the process ends; a
/// process that stands still leaves questions without an answer.
pub struct Probe {
    link: Link,
}

impl Probe {
    /// Connects and asks once.
    ///
    /// # Errors
    /// [`PeerError::Timeout`] without connection and answer within the limit, others when there is
    /// no connection.
    pub async fn open(
        dialer: &dyn Dialer,
        to: &PeerAddress,
        limit: Duration,
    ) -> Result<Self, PeerError> {
        within(limit, Self::over(dialer.dial(&to.host, to.port))).await
    }

    /// As [`Probe::open`], without a login: the peer may be anybody.
    ///
    /// # Errors
    /// As of [`Probe::open`].
    pub async fn open_unnamed(
        dialer: &dyn Dialer,
        to: &PeerAddress,
        limit: Duration,
    ) -> Result<Self, PeerError> {
        within(limit, Self::over(dialer.dial_unnamed(&to.host, to.port))).await
    }

    async fn over(
        dialed: impl Future<Output = io::Result<Box<dyn PeerStream>>>,
    ) -> Result<Self, PeerError> {
        let stream = dialed.await.map_err(|error| PeerError::Unreachable(error.kind()))?;
        Ok(Self { link: Link::negotiate(stream, LinkOptions::new(FRAME_MAX)).await? })
    }

    /// The levels of a feature that the peer supports, if it names the feature.
    #[must_use]
    pub fn feature(&self, name: &str) -> Option<VersionRange> {
        self.link.versions().feature(name)
    }

    /// Asks again, and proves before who this node is if the peer wants that.
    ///
    /// # Errors
    /// [`PeerError::Timeout`] without an answer within the limit, others when the connection broke.
    pub async fn ask(&mut self, limit: Duration) -> Result<(), PeerError> {
        within(limit, self.link.keep_session()).await?;
        let version = ApiKey::ApiVersions.latest_stable_version();
        let advertised = within(limit, self.link.ask_versions(version)).await?;
        match advertised {
            Advertised::Versions(_) | Advertised::AskAgain(_) => Ok(()),
        }
    }

    /// Asks again and again, with a pause between; returns why the peer does not answer any more.
    pub async fn attend(mut self, pause: Duration, limit: Duration) -> PeerError {
        loop {
            if let Err(error) = self.rest(pause).await {
                return error;
            }
            if let Err(error) = self.ask(limit).await {
                return error;
            }
        }
    }

    /// Does nothing for a while, or until the session has to be renewed.
    ///
    /// # Errors
    /// [`PeerError::Disconnected`], as soon as the connection breaks.
    async fn rest(&mut self, pause: Duration) -> Result<(), PeerError> {
        let end = Instant::now() + pause;
        let end = self.link.renewal_due().map_or(end, |due| due.min(end));
        match timeout_at(end, self.link.fill()).await {
            Ok(Ok(())) => Err(PeerError::Correlation),
            Ok(Err(error)) => Err(error),
            Err(_) => Ok(()),
        }
    }
}

/// Waits so long for an answer, and once more whenever this process itself stood still meanwhile.
async fn within<T>(
    limit: Duration,
    answer: impl Future<Output = Result<T, PeerError>>,
) -> Result<T, PeerError> {
    let mut answer = pin!(answer);
    loop {
        let due = Instant::now() + limit;
        match timeout_at(due, &mut answer).await {
            Ok(answer) => return answer,
            Err(_) if due.elapsed() > LATE => {}
            Err(_) => return Err(PeerError::Timeout(limit)),
        }
    }
}

impl std::fmt::Debug for Probe {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Probe").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    const LIMIT: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn no_answer_in_time_is_a_timeout() {
        let begun = Instant::now();
        let answer = within(LIMIT, std::future::pending::<Result<(), PeerError>>()).await;
        assert_eq!(answer, Err(PeerError::Timeout(LIMIT)));
        assert!(begun.elapsed() < LIMIT + LATE);
    }

    #[tokio::test(start_paused = true)]
    async fn silence_does_not_count_while_this_process_stands_still() {
        let (sender, receiver) = oneshot::channel();
        let answer = async { receiver.await.map_err(|_| PeerError::Disconnected) };
        let waiting = tokio::spawn(within(LIMIT, answer));
        tokio::task::yield_now().await;
        tokio::time::advance(LIMIT * 5).await;
        tokio::task::yield_now().await;
        sender.send(()).unwrap();
        assert_eq!(waiting.await.unwrap(), Ok(()));
    }
}
