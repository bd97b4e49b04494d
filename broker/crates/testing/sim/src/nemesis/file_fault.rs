//! Deletes or corrupts files while a node is down.

use std::path::{Path, PathBuf};

use barnabas_metadata_log::METADATA_DIR;
use barnabas_records::Batches;
use barnabas_storage::SimDisk;
use barnabas_storage::disk::{Disk, OpenMode, read_file};

use crate::random::Random;
use crate::scenario::Layout;

/// Larger metadata log segments are never corrupted.
const SEGMENT_MAX: u64 = 16 << 20;
/// The snapshot that formatting writes. It holds the first voters, not metadata.
const BOOTSTRAP_SNAPSHOT: &str = "00000000000000000000-0000000000.checkpoint";
/// Extensions of the partition files that a broker can rebuild from its segments.
const DERIVED: [&str; 3] = [".index", ".timeindex", ".snapshot"];

/// A kind of file loss or corruption.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FileFault {
    /// Indexes or producer snapshots are missing, truncated or have a flipped bit.
    DerivedFiles,
    /// A checkpoint file of a log directory is missing, truncated or has a flipped bit.
    Checkpoint,
    /// The active segment of a partition is missing after a crash.
    ActiveSegment,
    /// The `.log` file of a segment between two others is missing. Its indexes reveal that.
    InnerSegment,
    /// The `.txnindex` of a segment is missing. So is its `.index`, which reveals that.
    TransactionIndex,
    /// All snapshots of the metadata log are missing.
    MetadataSnapshots,
    /// A bit is flipped in the newest snapshot of the metadata log.
    MetadataSnapshotBit,
    /// A bit is flipped in a metadata log batch other than the last, where corruption would be
    /// indistinguishable from a torn write.
    MetadataLogBit,
}

impl FileFault {
    pub(super) const PARTITION_FAULTS: [Self; 3] =
        [Self::DerivedFiles, Self::Checkpoint, Self::ActiveSegment];
    /// Not combined with [`Self::DerivedFiles`], which could remove the evidence.
    pub(super) const SEGMENT_FAULTS: [Self; 2] = [Self::InnerSegment, Self::TransactionIndex];
    pub(super) const METADATA_FAULTS: [Self; 3] =
        [Self::MetadataSnapshots, Self::MetadataSnapshotBit, Self::MetadataLogBit];

    /// Applies the fault and returns the affected paths.
    pub(super) fn inject(self, disk: &SimDisk, layout: &Layout, random: &Random) -> Vec<PathBuf> {
        let metadata = Path::new(layout.metadata_dir).join(METADATA_DIR);
        let is_snapshot = |name: &str| name.ends_with(".checkpoint") && name != BOOTSTRAP_SNAPSHOT;
        let is_segment = |name: &str| name.ends_with(".log");
        let log_dir = Path::new(random.pick(&layout.log_dirs));
        let partition = || {
            let is_partition = |name: &str| name != METADATA_DIR && has_partition_number(name);
            one_of(entries(disk, log_dir, is_partition), random)
        };
        let mut paths = match self {
            Self::DerivedFiles => {
                let ending = random.pick(&DERIVED);
                let files = |dir: PathBuf| entries(disk, &dir, |name| name.ends_with(ending));
                partition().into_iter().flat_map(files).collect()
            }
            Self::Checkpoint => {
                one_of(entries(disk, log_dir, |name| name.ends_with("-checkpoint")), random)
            }
            Self::ActiveSegment => {
                partition().iter().filter_map(|dir| entries(disk, dir, is_segment).pop()).collect()
            }
            Self::InnerSegment => one_of(inner_segments(disk, log_dir), random),
            Self::TransactionIndex => {
                let indexes =
                    |dir: PathBuf| entries(disk, &dir, |name| name.ends_with(".txnindex"));
                let all = uncompacted(disk, log_dir).into_iter().flat_map(indexes).collect();
                let both = |path: PathBuf| [path.with_extension("index"), path];
                one_of(all, random).into_iter().flat_map(both).collect()
            }
            Self::MetadataSnapshots => entries(disk, &metadata, is_snapshot),
            Self::MetadataSnapshotBit => {
                entries(disk, &metadata, is_snapshot).pop().into_iter().collect()
            }
            Self::MetadataLogBit => one_of(entries(disk, &metadata, is_segment), random),
        };
        paths.retain(|path| self.apply(disk, path, random).is_some());
        paths
    }

    fn apply(self, disk: &SimDisk, path: &Path, random: &Random) -> Option<()> {
        let size = disk.metadata(path).ok()??.size;
        let flip_below = |end: u64| {
            (end > 0).then(|| disk.flip_bit(path, random.within(0..end), random.pick(&[0, 3, 7])))
        };
        match self {
            Self::DerivedFiles | Self::Checkpoint if size > 0 && random.chance(0.5) => {
                disk.open(path, OpenMode::Write).ok()?.truncate(random.within(0..size)).ok()
            }
            Self::DerivedFiles | Self::Checkpoint if random.chance(0.5) => flip_below(size),
            Self::MetadataSnapshotBit => flip_below(size),
            Self::MetadataLogBit => {
                let bytes = read_file(disk, path, SEGMENT_MAX).ok()??;
                let batches = Batches::new(bytes.into()).map_while(Result::ok);
                let mut sizes: Vec<u64> = batches.map(|it| it.header.size() as u64).collect();
                sizes.pop();
                // The checksum covers neither offset nor epoch, so take a byte of the records.
                let batches = random.index(sizes.len().max(1)) + 1;
                let end: u64 = sizes.get(..batches)?.iter().sum();
                disk.flip_bit(path, end - 1, 0);
                Some(())
            }
            _ => disk.remove_file(path).ok(),
        }
    }
}

