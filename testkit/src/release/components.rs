//! Generates CycloneDX SBOMs for vulnerability scanners.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::VERSION;
use crate::artifacts;
use crate::error::{Context, Result};
use crate::{process, repository};

/// The SBOM of a package, covering its dependencies on all of `targets`.
pub(super) fn list(package: &str, targets: &[&str]) -> Result<Value> {
    let mut tree = artifacts::cargo();
    tree.args(["tree", "--locked", "--offline", "--package", package, "--prefix", "none"])
        .args(["--edges", "no-dev,no-build,no-proc-macro", "--format", "{p}|{l}"])
        .args(targets.iter().flat_map(|target| ["--target", target]));
    let tree = process::output(&mut tree)?;
    let lock = std::fs::read_to_string(repository().join("Cargo.lock")).context("Cargo.lock")?;
    Ok(json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {
            "component": {
                "type": "application",
                "name": package,
                "version": VERSION,
                "licenses": [{"expression": "Apache-2.0"}],
            },
        },
        "components": components(package, &tree, &lock),
    }))
}

/// Parses the `name vVERSION (path)|licence (*)` lines of `cargo tree`. Only workspace crates have
/// a path.
fn components(package: &str, tree: &str, lock: &str) -> Vec<Value> {
    let checksums = checksums(lock);
    let mut found = BTreeMap::new();
    for line in tree.lines() {
        let line = line.strip_suffix(" (*)").unwrap_or(line);
        let Some((name, rest)) = line.split_once(" v") else { continue };
        let Some((version, licence)) = rest.split_once('|') else { continue };
        let is_workspace_crate = version.contains(' ');
        let version = version.split(' ').next().unwrap_or_default();
        if name == package {
            continue;
        }
        let mut component = json!({"type": "library", "name": name, "version": version});
        if !licence.is_empty() {
            // Some crates use the deprecated `/` for OR.
            let expression = licence.replace('/', " OR ");
            component["licenses"] = json!([{"expression": expression}]);
        }
        if !is_workspace_crate {
            // Some parsers decode `+` as a space, and others reject it.
            let encoded = version.replace('+', "%2B");
            component["purl"] = json!(format!("pkg:cargo/{name}@{encoded}"));
        }
        if let Some(checksum) = checksums.get(&(name, version)) {
            component["hashes"] = json!([{"alg": "SHA-256", "content": checksum}]);
        }
        found.insert((name, version), component);
    }
    found.into_values().collect()
}

/// The checksums in `Cargo.lock`, by name and version.
fn checksums(lock: &str) -> BTreeMap<(&str, &str), &str> {
    let packages = lock.split("[[package]]").filter_map(|package| {
        let field = |name: &str| {
            let mut lines = package.lines();
            lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(" = \"")?.strip_suffix('"'))
        };
        Some(((field("name")?, field("version")?), field("checksum")?))
    });
    packages.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_each_crate_once_with_metadata() {
        let tree = "barnabas-cli v0.1.0 (/x/cli)|Apache-2.0\n\
            barnabas-wire v0.1.0 (/x/wire)|Apache-2.0\n\
            bytes v1.12.0|MIT\nlibc v0.2.1|MIT/Apache-2.0\nbytes v1.12.0|MIT (*)\n";
        let lock = "version = 4\n\n[[package]]\nname = \"bytes\"\nversion = \"1.12.0\"\n\
            source = \"registry\"\nchecksum = \"abc\"\n";
        let expected = json!([
            {
                "type": "library",
                "name": "barnabas-wire",
                "version": "0.1.0",
                "licenses": [{"expression": "Apache-2.0"}],
            },
            {
                "type": "library",
                "name": "bytes",
                "version": "1.12.0",
                "licenses": [{"expression": "MIT"}],
                "purl": "pkg:cargo/bytes@1.12.0",
                "hashes": [{"alg": "SHA-256", "content": "abc"}],
            },
            {
                "type": "library",
                "name": "libc",
                "version": "0.2.1",
                "licenses": [{"expression": "MIT OR Apache-2.0"}],
                "purl": "pkg:cargo/libc@0.2.1",
            },
        ]);
        assert_eq!(Value::Array(components("barnabas-cli", tree, lock)), expected);
    }

    #[test]
    fn encodes_plus_only_in_purl() {
        let found = components("barnabas-cli", "lz4-sys v1.11.1+lz4-1.10.0|MIT\n", "");
        assert_eq!(found[0]["version"], "1.11.1+lz4-1.10.0");
        assert_eq!(found[0]["purl"], "pkg:cargo/lz4-sys@1.11.1%2Blz4-1.10.0");
    }
}
