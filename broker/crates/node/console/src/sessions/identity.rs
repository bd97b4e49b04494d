//! Decides who a provider's tokens belong to, by the settings of a listener.

use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::digest::{SHA256, digest};
use barnabas_http_api::{Principal, UserStore};
use barnabas_oauth::code_flow::{CodeFlow, FlowError, UserTokens};
use barnabas_oauth::token_keys::KnownKeys;
use barnabas_security::sasl::{
    IdTokenRules, InvalidToken, TokenRules, UserClaims, expiry_s, signing_key,
};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::cookies::PLAIN_BYTES_MAX;
use super::session::{Identity, Proof};

/// Until the next refresh, if the provider states no lifetime.
const DEFAULT_LIFETIME: Duration = Duration::from_secs(300);
/// What a session takes besides its tokens and its user.
const SESSION_BYTES: usize = 200;

/// An identity provider and the listener whose settings apply to its tokens.
#[derive(Debug)]
pub struct OidcSignIn {
    /// Obtains the tokens.
    pub flow: CodeFlow,
    /// Validates access tokens.
    pub users: Arc<dyn UserStore>,
    /// The listener's issuer and claim names.
    pub rules: TokenRules,
    /// The listener's keys.
    pub keys: Arc<KnownKeys>,
    /// The listener's prefix of users and groups.
    pub prefix: String,
    /// Whether the ID token identifies a user, instead of the access token.
    pub uses_id_token: bool,
}

pub(super) struct User {
    pub principal: Principal,
    pub proof: Proof,
    pub name: Option<String>,
}

