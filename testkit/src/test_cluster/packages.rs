//! The Debian packages of a node, installed by the bed itself when they are missing.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;

use barnabas_runtime::Unpoisoned;

use crate::error::{Failure, Result};
use crate::{cache, process, progress};

/// Programs that show that a package is there, with the package.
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
    // The CNI plugins have no program on the path.
    ("/usr/lib/cni/bridge", "containernetworking-plugins"),
];

/// What runs take turns at that use apt: it does not wait for whoever renews the lists of packages.
const TURN: &str = "packages";

/// Programs that were here already, or were installed. Who wants one again does not wait for what
/// other runs install.
static PRESENT: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());

/// Installs what a bed needs and this machine lacks.
///
/// # Errors
/// When something is missing and cannot be installed.
pub fn ensure_node() -> Result<()> {
    ensure(NODE)
}

/// Installs the packages of those programs that this machine lacks.
///
/// # Errors
/// When something is missing and cannot be installed.
pub fn ensure(programs: &[(&'static str, &str)]) -> Result<()> {
    if programs.iter().all(|(program, _)| PRESENT.lock().unpoisoned().contains(program)) {
        return Ok(());
    }
    // A program that another run installs is there before all that it needs.
    let _turn = cache::turn(TURN)?;
    install(&missing(programs))?;
    PRESENT.lock().unpoisoned().extend(programs.iter().map(|(program, _)| *program));
    Ok(())
}

/// Unpacks a package into a folder, for somebody who needs a program of it: nothing is installed or
/// started.
///
/// # Errors
/// When it cannot be fetched.
pub fn unpack(package: &str, folder: &Path) -> Result<()> {
    require_apt(&[package])?;
    let archives = folder.join("archives");
    fs::create_dir_all(&archives)?;
    let _turn = cache::turn(TURN)?;
    with_current_lists(|| {
        process::output(apt(&["download", package]).current_dir(&archives)).map(|_| ())
    })?;
    for archive in fs::read_dir(&archives)? {
        let mut unpack = Command::new("dpkg-deb");
        process::output(unpack.arg("--extract").arg(archive?.path()).arg(folder))?;
    }
    fs::remove_dir_all(&archives)?;
    Ok(())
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
        "this machine lacks {}: install the packages of these names",
        packages.join(", ")
    )))
}

/// Fetches packages, if need be a second time: the lists of packages may be missing or too old to
/// name what the mirror has.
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
    // A daemon that the package would start is not wanted: each bed starts its own.
    command
        .args(["-q", "-o", "DPkg::Lock::Timeout=300"])
        .args(arguments)
        .env("DEBIAN_FRONTEND", "noninteractive")
        .env("RUNLEVEL", "1");
    command
}
