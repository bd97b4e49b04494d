//! A connection to one peer, opened when it is needed and opened again when it broke.

use std::sync::Arc;
use std::time::Duration;

use barnabas_runtime::machine;
use barnabas_runtime::network::Dialer;
use barnabas_wire::{Decoder, Message, Request, ResponseHeader, VersionRange};
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use crate::backoff::Backoff;
use crate::job::{Job, ResponseFrame};
use crate::progress::{Progress, Timeout};
use crate::setup::{SETUP, Setup};
use crate::{PeerAddress, PeerError};

/// Requests that may wait to be sent; senders wait beyond.
const QUEUE: usize = 64;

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
        Self::with_setup_limit(dialer, to, client_id, max_frame, setup)
    }

    /// The same with another limit on the time that a connection takes to come about.
    #[must_use]
    pub fn with_setup_limit(
        dialer: Arc<dyn Dialer>,
        to: PeerAddress,
        client_id: String,
        max_frame: usize,
        setup: Duration,
    ) -> Self {
        let (jobs, queue) = mpsc::channel(QUEUE);
        let progress = Arc::default();
        machine::spawn(run(Setup::new(dialer, to, max_frame, setup), queue, Arc::clone(&progress)));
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
        let VersionRange { min, .. } = R::KEY.versions();
        let versions = VersionRange { min, max: R::KEY.latest_stable_version() };
        self.call_in(versions, request, limit).await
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
        let ResponseFrame { version, frame } = tokio::select! {
            biased;
            answer = answered => answer?,
            () = self.progress.expired(timeout) => return Err(PeerError::Timeout(limit)),
        };
        let mut body = Decoder::new(frame);
        ResponseHeader::decode(&mut body, R::KEY, version)?;
        Ok(R::Response::decode(&mut body, version)?)
    }
}

async fn run(mut setup: Setup, mut jobs: mpsc::Receiver<Job>, progress: Arc<Progress>) {
    let mut backoff = Backoff::default();
    loop {
        let (link, first) = tokio::select! {
            biased;
            link = setup.opened_late() => (link, None),
            job = jobs.recv() => {
                let Some(job) = job else { return };
                if let Some(error) = backoff.refusal() {
                    job.fail(error);
                    continue;
                }
                match setup.open().await {
                    Ok(link) => (link, Some(job)),
                    Err(error) => {
                        tracing::debug!(peer = %setup.peer(), %error, "cannot connect");
                        backoff.failed(error);
                        job.fail(error);
                        continue;
                    }
                }
            }
        };
        backoff.succeeded();
        progress.record();
        let Some(error) = link.serve(first, &mut jobs, &progress).await else { return };
        progress.set_receiving(false);
        tracing::debug!(peer = %setup.peer(), %error, "connection lost");
    }
}
