//! JWT validation (RFC 7519, `BrokerJwtValidator`).

mod identity;

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::Value;
use thiserror::Error;

use super::json_object::JsonObject;
use super::token_keys::{Algorithm, Jwks};

pub use identity::{IdTokenRules, UserClaims};

/// Maximum token length in bytes. Most tokens are under 4 KiB.
const LENGTH_MAX: usize = 64 << 10;
/// Maximum number of groups in a token. Each costs a lookup per authorization.
const GROUPS_MAX: usize = 256;
const GROUP_BYTES_MAX: usize = 255;
const EMAIL: &str = "email";

/// A broker's JWT validation settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenRules {
    /// A token must name one of these audiences. If empty, a token must have no audience.
    pub audiences: Vec<String>,
    /// Whether an empty `audiences` accepts any audience instead.
    pub allows_unverified_audience: bool,
    /// Expected issuer; `None` accepts any.
    pub issuer: Option<String>,
    /// Allowed clock skew, in seconds.
    pub clock_skew_s: i64,
    /// The claim that names the user.
    pub user_claim: String,
    /// The scope claim. Only its format is validated, since ACLs control authorization.
    pub scope_claim: String,
    /// The claim that lists the user's groups: a name or a JSON pointer.
    pub groups_claim: Option<String>,
    /// Whether a token must be marked as an access token.
    pub checks_type: bool,
}

/// A validated token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BearerToken {
    /// Principal name.
    pub user: String,
    /// Group names.
    pub groups: Vec<String>,
    /// Remaining lifetime.
    pub lifetime_ms: i64,
}

/// Reason for rejecting a token, caused by the token or by the broker's configuration.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum InvalidToken {
    /// The token is not three base64 parts with a JSON header and payload.
    #[error("it is not a signed JSON Web Token")]
    Malformed,
    /// The token exceeds the length limit.
    #[error("it is longer than {} KiB", LENGTH_MAX >> 10)]
    Length,
    /// The header has a `crit` parameter.
    #[error("its header has critical extensions, which are not supported")]
    Extension,
    /// The algorithm is unsupported or `none`.
    #[error("its signature has an algorithm that is not supported")]
    Algorithm,
    /// The signing key is not published or has not been fetched yet.
    #[error("no JWKS key matches its key id and algorithm")]
    Key,
    /// Signature verification failed.
    #[error("its signature is invalid")]
    Signature,
    /// A claim is missing or has the wrong type.
    #[error("its {0} claim is missing or invalid")]
    Claim(String),
    /// `exp` is in the past.
    #[error("it has expired")]
    Expired,
    /// `nbf` is in the future.
    #[error("it is not valid yet")]
    NotYetValid,
    /// `exp` precedes `iat` or `nbf`.
    #[error("it expires before it was issued, or before it is valid")]
    Times,
    /// `aud` does not match.
    #[error("its audience is not among sasl.oauthbearer.expected.audience")]
    Audience,
    /// `iss` does not match.
    #[error("its issuer does not match the expected issuer")]
    Issuer,
    /// The token may be an ID or refresh token.
    #[error("it is not marked as an access token: send one, or disable the token type check")]
    Type,
    /// The groups exceed their limits.
    #[error(
        "it has more than {} groups, or one longer than {} bytes: filter the groups at the issuer",
        GROUPS_MAX,
        GROUP_BYTES_MAX
    )]
    Groups,
    /// An ID token is for another client.
    #[error("it was not issued to this client alone: check its aud and azp claims")]
    Client,
    /// The principal would be an address that anyone could have entered.
    #[error("its email is not verified: verify it, or use another claim as the principal")]
    UnverifiedEmail,
    /// The principal is also a user with a password, or the anonymous user.
    #[error(
        "it names a SCRAM, PLAIN or anonymous user: set \
         barnabas.sasl.oauthbearer.principal.prefix, or \
         barnabas.sasl.oauthbearer.allow.shared.names=true if the issuer may act as any user"
    )]
    SharedName,
    /// The issuer left out the groups, because there are too many.
    #[error("it omits the user's groups because there are too many: filter them at the issuer")]
    GroupsOmitted,
}

impl TokenRules {
    /// Validates a token. `now_s` is Unix time.
    ///
    /// # Errors
    ///
    /// See [`InvalidToken`].
    pub fn check(&self, token: &str, keys: &Jwks, now_s: i64) -> Result<BearerToken, InvalidToken> {
        let (header, claims, _) = verify(token, keys)?;
        if self.checks_type && !is_access_token(&header, &claims) {
            return Err(InvalidToken::Type);
        }
        self.check_claims(&claims, now_s)
    }

