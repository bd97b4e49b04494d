//! Delegation token creation, renewal and expiry (`DelegationTokenControlManager`, KIP-48,
//! KIP-373).

mod principal;
#[cfg(test)]
mod tests;

use barnabas_metadata::record::{
    DelegationTokenRecord, MetadataRecord, RemoveDelegationTokenRecord,
};
use barnabas_security::Principal;
use barnabas_security::sasl::DelegationKey;
use barnabas_wire::api::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, ExpireDelegationTokenRequest,
    ExpireDelegationTokenResponse, RenewDelegationTokenRequest, RenewDelegationTokenResponse,
};
use barnabas_wire::{ErrorCode, SecretBytes, Uuid};
use rand::Rng;

use crate::token_index::TokenIndex;
use crate::{Controller, ControllerResult, WithPrincipal};

pub use principal::TokenPrincipal;

/// Maximum number of tokens; every node keeps them in memory. A user can create a token only while
/// it owns fewer than there are free slots, so that a few users cannot lock out the others.
const TOKENS_MAX: usize = 10_000;
/// Maximum number of renewers per token, excluding the owner.
const RENEWERS_MAX: usize = 100;
/// Maximum total length of a token's principal names, in bytes.
const NAMES_LEN_MAX: usize = 4096;
/// How long after its revocation a user gets no token. A broker that has not applied the
/// revocation yet may still forward the request of a revoked connection.
const REVOKED_MS: i64 = 60_000;

/// The record that updates or removes a token, and the new expiry time.
type TokenUpdate = (MetadataRecord, i64);

impl Controller {
    pub(crate) fn create_token(
        &mut self,
        call: &WithPrincipal<CreateDelegationTokenRequest>,
    ) -> ControllerResult<CreateDelegationTokenResponse> {
        let requester = TokenPrincipal::user(call.user.name());
        let owner = TokenPrincipal::owner(&call.user, &call.request);
        let created = self.new_token(&owner, &requester, &call.request);
        let mut response = CreateDelegationTokenResponse {
            principal_type: owner.principal_type,
            principal_name: owner.name,
            token_requester_principal_type: requester.principal_type,
            token_requester_principal_name: requester.name,
            ..CreateDelegationTokenResponse::default()
        };
        match created {
            Ok((token, hmac)) => {
                response.issue_timestamp_ms = token.issue_timestamp;
                response.expiry_timestamp_ms = token.expiration_timestamp;
                response.max_timestamp_ms = token.max_timestamp;
                response.token_id.clone_from(&token.token_id);
                response.hmac = hmac;
                ControllerResult::new(vec![token.into()], response)
            }
            Err(error_code) => ControllerResult::new(
                Vec::new(),
                CreateDelegationTokenResponse { error_code, ..response },
            ),
        }
    }

    pub(crate) fn renew_token(
        &mut self,
        call: &WithPrincipal<RenewDelegationTokenRequest>,
    ) -> ControllerResult<RenewDelegationTokenResponse> {
        let (records, error_code, expiry_timestamp_ms) = unpack(self.renewal_update(call));
        let throttle_time_ms = 0;
        let response =
            RenewDelegationTokenResponse { error_code, expiry_timestamp_ms, throttle_time_ms };
        ControllerResult::new(records, response)
    }

    pub(crate) fn expire_token(
        &mut self,
        call: &WithPrincipal<ExpireDelegationTokenRequest>,
    ) -> ControllerResult<ExpireDelegationTokenResponse> {
        let (records, error_code, expiry_timestamp_ms) = unpack(self.expiry_update(call));
        let throttle_time_ms = 0;
        let response =
            ExpireDelegationTokenResponse { error_code, expiry_timestamp_ms, throttle_time_ms };
        ControllerResult::new(records, response)
    }

    /// Returns removal records for up to `max` expired tokens.
    pub(crate) fn remove_expired_tokens(&self, max: usize) -> Vec<MetadataRecord> {
        let expired = self.state.tokens.iter().filter(|token| token.has_expired(self.wall_ms));
        expired.take(max).map(removal).collect()
    }

