//! Reading config files.

use std::path::Path;

use barnabas_properties::{check_decoded, decode};

use super::error::SettingsError;

/// Reads a text file that has no comments, such as a password. Lines end with `\n`.
///
/// # Errors
/// [`SettingsError::Read`] or [`SettingsError::Syntax`].
pub fn read_text(path: &Path) -> Result<String, SettingsError> {
    let text = read_for_parser(path)?;
    check_decoded(&text)
        .map_err(|error| SettingsError::Syntax { path: path.to_owned(), source: error.into() })?;
    Ok(text)
}

/// Reads a properties or JAAS file, whose parser rejects what did not decode.
pub(super) fn read_for_parser(path: &Path) -> Result<String, SettingsError> {
    let bytes = std::fs::read(path);
    Ok(decode(&bytes.map_err(|source| SettingsError::Read { path: path.to_owned(), source })?))
}
