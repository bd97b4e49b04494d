//! Envelope: serves a forwarded request as if the client had sent it to this controller (KIP-590,
//! `EnvelopeUtils`).

use std::future::poll_fn;
use std::net::IpAddr;
use std::time::Instant;

use barnabas_net::Pending;
use barnabas_wire::api::envelope::DefaultPrincipalData;
use barnabas_wire::api::{EnvelopeRequest, EnvelopeResponse};
use barnabas_wire::{Decoder, ErrorCode, RequestHeader, SecretBytes};
use bytes::Bytes;

use super::call::{BadRequest, Call};
use crate::access::{Operation, Principal, Resource};

/// The only supported principal type.
pub(super) const USER: &str = "User";
/// Length of a frame's size prefix.
pub(super) const SIZE: usize = 4;

pub(super) fn serve(mut call: Call) -> Pending {
    Box::pin(async move {
        let request = call.decode::<EnvelopeRequest>()?;
        let (response_data, error_code) = match serve_embedded(&call, request).await {
            Ok(response) => (Some(SecretBytes(response)), ErrorCode::NONE),
            Err(error_code) => (None, error_code),
        };
        let response = EnvelopeResponse { response_data, error_code };
        Ok(call.encode::<EnvelopeRequest, _>(response)?)
    })
}

/// Serves the embedded request and returns its response, including the header.
async fn serve_embedded(call: &Call, envelope: EnvelopeRequest) -> Result<Bytes, ErrorCode> {
    if !call.context.security().authorizer.is_ready() {
        // Without ACLs, authorized requests would be denied. The broker retries.
        return Err(ErrorCode::NOT_CONTROLLER);
    }
    if !call.context.allows(Operation::ClusterAction, Resource::Cluster) {
        return Err(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    }
    let inner = open(call, envelope)?;
    let (missed, busy) = (inner.context.missed.clone(), inner.context.connection.busy.clone());
    let mut pending = (call.serve)(inner).map_err(|error| to_error_code(&error))?;
    let measured = poll_fn(|cx| busy.measure(|| pending.as_mut().poll(cx)));
    let completed = measured.await.map_err(|error| {
        error.downcast_ref::<BadRequest>().map_or(ErrorCode::UNKNOWN_SERVER_ERROR, to_error_code)
    })?;
    if missed.is_set() {
        return Err(ErrorCode::NOT_CONTROLLER);
    }
    let outgoing = completed.outgoing.ok_or(ErrorCode::UNKNOWN_SERVER_ERROR)?;
    Ok(outgoing.frame.bytes.slice(SIZE..))
}

/// Extracts the embedded request. An invalid envelope and an unreadable request have different
/// error codes.
fn open(call: &Call, envelope: EnvelopeRequest) -> Result<Call, ErrorCode> {
    let principal = principal(envelope.request_principal)
        .ok_or(ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE)?;
    let address = address(&envelope.client_host_address).ok_or(ErrorCode::INVALID_REQUEST)?;
    let SecretBytes(request) = envelope.request_data;
    let frame_bytes = request.len();
    let mut body = Decoder::new(request);
    let header = RequestHeader::decode(&mut body).map_err(|_| ErrorCode::UNSUPPORTED_VERSION)?;
    // This also rejects nested envelopes.
    if !header.api_key.is_forwardable() {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    Ok(Call {
        context: call.context.forwarded(&principal, address, header),
        body,
        frame_bytes,
        started: Instant::now(),
        early_throttle: None,
        list_memory: None,
        serve: call.serve,
    })
}

pub(super) fn principal(bytes: Option<Bytes>) -> Option<Principal> {
    let data = DefaultPrincipalData::from_bytes(bytes?).ok()?;
    (data.principal_type == USER).then(|| match data.token_authenticated {
        true => Principal::token_owner(&data.name),
        false => Principal::user(&data.name).with_groups(data.groups),
    })
}

pub(super) fn address(bytes: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

fn to_error_code(error: &BadRequest) -> ErrorCode {
    match error {
        BadRequest::Decode(_) | BadRequest::Unsupported { .. } | BadRequest::Outdated { .. } => {
            ErrorCode::UNSUPPORTED_VERSION
        }
        BadRequest::TooLong { .. } | BadRequest::Excessive { .. } => ErrorCode::INVALID_REQUEST,
        BadRequest::Encode(_)
        | BadRequest::Rejected(_)
        | BadRequest::Busy(_)
        | BadRequest::Hung
        | BadRequest::Restoring => ErrorCode::UNKNOWN_SERVER_ERROR,
    }
}
