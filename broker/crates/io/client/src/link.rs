//! An open connection: requests go out as they come, answers come back in order.

use std::collections::VecDeque;
use std::time::Duration;

use barnabas_runtime::network::{PeerStream, Renewal};
use barnabas_wire::{Request, VersionRange, encode_request};
use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncWriteExt, WriteHalf};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};

use crate::job::{Job, ResponseFrame};
use crate::progress::{Progress, Timeout};
use crate::reader::FrameReader;
use crate::versions::{self, Advertised, Versions};
use crate::{PeerError, ResponseBudget};

/// Requests without an answer; further ones wait in the queue.
const IN_FLIGHT_MAX: usize = 64;
/// How long a peer may take for each step of a renewal, beside the requests before it.
const RENEWAL_STEP: Duration = Duration::from_secs(2);

/// A request that was sent.
struct Sent {
    version: i16,
    correlation_id: i32,
    timeout: Timeout,
    /// None for a step of a renewal.
    reply: Option<oneshot::Sender<Result<ResponseFrame, PeerError>>>,
}

#[derive(Clone, Debug)]
pub(super) struct LinkOptions {
    /// The client software name in ApiVersions requests (KIP-511).
    pub(super) software: &'static str,
    /// The maximum response size, in bytes.
    pub(super) max_frame: usize,
    pub(super) budget: Option<ResponseBudget>,
}

impl LinkOptions {
    pub(super) fn new(max_frame: usize) -> Self {
        Self { software: "barnabas", max_frame, budget: None }
    }
}

pub(super) struct Link {
    software: &'static str,
    reader: FrameReader,
    writer: WriteHalf<Box<dyn PeerStream>>,
    output: BytesMut,
    in_flight: VecDeque<Sent>,
    next_correlation_id: i32,
    versions: Versions,
    /// What the peer wants to hear again from time to time.
    renewal: Option<Box<dyn Renewal>>,
    /// Whether that is on its way: nothing else may be asked meanwhile.
    is_renewing: bool,
}

/// What happened next.
enum Turn {
    Job(Option<Job>),
    Read,
    Written,
    Late(Timeout),
    /// The renewal has to begin.
    Due,
    Broken(PeerError),
}

impl Link {
    /// Asks a new connection for its versions.
    pub(super) async fn negotiate(
        mut stream: Box<dyn PeerStream>,
        options: LinkOptions,
    ) -> Result<Self, PeerError> {
        let renewal = stream.renewal();
        let (reader, writer) = tokio::io::split(stream);
        let mut link = Self {
            software: options.software,
            reader: FrameReader::new(reader, options.max_frame, options.budget.clone()),
            writer,
            output: BytesMut::new(),
            in_flight: VecDeque::new(),
            next_correlation_id: 0,
            versions: Versions::default(),
            renewal,
            is_renewing: false,
        };
        let newest = barnabas_wire::ApiKey::ApiVersions.latest_stable_version();
        link.versions = match link.ask_versions(newest).await? {
            Advertised::Versions(versions) => versions,
            Advertised::AskAgain(version) => match link.ask_versions(version).await? {
                Advertised::Versions(versions) => versions,
                Advertised::AskAgain(_) => {
                    return Err(PeerError::Unsupported(barnabas_wire::ApiKey::ApiVersions));
                }
            },
        };
        if options.budget.is_some() {
            // The peer controls the size of this list, which would outlive its reservation.
            link.versions.clear_features();
        }
        Ok(link)
    }

    /// Sends one request and reads its response. The link is unusable after an error or a
    /// cancellation.
    pub(super) async fn call<R: Request>(
        &mut self,
        versions: VersionRange,
        request: &R,
    ) -> Result<R::Response, PeerError> {
        self.keep_session().await?;
        let version =
            self.versions.common(R::KEY, versions).ok_or(PeerError::Unsupported(R::KEY))?;
        let id = self.correlation_id();
        let request = encode_request(version, id, Some(self.software), request)?.bytes;
        let response = self.exchange(&request, version).await?;
        if correlation_id(&response.frame) != Some(id) {
            return Err(PeerError::Correlation);
        }
        response.decode::<R>()
    }