/// Where tokens come from.
#[derive(Clone, Copy)]
pub(super) enum Grant<'a> {
    SignIn { nonce: &'a str },
    Refresh(&'a Proof),
}

pub(super) enum Failure {
    Token(InvalidToken),
    Provider(FlowError),
    /// The text names what the provider has not sent.
    Missing(&'static str),
}

impl OidcSignIn {
    /// The user of a session, unless its proof needs a refresh.
    pub(super) fn principal(&self, user: &str, proof: &Proof, now_ms: i64) -> Option<Principal> {
        match proof {
            Proof::Tokens { access, .. } if !self.uses_id_token => {
                self.users.token_user(access).ok().filter(|it| it.name() == user)
            }
            Proof::Identity(it) if it.settings == self.settings() && now_ms < it.expires_ms => {
                let is_trusted = |key| {
                    self.keys.with(|keys| keys.contains(key).then_some(()).ok_or(InvalidToken::Key))
                };
                it.key.map(is_trusted).transpose().ok()?;
                self.users.check_token_user(user).ok()?;
                Some(self.with_groups(user, &it.groups))
            }
            _ => None,
        }
    }

    /// Validates newly issued tokens.
    pub(super) async fn identify(
        &self,
        tokens: &UserTokens,
        grant: Grant<'_>,
        now_ms: i64,
    ) -> Result<User, Failure> {
        if self.uses_id_token {
            return self.by_id_token(tokens, grant, now_ms).await;
        }
        let access = tokens.access.reveal().to_owned();
        let principal = self.users.token_user(&access).map_err(Failure::Token)?;
        let refresh = tokens.refresh.as_ref().map(|it| it.reveal().to_owned());
        let bytes = access.len() + refresh.as_ref().map_or(0, String::len) + principal.name().len();
        let proof = if bytes + SESSION_BYTES <= PLAIN_BYTES_MAX {
            Proof::Tokens { access, refresh }
        } else {
            let groups = principal.groups().iter();
            let groups = groups.map(|it| it.strip_prefix(&self.prefix).unwrap_or(it).to_owned());
            Proof::Identity(self.identity(tokens, Some(&access), groups.collect(), now_ms))
        };
        Ok(User { principal, proof, name: None })
    }

    /// The proof for new tokens that cannot be validated yet. The old refresh token may be spent.
    pub(super) fn postpone(old: &Proof, tokens: &UserTokens) -> Proof {
        let refresh = tokens.refresh.as_ref().map(|it| it.reveal().to_owned());
        match old {
            Proof::Identity(it) => Proof::Identity(Identity { refresh, ..it.clone() }),
            _ => Proof::Tokens { access: tokens.access.reveal().to_owned(), refresh },
        }
    }

    async fn by_id_token(
        &self,
        tokens: &UserTokens,
        grant: Grant<'_>,
        now_ms: i64,
    ) -> Result<User, Failure> {
        let (subject, nonce, had_groups) = match grant {
            Grant::SignIn { nonce } => (None, nonce, false),
            Grant::Refresh(Proof::Identity(Identity { origin: Some(it), groups, .. })) => {
                (Some(it.0.as_str()), it.1.as_str(), !groups.is_empty())
            }
            Grant::Refresh(_) => return Err(Failure::Missing("ID token at sign-in")),
        };
        let issuer = self.flow.issuer().await.map_err(Failure::Provider)?;
        let expected = IdTokenRules { issuer, client_id: self.flow.client_id(), nonce, subject };
        // A refresh may return the first ID token again.
        let is_stale =
            |it: &str| subject.is_some() && self.expiry_ms(it).is_some_and(|it| it <= now_ms);
        let id_token =
            tokens.id.as_ref().map(|it| it.reveal().to_owned()).filter(|it| !is_stale(it));
        let mut claims = match (&id_token, subject) {
            (Some(token), _) => self
                .keys
                .with(|keys| self.rules.check_id_token(token, expected, keys, now_ms / 1000))
                .map_err(Failure::Token)?,
            (None, Some(subject)) => UserClaims::new(subject),
            (None, None) => return Err(Failure::Missing("ID token")),
        };
        if claims.user(&self.rules).is_err() || claims.groups(&self.rules) == Ok(None) {
            match self.flow.user_info(&tokens.access).await.map_err(Failure::Provider)? {
                Some(response) => claims.add_user_info(&response).map_err(Failure::Token)?,
                None if id_token.is_none() => return Err(Failure::Missing("ID token or UserInfo")),
                None => {}
            }
        }
        let user = format!("{}{}", self.prefix, claims.user(&self.rules).map_err(Failure::Token)?);
        self.users.check_token_user(&user).map_err(Failure::Token)?;
        // A lost group can lift a denial or a tenant's limits.
        let groups = match claims.groups(&self.rules).map_err(Failure::Token)? {
            None if had_groups || id_token.is_none() => {
                return Err(Failure::Missing("groups claim"));
            }
            groups => groups.unwrap_or_default(),
        };
        let principal = self.with_groups(&user, &groups);
        let origin = Some((claims.subject.clone(), nonce.to_owned()));
        let identity = self.identity(tokens, id_token.as_deref(), groups, now_ms);
        let proof = Proof::Identity(Identity { origin, ..identity });
        Ok(User { principal, proof, name: claims.name() })
    }

    /// Lasts as long as the validated `token`, or until the access token is due for a refresh.
    fn identity(
        &self,
        tokens: &UserTokens,
        token: Option<&str>,
        groups: Vec<String>,
        now_ms: i64,
    ) -> Identity {
        let after =
            |it: Duration| now_ms.saturating_add(it.as_millis().try_into().unwrap_or(i64::MAX));
        let refresh = tokens.refresh.as_ref().map(|it| it.reveal().to_owned());
        let due_ms = tokens.lifetime.filter(|it| refresh.is_some() && !it.is_zero()).map(after);
        let expires_ms = token.and_then(|it| self.expiry_ms(it)).into_iter().chain(due_ms).min();
        Identity {
            settings: self.settings(),
            key: token.and_then(|it| self.keys.with(|keys| signing_key(it, keys)).ok()),
            groups,
            expires_ms: expires_ms.unwrap_or(after(DEFAULT_LIFETIME)),
            refresh,
            origin: None,
        }
    }

    fn expiry_ms(&self, token: &str) -> Option<i64> {
        Some(expiry_s(token).ok()?.saturating_add(self.rules.clock_skew_s).saturating_mul(1000))
    }

    fn with_groups(&self, user: &str, groups: &[String]) -> Principal {
        Principal::user(user).with_groups(groups.iter().map(|it| format!("{}{it}", self.prefix)))
    }

    /// Changes with the settings that decide who a token belongs to.
    fn settings(&self) -> String {
        let TokenRules { issuer, audiences, user_claim, groups_claim, checks_type, .. } =
            &self.rules;
        let listener = (issuer, audiences, user_claim, groups_claim, checks_type, &self.prefix);
        let text =
            serde_json::json!([listener, self.flow.client_id(), self.uses_id_token]).to_string();
        URL_SAFE_NO_PAD.encode(&digest(&SHA256, text.as_bytes()).as_ref()[..12])
    }
}
