//! Helpers shared by the delegation token handlers.

use crate::access::Principal;
use crate::api::RequestContext;

/// The timestamp in a response with an error (`DelegationTokenManager.ERROR_TIMESTAMP`).
pub(super) const NO_TIME: i64 = -1;

/// Whether the client is authenticated, and not by a delegation token. A token holder could
/// otherwise extend its access indefinitely.
pub(super) fn allows_token_requests(ctx: &RequestContext) -> bool {
    !ctx.principal.is_token_authenticated() && ctx.principal != Principal::anonymous()
}
