//! Reads the values of a Secret.

use serde_json::Value;

use super::namespace::SECRET;
use super::{Namespace, secret_text};
use crate::error::{Error, Result};

/// Has no `Debug`, so that it cannot be printed.
pub(super) struct SecretValues {
    name: String,
    object: Value,
}

impl Namespace {
    pub(super) async fn secret(&self, name: &str) -> Result<SecretValues> {
        Ok(SecretValues { name: name.to_owned(), object: self.get(SECRET, name).await?.data })
    }
}

impl SecretValues {
    /// Returns a value without its trailing newline, as connectors get it.
    pub(super) fn text(&self, key: &str) -> Result<String> {
        let text = secret_text(&self.object, key).ok_or_else(|| {
            Error::NotFound(format!("Secret {} has no key {key} with UTF-8 text", self.name))
        })?;
        Ok(text.trim_end_matches(['\r', '\n']).to_owned())
    }
}
