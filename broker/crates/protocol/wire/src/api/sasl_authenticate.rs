//! SaslAuthenticate (key 36): a message of the mechanism that SaslHandshake chose (KIP-152). From
//! version 1 on the client learns when it has to authenticate again (KIP-368).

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