    /// The versions that the peer has advertised.
    pub(super) fn versions(&self) -> &Versions {
        &self.versions
    }

    pub(super) async fn ask_versions(&mut self, version: i16) -> Result<Advertised, PeerError> {
        let response = self.exchange(&versions::question(self.software, version)?, version).await?;
        versions::decode_answer(response.frame, version)
    }

    async fn exchange(&mut self, request: &[u8], version: i16) -> Result<ResponseFrame, PeerError> {
        self.writer.write_all(request).await.map_err(|_| PeerError::Disconnected)?;
        self.writer.flush().await.map_err(|_| PeerError::Disconnected)?;
        loop {
            if let Some((frame, reservation)) = self.reader.next_frame()? {
                return Ok(ResponseFrame { version, frame, reservation });
            }
            self.fill().await?;
        }
    }

    pub(super) async fn fill(&mut self) -> Result<(), PeerError> {
        self.reader.fill().await
    }

    /// When the next renewal has to begin, if there is one.
    pub(super) fn renewal_due(&self) -> Option<Instant> {
        self.renewal.as_ref().and_then(|renewal| renewal.due())
    }

    /// Renews the session if it is time, on a connection without requests in flight.
    pub(super) async fn keep_session(&mut self) -> Result<(), PeerError> {
        if self.renewal_due().is_none_or(|due| Instant::now() < due) {
            return Ok(());
        }
        self.renew(None)?;
        while self.is_renewing {
            let sent = self.writer.write_all_buf(&mut self.output).await;
            sent.map_err(|_| PeerError::Disconnected)?;
            self.fill().await?;
            self.answer()?;
        }
        Ok(())
    }

    /// Works until the connection breaks or nobody has anything to ask any more (`None`).
    pub(super) async fn serve(
        mut self,
        first: Option<Job>,
        jobs: &mut mpsc::Receiver<Job>,
        progress: &Progress,
    ) -> Option<PeerError> {
        if let Some(first) = first {
            self.send(first);
        }
        let mut was_blocked = false;
        loop {
            let error = match self.turn(jobs, progress).await {
                Turn::Job(Some(job)) => {
                    self.send(job);
                    continue;
                }
                Turn::Job(None) if self.in_flight.is_empty() => return None,
                Turn::Job(None) => continue,
                Turn::Written => {
                    // A request that fits into the socket's buffer proves nothing about the peer.
                    if std::mem::replace(&mut was_blocked, !self.output.is_empty()) {
                        progress.record();
                    }
                    continue;
                }
                Turn::Read => {
                    progress.record();
                    let answered = self.answer();
                    progress.set_receiving(self.reader.is_partial());
                    match answered {
                        // Nobody waits for the rest of this response.
                        Ok(()) if jobs.is_closed() && self.reader.is_partial() => return None,
                        Ok(()) => continue,
                        Err(error) => error,
                    }
                }
                Turn::Due => match self.renew(None) {
                    Ok(()) => continue,
                    Err(error) => error,
                },
                Turn::Late(timeout) => PeerError::Timeout(timeout.limit),
                Turn::Broken(error) => error,
            };
            self.fail_in_flight(progress);
            return Some(error);
        }
    }

    fn fail_in_flight(&mut self, progress: &Progress) {
        for Sent { timeout, reply, .. } in self.in_flight.drain(..) {
            let is_late = progress.deadline(timeout) <= Instant::now();
            let error =
                if is_late { PeerError::Timeout(timeout.limit) } else { PeerError::Disconnected };
            // The caller may have given up.
            let _ = reply.map(|reply| reply.send(Err(error)));
        }
    }