/// Whether the name is that of a current partition directory: not deleted, stray or moving.
fn has_partition_number(name: &str) -> bool {
    name.rsplit_once('-').is_some_and(|(_, number)| number.parse::<i32>().is_ok())
}

/// The partition directories of uncompacted client topics. After a crash, a broker attributes gaps
/// in a compacted log to the cleaner.
fn uncompacted(disk: &SimDisk, log_dir: &Path) -> Vec<PathBuf> {
    let is_uncompacted = |name: &str| name.starts_with("topic") || name.starts_with("transfers");
    entries(disk, log_dir, |name| is_uncompacted(name) && has_partition_number(name))
}

/// The `.log` files that are neither the first nor the last of their log, and have both indexes.
fn inner_segments(disk: &SimDisk, log_dir: &Path) -> Vec<PathBuf> {
    let has = |log: &Path, extension: &str| {
        matches!(disk.metadata(&log.with_extension(extension)), Ok(Some(_)))
    };
    let mut inner = Vec::new();
    for dir in uncompacted(disk, log_dir) {
        let mut logs = entries(disk, &dir, |name| name.ends_with(".log"));
        logs.pop();
        let later = logs.into_iter().skip(1);
        inner.extend(later.filter(|log| has(log, "index") && has(log, "timeindex")));
    }
    inner
}

/// The matching entries of a directory, sorted by name.
fn entries(disk: &SimDisk, dir: &Path, matches: impl Fn(&str) -> bool) -> Vec<PathBuf> {
    let entries = disk.list(dir).unwrap_or_default().into_iter();
    entries.filter(|entry| matches(&entry.name)).map(|entry| dir.join(entry.name)).collect()
}

fn one_of(mut paths: Vec<PathBuf>, random: &Random) -> Vec<PathBuf> {
    if paths.is_empty() { paths } else { vec![paths.swap_remove(random.index(paths.len()))] }
}

#[cfg(test)]
mod tests {
    use std::io::IoSlice;

    use barnabas_storage::disk::{CrashKind, DiskError};

    use super::*;

    fn write(disk: &SimDisk, path: &str, bytes: usize) -> Result<(), DiskError> {
        let path = Path::new(path);
        disk.create_dir(path.parent().unwrap())?;
        disk.open(path, OpenMode::Create)?.write_at(&[IoSlice::new(&vec![1; bytes])], 0)
    }

    #[test]
    fn fault_affects_only_its_target_files() {
        let snapshot = "/data/__cluster_metadata-0/00000000000000000009-0000000001.checkpoint";
        let active = "/data/topic0-0/00000000000000000007.log";
        let spared = [
            &format!("/data/{METADATA_DIR}/{BOOTSTRAP_SNAPSHOT}"),
            "/data/__cluster_metadata-0/00000000000000000000.log",
            "/data/topic0-0/00000000000000000000.log",
            "/data/topic0-1.0f-stray/00000000000000000000.log",
        ];
        let disk = SimDisk::new(0);
        for path in spared.iter().chain(&[snapshot, active]) {
            write(&disk, path, 10).unwrap();
        }
        let inject =
            |file_fault: FileFault| file_fault.inject(&disk, &Layout::single(), &Random::new(0));
        assert_eq!(inject(FileFault::MetadataSnapshots), [Path::new(snapshot)]);
        assert_eq!(inject(FileFault::ActiveSegment), [Path::new(active)]);
        let exists = |path: &str| disk.metadata(Path::new(path)).unwrap().is_some();
        assert!(spared.into_iter().all(exists) && !exists(snapshot) && !exists(active));
    }

    #[test]
    fn removes_only_detectable_segment_files() {
        let path = |base: u8, extension: &str| format!("/data/transfers-0/{base:020}.{extension}");
        let disk = SimDisk::new(0);
        for base in 0..4 {
            write(&disk, &path(base, "log"), 10).unwrap();
            write(&disk, &path(base, "index"), 10).unwrap();
            write(&disk, &path(base, "timeindex"), 10).unwrap();
        }
        write(&disk, &path(1, "txnindex"), 10).unwrap();
        let inject =
            |file_fault: FileFault| file_fault.inject(&disk, &Layout::single(), &Random::new(0));
        let indexes = [path(1, "index"), path(1, "txnindex")].map(PathBuf::from);
        assert_eq!(inject(FileFault::TransactionIndex), indexes);
        assert_eq!(inject(FileFault::InnerSegment), [PathBuf::from(path(2, "log"))]);
        assert!(inject(FileFault::InnerSegment).is_empty());
    }

    #[test]
    fn volume_limit_survives_crash_and_is_per_volume() {
        let disk = SimDisk::new(0);
        disk.limit_volume(Path::new("/data"), 1_000, 100);
        write(&disk, "/data/a", 60).unwrap();
        let disk = disk.restart(CrashKind::Kill, 0);
        assert_eq!(disk.capacity(Path::new("/data")).unwrap().usable, 40);
        write(&disk, "/disk2/a", 60).unwrap();
        assert_eq!(disk.failures(), 0);
        assert!(write(&disk, "/data/b", 60).unwrap_err().is_full());
        assert_eq!(disk.failures(), 1);
        disk.unlimit_volumes();
        write(&disk, "/data/b", 60).unwrap();
    }
}
