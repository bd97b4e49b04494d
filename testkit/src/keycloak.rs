//! Keycloak on loopback, with the realm in `testkit/keycloak`.
//!
//! | Subject | Grant | `groups` claim |
//! | --- | --- | --- |
//! | `orders` | client credentials | `/teams/audit`, `/teams/shop` |
//! | `reports` | client credentials | `/teams/audit` |
//! | `alice` | password, with the public client `login` | absent |

use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::error::{Context, Result};
use crate::process::{self, ChildGuard};
use crate::test_cluster::packages;
use crate::{cache, clients, ensure, ports, progress, repository};

/// Every client secret and password of the realm, and the password of Keycloak's user `admin`.
pub const SECRET: &str = "test-secret";

const SOURCES: &str = "testkit/keycloak";
const REALM_FILE: &str = "barnabas-realm.json";
const DATABASE_OPTION: &str = "--db=dev-mem";
const THREAD_FACTORY: &str = "io.quarkus.bootstrap.forkjoin.QuarkusForkJoinWorkerThreadFactory";
const START_TIMEOUT: Duration = Duration::from_secs(600);

/// A running server with an in-memory database, killed on drop.
pub struct Keycloak {
    issuer: String,
    process: ChildGuard,
    home: TempDir,
}

impl Keycloak {
    /// Starts a server on a free port, and waits until it serves the realm's signing keys.
    ///
    /// # Errors
    ///
    /// Fails if Keycloak cannot be installed or does not start.
    pub fn start() -> Result<Self> {
        let home = TempDir::with_prefix("barnabas-keycloak-")?;
        symlink(distribution()?.join("lib"), home.path().join("lib"))?;
        let imports = home.path().join("data/import");
        fs::create_dir_all(&imports)?;
        fs::copy(repository().join(SOURCES).join(REALM_FILE), imports.join(REALM_FILE))?;
        let [port] = ports::free()?;
        let url = format!("http://127.0.0.1:{port}");
        let log = File::create(home.path().join("log"))?;
        let child = command(home.path())
            .args(["start", "--optimized", "--import-realm", "--cache=local"])
            .args(["--http-enabled=true", "--http-host=127.0.0.1"])
            .args([format!("--http-port={port}"), format!("--hostname={url}")])
            .env("KC_BOOTSTRAP_ADMIN_USERNAME", "admin")
            .env("KC_BOOTSTRAP_ADMIN_PASSWORD", SECRET)
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()?;
        let mut server =
            Self { issuer: format!("{url}/realms/barnabas"), process: ChildGuard(child), home };
        progress::step("start Keycloak", || server.wait_until_ready())?;
        Ok(server)
    }

    /// The realm's URL, which is also the `iss` claim.
    pub fn issuer(&self) -> &str {
        &self.issuer
    }

    /// Broker properties that make OAUTHBEARER listeners accept the realm's tokens. Its ID tokens
    /// have the expected audience too.
    pub fn properties(&self) -> Vec<String> {
        vec![
            format!("sasl.oauthbearer.jwks.endpoint.url={}", self.jwks_url()),
            format!("org.apache.kafka.sasl.oauthbearer.allowed.urls={}", self.jwks_url()),
            format!("sasl.oauthbearer.expected.issuer={}", self.issuer),
            "sasl.oauthbearer.expected.audience=kafka".to_owned(),
            "barnabas.sasl.oauthbearer.principal.prefix=oauth:keycloak:".to_owned(),
        ]
    }

    fn jwks_url(&self) -> String {
        format!("{}/protocol/openid-connect/certs", self.issuer)
    }

    fn wait_until_ready(&mut self) -> Result<()> {
        let deadline = Instant::now() + START_TIMEOUT;
        let mut curl = Command::new("curl");
        curl.args(["--silent", "--show-error", "--fail", "--noproxy", "*", "--max-time", "60"]);
        curl.arg(self.jwks_url());
        while let Err(error) = process::output(&mut curl) {
            ensure!(
                self.process.0.try_wait()?.is_none() && Instant::now() < deadline,
                "Keycloak did not start: {error}\n{}",
                fs::read_to_string(self.home.path().join("log"))?
            );
            std::thread::sleep(Duration::from_millis(500));
        }
        Ok(())
    }
}

/// Returns the cached distribution. It is already built, so servers do not write to it.
fn distribution() -> Result<PathBuf> {
    process::require(clients::JAVA)?;
    packages::ensure(&[("curl", "curl")])?;
    let pom = repository().join(SOURCES).join("pom.xml");
    let content = fs::read(&pom).context(pom.display())?;
    cache::get_or_create("keycloak", &[content.as_slice(), DATABASE_OPTION.as_bytes()], |dir| {
        progress::step("fetch and build Keycloak", || {
            clients::fetch_archive(&pom, dir)?;
            process::output(command(dir).args(["build", DATABASE_OPTION])).map(drop)
        })
    })
}

/// The JVM that `kc.sh` would start. Killing that script would leave its JVM running.
fn command(home: &Path) -> Command {
    let mut java = Command::new("java");
    java.current_dir(home)
        // The SSSD provider would otherwise probe the host's D-Bus.
        .env("DBUS_SYSTEM_BUS_ADDRESS", format!("unix:path={}/no-bus", home.display()))
        .args(["-XX:TieredStopAtLevel=1", "-Xmx512m"])
        .arg(format!("-Djava.util.concurrent.ForkJoinPool.common.threadFactory={THREAD_FACTORY}"))
        .arg(format!("-Dkc.home.dir={}", home.display()))
        .arg("-jar")
        .arg(home.join("lib/quarkus-run.jar"));
    java
}
