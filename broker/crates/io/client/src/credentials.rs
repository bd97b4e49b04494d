//! What this node has to show others: a name and a password, or a token.

use std::fmt;
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use barnabas_runtime::{Unpoisoned, machine};
use barnabas_security::sasl::{Login, Mechanism, Secret};

/// Largest file with a token, bytes.
const TOKEN_MAX: u64 = 64 << 10;

/// How this node says who it is.
#[derive(Clone, Debug)]
pub enum Credentials {
    /// Always in the same way.
    Fixed(Login),
    /// By a delegation token over SCRAM (KIP-48): its ID is the user, its HMAC the password.
    DelegationToken(Login),
    /// By a token out of a file, which is read for each login and each renewal: tokens expire, and
    /// whoever issues them writes new ones in time.
    TokenFile(PathBuf),
    /// By the newest token that an OAuth server has given to this node.
    Issued(Arc<IssuedToken>),
}

/// A token of this node, which somebody else renews.
#[derive(Debug)]
pub struct IssuedToken {
    issuer: String,
    token: Mutex<Option<Secret>>,
}

impl IssuedToken {
    /// None yet. `issuer` is for messages.
    #[must_use]
    pub fn new(issuer: String) -> Self {
        Self { issuer, token: Mutex::default() }
    }

    /// Takes a new token, for all logins and renewals from now on.
    pub fn set(&self, token: Secret) {
        *self.token.lock().unpoisoned() = Some(token);
    }

    /// The newest one.
    ///
    /// # Errors
    /// There is none yet.
    pub fn get(&self) -> io::Result<Secret> {
        let missing = || io::Error::other(format!("{} has not given a token yet", self.issuer));
        self.token.lock().unpoisoned().clone().ok_or_else(missing)
    }
}

impl Credentials {
    /// The mechanism that they are for.
    #[must_use]
    pub fn mechanism(&self) -> Mechanism {
        match self {
            Self::Fixed(login) | Self::DelegationToken(login) => login.mechanism,
            Self::TokenFile(_) | Self::Issued(_) => Mechanism::OauthBearer,
        }
    }

    /// Whether there is nothing to show until an OAuth server gives the first token.
    #[must_use]
    pub fn are_awaited(&self) -> bool {
        matches!(self, Self::Issued(token) if token.get().is_err())
    }

    pub(crate) fn login(&self) -> io::Result<Login> {
        let token = match self {
            Self::Fixed(login) | Self::DelegationToken(login) => return Ok(login.clone()),
            Self::TokenFile(path) => read_token(path)?,
            Self::Issued(token) => token.get()?,
        };
        // The token itself says whose it is.
        Ok(Login { mechanism: Mechanism::OauthBearer, user: String::new(), password: token })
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

/// Reads a token that somebody else keeps up to date, as Kubernetes does those of ServiceAccounts.
///
/// # Errors
/// The file cannot be read, or has no token. The error names the file.
pub fn read_token(path: &Path) -> io::Result<Secret> {
    let read = || {
        let mut text = String::new();
        File::open(path)?.take(TOKEN_MAX).read_to_string(&mut text)?;
        let token = text.trim();
        if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(io::Error::new(ErrorKind::InvalidData, "it has no token"));
        }
        Ok(Secret::new(token))
    };
    let named = |error: io::Error| {
        io::Error::new(error.kind(), format!("the token in {}: {error}", path.display()))
    };
    machine::wait_for_disk(read).map_err(named)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_read_again_each_time_and_shown_to_nobody() {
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
        assert!(error.ends_with("it has no token"), "{error}");
    }

    #[test]
    fn the_newest_token_of_an_issuer_is_shown() {
        let token = Arc::new(IssuedToken::new("http://issuer/token".to_owned()));
        let credentials = Credentials::Issued(Arc::clone(&token));
        let error = credentials.login().unwrap_err().to_string();
        assert_eq!(error, "http://issuer/token has not given a token yet");
        assert!(credentials.are_awaited());
        for text in ["first", "second"] {
            token.set(Secret::new(text));
            assert!(credentials.login().unwrap().password.is(text));
            assert!(!credentials.are_awaited());
            assert!(!format!("{credentials:?}{credentials}").contains(text));
        }
    }
}
