//! Installs missing Debian packages on demand.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;

use barnabas_runtime::Unpoisoned;

use crate::error::{Failure, Result};
use crate::{cache, process, progress};

/// A node's requirements, as `(executable, package)`.
const NODE: &[(&str, &str)] = &[
    ("etcd", "etcd-server"),
    ("containerd", "containerd"),
    ("runc", "runc"),
    ("iptables", "iptables"),
    ("conntrack", "conntrack"),
    ("ip", "iproute2"),
    ("nsenter", "util-linux"),
    ("mount", "mount"),
    ("busybox", "busybox-static"),
    // The CNI plugins have no binary on the path.
    ("/usr/lib/cni/bridge", "containernetworking-plugins"),
];

/// Serializes apt across runs, because apt does not wait for a concurrent package list update.
const APT_LOCK: &str = "packages";

/// Executables known to be present, which later calls can use without taking the lock.
static PRESENT: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());

/// Installs the missing packages of a test cluster node.
///
/// # Errors
///
/// Fails if a missing dependency cannot be installed.
pub fn ensure_node() -> Result<()> {
    ensure(NODE)
}

/// Installs the package of each missing executable.
///
/// # Errors
///
/// Fails if a missing dependency cannot be installed.
pub fn ensure(programs: &[(&'static str, &str)]) -> Result<()> {
    if programs.iter().all(|(program, _)| PRESENT.lock().unpoisoned().contains(program)) {
        return Ok(());
    }
    // Lock first: during a concurrent install, an executable may appear before its dependencies.
    let _lock = cache::lock(APT_LOCK)?;
    install(&missing(programs))?;
    PRESENT.lock().unpoisoned().extend(programs.iter().map(|(program, _)| *program));
    Ok(())
}

/// Extracts a package into a directory without installing it.
///
/// # Errors
///
/// Fails if it cannot be fetched.
pub fn unpack(package: &str, dir: &Path) -> Result<()> {
    require_apt(&[package])?;
    let archives = dir.join("archives");
    fs::create_dir_all(&archives)?;
    let _lock = cache::lock(APT_LOCK)?;
    with_current_lists(|| {
        process::output(apt(&["download", package]).current_dir(&archives)).map(|_| ())
    })?;
    for archive in fs::read_dir(&archives)? {
        let mut unpack = Command::new("dpkg-deb");
        process::output(unpack.arg("--extract").arg(archive?.path()).arg(dir))?;
    }
    fs::remove_dir_all(&archives)?;
    Ok(())
}

/// The cached files of a package.
///
/// # Errors
///
/// Fails if it cannot be fetched.
pub fn unpacked(package: &str) -> Result<PathBuf> {
    cache::get_or_create(package, &[package.as_bytes()], |dir| unpack(package, dir))
}

fn missing<'a>(programs: &[(&str, &'a str)]) -> Vec<&'a str> {
    programs
        .iter()
        .filter(|(program, _)| !process::exists(program))
        .map(|(_, package)| *package)
        .collect()
}

fn install(packages: &[&str]) -> Result<()> {
    if packages.is_empty() {
        return Ok(());
    }
    require_apt(packages)?;
    progress::step(&format!("install {}", packages.join(" ")), || {
        with_current_lists(|| apt_install(packages))
    })
}

fn require_apt(packages: &[&str]) -> Result<()> {
    if process::exists("apt-get") {
        return Ok(());
    }
    Err(Failure::new(format!(
        "missing packages, which must be installed manually: {}",
        packages.join(", ")
    )))
}

/// Runs `fetch`, and retries after `apt-get update` in case the package lists are missing or stale.
fn with_current_lists(fetch: impl Fn() -> Result<()>) -> Result<()> {
    if fetch().is_ok() {
        return Ok(());
    }
    process::output(&mut apt(&["update"]))?;
    fetch()
}

fn apt_install(packages: &[&str]) -> Result<()> {
    let mut arguments = vec!["install", "-y", "--no-install-recommends"];
    arguments.extend(packages);
    process::output(&mut apt(&arguments)).map(|_| ())
}

fn apt(arguments: &[&str]) -> Command {
    let mut command = Command::new("apt-get");
    // Prevent packages from starting daemons: each test cluster starts its own.
    command
        .args(["-q", "-o", "DPkg::Lock::Timeout=300"])
        .args(arguments)
        .env("DEBIAN_FRONTEND", "noninteractive")
        .env("RUNLEVEL", "1");
    command
}
