//! What brokers send each other in Envelope requests on the inter-broker listener.
//!
//! The principal and address are encoded as in KIP-590. The payload starts with a negative kind
//! where a forwarded Kafka request has its API key.

use std::io;
use std::net::IpAddr;

use barnabas_runtime::network::PeerStream;
use barnabas_wire::api::envelope::DefaultPrincipalData;
use barnabas_wire::api::{EnvelopeRequest, EnvelopeResponse};
use barnabas_wire::{
    ApiKey, Decoder, EncodeError, Encoder, ErrorCode, Message, ResponseHeader, SecretBytes,
    encode_request,
};
use bytes::Bytes;
use hyper::header::{HeaderName, HeaderValue};
use hyper::{HeaderMap, StatusCode};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::{ApiKind, ApiRequest, ApiResponse, Caller};

const DELEGATE: i16 = -1;
const FORWARD: i16 = -2;
const SUBMIT: i16 = -3;

/// The payload of an envelope.
#[derive(Debug)]
pub enum EnvelopePayload {
    /// All further requests on this connection are the caller's. This cannot be undone.
    Delegate,
    /// One HTTP request of the caller.
    Forward(ApiKind, Box<ApiRequest>),
    /// One HTTP request of the connection's own principal, which the broker may forward. The
    /// envelope's caller is ignored.
    Submit(ApiKind, Box<ApiRequest>),
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
struct ForwardedRequest {
    api: String,
    method: String,
    path: String,
    query: String,
    /// Alternating names and values.
    headers: Vec<Bytes>,
    body: Bytes,
    is_encrypted: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
struct ForwardedResponse {
    status: u16,
    /// Alternating names and values.
    headers: Vec<Bytes>,
    body: Bytes,
}

impl EnvelopePayload {
    /// Returns `None` if the payload is malformed or of an unknown kind.
    #[must_use]
    pub fn decode(payload: &Bytes) -> Option<Self> {
        let is_forwarded = match i16::from_be_bytes(*payload.first_chunk()?) {
            DELEGATE => return Some(Self::Delegate),
            FORWARD => true,
            SUBMIT => false,
            _ => return None,
        };
        let message = ForwardedRequest::decode(&mut Decoder::new(payload.slice(2..)), 0).ok()?;
        let api = ApiKind::ALL.into_iter().find(|api| api.name() == message.api)?;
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
        let mut payload = Encoder::new();
        let (kind, call) = match self {
            Self::Delegate => (DELEGATE, None),
            Self::Forward(api, request) => (FORWARD, Some((api, request))),
            Self::Submit(api, request) => (SUBMIT, Some((api, request))),
        };
        payload.put(&kind.to_be_bytes());
        if let Some((api, request)) = call {
            let message = ForwardedRequest {
                api: api.name().to_owned(),
                method: request.method.to_string(),
                path: request.path,
                query: request.query,
                headers: encode_headers(&request.headers),
                body: request.body,
                is_encrypted: request.is_encrypted,
            };
            message.encode(&mut payload, 0)?;
        }
        let principal = DefaultPrincipalData {
            principal_type: "User".to_owned(),
            name: caller.principal().name().to_owned(),
            token_authenticated: caller.principal().is_token_authenticated(),
        };
        let envelope = EnvelopeRequest {
            request_data: SecretBytes(payload.into_bytes()),
            request_principal: (!caller.is_broker()).then_some(principal.to_bytes()?),
            client_host_address: match caller.address() {
                IpAddr::V4(address) => Bytes::copy_from_slice(&address.octets()),
                IpAddr::V6(address) => Bytes::copy_from_slice(&address.octets()),
            },
        };
        Ok(encode_request(0, 0, Some("http-api"), &envelope)?.bytes)
    }
}

/// Calls an API over a connection to an inter-broker listener, as the connection's principal. The
/// operator does this, because it has no credentials for client listeners.
///
/// # Errors
///
/// Fails if there is no valid response. The stream is unusable after an error or a cancellation.
pub async fn submit(
    stream: &mut Box<dyn PeerStream>,
    api: ApiKind,
    request: ApiRequest,
    max_response_bytes: usize,
) -> io::Result<ApiResponse> {
    let frame = EnvelopePayload::Submit(api, Box::new(request)).into_frame(&Caller::broker());
    let response = exchange(stream, frame.map_err(io::Error::other)?, max_response_bytes).await?;
    let cause = match response.error_code {
        ErrorCode::NONE => {
            let decoded = response.response_data.and_then(|data| decode_forwarded_response(data.0));
            return decoded.ok_or_else(|| io::Error::other("malformed response"));
        }
        ErrorCode::UNSUPPORTED_VERSION => format!("{} is not enabled on the broker", api.name()),
        code => format!("the broker rejected the request: {code}"),
    };
    Err(io::Error::other(cause))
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

/// Sends one envelope and reads its response. Brokers do not advertise Envelope, so there is no
/// version negotiation. The stream is unusable after an error or a cancellation.
pub(crate) async fn exchange(
    stream: &mut Box<dyn PeerStream>,
    frame: Bytes,
    max_response_bytes: usize,
) -> io::Result<EnvelopeResponse> {
    stream.write_all(&frame).await?;
    stream.flush().await?;
    drop(frame);
    let size = u64::from(stream.read_u32().await.map_err(explain_closed)?);
    if size > max_response_bytes as u64 {
        return Err(io::Error::other(format!("the response of {size} bytes is too large")));
    }
    let mut response = Vec::new();
    stream.take(size).read_to_end(&mut response).await?;
    let mut body = Decoder::new(response.into());
    ResponseHeader::decode(&mut body, ApiKey::Envelope, 0).map_err(io::Error::other)?;
    EnvelopeResponse::decode(&mut body, 0).map_err(io::Error::other)
}

fn explain_closed(error: io::Error) -> io::Error {
    if error.kind() != io::ErrorKind::UnexpectedEof {
        return error;
    }
    io::Error::new(error.kind(), "connection closed; the broker has stopped or has no HTTP API")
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
