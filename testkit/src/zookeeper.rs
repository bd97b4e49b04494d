//! A ZooKeeper server on loopback, for the releases of Apache Kafka that use one.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use tempfile::TempDir;

use crate::error::{Context, Result};
use crate::kafka::Connection;
use crate::process::ChildGuard;
use crate::{clients, fail, ports, system};

const START_TIMEOUT: Duration = Duration::from_secs(120);

/// A standalone server, killed on drop.
pub struct ZooKeeper {
    pub(crate) address: String,
    /// The jars of the Kafka release, which include ZooKeeper's.
    pub(crate) libs: PathBuf,
    _process: ChildGuard,
    _dir: TempDir,
}

impl ZooKeeper {
    /// Starts the ZooKeeper of the Kafka release in `e2e/clients/RELEASE`, such as `kafka-3`.
    ///
    /// # Errors
    ///
    /// Fails if Maven cannot fetch the release, or the server does not start listening.
    pub fn start(release: &str) -> Result<Self> {
        let libs = clients::kafka_libs_of(&format!("e2e/clients/{release}/pom.xml"))?;
        let dir = TempDir::with_prefix("barnabas-zookeeper-")?;
        let [config, data, log] = ["zoo.cfg", "data", "log"].map(|name| dir.path().join(name));
        let [port] = ports::free()?;
        let listener = format!("clientPortAddress=127.0.0.1\nclientPort={port}");
        fs::write(&config, format!("{listener}\ndataDir={}\n", data.display()))?;
        let mut java = system::java_from(Some(libs.as_path()))?;
        java.args(["-XX:TieredStopAtLevel=1", "-Xmx256m"])
            .args(["-Dzookeeper.admin.enableServer=false", "-Dzookeeper.jmx.log4j.disable=true"])
            .arg("org.apache.zookeeper.server.ZooKeeperServerMain")
            .arg(config);
        java.stdin(Stdio::null()).stdout(Stdio::null()).stderr(File::create(&log)?);
        let process = ChildGuard(java.spawn().context("java")?);
        let address = format!("127.0.0.1:{port}");
        if let Err(error) = Connection::open_within(&address, START_TIMEOUT) {
            fail!("ZooKeeper did not start: {error}\n{}", fs::read_to_string(log)?);
        }
        Ok(Self { address, libs, _process: process, _dir: dir })
    }
}
