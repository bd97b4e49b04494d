//! Request decoding, quota accounting and response encoding.

use std::time::{Duration, Instant};

use barnabas_metadata::tenant::Limit;
use barnabas_metrics::RequestTimes;
use barnabas_net::{CompletedRequest, ConnectionRejection, ListenerRole, Outgoing, Pending};
use barnabas_runtime::fair::FairPermit;
use barnabas_wire::api::ProduceRequest;
use barnabas_wire::{
    ApiKey, DecodeError, Decoder, EncodeError, ErrorCode, ErrorCounts, Message, Nullable, Request,
    Value, encode_counted_response,
};
use bytes::Bytes;

use super::context::RequestContext;
use super::queries;
use super::reply::{IntoReply, Reply};
use crate::access::{OverCapacity, PRODUCE_THROTTLE_MAX, Usage};

/// More than socket buffers hold: a client that sends this after a rejection has ignored it.
const PIPELINED_BYTES_MAX: usize = 64 << 20;

/// The decoded size up to which a request is neither counted nor reserves memory. That is a few
/// thousand topics or partitions.
const UNRESERVED_DECODED_MAX: usize = 256 << 10;

/// The APIs that a tenant's topic policy applies to.
const TOPIC_CHANGES: [ApiKey; 5] = [
    ApiKey::AlterConfigs,
    ApiKey::AlterPartitionReassignments,
    ApiKey::CreatePartitions,
    ApiKey::CreateTopics,
    ApiKey::IncrementalAlterConfigs,
];

/// An error that prevents any response.
#[derive(Debug, thiserror::Error)]
pub(super) enum BadRequest {
    /// The body does not match the header's API and version.
    #[error("malformed request: {0}")]
    Decode(#[from] DecodeError),
    /// The response is invalid for its version, which is a broker bug.
    #[error("failed to encode the response: {0}")]
    Encode(#[from] EncodeError),
    /// The request exceeds the size limit of its API.
    #[error("{} request of {bytes} bytes exceeds the limit of {max_bytes}", key.name())]
    TooLong {
        key: ApiKey,
        /// The size of the request's frame.
        bytes: usize,
        /// The size limit.
        max_bytes: usize,
    },
    /// The lists of the request are too long.
    #[error("{} request is too large: {excess}", key.name())]
    Excessive { key: ApiKey, excess: Excess },
    /// The API is not served here, or not in that version.
    #[error("{} version {version} is not served on this listener", key.name())]
    Unsupported { key: ApiKey, version: i16 },
    /// The version was removed from the protocol (KIP-896). `client` is the escaped client ID.
    #[error(
        "client '{client}' sent {} version {version}, but the lowest supported version is {}: \
         upgrade the client",
        key.name(),
        key.versions().min
    )]
    Outdated { key: ApiKey, version: i16, client: String },
    /// A client on the inter-broker listener exceeds a per-address limit.
    #[error(transparent)]
    Rejected(#[from] ConnectionRejection),
    /// The response needs the CPU pool.
    #[error(transparent)]
    Busy(#[from] barnabas_runtime::cpu::Unavailable),
    /// The broker may be unable to apply the leader changes that followed its fencing.
    #[error("this broker is fenced and an append is stalled; check the volumes of log.dirs")]
    Hung,
    /// The ACLs and users are not yet in place.
    #[error(
        "clients wait for a restore (see /restore on the HTTP listener) or barnabas.hold.token"
    )]
    Restoring,
}

/// The limit that a request's lists exceed.
#[derive(Debug, thiserror::Error)]
pub(super) enum Excess {
    #[error("it has more than {max} entries {of}; split the request")]
    Entries { max: usize, of: &'static str },
    #[error(transparent)]
    Memory(#[from] OverCapacity),
    #[error(
        "its response exceeds {} MiB; split the request, or raise the broker's memory limit",
        max_bytes >> 20
    )]
    Response { max_bytes: usize },
}

/// An undecoded request, as passed to a route.
pub(super) struct Call {
    pub(super) context: RequestContext,
    pub(super) body: Decoder,
    pub(super) frame_bytes: usize,
    pub(super) started: Instant,
    /// The throttle time of produced bytes that were charged on arrival.
    pub(super) early_throttle: Option<Duration>,
    /// The memory of a request with long lists.
    pub(super) list_memory: Option<FairPermit>,
    /// Dispatches the request embedded in an Envelope.
    pub(super) serve: fn(Self) -> Result<Pending, BadRequest>,
}

