//! An ext4 file system on a loop device, which can be frozen or lose power. Needs root.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use crate::error::{Context, Result};
use crate::{ensure, process};

/// Timeout for a copy of the image during which the device is idle.
const COPY_TIMEOUT: Duration = Duration::from_secs(120);

/// Unmounted when dropped, which also detaches the device.
pub struct LoopVolume {
    image: PathBuf,
    mount_point: PathBuf,
}

/// What a device has completed. Compare two readings: devices are reused, and a power cut may
/// change the device.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DeviceCounters {
    /// Write requests, including empty ones that only flush.
    pub writes: u64,
    /// Written sectors of 512 bytes.
    pub sectors: u64,
    /// Flushes of the write cache.
    pub flushes: u64,
}

/// Writes block until this is dropped. A blocked process cannot even be killed.
pub struct Frozen<'a>(&'a Path);

impl LoopVolume {
    /// Creates a sparse image and the mount point in `dir`, which the caller removes.
    ///
    /// # Errors
    ///
    /// Fails without root, `mkfs.ext4` or a free loop device.
    pub fn mount(dir: &Path, bytes: u64) -> Result<Self> {
        let (image, mount_point) = (dir.join("image"), dir.join("volume"));
        fs::create_dir_all(&mount_point)?;
        File::create(&image)?.set_len(bytes)?;
        // Lazy initialization would write to the device in the background.
        let options = ["-q", "-E", "lazy_itable_init=0"];
        process::output(Command::new("mkfs.ext4").args(options).arg(&image))?;
        let volume = Self { image, mount_point };
        volume.attach()?;
        Ok(volume)
    }

    /// The mount point.
    pub fn path(&self) -> &Path {
        &self.mount_point
    }

    /// The device number as `MAJOR:MINOR`.
    ///
    /// # Errors
    ///
    /// Fails if the mount point is missing.
    pub fn device(&self) -> Result<String> {
        device_of(self.path())
    }

    /// Reads the device's counters.
    ///
    /// # Errors
    ///
    /// Fails before Linux 5.5, which counts no flushes.
    pub fn counters(&self) -> Result<DeviceCounters> {
        DeviceCounters::of(self.path())
    }

    /// Blocks all writes.
    ///
    /// # Errors
    ///
    /// Fails if the volume is frozen already.
    pub fn freeze(&self) -> Result<Frozen<'_>> {
        process::output(Command::new("fsfreeze").arg("--freeze").arg(self.path()))?;
        Ok(Frozen(self.path()))
    }

    /// Discards the page cache: copies the image without a sync, and mounts the copy. Kill the
    /// processes that use the volume first.
    ///
    /// The copy keeps writes that the device received but never flushed. A real disk may lose
    /// those, so also check [`DeviceCounters::flushes`].
    ///
    /// # Errors
    ///
    /// Fails if the volume is still in use.
    pub fn cut_power(&self) -> Result<()> {
        let (copy, started_at) = (self.image.with_extension("copy"), Instant::now());
        // A copy that overlaps a write could hold a state that the device never had.
        loop {
            let (before, _) = statistics(self.path())?;
            process::output(Command::new("cp").arg("--sparse=always").arg(&self.image).arg(&copy))?;
            if statistics(self.path())? == (before, 0) {
                break;
            }
            ensure!(started_at.elapsed() < COPY_TIMEOUT, "{} is never idle", self.path().display());
        }
        process::output(Command::new("umount").arg(self.path()))?;
        fs::rename(copy, &self.image)?;
        self.attach()
    }

    fn attach(&self) -> Result<()> {
        let mut mount = Command::new("mount");
        process::output(mount.args(["-o", "loop"]).arg(&self.image).arg(self.path())).map(drop)
    }
}

impl DeviceCounters {
    /// Reads the counters of the device that stores `path`.
    ///
    /// # Errors
    ///
    /// Fails if that is not a block device, or before Linux 5.5.
    pub fn of(path: &Path) -> Result<Self> {
        statistics(path).map(|(counters, _)| counters)
    }

    /// The increase since an `earlier` reading.
    #[must_use]
    pub fn since(self, earlier: Self) -> Self {
        Self {
            writes: self.writes.saturating_sub(earlier.writes),
            sectors: self.sectors.saturating_sub(earlier.sectors),
            flushes: self.flushes.saturating_sub(earlier.flushes),
        }
    }
}

impl Drop for Frozen<'_> {
    fn drop(&mut self) {
        // The command prints its own errors.
        let _ignored = Command::new("fsfreeze").arg("--unfreeze").arg(self.0).status();
    }
}

impl Drop for LoopVolume {
    fn drop(&mut self) {
        let _ignored = Command::new("umount").arg(self.path()).status();
    }
}

/// `MAJOR:MINOR` of the device that stores `path`.
///
/// # Errors
///
/// Fails if `path` is missing.
pub fn device_of(path: &Path) -> Result<String> {
    let device = fs::metadata(path)?.dev();
    Ok(format!("{}:{}", rustix::fs::major(device), rustix::fs::minor(device)))
}

/// The counters of the device that stores `path`, and its number of requests in flight.
fn statistics(path: &Path) -> Result<(DeviceCounters, u64)> {
    let path = format!("/sys/dev/block/{}/stat", device_of(path)?);
    let text = fs::read_to_string(&path).context(&path)?;
    parse_statistics(&text).context(format!("{path} has {text:?}"))
}

/// Parses the format of the kernel's `Documentation/block/stat.rst`.
fn parse_statistics(text: &str) -> Option<(DeviceCounters, u64)> {
    let field = |index: usize| text.split_whitespace().nth(index)?.parse::<u64>().ok();
    Some((DeviceCounters { writes: field(4)?, sectors: field(6)?, flushes: field(15)? }, field(8)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_block_statistics() {
        let counters = DeviceCounters { writes: 5, sectors: 7, flushes: 16 };
        let line = "  1 2 3 4  5 6 7 8  9 10 11  12 13 14 15  16 17\n";
        assert_eq!(parse_statistics(line), Some((counters, 9)));
        assert_eq!(parse_statistics("1 2 3 4 5 6 7 8 9 10 11"), None);
    }
}
