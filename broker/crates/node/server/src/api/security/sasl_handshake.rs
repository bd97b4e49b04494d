//! SaslHandshake where there is nothing to authenticate (`api/authentication.rs` has the rest).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::{SaslHandshakeRequest, SaslHandshakeResponse};

use crate::api::RequestContext;

/// Refuses a client that authenticates to a listener without SASL, or again without need.
pub(crate) async fn handle(_: &RequestContext, _: SaslHandshakeRequest) -> SaslHandshakeResponse {
    SaslHandshakeResponse {
        error_code: ErrorCode::ILLEGAL_SASL_STATE,
        ..SaslHandshakeResponse::default()
    }
}