    fn check_claims(&self, claims: &JsonObject, now_s: i64) -> Result<BearerToken, InvalidToken> {
        let missing = |name: &str| InvalidToken::Claim(name.to_owned());
        let expires_s = self.check_times(claims, now_s)?;
        if self.issuer.is_some() && self.issuer.as_deref() != claims.text("iss") {
            return Err(InvalidToken::Issuer);
        }
        if !self.is_expected_audience(claims.get("aud")) {
            return Err(InvalidToken::Audience);
        }
        if !is_scope(claims.get(&self.scope_claim)) {
            return Err(missing(&self.scope_claim));
        }
        let user = self.user(claims)?;
        // Many providers omit the claim from access tokens.
        if self.user_claim == EMAIL && is_email_verified(claims) == Some(false) {
            return Err(InvalidToken::UnverifiedEmail);
        }
        let life_ms = expires_s.saturating_sub(now_s).max(1).saturating_mul(1000);
        Ok(BearerToken {
            user: user.to_owned(),
            groups: self.groups(claims)?,
            lifetime_ms: life_ms,
        })
    }

    fn user<'a>(&self, claims: &'a JsonObject) -> Result<&'a str, InvalidToken> {
        let user = claims.text(&self.user_claim).map(str::trim).filter(|user| !user.is_empty());
        user.ok_or_else(|| InvalidToken::Claim(self.user_claim.clone()))
    }

    /// Reads the groups claim. No group is ever dropped, since it may select the user's tenant.
    fn groups(&self, claims: &JsonObject) -> Result<Vec<String>, InvalidToken> {
        let Some(claim) = &self.groups_claim else { return Ok(Vec::new()) };
        let values = match claims.find(claim) {
            None => return Ok(Vec::new()),
            Some(Value::Array(all)) => all.as_slice(),
            Some(value) => std::slice::from_ref(value),
        };
        if values.len() > GROUPS_MAX {
            return Err(InvalidToken::Groups);
        }
        let group = |value: &Value| match value.as_str() {
            Some(name) if name.len() > GROUP_BYTES_MAX => Err(InvalidToken::Groups),
            Some(name) if !name.contains(char::is_control) => Ok(name.to_owned()),
            _ => Err(InvalidToken::Claim(claim.clone())),
        };
        values.iter().filter(|value| value.as_str() != Some("")).map(group).collect()
    }

    /// Validates the time claims and returns the expiry time.
    fn check_times(&self, claims: &JsonObject, now_s: i64) -> Result<i64, InvalidToken> {
        let time = |name: &str| match claims.get(name) {
            Some(value) => match seconds(value).filter(|time_s| *time_s >= 0) {
                Some(time_s) => Ok(Some(time_s)),
                None => Err(InvalidToken::Claim(name.to_owned())),
            },
            None => Ok(None),
        };
        let needed = |name: &str| time(name)?.ok_or_else(|| InvalidToken::Claim(name.to_owned()));
        let (expires_s, issued_s, not_before_s) = (needed("exp")?, needed("iat")?, time("nbf")?);
        if now_s.saturating_sub(self.clock_skew_s) >= expires_s {
            return Err(InvalidToken::Expired);
        }
        if expires_s < issued_s || not_before_s.is_some_and(|not_before_s| expires_s < not_before_s)
        {
            return Err(InvalidToken::Times);
        }
        if not_before_s
            .is_some_and(|not_before_s| now_s.saturating_add(self.clock_skew_s) < not_before_s)
        {
            return Err(InvalidToken::NotYetValid);
        }
        Ok(expires_s)
    }

    fn is_expected_audience(&self, audience: Option<&Value>) -> bool {
        let is_expected = |value: &Value| {
            value.as_str().is_some_and(|value| self.audiences.iter().any(|known| known == value))
        };
        match audience {
            None => self.audiences.is_empty(),
            Some(_) if self.audiences.is_empty() => self.allows_unverified_audience,
            Some(Value::Array(all)) => all.iter().any(is_expected),
            Some(value) => is_expected(value),
        }
    }
}

