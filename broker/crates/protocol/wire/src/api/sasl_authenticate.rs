//! SaslAuthenticate (key 36): carries a SASL message (KIP-152). From version 1, the response
//! includes the session lifetime for re-authentication (KIP-368).

use crate::{ApiKey, ErrorCode, Message, Request, SecretBytes};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-2", flexible = "2+")]
pub struct SaslAuthenticateRequest {
    pub auth_bytes: SecretBytes,
}

impl Request for SaslAuthenticateRequest {
    const KEY: ApiKey = ApiKey::SaslAuthenticate;
    type Response = SaslAuthenticateResponse;
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-2", flexible = "2+")]
pub struct SaslAuthenticateResponse {
    pub error_code: ErrorCode,
    pub error_message: Option<String>,
    pub auth_bytes: SecretBytes,
    #[field(versions = "1+", ignorable)]
    pub session_lifetime_ms: i64,
}
