//! The Gateway API's own definition of TLSRoutes, from its Go module.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::error::{Context, Result};
use crate::{cache, process, progress};

/// The first minor version whose TLSRoutes are of the API version that the operator uses.
const MODULE: &str = "sigs.k8s.io/gateway-api@v1.5.1";
const DEFINITION: &str = "config/crd/standard/gateway.networking.k8s.io_tlsroutes.yaml";
const FILE: &str = "tlsroutes.yaml";

/// The file with the definition, fetched if it is not in the cache.
///
/// # Errors
/// When Go is missing or the module cannot be fetched.
pub fn tls_routes() -> Result<PathBuf> {
    let folder = cache::folder("gateway-api", &[MODULE.as_bytes()], |folder| {
        progress::step("fetch the Gateway API (once)", || fetch(&folder.join(FILE)))
    })?;
    Ok(folder.join(FILE))
}

fn fetch(target: &Path) -> Result<()> {
    let mut go = Command::new("go");
    let printed = process::output(go.args(["mod", "download", "-json", MODULE]))?;
    let module: Value = serde_json::from_str(&printed)?;
    let folder = module["Dir"].as_str().context("Go does not say where the module is")?;
    let source = Path::new(folder).join(DEFINITION);
    fs::copy(&source, target).context(source.display())?;
    Ok(())
}
