//! An established connection with pipelined requests and in-order responses.

use std::collections::VecDeque;
use std::pin::{Pin, pin};
use std::time::Duration;

use barnabas_runtime::network::{PeerStream, Reauthentication};
use barnabas_wire::{Request, VersionRange, encode_request};
use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncWriteExt, WriteHalf};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, Sleep, sleep_until};

use crate::job::{QueuedRequest, ResponseFrame};
use crate::progress::{Timeout, TransferProgress};
use crate::reader::FrameReader;
use crate::versions::{self, Negotiation, Versions};
use crate::{PeerError, ResponseBudget};

/// The maximum number of in-flight requests. Further requests stay queued.
const IN_FLIGHT_MAX: usize = 64;
/// The timeout for each re-authentication step, added to that of the requests ahead of it.
const RENEWAL_STEP: Duration = Duration::from_secs(2);

struct InFlightRequest {
    version: i16,
    correlation_id: i32,
    timeout: Timeout,
    /// `None` for a re-authentication step.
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
    in_flight: VecDeque<InFlightRequest>,
    next_correlation_id: i32,
    versions: Versions,
    /// SASL re-authentication state, if the session expires (KIP-368).
    renewal: Option<Box<dyn Reauthentication>>,
    /// No other request may be sent during re-authentication.
    is_renewing: bool,
}

enum LinkEvent {
    QueuedRequest(Option<QueuedRequest>),
    Read,
    Written,
    TimedOut(Timeout),
    RenewalDue,
    Broken(PeerError),
}

