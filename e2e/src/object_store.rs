//! Object stores on loopback. Their settings always have an endpoint and credential files.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use aws_lc_rs::hmac;
use barnabas_objects::{Credentials, StoreSettings};
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{self, ChildGuard};
use barnabas_testkit::seaweedfs::{ACCESS_KEY, BUCKET, SECRET_KEY, SeaweedFs, signing_curl};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{go_tool, npm, ports};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tempfile::TempDir;

const MINIO_VERSION: &str = "2025.01.20.14.49.07";
const RCLONE_VERSION: &str = "1.73.3";
const KMS_KEY_ID: &str = "test-key";
const AZURE_ACCOUNT: &str = "test";
/// MinIO's KMS key, and Azurite's account key.
const KEY: &[u8] = b"a key of 32 bytes, for the tests";
const DEFAULT_RETENTION: &str = "<ObjectLockConfiguration>\
    <ObjectLockEnabled>Enabled</ObjectLockEnabled>\
    <Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>\
    </ObjectLockConfiguration>";
const VERSIONING: &str =
    "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
const START_TIMEOUT: Duration = Duration::from_secs(120);
const START_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A server and the configuration of its bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreKind {
    /// SeaweedFS.
    SeaweedFs,
    /// MinIO.
    Minio,
    /// MinIO with Object Lock in compliance mode, and with SSE-KMS for uploads that request it.
    LockedMinio,
    /// Azurite, the emulator of Azure Blob Storage.
    Azurite,
}

/// A running store with one bucket, killed on drop.
pub(crate) struct Store {
    kind: StoreKind,
    endpoint: String,
    _server: Box<dyn Send>,
    dir: TempDir,
}

impl Store {
    /// Installs the server on a cache miss, starts it and creates the bucket.
    pub(crate) fn start(kind: StoreKind) -> Result<Self> {
        packages::ensure(&[("curl", "curl")])?;
        let dir = TempDir::with_prefix("barnabas-store-")?;
        fs::create_dir(dir.path().join("credentials"))?;
        let (endpoint, server) = match kind {
            StoreKind::SeaweedFs => {
                let server = SeaweedFs::start(dir.path())?;
                let endpoint = server.endpoint();
                return Ok(Self { kind, endpoint, _server: Box::new(server), dir });
            }
            StoreKind::Minio => start_minio(dir.path(), false)?,
            StoreKind::LockedMinio => start_minio(dir.path(), true)?,
            StoreKind::Azurite => start_azurite(dir.path())?,
        };
        Ok(Self { kind, endpoint, _server: Box::new(server), dir })
    }

    pub(crate) fn settings(&self, prefix: &str) -> Result<StoreSettings> {
        let is_azure = self.kind == StoreKind::Azurite;
        let is_locked = self.kind == StoreKind::LockedMinio;
        let scheme = if is_azure { "az" } else { "s3" };
        Ok(StoreSettings {
            endpoint: Some(self.endpoint.clone()),
            account: is_azure.then(|| AZURE_ACCOUNT.to_owned()),
            credentials: Credentials::Files(self.dir.path().join("credentials")),
            sends_checksums: is_locked,
            kms_key_id: is_locked.then(|| KMS_KEY_ID.to_owned()),
            ..StoreSettings::new(format!("{scheme}://{BUCKET}/{prefix}").parse()?)
        })
    }

    pub(crate) fn secret_key_file(&self) -> PathBuf {
        let is_azure = self.kind == StoreKind::Azurite;
        let name = if is_azure { "AZURE_STORAGE_ACCOUNT_KEY" } else { "AWS_SECRET_ACCESS_KEY" };
        self.dir.path().join("credentials").join(name)
    }

    /// Makes the S3 bucket keep the versions of the objects that are written from now on.
    pub(crate) fn enable_versioning(&self) -> Result<()> {
        let mut put = signing_curl();
        put.args(["-X", "PUT", "-H", "Content-Type: application/xml", "--data-binary", VERSIONING]);
        process::output(put.arg(format!("{}/{BUCKET}?versioning=", self.endpoint))).map(drop)
    }

    /// Installs rclone on a cache miss. Its only remote, `store`, is this MinIO.
    pub(crate) fn rclone(&self) -> Result<Command> {
        let config = self.dir.path().join("rclone.conf");
        let remote = format!(
            "[store]\ntype = s3\nprovider = Minio\nendpoint = {}\naccess_key_id = {ACCESS_KEY}\n\
             secret_access_key = {SECRET_KEY}\n",
            self.endpoint
        );
        fs::write(&config, remote)?;
        let program = go_tool::conda_binaries("rclone", RCLONE_VERSION)?.join("rclone");
        let mut rclone = Command::new("env");
        rclone.arg("-i").arg(program).arg("--config").arg(config);
        Ok(rclone)
    }

    /// The response headers for an S3 object, in lowercase.
    pub(crate) fn headers(&self, key: &str) -> Result<String> {
        let url = format!("{}/{BUCKET}/{key}", self.endpoint);
        Ok(process::output(signing_curl().arg("--head").arg(url))?.to_lowercase())
    }
}

/// The settings of a bucket in a directory.
pub(crate) fn directory(path: &Path) -> Result<StoreSettings> {
    Ok(StoreSettings::new(format!("file://{}", path.display()).parse()?))
}

/// Broker properties for tiered storage in `bucket`.
pub(crate) fn bucket_properties(bucket: &StoreSettings) -> Vec<String> {
    let mut lines = properties("bucket", bucket);
    lines.push("remote.log.storage.system.enable=true".to_owned());
    if bucket.sends_checksums {
        lines.push("barnabas.bucket.checksum.enable=true".to_owned());
    }
    lines.extend(bucket.kms_key_id.iter().map(|id| format!("barnabas.bucket.kms.key.id={id}")));
    lines
}

