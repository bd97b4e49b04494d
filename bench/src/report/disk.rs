//! Whether the disk below the volumes really flushes.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{loop_volume, process};
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;

use super::format_number;
use crate::measurements::lowest;

const PROBE_MIB: u32 = 64;
const PROBES: usize = 3;
/// A disk needs longer to move [`PROBE_MIB`] from a volatile cache to stable media.
const PLAUSIBLE_FLUSH_MS: f64 = 1.0;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Disk {
    /// Whether the device announces a volatile cache. Otherwise the kernel sends it no flushes.
    pub has_write_cache: bool,
    /// The shortest time of a flush after [`PROBE_MIB`] of direct writes.
    pub flush_ms: f64,
}

impl Disk {
    /// Probes the disk that stores `dir`. Fails unless it is a block device with direct I/O.
    pub(crate) fn probe(dir: &Path) -> Result<Self> {
        fs::create_dir_all(dir)?;
        let device = loop_volume::device_of(dir)?;
        // A partition has no queue of its own.
        let cache = ["queue", "../queue"].into_iter().find_map(|queue| {
            fs::read_to_string(format!("/sys/dev/block/{device}/{queue}/write_cache")).ok()
        });
        let cache = cache.context(format!("{} is not on a block device", dir.display()))?;
        let file = NamedTempFile::new_in(dir)?;
        let mut write = Command::new("dd");
        write.args(["if=/dev/urandom", "bs=1M", "iflag=fullblock", "oflag=direct", "conv=notrunc"]);
        write.args([format!("count={PROBE_MIB}"), format!("of={}", file.path().display())]);
        let mut times_ms = Vec::new();
        for _ in 0..=PROBES {
            process::output(&mut write)?;
            let started_at = Instant::now();
            file.as_file().sync_data()?;
            times_ms.push(started_at.elapsed().as_secs_f64() * 1e3);
        }
        // The first sync also commits the file's allocation.
        Ok(Self { has_write_cache: cache.trim() == "write back", flush_ms: lowest(&times_ms[1..]) })
    }

    /// Whether the disk gets flushes, and they take as long as real ones.
    pub(super) fn seems_to_flush(&self) -> bool {
        self.has_write_cache && self.flush_ms >= PLAUSIBLE_FLUSH_MS
    }

    /// The result of the probe and its meaning, as Markdown.
    pub(super) fn describe(&self) -> String {
        let cache = if self.has_write_cache { "a write-back cache" } else { "no volatile cache" };
        let verdict = if self.seems_to_flush() {
            "That is consistent with real flushes, but does not prove them."
        } else {
            "**Its flushes probably do not wait for stable media, so expect higher latencies\n\
             on a disk whose flushes do.**"
        };
        format!(
            "The disk announces {cache}, and a flush after {PROBE_MIB} MiB of writes took {} ms.\n\
             {verdict}\n",
            format_number(self.flush_ms)
        )
    }
}
