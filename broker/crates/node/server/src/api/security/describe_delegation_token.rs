//! DescribeDelegationToken (KIP-48, KIP-373): lists the tokens in this node's metadata image.

use std::collections::BTreeSet;

use barnabas_controller::TokenPrincipal;
use barnabas_metadata::record::DelegationTokenRecord;
use barnabas_security::sasl::DelegationKey;
use barnabas_wire::api::describe_delegation_token::{
    DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, DescribedDelegationToken,
    DescribedDelegationTokenRenewer,
};
use barnabas_wire::{ErrorCode, SecretBytes};

use super::delegation_tokens::allows_token_requests;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::ClusterState;

/// The first version whose response names the requester of a token.
const WITH_REQUESTER: i16 = 3;

pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: DescribeDelegationTokenRequest,
) -> DescribeDelegationTokenResponse {
    let (error_code, tokens) = match describe(cluster, ctx, request) {
        Ok(tokens) => (ErrorCode::NONE, tokens),
        Err(error_code) => (error_code, Vec::new()),
    };
    DescribeDelegationTokenResponse { error_code, tokens, throttle_time_ms: 0 }
}

fn describe(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: DescribeDelegationTokenRequest,
) -> Result<Vec<DescribedDelegationToken>, ErrorCode> {
    if !allows_token_requests(ctx) {
        return Err(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    }
    let key = ctx.security().tokens.key().ok_or(ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED)?;
    let requested_owners = request.owners.map(|owners| {
        let requested_owners =
            owners.iter().map(|it| format!("{}:{}", it.principal_type, it.principal_name));
        requested_owners.collect::<BTreeSet<String>>()
    });
    let is_requested = |token: &DelegationTokenRecord| {
        requested_owners
            .as_ref()
            .is_none_or(|requested_owners| users(token).any(|user| requested_owners.contains(user)))
    };
    let user = ctx.principal.to_string();
    let image = cluster.image.load();
    let tokens =
        image.tokens.iter().filter(|token| is_requested(token) && is_visible(ctx, &user, token));
    let mut tokens: Vec<_> = tokens.map(|token| described(token, key)).collect();
    if ctx.version < WITH_REQUESTER {
        for token in &mut tokens {
            token.token_requester_principal_type.clear();
            token.token_requester_principal_name.clear();
        }
    }
    Ok(tokens)
}

/// The token's owner, requester and renewers.
fn users(token: &DelegationTokenRecord) -> impl Iterator<Item = &str> {
    [&token.owner, &token.requester].into_iter().chain(&token.renewers).map(String::as_str)
}

/// A token is always visible to its owner, requester and renewers.
fn is_visible(ctx: &RequestContext, user: &str, token: &DelegationTokenRecord) -> bool {
    users(token).any(|principal| principal == user)
        || ctx.allows_unaudited(Operation::Describe, Resource::DelegationToken(&token.token_id))
        || ctx.allows_unaudited(Operation::DescribeTokens, Resource::User(&token.owner))
}

fn described(token: &DelegationTokenRecord, key: &DelegationKey) -> DescribedDelegationToken {
    let owner = TokenPrincipal::parse(&token.owner);
    let requester = TokenPrincipal::parse(&token.requester);
    let renewer = |renewer: &String| {
        let TokenPrincipal { principal_type, name } = TokenPrincipal::parse(renewer);
        DescribedDelegationTokenRenewer { principal_type, principal_name: name }
    };
    DescribedDelegationToken {
        principal_type: owner.principal_type,
        principal_name: owner.name,
        token_requester_principal_type: requester.principal_type,
        token_requester_principal_name: requester.name,
        issue_timestamp: token.issue_timestamp,
        expiry_timestamp: token.expiration_timestamp,
        max_timestamp: token.max_timestamp,
        token_id: token.token_id.clone(),
        hmac: SecretBytes(key.hmac(&token.token_id).into()),
        renewers: token.renewers.iter().map(renewer).collect(),
    }
}