/// Verifies the signature, and returns the header and the claims.
fn verify(token: &str, keys: &Jwks) -> Result<(JsonObject, JsonObject, u64), InvalidToken> {
    if token.len() > LENGTH_MAX {
        return Err(InvalidToken::Length);
    }
    let (signed, signature) = token.rsplit_once('.').ok_or(InvalidToken::Malformed)?;
    let (header, claims) = signed.split_once('.').ok_or(InvalidToken::Malformed)?;
    let header = json_object(header)?;
    if header.get("crit").is_some() {
        return Err(InvalidToken::Extension);
    }
    let algorithm = header.text("alg").ok_or(InvalidToken::Malformed)?;
    let algorithm = Algorithm::from_name(algorithm).ok_or(InvalidToken::Algorithm)?;
    let signature = URL_SAFE_NO_PAD.decode(signature).map_err(|_| InvalidToken::Malformed)?;
    let mut keys = keys.candidates(&algorithm, header.text("kid")).peekable();
    if keys.peek().is_none() {
        return Err(InvalidToken::Key);
    }
    let key = keys.find(|key| key.verifies(&algorithm, signed.as_bytes(), &signature));
    let fingerprint = key.ok_or(InvalidToken::Signature)?.fingerprint;
    drop(keys);
    Ok((header, json_object(claims)?, fingerprint))
}

/// The fingerprint of the key that has signed a token.
///
/// # Errors
///
/// Fails unless one of the keys verifies the signature.
pub fn signing_key(token: &str, keys: &Jwks) -> Result<u64, InvalidToken> {
    verify(token, keys).map(|(.., fingerprint)| fingerprint)
}

/// Whether a token is marked as an access token. The first marker decides: the claims that Strimzi
/// checks, Amazon Cognito's claim, or the header of RFC 9068.
fn is_access_token(header: &JsonObject, claims: &JsonObject) -> bool {
    let markers = [("typ", "Bearer"), ("token_type", "Bearer"), ("token_use", "access")];
    for (name, expected) in markers {
        if let Some(value) = claims.get(name) {
            return value.as_str().is_some_and(|value| value.eq_ignore_ascii_case(expected));
        }
    }
    let media_type = header.text("typ").unwrap_or_default();
    ["at+jwt", "application/at+jwt"].iter().any(|known| media_type.eq_ignore_ascii_case(known))
}

/// `None` without the claim. Amazon Cognito sends a string.
fn is_email_verified(claims: &JsonObject) -> Option<bool> {
    claims.get("email_verified").map(|it| *it == true || *it == "true")
}

/// Whether a scope claim is valid: a string or an array of distinct strings. Other types are
/// ignored.
fn is_scope(claim: Option<&Value>) -> bool {
    let mut seen = BTreeSet::new();
    let mut is_new = |scope: &Value| {
        let scope = scope.as_str().map(str::trim).filter(|scope| !scope.is_empty());
        scope.is_some_and(|scope| seen.insert(scope.to_owned()))
    };
    match claim {
        Some(Value::Array(all)) => all.iter().all(is_new),
        Some(value @ Value::String(_)) => is_new(value),
        _ => true,
    }
}

/// Reads a `NumericDate`: seconds, with an optional fraction.
#[expect(clippy::cast_possible_truncation, reason = "the conversion saturates")]
fn seconds(value: &Value) -> Option<i64> {
    value.as_i64().or_else(|| value.as_f64().map(|seconds| seconds as i64))
}

/// Returns a token's expiry in Unix seconds, without verifying the token.
///
/// # Errors
///
/// Fails unless the token is a JWT with an expiry.
pub fn expiry_s(token: &str) -> Result<i64, InvalidToken> {
    if token.len() > LENGTH_MAX {
        return Err(InvalidToken::Length);
    }
    let (signed, _) = token.rsplit_once('.').ok_or(InvalidToken::Malformed)?;
    let (_, claims) = signed.split_once('.').ok_or(InvalidToken::Malformed)?;
    if !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(InvalidToken::Malformed);
    }
    let expires_s = json_object(claims)?.get("exp").and_then(seconds);
    expires_s.ok_or_else(|| InvalidToken::Claim("exp".to_owned()))
}

fn json_object(part: &str) -> Result<JsonObject, InvalidToken> {
    let text = URL_SAFE_NO_PAD.decode(part).map_err(|_| InvalidToken::Malformed)?;
    serde_json::from_slice(&text).map_err(|_| InvalidToken::Malformed)
}

#[cfg(test)]
mod tests;
