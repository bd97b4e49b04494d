//! A connection to one peer, opened when it is needed and opened again when it broke.

use std::sync::Arc;
use std::time::Duration;

use backon::{BackoffBuilder, ExponentialBuilder};
use barnabas_runtime::machine;
use barnabas_runtime::network::Dialer;
use barnabas_wire::{Request, VersionRange};
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use crate::job::Job;
use crate::link::LinkOptions;
use crate::progress::{Progress, Timeout};
use crate::setup::{SETUP, Setup};
use crate::versions::stable_versions;
use crate::{PeerAddress, PeerError};

/// Requests that may wait to be sent; senders wait beyond.
const QUEUE: usize = 64;
/// The reconnect backoff is shorter than Kafka's 50 ms to 1 s, because failover waits for nodes
/// that restart.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_millis(200);

/// A pipelined connection to one peer. Its task ends when this is dropped.
#[derive(Debug)]
pub struct PeerConnection {
    jobs: mpsc::Sender<Job>,
    client_id: String,
    progress: Arc<Progress>,
}

impl PeerConnection {
    /// A connection that is opened by its first request. `max_frame` bounds responses, in bytes.
    #[must_use]
    pub fn new(
        dialer: Arc<dyn Dialer>,
        to: PeerAddress,
        client_id: String,
        max_frame: usize,
    ) -> Self {
        let setup = dialer.timeouts().setup.unwrap_or(SETUP);
        Self::spawn(Setup::new(dialer, to, LinkOptions::new(max_frame), setup), client_id)
    }

    pub(crate) fn spawn(setup: Setup, client_id: String) -> Self {
        let (jobs, queue) = mpsc::channel(QUEUE);
        let progress = Arc::default();
        machine::spawn(run(setup, queue, Arc::clone(&progress)));
        Self { jobs, client_id, progress }
    }

    /// Whether a response has begun to arrive and is not complete.
    #[must_use]
    pub fn is_receiving(&self) -> bool {
        self.progress.is_receiving()
    }

    /// Sends a request in the highest version that both sides know, and waits for the response.
    /// `limit` is the longest time in which the connection may make no progress, sending or
    /// receiving. It does not bound the whole transfer.
    ///
    /// # Errors
    /// [`PeerError`]. While the pause after a failed attempt to connect lasts, at once with that
    /// attempt's error.
    pub async fn call<R: Request + Send + 'static>(
        &self,
        request: R,
        limit: Duration,
    ) -> Result<R::Response, PeerError> {
        self.call_in(stable_versions(R::KEY), request, limit).await
    }

    /// As [`PeerConnection::call`], in a version of the range.
    ///
    /// # Errors
    /// [`PeerError`].
    pub async fn call_in<R: Request + Send + 'static>(
        &self,
        versions: VersionRange,
        request: R,
        limit: Duration,
    ) -> Result<R::Response, PeerError> {
        let (reply, answer) = oneshot::channel();
        let timeout = Timeout { since: Instant::now(), limit };
        let job = Job::new(request, versions, self.client_id.clone(), timeout, reply);
        let answered = async {
            self.jobs.send(job).await.map_err(|_| PeerError::Disconnected)?;
            answer.await.map_err(|_| PeerError::Disconnected)?
        };
        let frame = tokio::select! {
            biased;
            answer = answered => answer?,
            () = self.progress.expired(timeout) => return Err(PeerError::Timeout(limit)),
        };
        frame.decode::<R>()
    }
}

/// Exponential delays without jitter, which keeps simulations deterministic.
pub(crate) fn reconnect_backoff() -> impl Iterator<Item = Duration> {
    ExponentialBuilder::new()
        .with_min_delay(BACKOFF_MIN)
        .with_max_delay(BACKOFF_MAX)
        .without_max_times()
        .build()
        // Removes the rounding error of backon's `f32` arithmetic.
        .map(|delay| Duration::from_millis((delay.as_secs_f64() * 1e3).round() as u64))
}

async fn run(mut setup: Setup, mut jobs: mpsc::Receiver<Job>, progress: Arc<Progress>) {
    let mut backoff = reconnect_backoff();
    // The last connect error, and the earliest time for another attempt.
    let mut failure: Option<(PeerError, Instant)> = None;
    loop {
        let (link, first) = tokio::select! {
            biased;
            link = setup.opened_late() => (link, None),
            job = jobs.recv() => {
                let Some(job) = job else { return };
                if let Some((error, retry_at)) = failure && Instant::now() < retry_at {
                    job.fail(error);
                    continue;
                }
                match setup.open().await {
                    Ok(link) => (link, Some(job)),
                    Err(error) => {
                        tracing::debug!(peer = %setup.peer(), %error, "cannot connect");
                        failure = backoff.next().map(|delay| (error, Instant::now() + delay));
                        job.fail(error);
                        continue;
                    }
                }
            }
        };
        (backoff, failure) = (reconnect_backoff(), None);
        progress.record();
        let Some(error) = link.serve(first, &mut jobs, &progress).await else { return };
        progress.set_receiving(false);
        tracing::debug!(peer = %setup.peer(), %error, "connection lost");
    }
}
