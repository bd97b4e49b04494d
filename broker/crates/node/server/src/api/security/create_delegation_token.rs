//! CreateDelegationToken (KIP-48, KIP-373).

use barnabas_controller::{TokenPrincipal, WithPrincipal};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::{CreateDelegationTokenRequest, CreateDelegationTokenResponse};

use super::delegation_tokens::{NO_TIME, allows_token_requests};
use crate::access::{Operation, Resource};
use crate::api::RequestContext;

/// The first version whose response names the requester of a token.
const WITH_REQUESTER: i16 = 3;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: CreateDelegationTokenRequest,
) -> CreateDelegationTokenResponse {
    let owner = TokenPrincipal::owner(&ctx.principal, &request);
    let created = match check(ctx, &owner) {
        Ok(()) => {
            let command = WithPrincipal { user: ctx.principal.clone(), request };
            let result = ctx.controller().call(command).await;
            result.map_err(|_| ErrorCode::NOT_CONTROLLER)
        }
        Err(error_code) => Err(error_code),
    };
    let mut response = created.unwrap_or_else(|error_code| reject(ctx, owner, error_code));
    if ctx.version < WITH_REQUESTER {
        response.token_requester_principal_type.clear();
        response.token_requester_principal_name.clear();
    }
    response
}

/// Users need no ACL to create tokens for themselves.
fn check(ctx: &RequestContext, owner: &TokenPrincipal) -> Result<(), ErrorCode> {
    if !allows_token_requests(ctx) {
        return Err(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    }
    let owner = owner.to_string();
    if owner != ctx.principal.to_string()
        && !ctx.allows(Operation::CreateTokens, Resource::User(&owner))
    {
        return Err(ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED);
    }
    if may_escape_tenant(ctx, &owner) {
        return Err(ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED);
    }
    Ok(())
}

/// A token has no groups, so it would escape a tenant that does not name its owner. Only the
/// requester's groups are known. Another owner may be in any group of its OAuth provider.
fn may_escape_tenant(ctx: &RequestContext, owner: &str) -> bool {
    let tenants = &ctx.node().cluster.image.load().tenants;
    let Some(user) = owner.strip_prefix("User:") else { return false };
    if tenants.of_principal(user, &[]).is_some() {
        return false;
    }
    if user == ctx.principal.name() {
        return tenants.of_principal(user, ctx.principal.groups()).is_some();
    }
    let provider = user.strip_prefix("oauth:").and_then(|name| name.split_once(':'));
    provider.is_some_and(|(provider, _)| {
        let groups = format!("Group:oauth:{provider}:");
        tenants.iter().flat_map(|it| &it.principals).any(|it| it.starts_with(&groups))
    })
}

fn reject(
    ctx: &RequestContext,
    owner: TokenPrincipal,
    error_code: ErrorCode,
) -> CreateDelegationTokenResponse {
    let requester = TokenPrincipal::user(ctx.principal.name());
    CreateDelegationTokenResponse {
        error_code,
        principal_type: owner.principal_type,
        principal_name: owner.name,
        token_requester_principal_type: requester.principal_type,
        token_requester_principal_name: requester.name,
        issue_timestamp_ms: NO_TIME,
        expiry_timestamp_ms: NO_TIME,
        max_timestamp_ms: NO_TIME,
        ..CreateDelegationTokenResponse::default()
    }
}
