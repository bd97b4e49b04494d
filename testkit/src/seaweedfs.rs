//! SeaweedFS, the S3 store of the tests.

use std::fs::{self, File};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::json;

use crate::error::{Context, Result};
use crate::process::{self, ChildGuard};
use crate::test_cluster::packages;
use crate::{ensure, go_tool, ports};

/// The bucket, which exists from the start.
pub const BUCKET: &str = "barnabas";
/// The access key of the only user.
pub const ACCESS_KEY: &str = "test-access-key";
/// The secret key of the only user.
pub const SECRET_KEY: &str = "test-secret-key";

const VERSION: &str = "4.18";
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// A running store, killed on drop.
pub struct SeaweedFs {
    address: SocketAddr,
    dir: PathBuf,
    process: ChildGuard,
    /// Unix sockets, which SeaweedFS creates in `/tmp`.
    sockets: Vec<String>,
}

impl Drop for SeaweedFs {
    fn drop(&mut self) {
        for socket in &self.sockets {
            // Not every service has both sockets.
            let _ignored = fs::remove_file(socket);
        }
    }
}

impl SeaweedFs {
    /// Starts a store on loopback with its files in `dir`, and waits until it accepts writes.
    ///
    /// # Errors
    ///
    /// Fails if SeaweedFS cannot be installed or does not start.
    pub fn start(dir: &Path) -> Result<Self> {
        Self::start_on(Ipv4Addr::LOCALHOST.into(), dir)
    }

    /// Like [`SeaweedFs::start`], with S3 on the host's address in a test cluster's network.
    ///
    /// # Errors
    ///
    /// See [`SeaweedFs::start`].
    pub fn start_on(ip: IpAddr, dir: &Path) -> Result<Self> {
        let mut command = Command::new(binary()?);
        let dir = std::path::absolute(dir)?;
        write_files(&dir).context(dir.display())?;
        let [port] = ports::free()?;
        command
            .current_dir(&dir)
            .args(["-logtostderr", "server", "-dir=data", "-ip=127.0.0.1", "-ip.bind=127.0.0.1"])
            .args(["-master.telemetry=false", "-master.peers=none"])
            .args(["-master.volumeSizeLimitMB=1024", "-volume.max=64", "-volume.minFreeSpace=0"])
            .args(["-s3", "-s3.config=s3.json", "-s3.port.iceberg=0"])
            .arg(format!("-s3.ip.bind={ip}"));
        let mut sockets = Vec::new();
        for service in ["master", "volume", "filer", "s3"] {
            let [http, grpc] = ports::free()?;
            let http = if service == "s3" { port } else { http };
            sockets.push(format!("/tmp/seaweedfs-{service}-{http}.sock"));
            sockets.push(format!("/tmp/seaweedfs-{service}-grpc-{grpc}.sock"));
            command.arg(format!("-{service}.port={http}"));
            command.arg(format!("-{service}.port.grpc={grpc}"));
        }
        let log = File::create(dir.join("weed.log"))?;
        let child = command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).spawn()?;
        let mut store =
            Self { address: SocketAddr::new(ip, port), dir, process: ChildGuard(child), sockets };
        store.put_when_ready(BUCKET, "")?;
        // The second write waits until a new master creates more volumes.
        for _ in 0..2 {
            store.put_when_ready(&format!("{BUCKET}/ready"), "ready")?;
        }
        Ok(store)
    }

    /// The address of the S3 API.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The URL of the S3 API.
    pub fn endpoint(&self) -> String {
        format!("http://{}", self.address)
    }

    /// The process ID.
    pub fn pid(&self) -> u32 {
        self.process.0.id()
    }

    /// The directory with the credential files.
    pub fn credentials_dir(&self) -> PathBuf {
        self.dir.join("credentials")
    }

    /// Broker properties for tiered storage below `prefix`. `endpoint` may be a proxy's.
    pub fn properties(&self, prefix: &str, endpoint: &str) -> Vec<String> {
        vec![
            "remote.log.storage.system.enable=true".to_owned(),
            format!("barnabas.bucket.url=s3://{BUCKET}/{prefix}"),
            format!("barnabas.bucket.endpoint={endpoint}"),
            format!("barnabas.bucket.credentials.dir={}", self.credentials_dir().display()),
        ]
    }

    /// A `curl` command that signs a request for `path`, which starts with the bucket.
    pub fn curl(&self, path: &str) -> Command {
        let mut curl = signing_curl();
        curl.arg(format!("{}/{path}", self.endpoint()));
        curl
    }

    fn put_when_ready(&mut self, path: &str, body: &str) -> Result<()> {
        let deadline = Instant::now() + START_TIMEOUT;
        let mut curl = self.curl(path);
        curl.args(["-X", "PUT", "-H", "Content-Type: text/plain", "--data-binary", body]);
        while let Err(error) = process::output(&mut curl) {
            ensure!(
                self.process.0.try_wait()?.is_none() && Instant::now() < deadline,
                "SeaweedFS did not start: {error}\n{}",
                fs::read_to_string(self.dir.join("weed.log"))?
            );
            std::thread::sleep(Duration::from_millis(200));
        }
        Ok(())
    }
}

/// A `curl` command without a URL that signs requests with the test keys.
pub fn signing_curl() -> Command {
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "60"])
        .args(["--aws-sigv4", "aws:amz:us-east-1:s3"])
        .args(["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"])
        .args(["--user", &format!("{ACCESS_KEY}:{SECRET_KEY}")]);
    curl
}

/// Returns the `weed` binary, installing it on a cache miss.
///
/// # Errors
///
/// Fails without micromamba, or if the installation fails.
pub fn binary() -> Result<PathBuf> {
    packages::ensure(&[("curl", "curl")])?;
    Ok(go_tool::conda_binaries("seaweedfs", VERSION)?.join("weed"))
}

fn write_files(dir: &Path) -> std::io::Result<()> {
    fs::create_dir_all(dir.join("data"))?;
    fs::create_dir_all(dir.join("credentials"))?;
    fs::write(dir.join("credentials/AWS_ACCESS_KEY_ID"), ACCESS_KEY)?;
    fs::write(dir.join("credentials/AWS_SECRET_ACCESS_KEY"), SECRET_KEY)?;
    let user = json!({
        "name": "test",
        "credentials": [{ "accessKey": ACCESS_KEY, "secretKey": SECRET_KEY }],
        "actions": ["Admin", "Read", "Write", "List"],
    });
    fs::write(dir.join("s3.json"), json!({ "identities": [user] }).to_string())
}
