//! OAuth client credentials grant (RFC 6749, 4.4; `ClientCredentialsJwtRetriever`).

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use thiserror::Error;

use super::json_object::JsonObject;
use super::token::expiry_s;
use super::{InvalidToken, Secret};

/// Minimum retry backoff, regardless of the configuration.
const BACKOFF_MIN: Duration = Duration::from_millis(10);
/// Minimum delay before renewal. Some servers return the same token until it expires.
const RENEWAL_MIN: Duration = Duration::from_secs(1);

/// Credentials and scope for a token request.
#[derive(Clone, Debug)]
pub struct ClientCredentials {
    /// OAuth client id.
    pub id: String,
    /// OAuth client secret.
    pub secret: Secret,
    /// Requested scope; `None` for the server's default.
    pub scope: Option<String>,
}

/// An access token from the token endpoint.
#[derive(Clone, Debug)]
pub struct AccessToken {
    /// The token that this node authenticates with.
    pub token: Secret,
    /// Remaining lifetime.
    pub lifetime: Duration,
}

/// An unusable token response, caused by the server or by clock skew.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum InvalidTokenResponse {
    /// The response is not JSON or has no token.
    #[error("the response has no access_token")]
    Missing,
    /// A token that no broker accepts.
    #[error("the response has an invalid token: {0}")]
    Token(#[from] InvalidToken),
}

/// Schedules token requests.
#[derive(Clone, Debug)]
pub struct TokenRenewal {
    retry: Duration,
    retry_max: Duration,
    /// Backoff after the next failure.
    next: Duration,
}

impl ClientCredentials {
    /// The `Authorization` header. Like Apache Kafka, omits the URL encoding that the RFC requires,
    /// because many servers do not decode it.
    #[must_use]
    pub fn authorization(&self) -> Secret {
        let pair = format!("{}:{}", self.id, self.secret.reveal());
        Secret::new(format!("Basic {}", STANDARD.encode(pair)))
    }

    /// The request body. The scope is not URL-encoded either.
    #[must_use]
    pub fn form(&self) -> String {
        let grant = "grant_type=client_credentials";
        match &self.scope {
            Some(scope) => format!("{grant}&scope={scope}"),
            None => grant.to_owned(),
        }
    }
}

impl AccessToken {
    /// Parses a token response. `now_ms` is Unix time.
    ///
    /// # Errors
    ///
    /// See [`InvalidTokenResponse`].
    pub fn parse(response: &[u8], now_ms: i64) -> Result<Self, InvalidTokenResponse> {
        let response: JsonObject =
            serde_json::from_slice(response).map_err(|_| InvalidTokenResponse::Missing)?;
        let tokens =
            ["access_token", "id_token"].into_iter().filter_map(|name| response.text(name));
        let token = tokens.map(str::trim).find(|token| !token.is_empty());
        let token = token.ok_or(InvalidTokenResponse::Missing)?;
        let life_ms = expiry_s(token)?.saturating_mul(1000).saturating_sub(now_ms);
        match u64::try_from(life_ms) {
            Ok(life_ms @ 1..) => {
                Ok(Self { token: Secret::new(token), lifetime: Duration::from_millis(life_ms) })
            }
            _ => Err(InvalidToken::Expired.into()),
        }
    }
}

impl TokenRenewal {
    /// `sasl.login.retry.backoff.ms` and `sasl.login.retry.backoff.max.ms`.
    #[must_use]
    pub fn new(retry: Duration, retry_max: Duration) -> Self {
        let retry = retry.max(BACKOFF_MIN);
        Self { retry, retry_max: retry_max.max(retry), next: retry }
    }

    /// Returns the delay before renewing a token with the given lifetime.
    pub fn succeeded(&mut self, life: Duration) -> Duration {
        self.next = self.retry;
        (life / 5 * 4).max(RENEWAL_MIN)
    }

    /// Returns the backoff after a failure, which doubles each time.
    pub fn failed(&mut self) -> Duration {
        let backoff = self.next;
        self.next = backoff.saturating_mul(2).min(self.retry_max);
        backoff
    }
}

#[cfg(test)]
mod tests {
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;

    use super::*;

    #[test]
    fn request_matches_apache_kafka() {
        let secret = Secret::new("s+cr/t:%");
        let mut client = ClientCredentials { id: "node 1".to_owned(), secret, scope: None };
        // "node 1:s+cr/t:%"
        assert!(client.authorization().is("Basic bm9kZSAxOnMrY3IvdDol"));
        assert_eq!(client.form(), "grant_type=client_credentials");
        client.scope = Some("api://kafka/.default".to_owned());
        assert_eq!(client.form(), "grant_type=client_credentials&scope=api://kafka/.default");
        assert!(!format!("{client:?}").contains("s+cr"));
    }

    #[test]
    fn response_must_contain_unexpired_token() {
        let token = |claims: &str| format!("e30.{}.AA", URL_SAFE_NO_PAD.encode(claims));
        let parse = |name: &str, token: &str| {
            let response = format!(r#"{{"{name}": "{token}", "expires_in": 9}}"#);
            AccessToken::parse(response.as_bytes(), 1_000_000)
        };
        let good = token(r#"{"exp": 1060}"#);
        for name in ["access_token", "id_token"] {
            let grant = parse(name, &good).expect(name);
            assert!(grant.token.is(&good));
            assert_eq!(grant.lifetime, Duration::from_secs(60));
            assert!(!format!("{grant:?}").contains(&good));
        }
        let rejected = [
            (parse("refresh_token", &good), InvalidTokenResponse::Missing),
            (parse("access_token", ""), InvalidTokenResponse::Missing),
            (AccessToken::parse(b"<html>", 0), InvalidTokenResponse::Missing),
            (parse("access_token", "opaque"), InvalidToken::Malformed.into()),
            (parse("access_token", &good.replace("e30", "e\\n0")), InvalidToken::Malformed.into()),
            (parse("access_token", &token("{}")), InvalidToken::Claim("exp".to_owned()).into()),
            (parse("access_token", &token(r#"{"exp": 1000}"#)), InvalidToken::Expired.into()),
        ];
        for (response, expected) in rejected {
            assert_eq!(response.expect_err("invalid response"), expected);
        }
    }

    #[test]
    fn renews_before_expiry_and_backs_off_on_failure() {
        let mut renewal = TokenRenewal::new(Duration::from_millis(100), Duration::from_secs(1));
        let mut failures = || [(); 6].map(|()| renewal.failed().as_millis());
        assert_eq!(failures(), [100, 200, 400, 800, 1000, 1000]);
        assert_eq!(renewal.succeeded(Duration::from_secs(3600)), Duration::from_secs(2880));
        assert_eq!(renewal.failed().as_millis(), 100);
        // Extreme values cause neither a busy loop nor an overflow.
        let mut renewal = TokenRenewal::new(Duration::ZERO, Duration::ZERO);
        assert_eq!([renewal.failed(), renewal.failed()], [BACKOFF_MIN; 2]);
        assert!(renewal.succeeded(Duration::MAX) < Duration::MAX);
        assert_eq!(renewal.succeeded(Duration::from_millis(1)), RENEWAL_MIN);
    }
}