/// Broker properties for a restore from `source`.
pub(crate) fn restore_properties(source: &StoreSettings) -> Vec<String> {
    properties("restore", source)
}

/// The URL and options with which `barnabas backup` reads `bucket`.
pub(crate) fn cli_arguments(bucket: &StoreSettings) -> String {
    let mut words = vec![bucket.url.to_string()];
    for (name, value) in access(bucket) {
        words.push(format!("--{}={value}", name.replace('.', "-")));
    }
    words.join(" ")
}

fn properties(section: &str, bucket: &StoreSettings) -> Vec<String> {
    let settings = access(bucket).into_iter().chain([("url", bucket.url.to_string())]);
    settings.map(|(name, value)| format!("barnabas.{section}.{name}={value}")).collect()
}

fn access(bucket: &StoreSettings) -> Vec<(&'static str, String)> {
    let mut settings = Vec::new();
    settings.extend(bucket.endpoint.clone().map(|it| ("endpoint", it)));
    settings.extend(bucket.account.clone().map(|it| ("account", it)));
    if let Credentials::Files(dir) = &bucket.credentials {
        settings.push(("credentials.dir", dir.display().to_string()));
    }
    settings
}

fn start_minio(dir: &Path, is_locked: bool) -> Result<(String, ChildGuard)> {
    fs::write(dir.join("credentials/AWS_ACCESS_KEY_ID"), ACCESS_KEY)?;
    fs::write(dir.join("credentials/AWS_SECRET_ACCESS_KEY"), SECRET_KEY)?;
    let program = go_tool::conda_binaries("minio-server", MINIO_VERSION)?.join("minio");
    let [port] = ports::free()?;
    let mut minio = server_command(&program, dir);
    minio.args(["server", "--quiet", "--address", &format!("127.0.0.1:{port}"), "data"]).envs([
        ("MINIO_ROOT_USER", ACCESS_KEY),
        ("MINIO_ROOT_PASSWORD", SECRET_KEY),
        ("MINIO_UPDATE", "off"),
        ("MINIO_CALLHOME_ENABLE", "off"),
        ("MINIO_BROWSER", "off"),
        ("MINIO_CI_CD", "on"),
    ]);
    let endpoint = format!("http://127.0.0.1:{port}");
    let mut create = signing_curl();
    create.args(["-X", "PUT"]).arg(format!("{endpoint}/{BUCKET}"));
    if is_locked {
        minio.env("MINIO_KMS_SECRET_KEY", format!("{KMS_KEY_ID}:{}", STANDARD.encode(KEY)));
        create.args(["-H", "x-amz-bucket-object-lock-enabled: true"]);
    }
    let server = serve(&mut minio, dir, &mut create)?;
    if is_locked {
        let mut retain = signing_curl();
        retain.args(["-X", "PUT", "-H", "Content-Type: application/xml"]);
        retain.args(["--data-binary", DEFAULT_RETENTION]);
        process::output(retain.arg(format!("{endpoint}/{BUCKET}?object-lock=")))?;
    }
    Ok((endpoint, server))
}

fn start_azurite(dir: &Path) -> Result<(String, ChildGuard)> {
    let key = STANDARD.encode(KEY);
    fs::write(dir.join("credentials/AZURE_STORAGE_ACCOUNT_KEY"), &key)?;
    let modules = npm::install("azurite", &barnabas_testkit::repository().join("e2e/azurite"))?;
    let [port] = ports::free()?;
    let mut azurite = server_command(Path::new("node"), dir);
    azurite
        .arg(modules.join(".bin/azurite-blob"))
        .args(["--disableTelemetry", "--silent", "--inMemoryPersistence"])
        .args(["--blobHost", "127.0.0.1", "--blobPort", &port.to_string()])
        .env("AZURITE_ACCOUNTS", format!("{AZURE_ACCOUNT}:{key}"));

    // Shared Key signs the method, eleven standard headers, the `x-ms-` headers and the resource.
    let (empty_headers, version) = ("\n".repeat(11), "x-ms-version:2023-11-03");
    let resource = format!("/{AZURE_ACCOUNT}/{AZURE_ACCOUNT}/{BUCKET}\nrestype:container");
    let request = format!("PUT\n{empty_headers}{version}\n{resource}");
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, KEY), request.as_bytes());
    let endpoint = format!("http://127.0.0.1:{port}/{AZURE_ACCOUNT}");
    let mut create = Command::new("curl");
    create
        .args(["--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "60"])
        .args(["-X", "PUT", "-H", version, "-H"])
        .arg(format!("Authorization: SharedKey {AZURE_ACCOUNT}:{}", STANDARD.encode(tag)))
        .arg(format!("{endpoint}/{BUCKET}?restype=container"));
    Ok((endpoint, serve(&mut azurite, dir, &mut create)?))
}

/// A command that inherits neither the user's settings nor their credentials.
fn server_command(program: &Path, dir: &Path) -> Command {
    let mut command = Command::new(program);
    command.current_dir(dir).env_clear().env("HOME", dir);
    command.env("PATH", std::env::var_os("PATH").unwrap_or_default());
    command
}

fn serve(server: &mut Command, dir: &Path, create_bucket: &mut Command) -> Result<ChildGuard> {
    let path = dir.join("server.log");
    let log = File::create(&path)?;
    server.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    let guard = ChildGuard(server.spawn()?);
    let created = until("the bucket is created", START_TIMEOUT, || {
        std::thread::sleep(START_POLL_INTERVAL);
        process::output(create_bucket).map(|_| None)
    });
    created.context(format!("the store logged {:?}", fs::read_to_string(path)?))?;
    Ok(guard)
}
