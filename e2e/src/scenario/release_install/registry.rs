//! An OCI registry with anonymous reads and authenticated writes.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::test_cluster::{LocalCluster, packages};
use barnabas_testkit::{cache, ports, process};

/// Name of both the Debian package and its binary.
const PACKAGE: &str = "docker-registry";
const START_TIMEOUT: Duration = Duration::from_secs(60);
const USER: &str = "publisher";
const PASSWORD: &str = "allmine";
/// The bcrypt hash of [`PASSWORD`], the only kind that the registry supports.
const HASH: &str = "$2a$10$XajjQvNhvvRt5GSeFk1xFeyqRrsxkhBkUiQeg0dt.wU1qD4aFDcga";

/// Two servers that share storage, because one server authenticates either all requests or none.
/// Stopped on drop.
pub(super) struct Registry {
    /// Address for authenticated pushes.
    pub writers: String,
    /// Address for anonymous pulls.
    pub readers: String,
    _servers: [ChildGuard; 2],
}

impl Registry {
    /// Starts the registry on the test cluster's loopback, where containerd pulls without TLS. Data
    /// is stored in `dir`.
    pub(super) fn start(local_cluster: &LocalCluster, dir: &Path) -> Result<Self> {
        let users = dir.join("users");
        fs::write(&users, format!("{USER}:{HASH}\n")).context(users.display())?;
        let login = format!("auth: {{htpasswd: {{realm: all, path: '{}'}}}}\n", users.display());
        let free: [u16; 2] = ports::free()?;
        let [writers, readers] = free.map(|port| format!("127.0.0.1:{port}"));
        let servers = [
            serve(local_cluster, dir, &writers, &login)?,
            serve(local_cluster, dir, &readers, "")?,
        ];
        Ok(Self { writers, readers, _servers: servers })
    }

    /// Options for a non-interactive `skopeo login` or `helm registry login`.
    pub(super) fn account() -> String {
        format!("--username {USER} --password {PASSWORD}")
    }
}

/// Starts a server at an address, with more lines of its configuration.
fn serve(
    local_cluster: &LocalCluster,
    dir: &Path,
    address: &str,
    more: &str,
) -> Result<ChildGuard> {
    let file = dir.join(format!("{address}.yaml"));
    let storage = dir.join("storage");
    let configuration = format!(
        "version: 0.1
storage: {{filesystem: {{rootdirectory: '{}'}}}}
http: {{addr: '{address}'}}
{more}",
        storage.display()
    );
    fs::write(&file, configuration).context(file.display())?;
    let log = dir.join(format!("{address}.log"));
    let output = File::create(&log).context(log.display())?;
    let mut server = local_cluster.command_in_namespace(&find()?.display().to_string());
    server.arg("serve").arg(&file);
    server.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
    let server = ChildGuard(server.spawn().context(PACKAGE)?);
    until("the registry listens", START_TIMEOUT, || {
        let logged = fs::read_to_string(&log)?;
        Ok((!logged.contains("listening on")).then_some(logged))
    })?;
    Ok(server)
}

/// Finds the binary on `PATH` or unpacks it into the cache. Installing the package would start a
/// registry service.
fn find() -> Result<PathBuf> {
    if process::exists(PACKAGE) {
        return Ok(PACKAGE.into());
    }
    let unpack = |dir: &Path| packages::unpack(PACKAGE, dir);
    let dir = cache::get_or_create(PACKAGE, &[PACKAGE.as_bytes()], unpack)?;
    Ok(dir.join("usr/bin").join(PACKAGE))
}
