//! SaslHandshake (key 17): the client chooses a mechanism (KIP-43). After version 0 the messages of
//! the mechanism follow without headers, after version 1 in SaslAuthenticate.

use crate::{ApiKey, ErrorCode, Message, Request};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-1")]
pub struct SaslHandshakeRequest {
    pub mechanism: String,
}

impl Request for SaslHandshakeRequest {
    const KEY: ApiKey = ApiKey::SaslHandshake;
    type Response = SaslHandshakeResponse;
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-1")]
pub struct SaslHandshakeResponse {
    pub error_code: ErrorCode,
    pub mechanisms: Vec<String>,
}
