//! What the requests about delegation tokens have in common.

use crate::access::Principal;
use crate::api::RequestContext;

/// The timestamp in a response with an error (`DelegationTokenManager.ERROR_TIMESTAMP`).
pub(super) const NO_TIME: i64 = -1;

/// Whether the client has proved who it is, and otherwise than by a delegation token: whoever has
/// one could prolong it for ever.
pub(super) fn may_ask(ctx: &RequestContext) -> bool {
    !ctx.principal.is_by_token() && ctx.principal != Principal::anonymous()
}
