//! HTTP requests inside Envelope requests, which brokers and the operator send to the inter-broker
//! listener.
//!
//! The principal and address are encoded as in KIP-590. The payload starts with a negative kind
//! where a forwarded Kafka request has its API key.

use std::io;
use std::net::{IpAddr, Ipv4Addr};

use barnabas_runtime::network::PeerStream;
use barnabas_wire::api::envelope::DefaultPrincipalData;
use barnabas_wire::api::{EnvelopeRequest, EnvelopeResponse};
use barnabas_wire::{
    ApiKey, Decoder, EncodeError, Encoder, ErrorCode, Message, ResponseHeader, SecretBytes,
    encode_request,
};
use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The Schema Registry in [`ForwardedRequest::api`].
pub const SCHEMA_REGISTRY: &str = "schema-registry";

const DELEGATE: i16 = -1;
const FORWARD: i16 = -2;
const SUBMIT: i16 = -3;

/// The payload of an envelope.
#[derive(Debug)]
pub enum Payload {
    /// All further requests on this connection are the caller's. This cannot be undone.
    Delegate,
    /// One HTTP request of the caller.
    Forward(ForwardedRequest),
    /// One HTTP request of the connection's own principal, which the broker may forward. The
    /// envelope's caller is ignored.
    Submit(ForwardedRequest),
}

/// An HTTP request in an envelope.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct ForwardedRequest {
    /// The name of the API, such as [`SCHEMA_REGISTRY`].
    pub api: String,
    /// The HTTP method.
    pub method: String,
    /// The percent-encoded path.
    pub path: String,
    /// The percent-encoded query string, without `?`.
    pub query: String,
    /// Alternating names and values.
    pub headers: Vec<Bytes>,
    /// The complete body.
    pub body: Bytes,
    /// Whether the HTTP client connected with TLS.
    pub is_encrypted: bool,
}

/// An HTTP response in an envelope.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct ForwardedResponse {
    /// The HTTP status.
    pub status: u16,
    /// Alternating names and values.
    pub headers: Vec<Bytes>,
    /// The complete body.
    pub body: Bytes,
}

impl Payload {
    /// Returns `None` if the payload is malformed or of an unknown kind.
    #[must_use]
    pub fn decode(payload: &Bytes) -> Option<Self> {
        let variant = match i16::from_be_bytes(*payload.first_chunk()?) {
            DELEGATE => return Some(Self::Delegate),
            FORWARD => Self::Forward,
            SUBMIT => Self::Submit,
            _ => return None,
        };
        ForwardedRequest::decode(&mut Decoder::new(payload.slice(2..)), 0).ok().map(variant)
    }
}

/// Encodes the frame of an Envelope request. A broker that calls on its own behalf has no
/// `principal`.
///
/// # Errors
///
/// Fails if a string is too long for the Kafka protocol.
pub fn frame(
    payload: Payload,
    principal: Option<&DefaultPrincipalData>,
    address: IpAddr,
) -> Result<Bytes, EncodeError> {
    let (kind, request) = match payload {
        Payload::Delegate => (DELEGATE, None),
        Payload::Forward(request) => (FORWARD, Some(request)),
        Payload::Submit(request) => (SUBMIT, Some(request)),
    };
    let mut data = Encoder::new();
    data.put(&kind.to_be_bytes());
    if let Some(request) = request {
        request.encode(&mut data, 0)?;
    }
    let envelope = EnvelopeRequest {
        request_data: SecretBytes(data.into_bytes()),
        request_principal: principal.map(DefaultPrincipalData::to_bytes).transpose()?,
        client_host_address: match address {
            IpAddr::V4(address) => Bytes::copy_from_slice(&address.octets()),
            IpAddr::V6(address) => Bytes::copy_from_slice(&address.octets()),
        },
    };
    Ok(encode_request(0, 0, Some("http-api"), &envelope)?.bytes)
}

/// Calls an API over a connection to an inter-broker listener, as the connection's principal. The
/// operator does this, because it has no credentials for client listeners.
///
/// # Errors
///
/// See [`exchange`].
pub async fn submit(
    stream: &mut Box<dyn PeerStream>,
    request: ForwardedRequest,
    max_response_bytes: usize,
) -> io::Result<ForwardedResponse> {
    let api = request.api.clone();
    let frame = frame(Payload::Submit(request), None, Ipv4Addr::UNSPECIFIED.into());
    let response = exchange(stream, frame.map_err(io::Error::other)?, max_response_bytes).await?;
    let cause = match response.error_code {
        ErrorCode::NONE => {
            let data = response.response_data.map_or_default(|data| data.0);
            let decoded = ForwardedResponse::decode(&mut Decoder::new(data), 0);
            return decoded.map_err(|_| io::Error::other("malformed response"));
        }
        ErrorCode::UNSUPPORTED_VERSION => format!("{api} is not enabled on the broker"),
        code => format!("the broker rejected the request: {code}"),
    };
    Err(io::Error::other(cause))
}

/// Sends one envelope and reads its response. Brokers do not advertise Envelope, so there is no
/// version negotiation.
///
/// # Errors
///
/// Fails if there is no valid response. The stream is unusable after an error or a cancellation.
pub async fn exchange(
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
