//! Envelope on the inter-broker listener: another broker acts for a client of its HTTP APIs.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use barnabas_http_api::{
    ApiRequest, ApiService, Caller, EnvelopePayload, encode_forwarded_response,
};
use barnabas_net::{ConnectionContext, Pending};
use barnabas_wire::api::{EnvelopeRequest, EnvelopeResponse};
use barnabas_wire::{ErrorCode, SecretBytes};
use tokio::sync::OwnedSemaphorePermit;

use super::call::{BadRequest, Call};
use super::context::RequestContext;
use super::envelope::{address, principal};
use super::reply::Reply;
use crate::access::{Operation, Resource};

/// The HTTP client to which a connection is dedicated.
#[derive(Debug)]
pub(super) struct Delegation {
    /// The connection as if the client had opened it.
    pub connection: Arc<ConnectionContext>,
    _permit: OwnedSemaphorePermit,
}

type ForwardedCall = (Arc<ApiService>, Caller, Box<ApiRequest>);

/// Handles an envelope. A delegation takes effect before the connection's next request starts.
pub(super) fn start(
    mut call: Call,
    delegation: &OnceLock<Delegation>,
) -> Result<Pending, BadRequest> {
    let envelope = call.decode::<EnvelopeRequest>()?;
    let is_broker = call.context.allows(Operation::ClusterAction, Resource::Cluster);
    let opened = if is_broker {
        open(&call.context, envelope, delegation)
    } else {
        call.context.admit()?;
        Err(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
    };
    Ok(Box::pin(async move {
        let mut response = EnvelopeResponse::default();
        match opened {
            Ok(Some((service, caller, request))) => {
                let data = encode_forwarded_response(service.call(caller, *request).await)?;
                response.response_data = Some(SecretBytes(data));
            }
            Ok(None) => {}
            Err(error_code) => response.error_code = error_code,
        }
        let mut reply = Reply::new(response, Vec::new());
        if is_broker {
            // The service has charged the caller. Muting would delay the connection's next caller.
            call.context.take_usage();
            reply.throttle = Some(Duration::ZERO);
        }
        Ok(call.encode::<EnvelopeRequest, _>(reply)?)
    }))
}

fn open(
    ctx: &RequestContext,
    envelope: EnvelopeRequest,
    delegation: &OnceLock<Delegation>,
) -> Result<Option<ForwardedCall>, ErrorCode> {
    let (apis, invalid) = (&ctx.node().http_apis, ErrorCode::INVALID_REQUEST);
    let address = address(&envelope.client_host_address).ok_or(invalid)?;
    let decode = |bytes| principal(Some(bytes)).ok_or(ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE);
    let principal = envelope.request_principal.map(decode).transpose()?;
    match EnvelopePayload::decode(&envelope.request_data.0).ok_or(invalid)? {
        EnvelopePayload::Delegate => {
            let connection = Arc::new(ConnectionContext {
                is_internal: false,
                peer: (address, 0).into(),
                principal: principal.ok_or(invalid)?,
                ..(*ctx.connection).clone()
            });
            let delegated = Delegation { connection, _permit: apis.admit_delegation()? };
            delegation.set(delegated).map(|()| None).map_err(|_| invalid)
        }
        EnvelopePayload::Submit(kind, request) => {
            let service = apis.service(kind)?;
            let caller = service.caller(ctx.principal.clone(), ctx.connection.peer.ip());
            Ok(Some((service, caller, request)))
        }
        EnvelopePayload::Forward(kind, request) => {
            let service = apis.service(kind)?;
            let caller = principal.map_or_else(Caller::broker, |it| service.caller(it, address));
            Ok(Some((service, caller, request)))
        }
    }
}
