//! Forwards client requests to the active controller, which authorizes them with the client's
//! principal and address (KIP-590, `ForwardingManager`).

mod retry;

use std::net::IpAddr;
use std::time::Duration;

use barnabas_net::ListenerRole;
use barnabas_wire::api::EnvelopeRequest;
use barnabas_wire::api::envelope::DefaultPrincipalData;
use barnabas_wire::{
    Decoder, EncodeError, Message, Request, ResponseHeader, SecretBytes, encode_request,
};
use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::time::Instant;

use super::context::RequestContext;
use super::envelope::{SIZE, USER};
use crate::controller_link::ForwardOutcome;
use retry::Retryable;

/// How long to retry across elections and disconnects, unless `request.timeout.ms` is set.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

/// A handler that authorizes and serves a request.
type Handler<R> = for<'a> fn(&'a RequestContext, R) -> BoxFuture<'a, <R as Request>::Response>;

/// Forwards a request to the active controller. Calls `handle` instead if the controller is in this
/// process, does not accept envelopes, or lacks the authorizer that this broker has.
pub(super) async fn forward<R: Retryable>(
    ctx: &RequestContext,
    request: R,
    handle: Handler<R>,
) -> R::Response {
    let cluster = &ctx.node().cluster;
    let link = match cluster.controller.get() {
        Some(link) if ctx.connection.role == ListenerRole::Broker => link,
        _ => return handle(ctx, request).await,
    };
    let limit = cluster.controller_dialer.timeouts().request.unwrap_or(DEFAULT_TIMEOUT);
    let deadline = Instant::now() + request.timeout(limit);
    let before = cluster.image.load_full();
    let needs_authorizer = ctx.security().authorizer.has_acls() && !request.is_authorized(ctx);
    let mut sent = request.clone();
    // Whether an earlier attempt may have been applied.
    let mut maybe_done = false;
    let response = loop {
        let Ok(wrapped) = WrappedRequest::new(ctx, &sent) else { break handle(ctx, sent).await };
        let version = wrapped.version;
        match link.deliver(R::KEY, wrapped.envelope, needs_authorizer, deadline).await {
            ForwardOutcome::Responded(SecretBytes(response)) => {
                match read::<R>(response, version) {
                    Some(response) => break response,
                    None => break handle(&ctx.without_controller(), sent).await,
                }
            }
            ForwardOutcome::Declined => break handle(ctx, sent).await,
            ForwardOutcome::Failed => break handle(&ctx.without_controller(), sent).await,
            ForwardOutcome::Unreachable => {}
            ForwardOutcome::Unknown => {
                maybe_done = true;
                sent = request.clone().for_retry(&before);
            }
        }
        if Instant::now() >= deadline {
            break handle(&ctx.without_controller(), sent).await;
        }
    };
    if maybe_done {
        request.settle(response, &before, &cluster.image.load_full())
    } else {
        response
    }
}

/// A request in its envelope.
struct WrappedRequest {
    /// The version of the embedded request.
    version: i16,
    envelope: EnvelopeRequest,
}

impl WrappedRequest {
    /// Encodes in the client's version, which determines the response. Only a deletion may need a
    /// newer version.
    fn new<R: Request>(ctx: &RequestContext, request: &R) -> Result<Self, EncodeError> {
        let encode = |version| {
            let (id, client) = (ctx.correlation_id, ctx.client_id.as_deref());
            encode_request(version, id, client, request).map(|frame| (version, frame.bytes))
        };
        let newest = R::KEY.latest_stable_version();
        let (version, frame) = encode(ctx.version).or_else(|_| encode(newest))?;
        let principal = DefaultPrincipalData {
            principal_type: USER.to_owned(),
            name: ctx.principal.name().to_owned(),
            token_authenticated: ctx.principal.is_token_authenticated(),
            groups: ctx.principal.groups().iter().map(ToString::to_string).collect(),
        };
        let address = match ctx.connection.peer.ip().to_canonical() {
            IpAddr::V4(address) => Bytes::copy_from_slice(&address.octets()),
            IpAddr::V6(address) => Bytes::copy_from_slice(&address.octets()),
        };
        let envelope = EnvelopeRequest {
            request_data: SecretBytes(frame.slice(SIZE..)),
            request_principal: Some(principal.to_bytes()?),
            client_host_address: address,
        };
        Ok(Self { version, envelope })
    }
}

/// Reads the response that was in the envelope.
fn read<R: Request>(response: Bytes, version: i16) -> Option<R::Response> {
    let mut body = Decoder::new(response);
    let read = ResponseHeader::decode(&mut body, R::KEY, version)
        .and_then(|_| R::Response::decode(&mut body, version));
    read.inspect_err(
        |error| tracing::warn!(api = %R::KEY, %error, "failed to decode the controller's response"),
    )
    .ok()
}
