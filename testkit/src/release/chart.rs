//! Packages the operator's Helm chart and install manifest with the release's image names.

use std::fs;

use super::{LOCAL_REGISTRY, VERSION, archive, commit};
use crate::error::{Context, Result};
use crate::{ensure, repository};

const CHART: &str = "charts/barnabas-operator/";

/// The chart as `helm package` packs it.
pub(super) fn package(registry: &str) -> Result<Vec<u8>> {
    let description = read(&format!("{CHART}Chart.yaml"), registry)?;
    for field in ["version", "appVersion"] {
        let line = format!("{field}: {VERSION}");
        let has_version = description.lines().any(|found| found == line);
        ensure!(has_version, "version mismatch: {CHART}Chart.yaml must contain `{line}`");
    }
    let mut files = Vec::new();
    for path in commit::files(CHART)? {
        let packed = path.replacen("charts/", "", 1);
        files.push((packed, read(&path, registry)?));
    }
    let entries = files.iter().map(|(path, text)| (path.as_str(), 0o644, text.as_bytes()));
    archive::tar_gz(&entries.collect::<Vec<_>>())
}

/// The manifest for `kubectl apply`: the CRDs, then the operator.
pub(super) fn manifest(registry: &str) -> Result<String> {
    let mut manifest = format!(
        "# Barnabas {VERSION}, the operator in namespace barnabas-system:\n\
         #   kubectl apply --server-side -f barnabas-{VERSION}.yaml\n"
    );
    for path in commit::files("manifests/crds")? {
        manifest.push_str(&read(&path, registry)?);
        manifest.push_str("---\n");
    }
    let operator = read("manifests/operator.yaml", registry)?;
    // Skip the generated-file header.
    for line in operator.lines().skip_while(|line| line.starts_with('#')) {
        manifest.extend([line, "\n"]);
    }
    Ok(manifest)
}

/// Reads a repository file and rewrites its image references to `registry`.
fn read(path: &str, registry: &str) -> Result<String> {
    let text = fs::read_to_string(repository().join(path)).context(path)?;
    Ok(text.replace(&format!("{LOCAL_REGISTRY}/"), &format!("{registry}/")))
}
