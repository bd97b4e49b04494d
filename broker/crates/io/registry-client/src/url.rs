//! The base URL of a registry.

use std::fmt;
use std::str::FromStr;

use hyper::Uri;

use crate::error::RegistryError;

/// An `http` or `https` URL, with an optional path such as `/apis/ccompat/v7`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryUrl {
    /// Whether the scheme is `https`.
    pub is_encrypted: bool,
    /// A name or an address, without brackets.
    pub host: String,
    /// The port; by default that of the scheme.
    pub port: u16,
    pub(crate) authority: String,
    /// Without a trailing slash.
    pub(crate) path: String,
}

/// Errors omit the URL, which may contain a password.
impl FromStr for RegistryUrl {
    type Err = RegistryError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.contains('@') {
            let message =
                "the schema registry URL must not contain credentials: set them separately";
            return Err(RegistryError::Invalid(message));
        }
        Self::parse(text.trim()).ok_or(RegistryError::Invalid(
            "invalid schema registry URL: expected a single http[s]://HOST[:PORT][/PATH]",
        ))
    }
}

impl RegistryUrl {
    fn parse(text: &str) -> Option<Self> {
        let uri: Uri = text.parse().ok().filter(|_| !text.contains([',', '?', '#']))?;
        let (is_encrypted, default_port) = match uri.scheme_str()? {
            "https" => (true, 443),
            "http" => (false, 80),
            _ => return None,
        };
        let (authority, host) = (uri.authority()?.as_str(), uri.host()?);
        let port = if authority == host { default_port } else { uri.port_u16()? };
        (!host.is_empty()).then(|| Self {
            is_encrypted,
            host: host.trim_matches(['[', ']']).to_owned(),
            port,
            authority: authority.to_owned(),
            path: uri.path().trim_end_matches('/').to_owned(),
        })
    }
}

impl fmt::Display for RegistryUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.is_encrypted { "https" } else { "http" };
        write!(f, "{scheme}://{}{}", self.authority, self.path)
    }
}
