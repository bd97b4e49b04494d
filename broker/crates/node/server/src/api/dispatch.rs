//! Dispatches request frames to their handlers.

use std::sync::Arc;
use std::time::Instant;

use barnabas_net::{ConnectionContext, ListenerRole, Pending};
use barnabas_runtime::backpressure;
use barnabas_wire::{ApiKey, Decoder, RequestHeader};
use bytes::Bytes;

use super::call::{BadRequest, Call};
use super::cluster::api_versions;
use super::context::{ConnectionState, RequestContext};
use super::reply::Reply;
use super::restore_gate;
use super::route::Route;
use super::table::{KEYS, ROUTES};
use crate::access::Principal;
use crate::audit;
use crate::node::Node;

/// Parses the header and returns the handler's future, which is inert until polled.
///
/// # Errors
///
/// Fails if the header is malformed, the API or version is unsupported, the client exceeds a
/// per-address limit, or the broker is fenced with a hung disk.
pub(super) fn start(
    node: &Arc<Node>,
    connection: &Arc<ConnectionContext>,
    principal: &Principal,
    state: &Arc<ConnectionState>,
    frame: Bytes,
) -> Result<Pending, BadRequest> {
    // Disconnected clients ask other brokers, instead of relying on this one's stale metadata.
    if node.monitoring.health.is_fenced()
        && connection.role == ListenerRole::Broker
        && node.replicas.partitions.write_stall().is_some()
    {
        return Err(BadRequest::Hung);
    }
    let mut call = open(node, connection, principal, Arc::clone(state), frame)?;
    call.context.admit()?;
    call.context.track_for_recall();
    let is_repeated = || match call.context.key {
        ApiKey::Produce => call.acks().is_some_and(|acks| acks != 0),
        key => key == ApiKey::Fetch,
    };
    let now_ms = call.context.received_ms;
    if call.context.recallable_client().is_some_and(|it| it.closes_at(now_ms, is_repeated)) {
        // The connection drops this future.
        return Ok(Box::pin(std::future::pending()));
    }
    restore_gate::check_request(&call.context)?;
    if call.charge_early() {
        // The request runs at once, but its successors stay unread until it mutes the connection.
        return Ok(Box::pin(backpressure::apply(run(call)?)));
    }
    run(call)
}

/// Parses the header of a frame.
///
/// # Errors
/// [`BadRequest::Decode`].
pub(super) fn open(
    node: &Arc<Node>,
    connection: &Arc<ConnectionContext>,
    principal: &Principal,
    state: Arc<ConnectionState>,
    frame: Bytes,
) -> Result<Call, BadRequest> {
    let frame_bytes = frame.len();
    let mut body = Decoder::new(frame);
    let header = RequestHeader::decode(&mut body)?;
    let context = RequestContext::new(node, KEYS, connection, principal, state, header);
    Ok(Call {
        context,
        body,
        frame_bytes,
        started: Instant::now(),
        early_throttle: None,
        list_memory: None,
        serve: run,
    })
}

/// Calls the API's handler.
///
/// # Errors
/// [`BadRequest::Unsupported`] or [`BadRequest::Outdated`].
pub(super) fn run(call: Call) -> Result<Pending, BadRequest> {
    let (key, version) = (call.context.key, call.context.version);
    let route = find(key).filter(|route| route.is_served_on(call.context.connection.role));
    match route {
        Some(route) if route.versions().contains(version) => Ok((route.call)(call)),
        Some(_) if key == ApiKey::ApiVersions => Ok(Box::pin(async move {
            let response =
                api_versions::unsupported(&call.context.node().monitoring, &call.context);
            Ok(call.finish(0, Reply::new(response, Vec::new()))?)
        })),
        Some(route) if version < route.versions().min => {
            let client = audit::name(call.context.client_id.as_deref().unwrap_or_default());
            Err(BadRequest::Outdated { key, version, client })
        }
        _ => Err(BadRequest::Unsupported { key, version }),
    }
}

fn find(key: ApiKey) -> Option<&'static Route> {
    ROUTES.binary_search_by_key(&key, Route::key).ok().map(|index| &ROUTES[index])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routes_are_sorted_by_api_key() {
        assert!(ROUTES.is_sorted_by(|a, b| a.key() < b.key()));
        for route in ROUTES {
            assert_eq!(find(route.key()).map(Route::key), Some(route.key()));
        }
    }
}
