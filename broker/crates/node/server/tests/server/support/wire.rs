//! Frames of requests and responses. The tests in `broker/tests` share this file.

use barnabas_wire::{Decoder, Message, Request, ResponseHeader, encode_request};
use bytes::Bytes;

/// Encodes a request, with its length prefix.
pub(crate) fn encode(version: i16, id: i32, client_id: &str, request: &impl Request) -> Bytes {
    encode_request(version, id, Some(client_id), request).expect("request should encode").bytes
}

/// Decodes the response to the request with the correlation ID `id`. `frame` has no length prefix.
pub(crate) fn decode<R: Request>(version: i16, id: i32, frame: Bytes) -> R::Response {
    let mut decoder = Decoder::new(frame);
    let header = ResponseHeader::decode(&mut decoder, R::KEY, version);
    assert_eq!(header.expect("header should decode").correlation_id, id);
    let response = R::Response::decode(&mut decoder, version).expect("response should decode");
    decoder.finish().expect("frame should have no trailing bytes");
    response
}
