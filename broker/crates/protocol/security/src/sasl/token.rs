//! What a token has to be like, and what it says (RFC 7519, `BrokerJwtValidator`).

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::Value;
use thiserror::Error;

use super::members::Members;
use super::token_keys::{Algorithm, TokenKeys};

/// Longest token, bytes. Most have less than 4 KiB.
const LENGTH_MAX: usize = 64 << 10;

/// What a broker expects of tokens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenRules {
    /// Audiences of which a token has to name one. Without them, it must name none at all.
    pub audiences: Vec<String>,
    /// The issuer; none for any.
    pub issuer: Option<String>,
    /// How far the clock of the issuer may be off, s.
    pub clock_skew_s: i64,
    /// The claim that names the user.
    pub user_claim: String,
    /// The claim that names what the user may do. It only has to be well formed: ACLs decide.
    pub scope_claim: String,
}

/// What a broker takes from a valid token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BearerToken {
    /// Who holds it.
    pub user: String,
    /// How long it is valid, ms.
    pub life_ms: i64,
}

/// Why a token is not accepted; whoever got it for the client is at fault, or the broker's
/// configuration.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum InvalidToken {
    /// Not three parts in base64, or no JSON in them.
    #[error("it is not a signed JSON Web Token")]
    Form,
    /// Too long.
    #[error("it is longer than {} KiB", LENGTH_MAX >> 10)]
    Length,
    /// Its header asks for an extension of the format.
    #[error("its header has critical extensions, which are not supported")]
    Extension,
    /// An algorithm that this broker does not know, or `none`.
    #[error("its signature has an algorithm that is not supported")]
    Algorithm,
    /// Signed with a key that the issuer has not published, or that is not here yet.
    #[error("none of the known keys has the id and the algorithm of its signature")]
    Key,
    /// Signed by somebody else, or changed.
    #[error("none of the keys has signed it")]
    Signature,
    /// A claim is missing or has the wrong type.
    #[error("it has no usable claim {0}")]
    Claim(String),
    /// Too late.
    #[error("it has expired")]
    Expired,
    /// Too early.
    #[error("it is not valid yet")]
    Early,
    /// It ends before it begins.
    #[error("it expires before it was issued, or before it is valid")]
    Times,
    /// For somebody else.
    #[error("its audience is not among sasl.oauthbearer.expected.audience")]
    Audience,
    /// From somebody else.
    #[error("it has another issuer")]
    Issuer,
}

impl TokenRules {
    /// Checks a token. `now_s` is the time since 1970.
    ///
    /// # Errors
    /// [`InvalidToken`].
    pub fn check(
        &self,
        token: &str,
        keys: &TokenKeys,
        now_s: i64,
    ) -> Result<BearerToken, InvalidToken> {
        if token.len() > LENGTH_MAX {
            return Err(InvalidToken::Length);
        }
        let (signed, signature) = token.rsplit_once('.').ok_or(InvalidToken::Form)?;
        let (header, claims) = signed.split_once('.').ok_or(InvalidToken::Form)?;
        let header = members(header)?;
        if header.get("crit").is_some() {
            return Err(InvalidToken::Extension);
        }
        let algorithm = header.text("alg").ok_or(InvalidToken::Form)?;
        let algorithm = Algorithm::from_name(algorithm).ok_or(InvalidToken::Algorithm)?;
        let signature = URL_SAFE_NO_PAD.decode(signature).map_err(|_| InvalidToken::Form)?;
        let mut keys = keys.fitting(&algorithm, header.text("kid")).peekable();
        if keys.peek().is_none() {
            return Err(InvalidToken::Key);
        }
        if !keys.any(|key| key.has_signed(&algorithm, signed.as_bytes(), &signature)) {
            return Err(InvalidToken::Signature);
        }
        self.check_claims(&members(claims)?, now_s)
    }

