//! The `Authorization` header.

use std::fmt;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures::future::BoxFuture;
use hyper::header::HeaderValue;

use crate::error::RegistryError;

/// Credentials for each request. A client certificate belongs to the dialer instead.
#[derive(Clone, Default)]
pub enum Credentials {
    /// No header.
    #[default]
    None,
    /// A username and a password (RFC 7617).
    Basic(String, String),
    /// A token (RFC 6750).
    Bearer(String),
    /// Returns the current token, or why there is none. Called for every request.
    BearerFrom(Arc<dyn Fn() -> BoxFuture<'static, Result<String, String>> + Send + Sync>),
}

impl Credentials {
    pub(crate) async fn header(&self) -> Result<Option<HeaderValue>, RegistryError> {
        let text = match self {
            Self::None => return Ok(None),
            Self::Basic(user, _) if user.contains(':') => {
                let message = "HTTP Basic authentication does not allow a colon in the username";
                return Err(RegistryError::Invalid(message));
            }
            Self::Basic(user, password) => {
                format!("Basic {}", STANDARD.encode(format!("{user}:{password}")))
            }
            Self::Bearer(token) => format!("Bearer {}", token.trim()),
            Self::BearerFrom(source) => {
                format!("Bearer {}", source().await.map_err(RegistryError::Connection)?.trim())
            }
        };
        let malformed = |_| RegistryError::Invalid("the bearer token contains control characters");
        let mut value = HeaderValue::try_from(text).map_err(malformed)?;
        value.set_sensitive(true);
        Ok(Some(value))
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").finish_non_exhaustive()
    }
}