    fn new_token(
        &mut self,
        owner: &TokenPrincipal,
        requester: &TokenPrincipal,
        request: &CreateDelegationTokenRequest,
    ) -> Result<(DelegationTokenRecord, SecretBytes), ErrorCode> {
        let (index, key) = self.token_index()?;
        let owned = index.owned_by(&owner.to_string());
        let key = key.clone();
        let renewers: Vec<_> = request.renewers.iter().map(TokenPrincipal::renewer).collect();
        // Only `User` principals can authenticate.
        if !renewers.iter().chain([owner]).all(TokenPrincipal::is_user) {
            return Err(ErrorCode::INVALID_PRINCIPAL_TYPE);
        }
        let raised_ms = self.state.revocations.raised_ms(&requester.name);
        if raised_ms.is_some_and(|raised_ms| self.wall_ms < raised_ms.saturating_add(REVOKED_MS)) {
            return Err(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
        }
        let names_len: usize =
            renewers.iter().chain([owner, requester]).map(|principal| principal.name.len()).sum();
        let free = TOKENS_MAX.saturating_sub(self.state.tokens.len());
        if owned >= free || renewers.len() > RENEWERS_MAX || names_len > NAMES_LEN_MAX {
            return Err(ErrorCode::POLICY_VIOLATION);
        }
        let config = &self.config.tokens;
        let lifetime_ms = capped_lifetime(config.max_lifetime_ms, request.max_lifetime_ms);
        let max_timestamp = self.wall_ms.saturating_add(lifetime_ms);
        let expires_ms = self.wall_ms.saturating_add(config.expiry_time_ms);
        let token = DelegationTokenRecord {
            owner: owner.to_string(),
            requester: requester.to_string(),
            renewers: renewers.iter().map(ToString::to_string).collect(),
            issue_timestamp: self.wall_ms,
            max_timestamp,
            expiration_timestamp: max_timestamp.min(expires_ms),
            token_id: self.new_token_id(),
        };
        let hmac = SecretBytes(key.hmac(&token.token_id).into());
        Ok((token, hmac))
    }

    fn renewal_update(
        &mut self,
        call: &WithPrincipal<RenewDelegationTokenRequest>,
    ) -> Result<TokenUpdate, ErrorCode> {
        let token = self.token(&call.request.hmac)?;
        if token.has_expired(self.wall_ms) {
            return Err(ErrorCode::DELEGATION_TOKEN_EXPIRED);
        }
        check_renewer(&token, &call.user)?;
        let lifetime_ms =
            capped_lifetime(self.config.tokens.expiry_time_ms, call.request.renew_period_ms);
        Ok(self.expire_after(token, lifetime_ms))
    }

    fn expiry_update(
        &mut self,
        call: &WithPrincipal<ExpireDelegationTokenRequest>,
    ) -> Result<TokenUpdate, ErrorCode> {
        let token = self.token(&call.request.hmac)?;
        check_renewer(&token, &call.user)?;
        let lifetime_ms = call.request.expiry_time_period_ms;
        if lifetime_ms < 0 {
            return Ok((removal(&token), self.wall_ms));
        }
        if token.has_expired(self.wall_ms) {
            return Err(ErrorCode::DELEGATION_TOKEN_EXPIRED);
        }
        Ok(self.expire_after(token, lifetime_ms))
    }

    fn expire_after(&self, token: DelegationTokenRecord, lifetime_ms: i64) -> TokenUpdate {
        let expires_ms = self.wall_ms.saturating_add(lifetime_ms).min(token.max_timestamp);
        let token = DelegationTokenRecord { expiration_timestamp: expires_ms, ..token };
        (token.into(), expires_ms)
    }

    /// Looks up a token by its HMAC.
    fn token(&mut self, hmac: &SecretBytes) -> Result<DelegationTokenRecord, ErrorCode> {
        let (index, key) = self.token_index()?;
        let token = index.find(key, &hmac.0).cloned();
        token.ok_or(ErrorCode::DELEGATION_TOKEN_NOT_FOUND)
    }

    /// Returns the updated index and the secret key. Fails if tokens are disabled or unsupported.
    fn token_index(&mut self) -> Result<(&TokenIndex, &DelegationKey), ErrorCode> {
        let is_supported = self.metadata_version().supports_delegation_tokens();
        let key = self.config.tokens.key.as_ref();
        let key = key.ok_or(ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED)?;
        if !is_supported {
            return Err(ErrorCode::UNSUPPORTED_VERSION);
        }
        self.token_index.update(key, &self.state.tokens);
        Ok((&self.token_index, key))
    }

    fn new_token_id(&mut self) -> String {
        loop {
            let mut bytes = [0; 16];
            self.random.fill_bytes(&mut bytes);
            let id = Uuid::from_random(bytes).map(|id| id.to_string());
            if let Some(id) = id.filter(|id| self.state.tokens.get(id).is_none()) {
                return id;
            }
        }
    }
}

/// Caps the requested lifetime at the limit. Zero or less selects the limit.
fn capped_lifetime(limit_ms: i64, requested_ms: i64) -> i64 {
    if requested_ms > 0 { requested_ms.min(limit_ms) } else { limit_ms }
}

fn check_renewer(token: &DelegationTokenRecord, user: &Principal) -> Result<(), ErrorCode> {
    let user = user.to_string();
    let may_renew = token.owner == user || token.renewers.contains(&user);
    if may_renew { Ok(()) } else { Err(ErrorCode::DELEGATION_TOKEN_OWNER_MISMATCH) }
}

fn removal(token: &DelegationTokenRecord) -> MetadataRecord {
    RemoveDelegationTokenRecord { token_id: token.token_id.clone() }.into()
}

/// The records of a change, with the error code and the expiry time for the response.
fn unpack(changed: Result<TokenUpdate, ErrorCode>) -> (Vec<MetadataRecord>, ErrorCode, i64) {
    match changed {
        Ok((record, expires_ms)) => (vec![record], ErrorCode::NONE, expires_ms),
        Err(error_code) => (Vec::new(), error_code, 0),
    }
}
