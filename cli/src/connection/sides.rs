//! Commands that connect to a source and a target cluster.

use std::path::PathBuf;

use crate::connection::ConnectionArguments;
use crate::error::Error;

/// Names the cluster that failed. The usual advice is replaced, because its flags do not apply.
pub(crate) fn on_side(side: &str, error: Error) -> Error {
    let hint = format!("To use other addresses or credentials, pass --{side}-properties.");
    match error {
        Error::Usage(text) => Error::Usage(format!("{side} cluster: {text}")),
        Error::Unreachable { address, reason, .. } => {
            Error::Failed(format!("{side} cluster: cannot connect to {address}: {reason}\n{hint}"))
        }
        error => Error::Failed(format!("{side} cluster: {error}\n{hint}")),
    }
}

pub(crate) fn explicit(
    profile: &Option<String>,
    properties: &Option<PathBuf>,
) -> Option<ConnectionArguments> {
    (profile.is_some() || properties.is_some())
        .then(|| ConnectionArguments::from_profile_or_file(profile.clone(), properties.clone()))
}
