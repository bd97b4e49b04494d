//! Sign-in at an identity provider. Users see its rejections; other details go to the audit log.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_http_api::{ApiError, Query, Visitor};
use barnabas_oauth::code_flow::{FlowError, UserTokens, provider_error};
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_security::sasl::{InvalidToken, Secret};
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};

use super::identity::{Failure, Grant, OidcSignIn, User};
use super::pending::PendingSignIn;
use super::session::Proof;

/// How long the result of a refresh serves requests that still have the old cookie.
const REFRESH_REUSE_MS: i64 = 30_000;
const REFRESHES_MAX: usize = 256;
const REVOCATION_WAIT: Duration = Duration::from_secs(1);
const OPAQUE_TOKEN: &str =
    ". An administrator must request an audience, or let the ID token identify users";
const SEE_LOG: &str = "The broker's audit log has the reason.";

pub(super) struct Provider {
    pub config: Arc<OidcSignIn>,
    /// Oldest first.
    refreshes: Mutex<VecDeque<Refresh>>,
}

type RefreshResult = Shared<BoxFuture<'static, Result<UserTokens, FlowError>>>;

struct Refresh {
    old: Proof,
    started_ms: i64,
    result: RefreshResult,
}

impl Provider {
    pub(super) fn new(config: OidcSignIn) -> Self {
        Self { config: Arc::new(config), refreshes: Mutex::default() }
    }

    pub(super) async fn authorize(
        &self,
        visitor: &dyn Visitor,
        pending: &PendingSignIn,
        reauthenticate: bool,
    ) -> Result<String, ApiError> {
        let PendingSignIn { state, verifier, .. } = pending;
        let nonce = self.config.uses_id_token.then_some(state.as_str());
        let url = self.config.flow.authorize(state, *verifier, nonce, reauthenticate).await;
        url.map_err(|error| report(visitor, &error))
    }

    pub(super) async fn exchange(
        &self,
        visitor: &dyn Visitor,
        pending: &PendingSignIn,
        callback: &Query,
    ) -> Result<UserTokens, ApiError> {
        let accepted = self.config.flow.accepts_issuer(callback.get("iss")).await;
        if !accepted.map_err(|error| report(visitor, &error))? {
            visitor.audit_failure("the iss parameter of the OIDC callback is missing or wrong");
            let message = "The response is not from the configured issuer. Ask an administrator.";
            return Err(ApiError::new(401, message));
        }
        let Some(code) = callback.get("code") else {
            let code = callback.get("error").unwrap_or("it returned no code");
            let error = provider_error(code, callback.get("error_description"));
            return Err(report(visitor, &FlowError::Rejected(error)));
        };
        let tokens = Box::pin(self.config.flow.exchange(code, pending.verifier)).await;
        tokens.map_err(|error| report(visitor, &error))
    }

    /// Validates newly issued tokens. Fails with 503 if later ones may be accepted.
    pub(super) async fn validate(
        &self,
        visitor: &dyn Visitor,
        tokens: &UserTokens,
        grant: Grant<'_>,
        now_ms: i64,
    ) -> Result<User, ApiError> {
        let error = match Box::pin(self.config.identify(tokens, grant, now_ms)).await {
            Ok(user) => return Ok(user),
            Err(Failure::Provider(error)) => return Err(report(visitor, &error)),
            Err(Failure::Missing(what)) => {
                visitor.audit_failure(&format!("the identity provider sent no {what}"));
                let message =
                    format!("The identity provider sent no {what}. Ask an administrator.");
                return Err(ApiError::new(401, message));
            }
            Err(Failure::Token(error)) => error,
        };
        let hint = match error {
            InvalidToken::Malformed if !self.config.uses_id_token => OPAQUE_TOKEN,
            _ => "",
        };
        visitor.audit_failure(&format!("the token is not accepted: {error}{hint}"));
        let message = format!("Your token is not accepted: {error}{hint}.");
        Err(match error {
            InvalidToken::Key | InvalidToken::NotYetValid | InvalidToken::Expired => {
                ApiError::unavailable(format!("{message} Retry."))
            }
            _ => ApiError::new(401, message),
        })
    }

    /// Revokes the refresh token of a session. A slow provider does not hold up the sign-out.
    pub(super) async fn revoke(&self, proof: &Proof) {
        let Some(token) = proof.refresh_token().map(Secret::new) else { return };
        let config = Arc::clone(&self.config);
        let revocation = async move {
            if let Err(cause) = config.flow.revoke(token.reveal()).await {
                tracing::warn!(%cause, "failed to revoke the refresh token of a console session");
            }
        };
        let revocation = revocation.boxed().shared();
        machine::spawn(revocation.clone());
        tokio::time::timeout(REVOCATION_WAIT, revocation).await.ok();
    }

    /// Returns `None` if the tokens can never be refreshed.
    pub(super) async fn refresh(
        &self,
        visitor: &dyn Visitor,
        old: &Proof,
        now_ms: i64,
    ) -> Result<Option<UserTokens>, ApiError> {
        let Some(result) = self.start_refresh(old, now_ms) else { return Ok(None) };
        match result.await.map_err(|error| report(visitor, &error)) {
            Err(error) if error.status().is_client_error() => Ok(None),
            result => result.map(Some),
        }
    }

    /// Joins a recent refresh of the same tokens, or starts one that a disconnect cannot cancel.
    fn start_refresh(&self, old: &Proof, now_ms: i64) -> Option<RefreshResult> {
        let token = old.refresh_token()?;
        let mut recent = self.refreshes.lock().unpoisoned();
        recent.retain(|it| {
            let is_retriable = matches!(it.result.peek(), Some(Err(FlowError::Unavailable(_))));
            now_ms - it.started_ms < REFRESH_REUSE_MS && !is_retriable
        });
        if let Some(refresh) = recent.iter().find(|it| it.old == *old) {
            return Some(refresh.result.clone());
        }
        if recent.len() >= REFRESHES_MAX {
            recent.pop_front();
        }
        let (config, token) = (Arc::clone(&self.config), Secret::new(token));
        let result = async move { config.flow.refresh(token).await }.boxed().shared();
        machine::spawn(result.clone());
        recent.push_back(Refresh { old: old.clone(), started_ms: now_ms, result: result.clone() });
        Some(result)
    }
}

fn report(visitor: &dyn Visitor, error: &FlowError) -> ApiError {
    visitor.audit_failure(&error.to_string());
    match error {
        FlowError::Rejected(reason) => {
            ApiError::new(401, format!("The identity provider rejected the sign-in: {reason}."))
        }
        FlowError::Unavailable(_) => {
            ApiError::unavailable(format!("The identity provider is unavailable. Retry. {SEE_LOG}"))
        }
    }
}
