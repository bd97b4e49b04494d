//! Converts requests, responses and callers to and from the messages of [`http_envelope`].

use barnabas_client::http_envelope::{self, ForwardedRequest, ForwardedResponse, Payload};
use barnabas_wire::api::envelope::DefaultPrincipalData;
use barnabas_wire::{Decoder, EncodeError, Encoder, Message};
use bytes::Bytes;
use hyper::header::{HeaderName, HeaderValue};
use hyper::{HeaderMap, StatusCode};

use crate::{ApiKind, ApiRequest, ApiResponse, Caller};

/// A [`Payload`] with a parsed request.
#[derive(Debug)]
pub enum EnvelopePayload {
    /// See [`Payload::Delegate`].
    Delegate,
    /// See [`Payload::Forward`].
    Forward(ApiKind, Box<ApiRequest>),
    /// See [`Payload::Submit`].
    Submit(ApiKind, Box<ApiRequest>),
}

impl EnvelopePayload {
    /// Returns `None` if the payload is malformed or of an unknown kind.
    #[must_use]
    pub fn decode(payload: &Bytes) -> Option<Self> {
        let (message, is_forwarded) = match Payload::decode(payload)? {
            Payload::Delegate => return Some(Self::Delegate),
            Payload::Forward(message) => (message, true),
            Payload::Submit(message) => (message, false),
        };
        // A forwarded console request would bypass the session checks.
        let mut apis = ApiKind::ALL.into_iter().filter(|api| *api != ApiKind::Console);
        let api = apis.find(|api| api.name() == message.api)?;
        let request = ApiRequest {
            method: message.method.parse().ok()?,
            path: message.path,
            query: message.query,
            headers: decode_headers(&message.headers)?,
            body: message.body,
            is_encrypted: message.is_encrypted,
            is_forwarded,
            ..ApiRequest::default()
        };
        let variant = if is_forwarded { Self::Forward } else { Self::Submit };
        Some(variant(api, Box::new(request)))
    }

    /// Encodes the frame of an Envelope request. [`Caller::broker`] has no principal.
    ///
    /// # Errors
    ///
    /// Fails if a string is too long for the Kafka protocol.
    pub fn into_frame(self, caller: &Caller) -> Result<Bytes, EncodeError> {
        let message = |api: ApiKind, request: ApiRequest| ForwardedRequest {
            api: api.name().to_owned(),
            method: request.method.to_string(),
            path: request.path,
            query: request.query,
            headers: encode_headers(&request.headers),
            body: request.body,
            is_encrypted: request.is_encrypted,
        };
        let payload = match self {
            Self::Delegate => Payload::Delegate,
            Self::Forward(api, request) => Payload::Forward(message(api, *request)),
            Self::Submit(api, request) => Payload::Submit(message(api, *request)),
        };
        let principal = DefaultPrincipalData {
            principal_type: "User".to_owned(),
            name: caller.principal().name().to_owned(),
            token_authenticated: caller.principal().is_token_authenticated(),
            groups: caller.principal().groups().iter().map(ToString::to_string).collect(),
        };
        http_envelope::frame(payload, (!caller.is_broker()).then_some(&principal), caller.address())
    }
}

/// Encodes the response to an HTTP request in an envelope.
///
/// # Errors
///
/// Fails if the body exceeds 2 GiB.
pub fn encode_forwarded_response(response: ApiResponse) -> Result<Bytes, EncodeError> {
    let (status, headers) = (response.status.as_u16(), encode_headers(&response.headers));
    let mut encoder = Encoder::new();
    ForwardedResponse { status, headers, body: response.body }.encode(&mut encoder, 0)?;
    Ok(encoder.into_bytes())
}

pub(crate) fn decode_forwarded_response(payload: Bytes) -> Option<ApiResponse> {
    let message = ForwardedResponse::decode(&mut Decoder::new(payload), 0).ok()?;
    let status = StatusCode::from_u16(message.status).ok()?;
    Some(ApiResponse { status, headers: decode_headers(&message.headers)?, body: message.body })
}

fn encode_headers(headers: &HeaderMap) -> Vec<Bytes> {
    let parts = headers.iter().flat_map(|(name, value)| [name.as_ref(), value.as_bytes()]);
    parts.map(Bytes::copy_from_slice).collect()
}

fn decode_headers(parts: &[Bytes]) -> Option<HeaderMap> {
    let mut headers = HeaderMap::new();
    for pair in parts.chunks(2) {
        let [name, value] = pair else { return None };
        let (name, value) =
            (HeaderName::from_bytes(name).ok()?, HeaderValue::from_bytes(value).ok()?);
        headers.try_append(name, value).ok()?;
    }
    Some(headers)
}
