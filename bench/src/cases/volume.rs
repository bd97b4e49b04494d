//! A throwaway ext4 file system on a loop device. Every system starts on an identical volume, and
//! discarding one is much faster than deleting its files.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use barnabas_testkit::cgroup::Cgroup;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::loop_volume::{self, DeviceCounters};
use barnabas_testkit::{cache, ensure, process};
use tempfile::{NamedTempFile, TempDir};

use crate::measurements::as_f64;
use crate::report::Metric;

/// The root of cgroup v1's I/O controller.
const BLKIO: &str = "/sys/fs/cgroup/blkio";

/// Whether this process may create loop devices and cgroups.
pub(super) static IS_PRIVILEGED: LazyLock<bool> =
    LazyLock::new(|| File::open("/dev/loop-control").is_ok() && Cgroup::create().is_ok());

/// A mounted volume, or a plain directory without privileges. Discarded on drop.
pub(super) struct Volume {
    mount_point: PathBuf,
}

/// What a device wrote during a measurement.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Usage {
    pub flushes: f64,
    /// Write requests, including empty ones that only flush.
    pub writes: f64,
    pub bytes: f64,
}

impl Volume {
    pub(super) fn create(gib: u32, has_journal: bool) -> Result<Self> {
        let size = format!("{gib}GiB");
        // The temporary directory may be in memory.
        let parent = cache::root().join("bench-volumes");
        fs::create_dir_all(&parent)?;
        discard_orphans(&parent)?;
        let owner = format!("{}-", std::process::id());
        let volume = Self { mount_point: TempDir::with_prefix_in(&owner, &parent)?.keep() };
        if !*IS_PRIVILEGED {
            return Ok(volume);
        }
        process::require(&[("mkfs.ext4", "e2fsprogs"), ("losetup", "mount")])?;
        let image = NamedTempFile::with_prefix_in(&owner, &parent)?;
        process::output(Command::new("fallocate").args(["-l", size.as_str()]).arg(image.path()))
            .context(format!("a volume needs {size}: free space or set XDG_CACHE_HOME"))?;
        let options = "-q -b 4096 -i 4096 -m 0 -E nodiscard,lazy_itable_init=1,lazy_journal_init=1";
        let journal = if has_journal { ["-J", "size=256"] } else { ["-O", "^has_journal"] };
        let mut format = Command::new("mkfs.ext4");
        process::output(format.args(options.split(' ')).args(journal).arg(image.path()))?;
        // Direct I/O avoids a second page cache below the volume.
        let attach = ["--find", "--show", "--direct-io=on", "--sector-size=4096"];
        let device = process::output(Command::new("losetup").args(attach).arg(image.path()))
            .context("cannot attach a loop device (needs root)")?;
        let mount = ["-o", "noatime,noinit_itable", device.trim()];
        let mounted = process::output(Command::new("mount").args(mount).arg(volume.path()));
        // The kernel keeps the detached device and the deleted image until the volume is unmounted.
        process::output(Command::new("losetup").args(["--detach", device.trim()]))?;
        mounted?;
        // 128 KiB, the usual readahead of a disk. A loop device may default to megabytes.
        process::output(Command::new("blockdev").args(["--setra", "256", device.trim()]))?;
        Ok(volume)
    }

    pub(super) fn path(&self) -> &Path {
        &self.mount_point
    }

    /// Writes back all dirty pages.
    pub(super) fn flush(&self) -> Result<()> {
        let root = File::open(self.path())?;
        #[cfg(target_os = "linux")]
        rustix::fs::syncfs(&root)?;
        Ok(())
    }

    /// The device's counters, after writing back all dirty pages.
    pub(super) fn flushed_counters(&self) -> Result<DeviceCounters> {
        self.flush()?;
        DeviceCounters::of(self.path())
    }

