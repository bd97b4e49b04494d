//! SaslHandshake outside a SASL exchange. See `api/authentication.rs` for the exchange.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::{SaslHandshakeRequest, SaslHandshakeResponse};

use crate::api::RequestContext;

/// Rejects a handshake on a listener without SASL, or an unneeded re-authentication.
pub(crate) async fn handle(_: &RequestContext, _: SaslHandshakeRequest) -> SaslHandshakeResponse {
    SaslHandshakeResponse {
        error_code: ErrorCode::ILLEGAL_SASL_STATE,
        ..SaslHandshakeResponse::default()
    }
}
