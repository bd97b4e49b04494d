//! Writes the CRDs to `manifests/crds/` and to the Helm chart.
//!
//! `crdgen --check` only lists outdated files, and exits with 1 if there are any.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::ResourceExt;

fn main() -> Result<ExitCode, Box<dyn std::error::Error>> {
    let check = std::env::args().any(|argument| argument == "--check");
    let package =
        std::env::var_os("CARGO_MANIFEST_DIR").ok_or("crdgen must be started with `cargo run`")?;
    let root = Path::new(&package).join("..");
    let mut drifted = false;
    for crd in barnabas_crds::definitions() {
        for (path, text) in files(&root, &crd)? {
            if fs::read_to_string(&path).is_ok_and(|found| found == text) {
                continue;
            }
            if check {
                drifted = true;
                println!(
                    "{} differs: run `cargo run -p barnabas-crds --bin crdgen`",
                    path.display()
                );
            } else {
                fs::create_dir_all(path.parent().unwrap_or(&root))?;
                fs::write(&path, text)?;
                println!("wrote {}", path.display());
            }
        }
    }
    Ok(if drifted { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

/// Renders a CRD as a plain manifest and as a Helm template, which is optional and survives
/// uninstallation.
fn files(
    root: &Path,
    crd: &CustomResourceDefinition,
) -> Result<[(PathBuf, String); 2], serde_yaml::Error> {
    let name = &crd.spec.names.plural;
    // Kubernetes parses YAML 1.1, in which this enum value is a boolean unless quoted.
    let yaml = serde_yaml::to_string(crd)?.replace(" - Off\n", " - 'Off'\n");
    debug_assert!(!crd.name_any().is_empty());
    Ok([
        (root.join(format!("manifests/crds/{name}.yaml")), yaml.clone()),
        (
            root.join(format!("charts/barnabas-operator/templates/crds/{name}.yaml")),
            template(&yaml),
        ),
    ])
}

fn template(yaml: &str) -> String {
    let annotated = yaml.replacen(
        "metadata:\n  annotations:\n",
        "metadata:\n  annotations:\n    helm.sh/resource-policy: keep\n",
        1,
    );
    format!("{{{{- if .Values.crds.enabled }}}}\n{annotated}{{{{- end }}}}\n")
}
