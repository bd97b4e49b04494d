//! How a node gets a token from an OAuth server (RFC 6749, 4.4; `ClientCredentialsJwtRetriever`).

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use thiserror::Error;

use super::members::Members;
use super::token::expiry_s;
use super::{InvalidToken, Secret};

/// Shortest pause after a failure, also if the configuration wants it shorter.
const PAUSE_MIN: Duration = Duration::from_millis(10);
/// Shortest pause after a token has come. Some servers give the same one until it expires.
const RENEWAL_MIN: Duration = Duration::from_secs(1);

/// Who asks for a token, and what for.
#[derive(Clone, Debug)]
pub struct ClientCredentials {
    /// The name that the server knows this node by.
    pub id: String,
    /// The client secret that proves `id` to the server.
    pub secret: Secret,
    /// What the token is to be good for; none for what the server gives without being asked.
    pub scope: Option<String>,
}

/// A token as the server gives it.
#[derive(Clone, Debug)]
pub struct Grant {
    /// The access token that this node logs in with.
    pub token: Secret,
    /// How long it is still valid.
    pub life: Duration,
}

/// Why an answer is of no use; the server is at fault, or one of the clocks.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum InvalidGrant {
    /// No JSON, or without a token.
    #[error("the answer has no access_token")]
    Missing,
    /// A token that no broker accepts.
    #[error("the answer has a token that brokers refuse: {0}")]
    Token(#[from] InvalidToken),
}

/// When the next token is asked for.
#[derive(Clone, Debug)]
pub struct TokenRenewal {
    retry: Duration,
    retry_max: Duration,
    /// The pause after the next failure.
    next: Duration,
}

impl ClientCredentials {
    /// The header `Authorization`. As Apache Kafka's brokers send it: without the URL encoding that
    /// the RFC asks for, which many servers do not undo.
    #[must_use]
    pub fn authorization(&self) -> Secret {
        let pair = format!("{}:{}", self.id, self.secret.reveal());
        Secret::new(format!("Basic {}", STANDARD.encode(pair)))
    }

    /// The form. The scope stands in it as it is configured, for the same reason.
    #[must_use]
    pub fn form(&self) -> String {
        let grant = "grant_type=client_credentials";
        match &self.scope {
            Some(scope) => format!("{grant}&scope={scope}"),
            None => grant.to_owned(),
        }
    }
}

impl Grant {
    /// Reads the answer of a server. `now_ms` is the time since 1970.
    ///
    /// # Errors
    /// [`InvalidGrant`].
    pub fn parse(answer: &[u8], now_ms: i64) -> Result<Self, InvalidGrant> {
        let answer: Members = serde_json::from_slice(answer).map_err(|_| InvalidGrant::Missing)?;
        let tokens = ["access_token", "id_token"].into_iter().filter_map(|name| answer.text(name));
        let token = tokens.map(str::trim).find(|token| !token.is_empty());
        let token = token.ok_or(InvalidGrant::Missing)?;
        let life_ms = expiry_s(token)?.saturating_mul(1000).saturating_sub(now_ms);
        match u64::try_from(life_ms) {
            Ok(life_ms @ 1..) => {
                Ok(Self { token: Secret::new(token), life: Duration::from_millis(life_ms) })
            }
            _ => Err(InvalidToken::Expired.into()),
        }
    }
}

impl TokenRenewal {
    /// `sasl.login.retry.backoff.ms` and `sasl.login.retry.backoff.max.ms`.
    #[must_use]
    pub fn new(retry: Duration, retry_max: Duration) -> Self {
        let retry = retry.max(PAUSE_MIN);
        Self { retry, retry_max: retry_max.max(retry), next: retry }
    }

    /// The pause after a token has come that is valid for so long.
    pub fn succeeded(&mut self, life: Duration) -> Duration {
        self.next = self.retry;
        (life / 5 * 4).max(RENEWAL_MIN)
    }

    /// The pause after a failure. It doubles with each further one.
    pub fn failed(&mut self) -> Duration {
        let pause = self.next;
        self.next = pause.saturating_mul(2).min(self.retry_max);
        pause
    }
}

#[cfg(test)]
mod tests {
    use base64::engine::general_purpose::URL_SAFE_NO_PAD;

    use super::*;

    #[test]
    fn a_request_is_like_that_of_apache_kafka() {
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
    fn an_answer_has_a_token_that_is_still_valid() {
        let token = |claims: &str| format!("e30.{}.AA", URL_SAFE_NO_PAD.encode(claims));
        let parse = |name: &str, token: &str| {
            let answer = format!(r#"{{"{name}": "{token}", "expires_in": 9}}"#);
            Grant::parse(answer.as_bytes(), 1_000_000)
        };
        let good = token(r#"{"exp": 1060}"#);
        for name in ["access_token", "id_token"] {
            let grant = parse(name, &good).expect(name);
            assert!(grant.token.is(&good));
            assert_eq!(grant.life, Duration::from_secs(60));
            assert!(!format!("{grant:?}").contains(&good));
        }
        let refused = [
            (parse("refresh_token", &good), InvalidGrant::Missing),
            (parse("access_token", ""), InvalidGrant::Missing),
            (Grant::parse(b"<html>", 0), InvalidGrant::Missing),
            (parse("access_token", "opaque"), InvalidToken::Form.into()),
            (parse("access_token", &good.replace("e30", "e\\n0")), InvalidToken::Form.into()),
            (parse("access_token", &token("{}")), InvalidToken::Claim("exp".to_owned()).into()),
            (parse("access_token", &token(r#"{"exp": 1000}"#)), InvalidToken::Expired.into()),
        ];
        for (answer, expected) in refused {
            assert_eq!(answer.expect_err("of no use"), expected);
        }
    }

    #[test]
    fn a_token_is_renewed_before_it_expires_and_failures_are_repeated_ever_later() {
        let mut renewal = TokenRenewal::new(Duration::from_millis(100), Duration::from_secs(1));
        let mut failures = || [(); 6].map(|()| renewal.failed().as_millis());
        assert_eq!(failures(), [100, 200, 400, 800, 1000, 1000]);
        assert_eq!(renewal.succeeded(Duration::from_secs(3600)), Duration::from_secs(2880));
        assert_eq!(renewal.failed().as_millis(), 100);
        // No configuration makes a node ask without a pause, and no token makes it fail.
        let mut renewal = TokenRenewal::new(Duration::ZERO, Duration::ZERO);
        assert_eq!([renewal.failed(), renewal.failed()], [PAUSE_MIN; 2]);
        assert!(renewal.succeeded(Duration::MAX) < Duration::MAX);
        assert_eq!(renewal.succeeded(Duration::from_millis(1)), RENEWAL_MIN);
    }
}