    fn check_claims(&self, claims: &Members, now_s: i64) -> Result<BearerToken, InvalidToken> {
        let missing = |name: &str| InvalidToken::Claim(name.to_owned());
        let expires_s = self.check_times(claims, now_s)?;
        if self.issuer.is_some() && self.issuer.as_deref() != claims.text("iss") {
            return Err(InvalidToken::Issuer);
        }
        if !self.is_for_us(claims.get("aud")) {
            return Err(InvalidToken::Audience);
        }
        if !is_scope(claims.get(&self.scope_claim)) {
            return Err(missing(&self.scope_claim));
        }
        let user = claims.text(&self.user_claim).map(str::trim);
        let user = user.filter(|user| !user.is_empty()).ok_or_else(|| missing(&self.user_claim))?;
        let life_ms = expires_s.saturating_sub(now_s).max(1).saturating_mul(1000);
        Ok(BearerToken { user: user.to_owned(), life_ms })
    }

    /// Whether the token is valid now; returns when it expires.
    fn check_times(&self, claims: &Members, now_s: i64) -> Result<i64, InvalidToken> {
        let time = |name: &str| match claims.get(name) {
            Some(value) => match seconds(value).filter(|time_s| *time_s >= 0) {
                Some(time_s) => Ok(Some(time_s)),
                None => Err(InvalidToken::Claim(name.to_owned())),
            },
            None => Ok(None),
        };
        let needed = |name: &str| time(name)?.ok_or_else(|| InvalidToken::Claim(name.to_owned()));
        let (expires_s, issued_s, begins_s) = (needed("exp")?, needed("iat")?, time("nbf")?);
        if now_s.saturating_sub(self.clock_skew_s) >= expires_s {
            return Err(InvalidToken::Expired);
        }
        if expires_s < issued_s || begins_s.is_some_and(|begins_s| expires_s < begins_s) {
            return Err(InvalidToken::Times);
        }
        if begins_s.is_some_and(|begins_s| now_s.saturating_add(self.clock_skew_s) < begins_s) {
            return Err(InvalidToken::Early);
        }
        Ok(expires_s)
    }

    fn is_for_us(&self, audience: Option<&Value>) -> bool {
        let is_expected = |one: &Value| {
            one.as_str().is_some_and(|one| self.audiences.iter().any(|known| known == one))
        };
        match audience {
            None => self.audiences.is_empty(),
            Some(Value::Array(all)) => all.iter().any(is_expected),
            Some(one) => is_expected(one),
        }
    }
}

/// Whether a claim can be a scope: a text, or several that differ. Anything else is ignored.
fn is_scope(claim: Option<&Value>) -> bool {
    let mut seen = BTreeSet::new();
    let mut is_new = |scope: &Value| {
        let scope = scope.as_str().map(str::trim).filter(|scope| !scope.is_empty());
        scope.is_some_and(|scope| seen.insert(scope.to_owned()))
    };
    match claim {
        Some(Value::Array(all)) => all.iter().all(is_new),
        Some(one @ Value::String(_)) => is_new(one),
        _ => true,
    }
}

/// A time is a number of seconds, with or without a fraction.
#[expect(clippy::cast_possible_truncation, reason = "the conversion saturates")]
fn seconds(value: &Value) -> Option<i64> {
    value.as_i64().or_else(|| value.as_f64().map(|seconds| seconds as i64))
}

/// When a token expires that somebody else will check, s since 1970.
pub(super) fn expiry_s(token: &str) -> Result<i64, InvalidToken> {
    if token.len() > LENGTH_MAX {
        return Err(InvalidToken::Length);
    }
    let (signed, _) = token.rsplit_once('.').ok_or(InvalidToken::Form)?;
    let (_, claims) = signed.split_once('.').ok_or(InvalidToken::Form)?;
    if !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(InvalidToken::Form);
    }
    let expires_s = members(claims)?.get("exp").and_then(seconds);
    expires_s.ok_or_else(|| InvalidToken::Claim("exp".to_owned()))
}

fn members(part: &str) -> Result<Members, InvalidToken> {
    let text = URL_SAFE_NO_PAD.decode(part).map_err(|_| InvalidToken::Form)?;
    serde_json::from_slice(&text).map_err(|_| InvalidToken::Form)
}

#[cfg(test)]
mod tests;
