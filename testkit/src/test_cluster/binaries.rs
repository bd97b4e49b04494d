//! Provides Kubernetes, CoreDNS and helm: from conda-forge if micromamba is available, otherwise
//! built from their Go modules.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::error::{Context, Result};
use crate::{cache, process, progress};

const MAIN: &[u8] = include_bytes!("../../kubernetes/main.go");
const MODULE: &[u8] = include_bytes!("../../kubernetes/go.mod");
const SUMS: &[u8] = include_bytes!("../../kubernetes/go.sum");
const CACHE_NAME: &str = "kubernetes";
const SOURCES: &[&[u8]] = &[MAIN, MODULE, SUMS];
const VERSION: &str = "v1.34.4";
const MICROMAMBA: &str = "micromamba";
/// The equivalent conda-forge packages.
const PACKAGES: [&str; 5] = [
    "kubernetes-server=1.34.3",
    "kubernetes-node=1.34.3",
    "kubernetes-client=1.34.3",
    "kubernetes-helm=3.19.0",
    "coredns=1.8.4",
];

/// The command names of the multi-call binary.
const NAMES: &[&str] = &[
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kubelet",
    "kube-proxy",
    "kubectl",
    "coredns",
];

/// Returns the directory of the binaries, installing or building them on a cache miss.
///
/// # Errors
///
/// Fails if both installation and build fail.
pub fn dir() -> Result<PathBuf> {
    if process::exists(MICROMAMBA) && !cache::contains(CACHE_NAME, SOURCES) {
        match cache::get_or_create(CACHE_NAME, &PACKAGES.map(str::as_bytes), install) {
            Ok(dir) => return Ok(dir),
            Err(error) => println!("  Kubernetes has to be built: {error}"),
        }
    }
    cache::get_or_create(CACHE_NAME, SOURCES, build)
}

/// Checks that the binaries are cached, or can be installed or built.
///
/// # Errors
///
/// Fails if there is neither micromamba nor Go.
pub fn check() -> Result<()> {
    if process::exists(MICROMAMBA) || cache::contains(CACHE_NAME, SOURCES) {
        return Ok(());
    }
    process::require(&[("go", "micromamba or Go")])
}

fn install(dir: &Path) -> Result<()> {
    let mut create = Command::new(MICROMAMBA);
    create.args(["create", "--yes", "--override-channels", "--channel", "conda-forge", "--prefix"]);
    create.arg(dir.join("packages")).args(PACKAGES);
    progress::step("install Kubernetes from conda-forge (once)", || process::output(&mut create))?;
    for name in NAMES.iter().chain(&["helm"]) {
        symlink(Path::new("packages/bin").join(name), dir.join(name)).context(*name)?;
    }
    Ok(())
}

fn build(dir: &Path) -> Result<()> {
    let source = dir.join("source");
    fs::create_dir_all(&source)?;
    for (name, content) in [("main.go", MAIN), ("go.mod", MODULE), ("go.sum", SUMS)] {
        fs::write(source.join(name), content)?;
    }
    let version = "-X k8s.io/component-base/version";
    let kubernetes =
        format!("-s -w {version}.gitVersion={VERSION} {version}.gitMajor=1 {version}.gitMinor=34");
    progress::step(&format!("build Kubernetes {VERSION} (once, minutes)"), || {
        go_build(&source, &dir.join("kubernetes"), &kubernetes, ".")
    })?;
    progress::step("build helm (once)", || {
        go_build(&source, &dir.join("helm"), "-s -w", "helm.sh/helm/v3/cmd/helm")
    })?;
    for name in NAMES {
        symlink("kubernetes", dir.join(name)).context(*name)?;
    }
    Ok(())
}

fn go_build(source: &Path, target: &Path, link: &str, package: &str) -> Result<()> {
    let listed = process::output(go(source, "list").args(["-deps", package]))?;
    let mut gauge = progress::Gauge::new(listed.lines().count());
    let mut build = go(source, "build");
    build.args(["-v", "-trimpath", "-ldflags", link, "-o"]);
    process::watch(build.arg(target).arg(package), |line| {
        // Skip Go's own messages, which are mostly about downloads.
        if !line.starts_with("go: ") {
            gauge.advance();
        }
    })
}

fn go(source: &Path, command: &str) -> Command {
    let mut go = Command::new("go");
    go.current_dir(source).env("CGO_ENABLED", "0").args([command, "-tags", "providerless"]);
    go
}
