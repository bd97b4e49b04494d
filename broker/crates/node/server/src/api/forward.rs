//! Requests of clients that the active controller serves. A broker forwards them with the name and
//! the address of the client, whose rights the controller looks at (KIP-590, `ForwardingManager`).

mod repeat;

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
use crate::controller_link::Delivery;
use repeat::Repeat;

/// How long a request is tried, over elections and broken connections, unless `request.timeout.ms`
/// is set.
const TRY: Duration = Duration::from_secs(30);

/// Serves an API, rights included.
type Handler<R> = for<'a> fn(&'a RequestContext, R) -> BoxFuture<'a, <R as Request>::Response>;

/// Has the active controller serve a request. Where that is this process, or takes no envelopes,
/// `handle` serves it.
pub(super) async fn forward<R: Repeat>(
    ctx: &RequestContext,
    request: R,
    handle: Handler<R>,
) -> R::Response {
    let cluster = &ctx.node().cluster;
    let link = match cluster.controller.get() {
        Some(link) if ctx.connection.role == ListenerRole::Broker => link,
        _ => return handle(ctx, request).await,
    };
    let limit = cluster.controller_dialer.timeouts().request.unwrap_or(TRY);
    let deadline = Instant::now() + limit.max(request.least_wait());
    let before = cluster.image.load_full();
    let mut sent = request.clone();
    // Whether an earlier attempt may have done what is asked.
    let mut maybe_done = false;
    let response = loop {
        let Ok(letter) = Letter::new(ctx, &sent) else { break handle(ctx, sent).await };
        let version = letter.version;
        match link.deliver(R::KEY, letter.envelope, deadline).await {
            Delivery::Answered(SecretBytes(response)) => match read::<R>(response, version) {
                Some(response) => break response,
                None => break handle(&ctx.given_up(), sent).await,
            },
            Delivery::Declined => break handle(ctx, sent).await,
            Delivery::Failed => break handle(&ctx.given_up(), sent).await,
            Delivery::Unanswered => {}
            Delivery::Unknown => {
                maybe_done = true;
                sent = request.clone().again(&before);
            }
        }
        if Instant::now() >= deadline {
            break handle(&ctx.given_up(), sent).await;
        }
    };
    if maybe_done {
        request.settle(response, &before, &cluster.image.load_full())
    } else {
        response
    }
}

/// A request in its envelope.
struct Letter {
    /// The version of the request inside.
    version: i16,
    envelope: EnvelopeRequest,
}

impl Letter {
    /// In the client's version, as that decides about the answer. Only a repeated request may need
    /// a newer one.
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
            token_authenticated: ctx.principal.is_by_token(),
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
    read.inspect_err(|error| tracing::warn!(api = %R::KEY, %error, "the controller's answer")).ok()
}
