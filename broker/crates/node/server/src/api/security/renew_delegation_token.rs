//! RenewDelegationToken (KIP-48).

use barnabas_controller::WithPrincipal;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::{RenewDelegationTokenRequest, RenewDelegationTokenResponse};

use super::delegation_tokens::{NO_TIME, allows_token_requests};
use crate::api::RequestContext;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: RenewDelegationTokenRequest,
) -> RenewDelegationTokenResponse {
    let reject = |error_code| RenewDelegationTokenResponse {
        error_code,
        expiry_timestamp_ms: NO_TIME,
        throttle_time_ms: 0,
    };
    if !allows_token_requests(ctx) {
        return reject(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    }
    let command = WithPrincipal { user: ctx.principal.clone(), request };
    let result = ctx.controller().call(command).await;
    result.unwrap_or_else(|_| reject(ErrorCode::NOT_CONTROLLER))
}
