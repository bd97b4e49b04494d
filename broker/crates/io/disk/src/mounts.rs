//! Detects file systems on which `syncfs` reliably reports errors.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::{Arc, LazyLock, Mutex};

use barnabas_bugs::Unpoisoned;

use super::{DiskError, Volume};

/// The first kernel version whose `syncfs` reports writeback errors for all files.
const KERNEL_MIN: (u32, u32) = (5, 8);
const KERNEL: &str = "/proc/sys/kernel/osrelease";

/// The magic numbers of file systems known to report them: ext2 to ext4, XFS, Btrfs, F2FS and
/// tmpfs. Stacked file systems such as overlayfs may not.
const REPORTING: [u64; 5] = [0xEF53, 0x5846_5342, 0x9123_683E, 0xF2F5_2010, 0x0102_1994];

/// Returns the volume of a path. Each volume stays open for the life of the process, because errors
/// are reported only to descriptors that were open when they occurred.
pub(super) fn volume(path: &Path) -> Arc<Volume> {
    static VOLUMES: LazyLock<Mutex<BTreeMap<u64, Arc<Volume>>>> = LazyLock::new(Mutex::default);
    let Ok(stat) = fs::metadata(path) else { return Arc::default() };
    let mut volumes = VOLUMES.lock().unpoisoned();
    let volume = volumes.entry(stat.dev()).or_insert_with(|| Arc::new(open(path, stat.dev())));
    Arc::clone(volume)
}

fn open(path: &Path, device: u64) -> Volume {
    // Use the topmost directory on the device, because a partition directory may be deleted.
    let is_on_device = |dir: &&Path| fs::metadata(dir).is_ok_and(|stat| stat.dev() == device);
    let top = path.ancestors().take_while(is_on_device).last().unwrap_or(path).to_path_buf();
    match File::open(&top) {
        Ok(dir) if is_reporting(&dir) => Volume::new(move || {
            rustix::fs::syncfs(&dir).map_err(|error| DiskError::new("sync", &top, error.into()))
        }),
        _ => Volume::default(),
    }
}

fn is_reporting(dir: &File) -> bool {
    let kernel = fs::read_to_string(KERNEL).ok().and_then(|release| version(&release));
    let kind = rustix::fs::fstatfs(dir).map(|stat| stat.f_type.cast_unsigned());
    kernel >= Some(KERNEL_MIN) && kind.is_ok_and(|kind| REPORTING.contains(&kind))
}

/// Major and minor of `5.15.0-91-generic`.
fn version(release: &str) -> Option<(u32, u32)> {
    let mut numbers = release.split(|c: char| !c.is_ascii_digit());
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compares_kernel_versions_numerically() {
        assert_eq!(version("5.15.0-91-generic"), Some((5, 15)));
        assert!(version("4.18.0-553.el8") < Some(KERNEL_MIN));
        assert!(version("6.1-rc3") >= Some(KERNEL_MIN));
        assert!(version("unknown") < Some(KERNEL_MIN));
    }

    #[test]
    fn paths_of_one_file_system_share_a_volume() {
        let dir = tempfile::tempdir().unwrap();
        let (a, b) = (dir.path().join("a"), dir.path().join("b"));
        fs::create_dir(&a).unwrap();
        fs::create_dir(&b).unwrap();
        assert!(Arc::ptr_eq(&volume(&a), &volume(&b)));
    }
}
