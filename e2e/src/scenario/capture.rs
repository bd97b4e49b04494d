//! Packet capture on the test cluster's network.

use std::io::{BufRead, BufReader};
use std::process::{ChildStderr, Stdio};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::test_cluster::{LocalCluster, packages};
use tempfile::TempDir;

/// tcpdump's security profiles allow this extension.
const FILE: &str = "network.pcap";

/// A running capture, stopped on drop.
pub(super) struct Capture {
    _tcpdump: ChildGuard,
    dir: TempDir,
    /// Held open, because tcpdump exits if its stderr is closed.
    _stderr: BufReader<ChildStderr>,
}

impl Capture {
    /// Captures packets that match the tcpdump `filter` on the pod bridge. Internal control plane
    /// traffic uses loopback and is not captured.
    ///
    /// # Errors
    ///
    /// Fails if tcpdump cannot be installed or started.
    pub(super) fn start(local_cluster: &LocalCluster, filter: &str) -> Result<Self> {
        packages::ensure(&[("tcpdump", "tcpdump")])?;
        let dir = tempfile::tempdir()?;
        let mut tcpdump = local_cluster.command_in_namespace("tcpdump");
        // Write unbuffered, as the directory's owner.
        tcpdump.args(["-i", "kube0", "--immediate-mode", "-U", "-Z", "root", "-w"]);
        tcpdump.arg(dir.path().join(FILE)).arg(filter);
        tcpdump.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut tcpdump = ChildGuard(tcpdump.spawn().context("tcpdump")?);
        let mut messages = BufReader::new(tcpdump.0.stderr.take().context("no pipe from tcpdump")?);
        let mut all = String::new();
        while !all.contains("listening on") {
            let length = messages.read_line(&mut all)?;
            ensure!(length > 0, "tcpdump does not listen: {all}");
        }
        Ok(Self { _tcpdump: tcpdump, dir, _stderr: messages })
    }

    /// Whether any single captured packet contains `text`.
    pub(super) fn contains(&self, text: &str) -> Result<bool> {
        let seen = std::fs::read(self.dir.path().join(FILE))?;
        Ok(String::from_utf8_lossy(&seen).contains(text))
    }

    /// Returns the number of bytes captured.
    pub(super) fn size(&self) -> Result<u64> {
        Ok(std::fs::metadata(self.dir.path().join(FILE))?.len())
    }
}