    async fn turn(&mut self, jobs: &mut mpsc::Receiver<Job>, progress: &Progress) -> Turn {
        let may_send =
            self.in_flight.len() < IN_FLIGHT_MAX && self.output.is_empty() && !self.is_renewing;
        let open = may_send && !(jobs.is_closed() && jobs.is_empty() && !self.in_flight.is_empty());
        let timeouts = self.in_flight.iter().map(|sent| sent.timeout);
        let first = timeouts.min_by_key(|timeout| progress.deadline(*timeout));
        let late = async {
            let Some(timeout) = first else { return std::future::pending().await };
            progress.expired(timeout).await;
            timeout
        };
        let renewal = self.renewal.as_ref().filter(|_| !self.is_renewing);
        let due = renewal.and_then(|renewal| renewal.due());
        let Self { reader, writer, output, .. } = self;
        tokio::select! {
            biased;
            read = reader.fill() => read.map_or_else(Turn::Broken, |()| Turn::Read),
            written = writer.write_buf(output), if !output.is_empty() => match written {
                Ok(count) if count > 0 => Turn::Written,
                Ok(_) | Err(_) => Turn::Broken(PeerError::Disconnected),
            },
            // Before jobs: nothing more is sent to a peer that is late.
            timeout = late => Turn::Late(timeout),
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => Turn::Due,
            job = jobs.recv(), if open => Turn::Job(job),
        }
    }

    fn send(&mut self, job: Job) {
        if job.reply.is_closed() {
            return;
        }
        let Some(version) = self.versions.common(job.key, job.versions) else {
            let key = job.key;
            return job.fail(PeerError::Unsupported(key));
        };
        let correlation_id = self.correlation_id();
        match (job.encode)(version, correlation_id) {
            Ok(frame) => self.output.extend_from_slice(&frame),
            Err(error) => return job.fail(error.into()),
        }
        let Job { timeout, reply, .. } = job;
        self.in_flight.push_back(Sent { version, correlation_id, timeout, reply: Some(reply) });
    }

    /// Takes the next step of a renewal, given the answer to the last one.
    fn renew(&mut self, answer: Option<Bytes>) -> Result<(), PeerError> {
        let correlation_id = self.correlation_id();
        let Some(renewal) = &mut self.renewal else { return Err(PeerError::Correlation) };
        let next = renewal.next(correlation_id, answer);
        let request = next.map_err(|_| PeerError::Disconnected)?;
        self.is_renewing = request.is_some();
        if let Some(request) = request {
            self.output.extend_from_slice(&request);
            let before = self.in_flight.iter().map(|sent| sent.timeout.limit).max();
            let limit = before.unwrap_or_default() + RENEWAL_STEP;
            let timeout = Timeout { since: Instant::now(), limit };
            self.in_flight.push_back(Sent { version: 0, correlation_id, timeout, reply: None });
        }
        Ok(())
    }

    fn correlation_id(&mut self) -> i32 {
        self.next_correlation_id = self.next_correlation_id.wrapping_add(1);
        self.next_correlation_id
    }

    /// Hands out the answers that have come whole.
    fn answer(&mut self) -> Result<(), PeerError> {
        while let Some((frame, reservation)) = self.reader.next_frame()? {
            let Some(sent) = self.in_flight.pop_front() else {
                return Err(PeerError::Correlation);
            };
            let fits = correlation_id(&frame) == Some(sent.correlation_id);
            match sent.reply {
                Some(reply) if fits => {
                    let _ =
                        reply.send(Ok(ResponseFrame { version: sent.version, frame, reservation }));
                }
                None if fits => self.renew(Some(frame))?,
                reply => {
                    let _ = reply.map(|reply| reply.send(Err(PeerError::Correlation)));
                    return Err(PeerError::Correlation);
                }
            }
        }
        Ok(())
    }
}

fn correlation_id(frame: &Bytes) -> Option<i32> {
    frame.first_chunk::<4>().map(|bytes| i32::from_be_bytes(*bytes))
}
