//! CreateDelegationToken (key 38): issues a delegation token (KIP-48). From version 3, the owner
//! can differ from the requester (KIP-373).

use crate::{ApiKey, ErrorCode, Message, Request, SecretBytes};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "1-3", flexible = "2+")]
pub struct CreateDelegationTokenRequest {
    #[field(versions = "3+", default = None)]
    pub owner_principal_type: Option<String>,
    #[field(versions = "3+", default = None)]
    pub owner_principal_name: Option<String>,
    pub renewers: Vec<CreatableRenewers>,
    pub max_lifetime_ms: i64,
}

impl Request for CreateDelegationTokenRequest {
    const KEY: ApiKey = ApiKey::CreateDelegationToken;
    type Response = CreateDelegationTokenResponse;
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct CreatableRenewers {
    pub principal_type: String,
    pub principal_name: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "1-3", flexible = "2+")]
pub struct CreateDelegationTokenResponse {
    pub error_code: ErrorCode,
    pub principal_type: String,
    pub principal_name: String,
    #[field(versions = "3+")]
    pub token_requester_principal_type: String,
    #[field(versions = "3+")]
    pub token_requester_principal_name: String,
    pub issue_timestamp_ms: i64,
    pub expiry_timestamp_ms: i64,
    pub max_timestamp_ms: i64,
    pub token_id: String,
    pub hmac: SecretBytes,
    pub throttle_time_ms: i32,
}
