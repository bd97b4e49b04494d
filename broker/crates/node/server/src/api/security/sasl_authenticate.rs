//! SaslAuthenticate where there is nothing to authenticate (`api/authentication.rs` has the rest).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::{SaslAuthenticateRequest, SaslAuthenticateResponse};

use crate::api::RequestContext;

/// Refuses a client that goes on with an authentication that nobody began.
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
