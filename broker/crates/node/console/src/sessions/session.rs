//! The content of a session cookie, and the reasons why a session ends. No I/O.

use barnabas_http_api::{ApiError, SessionRef};
use serde::{Deserialize, Serialize};

use super::cookies::CookieKey;

/// Brokers of different versions read this during an upgrade: new fields must be optional.
#[derive(Serialize, Deserialize)]
pub(super) struct Session {
    pub id: String,
    pub user: String,
    pub issued_ms: i64,
    pub expires_ms: i64,
    pub proof: Proof,
    /// The person's name at the identity provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// What each request checks again. No `Debug`: it holds tokens.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Proof {
    /// A keyed hash of the user's stored credentials.
    Password(String),
    Tokens {
        access: String,
        refresh: Option<String>,
    },
    /// Stands for an ID token, or for an access token that is too large for a cookie.
    Identity(Identity),
}

/// What a validated token said.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Identity {
    /// A hash of the settings that validated the token.
    pub settings: String,
    /// The fingerprint of the key that signed the token. `None` for UserInfo.
    pub key: Option<u64>,
    /// Without the listener's prefix.
    #[serde(with = "super::groups")]
    pub groups: Vec<String>,
    pub expires_ms: i64,
    pub refresh: Option<String>,
    /// The subject and the nonce of the first ID token.
    pub origin: Option<(String, String)>,
}

/// Why a request has no user.
#[derive(Clone, Copy, Debug)]
pub(super) enum Ended {
    Missing,
    Expired,
    SignedOut,
    PasswordChanged,
    Token,
}

impl Session {
    /// A shorter timeout applies to existing sessions. A longer one does not, because a revocation
    /// is kept only until `expires_ms`.
    pub(super) fn has_expired(&self, now_ms: i64, timeout_ms: i64) -> bool {
        now_ms >= self.expires_ms.min(self.issued_ms.saturating_add(timeout_ms))
    }

    pub(super) fn reference(&self, key: &CookieKey) -> SessionRef {
        SessionRef {
            user: format!("{:032x}", key.digest("user", &[&self.user])),
            id: self.id.clone(),
            issued_ms: self.issued_ms,
            expires_ms: self.expires_ms,
        }
    }
}

impl Proof {
    /// `None` for a user without credentials.
    pub(super) fn password(key: &CookieKey, mut credentials: Vec<Vec<u8>>) -> Option<Self> {
        // Brokers may list their mechanisms in different orders.
        credentials.sort();
        let digest = key.digest("credentials", &credentials);
        (!credentials.is_empty()).then(|| Self::Password(format!("{digest:032x}")))
    }

    pub(super) fn refresh_token(&self) -> Option<&str> {
        match self {
            Self::Password(_) => None,
            Self::Tokens { refresh, .. } | Self::Identity(Identity { refresh, .. }) => {
                refresh.as_deref()
            }
        }
    }
}

impl Ended {
    pub(super) fn message(self) -> &'static str {
        match self {
            Self::Missing => "You are not signed in. Sign in to continue.",
            Self::Expired => "Your session has expired. Sign in again.",
            Self::SignedOut => "Your session was signed out. Sign in again.",
            Self::PasswordChanged => {
                "Your password was changed or your user was deleted. Sign in again."
            }
            Self::Token => "Your token has expired and was not refreshed. Sign in again.",
        }
    }
}

impl From<Ended> for ApiError {
    fn from(ended: Ended) -> Self {
        Self::new(401, ended.message())
    }
}
