//! Podman in network, mount and PID namespaces of its own, with no route out. Base images are
//! assembled from Debian packages, so tests need no container registry.

use std::ffi::OsStr;
use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use crate::error::{Context, Result};
use crate::test_cluster::packages;
use crate::{cache, ensure, process, progress};

/// Requirements, as `(executable, package)`.
const PACKAGES: &[(&str, &str)] = &[
    ("podman", "podman"),
    ("/usr/lib/podman/netavark", "netavark"),
    ("/usr/lib/podman/aardvark-dns", "aardvark-dns"),
    ("runc", "runc"),
    ("iptables", "iptables"),
    ("ip", "iproute2"),
    ("mmdebstrap", "mmdebstrap"),
];

/// Enters the namespaces in the directory `$0`. Joining a mount namespace resets the working
/// directory, so `env` restores it.
const ENTER: &str = concat!(
    r#"exec nsenter --net="$0/net" --mount="$0/mnt" --pid="$0/pid_for_children" "#,
    r#"env --chdir="$PWD" "$@""#,
);

/// Variables that would direct podman, kind or their clients away from the sandbox.
const REDIRECTING_VARIABLES: &[&str] = &[
    "CONTAINER_CONNECTION",
    "CONTAINER_HOST",
    "CONTAINERS_CONF",
    "CONTAINERS_STORAGE_CONF",
    "DOCKER_CONTEXT",
    "DOCKER_HOST",
    "HTTP_PROXY",
    "HTTPS_PROXY",
    "http_proxy",
    "https_proxy",
];

/// A podman sandbox. Dropping it ends its processes and removes its containers, volumes and
/// networks. Images stay in the cache.
pub struct Podman {
    /// Holds the namespaces until its stdin closes, which also happens if the test is killed.
    sandbox: Child,
}

impl Podman {
    /// Starts a sandbox on the image store `name`, after any other sandbox on that store has ended.
    ///
    /// # Errors
    ///
    /// Fails without root, or if podman cannot be installed.
    pub fn start(name: &str) -> Result<Self> {
        ensure!(rustix::process::geteuid().is_root(), "the podman sandbox needs root");
        packages::ensure(PACKAGES)?;
        let mut command = local_command(asset("sandbox.sh"));
        command.arg(cache::root().join(format!("podman-{name}")));
        command.args(["sh", "-c", "echo ready; exec cat"]);
        // A separate process group, so that Ctrl-C does not interrupt the cleanup.
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut podman = Self { sandbox: command.spawn().context("sandbox.sh")? };
        let stdout = podman.sandbox.stdout.as_mut().context("no pipe from sandbox.sh")?;
        let mut line = String::new();
        BufReader::new(stdout).read_line(&mut line)?;
        ensure!(line == "ready\n", "the podman sandbox did not start: see the output above");
        Ok(podman)
    }

    /// A command that runs in the sandbox, where published ports are on `localhost`. It sees the
    /// host's files, except `/run` and `/var/tmp`. Signals to the child do not reach `program`.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = local_command("sh");
        command.args(["-c", ENTER, &format!("/proc/{}/ns", self.sandbox.id())]).arg(program);
        command
    }

    /// Runs podman and returns its stdout.
    ///
    /// # Errors
    ///
    /// Fails if podman does.
    pub fn run(&self, arguments: &[&str]) -> Result<String> {
        process::output(self.command("podman").args(arguments))
    }

    /// Returns the name of a minimal Debian image with bash and the BusyBox applets.
    ///
    /// # Errors
    ///
    /// Fails if the image cannot be assembled.
    pub fn runtime_image(&self) -> Result<String> {
        let applets = r#"--customize-hook=chroot "$1" busybox --install -s /usr/bin"#;
        let options = ["--include=busybox", applets];
        self.base_image("runtime", &options.map(str::as_bytes), &[], |archive| {
            process::output(Command::new(asset("debian.sh")).arg(archive).args(options)).map(drop)
        })
    }

    /// Returns the name of an image that is tagged with the hash of its inputs. If the store lacks
    /// it, `assemble` writes the root file system to a tar archive, which is imported with the
    /// Dockerfile `instructions`.
    pub(crate) fn base_image(
        &self,
        name: &str,
        inputs: &[&[u8]],
        instructions: &[&str],
        assemble: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<String> {
        let debian = fs::read(asset("debian.sh")).context("debian.sh")?;
        let config = instructions.join("\n");
        let tag = cache::hash(&[inputs, &[&debian, config.as_bytes()]].concat());
        let image = format!("localhost/barnabas-test/{name}:{tag}");
        if self.run(&["image", "exists", &image]).is_ok() {
            return Ok(image);
        }
        progress::step(&format!("assemble the {name} image (once)"), || {
            let dir = tempfile::tempdir()?;
            let archive = dir.path().join("root.tar");
            assemble(&archive)?;
            let mut import = self.command("podman");
            import.arg("import").args(instructions.iter().flat_map(|line| ["--change", line]));
            process::output(import.arg(archive).arg(&image))
        })?;
        Ok(image)
    }
}

impl Drop for Podman {
    fn drop(&mut self) {
        // `wait` closes stdin first.
        let _ignored = self.sandbox.wait();
    }
}

/// The path of a file in `testkit/kind`.
pub(crate) fn asset(name: &str) -> PathBuf {
    crate::repository().join("testkit/kind").join(name)
}

fn local_command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    for name in REDIRECTING_VARIABLES {
        command.env_remove(name);
    }
    command
}
