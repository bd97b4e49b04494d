//! SaslAuthenticate outside a SASL exchange. See `api/authentication.rs` for the exchange.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::{SaslAuthenticateRequest, SaslAuthenticateResponse};

use crate::api::RequestContext;

/// Rejects the request, since no exchange is in progress.
pub(crate) async fn handle(
    _: &RequestContext,
    _: SaslAuthenticateRequest,
) -> SaslAuthenticateResponse {
    let message = "SaslAuthenticate request received after successful authentication";
    SaslAuthenticateResponse {
        error_code: ErrorCode::ILLEGAL_SASL_STATE,
        error_message: Some(message.to_owned()),
        ..SaslAuthenticateResponse::default()
    }
}
