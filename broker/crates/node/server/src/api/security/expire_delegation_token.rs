//! ExpireDelegationToken (KIP-48).

use barnabas_controller::ByUser;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::{ExpireDelegationTokenRequest, ExpireDelegationTokenResponse};

use super::delegation_tokens::{NO_TIME, may_ask};
use crate::api::RequestContext;

/// Serves the API; the controller decides and writes.
pub(crate) async fn handle(
    ctx: &RequestContext,
    request: ExpireDelegationTokenRequest,
) -> ExpireDelegationTokenResponse {
    let refuse = |error_code| ExpireDelegationTokenResponse {
        error_code,
        expiry_timestamp_ms: NO_TIME,
        throttle_time_ms: 0,
    };
    if !may_ask(ctx) {
        return refuse(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    }
    let question = ByUser { user: ctx.principal.clone(), request };
    let asked = ctx.controller().ask(question).await;
    asked.unwrap_or_else(|_| refuse(ErrorCode::NOT_CONTROLLER))
}
