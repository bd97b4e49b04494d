//! Object keys.

use crate::error::StoreError;

/// Accepts keys that mean the same in every store and cannot leave a directory. Names that start
/// with a dot are reserved for the directory store.
pub(crate) fn check(key: &str) -> Result<(), StoreError> {
    let is_name = |name: &str| {
        (1..=255).contains(&name.len())
            && !name.starts_with('.')
            && name.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_.=".contains(&it))
    };
    if key.split('/').all(is_name) {
        return Ok(());
    }
    Err(StoreError::Invalid(format!(
        "invalid object path {key:?}: use names of letters, digits and -_.= that do not start \
         with a dot, separated by single slashes"
    )))
}
