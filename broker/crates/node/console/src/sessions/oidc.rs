//! Sign-in at an identity provider. Details of failures go to the audit log, not to the browser.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use barnabas_http_api::{ApiError, Principal, Query, UserStore, Visitor};
use barnabas_oauth::code_flow::{CodeFlow, FlowError, UserTokens};
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_security::sasl::{InvalidToken, Secret};
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use serde::{Deserialize, Serialize};

use super::session::Proof;

/// How long a user may take at the provider's sign-in page.
const SIGN_IN_TIMEOUT_MS: i64 = 15 * 60_000;
/// Maximum length of the URL fragment to return to. It fits in one cookie even if fully escaped.
const FRAGMENT_BYTES_MAX: usize = 1300;
/// How long the result of a refresh serves requests that still have the old cookie.
const REFRESH_REUSE_MS: i64 = 30_000;
const REFRESHES_MAX: usize = 256;
const SEE_LOG: &str = "The broker's audit log has the reason.";

/// An identity provider and the listener that accepts its tokens.
#[derive(Debug)]
pub struct OidcSignIn {
    /// Obtains the tokens.
    pub flow: CodeFlow,
    /// Validates the tokens.
    pub users: Arc<dyn UserStore>,
}

/// Binds a callback to the browser that started the sign-in.
#[derive(Serialize, Deserialize)]
pub(super) struct PendingSignIn {
    state: String,
    verifier: [u64; 4],
    expires_ms: i64,
    /// The view to return to. Always on the console's own page.
    pub location: String,
}

pub(super) struct Provider {
    flow: Arc<CodeFlow>,
    pub users: Arc<dyn UserStore>,
    /// Oldest first.
    refreshes: Mutex<VecDeque<Refresh>>,
}

type RefreshResult = Shared<BoxFuture<'static, Result<UserTokens, FlowError>>>;

struct Refresh {
    old: Proof,
    started_ms: i64,
    result: RefreshResult,
}

impl PendingSignIn {
    pub(super) fn new(next: Option<&str>, now_ms: i64) -> Self {
        let fragment = next.filter(|it| {
            it.starts_with('#')
                && it.len() <= FRAGMENT_BYTES_MAX
                && it.bytes().all(|byte| byte.is_ascii_graphic())
        });
        Self {
            state: format!("{:032x}", machine::random::<u128>()),
            verifier: machine::random(),
            expires_ms: now_ms + SIGN_IN_TIMEOUT_MS,
            location: format!("/{}", fragment.unwrap_or_default()),
        }
    }

    pub(super) fn matches(&self, callback: &Query, now_ms: i64) -> bool {
        let state = callback.get("state").unwrap_or_default();
        now_ms < self.expires_ms && Secret::new(state).is(&self.state)
    }
}

impl Provider {
    pub(super) fn new(config: OidcSignIn) -> Self {
        Self { flow: Arc::new(config.flow), users: config.users, refreshes: Mutex::default() }
    }

    pub(super) async fn authorize(
        &self,
        visitor: &dyn Visitor,
        pending: &PendingSignIn,
        reauthenticate: bool,
    ) -> Result<String, ApiError> {
        let url = self.flow.authorize(&pending.state, pending.verifier, reauthenticate).await;
        url.map_err(|error| report(visitor, &error))
    }

    pub(super) async fn exchange(
        &self,
        visitor: &dyn Visitor,
        pending: &PendingSignIn,
        callback: &Query,
    ) -> Result<UserTokens, ApiError> {
        let accepted = self.flow.accepts_issuer(callback.get("iss")).await;
        if !accepted.map_err(|error| report(visitor, &error))? {
            visitor.audit_failure("the iss parameter of the OIDC callback is missing or wrong");
            let message = "The response is not from the configured issuer. Ask an administrator.";
            return Err(ApiError::new(401, message));
        }
        let Some(code) = callback.get("code") else {
            let error = callback.get("error").filter(|it| {
                it.len() <= 64 && it.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_')
            });
            let reason = format!("the identity provider returned {}", error.unwrap_or("no code"));
            visitor.audit_failure(&reason);
            let message = format!("Sign-in failed: {reason}. Retry, or ask an administrator.");
            return Err(ApiError::new(401, message));
        };
        let tokens = Box::pin(self.flow.exchange(code, pending.verifier)).await;
        tokens.map_err(|error| report(visitor, &error))
    }

    /// Validates a newly issued token. Fails with 503 if a later one may be accepted.
    pub(super) fn validate(
        &self,
        visitor: &dyn Visitor,
        tokens: &UserTokens,
    ) -> Result<Principal, ApiError> {
        self.users.token_user(tokens.access.reveal()).map_err(|error| {
            visitor.audit_failure(&format!("the token is not accepted: {error}"));
            match error {
                InvalidToken::Key | InvalidToken::NotYetValid | InvalidToken::Expired => {
                    ApiError::unavailable(format!("Your token is not accepted: {error}. Retry."))
                }
                _ => ApiError::new(401, format!("Your token is not accepted. {SEE_LOG}")),
            }
        })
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
        let Proof::Tokens { refresh: Some(token), .. } = old else { return None };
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
        let (flow, token) = (Arc::clone(&self.flow), Secret::new(token));
        let result = async move { flow.refresh(token).await }.boxed().shared();
        machine::spawn(result.clone());
        recent.push_back(Refresh { old: old.clone(), started_ms: now_ms, result: result.clone() });
        Some(result)
    }
}

fn report(visitor: &dyn Visitor, error: &FlowError) -> ApiError {
    visitor.audit_failure(&error.to_string());
    match error {
        FlowError::Rejected(_) => {
            ApiError::new(401, format!("The identity provider rejected the sign-in. {SEE_LOG}"))
        }
        FlowError::Unavailable(_) => {
            ApiError::unavailable(format!("The identity provider is unavailable. Retry. {SEE_LOG}"))
        }
    }
}
