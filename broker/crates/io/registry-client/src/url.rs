//! The base URL of a registry.

use std::fmt;
use std::ops::Deref;
use std::str::FromStr;

use barnabas_http::client::Url;

use crate::error::RegistryError;

/// An `http` or `https` URL, with an optional path such as `/apis/ccompat/v7`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryUrl(Url);

/// Errors omit the URL, which may contain a password.
impl FromStr for RegistryUrl {
    type Err = RegistryError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.contains('@') {
            let message =
                "the schema registry URL must not contain credentials: set them separately";
            return Err(RegistryError::Invalid(message));
        }
        let url = Url::parse(text.trim().trim_end_matches('/'));
        url.filter(|_| !text.contains([',', '?', '#'])).map(Self).ok_or(RegistryError::Invalid(
            "invalid schema registry URL: expected a single http[s]://HOST[:PORT][/PATH]",
        ))
    }
}

impl RegistryUrl {
    /// Without a trailing slash.
    pub(crate) fn path(&self) -> &str {
        self.0.target().trim_end_matches('/')
    }
}

impl Deref for RegistryUrl {
    type Target = Url;

    fn deref(&self) -> &Url {
        &self.0
    }
}

impl fmt::Display for RegistryUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.to_string().trim_end_matches('/'))
    }
}