    /// Limits the writes of `pids` and of the kernel's threads together. Writeback and the file
    /// system's journal belong to the root cgroup, so the limit is set there and `pids` move there.
    pub(super) fn limit_writes(
        &self,
        pids: &[u32],
        iops: u64,
        bytes_per_second: u64,
    ) -> Result<()> {
        for pid in pids {
            fs::write(Path::new(BLKIO).join("cgroup.procs"), pid.to_string()).context(BLKIO)?;
        }
        throttle(self.path(), iops, bytes_per_second)
    }
}

impl Usage {
    /// The larger of each counter.
    pub(super) fn max(self, other: Self) -> Self {
        Self {
            flushes: self.flushes.max(other.flushes),
            writes: self.writes.max(other.writes),
            bytes: self.bytes.max(other.bytes),
        }
    }

    /// The counters of the broker in `role`, for `requests` requests of `request_bytes` each.
    pub(super) fn per_request(
        self,
        role: &str,
        requests: f64,
        request_bytes: f64,
    ) -> Vec<(Metric, f64)> {
        let samples = [
            ("flushes", "per request", self.flushes),
            ("write requests", "per request", self.writes),
            ("bytes", "× request size", self.bytes / request_bytes),
        ];
        let sample = |(name, unit, total): (_, _, f64)| {
            (Metric::context(&format!("{name} of a {role}"), unit), total / requests)
        };
        samples.map(sample).into()
    }
}

impl From<DeviceCounters> for Usage {
    fn from(DeviceCounters { writes, sectors, flushes }: DeviceCounters) -> Self {
        Self { flushes: as_f64(flushes), writes: as_f64(writes), bytes: as_f64(sectors * 512) }
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        discard(&self.mount_point);
    }
}

/// Fails unless [`Volume::limit_writes`] can work.
pub(super) fn ensure_limits_are_supported() -> Result<()> {
    ensure!(
        Path::new(BLKIO).join("blkio.throttle.write_iops_device").exists(),
        "limiting all writes to a disk needs cgroup v1 at {BLKIO}: v2 has no limits in its root"
    );
    Ok(())
}

/// Sets the write limits of the device that is mounted at `path`. Zero removes a limit.
fn throttle(path: &Path, iops: u64, bytes_per_second: u64) -> Result<()> {
    let device = loop_volume::device_of(path)?;
    // The limits of the machine's own disk must not change.
    ensure!(
        device != loop_volume::device_of(&path.join(".."))?,
        "{} is not mounted",
        path.display()
    );
    for (unit, limit) in [("iops", iops), ("bps", bytes_per_second)] {
        let file = format!("{BLKIO}/blkio.throttle.write_{unit}_device");
        fs::write(&file, format!("{device} {limit}")).context(&file)?;
    }
    Ok(())
}

/// Discards the volumes of interrupted runs. Their names start with the owner's PID.
fn discard_orphans(parent: &Path) -> Result<()> {
    for entry in fs::read_dir(parent)? {
        let entry = entry?;
        if let Some((pid, _)) = entry.file_name().to_string_lossy().split_once('-')
            && !Path::new("/proc").join(pid).exists()
        {
            discard(&entry.path());
        }
    }
    Ok(())
}

/// Removes a mount point or an image. The next run retries after a failure.
fn discard(path: &Path) {
    // A limit would apply to the next user of the loop device.
    let _ignored = throttle(path, 0, 0);
    let _ignored = process::output(Command::new("umount").arg(path));
    let _ignored = fs::remove_dir_all(path).or_else(|_| fs::remove_file(path));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn divides_counters_by_requests_and_their_size() {
        let first = Usage::from(DeviceCounters { writes: 30, sectors: 10, flushes: 20 });
        let second = Usage::from(DeviceCounters { writes: 10, sectors: 50, flushes: 10 });
        let samples = first.max(second).per_request("follower", 10.0, 1_024.0);
        assert_eq!(samples[0].0.name, "flushes of a follower");
        assert_eq!(Vec::from_iter(samples.iter().map(|it| it.1)), [2.0, 3.0, 2.5]);
    }

    #[test]
    fn throttles_only_mount_points() {
        let dir = tempfile::tempdir().unwrap();
        assert!(throttle(dir.path(), 0, 0).unwrap_err().to_string().contains("not mounted"));
    }
}
