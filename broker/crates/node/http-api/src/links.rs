//! Connections to other brokers on behalf of callers.
//!
//! Kafka responses arrive in order, and a throttle mutes the whole connection. A connection
//! therefore serves either one caller's Kafka client or one forwarded request at a time.

use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fmt, io};

use barnabas_client::PeerAddress;
use barnabas_client::http_envelope::exchange;
use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::ErrorCode;
use futures::FutureExt;
use tokio::io::AsyncReadExt;
use tokio::time::{Instant, timeout_at};

use crate::envelope::decode_forwarded_response;
use crate::{ApiKind, ApiRequest, ApiResponse, Caller, EnvelopePayload, ForwardError};

/// Maximum number of idle forwarding connections, to all brokers together.
const IDLE_MAX: usize = 256;
/// How long an idle connection may be reused.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum size of a response, in bytes.
const RESPONSE_MAX: usize = 128 << 20;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Opens delegated connections and pools forwarding connections.
pub struct BrokerLinks {
    dialer: Arc<dyn Dialer>,
    /// Least recently used first.
    idle: Mutex<Vec<ForwardingLink>>,
}

struct ForwardingLink {
    /// Id and epoch. A crashed host does not close the connections of its earlier epoch.
    broker: (i32, i64),
    stream: Box<dyn PeerStream>,
    used_at: Instant,
    /// When the SASL session needs renewal. The connection is replaced instead.
    renewal_due: Option<Instant>,
}

impl BrokerLinks {
    /// `dialer` connects to inter-broker listeners with this broker's credentials.
    #[must_use]
    pub fn new(dialer: Arc<dyn Dialer>) -> Self {
        Self { dialer, idle: Mutex::default() }
    }

    /// Opens a Kafka connection that acts as `caller`.
    ///
    /// # Errors
    ///
    /// Fails if the broker is unreachable or rejects the delegation.
    pub async fn delegate(
        &self,
        host: &str,
        port: u16,
        caller: &Caller,
    ) -> io::Result<Box<dyn PeerStream>> {
        let mut stream = self.dialer.dial(host, port).await?;
        if caller.is_broker() {
            return Ok(stream);
        }
        let frame = EnvelopePayload::Delegate.into_frame(caller).map_err(io::Error::other)?;
        match exchange(&mut stream, frame, RESPONSE_MAX).await?.error_code {
            ErrorCode::NONE => Ok(stream),
            code => Err(io::Error::other(format!("the broker rejected the delegation: {code}"))),
        }
    }

    /// Forwards a request to a broker, given by its address and epoch.
    ///
    /// # Errors
    ///
    /// See [`ForwardError`].
    pub async fn forward(
        &self,
        to: &PeerAddress,
        epoch: i64,
        api: ApiKind,
        caller: &Caller,
        request: ApiRequest,
        timeout: Duration,
    ) -> Result<ApiResponse, ForwardError> {
        if request.is_forwarded {
            return Err(ForwardError::AlreadyForwarded);
        }
        let unavailable = |cause: String| ForwardError::Unavailable(to.id, cause);
        let no_response = |cause: &str| ForwardError::NoResponse(to.id, cause.to_owned());
        let deadline = Instant::now() + timeout;
        let link = self.link(to, epoch, deadline).await;
        let mut link = link.map_err(|error| unavailable(error.to_string()))?;
        let frame = EnvelopePayload::Forward(api, Box::new(request.clone())).into_frame(caller);
        let frame = frame.map_err(|error| unavailable(error.to_string()))?;
        let exchanging = exchange(&mut link.stream, frame, RESPONSE_MAX);
        let response = tokio::select! {
            biased;
            response = timeout_at(deadline, exchanging) => response,
            // Closing the connection abandons the request on the other broker too.
            () = request.abandoned() => return Err(no_response("the client has disconnected")),
        };
        let response = response.map_err(|_| no_response("timed out"))?;
        let response = response.map_err(|error| no_response(&error.to_string()))?;
        self.release(link);
        match response.error_code {
            ErrorCode::NONE => {}
            ErrorCode::UNSUPPORTED_VERSION => return Err(ForwardError::NotServed(to.id)),
            code => return Err(unavailable(code.to_string())),
        }
        let decoded = response.response_data.and_then(|data| decode_forwarded_response(data.0));
        decoded.ok_or_else(|| no_response("malformed response"))
    }

    async fn link(
        &self,
        to: &PeerAddress,
        epoch: i64,
        deadline: Instant,
    ) -> io::Result<ForwardingLink> {
        let (broker, now) = ((to.id, epoch), Instant::now());
        while let Some(mut link) = self.take_idle(broker, now) {
            // An idle connection is readable only if the peer has closed it.
            if link.stream.read_u8().now_or_never().is_none() {
                return Ok(link);
            }
        }
        let deadline = deadline.min(now + CONNECT_TIMEOUT);
        let mut stream = timeout_at(deadline, self.dialer.dial(&to.host, to.port)).await??;
        let renewal_due = stream.reauthentication().and_then(|renewal| renewal.due());
        Ok(ForwardingLink { broker, stream, used_at: now, renewal_due })
    }

    fn take_idle(&self, broker: (i32, i64), now: Instant) -> Option<ForwardingLink> {
        let mut idle = self.idle.lock().unpoisoned();
        idle.retain(|link| {
            now < link.used_at + IDLE_TIMEOUT && link.renewal_due.is_none_or(|due| now < due)
        });
        let index = idle.iter().rposition(|link| link.broker == broker)?;
        Some(idle.remove(index))
    }

    fn release(&self, link: ForwardingLink) {
        let mut idle = self.idle.lock().unpoisoned();
        if idle.len() >= IDLE_MAX {
            idle.remove(0);
        }
        idle.push(ForwardingLink { used_at: Instant::now(), ..link });
    }
}

impl fmt::Debug for BrokerLinks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BrokerLinks").finish_non_exhaustive()
    }
}
