//! Reading config files.

use std::path::Path;

use barnabas_properties::decode;

use super::error::SettingsError;

/// Reads a text file in any encoding that a properties file can have. Lines end with `\n`.
///
/// # Errors
/// [`SettingsError::Read`] or [`SettingsError::Encoding`].
pub fn read_text(path: &Path) -> Result<String, SettingsError> {
    decode(&read_bytes(path)?)
        .map_err(|source| SettingsError::Encoding { path: path.to_owned(), source })
}

pub(super) fn read_bytes(path: &Path) -> Result<Vec<u8>, SettingsError> {
    std::fs::read(path).map_err(|source| SettingsError::Read { path: path.to_owned(), source })
}