impl Call {
    /// Charges a Produce request on arrival if its tenant has a byte rate, because others start
    /// while it waits for replicas. Returns whether the request is throttled.
    pub(super) fn charge_early(&mut self) -> bool {
        if self.context.key != ApiKey::Produce {
            return false;
        }
        let (ctx, produced_bytes) = (&self.context, self.frame_bytes);
        let rejected_bytes = ctx.count_successor(produced_bytes);
        if rejected_bytes.is_none() && ctx.tenant_limit(Limit::SharedProducerByteRate).is_none() {
            return false;
        }
        // Records with acks=0 would be lost by a rejection.
        let acks = self.acks().unwrap_or(0);
        let backoff = match rejected_bytes.filter(|_| acks != 0) {
            Some(..=PIPELINED_BYTES_MAX) => Some(Duration::ZERO),
            Some(_) => Some(PRODUCE_THROTTLE_MAX),
            None => ctx.expects_responses(acks).then(|| ctx.produce_backoff()).flatten(),
        };
        let usage = Usage { produced_bytes, is_unacknowledged: acks == 0, ..Usage::default() };
        let throttle = backoff.unwrap_or_else(|| ctx.charge(usage));
        (self.context.is_over_rate, self.early_throttle) = (backoff.is_some(), Some(throttle));
        !throttle.is_zero()
    }

    /// Reads a Produce request as far as its `acks`, which follow the transactional id.
    pub(super) fn acks(&self) -> Option<i16> {
        let (mut body, version) =
            (self.body.clone(), ProduceRequest::version(self.context.version));
        String::read_nullable(&mut body, version).and_then(|_| i16::read(&mut body, version)).ok()
    }

    /// Decodes a request without long lists. After a failure, it can be decoded again.
    pub(super) fn decode<R: Request>(&mut self) -> Result<R, BadRequest> {
        self.decode_within(UNRESERVED_DECODED_MAX)
    }

    /// Decodes the request and releases the frame, so that a request waiting for replication holds
    /// no records in memory.
    pub(super) fn decode_within<R: Request>(&mut self, budget: usize) -> Result<R, BadRequest> {
        let (bytes, max_bytes) = (self.frame_bytes, queries::max_bytes(R::KEY));
        if bytes > max_bytes {
            return Err(BadRequest::TooLong { key: R::KEY, bytes, max_bytes });
        }
        // Ignore trailing bytes, as Kafka does: librdkafka 2 sends them after some Metadata
        // requests.
        let request = R::decode(&mut self.body.clone().with_budget(budget), self.context.version)?;
        self.body = Decoder::new(Bytes::new());
        Ok(request)
    }

    pub(super) fn excessive(&self, excess: Excess) -> BadRequest {
        BadRequest::Excessive { key: self.context.key, excess }
    }

    pub(super) fn encode<R, A>(&self, response: A) -> Result<CompletedRequest, BadRequest>
    where
        R: Request,
        A: IntoReply<R::Response>,
    {
        self.finish(self.context.version, response.into_reply())
    }

    /// Charges the request, then encodes the response with the resulting throttle time.
    pub(super) fn finish<M: Message>(
        &self,
        version: i16,
        reply: Reply<M>,
    ) -> Result<CompletedRequest, BadRequest> {
        let RequestContext { key, correlation_id, .. } = self.context;
        let Reply { message, files, expected_bytes, throttle, hang_up } = reply;
        let mut throttle = throttle.unwrap_or_else(|| self.charge());
        let (outgoing, errors) = match message {
            None => (None, ErrorCounts::default()),
            Some(mut message) => {
                // The controller's response may contain a longer throttle time than this broker's.
                let given_ms = message.throttle_time_ms().unwrap_or(0).max(0).unsigned_abs();
                throttle = throttle.max(Duration::from_millis(given_ms.into()));
                let ms = i32::try_from(throttle.as_millis()).unwrap_or(i32::MAX);
                message.set_throttle_time_ms(ms);
                let (frame, errors) = encode_counted_response(
                    key,
                    version,
                    correlation_id,
                    &message,
                    expected_bytes,
                )?;
                (Some(Outgoing { frame, files }), errors)
            }
        };
        let total = self.started.elapsed();
        let times = RequestTimes { total, local: self.context.local_time(self.started, total) };
        let principal = &self.context.principal;
        let metrics = &self.context.node().monitoring.metrics;
        metrics.requests.completed(key, times, &errors);
        // For forwarded requests, the forwarding broker records the throttle metric.
        if !throttle.is_zero() && self.context.connection.role == ListenerRole::Broker {
            metrics.access.throttled(principal.name(), throttle);
            metrics.tenants.throttled(principal.tenant(), throttle);
        }
        for (code, count) in errors.failures() {
            if *code == ErrorCode::POLICY_VIOLATION && TOPIC_CHANGES.contains(&key) {
                metrics.tenants.violated(principal.tenant(), *count);
            }
        }
        Ok(CompletedRequest { outgoing, throttle, close_connection: hang_up })
    }

    fn charge(&self) -> Duration {
        if self.context.is_sasl_exchange {
            // Charged to the user's first request. Otherwise all authentications would share a
            // quota.
            return Duration::ZERO;
        }
        if let Some(throttle) = self.early_throttle {
            return throttle.max(self.context.charge(self.context.take_usage()));
        }
        let is_produce = self.context.key == ApiKey::Produce;
        let produced_bytes = if is_produce { self.frame_bytes } else { 0 };
        let producer_ids = u32::from(self.context.key == ApiKey::InitProducerId);
        self.context.charge(Usage { produced_bytes, producer_ids, ..self.context.take_usage() })
    }
}
