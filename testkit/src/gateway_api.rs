//! Fetches the TLSRoute CRD from the Gateway API's Go module.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::error::{Context, Result};
use crate::{cache, process, progress};

/// The first minor version with the TLSRoute API version that the operator uses.
const MODULE: &str = "sigs.k8s.io/gateway-api@v1.5.1";
const DEFINITION: &str = "config/crd/standard/gateway.networking.k8s.io_tlsroutes.yaml";
const FILE: &str = "tlsroutes.yaml";

/// Returns the path of the CRD, downloading it on a cache miss.
///
/// # Errors
///
/// Fails if Go is missing or the module cannot be fetched.
pub fn tls_routes() -> Result<PathBuf> {
    let dir = cache::get_or_create("gateway-api", &[MODULE.as_bytes()], |dir| {
        progress::step("fetch the Gateway API (once)", || fetch(&dir.join(FILE)))
    })?;
    Ok(dir.join(FILE))
}

fn fetch(target: &Path) -> Result<()> {
    let mut go = Command::new("go");
    let printed = process::output(go.args(["mod", "download", "-json", MODULE]))?;
    let module: Value = serde_json::from_str(&printed)?;
    let dir = module["Dir"].as_str().context("go mod download reported no directory")?;
    let source = Path::new(dir).join(DEFINITION);
    fs::copy(&source, target).context(source.display())?;
    Ok(())
}
