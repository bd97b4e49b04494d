//! Connections without a socket.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use barnabas_net::{
    AddressLimits, BadRequest, BusyTime, Closer, CompletedRequest, ConnectionContext, ListenerRole,
    Pending, Session,
};
use barnabas_server::access::Principal;
use barnabas_server::{Node, api};
use barnabas_wire::Request;
use bytes::Bytes;

use super::wire;

/// A client that passes frames directly to a node, as the client ID `app`. It is never muted.
pub(crate) struct LocalClient(pub Box<dyn Session>);

impl LocalClient {
    pub(crate) fn new(node: &Arc<Node>, context: ConnectionContext) -> Self {
        Self(api::service(node).connect(context))
    }

    pub(crate) async fn call<R: Request>(&self, version: i16, request: &R) -> R::Response {
        self.try_call(version, request).await.expect("broker should respond").0
    }

    /// Returns the response and whether the broker closes the connection after it.
    pub(crate) async fn try_call<R: Request>(
        &self,
        version: i16,
        request: &R,
    ) -> Result<(R::Response, bool), BadRequest> {
        let (response, handled) = self.exchange::<R>(version, frame(version, request)).await?;
        Ok((response, handled.close_connection))
    }

    /// Sends a frame without a length prefix. Returns the response and the handler's result.
    pub(crate) async fn exchange<R: Request>(
        &self,
        version: i16,
        frame: Bytes,
    ) -> Result<(R::Response, CompletedRequest), BadRequest> {
        let id = i32::from_be_bytes(frame[4..8].try_into()?);
        let handled = self.0.start(frame)?.await?;
        let outgoing = handled.outgoing.as_ref().expect("broker should respond");
        Ok((wire::decode::<R>(version, id, outgoing.frame.bytes.slice(4..)), handled))
    }

    /// Like [`Self::call`], with the client ID of a broker.
    pub(crate) async fn call_as_broker<R: Request>(
        &self,
        version: i16,
        request: &R,
    ) -> Result<R::Response, BadRequest> {
        let frame = wire::encode(version, 5, "broker-2", request).slice(4..);
        Ok(self.exchange::<R>(version, frame).await?.0)
    }

    /// Sends a request without waiting for its handler.
    pub(crate) fn start(&self, version: i16, request: &impl Request) -> Pending {
        self.0.start(frame(version, request)).expect("request should be accepted")
    }
}

/// Creates the context of a new connection for `principal`.
pub(crate) fn connection(
    principal: Principal,
    listener: &str,
    role: ListenerRole,
) -> ConnectionContext {
    ConnectionContext {
        listener: listener.into(),
        role,
        is_internal: false,
        address_limits: AddressLimits::default(),
        peer: SocketAddr::from(([10, 0, 0, 9], 4711)),
        is_encrypted: false,
        principal,
        certificate: None,
        closer: Closer::default(),
        software: OnceLock::new(),
        busy: BusyTime::default(),
    }
}

/// Encodes a request of a [`LocalClient`], without a length prefix.
pub(crate) fn frame(version: i16, request: &impl Request) -> Bytes {
    wire::encode(version, 5, "app", request).slice(4..)
}
