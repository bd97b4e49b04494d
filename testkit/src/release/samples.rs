//! The sample cluster, topic, user and schema that ship with a release.

use std::fs;

use super::{VERSION, commit, samples_file};
use crate::error::{Context, Result};
use crate::repository;

/// The samples of the repository in one file.
///
/// # Errors
///
/// Fails if a sample cannot be read.
pub fn manifest() -> Result<String> {
    let mut manifest = format!(
        "# Samples for Barnabas {VERSION}:\n#   kubectl apply -n NAMESPACE -f {}\n",
        samples_file()
    );
    for (index, path) in commit::files("manifests/samples")?.iter().enumerate() {
        manifest.push_str(if index == 0 { "\n" } else { "---\n" });
        manifest.push_str(&fs::read_to_string(repository().join(path)).context(path)?);
    }
    Ok(manifest)
}
