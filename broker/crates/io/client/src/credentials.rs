//! SASL client credentials.

use std::fmt;
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use barnabas_runtime::{Unpoisoned, machine};
use barnabas_security::sasl::{Mechanism, SaslCredentials, Secret};

/// The maximum size of a token file, in bytes.
const TOKEN_MAX: u64 = 64 << 10;

/// The credentials that a client authenticates with.
#[derive(Clone, Debug)]
pub enum Credentials {
    /// A static password or token.
    Fixed(SaslCredentials),
    /// A delegation token over SCRAM (KIP-48). The token ID is the user and the HMAC the password.
    DelegationToken(SaslCredentials),
    /// A token file. Read on every authentication, because the issuer replaces expiring tokens.
    TokenFile(PathBuf),
    /// The latest token from an OAuth server.
    Issued(Arc<IssuedToken>),
}

/// An OAuth token that another task refreshes.
#[derive(Debug)]
pub struct IssuedToken {
    issuer: String,
    token: Mutex<Option<Secret>>,
}

impl IssuedToken {
    /// Creates an empty holder. `issuer` appears in messages.
    #[must_use]
    pub fn new(issuer: String) -> Self {
        Self { issuer, token: Mutex::default() }
    }

    /// Replaces the token for all later authentications.
    pub fn set(&self, token: Secret) {
        *self.token.lock().unpoisoned() = Some(token);
    }

    /// Returns the latest token.
    ///
    /// # Errors
    ///
    /// Fails if no token has been issued yet.
    pub fn get(&self) -> io::Result<Secret> {
        let missing = || io::Error::other(format!("{} has not issued a token yet", self.issuer));
        self.token.lock().unpoisoned().clone().ok_or_else(missing)
    }
}

impl Credentials {
    /// The SASL mechanism for these credentials.
    #[must_use]
    pub fn mechanism(&self) -> Mechanism {
        match self {
            Self::Fixed(login) | Self::DelegationToken(login) => login.mechanism,
            Self::TokenFile(_) | Self::Issued(_) => Mechanism::OauthBearer,
        }
    }

    /// Whether the first token from the OAuth server is still pending.
    #[must_use]
    pub fn is_pending(&self) -> bool {
        matches!(self, Self::Issued(token) if token.get().is_err())
    }

    pub(crate) fn login(&self) -> io::Result<SaslCredentials> {
        let token = match self {
            Self::Fixed(login) | Self::DelegationToken(login) => return Ok(login.clone()),
            Self::TokenFile(path) => read_token(path)?,
            Self::Issued(token) => token.get()?,
        };
        // The token identifies the principal.
        Ok(SaslCredentials {
            mechanism: Mechanism::OauthBearer,
            user: String::new(),
            password: token,
        })
    }
}

impl fmt::Display for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fixed(login) => f.write_str(&login.user),
            Self::DelegationToken(login) => write!(f, "the owner of the token {}", login.user),
            Self::TokenFile(path) => write!(f, "the owner of {}", path.display()),
            Self::Issued(token) => write!(f, "the owner of the token from {}", token.issuer),
        }
    }
}

/// Reads an externally rotated token, such as a Kubernetes ServiceAccount token.
///
/// # Errors
///
/// Fails if the file is unreadable or contains no token. The error includes the path.
pub fn read_token(path: &Path) -> io::Result<Secret> {
    let read = || {
        let mut text = String::new();
        File::open(path)?.take(TOKEN_MAX).read_to_string(&mut text)?;
        let token = text.trim();
        if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(io::Error::new(ErrorKind::InvalidData, "the file contains no token"));
        }
        Ok(Secret::new(token))
    };
    let with_path = |error: io::Error| {
        io::Error::new(
            error.kind(),
            format!("failed to read the token in {}: {error}", path.display()),
        )
    };
    machine::wait_for_disk(read).map_err(with_path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_file_is_reread_and_redacted() {
        let path = std::env::temp_dir().join(format!("barnabas-token-{}", std::process::id()));
        let credentials = Credentials::TokenFile(path.clone());
        let error = credentials.login().unwrap_err().to_string();
        assert!(error.contains("barnabas-token-"), "{error}");
        for token in ["one", "two"] {
            std::fs::write(&path, format!("{token}\n")).unwrap();
            let login = credentials.login().unwrap();
            assert!(login.password.is(token));
            assert!(!format!("{login:?}{credentials}").contains(token));
        }
        std::fs::write(&path, "a b").unwrap();
        let error = credentials.login().unwrap_err().to_string();
        std::fs::remove_file(&path).unwrap();
        assert!(error.ends_with("the file contains no token"), "{error}");
    }

    #[test]
    fn uses_the_latest_issued_token() {
        let token = Arc::new(IssuedToken::new("http://issuer/token".to_owned()));
        let credentials = Credentials::Issued(Arc::clone(&token));
        let error = credentials.login().unwrap_err().to_string();
        assert_eq!(error, "http://issuer/token has not issued a token yet");
        assert!(credentials.is_pending());
        for text in ["first", "second"] {
            token.set(Secret::new(text));
            assert!(credentials.login().unwrap().password.is(text));
            assert!(!credentials.is_pending());
            assert!(!format!("{credentials:?}{credentials}").contains(text));
        }
    }
}