impl Link {
    /// Negotiates API versions on a new connection.
    pub(super) async fn negotiate(
        mut stream: Box<dyn PeerStream>,
        options: LinkOptions,
    ) -> Result<Self, PeerError> {
        let renewal = stream.reauthentication();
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
        link.versions = match link.request_versions(versions::NEGOTIATION_VERSION).await? {
            Negotiation::Versions(versions) => versions,
            Negotiation::Downgrade(version) => match link.request_versions(version).await? {
                Negotiation::Versions(versions) => versions,
                Negotiation::Downgrade(_) => {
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
        self.call_as(self.software, versions, request, &TransferProgress::default()).await
    }

    /// Like [`Link::call`], with a client id and progress tracking.
    pub(super) async fn call_as<R: Request>(
        &mut self,
        client_id: &str,
        versions: VersionRange,
        request: &R,
        progress: &TransferProgress,
    ) -> Result<R::Response, PeerError> {
        self.renew_if_due().await?;
        let version =
            self.versions.common(R::KEY, versions).ok_or(PeerError::Unsupported(R::KEY))?;
        let id = self.correlation_id();
        let request = encode_request(version, id, Some(client_id), request)?.bytes;
        let response = self.exchange(&request, version, progress).await?;
        if correlation_id(&response.frame) != Some(id) {
            return Err(PeerError::Correlation);
        }
        response.decode::<R>()
    }

    /// The versions that the peer has advertised.
    pub(super) fn versions(&self) -> &Versions {
        &self.versions
    }

    pub(super) async fn request_versions(
        &mut self,
        version: i16,
    ) -> Result<Negotiation, PeerError> {
        let request = versions::request_frame(self.software, version)?;
        let response = self.exchange(&request, version, &TransferProgress::default()).await?;
        versions::decode_response(response.frame, version)
    }

    async fn exchange(
        &mut self,
        mut request: &[u8],
        version: i16,
        progress: &TransferProgress,
    ) -> Result<ResponseFrame, PeerError> {
        while !request.is_empty() {
            match self.writer.write_buf(&mut request).await {
                Ok(count) if count > 0 => progress.record(),
                Ok(_) | Err(_) => return Err(PeerError::Disconnected),
            }
        }
        self.writer.flush().await.map_err(|_| PeerError::Disconnected)?;
        loop {
            if let Some((frame, reservation)) = self.reader.next_frame()? {
                return Ok(ResponseFrame { version, frame, reservation });
            }
            if self.reader.is_partial() {
                progress.record();
                progress.set_receiving(true);
            }
            self.fill().await?;
        }
    }

    pub(super) async fn fill(&mut self) -> Result<(), PeerError> {
        self.reader.fill().await
    }

    /// The time of the next re-authentication, if the session expires.
    pub(super) fn renewal_due(&self) -> Option<Instant> {
        self.renewal.as_ref().and_then(|renewal| renewal.due())
    }

    /// Re-authenticates if due. No request may be in flight.
    pub(super) async fn renew_if_due(&mut self) -> Result<(), PeerError> {
        if self.renewal_due().is_none_or(|due| Instant::now() < due) {
            return Ok(());
        }
        self.renew(None)?;
        while self.is_renewing {
            let sent = self.writer.write_all_buf(&mut self.output).await;
            sent.map_err(|_| PeerError::Disconnected)?;
            self.fill().await?;
            self.dispatch_responses()?;
        }
        Ok(())
    }

    /// Runs until the connection fails, or returns `None` when the request queue is closed.
    pub(super) async fn serve(
        mut self,
        first: Option<QueuedRequest>,
        requests: &mut mpsc::Receiver<QueuedRequest>,
        progress: &TransferProgress,
    ) -> Option<PeerError> {
        if let Some(first) = first {
            self.send(first);
        }
        let mut was_blocked = false;
        let mut timer = pin!(sleep_until(Instant::now()));
        loop {
            let error = match self.next_event(requests, progress, timer.as_mut()).await {
                LinkEvent::QueuedRequest(Some(queued)) => {
                    self.send(queued);
                    continue;
                }
                LinkEvent::QueuedRequest(None) if self.in_flight.is_empty() => return None,
                LinkEvent::QueuedRequest(None) => continue,
                LinkEvent::Written => {
                    // A request that fits into the socket's buffer proves nothing about the peer.
                    if std::mem::replace(&mut was_blocked, !self.output.is_empty()) {
                        progress.record();
                    }
                    continue;
                }
                LinkEvent::Read => {
                    progress.record();
                    match self.dispatch_responses() {
                        // No caller is waiting for the rest of this response.
                        Ok(()) if requests.is_closed() && self.reader.is_partial() => return None,
                        Ok(()) => continue,
                        Err(error) => error,
                    }
                }
                LinkEvent::RenewalDue => match self.renew(None) {
                    Ok(()) => continue,
                    Err(error) => error,
                },
                LinkEvent::TimedOut(timeout) => PeerError::Timeout(timeout.limit),
                LinkEvent::Broken(error) => error,
            };
            self.fail_in_flight(progress, error);
            return Some(error);
        }
    }

    fn fail_in_flight(&mut self, progress: &TransferProgress, cause: PeerError) {
        // An invalid frame is the response to the oldest request.
        let mut invalid_frame = matches!(cause, PeerError::Frame(_)).then_some(cause);
        for InFlightRequest { timeout, reply, .. } in self.in_flight.drain(..) {
            let is_expired = progress.deadline(timeout) <= Instant::now();
            let error = if let Some(error) = invalid_frame.take() {
                error
            } else if is_expired {
                PeerError::Timeout(timeout.limit)
            } else {
                PeerError::Disconnected
            };
            // The caller may have cancelled the request.
            let _ = reply.map(|reply| reply.send(Err(error)));
        }
    }

    async fn next_event(
        &mut self,
        requests: &mut mpsc::Receiver<QueuedRequest>,
        progress: &TransferProgress,
        timer: Pin<&mut Sleep>,
    ) -> LinkEvent {
        let may_send =
            self.in_flight.len() < IN_FLIGHT_MAX && self.output.is_empty() && !self.is_renewing;
        let open = may_send
            && !(requests.is_closed() && requests.is_empty() && !self.in_flight.is_empty());
        let timeouts = self.in_flight.iter().map(|sent| sent.timeout);
        let first = timeouts.min_by_key(|timeout| progress.deadline(*timeout));
        let expired = async {
            let Some(timeout) = first else { return std::future::pending().await };
            progress.expired_with(timeout, timer).await;
            timeout
        };
        let renewal = self.renewal.as_ref().filter(|_| !self.is_renewing);
        let due = renewal.and_then(|renewal| renewal.due());
        let renewal_due = async {
            let Some(due) = due else { return std::future::pending().await };
            sleep_until(due).await;
        };
        let Self { reader, writer, output, .. } = self;
        tokio::select! {
            biased;
            read = reader.fill() => read.map_or_else(LinkEvent::Broken, |()| LinkEvent::Read),
            written = writer.write_buf(output), if !output.is_empty() => match written {
                Ok(count) if count > 0 => LinkEvent::Written,
                Ok(_) | Err(_) => LinkEvent::Broken(PeerError::Disconnected),
            },
            // Checked before the queue, so that nothing is sent after a timeout.
            timeout = expired => LinkEvent::TimedOut(timeout),
            () = renewal_due => LinkEvent::RenewalDue,
            queued = requests.recv(), if open => LinkEvent::QueuedRequest(queued),
        }
    }

    fn send(&mut self, queued: QueuedRequest) {
        if queued.reply.is_closed() {
            return;
        }
        let Some(version) = self.versions.common(queued.key, queued.versions) else {
            let key = queued.key;
            return queued.fail(PeerError::Unsupported(key));
        };
        let correlation_id = self.correlation_id();
        match (queued.encode)(version, correlation_id) {
            Ok(frame) => self.output.extend_from_slice(&frame),
            Err(error) => return queued.fail(error.into()),
        }
        let QueuedRequest { timeout, reply, .. } = queued;
        self.in_flight.push_back(InFlightRequest {
            version,
            correlation_id,
            timeout,
            reply: Some(reply),
        });
    }

    /// Sends the next re-authentication request, given the response to the previous one.
    fn renew(&mut self, response: Option<Bytes>) -> Result<(), PeerError> {
        let correlation_id = self.correlation_id();
        let Some(renewal) = &mut self.renewal else { return Err(PeerError::Correlation) };
        let next = renewal.next(correlation_id, response);
        let request = next.map_err(|_| PeerError::Disconnected)?;
        self.is_renewing = request.is_some();
        if let Some(request) = request {
            self.output.extend_from_slice(&request);
            let before = self.in_flight.iter().map(|sent| sent.timeout.limit).max();
            let limit = before.unwrap_or_default() + RENEWAL_STEP;
            let timeout = Timeout { since: Instant::now(), limit };
            self.in_flight.push_back(InFlightRequest {
                version: 0,
                correlation_id,
                timeout,
                reply: None,
            });
        }
        Ok(())
    }

    fn correlation_id(&mut self) -> i32 {
        self.next_correlation_id = self.next_correlation_id.wrapping_add(1);
        self.next_correlation_id
    }

    /// Delivers all complete responses to their callers.
    fn dispatch_responses(&mut self) -> Result<(), PeerError> {
        while let Some((frame, reservation)) = self.reader.next_frame()? {
            let Some(sent) = self.in_flight.pop_front() else {
                return Err(PeerError::Correlation);
            };
            let is_match = correlation_id(&frame) == Some(sent.correlation_id);
            match sent.reply {
                Some(reply) if is_match => {
                    let _ =
                        reply.send(Ok(ResponseFrame { version: sent.version, frame, reservation }));
                }
                None if is_match => self.renew(Some(frame))?,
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
