//! What goes over the network of the bed, as somebody sees it who listens.

use std::io::{BufRead, BufReader};
use std::process::{ChildStderr, Stdio};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::Running;
use barnabas_testkit::test_cluster::{Bed, packages};
use tempfile::TempDir;

/// The ending is one that security profiles of tcpdump allow.
const FILE: &str = "network.pcap";

/// A capture that goes on until this is dropped.
pub(super) struct Capture {
    _tcpdump: Running,
    folder: TempDir,
    /// It would end if nobody took what it says.
    _said: BufReader<ChildStderr>,
}

impl Capture {
    /// Listens at the bridge that all connections of pods go over, and those of nobody else: what
    /// the control plane says to itself stays on its loopback. `filter` says to what, in the words
    /// of tcpdump.
    ///
    /// # Errors
    /// When tcpdump is missing and cannot be installed, or does not listen.
    pub(super) fn start(bed: &Bed, filter: &str) -> Result<Self> {
        packages::ensure(&[("tcpdump", "tcpdump")])?;
        let folder = tempfile::tempdir()?;
        let mut tcpdump = bed.inside("tcpdump");
        // All is written at once, and by the owner of the folder.
        tcpdump.args(["-i", "kube0", "--immediate-mode", "-U", "-Z", "root", "-w"]);
        tcpdump.arg(folder.path().join(FILE)).arg(filter);
        tcpdump.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut tcpdump = Running(tcpdump.spawn().context("tcpdump")?);
        let mut said = BufReader::new(tcpdump.0.stderr.take().context("no pipe from tcpdump")?);
        let mut all = String::new();
        while !all.contains("listening on") {
            let length = said.read_line(&mut all)?;
            ensure!(length > 0, "tcpdump does not listen: {all}");
        }
        Ok(Self { _tcpdump: tcpdump, folder, _said: said })
    }

    /// Whether a text was seen so far, within one packet.
    ///
    /// # Errors
    /// When the capture cannot be read.
    pub(super) fn has(&self, text: &str) -> Result<bool> {
        let seen = std::fs::read(self.folder.path().join(FILE))?;
        Ok(String::from_utf8_lossy(&seen).contains(text))
    }

    /// How many bytes were seen so far.
    ///
    /// # Errors
    /// When there is no capture.
    pub(super) fn size(&self) -> Result<u64> {
        Ok(std::fs::metadata(self.folder.path().join(FILE))?.len())
    }
}
